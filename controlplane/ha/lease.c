#include "controlplane/ha/lease.h"

#include <poll.h>
#include <pthread.h>
#include <time.h>

#include "common/clock.h"
#include "controlplane/ha/restart.h"

enum { RENEWALS_PER_PERIOD = 6, MARGIN_MS = 100, NAP_MS = 50, REVOKE_MS = 1000 };

struct lease {
    struct etcd *etcd;
    int64_t period_ms;
    lease_check_fn check;
    void *ctx;
    pthread_t thread;
    atomic_bool stop;
    pthread_mutex_t lock; /* guards the rest */
    int64_t id, pinned;
    int64_t until_ms;
    struct why failure;
};

/* Unlike the monotonic clock, this one counts the time for which the machine was suspended. */
static int64_t read_clock_ms(void)
{
    struct timespec now;

    clock_gettime(CLOCK_BOOTTIME, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

int64_t lease_get(struct lease *l)
{
    int64_t id;

    pthread_mutex_lock(&l->lock);
    id = read_clock_ms() < l->until_ms ? l->id : 0;
    pthread_mutex_unlock(&l->lock);
    return id;
}

struct why lease_explain(struct lease *l)
{
    struct why failure;

    pthread_mutex_lock(&l->lock);
    failure = l->failure;
    pthread_mutex_unlock(&l->lock);
    return failure;
}

void lease_pin(struct lease *l, int64_t id)
{
    pthread_mutex_lock(&l->lock);
    l->pinned = id;
    pthread_mutex_unlock(&l->lock);
}

static void check_pin(struct lease *l)
{
    struct why reason;
    bool is_lost;

    pthread_mutex_lock(&l->lock);
    is_lost = l->pinned && (l->pinned != l->id || read_clock_ms() >= l->until_ms);
    (void)why(&reason, ERR_OK, "the leader's lease has ended%s%.300s", *l->failure.text ? ": " : "",
              l->failure.text);
    pthread_mutex_unlock(&l->lock);
    if (is_lost)
        restart_now(reason.text);
}

/* Only this thread writes `id` and `until_ms`, so it can read them without the lock. */
static err_t renew_or_grant(struct lease *l)
{
    int64_t sent_ms = read_clock_ms(), left_ms = l->until_ms - sent_ms, id = l->id;
    int64_t deadline_ms = clock_mono_ms() + (left_ms > 0 ? left_ms : l->period_ms);
    struct why reason = { "" };
    err_t e = l->check(l->ctx, &reason);

    if (!e)
        e = id ? etcd_renew_lease(l->etcd, id, deadline_ms, &reason)
               : etcd_grant_lease(l->etcd, l->period_ms / 1000, deadline_ms, &id, &reason);
    pthread_mutex_lock(&l->lock);
    l->failure = reason;
    if (!e) {
        l->id = id;
        l->until_ms = sent_ms + l->period_ms - MARGIN_MS;
    } else if (e == ERR_NOT_FOUND) {
        l->id = 0;
    }
    pthread_mutex_unlock(&l->lock);
    return e;
}

static void *keep_alive(void *ctx)
{
    struct lease *l = ctx;
    int64_t due_ms = 0;

    while (!atomic_load(&l->stop)) {
        int64_t now_ms = read_clock_ms();

        if (now_ms < due_ms) {
            (void)poll(NULL, 0, NAP_MS);
        } else {
            err_t e = renew_or_grant(l);

            /* After a slow renewal, little of the period may be left. */
            due_ms = e == ERR_NOT_FOUND ? 0 : now_ms + l->period_ms / RENEWALS_PER_PERIOD;
        }
        check_pin(l);
    }
    return NULL;
}

err_t lease_start(const struct etcd_config *config, lease_check_fn check, void *ctx, struct lease **ret,
                  struct why *reterr)
{
    struct lease *l = mem_new(struct lease);

    l->etcd = etcd_new(config);
    l->check = check;
    l->ctx = ctx;
    l->period_ms = config->lease_s * 1000;
    etcd_stop_on(l->etcd, &l->stop);
    pthread_mutex_init(&l->lock, NULL);
    if (!pthread_create(&l->thread, NULL, keep_alive, l)) {
        *ret = l;
        return ERR_OK;
    }
    etcd_free(l->etcd);
    mem_free(l);
    return why(reterr, ERR_NOMEM, "cannot start the thread that renews the lease");
}

struct lease *lease_stop(struct lease *l)
{
    if (!l)
        return NULL;
    lease_pin(l, 0);
    atomic_store(&l->stop, true);
    pthread_join(l->thread, NULL);
    etcd_stop_on(l->etcd, NULL);
    if (lease_get(l))
        (void)etcd_revoke_lease(l->etcd, l->id, clock_mono_ms() + REVOKE_MS, NULL);
    etcd_free(l->etcd);
    pthread_mutex_destroy(&l->lock);
    mem_free(l);
    return NULL;
}
