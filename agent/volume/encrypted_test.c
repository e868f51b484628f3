/* Encrypted volumes on this machine's kernel. The tests are skipped if it cannot encrypt. */
#include "tests/lib/test.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "agent/volume/encrypted.h"
#include "agent/volume/encryption_probe.h"
#include "agent/volume/ext4.h"
#include "agent/volume/ext4_check.h"
#include "agent/volume/mirror.h"
#include "common/command.h"
#include "common/mem.h"
#include "tests/lib/fault_fs.h"

#define ID "u-1/broker-1"
#define TEXT "a record that must not be lost"
#define GIB ((int64_t)1 << 30)
#define SHUT_DOWN _IOR('X', 125, uint32_t)
enum { SHUT_DOWN_WITHOUT_FLUSH = 2, STATE_AT = 1024 + 58 /* s_state of the superblock */ };

static const struct volume_owner owner = { ID, "abcdefghijklmnopqrstuv", 1, 5 };
static const struct volume_owner tombstone = { ID, "abcdefghijklmnopqrstuv", 1, 6 };
static const uint8_t key[VOLUME_KEY_BYTES] = { 1, 2, 3 }, wrong_key[VOLUME_KEY_BYTES] = { 4, 5, 6 };

/* The agent's data directory is a file system of its own that can encrypt, as the directory driver needs. */
struct bench {
    struct block disk;
    struct volumes v;
    char *top, *data_dir, *dir, *data, *file, *inner;
};

static void start_bench(struct bench *b, enum volume_driver driver)
{
    struct encryption_support support;

    b->top = test_dir();
    b->v = (struct volumes){
        .fs = fs_posix(), .host = host_linux(), .data_dir = b->top, .driver = VOLUME_LOOP
    };
    encryption_probe(&b->v, &support);
    if (support.node.supported != ENCRYPTED_YES) {
        (void)fprintf(stderr, "skipped: this machine cannot encrypt volumes: %s\n", support.node.reason);
        mem_free(b->top);
        skip();
    }
    b->v.driver = driver;
    b->v.data_dir = b->data_dir = mem_printf("%s/" VOLUME_ENCRYPTED_ROOT, b->top);
    b->dir = volume_path(b->data_dir, ID);
    b->data = mem_printf("%s/data", b->dir);
    b->file = mem_printf("%s/file", b->data);
    b->inner = mem_printf("%s/" VOLUME_ENCRYPTED_ROOT "/data", b->dir);
    b->disk = (struct block){ .driver = &block_loop, .fs = fs_posix(), .host = host_linux(), .dir = b->top,
                              .owner = &owner, .is_encrypted = true };
    assert_ok(fs_mkdir(fs_posix(), b->data_dir, 0700));
    assert_ok(block_run(&b->disk, BLOCK_UP, 4 * GIB, NULL));
}

static void delete_volume(const struct bench *b)
{
    char fingerprint[KEY_FINGERPRINT_MAX];
    bool has_key = true;

    assert_ok(volume_gone(&b->v, &tombstone, NULL));
    assert_false(fs_exists(b->dir));
    fscrypt_compute_fingerprint(key, fingerprint);
    assert_ok(fscrypt_has_key(b->data_dir, fingerprint, &has_key, NULL));
    assert_false(has_key);
}

/* The disk can be unmounted only if no volume on it is still attached. */
static void end_bench(struct bench *b)
{
    assert_ok(block_run(&b->disk, BLOCK_DOWN, 0, NULL));
    mem_free(b->inner);
    mem_free(b->file);
    mem_free(b->data);
    mem_free(b->dir);
    mem_free(b->data_dir);
    mem_free(b->top);
}

static void write_record(const struct bench *b)
{
    assert_ok(fs_replace(fs_posix(), b->file, slice_make(TEXT, strlen(TEXT)), 0600));
}

static void check_record(const struct bench *b)
{
    OWNED_BUF text = { 0 };

    assert_ok(fs_read_all(fs_posix(), b->file, 1024, &text));
    assert_string_equal(buf_text(&text), TEXT);
}

static void create_volume(const struct bench *b, int64_t bytes)
{
    assert_ok(encrypted_begin(&b->v, &owner, b->v.driver, "key-1", NULL));
    assert_int_equal(volume_up(&b->v, &owner, bytes, NULL), ERR_FORBIDDEN);
    assert_ok(encrypted_open(&b->v, &owner, bytes, key, NULL));
    write_record(b);
}

static void a_locked_volume_opens_only_with_its_key_and_can_be_deleted(void **state)
{
    (void)state;
    for (int driver = VOLUME_DIRECTORY; driver <= VOLUME_LOOP; driver++) {
        struct why reason;
        struct bench b;

        start_bench(&b, (enum volume_driver)driver);
        create_volume(&b, GIB);
        assert_ok(volume_up(&b.v, &owner, GIB, NULL));
        assert_ok(volume_down(&b.v, &owner, NULL));
        assert_int_equal(volume_up(&b.v, &owner, GIB, &reason), ERR_FORBIDDEN);
        assert_non_null(strstr(reason.text, "is locked"));
        assert_int_equal(encrypted_open(&b.v, &owner, GIB, wrong_key, &reason), ERR_FORBIDDEN);
        assert_non_null(strstr(reason.text, "wrong key"));
        assert_false(fs_exists(b.file));
        assert_ok(encrypted_open(&b.v, &owner, GIB, key, NULL));
        check_record(&b);
        assert_ok(volume_down(&b.v, &owner, NULL));
        assert_int_equal(volume_up(&b.v, &owner, GIB, NULL), ERR_FORBIDDEN);
        delete_volume(&b);
        end_bench(&b);
    }
}

/* Agents without encryption read only this member, and refuse a driver that they do not know. */
static void the_marker_names_a_driver_that_older_agents_refuse(void **state)
{
    OWNED_MEM char *top = test_dir();
    OWNED_MEM char *path = mem_printf("%s/processes/" ID "/volume.json", top);
    const struct volumes v = { .fs = fs_posix(), .data_dir = top };
    enum volume_driver driver;
    json_t *marker;

    (void)state;
    assert_ok(encrypted_begin(&v, &owner, VOLUME_DIRECTORY, "key-1", NULL));
    marker = json_load_file(path, 0, NULL);
    assert_false(volume_driver_find(json_string_value(json_object_get(marker, "driver")), &driver));
    json_decref(marker);
}

static void lost_storage_is_not_replaced(void **state)
{
    (void)state;
    for (int driver = VOLUME_DIRECTORY; driver <= VOLUME_LOOP; driver++) {
        OWNED_MEM char *image = NULL;
        struct why reason;
        struct bench b;

        start_bench(&b, (enum volume_driver)driver);
        create_volume(&b, GIB);
        assert_ok(volume_down(&b.v, &owner, NULL));
        image = mem_printf("%s/" VOLUME_ENCRYPTED_IMAGE, b.dir);
        assert_ok(fs_remove_tree(fs_posix(), driver == VOLUME_LOOP ? image : b.data));
        assert_int_equal(encrypted_open(&b.v, &owner, GIB, key, &reason), ERR_INVALID);
        assert_non_null(strstr(reason.text, "not replace it with an empty one"));
        delete_volume(&b);
        end_bench(&b);
    }
}

static void a_file_system_that_shut_down_is_mounted_again_without_klammd(void **state)
{
    uint32_t how = SHUT_DOWN_WITHOUT_FLUSH;
    OWNED_MEM char *boot_id = NULL;
    struct bench b;
    int fd;

    (void)state;
    start_bench(&b, VOLUME_LOOP);
    create_volume(&b, GIB);
    boot_id = mem_printf("%s/.boot_id", b.data);
    assert_ok(fs_replace(fs_posix(), boot_id, slice_make("x", 1), 0600));
    fd = open(b.data, O_RDONLY | O_CLOEXEC);
    assert_int_equal(ioctl(fd, SHUT_DOWN, &how), 0);
    close(fd);
    assert_ok(volume_up(&b.v, &owner, GIB, NULL));
    check_record(&b);
    write_record(&b);
    assert_false(fs_exists(boot_id));
    assert_false(block_is_unclean(b.dir));
    delete_volume(&b);
    end_bench(&b);
}

/* Puts an e2fsck into the path that starts only when the file `go` exists. The caller frees the old path. */
static char *delay_checks(const struct bench *b, const char *go)
{
    char *before = mem_strdup(getenv("PATH")); /* NOLINT(concurrency-mt-unsafe) */
    OWNED_MEM char *path = mem_printf("%s:%s", b->top, before);
    OWNED_MEM char *program = mem_printf("%s/e2fsck", b->top);
    OWNED_MEM char *script =
        mem_printf("#!/bin/sh\nuntil [ -e '%s' ]; do sleep 0.01; done\nexec e2fsck \"$@\"\n", go);

    assert_ok(fs_put(program, slice_make(script, strlen(script)), 0700));
    assert_int_equal(setenv("PATH", path, 1), 0); /* NOLINT(concurrency-mt-unsafe) */
    return before;
}

static void open_during_a_slow_check(const struct bench *b)
{
    OWNED_MEM char *root = mem_printf("%s/" VOLUME_ENCRYPTED_ROOT, b->dir);
    OWNED_MEM char *go = mem_printf("%s/go", b->top);
    OWNED_MEM char *path = delay_checks(b, go);

    assert_int_equal(encrypted_open(&b->v, &owner, GIB, key, NULL), ERR_BUSY);
    assert_int_equal(volume_up(&b->v, &owner, GIB, NULL), ERR_BUSY);
    assert_int_equal(volume_gone(&b->v, &tombstone, NULL), ERR_BUSY);
    assert_ok(fs_put(go, slice_make("", 0), 0600));
    while (ext4_check_is_running(root))
        (void)poll(NULL, 0, 10);
    assert_int_equal(setenv("PATH", path, 1), 0); /* NOLINT(concurrency-mt-unsafe) */
    assert_ok(encrypted_open(&b->v, &owner, GIB, key, NULL));
}

static void a_file_system_with_a_recorded_error_is_checked(void **state)
{
    OWNED_MEM char *image = NULL;
    const uint8_t clean = 1;
    uint8_t found = 0;
    OWNED_BUF out = { 0 };
    struct bench b;
    int fd;

    (void)state;
    start_bench(&b, VOLUME_LOOP);
    create_volume(&b, GIB);
    assert_ok(volume_down(&b.v, &owner, NULL));
    image = mem_printf("%s/" VOLUME_ENCRYPTED_IMAGE, b.dir);
    assert_ok(command_run((const char *const[]){ "tune2fs", "-E", "force_fsck", image, NULL },
                          HOST_COMMAND_MS, HOST_OUTPUT_MAX, &out, NULL));
    open_during_a_slow_check(&b);
    check_record(&b);
    assert_ok(volume_down(&b.v, &owner, NULL));
    fd = open(image, O_RDONLY | O_CLOEXEC);
    assert_ok(fs_pread(fs_posix(), fd, &found, 1, STATE_AT));
    close(fd);
    assert_int_equal(found, clean);
    delete_volume(&b);
    end_bench(&b);
}

static void a_probe_on_a_full_disk_is_repeated_when_there_is_space(void **state)
{
    OWNED_MEM char *ballast = NULL;
    struct statvfs disk;
    struct bench b;
    int fd;

    (void)state;
    start_bench(&b, VOLUME_LOOP);
    b.v.is_driver_auto = true;
    ballast = mem_printf("%s/ballast", b.data_dir);
    fd = open(ballast, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    assert_int_equal(statvfs(b.data_dir, &disk), 0);
    assert_int_equal(posix_fallocate(fd, 0, (off_t)(disk.f_bfree * disk.f_frsize)), ENOSPC);
    close(fd);
    encryption_probe(&b.v, &b.v.encryption);
    assert_string_equal(b.v.encryption.node.reason, "its disk is too full");

    b.v.driver = VOLUME_DIRECTORY; /* the automatic choice on a full disk */
    encryption_probe_again(&b.v);
    assert_true(b.v.encryption.is_disk_full);
    assert_ok(fs_unlink(fs_posix(), ballast));
    encryption_probe_again(&b.v);
    assert_int_equal(b.v.encryption.node.supported, ENCRYPTED_YES);
    assert_int_equal(b.v.driver, VOLUME_LOOP);
    end_bench(&b);
}

static int64_t measure_volume(const struct bench *b)
{
    struct statvfs s;

    assert_int_equal(statvfs(b->data, &s), 0);
    return (int64_t)(s.f_blocks * s.f_frsize);
}

static void a_volume_grows_while_it_is_in_use(void **state)
{
    struct why reason;
    struct bench b;
    int fd;

    (void)state;
    start_bench(&b, VOLUME_LOOP);
    create_volume(&b, GIB);
    assert_true(ext4_may_grow() == (measure_volume(&b) <= GIB));
    fd = open(b.file, O_RDWR | O_CLOEXEC);
    assert_ok(volume_grow(&b.v, &owner, 3 * GIB, NULL));
    assert_true(measure_volume(&b) > 3 * GIB - GIB / 8);
    if (ext4_may_grow()) {
        assert_ok(volume_grow(&b.v, &owner, 100 * GIB, NULL));
        assert_true(measure_volume(&b) > 98 * GIB);
    } else {
        assert_int_equal(volume_grow(&b.v, &owner, 100 * GIB, &reason), ERR_UNSUPPORTED);
        assert_non_null(strstr(reason.text, "CAP_SYS_RESOURCE"));
    }
    close(fd);
    assert_ok(volume_down(&b.v, &owner, NULL));
    assert_ok(encrypted_open(&b.v, &owner, 100 * GIB, key, NULL));
    check_record(&b);
    delete_volume(&b);
    create_volume(&b, 0); /* a controller's volume is as large as the disk */
    assert_true(measure_volume(&b) > 3 * GIB);
    delete_volume(&b);
    end_bench(&b);
}

/* The agent's steps, from whatever state the marker records. */
static err_t convert_volume(const struct bench *b, enum volume_driver to)
{
    struct mirror copy = { .source = b->data, .target = b->inner };
    struct volume_marker m;
    int64_t changed = 0;
    err_t e = marker_read(b->v.fs, b->dir, &owner, &m, NULL);

    if (!e && !m.is_encrypted) {
        e = volume_up(&b->v, &owner, GIB, NULL);
        e = e ? e : encrypted_begin(&b->v, &owner, to, "key-1", NULL);
        e = e ? e : encrypted_open(&b->v, &owner, GIB, key, NULL);
        e = e ? e : mirror_run_pass(&copy, true, &changed, NULL);
        e = e ? e : encrypted_switch(&b->v, &owner, NULL);
        mirror_done(&copy);
    }
    return e ? e : encrypted_open(&b->v, &owner, GIB, key, NULL);
}

/* Returns false if the conversion needed fewer than `call` calls. Odd ones are followed by a reboot. */
static bool crash_conversion(struct bench *b, enum volume_driver to, int call)
{
    OWNED_MEM char *old = mem_printf("%s/" VOLUME_RETIRED, b->dir);
    char fingerprint[KEY_FINGERPRINT_MAX];
    struct fault_fs f;
    bool has_crashed;

    assert_ok(volume_up(&b->v, &owner, GIB, NULL));
    write_record(b);
    fault_fs_init(&f);
    f.error = ERR_IO;
    f.dead = true;
    f.fail_at = call;
    b->v.fs = &f.fs;
    has_crashed = convert_volume(b, to) != ERR_OK || f.failed;
    b->v.fs = fs_posix();
    fault_fs_done(&f);
    if (call % 2)
        assert_ok(volume_down(&b->v, &owner, NULL));
    assert_ok(convert_volume(b, to));
    assert_true(fs_exists(old));
    check_record(b);
    fscrypt_compute_fingerprint(key, fingerprint);
    assert_ok(fscrypt_check_policy(b->data, fingerprint, NULL));
    delete_volume(b);
    return has_crashed;
}

/* Formatting takes time, so only a sample of the crash points is tried unless KLAMM_FULL is set. */
static void a_conversion_resumes_after_a_crash_at_any_step(void **state)
{
    static const struct {
        enum volume_driver from, to;
        int stride;
    } cases[] = { { VOLUME_DIRECTORY, VOLUME_DIRECTORY, 3 },
                  { VOLUME_DIRECTORY, VOLUME_LOOP, 29 },
                  { VOLUME_LOOP, VOLUME_LOOP, 13 } };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct bench b;
        int call = 1;

        start_bench(&b, cases[i].from);
        while (crash_conversion(&b, cases[i].to, call))
            call += getenv("KLAMM_FULL") ? 1 : cases[i].stride; /* NOLINT(concurrency-mt-unsafe) */
        assert_true(call > 20);
        end_bench(&b);
    }
}

static void an_abandoned_conversion_leaves_the_volume_as_it_was(void **state)
{
    OWNED_MEM char *image = NULL;
    struct volume_marker m;
    struct bench b;

    (void)state;
    start_bench(&b, VOLUME_LOOP);
    assert_ok(volume_up(&b.v, &owner, GIB, NULL));
    write_record(&b);
    assert_ok(encrypted_begin(&b.v, &owner, VOLUME_LOOP, "key-1", NULL));
    assert_ok(encrypted_open(&b.v, &owner, GIB, key, NULL));
    assert_ok(encrypted_abandon(&b.v, &owner, NULL));
    image = mem_printf("%s/" VOLUME_ENCRYPTED_IMAGE, b.dir);
    assert_false(fs_exists(image));
    assert_ok(marker_read(b.v.fs, b.dir, &owner, &m, NULL));
    assert_string_equal(m.encryption.key_id, "");
    assert_int_equal(encrypted_switch(&b.v, &owner, NULL), ERR_INVALID);
    check_record(&b);
    delete_volume(&b);
    end_bench(&b);
}

/* Needs a volume group with 4 GiB free, which only whoever runs the test can provide. */
static void a_logical_volume_is_converted_grown_and_deleted(void **state)
{
    const char *group = getenv("KLAMM_TEST_VOLUME_GROUP"); /* NOLINT(concurrency-mt-unsafe) */
    OWNED_MEM char *device = NULL;
    struct bench b;

    (void)state;
    if (!group) {
        (void)fprintf(stderr, "skipped: KLAMM_TEST_VOLUME_GROUP is not set\n");
        skip();
    }
    start_bench(&b, VOLUME_LVM);
    b.v.group = group;
    device = mem_printf("/dev/%s/klamm-u-1-broker-1", group);
    assert_ok(volume_up(&b.v, &owner, GIB, NULL));
    assert_true(fs_exists(device));
    write_record(&b);
    assert_ok(convert_volume(&b, VOLUME_LVM));
    assert_false(fs_exists(device));
    assert_ok(volume_grow(&b.v, &owner, 3 * GIB, NULL));
    assert_true(measure_volume(&b) > 3 * GIB - GIB / 8);
    assert_ok(volume_down(&b.v, &owner, NULL));
    assert_int_equal(volume_up(&b.v, &owner, 3 * GIB, NULL), ERR_FORBIDDEN);
    assert_ok(encrypted_open(&b.v, &owner, 3 * GIB, key, NULL));
    check_record(&b);
    delete_volume(&b);
    end_bench(&b);
}

TEST_MAIN(TEST(a_locked_volume_opens_only_with_its_key_and_can_be_deleted),
          TEST(the_marker_names_a_driver_that_older_agents_refuse), TEST(lost_storage_is_not_replaced),
          TEST(a_file_system_that_shut_down_is_mounted_again_without_klammd),
          TEST(a_file_system_with_a_recorded_error_is_checked),
          TEST(a_probe_on_a_full_disk_is_repeated_when_there_is_space),
          TEST(a_volume_grows_while_it_is_in_use), TEST(a_conversion_resumes_after_a_crash_at_any_step),
          TEST(an_abandoned_conversion_leaves_the_volume_as_it_was),
          TEST(a_logical_volume_is_converted_grown_and_deleted))
