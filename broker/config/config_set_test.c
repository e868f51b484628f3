#include "broker/config/config_set.h"

#include "common/rng.h"
#include "tests/lib/test.h"

enum { KEYS = 200, STEPS = 20000 };

static void a_large_set_agrees_with_a_model(void **state)
{
    OWNED_ARENA a = { 0 };
    struct config_set s = { .v = arena_array(&a, KEYS, sizeof(*s.v)), .capacity = KEYS, .a = &a };
    const char *model[KEYS] = { 0 };
    struct rng rng;
    int32_t present = 0;

    (void)state;
    rng_seed(&rng, 1);
    for (int step = 0; step < STEPS; step++) {
        int changed = (int)rng_below(&rng, KEYS), asked = (int)rng_below(&rng, KEYS);
        const char *value = rng_below(&rng, 2) ? arena_printf(&a, "v%d", step) : NULL, *found;

        present += (value != NULL) - (model[changed] != NULL);
        model[changed] = value;
        config_set_put(&s, str_of(arena_printf(&a, "k%d", changed)), str_of(value));
        found = config_set_get(&s, arena_printf(&a, "k%d", asked));
        assert_int_equal(s.n, present);
        assert_string_equal(found ? found : "", model[asked] ? model[asked] : "");
    }
}

static void lists_gain_and_lose_each_item_once(void **state)
{
    OWNED_ARENA a = { 0 };

    (void)state;
    assert_string_equal(config_list_append(&a, "a,b", str_of("b,c,c,d")), "a,b,c,d");
    assert_string_equal(config_list_subtract(&a, "a,b,c,b", str_of("b,x")), "a,c");
}

TEST_MAIN(TEST(a_large_set_agrees_with_a_model), TEST(lists_gain_and_lose_each_item_once))
