/* Delegation tokens: who may make, renew and end them, until when they hold, and their records. */
#include "api/kafka/msg/create_delegation_token.h"
#include "api/kafka/msg/expire_delegation_token.h"
#include "api/kafka/msg/renew_delegation_token.h"
#include "broker/metadata/tokens.h"
#include "tests/lib/test.h"
#include "tests/lib/world.h"

typedef struct kf_create_delegation_token_request_creatable_renewers renewer;

enum { DAY = 86400000, T0 = 1000000 };

static const struct caller alice = { STR_LIT("User"), STR_LIT("alice"), .forwarded = true },
                           bob = { STR_LIT("User"), STR_LIT("bob"), .forwarded = true },
                           eve = { STR_LIT("User"), STR_LIT("eve"), .forwarded = true };

static const char *secret_alone(void *ctx, const char *name)
{
    (void)ctx;
    return strcmp(name, "delegation.token.secret.key") == 0 ? "secret" : NULL;
}

static void open_at(struct world *w, int16_t level, const struct caller *who)
{
    world_open_at(w, level);
    w->core.config = secret_alone;
    w->wall_ms = T0;
    w->who = who;
}

/* Of whoever asks, with bob as its renewer; `life_ms` -1: as long as there may be one. */
static const struct kf_create_delegation_token_response *create(struct world *w, int64_t life_ms)
{
    renewer r = { STR_LIT("User"), STR_LIT("bob") };
    struct kf_create_delegation_token_request q = { .renewers = &r,
                                                    .renewers_n = 1,
                                                    .max_lifetime_ms = life_ms };

    return world_decide(w, KF_API_CREATE_DELEGATION_TOKEN, &q);
}

static int16_t renew(struct world *w, struct slice hmac, int64_t ms, int64_t *ret_ms)
{
    struct kf_renew_delegation_token_request q = { hmac, ms };
    const struct kf_renew_delegation_token_response *m =
        world_decide(w, KF_API_RENEW_DELEGATION_TOKEN, &q);

    *ret_ms = m->expiry_timestamp_ms;
    return m->error_code;
}

static int16_t expire(struct world *w, struct slice hmac, int64_t ms, int64_t *ret_ms)
{
    struct kf_expire_delegation_token_request q = { hmac, ms };
    const struct kf_expire_delegation_token_response *m =
        world_decide(w, KF_API_EXPIRE_DELEGATION_TOKEN, &q);

    *ret_ms = m->expiry_timestamp_ms;
    return m->error_code;
}

static int tokens(struct world *w, struct kf_delegation_token_record *ret)
{
    int n = 0;

    for (size_t at = 0; token_next(w->image, &w->arena, &at, ret);)
        n++;
    return n;
}

static void a_token_is_its_record_and_the_hmac_of_its_id(void **state)
{
    /* printf AAAAAAAAAAAAAAAAAAAAAA | openssl dgst -sha512 -hmac secret */
    static const uint8_t known[] = { 0x49, 0x90, 0x8b, 0x96, 0x15, 0x39, 0xc2, 0x74, 0x05, 0x29,
                                     0xb2, 0x8e, 0xf5, 0x7e, 0x33, 0x61, 0x8e, 0xf4, 0xc4, 0x3c,
                                     0x99, 0xe7, 0x4c, 0x25, 0x1d, 0x52, 0x16, 0xeb, 0x93, 0xc4,
                                     0x60, 0x9a, 0x26, 0xfe, 0x95, 0xd5, 0x24, 0x13, 0x79, 0x46,
                                     0xc3, 0x00, 0x21, 0x73, 0xb5, 0x31, 0xa7, 0x74, 0x7f, 0x72,
                                     0xdc, 0x1f, 0xeb, 0xea, 0x1c, 0x5c, 0xbd, 0xde, 0xcb, 0xd8,
                                     0xd1, 0x52, 0xbd, 0xd4 };
    struct token_hmac h = token_hmac("secret", str_of("AAAAAAAAAAAAAAAAAAAAAA"));
    const struct kf_create_delegation_token_response *m;
    struct kf_delegation_token_record t;
    struct world w;

    (void)state;
    assert_memory_equal(h.p, known, sizeof(known));
    open_at(&w, 30, &alice);
    m = create(&w, -1);
    assert_int_equal(m->error_code, 0);
    assert_int_equal(tokens(&w, &t), 1);
    assert_true(str_is(t.owner, "User:alice") && str_is(t.requester, "User:alice"));
    assert_true(t.renewers_n == 1 && str_is(t.renewers[0], "User:bob"));
    assert_true(str_eq(t.token_id, m->token_id) && t.token_id.n == 22);
    assert_true(t.issue_timestamp == T0 && m->issue_timestamp_ms == T0);
    assert_true(t.expiration_timestamp == T0 + DAY && m->expiry_timestamp_ms == T0 + DAY);
    assert_true(t.max_timestamp == T0 + 7LL * DAY && m->max_timestamp_ms == T0 + 7LL * DAY);
    h = token_hmac("secret", t.token_id);
    assert_true(slice_eq(m->hmac, slice_make(h.p, sizeof(h.p))));
    m = create(&w, 1000);
    assert_true(m->max_timestamp_ms == T0 + 1000 && m->expiry_timestamp_ms == T0 + 1000);
    m = create(&w, INT64_MAX);
    assert_true(m->max_timestamp_ms == T0 + 7LL * DAY);
    world_close(&w);
}

static void without_a_secret_key_there_are_no_tokens(void **state)
{
    const struct kf_create_delegation_token_response *m;
    struct world w;
    int64_t at;

    (void)state;
    open_at(&w, 30, &alice);
    w.core.config = NULL;
    m = create(&w, -1);
    assert_int_equal(m->error_code, KF_ERR_DELEGATION_TOKEN_AUTH_DISABLED);
    assert_true(str_is(m->principal_name, "alice") && m->max_timestamp_ms == 0);
    assert_int_equal(renew(&w, slice_make("x", 1), -1, &at), KF_ERR_DELEGATION_TOKEN_AUTH_DISABLED);
    assert_int_equal(expire(&w, slice_make("x", 1), -1, &at),
                     KF_ERR_DELEGATION_TOKEN_AUTH_DISABLED);
    world_close(&w);
    open_at(&w, 13, &alice); /* 3.6-IV1 */
    assert_int_equal(create(&w, -1)->error_code, KF_ERR_UNSUPPORTED_VERSION);
    world_close(&w);
}

static void who_came_by_a_token_or_is_nobody_gets_none(void **state)
{
    static const struct caller by_token = { STR_LIT("User"), STR_LIT("alice"), .by_token = true,
                                            .forwarded = true },
                               nobody = { STR_LIT("User"), STR_LIT("ANONYMOUS"),
                                          .forwarded = false };
    const struct caller *const callers[] = { &by_token, &nobody };
    struct world w;
    int64_t at;

    (void)state;
    open_at(&w, 30, &alice);
    for (int i = 0; i < 2; i++) {
        w.who = callers[i];
        assert_int_equal(create(&w, -1)->error_code, KF_ERR_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED);
        assert_int_equal(create(&w, -1)->issue_timestamp_ms, -1);
        assert_int_equal(renew(&w, slice_make("x", 1), -1, &at),
                         KF_ERR_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED);
        assert_int_equal(at, -1);
        assert_int_equal(expire(&w, slice_make("x", 1), -1, &at),
                         KF_ERR_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED);
        assert_int_equal(at, -1);
    }
    world_close(&w);
}

static void a_renewer_is_a_user_and_a_record_has_a_bound(void **state)
{
    renewer group = { STR_LIT("Group"), STR_LIT("bob") }, *many;
    struct kf_create_delegation_token_request q = { .renewers = &group, .renewers_n = 1 };
    const struct kf_create_delegation_token_response *m;
    struct world w;

    (void)state;
    open_at(&w, 30, &alice);
    m = world_decide(&w, KF_API_CREATE_DELEGATION_TOKEN, &q);
    assert_int_equal(m->error_code, KF_ERR_INVALID_PRINCIPAL_TYPE);
    many = arena_array(&w.arena, 100000, sizeof(*many));
    for (int i = 0; i < 100000; i++)
        many[i] = (renewer){ STR_LIT("User"), STR_LIT("bob") };
    q.renewers = many, q.renewers_n = 100000;
    m = world_decide(&w, KF_API_CREATE_DELEGATION_TOKEN, &q);
    assert_int_equal(m->error_code, KF_ERR_INVALID_REQUEST);
    assert_int_equal(w.applied, 0);
    world_close(&w);
}

static void owner_and_renewers_move_its_end_up_to_the_last_day(void **state)
{
    struct kf_delegation_token_record t;
    struct slice hmac;
    struct world w;
    int64_t at;

    (void)state;
    open_at(&w, 30, &alice);
    hmac = create(&w, -1)->hmac;
    w.who = &eve;
    assert_int_equal(renew(&w, hmac, -1, &at), KF_ERR_DELEGATION_TOKEN_OWNER_MISMATCH);
    assert_int_equal(expire(&w, hmac, -1, &at), KF_ERR_DELEGATION_TOKEN_OWNER_MISMATCH);
    assert_int_equal(renew(&w, slice_make(hmac.p, 63), -1, &at), KF_ERR_DELEGATION_TOKEN_NOT_FOUND);
    w.who = &bob;
    w.wall_ms += DAY / 2;
    assert_int_equal(renew(&w, hmac, 1000, &at), 0);
    assert_true(at == w.wall_ms + 1000);
    assert_int_equal(renew(&w, hmac, -1, &at), 0);
    assert_true(at == w.wall_ms + DAY);
    for (int day = 0; day < 6; day++) {
        w.wall_ms += DAY;
        assert_int_equal(renew(&w, hmac, -1, &at), 0);
    }
    assert_true(at == T0 + 7LL * DAY);
    assert_int_equal(expire(&w, hmac, 5000, &at), 0);
    assert_true(at == w.wall_ms + 5000 && tokens(&w, &t) == 1 && t.expiration_timestamp == at);
    w.wall_ms = at + 1;
    assert_int_equal(renew(&w, hmac, -1, &at), KF_ERR_DELEGATION_TOKEN_EXPIRED);
    assert_int_equal(expire(&w, hmac, 1, &at), KF_ERR_DELEGATION_TOKEN_EXPIRED);
    assert_int_equal(expire(&w, hmac, -1, &at), 0);
    assert_true(at == w.wall_ms && tokens(&w, &t) == 0);
    world_close(&w);
}

static void what_is_over_is_removed_when_the_controller_looks(void **state)
{
    struct kf_delegation_token_record t;
    struct world w;

    (void)state;
    open_at(&w, 30, &alice);
    create(&w, 1000);
    create(&w, -1);
    for (int i = 0; i < 4; i++, w.now_ms++) /* elections are due as well */
        world_tick(&w);
    w.wall_ms += 2000;
    world_tick(&w);
    assert_int_equal(tokens(&w, &t), 2);
    w.now_ms += 3600000;
    for (int i = 0; i < 4; i++, w.now_ms++)
        world_tick(&w);
    assert_int_equal(tokens(&w, &t), 1);
    assert_true(t.max_timestamp == T0 + 7LL * DAY);
    world_close(&w);
}

TEST_MAIN(TEST(a_token_is_its_record_and_the_hmac_of_its_id),
          TEST(without_a_secret_key_there_are_no_tokens),
          TEST(who_came_by_a_token_or_is_nobody_gets_none),
          TEST(a_renewer_is_a_user_and_a_record_has_a_bound),
          TEST(owner_and_renewers_move_its_end_up_to_the_last_day),
          TEST(what_is_over_is_removed_when_the_controller_looks))
