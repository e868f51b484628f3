#include "agent/transfer/files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/mem.h"
#include "tests/lib/test.h"

static err_t step(int dir, const char *request, const char *expected)
{
    json_t *with = json_loads(request, 0, NULL), *answer = json_object();
    struct why reason;
    err_t e = transfer_files_step(dir, with, answer, &reason);
    OWNED_MEM char *text = json_dumps(answer, JSON_COMPACT);

    if (expected)
        assert_string_equal(text, expected);
    json_decref(with);
    json_decref(answer);
    return e;
}

static int new_dir(void)
{
    OWNED_MEM char *path = test_dir();

    return open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

static void written_files_are_listed_read_and_cleared(void **state)
{
    int dir = new_dir();

    (void)state;
    assert_ok(step(dir, "{\"step\":\"write\",\"path\":\"d/f\",\"offset\":0,\"data\":\"YWI=\"}", "{}"));
    assert_ok(step(dir, "{\"step\":\"write\",\"path\":\"d/f\",\"offset\":2,\"data\":\"Yw==\"}", "{}"));
    assert_ok(step(dir, "{\"step\":\"write\",\"path\":\".lock\",\"offset\":0,\"data\":\"\"}", "{}"));
    assert_ok(step(dir, "{\"step\":\"read\",\"path\":\"d/f\",\"offset\":1}", "{\"data\":\"YmM=\"}"));
    assert_ok(step(dir, "{\"step\":\"read\",\"path\":\".lock\",\"offset\":0}", "{\"data\":\"\"}"));
    assert_ok(step(dir, "{\"step\":\"list\"}",
                   "{\"files\":[{\"path\":\".lock\",\"bytes\":0,"
                   "\"sha256\":\"47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU=\"},"
                   "{\"path\":\"d/f\",\"bytes\":3,"
                   "\"sha256\":\"ungWv48Bz+pBQUDeXa4iI7ADYaOWF3qctBD/YfIAFa0=\"}]}"));
    assert_ok(step(dir, "{\"step\":\"clear\"}", "{}"));
    assert_ok(step(dir, "{\"step\":\"list\"}", "{\"files\":[]}"));
    close(dir);
}

static void nothing_outside_the_directory_is_reached(void **state)
{
    int outer = new_dir(), dir;

    (void)state;
    assert_ok(step(outer, "{\"step\":\"write\",\"path\":\"secret\",\"data\":\"YWI=\"}", NULL));
    assert_int_equal(mkdirat(outer, "data", 0700), 0);
    dir = openat(outer, "data", O_RDONLY | O_CLOEXEC);
    assert_int_equal(symlinkat("../secret", dir, "link"), 0);
    assert_int_equal(symlinkat("..", dir, "up"), 0);
    assert_int_equal(step(dir, "{\"step\":\"read\",\"path\":\"../secret\"}", "{}"), ERR_INVALID);
    assert_int_equal(step(dir, "{\"step\":\"read\",\"path\":\"/secret\"}", "{}"), ERR_INVALID);
    assert_int_equal(step(dir, "{\"step\":\"read\",\"path\":\"link\"}", "{}"), ERR_IO);
    assert_int_equal(step(dir, "{\"step\":\"write\",\"path\":\"up/secret\",\"data\":\"\"}", "{}"), ERR_IO);
    assert_int_equal(step(dir, "{\"step\":\"list\"}", NULL), ERR_IO);
    assert_ok(step(dir, "{\"step\":\"clear\"}", "{}"));
    assert_ok(step(outer, "{\"step\":\"read\",\"path\":\"secret\"}", "{\"data\":\"YWI=\"}"));
    assert_int_equal(mkfifoat(dir, "pipe", 0600), 0);
    assert_int_equal(step(dir, "{\"step\":\"list\"}", NULL), ERR_INVALID);
    close(dir);
    close(outer);
}

static void an_oversized_directory_is_refused_before_it_is_read(void **state)
{
    int dir = new_dir();

    (void)state;
    assert_ok(step(dir, "{\"step\":\"write\",\"path\":\"f\",\"offset\":5000000000,\"data\":\"Yw==\"}", "{}"));
    assert_int_equal(step(dir, "{\"step\":\"list\"}", NULL), ERR_INVALID);
    assert_ok(step(dir, "{\"step\":\"clear\"}", "{}"));
    close(dir);
}

static void malformed_requests_are_refused(void **state)
{
    static const char *const requests[] = { "{}", "{\"step\":\"copy\"}", "{\"step\":\"read\"}",
                                            "{\"step\":\"read\",\"path\":\"f\",\"offset\":-1}",
                                            "{\"step\":\"write\",\"path\":\"f\"}",
                                            "{\"step\":\"write\",\"path\":\"f\",\"data\":\"?\"}" };
    int dir = new_dir();

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(requests); i++)
        assert_int_equal(step(dir, requests[i], "{}"), ERR_INVALID);
    assert_ok(step(dir, "{\"step\":\"list\"}", "{\"files\":[]}"));
    close(dir);
}

TEST_MAIN(TEST(written_files_are_listed_read_and_cleared), TEST(nothing_outside_the_directory_is_reached),
          TEST(an_oversized_directory_is_refused_before_it_is_read), TEST(malformed_requests_are_refused))
