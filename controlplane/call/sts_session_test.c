#include "controlplane/call/service.h"
#include "controlplane/call/sts_session.h"

#include <stdlib.h>

#include "common/json.h"
#include "controlplane/store/access.h"
#include "tests/lib/test.h"

#define ACCOUNT "arn:aws:iam::123456789012:"

static char region[] = "us-east-1", account[] = "123456789012";

static void put_user(struct call *c, const char *name, const char *id, int64_t created_ms)
{
    struct why reason;

    store_begin(c->store);
    store_put_identity(
        c->store, "user", name,
        json_pack("{s:s, s:s, s:s, s:I}", "name", name, "path", "/", "id", id, "created",
                  (json_int_t)created_ms));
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

static const struct aws_protocol protocol = { .errors.expired_token = "ExpiredToken" };
static const struct aws_service service = { .protocol = &protocol };

struct world {
    struct config config;
    struct arena arena;
    struct caller eve;
    struct call c;
    struct iam_token t; /* of a session of eve */
};

static void begin(struct world *w)
{
    char *dir = test_dir();
    OWNED_MEM char *path = mem_printf("%s/klammd.db", dir);
    OWNED_MEM char *make = mem_printf(
        "mkdir %s/pki && openssl ecparam -genkey -noout -name prime256v1 -out %s/pki/ca.key", dir,
        dir);
    struct why reason;

    w->config = (struct config){ .data_dir = dir, .region = region, .account_id = account };
    w->eve = (struct caller){ .owner_id = "AIDA1" };
    w->c = (struct call){ .config = &w->config, .arena = &w->arena, .caller = &w->eve,
                          .now_ms = 1798761600000, .service = &service };
    w->t = (struct iam_token){ .principal = str_of(ACCOUNT "user/eve"),
                               .role = str_of(ACCOUNT "user/eve"),
                               .expires_ms = w->c.now_ms + 900000 };
    assert_int_equal(system(make), 0);
    assert_ok(store_open(path, &w->c.store, &reason));
    put_user(&w->c, "eve", "AIDA1", 0);
    put_user(&w->c, "root", "AIDA2", 0);
}

static void end(struct world *w)
{
    store_free(w->c.store);
    arena_done(&w->arena);
    mem_free(w->config.data_dir);
}

/* Makes the token as an earlier release did, or as a node that has that release's seal can. */
static void seal_unsigned(struct world *w, const char *secret, struct buf *ret)
{
    uint8_t sealing[SEAL_KEY_BYTES], tokens[SEAL_KEY_BYTES];
    struct why reason;

    w->t.owner_id = str_make(NULL, 0);
    assert_ok(seal_key(w->config.data_dir, sealing, &reason));
    access_token_key(sealing, tokens);
    assert_ok(iam_token_seal(&w->t, str_of(secret), str_of(region), tokens, w->c.now_ms, ret));
}

static void a_session_ends_with_its_user_or_its_time(void **state)
{
    static struct world w; /* the sealing key is cached by the address of the configuration */
    OWNED_BUF forged = { 0 };
    const char *id, *secret, *token;
    struct caller who;
    json_t *credentials;

    (void)state;
    begin(&w);
    credentials = session_new(&w.c, &w.t);
    id = json_get_text(credentials, "AccessKeyId");
    secret = json_get_text(credentials, "SecretAccessKey");
    token = json_get_text(credentials, "SessionToken");
    assert_string_equal(expected(&w.c, id, token, &who), secret);
    assert_string_equal(who.arn, ACCOUNT "user/eve");
    assert_string_equal(who.owner_id, "AIDA1");
    assert_true(who.issued_ms == w.c.now_ms);
    assert_null(expected(&w.c, "ASIAOTHER", token, &who));
    seal_unsigned(&w, secret, &forged); /* a new installation accepts no such token */
    assert_null(expected(&w.c, id, buf_text(&forged), &who));
    put_user(&w.c, "eve", "AIDA3", 0); /* recreated while the clock was behind */
    assert_null(expected(&w.c, id, token, &who));
    w.c.now_ms += 900000;
    assert_null(expected(&w.c, id, token, &who));
    assert_string_equal(w.c.error_type, "ExpiredToken");
    json_decref(credentials);
    end(&w);
}

/* A node that was taken over could write another name into the unsigned token of a key that it has. The
 * key's secret does not fit then. */
static void an_unsigned_token_is_bound_to_its_secret_and_its_user(void **state)
{
    static struct world w;
    OWNED_BUF old = { 0 }, forged = { 0 };
    const char *id, *secret;
    struct caller who;
    json_t *credentials;

    (void)state;
    begin(&w);
    (void)store_node_new(w.c.store, "n", "z"); /* an upgraded installation */
    credentials = session_new(&w.c, &w.t);
    id = json_get_text(credentials, "AccessKeyId");
    secret = json_get_text(credentials, "SecretAccessKey");
    seal_unsigned(&w, secret, &old);
    assert_string_equal(expected(&w.c, id, buf_text(&old), &who), secret);
    w.t.principal = w.t.role = str_of(ACCOUNT "user/root");
    seal_unsigned(&w, secret, &forged);
    assert_string_not_equal(expected(&w.c, id, buf_text(&forged), &who), secret);
    assert_string_equal(who.arn, ACCOUNT "user/root");
    put_user(&w.c, "eve", "AIDA3", w.c.now_ms + 1);
    assert_null(expected(&w.c, id, buf_text(&old), &who));
    json_decref(credentials);
    end(&w);
}

TEST_MAIN(TEST(a_session_ends_with_its_user_or_its_time),
          TEST(an_unsigned_token_is_bound_to_its_secret_and_its_user))
