#include "api/objects/credential_cache.h"

#include "tests/lib/test.h"

enum { START_MS = 1000000000, HOUR_MS = 3600 * 1000 };

#define assert_step(at_ms, step) assert_int_equal(credential_cache_decide(&cache, START_MS + (at_ms)), (step))

static struct credential_cache cache;

static void store_key(int64_t at_ms, int64_t expiry_ms)
{
    credential_cache_store(&cache, credentials_new("id", "secret", "token"), expiry_ms, START_MS + at_ms);
}

static void fail_refresh(int64_t at_ms, err_t e)
{
    credential_cache_fail(&cache, (struct s3_verdict){ e, true }, "the cause", START_MS + at_ms);
}

static int clear_cache(void **state)
{
    (void)state;
    credentials_free(cache.credentials);
    cache = (struct credential_cache){ 0 };
    return 0;
}

static void one_caller_refreshes_after_half_of_the_lifetime(void **state)
{
    (void)state;
    assert_step(0, CREDENTIAL_REFRESH);
    assert_step(0, CREDENTIAL_WAIT);
    store_key(0, START_MS + HOUR_MS);
    assert_step(HOUR_MS / 2 - 1, CREDENTIAL_USE);
    assert_step(HOUR_MS / 2, CREDENTIAL_REFRESH);
    assert_step(HOUR_MS / 2, CREDENTIAL_USE);
    assert_step(HOUR_MS, CREDENTIAL_WAIT);
}

static void credentials_stay_in_use_until_they_expire(void **state)
{
    int refreshes = 0;

    (void)state;
    store_key(0, START_MS + HOUR_MS);
    for (int64_t at_ms = 0; at_ms < HOUR_MS; at_ms += 100) {
        if (credential_cache_decide(&cache, START_MS + at_ms) == CREDENTIAL_REFRESH) {
            fail_refresh(at_ms, ERR_BUSY);
            refreshes++;
        }
        assert_step(at_ms, CREDENTIAL_USE);
    }
    assert_in_range(refreshes, 60, 90);
    assert_step(HOUR_MS + 1000, CREDENTIAL_REFRESH);
    fail_refresh(HOUR_MS + 1000, ERR_BUSY);
    assert_step(HOUR_MS + 1000, CREDENTIAL_FAIL);
    assert_string_equal(cache.cause.text, "the cause");
}

static void an_interrupted_refresh_passes_to_the_next_caller(void **state)
{
    (void)state;
    assert_step(0, CREDENTIAL_REFRESH);
    fail_refresh(0, ERR_CLOSED);
    assert_step(0, CREDENTIAL_REFRESH);
}

static void a_rejection_brings_the_refresh_forward(void **state)
{
    (void)state;
    store_key(0, START_MS + HOUR_MS);
    credential_cache_reject(&cache);
    assert_step(999, CREDENTIAL_USE);
    assert_step(1000, CREDENTIAL_REFRESH);
}

static void a_wrong_clock_does_not_stop_requests(void **state)
{
    (void)state;
    store_key(0, START_MS - HOUR_MS);
    assert_step(0, CREDENTIAL_USE);
    assert_step(-HOUR_MS, CREDENTIAL_REFRESH);
    store_key(0, 0);
    assert_step(60000, CREDENTIAL_USE);
}

#define CACHE_TEST(name) cmocka_unit_test_teardown(name, clear_cache)

TEST_MAIN(CACHE_TEST(one_caller_refreshes_after_half_of_the_lifetime),
          CACHE_TEST(credentials_stay_in_use_until_they_expire),
          CACHE_TEST(an_interrupted_refresh_passes_to_the_next_caller),
          CACHE_TEST(a_rejection_brings_the_refresh_forward),
          CACHE_TEST(a_wrong_clock_does_not_stop_requests))
