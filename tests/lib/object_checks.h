/* object_checks - the tests that every kind of object store must pass, and helpers for further tests. */
#ifndef KLAMM_TESTS_LIB_OBJECT_CHECKS_H
#define KLAMM_TESTS_LIB_OBJECT_CHECKS_H

#include "api/objects/object_store.h"
#include "common/mem.h"
#include "tests/lib/test.h"

/* Runs a cmocka group, and returns the number of failures. Each test uses a new random prefix. */
int object_checks_run(const struct object_store_options *options);

/* Returns the sorted children as "NAME:BYTES" and "FOLDER/", separated by spaces. The caller frees. */
char *object_checks_list(struct object_store *s, const char *folder, const char *after);

/* `call` can pass `&reason`, whose text must then contain `part`. */
#define assert_object_result(expected, part, call)                                           \
    do {                                                                                     \
        struct why reason = { "" };                                                          \
        err_t object_e = (call);                                                             \
        if (object_e != (expected) || !strstr(reason.text, (part)))                          \
            fail_msg("%s:%d: %s: %s", __FILE__, __LINE__, err_name(object_e), reason.text);  \
    } while (0)
#define assert_object_ok(call) assert_object_result(ERR_OK, "", call)

#define assert_listing(store, folder, after, expected)                       \
    do {                                                                     \
        char *object_names = object_checks_list((store), (folder), (after)); \
        assert_string_equal(object_names, (expected));                       \
        mem_free(object_names);                                              \
    } while (0)

static inline struct slice slice_of_text(const char *text)
{
    return slice_make(text, strlen(text));
}

#endif
