#include "controlplane/objects/folder.h"

#include "api/agent/fields.h"
#include "common/mem.h"
#include "tests/lib/test.h"

static struct object_store *open_store(const char *dir)
{
    OWNED_MEM char *endpoint = mem_printf("file://%s", dir);
    struct object_store *s;

    assert_ok(object_store_new(&(struct object_store_options){ .endpoint = endpoint }, &s, NULL));
    return s;
}

static void put_text(struct object_store *s, const char *key, const char *text)
{
    assert_ok(object_put_bytes(s, key, slice_make(text, strlen(text)), NULL));
}

static bool has_object(struct object_store *s, const char *key)
{
    uint8_t byte;

    return object_get(s, key, 0, &byte, 1, NULL) == ERR_OK;
}

static json_t *make_description(const char *owner, int epoch)
{
    return json_pack("{s:i, s:s, s:s, s:i}", "version", 1, "owner", owner, "arn", owner, "epoch", epoch);
}

static void an_earlier_owner_neither_overwrites_nor_deletes(void **state)
{
    OWNED_MEM char *dir = test_dir();
    struct object_store *s = open_store(dir);
    json_t *first = make_description("a", 1), *second = make_description("b", 2);
    json_t *rival = make_description("c", 2);
    struct why reason;

    (void)state;
    put_text(s, "clusters/a/v1/x/y", "data");
    put_text(s, "clusters/aa/v1/x/y", "neighbor");
    assert_ok(folder_write_description(s, "a", first, &reason));
    assert_ok(folder_write_description(s, "a", second, &reason));
    assert_int_equal(folder_write_description(s, "a", first, &reason), ERR_CONFLICT);
    assert_string_equal(reason.text, "b");
    assert_int_equal(folder_write_description(s, "a", rival, &reason), ERR_CONFLICT);
    assert_int_equal(folder_purge(s, "a", first, &reason), ERR_CONFLICT);
    assert_int_equal(folder_purge(s, "", second, &reason), ERR_INVALID);
    assert_true(has_object(s, "clusters/a/v1/x/y"));
    assert_ok(folder_purge(s, "a", second, &reason));
    assert_false(has_object(s, "clusters/a/v1/x/y") || has_object(s, "clusters/a/cluster.json"));
    assert_true(has_object(s, "clusters/aa/v1/x/y"));
    json_decref(first);
    json_decref(second);
    json_decref(rival);
    object_store_free(s);
}

static void an_unreadable_description_protects_its_folder(void **state)
{
    OWNED_MEM char *dir = test_dir();
    struct object_store *s = open_store(dir);
    json_t *own = make_description("a", 1);
    struct why reason;

    (void)state;
    put_text(s, "clusters/a/cluster.json", "{\"version\": 2}");
    assert_int_equal(folder_purge(s, "a", own, &reason), ERR_UNSUPPORTED);
    assert_int_equal(folder_write_description(s, "a", own, &reason), ERR_UNSUPPORTED);
    put_text(s, "clusters/a/cluster.json", "{");
    assert_int_equal(folder_purge(s, "a", own, &reason), ERR_CORRUPT);
    assert_ok(folder_write_description(s, "a", own, &reason));
    json_decref(own);
    object_store_free(s);
}

TEST_MAIN(TEST(an_earlier_owner_neither_overwrites_nor_deletes),
          TEST(an_unreadable_description_protects_its_folder))
