#include "agent/report/leader_watch.h"

#include <poll.h>
#include <pthread.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "api/agent/leader.h"
#include "common/backoff.h"
#include "common/rng.h"

enum { PAUSE_MS_MIN = 100, PAUSE_MS_MAX = 5000, SLACK_S = 10 };

struct leader_watch {
    struct servers *servers;
    struct http_call call;
    const atomic_uint *identity;
    struct http_client *client;
    void (*moved)(void *ctx);
    void *ctx;
    pthread_t thread;
    atomic_bool stop;
    int stop_fd;
};

/* Returns whether the server is a standby that can be asked again. */
static bool ask_for_leader(struct leader_watch *w, const char *url, int64_t term)
{
    json_auto_t *body = json_pack("{s:I}", "term", (json_int_t)term);
    json_auto_t *answer = NULL;
    long status = 0;

    w->call.url = url;
    w->call.identity = atomic_load(w->identity);
    if (http_post(w->client, &w->call, body, &status, &answer, NULL))
        return false;
    if (servers_follow_leader(w->servers, answer))
        w->moved(w->ctx);
    return status == 200;
}

static void *watch_leader(void *ctx)
{
    struct leader_watch *w = ctx;
    int pause_ms = PAUSE_MS_MIN;
    unsigned turn;

    rng_system(&turn, sizeof(turn));
    while (!atomic_load(&w->stop)) {
        int64_t term = servers_get_term(w->servers);
        OWNED_MEM char *url = term ? servers_pick_listed(w->servers, turn, LEADER_PATH) : NULL;

        if (!url) {
            pause_ms = PAUSE_MS_MAX;
        } else if (ask_for_leader(w, url, term)) {
            pause_ms = PAUSE_MS_MIN;
        } else {
            turn++;
            pause_ms = (int)backoff_next_ms(pause_ms, PAUSE_MS_MIN, PAUSE_MS_MAX);
        }
        (void)poll(&(struct pollfd){ .fd = w->stop_fd, .events = POLLIN }, 1, pause_ms);
    }
    return NULL;
}

static struct leader_watch *free_watch(struct leader_watch *w)
{
    if (w->stop_fd >= 0)
        (void)close(w->stop_fd);
    http_free(w->client);
    mem_free(w);
    return NULL;
}

struct leader_watch *leader_watch_start(struct servers *servers, const struct http_call *call,
                                        const atomic_uint *identity, void (*moved)(void *ctx), void *ctx)
{
    struct leader_watch *w = mem_new(struct leader_watch);

    w->servers = servers;
    w->call = *call;
    w->identity = identity;
    w->call.stop = &w->stop;
    w->call.timeout_s = LEADER_WAIT_MS / 1000 + SLACK_S;
    w->client = http_new();
    w->moved = moved;
    w->ctx = ctx;
    w->stop_fd = eventfd(0, EFD_CLOEXEC);
    return w->stop_fd < 0 || pthread_create(&w->thread, NULL, watch_leader, w) ? free_watch(w) : w;
}

struct leader_watch *leader_watch_stop(struct leader_watch *w)
{
    if (!w)
        return NULL;
    atomic_store(&w->stop, true);
    (void)eventfd_write(w->stop_fd, 1);
    http_wake(w->client);
    pthread_join(w->thread, NULL);
    return free_watch(w);
}
