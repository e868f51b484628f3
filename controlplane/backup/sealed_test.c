#include "controlplane/backup/sealed.h"

#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "tests/lib/fault_fs.h"
#include "tests/lib/test.h"

static const struct str phrase = STR_LIT("correct horse");

static uint8_t *pattern(size_t n)
{
    uint8_t *p = mem_zero(n + 1);

    for (size_t i = 0; i < n; i++)
        p[i] = (uint8_t)(i * 7 + i / 251);
    return p;
}

static err_t write_sealed(struct fs *fs, const char *path, size_t n, struct why *reterr)
{
    OWNED_MEM uint8_t *p = pattern(n);
    OWNED(sealed_writer) w = NULL;
    err_t e = sealed_create(fs, path, NULL, phrase, 1234567890123, SEALED_LOG_N_MIN, &w, reterr);

    if (e)
        return e;
    sealed_put(w, p, n / 3);
    sealed_put(w, p + n / 3, n - n / 3);
    return sealed_finish(w, reterr);
}

/* All of it, as it was written. */
static err_t read_sealed(const char *path, struct str passphrase, size_t n, struct why *reterr)
{
    OWNED_MEM uint8_t *p = pattern(n);
    OWNED_MEM uint8_t *got = mem_zero(n + 1);
    OWNED(sealed_reader) r = NULL;
    err_t e = sealed_open(path, &r, reterr);

    if (!e)
        e = sealed_unlock(r, passphrase, reterr);
    if (e)
        return e;
    assert_int_equal(sealed_header_of(r)->made_ms, 1234567890123);
    assert_int_equal(sealed_left(r), n);
    e = sealed_read(r, got, n, reterr);
    if (!e)
        assert_memory_equal(got, p, n);
    if (!e)
        assert_int_equal(sealed_read(r, got, 1, reterr), ERR_CORRUPT);
    return e;
}

static void what_was_written_is_read_again(void **state)
{
    static const size_t sizes[] = {
        0, 1, SEALED_CHUNK_BYTES - 1, SEALED_CHUNK_BYTES, SEALED_CHUNK_BYTES + 1, 200000
    };
    OWNED_MEM char *dir = test_dir();
    OWNED_MEM char *path = mem_printf("%s/b", dir);
    struct why reason;

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(sizes); i++) {
        struct stat st;

        if (write_sealed(fs_posix(), path, sizes[i], &reason) ||
            read_sealed(path, phrase, sizes[i], &reason))
            fail_msg("%zu: %s", sizes[i], reason.text);
        assert_int_equal(stat(path, &st), 0);
        assert_int_equal(st.st_mode & 0777, 0600);
    }
}

static void expect(err_t e, err_t wanted, const struct why *reason, const char *part)
{
    if (e != wanted || !strstr(reason->text, part))
        fail_msg("%s: %s, expected %s: %s", err_name(e), reason->text, err_name(wanted), part);
}

static void a_wrong_passphrase_a_cut_and_a_change_are_told_apart(void **state)
{
    static const int changed[] = { 13, 14, 20, 36, 45, 49, 81, SEALED_HEADER_BYTES, 40000, 70000, 99999 };
    enum { BYTES = 100000 };
    OWNED_MEM char *dir = test_dir();
    OWNED_MEM char *path = mem_printf("%s/b", dir);
    struct why reason;
    int64_t size;
    int fd;

    (void)state;
    assert_ok(write_sealed(fs_posix(), path, BYTES, &reason));
    size = fs_size(path);
    expect(read_sealed(path, str_of("correct horsf"), BYTES, &reason), ERR_UNAUTHENTICATED, &reason,
           "passphrase");
    fd = open(path, O_RDWR);
    for (size_t i = 0; i < ARRAY_LEN(changed); i++) {
        uint8_t before, after;

        assert_int_equal(pread(fd, &before, 1, changed[i]), 1);
        after = before ^ 0x20;
        assert_int_equal(pwrite(fd, &after, 1, changed[i]), 1);
        expect(read_sealed(path, phrase, BYTES, &reason), ERR_CORRUPT, &reason, "is damaged");
        assert_int_equal(pwrite(fd, &before, 1, changed[i]), 1);
    }
    assert_int_equal(pwrite(fd, "x", 1, size), 1);
    expect(read_sealed(path, phrase, BYTES, &reason), ERR_CORRUPT, &reason, "is damaged");
    for (int64_t left = size - 1; left > 12; left = left * 2 / 3) {
        assert_int_equal(ftruncate(fd, left), 0);
        expect(read_sealed(path, phrase, BYTES, &reason), ERR_CORRUPT, &reason, "is truncated");
    }
    assert_int_equal(ftruncate(fd, 5), 0);
    expect(read_sealed(path, phrase, BYTES, &reason), ERR_INVALID, &reason, "not a file created by");
    close(fd);
}

static void a_file_that_is_no_backup_is_not_written_over(void **state)
{
    OWNED_MEM char *dir = test_dir();
    OWNED_MEM char *path = mem_printf("%s/b", dir);
    struct why reason;

    (void)state;
    assert_ok(fs_replace(fs_posix(), path, slice_make("region: here", 12), 0600));
    expect(write_sealed(fs_posix(), path, 10, &reason), ERR_EXISTS, &reason, "not a klammd backup");
    assert_int_equal(fs_size(path), 12);
    expect(write_sealed(fs_posix(), dir, 10, &reason), ERR_INVALID, &reason, "not a file");
}

static size_t content_of(const char *path)
{
    OWNED(sealed_reader) r = NULL;
    struct why reason;

    assert_ok(sealed_open(path, &r, &reason));
    return (size_t)sealed_header_of(r)->content_bytes;
}

/* Whatever fails, the backup of yesterday is whole, or today's is. */
static void a_failure_leaves_the_backup_before(void **state)
{
    OWNED_MEM char *dir = test_dir();
    OWNED_MEM char *path = mem_printf("%s/b", dir);
    OWNED_MEM char *draft = mem_printf("%s.draft", path);
    struct why reason;
    struct fault_fs f;
    int n = 0;
    err_t e;

    (void)state;
    assert_ok(write_sealed(fs_posix(), path, 70000, &reason));
    do {
        fault_fs_init(&f);
        f.fail_at = ++n;
        f.error = ERR_NO_SPACE;
        f.torn = 100;
        e = write_sealed(&f.fs, path, 90000, &reason);
        assert_true(e == ERR_OK || e == ERR_NO_SPACE);
        assert_true(content_of(path) == 90000 || (e && content_of(path) == 70000));
        assert_ok(read_sealed(path, phrase, content_of(path), &reason));
        assert_false(fs_exists(draft));
        fault_fs_done(&f);
    } while (e);
    assert_true(n > 5);
}

TEST_MAIN(TEST(what_was_written_is_read_again), TEST(a_wrong_passphrase_a_cut_and_a_change_are_told_apart),
          TEST(a_file_that_is_no_backup_is_not_written_over), TEST(a_failure_leaves_the_backup_before))
