#include "controlplane/fleet/encryption/data_keys.h"

#include "controlplane/fleet/encryption/key_wrap.h"
#include "controlplane/fleet/encryption/status.h"
#include "tests/lib/stores.h"

static const uint8_t sealing[SEAL_KEY_BYTES] = { 1 };
static const struct volume_name on_a = { "u/broker-1", "a" }, on_b = { "u/broker-1", "b" };

/* Broker 1 is placed on node a, and has keys for nodes a and b. */
#define KMS_KEY "arn:aws:kms:r:1:key/k"

struct world {
    struct key_store keys;
    struct cluster *cluster;
    struct process *broker;
    bool absent; /* the answer for every volume */
};

static int set_up(void **state)
{
    struct world *w = mem_new(struct world);
    OWNED_MEM char *dir = test_dir();

    w->keys.store = stores_open(dir);
    w->keys.sealing = sealing;
    w->cluster = store_cluster_new(w->keys.store, "arn:one", "one", json_object(), json_object());
    store_set_text(&w->cluster->uuid, "u");
    w->broker = store_process_new(w->cluster, PROCESS_BROKER, 1);
    store_set_text(&w->broker->host, "a");
    (void)store_node_new(w->keys.store, "a", "zone");
    key_store_begin(&w->keys);
    key_chain_prepare(w->keys.store, sealing, 1);
    assert_true(data_keys_generate(&w->keys, w->cluster, &on_a));
    assert_true(data_keys_generate(&w->keys, w->cluster, &on_b));
    assert_int_equal(key_store_commit(&w->keys, NULL), ERR_OK);
    *state = w;
    return 0;
}

static int tear_down(void **state)
{
    struct world *w = *state;

    store_free(w->keys.store);
    mem_free(w);
    return 0;
}

static bool is_absent(void *ctx, const struct volume_name *volume)
{
    (void)volume;
    return ((struct world *)ctx)->absent;
}

static void expect_keys_after_sweep(struct world *w, bool a, bool b)
{
    (void)data_keys_sweep(&w->keys, "u", is_absent, w);
    assert_int_equal(key_store_commit(&w->keys, NULL), ERR_OK);
    assert_int_equal(data_keys_find(w->keys.store, &on_a, NULL) != NULL, a);
    assert_int_equal(data_keys_find(w->keys.store, &on_b, NULL) != NULL, b);
}

static void unwrap(struct world *w, const struct volume_name *volume, uint8_t ret[VOLUME_KEY_BYTES])
{
    assert_true(key_unwrap(w->keys.store, sealing, data_keys_find(w->keys.store, volume, NULL), ret));
}

static void the_old_key_of_a_moved_process_stays_until_its_volume_is_gone(void **state)
{
    struct world *w = *state;

    store_set_text(&w->broker->host, "b");
    expect_keys_after_sweep(w, true, true);
    assert_false(key_chain_needs_scrub(w->keys.store));
    w->absent = true; /* never enough for the node that the process is placed on */
    expect_keys_after_sweep(w, false, true);
    assert_true(key_chain_needs_scrub(w->keys.store));
}

static void removing_a_node_destroys_its_keys_without_an_alarm(void **state)
{
    struct world *w = *state;
    struct encryption_problem problem;

    w->broker->encryption.host[0] = 'a';
    w->broker->encryption.seen = (struct seen_encryption){ .state = ENCRYPTED_YES, .key_id = "9-x" };
    assert_true(encryption_find_problem(w->keys.store, w->cluster, 1, &problem));
    store_node(w->keys.store, str_of("a"))->removed_ms = 1;
    expect_keys_after_sweep(w, false, true);
    assert_false(encryption_find_problem(w->keys.store, w->cluster, 1, &problem));
}

static void deleting_a_cluster_does_not_wait_for_its_nodes(void **state)
{
    struct world *w = *state;

    w->cluster->state = CLUSTER_DELETING;
    expect_keys_after_sweep(w, false, false);
    assert_null(store_document(w->keys.store, DOCUMENT_VOLUME_KEYS, "u"));
}

static void a_recovered_key_of_an_unknown_process_survives_a_report_without_it(void **state)
{
    static const struct volume_name stray = { "u/broker-4", "a" };
    struct world *w = *state;

    key_store_begin(&w->keys);
    key_chain_prepare(w->keys.store, sealing, 2); /* as after a restore */
    assert_true(data_keys_recover(&w->keys, &stray, "9-a"));
    w->absent = true;
    expect_keys_after_sweep(w, true, false);
    assert_non_null(data_keys_find(w->keys.store, &stray, "9-a"));
    store_node(w->keys.store, str_of("a"))->removed_ms = 1;
    expect_keys_after_sweep(w, false, false);
    assert_null(data_keys_find(w->keys.store, &stray, "9-a"));
}

static void a_new_kms_key_wraps_the_same_data_keys(void **state)
{
    static const uint8_t material[SEAL_KEY_BYTES] = { 2 };
    OWNED_MEM char *sealed = seal(sealing, KMS_KEY, slice_make(material, sizeof(material)));
    uint8_t before[VOLUME_KEY_BYTES], after[VOLUME_KEY_BYTES];
    struct world *w = *state;

    unwrap(w, &on_a, before);
    key_store_begin(&w->keys);
    store_put_document(w->keys.store, DOCUMENT_KMS, KMS_KEY,
                       json_pack("{s:s, s:s, s:[s]}", "state", "Enabled", "material", "", "rotated", sealed));
    store_set_spec(w->cluster, SPEC_VOLUME_KMS_KEY, json_string(KMS_KEY));
    expect_keys_after_sweep(w, true, true);
    assert_string_equal(
        json_string_value(json_object_get(data_keys_find(w->keys.store, &on_a, NULL), "kmsKey")), KMS_KEY);
    unwrap(w, &on_a, after);
    assert_memory_equal(before, after, sizeof(before));

    key_store_begin(&w->keys);
    store_put_document(w->keys.store, DOCUMENT_KMS, KMS_KEY, NULL);
    expect_keys_after_sweep(w, false, false);
    assert_false(data_keys_generate(&w->keys, w->cluster, &on_a));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_old_key_of_a_moved_process_stays_until_its_volume_is_gone, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(removing_a_node_destroys_its_keys_without_an_alarm, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(deleting_a_cluster_does_not_wait_for_its_nodes, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_recovered_key_of_an_unknown_process_survives_a_report_without_it,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_new_kms_key_wraps_the_same_data_keys, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
