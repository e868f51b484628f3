#include "agent/report/lookout.h"

#include <errno.h>
#include <pthread.h>
#include <string.h>
#include <time.h>

#include "common/log.h"
#include "common/mem.h"
#include "common/rng.h"

enum { FIRST_S = 1, MOST_S = 300, CALL_S = 10 };

struct lookout {
    struct servers *servers;
    struct http_call call;
    struct http_client *client;
    pthread_t thread;
    pthread_mutex_t lock;
    pthread_cond_t changed;
    atomic_bool stop;
    bool soon; /* guarded by the lock */
};

/* With up to a quarter more: agents that started together do not come together. False: it was broken off.
 */
static bool wait_s(struct lookout *l, int s)
{
    struct timespec until;
    uint8_t jitter;
    int late = 0;

    rng_system(&jitter, 1);
    clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec += s + s * jitter / 1024;
    pthread_mutex_lock(&l->lock);
    while (!atomic_load(&l->stop) && !l->soon && !late)
        late = pthread_cond_clockwait(&l->changed, &l->lock, CLOCK_MONOTONIC, &until);
    l->soon = false;
    pthread_mutex_unlock(&l->lock);
    return late;
}

/* Who does not answer is none of our business here. */
static void ask(struct lookout *l, const char *url)
{
    json_t *body = json_object(), *answer = NULL;
    struct why reason;
    long status;

    l->call.url = url;
    servers_tell(l->servers, body);
    if (!http_post(l->client, &l->call, body, &status, &answer, &reason) && status == 200 &&
        !servers_heard(l->servers, answer))
        log_event(LOG_WARN, "older_klammd",
                  "url=%s reason=\"superseded by a klammd restored from backup\"", url);
    pthread_mutex_lock(&l->lock);
    http_hang_up(l->client);
    pthread_mutex_unlock(&l->lock);
    json_decref(body);
    json_decref(answer);
}

static void ask_all(struct lookout *l)
{
    char *url;

    for (unsigned n = 0;
         !atomic_load(&l->stop) && (url = servers_nth(l->servers, n, "/agent/v1/generation")); n++) {
        ask(l, url);
        mem_free(url);
    }
}

static void *look_for_ever(void *ctx)
{
    struct lookout *l = ctx;
    int s = MOST_S;

    while (!atomic_load(&l->stop)) {
        if (wait_s(l, s)) {
            ask_all(l);
            s = 2 * s < MOST_S ? 2 * s : MOST_S;
        } else {
            s = FIRST_S;
        }
    }
    return NULL;
}

void lookout_soon(struct lookout *l)
{
    pthread_mutex_lock(&l->lock);
    l->soon = true;
    pthread_cond_broadcast(&l->changed);
    pthread_mutex_unlock(&l->lock);
}

err_t lookout_start(struct servers *servers, const struct http_call *call, struct lookout **ret,
                    struct why *reterr)
{
    struct lookout *l = mem_new(struct lookout);

    l->servers = servers;
    l->call = *call;
    l->call.stop = &l->stop;
    l->call.timeout_s = CALL_S;
    l->client = http_new();
    pthread_mutex_init(&l->lock, NULL);
    pthread_cond_init(&l->changed, NULL);
    if (pthread_create(&l->thread, NULL, look_for_ever, l))
        return why(reterr, ERR_NOMEM, "cannot start a thread: %s", strerror(errno));
    *ret = l;
    return ERR_OK;
}

struct lookout *lookout_stop(struct lookout *l)
{
    if (!l)
        return NULL;
    pthread_mutex_lock(&l->lock);
    atomic_store(&l->stop, true);
    pthread_cond_broadcast(&l->changed);
    http_wake(l->client);
    pthread_mutex_unlock(&l->lock);
    pthread_join(l->thread, NULL);
    http_free(l->client);
    pthread_mutex_destroy(&l->lock);
    mem_free(l);
    return NULL;
}
