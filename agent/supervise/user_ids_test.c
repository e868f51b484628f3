#include "tests/lib/test.h"

#include <unistd.h>

#include "agent/supervise/user_ids.h"
#include "common/fs.h"
#include "common/mem.h"

static void ranges_are_checked(void **state)
{
    static const char *const refused[] = {
        "",           "5000",        "5000-",       "-5000",       "5000--6000",      "6000-5000",
        "0-5000",     "999-5000",    "60000-70000", "65535-65535", "5000-6000 ",      " 5000-6000",
        "5000-+6000", "70000-2147483648", "4294972296-4294972297",
    };
    struct user_range r;

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(refused); i++)
        assert_false(user_range_parse(refused[i], &r));
    assert_true(user_range_parse("70000-70009", &r));
    assert_true(r.first == 70000 && r.last == 70009);
    assert_true(user_range_is_mapped(r, "         0          0 4294967295\n"));
    assert_true(user_range_is_mapped(r, "0 1000 1\n70000 100000 10\n"));
    assert_false(user_range_is_mapped(r, "0 1000 1\n70000 100000 9\n"));
    assert_false(user_range_is_mapped(r, "0 100000 65536\n"));
    assert_false(user_range_is_mapped(r, ""));
}

/* Assigns an ID and records it, as a launch does. Returns 0 if the range is exhausted. */
static uid_t launch(const struct user_ids *u, const char *root, const char *agent, const char *cluster)
{
    OWNED_MEM char *cluster_dir = mem_printf("%s/%s/processes/%s", root, agent, cluster);
    OWNED_MEM char *dir = mem_printf("%s/broker-1", cluster_dir);
    uid_t id = 0;
    err_t e;

    assert_ok(fs_mkdirs(fs_posix(), dir, 0700));
    e = user_ids_assign(u, cluster_dir, &id, NULL);
    if (e == ERR_NO_SPACE)
        return 0;
    assert_ok(e);
    assert_int_equal(chown(dir, 0, id), 0);
    return id;
}

static void agents_of_one_machine_never_give_two_clusters_one_id(void **state)
{
    OWNED_MEM char *root = test_dir(), *registry = mem_printf("%s/registry", root);
    OWNED_MEM char *a = mem_printf("%s/a", root), *b = mem_printf("%s/b", root);
    const struct user_ids u = { { 61001, 61002 }, registry };
    uid_t first, second;

    (void)state;
    if (geteuid())
        skip();
    first = launch(&u, root, "a", "one");
    second = launch(&u, root, "b", "two");
    assert_int_equal(first + second, 61001 + 61002);
    assert_int_equal(launch(&u, root, "b", "one"), first);
    assert_int_equal(launch(&u, root, "a", "three"), 0);

    assert_ok(fs_remove_tree(fs_posix(), registry)); /* a reboot */
    assert_ok(user_ids_open(&u, b, NULL));
    assert_ok(user_ids_open(&u, a, NULL));
    assert_int_equal(launch(&u, root, "a", "three"), 0);
    assert_int_equal(launch(&u, root, "b", "two"), second);
    assert_int_equal(launch(&u, root, "a", "one"), first);

    assert_ok(fs_remove_tree(fs_posix(), b)); /* "one" still has a process on the other agent */
    assert_int_equal(launch(&u, root, "a", "three"), second);
    assert_int_equal(launch(&u, root, "a", "four"), 0);
}

static void the_id_of_an_account_is_not_used(void **state)
{
    OWNED_MEM char *root = test_dir(), *registry = mem_printf("%s/registry", root);
    const struct user_ids nobody = { { 65534, 65534 }, registry };

    (void)state;
    assert_int_equal(launch(&nobody, root, "a", "one"), 0);
}

TEST_MAIN(TEST(ranges_are_checked), TEST(agents_of_one_machine_never_give_two_clusters_one_id),
          TEST(the_id_of_an_account_is_not_used))
