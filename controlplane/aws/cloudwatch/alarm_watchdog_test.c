/* The watchdog with a real store and a webhook on a loopback port. */
#include "tests/lib/test.h"

#include <arpa/inet.h>
#include <poll.h>
#include <stdlib.h>
#include <unistd.h>

#include "common/clock.h"
#include "common/json.h"
#include "common/log.h"
#include "controlplane/aws/cloudwatch/alarm_definition.h"
#include "controlplane/aws/cloudwatch/alarm_store.h"
#include "controlplane/aws/cloudwatch/alarm_watchdog.h"

enum { PATIENCE_MS = 60000 };

static struct {
    struct alarm_watchdog *watchdog;
    int listener;
    int64_t now_ms;
} w;

static int start_listening(void)
{
    struct sockaddr_in address = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    socklen_t n = sizeof(address);

    w.listener = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(bind(w.listener, (struct sockaddr *)&address, n), 0);
    assert_int_equal(listen(w.listener, 4), 0);
    assert_int_equal(getsockname(w.listener, (struct sockaddr *)&address, &n), 0);
    return ntohs(address.sin_port);
}

static bool pass_minute(void)
{
    w.now_ms += 60000;
    return alarm_watchdog_tick(w.watchdog, w.now_ms, w.now_ms);
}

static void expect_notice(const char *state, const char *reason, int status)
{
    OWNED_MEM char *answer = mem_printf("HTTP/1.0 %d X\r\nContent-Length: 0\r\n\r\n", status);
    int64_t deadline_ms = clock_mono_ms() + PATIENCE_MS;
    char request[4096] = "";
    json_t *notice = NULL;
    size_t n = 0;
    int fd;

    assert_true(pass_minute());
    assert_int_equal(poll(&(struct pollfd){ w.listener, POLLIN, 0 }, 1, PATIENCE_MS), 1);
    fd = accept(w.listener, NULL, NULL);
    while (!notice) {
        ssize_t got = read(fd, request + n, sizeof(request) - 1 - n);

        assert_true(got > 0);
        n += (size_t)got;
        notice = json_loads(strchrnul(request, '{'), 0, NULL);
    }
    assert_memory_equal(request, "POST /used ", 11);
    assert_string_equal(json_get_text(notice, "AlarmName"), "klammd-alarms-suspended");
    assert_string_equal(json_get_text(notice, "NewStateValue"), state);
    assert_non_null(strstr(json_get_text(notice, "NewStateReason"), reason));
    json_decref(notice);
    assert_int_equal(write(fd, answer, strlen(answer)), strlen(answer));
    close(fd);
    while (alarm_watchdog_tick(w.watchdog, w.now_ms, w.now_ms)) {
        assert_true(clock_mono_ms() < deadline_ms);
        (void)poll(NULL, 0, 1);
    }
}

static void webhooks_in_use_learn_that_alarms_are_suspended(void **state)
{
    static char region[] = "r", account[] = "1";
    struct config config = { .region = region, .account_id = account };
    OWNED_MEM char *directory = test_dir();
    OWNED_MEM char *path = mem_printf("%s/klammd.db", directory);
    OWNED_MEM char *url = mem_printf("http://127.0.0.1:%d/", start_listening());
    json_t *hooks = json_pack("[{s:s, s:s}, {s:s, s:s+}]", "name", "unused", "url", url, "name", "used",
                              "url", url, "used");
    OWNED(store) s = NULL;

    (void)state;
    log_level_set(LOG_ERROR);
    setenv("no_proxy", "*", 1);
    assert_ok(webhooks_read(&config.webhooks, hooks, path, region, account, NULL));
    json_decref(hooks);
    assert_ok(store_open(path, &s, NULL));
    store_begin(s);
    store_put_document(s, DOCUMENT_ALARM, "arn:aws:cloudwatch:r:1:alarm:a",
                       json_pack("{s:{s:b, s:[s]}}", "definition", "ActionsEnabled", true, "AlarmActions",
                                 "arn:aws:sns:r:1:used"));
    alarm_commit(s);
    w.watchdog = alarm_watchdog_new(s, &config);
    assert_false(pass_minute());
    store_hold(s, "The disk is full.");
    expect_notice("ALARM", "The disk is full.", 503);
    expect_notice("ALARM", "The disk is full.", 200);
    assert_false(pass_minute());
    store_hold(s, NULL);
    expect_notice("OK", "again", 200);
    assert_false(pass_minute());
    alarm_watchdog_free(w.watchdog);
    webhooks_done(&config.webhooks);
    close(w.listener);
}

TEST_MAIN(TEST(webhooks_in_use_learn_that_alarms_are_suspended))
