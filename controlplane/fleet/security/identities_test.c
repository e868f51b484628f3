#include "tests/lib/stores.h"

#include "api/agent/messages.h"
#include "common/clock.h"
#include "controlplane/fleet/security/identities.h"
#include "controlplane/fleet/security/node_keys.h"
#include "controlplane/fleet/security/x509.h"

#define YEAR_MS ((int64_t)365 * 86400 * 1000)
struct world {
    char *dir;
    struct store *store;
    struct cluster *cluster;
    struct process *first, *second;
    struct identities identities;
};

static struct process *add_controller(struct world *w, int32_t id, const char *address, const char *host)
{
    struct process *p = store_process_new(w->cluster, PROCESS_CONTROLLER, id);

    (void)store_node_new(w->store, host, "zone");
    store_set_text(&p->address, address);
    store_set_text(&p->host, host);
    return p;
}

static void look(struct world *w, int64_t ahead_ms)
{
    int64_t again_ms;

    assert_ok(
        identities_look(&w->identities, w->store, w->cluster, clock_wall_ms() + ahead_ms, &again_ms, NULL));
}

static void open_world(struct world *w)
{
    static const uint8_t sealing[SEAL_KEY_BYTES] = { 1 };
    json_t *spec = json_pack("{s:{s:{s:s, s:b}}}", "encryptionInfo", "encryptionInTransit", "clientBroker",
                             "TLS", "inCluster", 1);

    *w = (struct world){ .dir = test_dir(), .identities = { .seal = sealing, .lifetime_s = YEAR_MS / 1000 } };
    w->store = stores_open(w->dir);
    w->cluster = store_cluster_new(w->store, "arn", "orders", spec, json_object());
    store_set_text(&w->cluster->uuid, "u");
    w->first = add_controller(w, 1, "127.0.0.1", "a");
    w->second = add_controller(w, 2, "127.0.0.2", "b");
    look(w, 0);
}

static void close_world(struct world *w)
{
    store_free(w->store);
    mem_free(w->dir);
}

/* NULL: the process gets no files. */
static char *read_file(struct world *w, const struct process *p, const char *name)
{
    json_t *files = json_object();
    int64_t revision;
    char *ret = identities_files(&w->identities, w->store, p, files, &revision)
                    ? mem_strdup(json_string_value(json_object_get(files, name)))
                    : NULL;

    json_decref(files);
    return ret;
}

static X509 *read_certificate(struct world *w, const struct process *p, const char *name)
{
    OWNED_MEM char *pem = read_file(w, p, name);

    assert_non_null(pem);
    return x509_parse(pem);
}

static void hash_key_of(struct world *w, const struct process *p, char ret[X509_HASH_BYTES])
{
    X509 *x = read_certificate(w, p, WANTED_OWN_PEM);

    x509_hash_key(X509_get0_pubkey(x), ret);
    X509_free(x);
}

static bool is_revoked(struct world *w, const char *hash)
{
    OWNED_MEM char *list = read_file(w, w->first, NODE_KEYS_FILE);

    return strstr(list, hash) != NULL;
}

static void a_key_never_follows_its_process_to_another_node(void **state)
{
    char old[X509_HASH_BYTES], new[X509_HASH_BYTES];
    struct world w;

    (void)state;
    open_world(&w);
    hash_key_of(&w, w.second, old);
    store_set_text(&w.second->host, "c");
    assert_null(read_file(&w, w.second, WANTED_OWN_PEM));
    look(&w, 0);
    hash_key_of(&w, w.second, new);
    assert_true(is_revoked(&w, old) && !is_revoked(&w, new));
    close_world(&w);
}

static void a_process_keeps_its_key_until_it_has_shut_down(void **state)
{
    char key[X509_HASH_BYTES];
    struct world w;

    (void)state;
    open_world(&w);
    hash_key_of(&w, w.second, key);
    w.second->wanted = WANTED_GONE;
    look(&w, 0);
    assert_false(is_revoked(&w, key));
    w.second->seen = SEEN_GONE;
    look(&w, 0);
    assert_true(is_revoked(&w, key));
    look(&w, 2 * YEAR_MS); /* the clock has not been steady for a day */
    assert_true(is_revoked(&w, key));
    close_world(&w);
}

static void a_shared_key_is_revoked_only_after_its_replacement_has_arrived(void **state)
{
    char old[X509_HASH_BYTES], new[X509_HASH_BYTES];
    struct world w;

    (void)state;
    open_world(&w);
    hash_key_of(&w, w.second, old);
    json_object_del(store_document(w.store, DOCUMENT_IDENTITIES, "u"), "keys"); /* as in 17ef051 */
    store_node_new(w.store, "lost", "zone")->removed_ms = 1;
    look(&w, 0);
    hash_key_of(&w, w.second, new);
    assert_string_not_equal(old, new);
    look(&w, 2 * (int64_t)NODE_KEYS_RELOAD_MS);
    assert_true(!is_revoked(&w, old) && identities_has_shared_key(w.store, w.second));
    w.second->files_revision = identities_revision(w.store, w.cluster);
    look(&w, 0);
    assert_false(is_revoked(&w, old));
    look(&w, NODE_KEYS_RELOAD_MS);
    assert_true(is_revoked(&w, old) && !is_revoked(&w, new) && !identities_has_shared_key(w.store, w.second));
    close_world(&w);
}

static void the_ca_of_a_cluster_is_renewed_with_the_same_key_and_name(void **state)
{
    X509 *old, *kept, *renewed;
    struct world w;

    (void)state;
    open_world(&w);
    old = read_certificate(&w, w.first, WANTED_CLUSTER_PEM);
    look(&w, 13 * YEAR_MS);
    kept = read_certificate(&w, w.first, WANTED_CLUSTER_PEM);
    look(&w, 14 * YEAR_MS);
    renewed = read_certificate(&w, w.first, WANTED_CLUSTER_PEM);
    assert_int_equal(X509_cmp(old, kept), 0);
    assert_int_not_equal(X509_cmp(old, renewed), 0);
    assert_int_equal(X509_NAME_cmp(X509_get_subject_name(old), X509_get_subject_name(renewed)), 0);
    assert_int_equal(X509_verify(renewed, X509_get0_pubkey(old)), 1);
    X509_free(old);
    X509_free(kept);
    X509_free(renewed);
    close_world(&w);
}

TEST_MAIN(TEST(a_key_never_follows_its_process_to_another_node),
          TEST(a_process_keeps_its_key_until_it_has_shut_down),
          TEST(a_shared_key_is_revoked_only_after_its_replacement_has_arrived),
          TEST(the_ca_of_a_cluster_is_renewed_with_the_same_key_and_name))
