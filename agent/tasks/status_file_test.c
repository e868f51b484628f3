#include "tests/lib/test.h"

#include <string.h>
#include <unistd.h>

#include "agent/tasks/status_file.h"
#include "common/fs.h"
#include "common/mem.h"

#define REPLICATOR task_find_kind("replicator")

static char *make_path(void)
{
    OWNED_MEM char *dir = test_dir();

    return mem_printf("%s/status.json", dir);
}

/* `members` follow the required ones. */
static err_t write_and_read(struct status_file *f, const char *path, int at_ms, const char *members,
                            bool *ret_is_news)
{
    OWNED_MEM char *text =
        mem_printf("{\"generation\":1,\"revision\":1,\"startedMs\":1,\"state\":\"RUNNING\",\"atMs\":%d%s}",
                   at_ms, members);

    assert_ok(fs_put(path, slice_make(text, strlen(text)), 0600));
    f->seen = (struct stat){ 0 }; /* an inode can be reused within one tick of the file system's clock */
    return status_file_read(f, REPLICATOR, path, ret_is_news, NULL);
}

static void only_more_than_figures_is_news(void **state)
{
    OWNED_MEM char *path = make_path();
    struct status_file f = { 0 };
    bool is_news;

    (void)state;
    assert_int_equal(status_file_read(&f, REPLICATOR, path, &is_news, NULL), ERR_AGAIN);
    assert_ok(write_and_read(&f, path, 1, "", &is_news));
    assert_true(is_news);
    assert_int_equal(status_file_read(&f, REPLICATOR, path, &is_news, NULL), ERR_AGAIN);
    assert_int_equal(write_and_read(&f, path, 1, "", &is_news), ERR_AGAIN);
    assert_ok(write_and_read(&f, path, 2, ",\"totals\":{\"records\":5}", &is_news));
    assert_false(is_news);
    assert_ok(write_and_read(&f, path, 3, ",\"cutover\":{\"phase\":\"READY\"}", &is_news));
    assert_true(is_news);
    assert_ok(
        write_and_read(&f, path, 4, ",\"problems\":[{\"code\":\"c\",\"message\":\"[[\\\"\"}]", &is_news));
    assert_true(is_news);
    status_file_done(&f);
}

static void a_malformed_status_leaves_the_last_one(void **state)
{
    static const char *const malformed[] = {
        ",", ",\"state\":1", ",\"revision\":-1", ",\"problems\":{}", ",\"problems\":[{\"code\":\"c\"}]",
        ",\"topics\":[7]", ",\"x\":\"\xff\"", ",\"x\":[[[[[[[[[[[[[[[[1]]]]]]]]]]]]]]]]",
    };
    OWNED_MEM char *path = make_path();
    struct status_file f = { 0 };
    bool is_news;

    (void)state;
    assert_ok(write_and_read(&f, path, 1, "", &is_news));
    for (size_t i = 0; i < ARRAY_LEN(malformed); i++)
        assert_int_equal(write_and_read(&f, path, 2, malformed[i], &is_news), ERR_INVALID);
    assert_int_equal(json_integer_value(json_object_get(f.status, "atMs")), 1);
    status_file_done(&f);
}

static void links_fifos_and_huge_files_are_refused(void **state)
{
    OWNED_MEM char *target = make_path(), *link = make_path(), *fifo = make_path();
    struct status_file f = { 0 };
    bool is_news;

    (void)state;
    assert_ok(write_and_read(&f, target, 1, "", &is_news));
    status_file_done(&f);
    assert_int_equal(symlink(target, link), 0);
    assert_int_not_equal(status_file_read(&f, REPLICATOR, link, &is_news, NULL), ERR_OK);
    assert_int_equal(mkfifo(fifo, 0600), 0);
    assert_int_not_equal(status_file_read(&f, REPLICATOR, fifo, &is_news, NULL), ERR_OK);
    assert_int_equal(truncate(target, TASK_STATUS_BYTES_MAX + 1), 0);
    assert_int_equal(status_file_read(&f, REPLICATOR, target, &is_news, NULL), ERR_TOO_LARGE);
    assert_null(f.status);
}

static void a_large_status_is_shortened_to_fit_a_report(void **state)
{
    OWNED_MEM char *path = make_path(), *padding = mem_printf(",\"x\":\"%0*d\"", STATUS_REPORT_BYTES, 0);
    OWNED_BUF members = { 0 };
    struct status_file f = { 0 };
    bool is_news;

    (void)state;
    buf_printf(&members, ",\"problems\":[{\"code\":\"c\",\"message\":\"m\"}],\"topics\":[");
    for (int i = 0; i < 1000; i++)
        buf_printf(&members, "{\"name\":\"%0600d\"}%c", i, i < 999 ? ',' : ']');
    assert_ok(write_and_read(&f, path, 1, buf_text(&members), &is_news));
    assert_true(f.bytes <= STATUS_REPORT_BYTES);
    assert_int_equal(json_array_size(json_object_get(f.status, "topics")), 500);
    assert_int_equal(json_array_size(json_object_get(f.status, "problems")), 1);
    assert_int_equal(json_integer_value(json_object_get(f.status, "topicCount")), 1000);
    assert_int_equal(write_and_read(&f, path, 2, padding, &is_news), ERR_TOO_LARGE);
    status_file_done(&f);
}

TEST_MAIN(TEST(only_more_than_figures_is_news), TEST(a_malformed_status_leaves_the_last_one),
          TEST(links_fifos_and_huge_files_are_refused), TEST(a_large_status_is_shortened_to_fit_a_report))
