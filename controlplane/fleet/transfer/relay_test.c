#include "controlplane/fleet/transfer/relay.h"

#include "common/mem.h"
#include "tests/lib/test.h"

#define FILES(sum)                                                                                          \
    "{\"files\":[{\"path\":\"empty\",\"bytes\":0},"                                                         \
    "{\"path\":\"meta.properties\",\"bytes\":262145,\"sha256\":\"" sum "\"}]}"

static err_t exchange(struct relay *r, bool to_target, const char *request, const char *answer)
{
    bool side;
    json_t *sent = relay_request(r, &side), *received = json_loads(answer, 0, NULL);
    OWNED_MEM char *text = json_dumps(sent, JSON_COMPACT);
    struct why reason;
    err_t e = relay_take(r, received, &reason);

    assert_string_equal(text, request);
    assert_int_equal(side, to_target);
    json_decref(sent);
    json_decref(received);
    return e;
}

static void copy_chunk(struct relay *r, const char *path, int offset)
{
    OWNED_MEM char *read = mem_printf("{\"step\":\"read\",\"path\":\"%s\",\"offset\":%d}", path, offset);
    OWNED_MEM char *write =
        mem_printf("{\"step\":\"write\",\"path\":\"%s\",\"offset\":%d,\"data\":\"x\"}", path, offset);

    assert_ok(exchange(r, false, read, "{\"data\":\"x\"}"));
    assert_ok(exchange(r, true, write, "{}"));
}

static void copy_all(struct relay *r)
{
    assert_ok(exchange(r, false, "{\"step\":\"list\"}", FILES("a")));
    assert_ok(exchange(r, true, "{\"step\":\"clear\"}", "{}"));
    copy_chunk(r, "empty", 0);
    copy_chunk(r, "meta.properties", 0);
    copy_chunk(r, "meta.properties", 262144);
}

static void a_copy_ends_only_with_equal_checksums(void **state)
{
    struct relay r = { 0 };

    (void)state;
    copy_all(&r);
    assert_int_equal(exchange(&r, true, "{\"step\":\"list\"}", FILES("b")), ERR_CORRUPT);
    assert_int_not_equal(r.step, RELAY_DONE);
    relay_done(&r);
    copy_all(&r);
    assert_ok(exchange(&r, true, "{\"step\":\"list\"}", FILES("a")));
    assert_int_equal(r.step, RELAY_DONE);
    relay_done(&r);
}

static void an_unformatted_or_unreadable_source_is_not_copied(void **state)
{
    struct relay r = { 0 };

    (void)state;
    assert_int_equal(exchange(&r, false, "{\"step\":\"list\"}", "{\"files\":[]}"), ERR_INVALID);
    assert_int_equal(exchange(&r, false, "{\"step\":\"list\"}", "{\"files\":[{}]}"), ERR_INVALID);
    assert_int_equal(exchange(&r, false, "{\"step\":\"list\"}", "{\"error\":\"E\"}"), ERR_IO);
    assert_int_equal(r.step, RELAY_LIST);
}

TEST_MAIN(TEST(a_copy_ends_only_with_equal_checksums),
          TEST(an_unformatted_or_unreadable_source_is_not_copied))
