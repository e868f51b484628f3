#include "agent/metrics/sender.h"

#include <stdlib.h>

#include "agent/metrics/waiter.h"
#include "agent/report/http.h"
#include "api/agent/metrics.h"
#include "common/backoff.h"
#include "common/clock.h"
#include "common/log.h"

enum {
    RETRY_MS_MIN = 250,
    RETRY_MS_MAX = 8000,
    LINGER_MS = 1000, /* until an idle connection is closed, since klammd pays for each open one */
    SLEEP_MS = 3600 * 1000,
};

struct sender {
    struct link *link;
    struct http_client *http;
    pthread_t thread;
    struct waiter waiter;
    struct outbox outbox; /* under the lock */
    _Atomic int64_t offset_ms;
    bool is_failing;
    uint64_t logged_dropped;
};

/* klammd read its clock at some time during the call. Only a clear error is corrected, so that a reading
 * keeps its minute when it is sent again. */
static void correct_offset(struct sender *s, const json_t *answer, int64_t sent_ms)
{
    int64_t time_ms = json_integer_value(json_object_get(answer, "timeMs")), now_ms = clock_mono_ms();
    int64_t estimate_ms = time_ms - atomic_load(&s->offset_ms);

    if (time_ms > 0 && time_ms < AGENT_BYTES_MAX &&
        (estimate_ms < sent_ms - METRICS_SKEW_MS / 2 || estimate_ms > now_ms + METRICS_SKEW_MS / 2))
        atomic_store(&s->offset_ms, time_ms - (sent_ms + now_ms) / 2);
}

/* Returns false if the request should be repeated. */
static bool post_parts(struct sender *s, struct list *parts)
{
    int64_t sent_ms = clock_mono_ms();
    json_t *body = outbox_encode_request(parts, sent_ms, atomic_load(&s->offset_ms)), *answer = NULL;
    struct why reason = { "" };
    long status = 0;
    err_t e =
        link_post(s->link, s->http, &s->waiter.stop, METRICS_PATH, true, body, &status, &answer, &reason);
    bool has_failed = e || (status != 200 && status != 404);

    if (!e) {
        correct_offset(s, answer, sent_ms);
        (void)why(&reason, ERR_INVALID, "klammd returned HTTP status %ld", status);
    }
    if (has_failed != s->is_failing && e != ERR_CLOSED)
        log_event(has_failed ? LOG_WARN : LOG_INFO, "metrics_failing", "reason=\"%s\"",
                  has_failed ? reason.text : "over");
    s->is_failing = has_failed;
    json_decref(body);
    json_decref(answer);
    return !has_failed || (!e && (status == 400 || status == 413));
}

static void pause_before_retry(struct sender *s, int64_t ms)
{
    int64_t until_ms = clock_mono_ms() + ms;

    pthread_mutex_lock(&s->waiter.lock);
    http_hang_up(s->http); /* the name may lead to another machine by now */
    while (!atomic_load(&s->waiter.stop) && clock_mono_ms() < until_ms)
        waiter_wait(&s->waiter, until_ms);
    pthread_mutex_unlock(&s->waiter.lock);
}

static void wait_for_parts(struct sender *s, struct list *ret)
{
    int64_t linger_until_ms = clock_mono_ms() + LINGER_MS;
    uint64_t dropped;

    pthread_mutex_lock(&s->waiter.lock);
    while (list_empty(&s->outbox.parts) && !atomic_load(&s->waiter.stop)) {
        if (clock_mono_ms() >= linger_until_ms)
            http_hang_up(s->http);
        waiter_wait(&s->waiter, http_is_open(s->http) ? linger_until_ms : clock_mono_ms() + SLEEP_MS);
    }
    outbox_take(&s->outbox, ret);
    dropped = s->outbox.dropped;
    pthread_mutex_unlock(&s->waiter.lock);
    if (dropped != s->logged_dropped)
        log_event(LOG_WARN, "metrics_dropped", "samples=%llu reason=\"the outbox was full\"",
                  (unsigned long long)(dropped - s->logged_dropped));
    s->logged_dropped = dropped;
}

static void *send_until_stopped(void *ctx)
{
    struct sender *s = ctx;
    struct list parts;

    list_init(&parts);
    while (!atomic_load(&s->waiter.stop)) {
        wait_for_parts(s, &parts);
        for (int64_t ms = RETRY_MS_MIN; !atomic_load(&s->waiter.stop) && !post_parts(s, &parts);
             ms = backoff_next_ms(ms, RETRY_MS_MIN, RETRY_MS_MAX))
            pause_before_retry(s, ms);
        outbox_free_parts(&parts);
    }
    return NULL;
}

static struct sender *free_sender(struct sender *s)
{
    outbox_done(&s->outbox);
    http_free(s->http);
    mem_free(s);
    return NULL;
}

struct sender *sender_start(struct link *link)
{
    struct sender *s = mem_new(struct sender);

    *s = (struct sender){ .link = link, .http = http_new(), .waiter = WAITER_INIT,
                          .offset_ms = clock_wall_ms() - clock_mono_ms() };
    outbox_init(&s->outbox);
    return pthread_create(&s->thread, NULL, send_until_stopped, s) ? free_sender(s) : s;
}

struct sender *sender_stop(struct sender *s)
{
    if (!s)
        return NULL;
    pthread_mutex_lock(&s->waiter.lock);
    atomic_store(&s->waiter.stop, true);
    pthread_cond_signal(&s->waiter.changed);
    http_wake(s->http);
    pthread_mutex_unlock(&s->waiter.lock);
    pthread_join(s->thread, NULL);
    return free_sender(s);
}

void sender_add(struct sender *s, struct encoder *e)
{
    pthread_mutex_lock(&s->waiter.lock);
    outbox_add(&s->outbox, e);
    pthread_cond_signal(&s->waiter.changed);
    pthread_mutex_unlock(&s->waiter.lock);
}

int64_t sender_offset_ms(struct sender *s)
{
    return atomic_load(&s->offset_ms);
}
