#include "agent/report/link_identities.h"

#include "api/agent/messages.h"
#include "api/iam/entries.h"
#include "common/mem.h"
#include "tests/lib/fault_fs.h"
#include "tests/lib/test.h"

/* Sets an entry in `source`, which stands for klammd, and sends that change. */
static err_t send_change(struct link_identities *i, struct iam_entries *source, const char *name,
                         const char *text)
{
    char digest[IAM_ENTRIES_DIGEST_BYTES];
    int64_t before = source->sequence;
    OWNED_BUF changes = { 0 };
    struct why reason;
    json_t *update;
    err_t e;

    (void)iam_entries_set(source, str_of(name), str_of(text));
    (void)iam_entries_write(source, before, SIZE_MAX, &changes);
    iam_entries_digest(source, digest);
    update = json_pack("{s:s, s:s, s:s}", "changes", buf_text(&changes), "cursor", "c", "digest", digest);
    e = link_identities_take(i, update, &reason);
    json_decref(update);
    return e;
}

static bool is_on_disk(const char *dir, const struct iam_entries *source)
{
    struct link_identities *i = link_identities_new(fs_posix(), dir);
    json_t *request = link_identities_request(i);
    char digest[IAM_ENTRIES_DIGEST_BYTES];
    bool ret;

    iam_entries_digest(source, digest);
    ret = strcmp(digest, json_string_value(json_object_get(request, "digest"))) == 0;
    json_decref(request);
    link_identities_free(i);
    return ret;
}

/* Returns whether the call that was to fail was made. */
static bool revoke_with_fault(int call, bool is_disk_full)
{
    OWNED_MEM char *dir = test_dir();
    OWNED_MEM char *path = mem_printf("%s/" AGENT_IAM_JOURNAL, dir);
    OWNED_MEM char *blocker = mem_printf("%s.tmp", path);
    struct fault_fs *f = mem_new(struct fault_fs);
    struct link_identities *i;
    struct iam_entries source;
    bool failed;

    fault_fs_init(f);
    iam_entries_init(&source, true);
    i = link_identities_new(&f->fs, dir);
    assert_ok(send_change(i, &source, "key/a", "{}"));
    assert_ok(send_change(i, &source, "key/b", "{}"));
    f->fail_at = f->calls + call;
    f->error = ERR_NO_SPACE;
    f->torn = 3;
    if (is_disk_full) /* the journal cannot be replaced either */
        assert_ok(fs_mkdirs(fs_posix(), blocker, 0700));
    assert_ok(send_change(i, &source, "key/a", NULL));
    failed = f->failed;
    assert_true(failed && is_disk_full ? !fs_exists(path) : is_on_disk(dir, &source));
    f->fail_at = 0;
    assert_ok(fs_remove_tree(fs_posix(), blocker));
    assert_ok(send_change(i, &source, "key/a", NULL));
    assert_true(is_on_disk(dir, &source));
    link_identities_free(i);
    iam_entries_clear(&source);
    fault_fs_done(f);
    mem_free(f);
    return failed;
}

static void a_failed_write_never_leaves_an_outdated_journal(void **state)
{
    int call = 1;

    (void)state;
    while (revoke_with_fault(call, false) && revoke_with_fault(call, true))
        call++;
    assert_true(call > 2);
}

static void an_outdated_journal_that_cannot_be_deleted_is_an_error(void **state)
{
    OWNED_MEM char *dir = test_dir();
    OWNED_MEM char *path = mem_printf("%s/" AGENT_IAM_JOURNAL, dir);
    struct link_identities *i = link_identities_new(fs_posix(), dir);
    struct iam_entries source;

    (void)state;
    iam_entries_init(&source, true);
    assert_ok(fs_mkdirs(fs_posix(), path, 0700)); /* a directory can be neither written nor unlinked */
    assert_int_equal(send_change(i, &source, "key/a", "{}"), ERR_IO);
    assert_ok(fs_remove_tree(fs_posix(), path));
    assert_ok(send_change(i, &source, "key/a", "{}"));
    assert_true(is_on_disk(dir, &source));
    link_identities_free(i);
    iam_entries_clear(&source);
}

static void the_journal_is_compacted_and_a_gap_is_noticed(void **state)
{
    enum { TEXT_BYTES = 100000 };
    OWNED_MEM char *dir = test_dir();
    OWNED_MEM char *path = mem_printf("%s/" AGENT_IAM_JOURNAL, dir);
    OWNED_MEM char *text = mem_zero(TEXT_BYTES + 1);
    struct link_identities *i = link_identities_new(fs_posix(), dir);
    struct iam_entries source;
    json_t *request;

    (void)state;
    iam_entries_init(&source, true);
    for (int n = 0; n < 26; n++) {
        memset(text, 'a' + n, TEXT_BYTES);
        assert_ok(send_change(i, &source, "policy/p", text));
        assert_true(fs_size(path) < 1500000);
    }
    assert_true(is_on_disk(dir, &source));
    assert_true(iam_entries_set(&source, str_of("key/lost"), str_of("{}")));
    assert_int_equal(send_change(i, &source, "key/next", "{}"), ERR_CORRUPT);
    request = link_identities_request(i);
    assert_null(json_object_get(request, "cursor"));
    json_decref(request);
    link_identities_drop(i);
    assert_false(fs_exists(path));
    link_identities_free(i);
    iam_entries_clear(&source);
}

TEST_MAIN(TEST(a_failed_write_never_leaves_an_outdated_journal),
          TEST(an_outdated_journal_that_cannot_be_deleted_is_an_error),
          TEST(the_journal_is_compacted_and_a_gap_is_noticed))
