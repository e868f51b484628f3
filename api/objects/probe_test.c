#include "api/objects/probe.h"

#include "api/objects/remedy.h"
#include "common/fs.h"
#include "common/mem.h"
#include "tests/lib/test.h"

static struct object_store *open_directory(const char *dir)
{
    OWNED_MEM char *endpoint = mem_printf("file://%s", dir);
    struct object_store *s = NULL;

    assert_ok(object_store_new(&(struct object_store_options){ .endpoint = endpoint }, &s, NULL));
    return s;
}

static void a_probe_uses_every_operation_and_leaves_other_objects_alone(void **state)
{
    OWNED_MEM char *dir = test_dir(), *names = NULL;
    struct object_store *s = open_directory(dir);

    (void)state;
    assert_ok(object_put_bytes(s, "klamm-probe-notes", slice_make("x", 1), NULL));
    assert_ok(object_probe(s, NULL));
    for (int i = 0; i < OBJECT_OPERATIONS; i++)
        assert_true(object_store_count(s).requests[i] > 0);
    assert_ok(fs_list(dir, &names));
    for (const char *name = names; *name; name += strlen(name) + 1)
        assert_true(name[0] == '.' || strcmp(name, "klamm-probe-notes") == 0);
    object_store_free(s);
}

static void a_failure_has_a_fitting_remedy(void **state)
{
    OWNED_MEM char *dir = test_dir();
    OWNED_MEM char *missing = mem_printf("%s/missing", dir);
    struct object_store *s = open_directory(missing);
    struct why reason;

    (void)state;
    assert_int_equal(object_probe(s, &reason), ERR_UNREACHABLE);
    assert_non_null(strstr(object_find_remedy(reason.text), "directory"));
    assert_non_null(strstr(object_find_remedy("the connection failed (Could not resolve host: s)"), "DNS"));
    object_store_free(s);
}

TEST_MAIN(TEST(a_probe_uses_every_operation_and_leaves_other_objects_alone),
          TEST(a_failure_has_a_fitting_remedy))
