#include "controlplane/backup/backup.h"

#include <fcntl.h>
#include <unistd.h>

#include "common/clock.h"
#include "controlplane/backup/sealed.h"
#include "controlplane/store/copy.h"
#include "tests/lib/fault_fs.h"
#include "tests/lib/stores.h"

static const struct str phrase = STR_LIT("correct horse");

#define CONFIG                                                                                             \
    "data_dir: klammd\nregion: here\naccount_id: \"123456789012\"\nrest: {listen: 127.0.0.1:8443}\n"       \
    "agents: {listen: 127.0.0.1:8444}\nvpc:\n  id: v\n  cidr: 127.1.0.0/16\n  security_group: sg\n  "      \
    "subnets:\n"                                                                                           \
    "    - {id: s, zone: a, cidr: 127.1.1.0/24}\ncredentials:\n"                                           \
    "  - {access_key_id: ONE, secret_file: keys/one}\n  - {access_key_id: TWO, secret_file: keys/two}\n"

static void put(const char *dir, const char *name, const char *text)
{
    OWNED_MEM char *path = mem_printf("%s/%s", dir, name);

    assert_ok(fs_replace(fs_posix(), path, slice_make(text, strlen(text)), 0600));
}

static void make_dir(const char *dir, const char *name)
{
    OWNED_MEM char *path = mem_printf("%s/%s", dir, name);

    assert_ok(fs_mkdirs(fs_posix(), path, 0700));
}

static bool has(const char *dir, const char *name, const char *text)
{
    OWNED_MEM char *path = mem_printf("%s/%s", dir, name);
    OWNED_BUF there = { 0 };

    return !fs_read_all(fs_posix(), path, 1 << 20, &there) && strcmp(buf_text(&there), text) == 0;
}

static bool is_there(const char *dir, const char *name)
{
    OWNED_MEM char *path = mem_printf("%s/%s", dir, name);

    return fs_exists(path);
}

static void drop(const char *dir, const char *name)
{
    OWNED_MEM char *path = mem_printf("%s/%s", dir, name);

    assert_int_equal(unlink(path), 0);
}

/* A klammd with a node and a token; its store stays open, as that of one that runs. */
static struct store *begin(const char *dir)
{
    OWNED_MEM char *data = mem_printf("%s/klammd", dir);
    struct store *s;

    make_dir(dir, "keys");
    make_dir(dir, "klammd/pki");
    put(dir, "klammd.yaml", CONFIG);
    put(dir, "keys/one", "the first secret of all");
    put(dir, "keys/two", "the second secret of all\r\n");
    put(dir, "klammd/pki/ca.key", "a key");
    put(dir, "klammd/pki/ca.crt", "a certificate");
    s = stores_open(data);
    store_begin(s);
    store_put_node(s, store_node_new(s, "n1", "a"));
    store_put_token(s, "hash", clock_wall_ms() + 1000000);
    stores_commit(s);
    return s;
}

static err_t take(struct fs *fs, const char *dir, struct why *reterr)
{
    OWNED_MEM char *file = mem_printf("%s/backup", dir);
    OWNED_MEM char *config = mem_printf("%s/klammd.yaml", dir);
    OWNED_MEM char *said = NULL;

    return backup_take(fs, file, config, phrase, false, &said, reterr);
}

static err_t restore_to(struct fs *fs, const char *dir, const char *to, const char *data_dir,
                        char **ret_said, struct why *reterr)
{
    OWNED_MEM char *file = mem_printf("%s/backup", dir);
    OWNED_MEM char *config = mem_printf("%s/klammd.yaml", to);
    struct restore_options o = { fs, file, data_dir ? NULL : config, data_dir, NULL, false };
    OWNED(sealed_reader) r = NULL;

    assert_ok(sealed_open(file, &r, reterr));
    assert_ok(sealed_unlock(r, phrase, reterr));
    return backup_restore(r, &o, ret_said, reterr);
}

/* The same backup under a passphrase that is quick to check: it is opened again and again. */
static void reseal(const char *dir)
{
    OWNED_MEM char *file = mem_printf("%s/backup", dir);
    OWNED(sealed_reader) r = NULL;
    OWNED(sealed_writer) w = NULL;
    struct why reason;
    uint8_t byte;

    assert_ok(sealed_open(file, &r, &reason));
    assert_ok(sealed_unlock(r, phrase, &reason));
    assert_ok(sealed_create(fs_posix(), file, NULL, phrase, 1, SEALED_LOG_N_MIN, &w, &reason));
    while (sealed_left(r)) {
        assert_ok(sealed_read(r, &byte, 1, &reason));
        sealed_put(w, &byte, 1);
    }
    assert_ok(sealed_finish(w, &reason));
}

/* All that was backed up is there; the store is of a newer generation, and knows no token. */
static void check_restored(const char *to, const char *data_dir)
{
    OWNED(store) s = stores_open(data_dir);

    assert_non_null(store_node(s, str_of("n1")));
    assert_true(store_generation(s) > clock_wall_ms() - 60000);
    store_begin(s);
    assert_false(store_take_token(s, "hash", "somebody", clock_wall_ms()));
    stores_commit(s);
    assert_true(has(data_dir, "pki/ca.key", "a key") && has(data_dir, "pki/ca.crt", "a certificate"));
    assert_false(is_there(data_dir, "restore.draft"));
    if (to)
        assert_true(has(to, "klammd.yaml", CONFIG) && has(to, "keys/one", "the first secret of all\n") &&
                    has(to, "keys/two", "the second secret of all\n"));
}

static void a_lost_klammd_is_there_again_on_another_machine(void **state)
{
    OWNED_MEM char *dir = test_dir();
    OWNED_MEM char *to = mem_printf("%s/other/etc", dir);
    OWNED_MEM char *data_dir = mem_printf("%s/klammd", to);
    OWNED_MEM char *bare = mem_printf("%s/bare", dir);
    OWNED_MEM char *said = NULL;
    OWNED_MEM char *said_of_bare = NULL;
    OWNED(store) s = begin(dir);
    struct why reason;

    (void)state;
    if (take(fs_posix(), dir, &reason) || restore_to(fs_posix(), dir, to, NULL, &said, &reason))
        fail_msg("%s", reason.text);
    assert_non_null(strstr(said, "0 clusters, 1 node."));
    check_restored(to, data_dir);
    assert_int_equal(restore_to(fs_posix(), dir, to, NULL, &said, &reason), ERR_EXISTS);
    assert_non_null(strstr(reason.text, "a database already exists"));
    check_restored(to, data_dir);
    if (restore_to(fs_posix(), dir, to, bare, &said_of_bare, &reason))
        fail_msg("%s", reason.text);
    check_restored(NULL, bare);
    assert_int_equal(store_generation(s), 0); /* the klammd that runs has heard of nothing */
}

static void what_is_there_stays(void **state)
{
    OWNED_MEM char *dir = test_dir();
    OWNED_MEM char *to = mem_printf("%s/other", dir);
    OWNED_MEM char *said = NULL;
    OWNED(store) s = begin(dir);
    struct why reason;

    (void)state;
    assert_ok(take(fs_posix(), dir, &reason));
    make_dir(to, "keys");
    make_dir(to, "elsewhere/pki");
    put(to, "klammd.yaml",
        "data_dir: elsewhere\ncredentials: [{access_key_id: ONE, secret_file: keys/one}]\n");
    put(to, "keys/one", "a new secret, made for this machine");
    put(to, "elsewhere/pki/ca.key", "belongs to a different klammd installation");
    assert_int_equal(restore_to(fs_posix(), dir, to, NULL, &said, &reason), ERR_EXISTS);
    assert_non_null(strstr(reason.text, "a different klammd installation"));
    put(to, "elsewhere/pki/ca.key", "a key"); /* of a restore that was cut off */
    put(to, "elsewhere/pki/ca.crt", "a certificate");
    if (restore_to(fs_posix(), dir, to, NULL, &said, &reason))
        fail_msg("%s", reason.text);
    assert_true(has(to, "keys/one", "a new secret, made for this machine"));
    assert_false(is_there(to, "keys/two"));
    assert_non_null(strstr(said, "a different version already exists: 1"));
}

/* A store, and then all else as well, or nothing at all but what the next try takes for its own. */
static void a_restore_that_fails_has_changed_nothing(void **state)
{
    OWNED_MEM char *dir = test_dir();
    OWNED(store) s = begin(dir);
    struct why reason;
    struct fault_fs f;
    int n = 0;
    err_t e;

    (void)state;
    assert_ok(take(fs_posix(), dir, &reason));
    reseal(dir);
    do {
        OWNED_MEM char *to = mem_printf("%s/to%d", dir, ++n);
        OWNED_MEM char *data_dir = mem_printf("%s/klammd", to);
        OWNED_MEM char *said = NULL;

        fault_fs_init(&f);
        f.fail_at = n;
        f.error = ERR_IO;
        e = restore_to(&f.fs, dir, to, NULL, &said, &reason);
        fault_fs_done(&f);
        backup_tidy(data_dir);
        if (is_there(data_dir, "klammd.db")) {
            check_restored(to, data_dir);
        } else {
            assert_int_equal(e, ERR_IO);
            assert_false(is_there(to, "klammd.yaml") || is_there(to, "keys/one"));
            if (n % 5 && !is_there(data_dir, "pki")) /* disks are slow: not each time */
                continue;
            if (restore_to(fs_posix(), dir, to, NULL, &said, &reason))
                fail_msg("again after failure %d: %s", n, reason.text);
            check_restored(to, data_dir);
        }
    } while (e);
    assert_true(n > 15);
}

static void there_is_no_backup_without_a_store_or_its_key(void **state)
{
    OWNED_MEM char *dir = test_dir();
    struct store *s = begin(dir);
    struct why reason;

    (void)state;
    drop(dir, "klammd/pki/ca.key");
    assert_int_equal(take(fs_posix(), dir, &reason), ERR_NOT_FOUND);
    assert_non_null(strstr(reason.text, "ca.key"));
    put(dir, "klammd/pki/ca.key", "a key");
    store_free(s);
    drop(dir, "klammd/klammd.db");
    assert_int_equal(take(fs_posix(), dir, &reason), ERR_NOT_FOUND);
    assert_non_null(strstr(reason.text, "klammd.db"));
    assert_false(is_there(dir, "backup"));
}

TEST_MAIN(TEST(a_lost_klammd_is_there_again_on_another_machine), TEST(what_is_there_stays),
          TEST(a_restore_that_fails_has_changed_nothing),
          TEST(there_is_no_backup_without_a_store_or_its_key))
