#include "tests/lib/object_checks.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

#include "common/rng.h"
#include "common/text.h"

static const struct object_store_options *store_options;

struct names {
    char **items;
    size_t n;
};

static bool collect_name(void *arg, struct str name, int64_t bytes)
{
    struct names *names = arg;

    names->items = mem_resize_array(names->items, names->n + 1, sizeof(*names->items));
    names->items[names->n++] =
        bytes < 0 ? mem_printf("%.*s/", STR_ARG(name)) : mem_printf("%.*s:%" PRId64, STR_ARG(name), bytes);
    return true;
}

char *object_checks_list(struct object_store *s, const char *folder, const char *after)
{
    struct names names = { 0 };
    struct object_listing l = { folder, after, collect_name, &names };
    OWNED_BUF text = { 0 };

    assert_object_ok(object_list(s, &l, &reason));
    if (names.n)
        qsort(names.items, names.n, sizeof(*names.items), text_compare);
    for (size_t i = 0; i < names.n; i++) {
        buf_printf(&text, "%s%s", i ? " " : "", names.items[i]);
        mem_free(names.items[i]);
    }
    mem_free(names.items);
    return mem_strdup(buf_text(&text));
}

static int open_store(void **state)
{
    struct object_store_options options = *store_options;
    struct object_store *s = NULL;
    char prefix[32];
    uint64_t id;

    rng_system(&id, sizeof(id));
    snprintf(prefix, sizeof(prefix), "checks/%016" PRIx64, id);
    options.prefix = prefix;
    assert_object_ok(object_store_new(&options, &s, &reason));
    *state = s;
    return 0;
}

static int close_store(void **state)
{
    *state = object_store_free(*state);
    return 0;
}

static void put_text(struct object_store *s, const char *key, const char *text)
{
    assert_object_ok(object_put_bytes(s, key, slice_of_text(text), &reason));
}

static void ranges_are_exact(void **state)
{
    uint8_t p[16];

    put_text(*state, "a/Z_9-.log", "0123456789");
    assert_object_ok(object_get(*state, "a/Z_9-.log", 0, p, 10, &reason));
    assert_memory_equal(p, "0123456789", 10);
    assert_object_ok(object_get(*state, "a/Z_9-.log", 3, p, 4, &reason));
    assert_memory_equal(p, "3456", 4);
    assert_object_ok(object_get(*state, "a/Z_9-.log", 9, p, 1, &reason));
    assert_int_equal(p[0], '9');
    assert_object_result(ERR_OUT_OF_RANGE, "a/Z_9", object_get(*state, "a/Z_9-.log", 0, p, 11, &reason));
    assert_object_result(ERR_OUT_OF_RANGE, "a/Z_9", object_get(*state, "a/Z_9-.log", 9, p, 2, &reason));
    assert_object_result(ERR_OUT_OF_RANGE, "a/Z_9", object_get(*state, "a/Z_9-.log", 10, p, 1, &reason));
    assert_object_result(ERR_OUT_OF_RANGE, "a/Z_9", object_get(*state, "a/Z_9-.log", 1000, p, 1, &reason));
}

static void an_absent_object_is_not_found(void **state)
{
    uint8_t p[1];

    put_text(*state, "a/b", "x");
    assert_object_result(ERR_NOT_FOUND, "read object 'a/c'", object_get(*state, "a/c", 0, p, 1, &reason));
    assert_object_result(ERR_NOT_FOUND, "does not exist", object_get(*state, "c/d", 0, p, 1, &reason));
    assert_object_result(ERR_NOT_FOUND, "does not exist", object_get(*state, "a/b/c", 0, p, 1, &reason));
    assert_int_equal(object_store_count(*state).requests[OBJECT_GET], 3);
    assert_int_equal(object_store_count(*state).failures[OBJECT_GET], 0);
}

static void an_object_can_be_empty(void **state)
{
    uint8_t p[1];

    assert_object_ok(object_put_bytes(*state, "a/empty", slice_make(NULL, 0), &reason));
    assert_listing(*state, "a/", NULL, "empty:0");
    assert_object_result(ERR_OUT_OF_RANGE, "a/empty", object_get(*state, "a/empty", 0, p, 1, &reason));
}

static void a_second_put_replaces_the_object(void **state)
{
    static const char xml[] = "<Error><Code>InternalError</Code></Error>";
    uint8_t p[sizeof(xml) - 1];

    put_text(*state, "a", "first");
    put_text(*state, "a", xml);
    assert_object_ok(object_get(*state, "a", 0, p, sizeof(p), &reason));
    assert_memory_equal(p, xml, sizeof(p));
}

static void a_new_object_never_replaces_another(void **state)
{
    assert_object_ok(object_put_new_bytes(*state, "a/1", slice_of_text("first"), &reason));
    assert_object_ok(object_put_new_bytes(*state, "a/2", slice_of_text(""), &reason));
    assert_object_result(ERR_EXISTS, "a/1", object_put_new_bytes(*state, "a/1", slice_of_text("x"), &reason));
    assert_object_result(ERR_EXISTS, "a/2", object_put_new_bytes(*state, "a/2", slice_of_text("x"), &reason));
    assert_listing(*state, "a/", NULL, "1:5 2:0");
    assert_int_equal(object_store_count(*state).failures[OBJECT_PUT], 0);
}

static void a_copy_has_the_contents_of_its_source(void **state)
{
    uint8_t p[5];

    put_text(*state, "a/1", "first");
    put_text(*state, "a/2", "");
    put_text(*state, "b/1", "replaced");
    assert_object_ok(object_copy(*state, "a/1", "b/1", 5, &reason));
    assert_object_ok(object_copy(*state, "a/2", "b/2", 0, &reason));
    assert_object_result(ERR_NOT_FOUND, "copy object 'a/3'", object_copy(*state, "a/3", "b/3", 5, &reason));
    assert_object_result(ERR_OUT_OF_RANGE, "a/1", object_copy(*state, "a/1", "b/4", 6, &reason));
    assert_object_result(ERR_INVALID, "the same", object_copy(*state, "a/1", "a/1", 5, &reason));
    assert_int_equal(object_store_count(*state).requests[OBJECT_GET], 4); /* no data was downloaded */
    assert_listing(*state, "b/", NULL, "1:5 2:0");
    assert_object_ok(object_get(*state, "b/1", 0, p, sizeof(p), &reason));
    assert_memory_equal(p, "first", sizeof(p));
}

static void the_longest_key_works(void **state)
{
    OWNED_MEM char *key = mem_printf("%0255d/%0254d/k", 1, 2);
    uint8_t p[1];

    assert_int_equal(strlen(key), OBJECT_KEY_MAX);
    put_text(*state, key, "x");
    assert_object_ok(object_get(*state, key, 0, p, 1, &reason));
    assert_object_ok(object_delete(*state, (const char *[]){ key }, 1, &reason));
    assert_object_result(ERR_NOT_FOUND, "does not exist", object_get(*state, key, 0, p, 1, &reason));
}

/* `arg` points to the number of bytes that can be read in total, over all passes. */
static err_t read_pattern(void *arg, int64_t position, uint8_t *p, size_t n)
{
    int64_t *budget = arg;

    *budget -= (int64_t)n;
    for (size_t i = 0; i < n; i++)
        p[i] = (uint8_t)(((uint64_t)position + i) % 251);
    return *budget < 0 ? ERR_CORRUPT : ERR_OK;
}

static void a_large_object_is_streamed(void **state)
{
    enum { BYTES = (9 << 20) + 17, FROM = 1000003 };
    int64_t budget = INT64_MAX;
    struct object_source from = { .n = BYTES, .read = read_pattern, .arg = &budget };
    OWNED_MEM uint8_t *expected = mem_zero(BYTES);
    OWNED_MEM uint8_t *actual = mem_zero(BYTES);

    assert_object_ok(object_put(*state, "large", &from, &reason));
    assert_int_equal(object_store_count(*state).requests[OBJECT_PUT], 1);
    assert_ok(read_pattern(&budget, FROM, expected, BYTES - FROM));
    assert_object_ok(object_get(*state, "large", FROM, actual, BYTES - FROM, &reason));
    assert_true(memcmp(actual, expected, BYTES) == 0);
}

static void a_failed_source_leaves_no_object(void **state)
{
    enum { BYTES = 3 << 20 };
    int64_t budget = INT64_MAX;
    struct object_source from = { .n = BYTES, .read = read_pattern, .arg = &budget };

    assert_object_ok(object_put(*state, "a/whole", &from, &reason));
    /* The source now fails on the last read that a put needs. */
    budget = INT64_MAX - budget - 1;
    assert_object_result(ERR_CORRUPT, "source", object_put(*state, "a/broken", &from, &reason));
    budget = 0;
    assert_object_result(ERR_CORRUPT, "source", object_put(*state, "a/broken", &from, &reason));
    assert_listing(*state, "a/", NULL, "whole:3145728");
}

static void a_listing_has_only_direct_children(void **state)
{
    static const char *const keys[] = {
        "t/a/1", "t/a/2/3", "t/a-b/1", "t/a.x", "t/b", "t/c/1", "t-u/1", "tv",
    };

    for (size_t i = 0; i < ARRAY_LEN(keys); i++)
        put_text(*state, keys[i], "xy");
    assert_listing(*state, "", NULL, "t-u/ t/ tv:2");
    assert_listing(*state, "t/", NULL, "a-b/ a.x:2 a/ b:2 c/");
    assert_listing(*state, "t/a/", NULL, "1:2 2/");
    assert_listing(*state, "t/none/", NULL, "");
    assert_listing(*state, "t/b/", NULL, "");
    assert_listing(*state, "t/", "", "a-b/ a.x:2 a/ b:2 c/");
    assert_listing(*state, "t/", "a", "a-b/ a.x:2 b:2 c/");
    assert_listing(*state, "t/", "a-b", "a.x:2 b:2 c/");
    assert_listing(*state, "t/", "a/1", "b:2 c/");
    assert_listing(*state, "t/", "a~ &", "b:2 c/");
    assert_listing(*state, "t/", "b", "c/");
    assert_listing(*state, "t/", "c", "");
}

static bool count_until_limit(void *arg, struct str name, int64_t bytes)
{
    int *left = arg;

    (void)name;
    (void)bytes;
    return --*left > 0;
}

static void many_objects_are_listed_and_deleted(void **state)
{
    enum { COUNT = 1010 };
    static char names[COUNT][16];
    const char *keys[COUNT];
    OWNED_BUF expected = { 0 };
    int left = 3;

    for (int i = 0; i < COUNT; i++) {
        snprintf(names[i], sizeof(names[i]), "many/%04d", i);
        keys[i] = names[i];
        put_text(*state, keys[i], "");
        buf_printf(&expected, "%s%04d:0", i ? " " : "", i);
    }
    assert_listing(*state, "many/", NULL, buf_text(&expected));
    assert_listing(*state, "many/", "0002", buf_text(&expected) + 3 * strlen("0000:0 "));
    assert_object_ok(
        object_list(*state, &(struct object_listing){ "many/", NULL, count_until_limit, &left }, &reason));
    assert_int_equal(left, 0);
    assert_object_ok(object_delete(*state, keys + 1, COUNT - 1, &reason));
    assert_int_equal(object_store_count(*state).requests[OBJECT_DELETE], 2);
    assert_listing(*state, "many/", NULL, "0000:0");
}

static void absent_keys_count_as_deleted(void **state)
{
    static const char *const keys[] = { "a/1", "a/none", "none/1", "a/1", "b/1" };

    put_text(*state, "a/1", "x");
    put_text(*state, "a/2", "x");
    put_text(*state, "b/1", "x");
    assert_object_ok(object_delete(*state, NULL, 0, &reason));
    assert_object_ok(object_delete(*state, keys, ARRAY_LEN(keys), &reason));
    assert_object_ok(object_delete(*state, keys, ARRAY_LEN(keys), &reason));
    assert_listing(*state, "a/", NULL, "2:1");
    assert_listing(*state, "b/", NULL, "");
}

struct worker {
    pthread_t thread;
    struct object_store *store;
    char key[32];
    err_t error;
    struct why reason;
};

static void *cycle_object(void *arg)
{
    struct worker *w = arg;
    const char *key = w->key;

    for (uint8_t i = 0; !w->error && i < 25; i++) {
        uint8_t got = 0;

        w->error = object_put_bytes(w->store, key, slice_make(&i, 1), &w->reason);
        if (!w->error)
            w->error = object_get(w->store, key, 0, &got, 1, &w->reason);
        if (!w->error)
            w->error = got == i ? object_delete(w->store, &key, 1, &w->reason) : ERR_CORRUPT;
    }
    return NULL;
}

/* Deletions keep emptying the folder that other threads are writing to. */
static void threads_share_a_store_and_a_folder(void **state)
{
    struct worker workers[4] = { 0 };

    for (size_t i = 0; i < ARRAY_LEN(workers); i++) {
        workers[i].store = *state;
        snprintf(workers[i].key, sizeof(workers[i].key), "a/b/c/%zu", i);
        assert_int_equal(pthread_create(&workers[i].thread, NULL, cycle_object, &workers[i]), 0);
    }
    for (size_t i = 0; i < ARRAY_LEN(workers); i++)
        assert_int_equal(pthread_join(workers[i].thread, NULL), 0);
    for (size_t i = 0; i < ARRAY_LEN(workers); i++)
        if (workers[i].error)
            fail_msg("%s: %s", err_name(workers[i].error), workers[i].reason.text);
    assert_listing(*state, "a/b/c/", NULL, "");
}

static void an_interrupted_store_refuses_calls(void **state)
{
    struct object_listing l = { "a/", NULL, count_until_limit, &(int){ 1 } };
    uint8_t p[1];

    object_store_interrupt(*state);
    object_store_interrupt(*state);
    assert_object_result(ERR_CLOSED, "interrupted",
                         object_put_bytes(*state, "a", slice_of_text("x"), &reason));
    assert_object_result(ERR_CLOSED, "interrupted", object_get(*state, "a", 0, p, 1, &reason));
    assert_object_result(ERR_CLOSED, "interrupted", object_list(*state, &l, &reason));
    assert_object_result(ERR_CLOSED, "interrupted",
                         object_delete(*state, (const char *[]){ "a" }, 1, &reason));
}

#define CHECK(name) cmocka_unit_test_setup_teardown(name, open_store, close_store)

int object_checks_run(const struct object_store_options *options)
{
    const struct CMUnitTest checks[] = {
        CHECK(ranges_are_exact),
        CHECK(an_absent_object_is_not_found),
        CHECK(an_object_can_be_empty),
        CHECK(a_second_put_replaces_the_object),
        CHECK(a_new_object_never_replaces_another),
        CHECK(a_copy_has_the_contents_of_its_source),
        CHECK(the_longest_key_works),
        CHECK(a_large_object_is_streamed),
        CHECK(a_failed_source_leaves_no_object),
        CHECK(a_listing_has_only_direct_children),
        CHECK(many_objects_are_listed_and_deleted),
        CHECK(absent_keys_count_as_deleted),
        CHECK(threads_share_a_store_and_a_folder),
        CHECK(an_interrupted_store_refuses_calls),
    };

    store_options = options;
    return cmocka_run_group_tests(checks, NULL, NULL);
}
