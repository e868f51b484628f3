#include "controlplane/fleet/revocations/revocations.h"

#include "common/fs.h"
#include "controlplane/store/certificate.h"
#include "controlplane/store/copy.h"
#include "tests/lib/stores.h"

#define AUTHORITY "arn:aws:acm-pca:us-east-1:1:certificate-authority/a"

static const uint8_t sealing[SEAL_KEY_BYTES] = { 1 };
static int64_t now_ms = 1000;

static void update(struct revocations *r)
{
    assert_ok(revocations_update(r, now_ms += 1000, NULL));
}

static void commit(struct revocations *r)
{
    stores_commit(r->store);
    update(r);
}

static void close_store(struct revocations *r)
{
    revocations_done(r);
    store_free(r->store);
}

static void put_key(struct store *s, const char *id, const char *user, bool active)
{
    store_put_identity(s, "access-key", id, json_pack("{s:s, s:b}", "user", user, "active", active));
}

static const json_t *find(struct revocations *r, const char *kind, const char *id)
{
    return json_object_get(store_identities(r->store, kind), id);
}

static bool is_active(struct revocations *r, const char *key)
{
    return json_is_true(json_object_get(find(r, "access-key", key), "active"));
}

static void put_authority(struct store *s)
{
    store_put_document(s, DOCUMENT_AUTHORITY, AUTHORITY, json_pack("{s:s}", "state", "ACTIVE"));
}

static void issue(struct store *s, const char *arn)
{
    store_put_certificate(s, &(struct certificate){ arn, AUTHORITY, NULL, "pem", 1 });
}

static void put_spec(struct revocations *r, bool open)
{
    struct cluster *c = store_cluster(r->store, str_of("arn"));

    store_set_spec(c, "clientAuthentication",
                   json_pack("{s:{s:b}}", "unauthenticated", "enabled", open));
    store_put_cluster(r->store, c);
}

static bool is_open(struct revocations *r)
{
    const struct cluster *c = store_cluster(r->store, str_of("arn"));

    assert_non_null(json_object_get(c->spec, "clientAuthentication"));
    return cluster_get_spec(c)->security.open;
}

/* Creates an installation, and backs it up. */
static void open_first(struct revocations *r, struct store_copy *ret_backup)
{
    OWNED_MEM char *dir = test_dir();
    OWNED_MEM char *path = mem_printf("%s/klammd.db", dir);
    struct store *s = stores_open(dir);
    struct cluster *c = store_cluster_new(s, "arn", "orders", json_object(), json_object());

    *r = (struct revocations){ .store = s, .seal = sealing };
    store_set_text(&c->uuid, "u");
    store_set_text(&c->kafka_id, "k");
    store_set_text(&c->current_version, "v");
    store_begin(s);
    put_spec(r, true);
    store_put_identity(s, "user", "alice", json_pack("{s:s}", "id", "AIDA1"));
    store_put_identity(s, "user", "bob", json_pack("{s:s}", "id", "AIDA2"));
    put_key(s, "A1", "alice", true);
    put_key(s, "A2", "alice", true);
    put_key(s, "B1", "bob", true);
    put_authority(s);
    issue(s, AUTHORITY "/certificate/1a");
    issue(s, AUTHORITY "/certificate/2b");
    commit(r);
    assert_ok(store_copy(path, ret_backup, NULL));
}

/* Replaces the installation with the backup. */
static void restore(struct revocations *r, const struct store_copy *backup)
{
    OWNED_MEM char *dir = test_dir();
    OWNED_MEM char *path = mem_printf("%s/klammd.db", dir);

    close_store(r);
    assert_ok(fs_replace(fs_posix(), path, slice_make(backup->bytes, (size_t)backup->n), 0600));
    *r = (struct revocations){ .store = stores_open(dir), .seal = sealing };
    assert_ok(store_succeed(r->store, ++now_ms, NULL));
    update(r);
}

static json_t *agent_copy(struct revocations *r)
{
    assert_non_null(revocations_copy(r, 0));
    return json_deep_copy(revocations_copy(r, 0));
}

/* Takes over `copy`. */
static void repeat(struct revocations *r, json_t *copy)
{
    assert_true(revocations_are_missing(r, copy));
    assert_ok(revocations_repeat(r, copy, ++now_ms, NULL));
    update(r);
    json_decref(copy);
}

static void restore_and_repeat(struct revocations *r, const struct store_copy *backup)
{
    json_t *copy = agent_copy(r);

    restore(r, backup);
    assert_null(revocations_copy(r, 0)); /* it would replace the agent's newer copy */
    repeat(r, copy);
}

static void keys_users_and_settings_stay_revoked_through_two_restores(void **state)
{
    struct store_copy backup;
    struct revocations r;

    (void)state;
    open_first(&r, &backup);
    store_begin(r.store);
    put_key(r.store, "A1", "alice", false);
    put_key(r.store, "A2", "alice", false);
    store_remove_identity(r.store, "access-key", "B1");
    store_remove_identity(r.store, "user", "bob");
    put_spec(&r, false);
    commit(&r);
    store_begin(r.store);
    put_key(r.store, "A2", "alice", true);
    commit(&r);
    for (int i = 0; i < 2; i++) {
        restore_and_repeat(&r, &backup);
        assert_true(find(&r, "user", "alice") && !is_active(&r, "A1") && is_active(&r, "A2"));
        assert_true(!find(&r, "user", "bob") && !find(&r, "access-key", "B1"));
        assert_false(is_open(&r));
    }
    close_store(&r);
    store_copy_done(&backup);
}

static void certificates_stay_revoked_even_if_the_backup_lacks_them(void **state)
{
    struct store_copy backup;
    struct revocations r;

    (void)state;
    open_first(&r, &backup);
    store_begin(r.store);
    issue(r.store, AUTHORITY "/certificate/3c");
    store_revoke_certificate(r.store, AUTHORITY "/certificate/1a", 1, "SUPERSEDED");
    store_revoke_certificate(r.store, AUTHORITY "/certificate/3c", 1, "SUPERSEDED");
    put_authority(r.store);
    commit(&r);
    for (int i = 0; i < 2; i++) {
        OWNED_MEM char *pem = NULL;
        OWNED_MEM char *text = NULL;
        json_t *serials = NULL;
        int64_t revoked_ms = 0;

        restore_and_repeat(&r, &backup);
        assert_ok(store_revoked_serials(r.store, AUTHORITY, &serials));
        text = json_dumps(serials, 0);
        assert_true(json_array_size(serials) == 2 && strstr(text, "\"1a\"") && strstr(text, "\"3c\""));
        json_decref(serials);
        assert_int_equal(store_certificate(r.store, AUTHORITY "/certificate/3c", &pem, &revoked_ms),
                         ERR_NOT_FOUND);
        assert_ok(store_certificate(r.store, AUTHORITY "/certificate/1a", &pem, &revoked_ms));
        assert_true(revoked_ms > 0 && strcmp(pem, "pem") == 0);
    }
    close_store(&r);
    store_copy_done(&backup);
}

static void an_outdated_or_altered_copy_does_not_hide_a_newer_one(void **state)
{
    json_t *older, *newer, *altered;
    struct store_copy backup;
    struct revocations r;

    (void)state;
    open_first(&r, &backup);
    store_begin(r.store);
    put_key(r.store, "A1", "alice", false);
    commit(&r);
    older = agent_copy(&r);
    store_begin(r.store);
    put_key(r.store, "A2", "alice", false);
    commit(&r);
    newer = agent_copy(&r);
    restore(&r, &backup);

    repeat(&r, json_pack("{s:I, s:s}", "sequence", (json_int_t)INT64_MAX, "sealed", "damaged"));
    assert_true(is_active(&r, "A1"));
    altered = json_deep_copy(older);
    json_object_set_new(altered, "sequence", json_integer(INT64_MAX));
    repeat(&r, altered);
    assert_true(!is_active(&r, "A1") && is_active(&r, "A2"));
    assert_false(revocations_are_missing(&r, older));
    repeat(&r, newer);
    assert_false(is_active(&r, "A2"));
    json_decref(older);
    close_store(&r);
    store_copy_done(&backup);
}

static void the_record_keeps_the_newest_revocations(void **state)
{
    struct store_copy backup;
    struct revocations r;
    const json_t *record;

    (void)state;
    open_first(&r, &backup);
    store_begin(r.store);
    put_key(r.store, "A1", "alice", false);
    commit(&r);
    store_begin(r.store);
    for (int i = 1; i < REVOCATIONS_MAX; i++) {
        OWNED_MEM char *arn = mem_printf(AUTHORITY "/certificate/f%x", i);

        store_repeat_certificate_revocation(r.store, arn, AUTHORITY, 1);
    }
    put_authority(r.store);
    put_key(r.store, "A2", "alice", false);
    commit(&r);
    record = store_document(r.store, DOCUMENT_REVOCATIONS, "");
    assert_int_equal(json_object_size(json_object_get(record, "revoked")), REVOCATIONS_MAX);
    assert_true(json_integer_value(json_object_get(record, "dropped")) > 0);
    restore_and_repeat(&r, &backup);
    assert_true(is_active(&r, "A1") && !is_active(&r, "A2"));
    close_store(&r);
    store_copy_done(&backup);
}

TEST_MAIN(TEST(keys_users_and_settings_stay_revoked_through_two_restores),
          TEST(certificates_stay_revoked_even_if_the_backup_lacks_them),
          TEST(an_outdated_or_altered_copy_does_not_hide_a_newer_one),
          TEST(the_record_keeps_the_newest_revocations))
