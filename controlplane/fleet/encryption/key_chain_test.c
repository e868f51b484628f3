#include "controlplane/fleet/encryption/key_chain.h"

#include "controlplane/store/copy.h"
#include "tests/lib/stores.h"

static const uint8_t sealing[SEAL_KEY_BYTES] = { 1 };
static const struct volume_name volume = { "c/broker-1", "a" };

struct generated {
    char id[VOLUME_KEY_ID_MAX];
    uint8_t key[VOLUME_KEY_BYTES];
};

static int open_store(void **state)
{
    OWNED_MEM char *dir = test_dir();
    struct store *s = stores_open(dir);

    store_begin(s);
    key_chain_prepare(s, sealing, 1);
    stores_commit(s);
    *state = s;
    return 0;
}

static int close_store(void **state)
{
    store_free(*state);
    return 0;
}

static struct generated generate(struct store *s)
{
    struct generated g;

    store_begin(s);
    assert_true(key_chain_next(s, sealing, &volume, g.id, g.key));
    stores_commit(s);
    return g;
}

static json_t *back_up(struct store *s)
{
    return json_deep_copy(store_document(s, DOCUMENT_KEY_CHAIN, ""));
}

static void restore(struct store *s, json_t *backup)
{
    assert_int_equal(store_succeed(s, 1000, NULL), ERR_OK);
    store_begin(s);
    store_put_document(s, DOCUMENT_KEY_CHAIN, "", backup);
    assert_false(key_chain_is_prepared(s));
    key_chain_prepare(s, sealing, 1000);
    stores_commit(s);
}

static bool recovers(struct store *s, const struct volume_name *name, const struct generated *g)
{
    uint8_t key[VOLUME_KEY_BYTES];

    return key_chain_recover(s, sealing, name, g->id, key) && memcmp(key, g->key, sizeof(key)) == 0;
}

static void a_backup_yields_later_keys_and_no_earlier_ones(void **state)
{
    struct store *s = *state;
    struct generated before = generate(s);
    json_t *backup = back_up(s);
    struct generated first = generate(s), second = generate(s), fresh;

    assert_false(recovers(s, &volume, &second));
    restore(s, backup);
    fresh = generate(s);
    assert_string_not_equal(fresh.id, first.id);
    assert_memory_not_equal(fresh.key, first.key, VOLUME_KEY_BYTES);
    assert_true(recovers(s, &volume, &first));
    assert_true(recovers(s, &volume, &second));
    assert_false(recovers(s, &volume, &before));
    assert_false(recovers(s, &(struct volume_name){ "c/broker-1", "b" }, &first));

    restore(s, back_up(s)); /* a backup that was taken during the recovery */
    assert_true(recovers(s, &volume, &first));
}

static void a_late_recovery_starts_from_the_earlier_seed(void **state)
{
    struct store *s = *state;
    json_auto_t *earlier = back_up(s);
    struct generated lost = generate(s);

    store_begin(s);
    store_put_document(s, DOCUMENT_KEY_CHAIN, "", json_deep_copy(earlier));
    stores_commit(s);
    (void)generate(s);
    store_begin(s);
    store_begin_generation(s, 1000);
    key_chain_recover_from(s, earlier, 1000);
    key_chain_prepare(s, sealing, 1000);
    stores_commit(s);
    assert_true(recovers(s, &volume, &lost));
}

static void destroyed_keys_are_not_recovered(void **state)
{
    struct store *s = *state;
    json_t *backup = back_up(s);
    struct generated first = generate(s), second = generate(s);

    restore(s, backup);
    store_begin(s);
    key_chain_note_destroyed(s, first.id);
    assert_true(key_chain_needs_scrub(s));
    assert_false(recovers(s, &volume, &first));
    assert_true(recovers(s, &volume, &second));
    key_chain_end_recovery(s);
    stores_commit(s);
    assert_false(recovers(s, &volume, &second));
}

static void malformed_identifiers_are_refused(void **state)
{
    static const char *const ids[] = { "", "x", "1", "0-a", "-1-a", "100002-a", "99999999999999999999-a" };
    uint8_t key[VOLUME_KEY_BYTES];

    restore(*state, back_up(*state));
    for (size_t i = 0; i < ARRAY_LEN(ids); i++)
        assert_false(key_chain_recover(*state, sealing, &volume, ids[i], key));
}

/* Existing backups depend on the derivation. The expected bytes were computed with Python's hmac module. */
static void the_derivation_never_changes(void **state)
{
    static const uint8_t seed[SEAL_KEY_BYTES];
    OWNED_MEM char *sealed = seal(sealing, "volume-key-chain", slice_make(seed, sizeof(seed)));
    uint8_t key[VOLUME_KEY_BYTES];

    restore(*state, json_pack("{s:i, s:s}", "index", 1, "seed", sealed));
    assert_true(key_chain_recover(*state, sealing, &volume, "2-a", key));
    assert_memory_equal(key, "\x31\x47\x6f\xee\xe4\x9f\x91\x24", 8);
    assert_memory_equal(key + SEAL_KEY_BYTES, "\x94\xad\xe1\xd2\x60\xf3\xef\xee", 8);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_backup_yields_later_keys_and_no_earlier_ones, open_store,
                                        close_store),
        cmocka_unit_test_setup_teardown(a_late_recovery_starts_from_the_earlier_seed, open_store,
                                        close_store),
        cmocka_unit_test_setup_teardown(destroyed_keys_are_not_recovered, open_store, close_store),
        cmocka_unit_test_setup_teardown(malformed_identifiers_are_refused, open_store, close_store),
        cmocka_unit_test_setup_teardown(the_derivation_never_changes, open_store, close_store),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
