#include "controlplane/fleet/security/token_keys.h"

#include "common/base64.h"
#include "controlplane/store/access.h"
#include "tests/lib/test.h"

enum { HOUR_MS = 3600000 };

static const uint8_t sealing[SEAL_KEY_BYTES] = { 5 };

struct world {
    struct store *store;
    int64_t now_ms;
};

static void update(struct world *w, const struct cluster *c)
{
    struct why reason;

    assert_ok(token_keys_update(w->store, c, w->now_ms, &reason));
}

/* `upgraded`: the node exists before klammd first starts with this code. */
static void begin(struct world *w, bool upgraded)
{
    OWNED_MEM char *dir = test_dir();
    OWNED_MEM char *path = mem_printf("%s/klammd.db", dir);
    struct why reason;

    w->now_ms = 1798761600000;
    assert_ok(store_open(path, &w->store, &reason));
    if (!upgraded)
        update(w, NULL);
    (void)store_node_new(w->store, "host", "zone");
    update(w, NULL);
}

/* Adds a cluster with IAM authentication and one running broker, which is returned. */
static struct process *add_cluster(struct world *w, const char *name)
{
    json_t *spec = json_pack("{s:{s:{s:s, s:b}}, s:{s:{s:{s:b}}}}", "encryptionInfo", "encryptionInTransit",
                             "clientBroker", "TLS", "inCluster", true, "clientAuthentication", "sasl", "iam",
                             "enabled", true);
    struct cluster *c = store_cluster_new(w->store, name, name, spec, json_object());
    struct process *p = store_process_new(c, PROCESS_BROKER, 1);

    store_set_text(&c->uuid, name);
    store_set_text(&p->host, "host");
    p->seen = SEEN_RUNNING;
    update(w, c);
    return p;
}

static void remove_node(struct world *w, const char *name)
{
    store_node_new(w->store, name, "zone")->removed_ms = w->now_ms;
    update(w, NULL);
}

static json_t *make_file(struct world *w, const struct process *p, bool legacy)
{
    json_t *file = json_object();

    token_keys_add_to_book(file, w->store, sealing, p->cluster, legacy, w->now_ms);
    return file;
}

static void issue(struct world *w, struct buf *ret)
{
    struct iam_token t = { .id = str_of("ASIA1"), .principal = str_of("p"), .role = str_of("r") };
    struct iam_token_issuer issuer;

    t.expires_ms = w->now_ms + IAM_SESSION_MS_MAX;
    token_keys_issuer(w->store, sealing, w->now_ms, &issuer);
    buf_clear(ret);
    assert_ok(iam_token_issue(&t, str_of("secret"), str_of("region"), &issuer, w->now_ms, ret));
}

/* `old_program`: the reader ignores "sessions". */
static bool accepts(struct world *w, const json_t *file, bool old_program, const struct buf *token)
{
    OWNED_BUF seal_bytes = { 0 };
    struct iam_token t;

    assert_true(base64_read(str_of(json_string_value(json_object_get(file, "seal"))), &seal_bytes));
    if (iam_token_verify(str_make((const char *)token->p, token->n), seal_bytes.p,
                         old_program ? NULL : json_object_get(file, "sessions"), w->now_ms, &t))
        return false;
    iam_token_done(&t);
    return true;
}

static bool accepts_now(struct world *w, const struct process *p, const struct buf *token)
{
    json_t *file = make_file(w, p, false);
    bool ret = accepts(w, file, false, token);

    json_decref(file);
    return ret;
}

static void clusters_have_their_own_seals_and_accept_earlier_tokens(void **state)
{
    json_t *seals = json_object();
    OWNED_BUF token = { 0 };
    struct world w;

    (void)state;
    begin(&w, false);
    issue(&w, &token);
    for (unsigned n = 1; n <= IAM_TOKEN_SLOTS + 2; n++) {
        OWNED_MEM char *name = mem_printf("c%u", n);
        json_t *file = make_file(&w, add_cluster(&w, name), true);

        assert_true(accepts(&w, file, false, &token));
        assert_null(json_object_get(json_object_get(file, "sessions"), "legacySeal"));
        json_object_set_new(seals, json_string_value(json_object_get(file, "seal")), json_true());
        assert_int_equal(json_object_size(seals), n < IAM_TOKEN_SLOTS ? n : IAM_TOKEN_SLOTS);
        json_decref(file);
    }
    json_decref(seals);
    store_free(w.store);
}

static void a_new_generation_waits_for_the_brokers(void **state)
{
    OWNED_BUF before = { 0 }, after = { 0 };
    struct process *p;
    struct world w;
    json_t *stale;

    (void)state;
    begin(&w, false);
    p = add_cluster(&w, "c");
    p->files_revision = store_revision(w.store);
    stale = make_file(&w, p, false);
    remove_node(&w, "gone");
    issue(&w, &before);
    assert_true(accepts(&w, stale, false, &before) && accepts_now(&w, p, &before));
    p->files_revision = store_next_revision(w.store);
    issue(&w, &after);
    assert_false(accepts(&w, stale, false, &after));
    assert_true(accepts_now(&w, p, &after));
    json_decref(stale);
    store_free(w.store);
}

static void an_absent_broker_delays_a_generation_for_a_day(void **state)
{
    OWNED_BUF before = { 0 }, after = { 0 };
    struct process *p;
    struct world w;
    json_t *file;

    (void)state;
    begin(&w, false);
    p = add_cluster(&w, "c");
    file = make_file(&w, p, false);
    remove_node(&w, "first");
    w.now_ms += 24 * (int64_t)HOUR_MS - 1;
    issue(&w, &before);
    w.now_ms++;
    issue(&w, &after);
    assert_true(accepts(&w, file, false, &before) && !accepts(&w, file, false, &after));
    json_decref(file);
    w.now_ms += IAM_SESSION_MS_MAX - 2; /* the last moment of `before` */
    remove_node(&w, "second");
    assert_true(accepts_now(&w, p, &before) && accepts_now(&w, p, &after));
    w.now_ms += 100 * (int64_t)HOUR_MS;
    file = make_file(&w, p, false);
    assert_int_equal(json_object_size(json_object_get(json_object_get(file, "sessions"), "seals")), 0);
    json_decref(file);
    store_free(w.store);
}

static void an_upgraded_installation_serves_old_brokers_until_they_are_gone(void **state)
{
    OWNED_BUF during = { 0 }, after = { 0 };
    struct process *p;
    struct world w;
    json_t *file;

    (void)state;
    begin(&w, true);
    p = add_cluster(&w, "c");
    file = make_file(&w, p, true);
    issue(&w, &during);
    assert_true(accepts(&w, file, true, &during) && accepts(&w, file, false, &during));
    p->confirms = true;
    issue(&w, &after);
    assert_true(!accepts(&w, file, true, &after) && accepts(&w, file, false, &after));
    assert_true(accepts_now(&w, p, &during) && accepts_now(&w, p, &after));
    json_decref(file);
    store_free(w.store);
}

TEST_MAIN(TEST(clusters_have_their_own_seals_and_accept_earlier_tokens),
          TEST(a_new_generation_waits_for_the_brokers), TEST(an_absent_broker_delays_a_generation_for_a_day),
          TEST(an_upgraded_installation_serves_old_brokers_until_they_are_gone))
