#include "tests/lib/test.h"

#include "common/mem.h"
#include "controlplane/logs/archive.h"
#include "controlplane/logs/bucket.h"

#define START_MS INT64_C(1800000000000) /* 2027-01-15T08:00:00Z */
#define SINK "s3://logs/folder/"

struct fixture {
    char *dir;
    struct log_archive archive;
    json_t *open;
    struct log_chunk chunk;
};

static void open_fixture(struct fixture *f, int64_t bytes_max)
{
    *f = (struct fixture){ .dir = test_dir(), .open = json_pack("{s:b}", SINK, true) };
    log_archive_init(&f->archive, f->dir, bytes_max);
}

static void close_fixture(struct fixture *f)
{
    log_chunk_done(&f->chunk);
    log_archive_done(&f->archive);
    json_decref(f->open);
    mem_free(f->dir);
}

static void add_lines(struct fixture *f, const char *text, int count, int64_t now_ms)
{
    json_t *lines = json_array();
    struct log_batch b = { .cluster = "uuid", .process = "broker-1", .node = "node", .queue = SINK,
                           .queue_stream = "Broker-1", .from = "", .to = "", .lines = lines };

    for (int i = 0; i < count; i++)
        json_array_append_new(lines, json_string(text));
    assert_ok(log_archive_append(&f->archive, &b, 1, now_ms));
    json_decref(lines);
}

/* Returns "" if nothing is due. */
static const char *take_text(struct fixture *f, const json_t *paused, int64_t now_ms)
{
    err_t e;

    log_chunk_done(&f->chunk);
    e = log_archive_take_chunk(&f->archive, (struct log_queue_filter){ f->open, paused }, now_ms, &f->chunk);
    assert_true(e == ERR_OK || e == ERR_NOT_FOUND);
    return buf_text(&f->chunk.text);
}

static void remove_chunk(struct fixture *f)
{
    assert_ok(log_archive_remove_chunk(&f->archive, &f->chunk));
}

static void delete_expired(struct fixture *f, int64_t now_ms)
{
    for (bool has_more = true; has_more;) {
        json_t *sizes;

        has_more = log_archive_maintain(&f->archive, NULL, now_ms, &sizes);
        assert_non_null(sizes);
        json_decref(sizes);
    }
}

static void a_period_is_due_when_it_ends_or_delivery_is_disabled(void **state)
{
    const int64_t end_ms = START_MS + LOG_BUCKET_PERIOD_MS;
    struct fixture f;

    (void)state;
    open_fixture(&f, 16 << 20);
    add_lines(&f, "a", 1, START_MS);
    add_lines(&f, "b", 1, end_ms - 1);
    add_lines(&f, "c", 1, end_ms);
    assert_string_equal(take_text(&f, NULL, end_ms), "");
    assert_string_equal(take_text(&f, f.open, end_ms + LOG_CHUNK_DELAY_MS), "");
    assert_string_equal(take_text(&f, NULL, end_ms + LOG_CHUNK_DELAY_MS), "a\nb\n");
    remove_chunk(&f);
    assert_string_equal(take_text(&f, NULL, end_ms + LOG_CHUNK_DELAY_MS), "");
    json_object_clear(f.open);
    assert_string_equal(take_text(&f, NULL, end_ms), "c\n");
    close_fixture(&f);
}

static void a_repeated_attempt_has_the_same_lines_after_a_restart(void **state)
{
    struct fixture f;
    int64_t id;

    (void)state;
    open_fixture(&f, 16 << 20);
    json_object_clear(f.open);
    add_lines(&f, "a", 2, START_MS);
    assert_string_equal(take_text(&f, NULL, START_MS), "a\na\n");
    id = f.chunk.id;
    add_lines(&f, "b", 1, START_MS);
    log_archive_done(&f.archive);
    log_archive_init(&f.archive, f.dir, 16 << 20);
    assert_string_equal(take_text(&f, NULL, START_MS), "a\na\n");
    assert_int_equal(f.chunk.id, id);
    remove_chunk(&f);
    assert_string_equal(take_text(&f, NULL, START_MS), "b\n");
    assert_true(f.chunk.id != id);
    close_fixture(&f);
}

static void a_large_backlog_leaves_early_in_bounded_chunks(void **state)
{
    OWNED_MEM char *line = mem_printf("%016383d", 0);
    struct fixture f;

    (void)state;
    open_fixture(&f, 64 << 20);
    add_lines(&f, line, LOG_CHUNK_BYTES / 16384 + 3, START_MS);
    assert_int_equal(strlen(take_text(&f, NULL, START_MS)), LOG_CHUNK_BYTES);
    remove_chunk(&f);
    assert_string_equal(take_text(&f, NULL, START_MS), "");
    json_object_clear(f.open);
    assert_int_equal(strlen(take_text(&f, NULL, START_MS)), 3 * 16384);
    close_fixture(&f);
}

static void evicted_and_expired_lines_leave_a_gap_line(void **state)
{
    const int64_t later_ms = START_MS + INT64_C(16) * 86400 * 1000;
    OWNED_MEM char *line = mem_printf("%01000d", 0);
    struct fixture f;

    (void)state;
    open_fixture(&f, 1 << 20);
    json_object_clear(f.open);
    for (int i = 0; i < 20; i++)
        add_lines(&f, line, 50, START_MS + i);
    assert_non_null(strstr(take_text(&f, NULL, START_MS), "Z WARN log_gap "));
    remove_chunk(&f);
    add_lines(&f, "kept", 1, START_MS + 100);
    delete_expired(&f, START_MS + 100); /* the cluster no longer exists */
    assert_string_equal(take_text(&f, NULL, START_MS + 100), "kept\n");

    add_lines(&f, "new", 1, later_ms);
    delete_expired(&f, later_ms);
    assert_non_null(strstr(take_text(&f, NULL, later_ms), "could not deliver\"\nnew\n"));
    assert_null(strstr(buf_text(&f.chunk.text), "kept"));
    close_fixture(&f);
}

static void keys_have_the_form_of_msk(void **state)
{
    OWNED_MEM char *key = log_bucket_make_key(SINK, "Broker-2", START_MS + 599999, INT64_C(0x105b17f696));

    (void)state;
    assert_string_equal(key, "folder/2027-01-15-08/Broker-2_08-05_5b17f696.log.gz");
}

static void the_folder_of_the_clusters_is_reserved(void **state)
{
    char endpoint[] = "http://store", bucket[] = "data", prefix[] = "a/b", account[] = "1";
    struct config c = { .account_id = account, .objects.endpoint = endpoint };

    (void)state;
    assert_int_equal(log_bucket_check(&c, (struct log_bucket){ "clusters", "" }, NULL), ERR_INVALID);
    c.objects.bucket = bucket;
    assert_int_equal(log_bucket_check(&c, (struct log_bucket){ "data", "Clusters/" }, NULL), ERR_INVALID);
    assert_ok(log_bucket_check(&c, (struct log_bucket){ "data", "clusters" }, NULL));
    assert_ok(log_bucket_check(&c, (struct log_bucket){ "other", "clusters/" }, NULL));
    c.objects.prefix = prefix;
    assert_int_equal(log_bucket_check(&c, (struct log_bucket){ "data", "a/b/clusters/" }, NULL), ERR_INVALID);
    assert_int_equal(log_bucket_check(&c, (struct log_bucket){ "logs", "../data/" }, NULL), ERR_INVALID);
    assert_ok(log_bucket_check(&c, (struct log_bucket){ "data", "a/b/" }, NULL));
}

TEST_MAIN(TEST(a_period_is_due_when_it_ends_or_delivery_is_disabled),
          TEST(a_repeated_attempt_has_the_same_lines_after_a_restart),
          TEST(a_large_backlog_leaves_early_in_bounded_chunks),
          TEST(evicted_and_expired_lines_leave_a_gap_line), TEST(keys_have_the_form_of_msk),
          TEST(the_folder_of_the_clusters_is_reserved))
