#include "api/iam/token.h"

#include "common/base64.h"
#include "common/mem.h"
#include "tests/lib/test.h"

#define ROLE "arn:aws:iam::111122223333:role/ops"
#define SESSION "arn:aws:sts::111122223333:assumed-role/ops/me"

enum { MINUTE_MS = 60000, HOUR_MS = 3600000 };

static const int64_t midnight_ms = 1798761600000; /* 2027-01-01 */
static const struct iam_token_issuer klammd = { .root = { 1 }, .legacy_seal = { 2 } };

static struct iam_token make_session(int64_t now_ms)
{
    return (struct iam_token){ .id = str_of("ASIA1"),
                               .principal = str_of(SESSION),
                               .role = str_of(ROLE),
                               .expires_ms = now_ms + HOUR_MS };
}

static void issue(const struct iam_token_issuer *issuer, struct buf *ret)
{
    struct iam_token t = make_session(midnight_ms);

    assert_ok(iam_token_issue(&t, str_of("secret"), str_of("eu-west-1"), issuer, midnight_ms, ret));
}

static struct str text_of(const struct buf *b)
{
    return str_make((const char *)b->p, b->n);
}

/* Opens a token as a broker that has these members, which are taken over. */
static err_t verify(const struct buf *token, json_t *seal_text, json_t *sessions)
{
    OWNED_BUF seal = { 0 };
    struct iam_token t;
    err_t e;

    assert_true(base64_read(str_of(json_string_value(seal_text)), &seal) && seal.n == IAM_KEY_BYTES);
    e = iam_token_verify(text_of(token), seal.p, sessions, midnight_ms, &t);
    if (!e) {
        assert_true(str_is(t.principal, SESSION));
        iam_token_done(&t);
    }
    json_decref(seal_text);
    json_decref(sessions);
    return e;
}

static err_t verify_at_slot(const struct buf *token, const struct iam_token_issuer *issuer, unsigned slot)
{
    return verify(token, iam_token_slot_seal(issuer, slot, issuer->generation),
                  iam_token_sessions(issuer, slot, issuer->upgraded_ms != 0));
}

static err_t redeem(const struct buf *token, const struct iam_token_issuer *issuer)
{
    struct iam_token t;
    err_t e = iam_token_redeem(text_of(token), issuer, midnight_ms, &t);

    if (!e)
        iam_token_done(&t);
    return e;
}

static void every_slot_opens_a_token_with_its_own_seal(void **state)
{
    OWNED_BUF token = { 0 };

    (void)state;
    issue(&klammd, &token);
    assert_in_range(token.n, 1000, 1400);
    assert_ok(redeem(&token, &klammd));
    for (unsigned slot = 0; slot < IAM_TOKEN_SLOTS; slot++) {
        assert_ok(verify_at_slot(&token, &klammd, slot));
        assert_int_equal(verify(&token, iam_token_slot_seal(&klammd, slot + 1, 0),
                                iam_token_sessions(&klammd, slot, false)),
                         ERR_MALFORMED);
    }
}

static void a_seal_opens_only_its_generation(void **state)
{
    struct iam_token_issuer later = klammd;
    json_t *sessions = iam_token_sessions(&klammd, 3, false);
    OWNED_BUF before = { 0 }, after = { 0 };

    (void)state;
    later.generation = midnight_ms;
    issue(&klammd, &before);
    issue(&later, &after);
    assert_int_equal(verify_at_slot(&after, &klammd, 3), ERR_MALFORMED); /* the removed node */
    assert_ok(verify_at_slot(&after, &later, 3));
    assert_int_equal(verify_at_slot(&before, &later, 3), ERR_MALFORMED);
    json_object_set_new(json_object_get(sessions, "seals"), "0", iam_token_slot_seal(&klammd, 3, 0));
    assert_ok(verify(&before, iam_token_slot_seal(&later, 3, later.generation), sessions));
    assert_ok(redeem(&before, &later));
}

/* The forger has all seals, but another signature key. */
static void seals_do_not_suffice_to_make_a_token(void **state)
{
    struct iam_token_issuer upgraded = klammd, forger = { .root = { 9 } };
    OWNED_BUF slotted = { 0 }, legacy = { 0 };

    (void)state;
    issue(&forger, &slotted);
    assert_int_equal(verify(&slotted, iam_token_slot_seal(&forger, 0, 0),
                            iam_token_sessions(&klammd, 0, false)),
                     ERR_MALFORMED);
    upgraded.upgraded_ms = midnight_ms - 1;
    memcpy(forger.legacy_seal, klammd.legacy_seal, IAM_KEY_BYTES);
    forger.legacy_envelope = true;
    issue(&forger, &legacy);
    assert_int_equal(verify_at_slot(&legacy, &upgraded, 0), ERR_MALFORMED);
    assert_int_equal(redeem(&legacy, &upgraded), ERR_MALFORMED);
    assert_int_equal(redeem(&legacy, &klammd), ERR_MALFORMED);
}

static void the_legacy_envelope_works_at_old_and_new_brokers(void **state)
{
    struct iam_token_issuer upgraded = klammd;
    OWNED_BUF token = { 0 };
    struct iam_token t;

    (void)state;
    upgraded.upgraded_ms = 1;
    upgraded.legacy_envelope = true;
    issue(&upgraded, &token);
    assert_ok(iam_token_open(text_of(&token), klammd.legacy_seal, midnight_ms, &t));
    iam_token_done(&t);
    assert_ok(verify_at_slot(&token, &upgraded, 5));
    assert_ok(redeem(&token, &upgraded));
}

static void an_unsigned_token_must_predate_the_upgrade(void **state)
{
    struct iam_token t = make_session(midnight_ms);
    struct iam_token_issuer issuer = klammd;
    OWNED_BUF token = { 0 }, with_source = { 0 };

    (void)state;
    assert_ok(iam_token_seal(&t, str_of("s"), str_of("r"), klammd.legacy_seal, midnight_ms, &token));
    t.source_identity = str_of("root");
    assert_ok(iam_token_seal(&t, str_of("s"), str_of("r"), klammd.legacy_seal, midnight_ms, &with_source));
    for (int i = 0; i < 3; i++) {
        const int64_t upgraded_ms[] = { 0, midnight_ms - 1, midnight_ms };

        issuer.upgraded_ms = upgraded_ms[i];
        assert_int_equal(verify_at_slot(&token, &issuer, 0), i == 2 ? ERR_OK : ERR_MALFORMED);
        assert_int_equal(redeem(&token, &issuer), i == 2 ? ERR_OK : ERR_MALFORMED);
        assert_int_equal(redeem(&with_source, &issuer), ERR_MALFORMED);
    }
}

static void damaged_tokens_and_keys_are_refused(void **state)
{
    OWNED_BUF token = { 0 };
    json_t *sessions = iam_token_sessions(&klammd, 0, false);

    (void)state;
    issue(&klammd, &token);
    json_object_set_new(sessions, "slot", json_integer(IAM_TOKEN_SLOTS));
    assert_int_equal(verify(&token, iam_token_slot_seal(&klammd, 0, 0), sessions), ERR_MALFORMED);
    assert_int_equal(verify(&token, iam_token_slot_seal(&klammd, 0, 0), json_null()), ERR_MALFORMED);
    assert_int_equal(verify(&token, iam_token_slot_seal(&klammd, 0, 0), NULL), ERR_MALFORMED);
    for (size_t i = 0; i < token.n; i += 7) {
        struct buf cut = token;
        uint8_t was = token.p[i];

        cut.n = i;
        assert_int_equal(redeem(&cut, &klammd), ERR_MALFORMED);
        token.p[i] = was == 'A' ? 'B' : 'A';
        assert_int_equal(verify_at_slot(&token, &klammd, 0), ERR_MALFORMED);
        token.p[i] = was;
    }
}

static void a_session_near_midnight_has_the_keys_of_both_days(void **state)
{
    const int64_t begins_ms[] = { midnight_ms - HOUR_MS - MINUTE_MS, midnight_ms - MINUTE_MS,
                                  midnight_ms + 15 * (int64_t)MINUTE_MS };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(begins_ms); i++) {
        struct iam_token t = make_session(begins_ms[i]);
        uint8_t key[IAM_KEY_BYTES];
        OWNED_BUF token = { 0 };

        assert_ok(iam_token_issue(&t, str_of("s"), str_of("r"), &klammd, begins_ms[i], &token));
        assert_ok(iam_token_redeem(text_of(&token), &klammd, begins_ms[i], &t));
        assert_true(iam_signing_find(t.signing, str_of("20261231"), key));
        assert_true(iam_signing_find(t.signing, str_of("20270101"), key));
        iam_token_done(&t);
    }
}

TEST_MAIN(TEST(every_slot_opens_a_token_with_its_own_seal), TEST(a_seal_opens_only_its_generation),
          TEST(seals_do_not_suffice_to_make_a_token), TEST(the_legacy_envelope_works_at_old_and_new_brokers),
          TEST(an_unsigned_token_must_predate_the_upgrade), TEST(damaged_tokens_and_keys_are_refused),
          TEST(a_session_near_midnight_has_the_keys_of_both_days))
