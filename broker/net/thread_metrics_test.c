#include "broker/net/thread_metrics.h"

#include "tests/lib/test.h"

static int64_t find_bottleneck(int64_t reactor_ns, int64_t network_ns, int64_t io_ns, unsigned cpus)
{
    const struct pool_load pools[THREAD_POOLS] = {
        [POOL_NETWORK] = { .limit = 2, .busy_ns = network_ns },
        [POOL_IO] = { .limit = 4, .busy_ns = io_ns },
    };

    return thread_metrics_find_bottleneck(pools, cpus, reactor_ns, 100);
}

static void the_part_that_is_closest_to_its_limit_counts(void **state)
{
    (void)state;
    assert_int_equal(find_bottleneck(30, 0, 0, 16), 30);
    assert_int_equal(find_bottleneck(10, 180, 100, 16), 90);
    assert_int_equal(find_bottleneck(10, 40, 280, 16), 70);
    assert_int_equal(find_bottleneck(20, 100, 200, 4), 80);
    assert_int_equal(find_bottleneck(50, 200, 400, 4), 100);
}

TEST_MAIN(TEST(the_part_that_is_closest_to_its_limit_counts))
