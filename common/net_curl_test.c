#include "common/net_curl.h"

#include <stdarg.h>
#include <unistd.h>

#include "tests/lib/test.h"

/* Stands in for a handle. It watches one option, and can reject it. */
struct spy {
    CURLoption option;
    bool rejects, was_set;
    long number;
};

static CURLcode record_option(CURL *easy, CURLoption option, ...)
{
    struct spy *spy = easy;
    va_list args;

    if (option != spy->option)
        return CURLE_OK;
    spy->was_set = true;
    va_start(args, option);
    if (option < CURLOPTTYPE_OBJECTPOINT)
        spy->number = va_arg(args, long);
    va_end(args);
    return spy->rejects ? CURLE_UNKNOWN_OPTION : CURLE_OK;
}

static struct spy watch_option(CURLoption option, struct net_curl_options options)
{
    struct spy spy = { .option = option }, rejecting = { .option = option, .rejects = true };

    assert_true(net_set_curl_options(record_option, &spy, options));
    assert_int_equal(net_set_curl_options(record_option, &rejecting, options), !spy.was_set);
    return spy;
}

static void defaults_are_strict(void **state)
{
    const struct net_curl_options defaults = { 0 };

    (void)state;
    assert_int_equal(watch_option(CURLOPT_SSLVERSION, defaults).number, CURL_SSLVERSION_TLSv1_2);
    assert_int_equal(watch_option(CURLOPT_NOSIGNAL, defaults).number, 1);
    assert_true(watch_option(CURLOPT_PROXY, defaults).was_set);
    assert_int_equal(watch_option(CURLOPT_CAPATH, defaults).was_set, access(NET_DEBIAN_CA_FILE, F_OK) != 0);
    assert_false(watch_option(CURLOPT_SOCKOPTFUNCTION, defaults).was_set);
}

static void options_are_applied(void **state)
{
    const struct net_curl_options all = { "ca.crt", true, true };

    (void)state;
    assert_false(watch_option(CURLOPT_PROXY, all).was_set);
    assert_true(watch_option(CURLOPT_CAINFO, all).was_set);
    assert_true(watch_option(CURLOPT_CAPATH, all).was_set);
    assert_true(watch_option(CURLOPT_SOCKOPTFUNCTION, all).was_set);
}

static void other_protocols_are_refused(void **state)
{
    CURL *easy = curl_easy_init();

    (void)state;
    assert_true(net_set_curl_options(curl_easy_setopt, easy, (struct net_curl_options){ 0 }));
    assert_int_equal(curl_easy_setopt(easy, CURLOPT_URL, "file:///dev/null"), CURLE_OK);
    assert_int_equal(curl_easy_perform(easy), CURLE_UNSUPPORTED_PROTOCOL);
    curl_easy_cleanup(easy);
    curl_global_cleanup();
}

TEST_MAIN(TEST(defaults_are_strict), TEST(options_are_applied), TEST(other_protocols_are_refused))
