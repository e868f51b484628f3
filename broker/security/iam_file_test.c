#include "broker/security/iam_file.h"

#include <stdio.h>
#include <unistd.h>

#include "common/fs.h"
#include "tests/lib/test.h"

#define ALICE "arn:aws:iam::1:user/alice"
#define ADD_ALICE "user/alice {\"arn\":\"" ALICE "\",\"policies\":[]}\n"

static const char head[] = "{\"version\":1,\"region\":\"r\",\"cluster\":\"arn:aws:kafka:r:1:cluster/c/u\","
                           "\"seal\":\"AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=\",\"keys\":[],"
                           "\"principals\":[],\"journal\":\"journal\"}";

static void replace(const char *path, const char *text)
{
    assert_ok(fs_put(path, slice_make(text, strlen(text)), 0600));
}

static void append(const char *path, const char *text)
{
    FILE *f = fopen(path, "ae");

    assert_non_null(f);
    assert_true(fputs(text, f) >= 0);
    assert_int_equal(fclose(f), 0);
}

static bool knows_alice(struct iam_file *f, err_t expected, uint64_t *ret_edition)
{
    assert_int_equal(iam_file_refresh(f), expected);
    return iam_book_identity(iam_file_book(f, 0, ret_edition), str_of(ALICE));
}

static void the_journal_is_followed_and_a_failure_is_reported_until_it_is_over(void **state)
{
    OWNED_MEM char *dir = test_dir();
    OWNED_MEM char *book = mem_printf("%s/iam.json", dir);
    OWNED_MEM char *journal = mem_printf("%s/journal", dir);
    OWNED(iam_file) f = NULL;
    uint64_t before, after;
    struct why reason;

    (void)state;
    replace(book, head);
    assert_ok(iam_file_new(book, &f, &reason));
    assert_false(knows_alice(f, ERR_NOT_FOUND, &before));
    replace(journal, ADD_ALICE ".\n");
    assert_true(knows_alice(f, ERR_OK, &before));
    append(journal, "user/alice\n");
    assert_true(knows_alice(f, ERR_OK, &after));
    assert_int_equal(after, before);
    append(journal, ".\n");
    assert_false(knows_alice(f, ERR_OK, &after));
    assert_true(after > before);
    append(journal, ADD_ALICE ".\n");
    assert_true(knows_alice(f, ERR_OK, &after));

    replace(journal, "user/alice\n");
    assert_true(knows_alice(f, ERR_CORRUPT, &after));
    assert_int_equal(unlink(journal), 0);
    assert_true(knows_alice(f, ERR_NOT_FOUND, &after));
    replace(journal, ".\n");
    assert_false(knows_alice(f, ERR_OK, &after));
    replace(book, "{");
    assert_false(knows_alice(f, ERR_MALFORMED, &after));
    assert_false(knows_alice(f, ERR_MALFORMED, &after));
}

TEST_MAIN(TEST(the_journal_is_followed_and_a_failure_is_reported_until_it_is_over))
