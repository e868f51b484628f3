#include "api/objects/object_store.h"

#include "api/objects/key.h"
#include "tests/lib/object_checks.h"

static struct object_store *open_store(void)
{
    OWNED_MEM char *root = test_dir();
    OWNED_MEM char *endpoint = mem_printf("file://%s", root);
    struct object_store *s = NULL;

    assert_object_ok(object_store_new(&(struct object_store_options){ .endpoint = endpoint }, &s, &reason));
    return s;
}

static void keys_have_limits(void **state)
{
    OWNED_MEM char *long_segment = mem_printf("%0256d", 1);
    OWNED_MEM char *long_key = mem_printf("%0255d/%0255d/k", 1, 2);
    OWNED_BUF deep = { 0 };

    (void)state;
    assert_true(object_is_key(str_of("a./-/_/Z9..x")));
    assert_false(object_is_key(str_of(long_segment)));
    assert_true(object_is_key(str_of(long_segment + 1)));
    assert_false(object_is_key(str_of(long_key)));
    assert_true(object_is_key(str_of(long_key + 1)));
    for (int i = 0; i < OBJECT_DEPTH_MAX; i++)
        buf_put_text(&deep, "a/");
    buf_put_text(&deep, "a");
    assert_false(object_is_key(str_of(buf_text(&deep))));
    assert_true(object_is_key(str_of(buf_text(&deep) + 2)));
}

static void every_call_refuses_an_invalid_key(void **state)
{
    static const char *const invalid[] = { NULL, "", "/a", "a/", "a//b", ".a", "a/../b", "a b", "a%2F", "a\n",
                                           "a<b", "a=b", "\xc3\xa4" };
    struct object_store *s = open_store();
    uint8_t p[1];

    (void)state;
    assert_object_ok(object_put_bytes(s, "kept", slice_of_text("x"), &reason));
    for (size_t i = 0; i < ARRAY_LEN(invalid); i++) {
        const char *keys[] = { "kept", invalid[i] };
        OWNED_MEM char *folder = mem_printf("%s/", invalid[i] ? invalid[i] : "");

        assert_int_equal(object_put_bytes(s, invalid[i], slice_of_text("x"), NULL), ERR_INVALID);
        assert_int_equal(object_get(s, invalid[i], 0, p, 1, NULL), ERR_INVALID);
        assert_int_equal(object_delete(s, keys, 2, NULL), ERR_INVALID);
        assert_int_equal(object_list(s, &(struct object_listing){ .folder = folder }, NULL), ERR_INVALID);
    }
    assert_object_result(ERR_INVALID, "must end with '/'",
                         object_list(s, &(struct object_listing){ .folder = "a" }, &reason));
    assert_object_result(ERR_INVALID, "cannot read object 'a?'", object_get(s, "a\n", 0, p, 1, &reason));
    assert_listing(s, "", NULL, "kept:1");
    object_store_free(s);
}

static void sizes_and_ranges_are_checked(void **state)
{
    struct object_store *s = open_store();
    uint8_t p[2];

    (void)state;
    assert_int_equal(object_put(s, "a", &(struct object_source){ .n = -1 }, NULL), ERR_INVALID);
    assert_int_equal(object_put(s, "a", &(struct object_source){ .n = (INT64_C(5) << 30) + 1 }, NULL),
                     ERR_TOO_LARGE);
    assert_int_equal(object_get(s, "a", 0, p, 0, NULL), ERR_INVALID);
    assert_int_equal(object_get(s, "a", -1, p, 1, NULL), ERR_INVALID);
    assert_int_equal(object_get(s, "a", INT64_MAX - 1, p, 2, NULL), ERR_INVALID);
    assert_null(object_store_free(s));
    assert_null(object_store_free(NULL));
}

TEST_MAIN(TEST(keys_have_limits), TEST(every_call_refuses_an_invalid_key), TEST(sizes_and_ranges_are_checked))
