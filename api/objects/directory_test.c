#include "api/objects/directory.h"

#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "api/objects/backend.h"
#include "common/fs.h"
#include "tests/lib/object_checks.h"

static struct object_store *open_store(const char *root)
{
    OWNED_MEM char *endpoint = mem_printf("file://%s", root);
    struct object_store_options o = { .endpoint = endpoint, .bucket = "bucket", .prefix = "p/q" };
    struct object_store *s = NULL;

    assert_object_ok(object_store_new(&o, &s, &reason));
    return s;
}

static bool has_path(const char *root, const char *name)
{
    OWNED_MEM char *path = mem_printf("%s/bucket/p/q/%s", root, name);

    return fs_exists(path);
}

static void delete_key(struct object_store *s, const char *key)
{
    assert_object_ok(object_delete(s, &key, 1, &reason));
}

static void a_missing_root_is_unreachable(void **state)
{
    OWNED_MEM char *parent = test_dir();
    OWNED_MEM char *root = mem_printf("%s/unmounted", parent);
    struct object_store *s = open_store(root);
    uint8_t p[1];

    (void)state;
    assert_object_result(ERR_UNREACHABLE, root, object_put_bytes(s, "a/b", slice_of_text("x"), &reason));
    assert_object_result(ERR_UNREACHABLE, root, object_get(s, "a/b", 0, p, 1, &reason));
    assert_object_result(ERR_UNREACHABLE, root,
                         object_list(s, &(struct object_listing){ .folder = "a/" }, &reason));
    assert_object_result(ERR_UNREACHABLE, root, object_delete(s, (const char *[]){ "a/b" }, 1, &reason));
    assert_false(fs_exists(root));
    for (int i = 0; i < OBJECT_OPERATIONS; i++)
        assert_true(object_store_count(s).requests[i] == 1 && object_store_count(s).failures[i] == 1);
    assert_ok(fs_mkdir(fs_posix(), root, 0700));
    assert_listing(s, "a/", NULL, "");
    assert_object_ok(object_put_bytes(s, "a/b", slice_of_text("x"), &reason));
    assert_true(has_path(root, "a/b"));
    object_store_free(s);
}

static void empty_folders_vanish(void **state)
{
    OWNED_MEM char *root = test_dir();
    struct object_store *s = open_store(root);
    uint8_t p[1];

    (void)state;
    assert_object_ok(object_put_bytes(s, "a/b/c/1", slice_of_text("x"), &reason));
    assert_object_ok(object_put_bytes(s, "a/2", slice_of_text("x"), &reason));
    assert_int_equal(object_get(s, "a/b", 0, p, 1, NULL), ERR_NOT_FOUND);
    delete_key(s, "a/b");
    assert_listing(s, "a/", NULL, "2:1 b/");
    delete_key(s, "a/b/c/1");
    assert_false(has_path(root, "a/b"));
    delete_key(s, "a/2");
    assert_false(has_path(root, "a"));
    assert_true(has_path(root, ""));
    object_store_free(s);
}

static void a_name_is_either_an_object_or_a_folder(void **state)
{
    OWNED_MEM char *root = test_dir();
    struct object_store *s = open_store(root);

    (void)state;
    assert_object_ok(object_put_bytes(s, "a/b", slice_of_text("x"), &reason));
    assert_object_result(ERR_IO, "renaming", object_put_bytes(s, "a", slice_of_text("x"), &reason));
    assert_object_result(ERR_IO, "creating", object_put_bytes(s, "a/b/c", slice_of_text("x"), &reason));
    assert_listing(s, "a/", NULL, "b:1");
    object_store_free(s);
}

static err_t let_rival_write(void *arg, int64_t position, uint8_t *p, size_t n)
{
    (void)position;
    memset(p, 'x', n);
    return object_put_bytes(arg, "a/b", slice_of_text("rival"), NULL);
}

static void a_new_object_loses_to_a_concurrent_writer(void **state)
{
    OWNED_MEM char *root = test_dir();
    struct object_store *s = open_store(root);
    struct object_source from = { .n = 1, .read = let_rival_write, .arg = s };

    (void)state;
    assert_object_result(ERR_EXISTS, "already exists", object_put_new(s, "a/b", &from, &reason));
    assert_listing(s, "a/", NULL, "b:5");
    delete_key(s, "a/b");
    assert_false(has_path(root, "a"));
    object_store_free(s);
}

static err_t refuse_copy(struct object_store *s, const char *from_key, const char *to_key, int64_t bytes,
                         struct why *reterr)
{
    (void)s;
    (void)bytes;
    return why(reterr, ERR_UNSUPPORTED, "cannot copy %s to %s", from_key, to_key);
}

static void a_copy_through_memory_can_exceed_its_buffer(void **state)
{
    enum { BYTES = (8 << 20) + 17 };
    OWNED_MEM char *root = test_dir();
    OWNED_MEM uint8_t *data = mem_zero(BYTES), *copy = mem_zero(BYTES);
    struct object_store *s = open_store(root);
    struct object_backend backend = *s->backend;

    (void)state;
    backend.copy = refuse_copy;
    s->backend = &backend;
    for (size_t i = 0; i < BYTES; i++)
        data[i] = (uint8_t)(i % 251);
    assert_object_ok(object_put_bytes(s, "a", slice_make(data, BYTES), &reason));
    assert_object_ok(object_copy(s, "a", "b", BYTES, &reason));
    assert_int_equal(object_store_count(s).requests[OBJECT_GET], 3);
    assert_object_ok(object_get(s, "b", 0, copy, BYTES, &reason));
    assert_memory_equal(copy, data, BYTES);
    object_store_free(s);
}

static err_t kill_writer(void *arg, int64_t position, uint8_t *p, size_t n)
{
    (void)arg;
    (void)position;
    memset(p, 0, n);
    (void)raise(SIGKILL);
    return ERR_IO;
}

/* Returns the path of the temporary file that a killed put of "a/killed" leaves. */
static char *abandon_put(struct object_store *s, const char *root)
{
    OWNED_MEM char *folder = mem_printf("%s/bucket/p/q/a", root);
    OWNED_MEM char *names = NULL;
    pid_t child = fork();
    int status;

    if (!child)
        _exit(object_put(s, "a/killed", &(struct object_source){ .n = 1, .read = kill_writer }, NULL));
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFSIGNALED(status));
    assert_ok(fs_list(folder, &names));
    assert_memory_equal(names, DIRECTORY_TEMPORARY_PREFIX, strlen(DIRECTORY_TEMPORARY_PREFIX));
    return mem_printf("%s/%s", folder, names);
}

static void backdate_file(const char *path)
{
    struct timespec times[2] = { { .tv_sec = 1 }, { .tv_sec = 1 } };

    assert_int_equal(utimensat(AT_FDCWD, path, times, 0), 0);
}

static void a_listing_removes_old_temporary_files(void **state)
{
    OWNED_MEM char *root = test_dir();
    struct object_store *s = open_store(root);
    OWNED_MEM char *temporary = abandon_put(s, root);
    OWNED_MEM char *foreign = mem_printf("%s/bucket/p/q/.keep", root);

    (void)state;
    assert_listing(s, "a/", NULL, "");
    assert_true(fs_exists(temporary));
    backdate_file(temporary);
    assert_listing(s, "a/", NULL, "");
    assert_false(has_path(root, "a"));
    assert_ok(fs_put(foreign, slice_of_text("x"), 0600));
    backdate_file(foreign);
    assert_listing(s, "", NULL, "");
    assert_true(fs_exists(foreign));
    object_store_free(s);
}

static void the_last_deletion_removes_old_temporary_files(void **state)
{
    OWNED_MEM char *root = test_dir();
    struct object_store *s = open_store(root);
    OWNED_MEM char *temporary = abandon_put(s, root);

    (void)state;
    backdate_file(temporary);
    assert_object_ok(object_put_bytes(s, "a/1", slice_of_text("x"), &reason));
    delete_key(s, "a/1");
    assert_false(has_path(root, "a"));
    object_store_free(s);
}

static err_t interrupt_writer(void *arg, int64_t position, uint8_t *p, size_t n)
{
    (void)position;
    memset(p, 0, n);
    object_store_interrupt(arg);
    return ERR_OK;
}

static void an_interrupted_put_leaves_nothing(void **state)
{
    OWNED_MEM char *root = test_dir();
    struct object_store *s = open_store(root);

    (void)state;
    assert_int_equal(object_put(s, "a/b", &(struct object_source){ 1 << 30, interrupt_writer, s, false },
                                NULL),
                     ERR_CLOSED);
    assert_false(has_path(root, "a"));
    object_store_free(s);
}

static err_t cycle_object(struct object_store *s, const char *key, struct why *reterr)
{
    err_t e = ERR_OK;
    uint8_t p[1];

    for (int i = 0; !e && i < 200; i++) {
        e = object_put_bytes(s, key, slice_of_text("x"), reterr);
        if (!e)
            e = object_get(s, key, 0, p, 1, reterr);
        if (!e)
            e = object_delete(s, &key, 1, reterr);
    }
    return e;
}

static void another_process_can_prune_the_folder_of_a_put(void **state)
{
    OWNED_MEM char *root = test_dir();
    struct object_store *s = open_store(root);
    pid_t child = fork();
    int status;

    (void)state;
    if (!child)
        _exit(cycle_object(s, "a/b/c/d/child", NULL));
    assert_object_ok(cycle_object(s, "a/b/c/d/parent", &reason));
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    assert_listing(s, "", NULL, "");
    object_store_free(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_missing_root_is_unreachable),
        TEST(empty_folders_vanish),
        TEST(a_copy_through_memory_can_exceed_its_buffer),
        TEST(a_new_object_loses_to_a_concurrent_writer),
        TEST(a_name_is_either_an_object_or_a_folder),
        TEST(a_listing_removes_old_temporary_files),
        TEST(the_last_deletion_removes_old_temporary_files),
        TEST(an_interrupted_put_leaves_nothing),
        TEST(another_process_can_prune_the_folder_of_a_put),
    };
    OWNED_MEM char *root = test_dir();
    OWNED_MEM char *endpoint = mem_printf("file://%s", root);
    int failures = object_checks_run(&(struct object_store_options){ .endpoint = endpoint });

    return failures + cmocka_run_group_tests(tests, NULL, NULL);
}
