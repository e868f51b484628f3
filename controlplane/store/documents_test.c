#include "tests/lib/stores.h"

#include "common/json.h"
#include "controlplane/store/marks.h"
#include "controlplane/store/placement.h"
#include "controlplane/store/store_private.h"

/* The IDs that releases have stored. */
static const struct {
    const char *id, *name; /* name NULL: the ID */
    enum document_kind kind;
} stored[] = {
    { "identities/u-1", "u-1", DOCUMENT_IDENTITIES },
    { "nodes/a", "a", DOCUMENT_NODE_ADDRESS },
    { "node-state/a", "a", DOCUMENT_NODE_STATE },
    { "access-key-use:AKIA", "AKIA", DOCUMENT_ACCESS_KEY_USE },
    { "volume-key-chain", "", DOCUMENT_KEY_CHAIN },
    { "volume-keys/u-1", "u-1", DOCUMENT_VOLUME_KEYS },
    { "ca/rotation", "", DOCUMENT_CA_ROTATION },
    { "arn:aws:kms:r:1:alias/x", NULL, DOCUMENT_KMS },
    { "arn:aws:acm-pca:r:1:certificate-authority/x", NULL, DOCUMENT_AUTHORITY },
    { "arn:aws:kafka:r:1:vpc-connection/1/c/x", NULL, DOCUMENT_VPC_CONNECTION },
    { "arn:aws:kafka:r:1:topic/c/u/t", NULL, DOCUMENT_TOPIC_VALUES },
    { "arn:aws:cloudwatch:r:1:alarm:x:vpc-connection/", NULL, DOCUMENT_ALARM },
    { "arn:aws:kmsx:r:1:key/x", NULL, DOCUMENT_EC2 },
    { "arn:aws:kms:r", NULL, DOCUMENT_EC2 },
    { "sg-1", NULL, DOCUMENT_EC2 },
};

static void stored_ids_open_under_their_kinds_and_keep_their_rows(void **state)
{
    OWNED_MEM char *dir = test_dir();
    struct store *s = stores_open(dir);

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(stored); i++)
        store_run(s, "INSERT INTO resource VALUES (?, '{\"n\": 1}')", "s", stored[i].id);
    for (int n = 1; n <= 2; n++) {
        store_free(s);
        s = stores_open(dir);
        store_begin(s);
        for (size_t i = 0; i < ARRAY_LEN(stored); i++) {
            const char *name = stored[i].name ? stored[i].name : stored[i].id;
            int64_t writes = store_count_writes(s);

            assert_int_equal(json_get_int(store_document(s, stored[i].kind, name), "n"), n);
            store_put_document(s, stored[i].kind, name, n == 1 ? json_pack("{s:i}", "n", 2) : NULL);
            assert_int_equal(store_count_writes(s), writes + 1);
        }
        stores_commit(s);
    }
    store_free(s);
    s = stores_open(dir);
    for (int kind = 0; kind < DOCUMENT_KINDS_N; kind++)
        assert_int_equal(json_object_size(store_documents(s, (enum document_kind)kind)), 0);
    store_free(s);
}

static void count_change(void *ctx, const char *name)
{
    assert_string_equal(name, "a");
    ++*(int *)ctx;
}

static void expect_marks(struct store *s, enum document_kind kind, const char *name, const char *expected)
{
    struct agenda_item *item;
    char found[4] = "";

    store_begin(s);
    store_put_document(s, kind, name, json_object());
    stores_commit(s);
    for (size_t n = 0; (item = agenda_take(&store_marks(s)->clusters, 0)); n++)
        found[n] = *list_item(item, struct cluster, agenda)->name;
    assert_string_equal(found, expected);
}

static void a_change_affects_only_its_kind_and_its_dependents(void **state)
{
    OWNED_MEM char *dir = test_dir();
    struct store *s = stores_open(dir);
    int changes = 0;

    (void)state;
    for (const char *const *name = (const char *[]){ "a", "b", NULL }; *name; name++) {
        struct cluster *c = store_cluster_new(s, *name, *name, json_object(), json_object());

        store_set_text(&c->uuid, *name);
        placement_set_host(store_process_new(c, PROCESS_BROKER, 1), store_node_new(s, *name, "zone")->name);
    }
    store_watch_documents(s, DOCUMENT_HEALTH, count_change, &changes);
    expect_marks(s, DOCUMENT_EC2, "sg-1", "ab");
    expect_marks(s, DOCUMENT_SEATS, "b", "b");
    expect_marks(s, DOCUMENT_NODE_STATE, "a", "a");
    assert_int_equal(store_documents_revision(s, DOCUMENT_HEALTH), 0);
    expect_marks(s, DOCUMENT_HEALTH, "a", "");
    assert_true(store_documents_revision(s, DOCUMENT_HEALTH) > 0);
    assert_int_equal(changes, 1);
    expect_marks(s, DOCUMENT_EC2, "sg-1", "ab");
    store_free(s);
}

TEST_MAIN(TEST(stored_ids_open_under_their_kinds_and_keep_their_rows),
          TEST(a_change_affects_only_its_kind_and_its_dependents))
