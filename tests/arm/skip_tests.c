/* A library that run.sh preloads into a unit test program. It reports the tests named in KLAMM_SKIP_TESTS
 * (separated by spaces) as skipped instead of running them. cmocka's own filter takes only one pattern. */
#include "tests/lib/test.h"

#include <dlfcn.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

enum { TESTS_MAX = 256 };

static void skip_test(void **state)
{
    (void)state;
    skip();
}

static bool contains_word(const char *words, const char *word)
{
    size_t n = strlen(word);

    for (const char *p = words; (p = strstr(p, word)); p += n)
        if ((p == words || p[-1] == ' ') && (!p[n] || p[n] == ' '))
            return true;
    return false;
}

int _cmocka_run_group_tests(const char *group, const struct CMUnitTest *const tests, const size_t count,
                            CMFixtureFunction setup, CMFixtureFunction teardown)
{
    __typeof__(_cmocka_run_group_tests) *run_group = dlsym(RTLD_NEXT, "_cmocka_run_group_tests");
    const char *names = getenv("KLAMM_SKIP_TESTS");
    struct CMUnitTest selected[TESTS_MAX];

    if (!run_group || !names || count > TESTS_MAX)
        abort();
    unsetenv("LD_PRELOAD"); /* the host's programs, which some tests start, cannot load this library */
    for (size_t i = 0; i < count; i++) {
        selected[i] = tests[i];
        if (contains_word(names, tests[i].name))
            selected[i] = (struct CMUnitTest){ .name = tests[i].name, .test_func = skip_test };
    }
    return run_group(group, selected, count, setup, teardown);
}
