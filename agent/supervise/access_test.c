#include "agent/supervise/access.h"

#include <stdlib.h>
#include <unistd.h>

#include "common/fs.h"
#include "tests/lib/test.h"

struct bench {
    char *dir;
    struct loop *loop;
    struct access access;
    int changes;
};

static void count_change(void *ctx)
{
    ((struct bench *)ctx)->changes++;
}

static void restart_agent(struct bench *b)
{
    access_end(&b->access);
    access_begin(&b->access, b->loop, b->dir, b->dir, count_change, b);
}

static void begin(struct bench *b)
{
    *b = (struct bench){ .dir = test_dir() };
    assert_ok(loop_new(&b->loop));
    access_begin(&b->access, b->loop, b->dir, b->dir, count_change, b);
}

static void end(struct bench *b)
{
    access_end(&b->access);
    loop_free(b->loop);
    mem_free(b->dir);
}

static void put_file(const struct bench *b, const char *name, const char *text)
{
    OWNED_MEM char *path = mem_printf("%s/%s", b->dir, name);

    assert_ok(fs_put(path, slice_make(text, strlen(text)), 0600));
}

static void expect_file(const struct bench *b, const char *name, const char *expected)
{
    OWNED_MEM char *path = mem_printf("%s/%s", b->dir, name);
    OWNED_BUF text = { 0 };

    assert_ok(fs_read_all(fs_posix(), path, 100, &text));
    assert_string_equal(buf_text(&text), expected);
}

static err_t hand(struct bench *b, int64_t revision, const char *name, const char *text)
{
    struct wanted_process w = { .files = json_pack("{s:s}", name, text), .files_revision = revision };
    struct why reason;
    err_t e = access_write(&b->access, &w, &reason);

    wanted_done(&w);
    return e;
}

static void a_revision_is_in_effect_once_the_running_process_confirms_it(void **state)
{
    OWNED_MEM char *blocker = NULL;
    struct bench b;

    (void)state;
    begin(&b);
    assert_ok(hand(&b, 5, "users", "alice"));
    access_launched(&b.access);
    assert_ok(hand(&b, 6, "users", ""));
    expect_file(&b, "files/revision", "6\n");
    assert_int_equal(access_applied(&b.access), 5);
    put_file(&b, "applied", "6\n");
    while (!b.changes)
        assert_ok(loop_turn(b.loop, -1));
    assert_int_equal(access_applied(&b.access), 6);

    blocker = mem_printf("%s/files/blocked", b.dir);
    assert_ok(fs_mkdirs(fs_posix(), blocker, 0700));
    assert_int_not_equal(hand(&b, 7, "blocked", "x"), ERR_OK);
    expect_file(&b, "files/revision", "6\n");
    access_stopped(&b.access);
    assert_int_equal(access_applied(&b.access), 6);
    assert_ok(hand(&b, 8, "users", "bob"));
    assert_int_equal(access_applied(&b.access), 8);
    end(&b);
}

static void a_restarted_agent_does_not_write_older_files(void **state)
{
    struct bench b;

    (void)state;
    begin(&b);
    assert_ok(hand(&b, 6, "users", ""));
    restart_agent(&b);
    for (int i = 0; i < 2; i++)
        assert_ok(hand(&b, 5, "users", "alice"));
    expect_file(&b, "files/users", "");
    assert_ok(hand(&b, 7, "users", "bob"));
    expect_file(&b, "files/users", "bob");
    end(&b);
}

static void a_process_of_an_older_agent_never_confirms(void **state)
{
    struct bench b;

    (void)state;
    begin(&b);
    put_file(&b, "server.properties", "node.id=1\n");
    put_file(&b, "applied", "5\n");
    restart_agent(&b);
    assert_ok(hand(&b, 5, "users", ""));
    access_adopted(&b.access);
    assert_true(b.access.is_legacy);
    assert_int_equal(access_applied(&b.access), 0);
    access_stopped(&b.access);
    assert_false(b.access.is_legacy);
    end(&b);
}

static void the_link_to_the_journal_is_never_outdated_when_a_revision_is_written(void **state)
{
    struct wanted_process w = { .files = json_pack("{s:s}", "iam.json", "{}"), .shares_identities = true };
    OWNED_MEM char *iam = NULL, *link = NULL;
    struct bench b;

    (void)state;
    begin(&b);
    iam = mem_printf("%s/iam", b.dir);
    link = mem_printf("%s/files/" WANTED_IAM_JOURNAL, b.dir);
    assert_ok(fs_mkdirs(fs_posix(), iam, 0700));
    put_file(&b, AGENT_IAM_JOURNAL, "first");
    assert_ok(access_write(&b.access, &w, NULL));
    put_file(&b, AGENT_IAM_JOURNAL, "second");
    assert_ok(access_write(&b.access, &w, NULL));
    expect_file(&b, "files/" WANTED_IAM_JOURNAL, "second");
    assert_ok(hand(&b, 6, "iam.json", "{}")); /* IAM authentication was turned off */
    assert_false(fs_exists(link));
    w.files_revision = 7;
    assert_ok(access_write(&b.access, &w, NULL));
    assert_ok(fs_remove_tree(fs_posix(), iam));
    assert_ok(access_write(&b.access, &w, NULL));
    assert_false(fs_exists(link));
    wanted_done(&w);
    end(&b);
}

static void a_journal_on_another_file_system_is_copied(void **state)
{
    struct wanted_process w = { .files = json_pack("{s:s}", "iam.json", "{}"), .shares_identities = true };
    char elsewhere[] = "/dev/shm/klamm-test-XXXXXX";
    OWNED_MEM char *iam = NULL;
    struct bench b;

    (void)state;
    begin(&b);
    iam = mem_printf("%s/iam", b.dir);
    assert_non_null(mkdtemp(elsewhere));
    assert_int_equal(symlink(elsewhere, iam), 0);
    put_file(&b, AGENT_IAM_JOURNAL, "first");
    assert_ok(access_write(&b.access, &w, NULL));
    expect_file(&b, "files/" WANTED_IAM_JOURNAL, "first");
    put_file(&b, AGENT_IAM_JOURNAL, "second");
    assert_ok(access_write(&b.access, &w, NULL));
    expect_file(&b, "files/" WANTED_IAM_JOURNAL, "second");
    assert_ok(fs_remove_tree(fs_posix(), elsewhere));
    wanted_done(&w);
    end(&b);
}

TEST_MAIN(TEST(the_link_to_the_journal_is_never_outdated_when_a_revision_is_written),
          TEST(a_journal_on_another_file_system_is_copied),
          TEST(a_revision_is_in_effect_once_the_running_process_confirms_it),
          TEST(a_restarted_agent_does_not_write_older_files),
          TEST(a_process_of_an_older_agent_never_confirms))
