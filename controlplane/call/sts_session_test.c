#include "controlplane/call/sts_session.h"

#include <stdlib.h>

#include "controlplane/store/access.h"
#include "tests/lib/test.h"

#define ACCOUNT "arn:aws:iam::123456789012:"

static char region[] = "us-east-1", account[] = "123456789012";

static const char *text(const json_t *credentials, const char *member)
{
    return json_string_value(json_object_get(credentials, member));
}

static void put_user(struct call *c, const char *name)
{
    struct why reason;

    store_begin(c->store);
    store_put_identity(
        c->store, "user", name,
        json_pack("{s:s, s:s, s:s, s:i}", "name", name, "path", "/", "id", name, "created", 0));
    assert_ok(store_commit(c->store, &reason));
}

/* The secret that klammd expects of whoever shows this token; NULL: none would do. */
static const char *expected(struct call *c, const char *id, const char *token, struct caller *who)
{
    struct sigv4_claim claim = { .access_key = str_of(id), .session_token = str_of(token) };
    const char *secret;

    *who = (struct caller){ 0 };
    return session_find(c, &claim, who, &secret) ? secret : NULL;
}

/* Brokers know what tokens are sealed by. One that is taken over could write another name into the
 * token of a key that it has: the key's secret does not fit then. */
static void a_token_that_klammd_did_not_make_has_another_secret(void **state)
{
    OWNED_MEM char *dir = test_dir();
    OWNED_MEM char *path = mem_printf("%s/klammd.db", dir);
    OWNED_MEM char *make = mem_printf(
        "mkdir %s/pki && openssl ecparam -genkey -noout -name prime256v1 -out %s/pki/ca.key", dir,
        dir);
    struct config config = { .data_dir = dir, .region = region, .account_id = account };
    OWNED_ARENA arena = { 0 };
    struct call c = {
        .config = &config, .arena = &arena, .now_ms = 1798761600000, .service = CALL_STS
    };
    struct iam_token t = { .principal = str_of(ACCOUNT "user/eve"),
                           .role = str_of(ACCOUNT "user/eve"),
                           .expires_ms = c.now_ms + 900000 };
    uint8_t sealing[SEAL_KEY_BYTES], tokens[SEAL_KEY_BYTES];
    OWNED_BUF forged = { 0 };
    const char *id, *secret;
    struct caller who;
    struct why reason;
    json_t *credentials;

    (void)state;
    assert_int_equal(system(make), 0);
    assert_ok(store_open(path, &c.store, &reason));
    put_user(&c, "eve");
    put_user(&c, "root");
    credentials = session_new(&c, &t);
    id = text(credentials, "AccessKeyId");
    secret = text(credentials, "SecretAccessKey");
    assert_string_equal(expected(&c, id, text(credentials, "SessionToken"), &who), secret);
    assert_string_equal(who.arn, ACCOUNT "user/eve");
    t.principal = t.role = str_of(ACCOUNT "user/root");
    assert_ok(seal_key(dir, sealing, &reason));
    access_token_key(sealing, tokens);
    assert_ok(iam_token_seal(&t, str_of(secret), str_of(region), tokens, c.now_ms, &forged));
    assert_string_not_equal(expected(&c, id, buf_text(&forged), &who), secret);
    assert_string_equal(who.arn, ACCOUNT "user/root");
    assert_null(expected(&c, "ASIAOTHER", text(credentials, "SessionToken"), &who));
    c.now_ms += 900000;
    assert_null(expected(&c, id, text(credentials, "SessionToken"), &who));
    assert_string_equal(c.error_type, "ExpiredToken");
    json_decref(credentials);
    store_free(c.store);
}

TEST_MAIN(TEST(a_token_that_klammd_did_not_make_has_another_secret))
