#include "broker/server/housekeeping.h"

#include <pthread.h>

#include "broker/log/files/preload.h"
#include "broker/server/broker.h"
#include "broker/server/directories_failure.h"
#include "broker/config/tiering_config.h"
#include "broker/config/topic_config.h"
#include "common/clock.h"
#include "common/log.h"

enum {
    SPACE_LOOK_MS = 1000,
    AGAIN_MS = 1000,
    SPACE_LOOK_BYTES = 4 * 1024 * 1024, /* well below the floor that is kept free */
    EVICTION_MS = 200,
    EVICTION_LISTING_MS = 1000,
    EVICTION_URGENT_MS = 1500, /* allows for two listings */
};

/* A directory's replicas that retention has to read something of first. */
struct cold {
    struct preload_wait absent;
    struct housekeeping *h;
};

struct housekeeping {
    struct broker *b;
    struct cold *cold; /* by directory; NULL before the first round */
    uint32_t round;    /* of retention */
    bool again;        /* it waits for a file: the next one comes soon */
    const struct house_hooks *hooks;
    struct loop_timer checkpoint, space, retention, expiry, eviction;
    bool is_express, has_excess, awaits_trash;
    int64_t next_listing_ms, urgent_ms;
    int64_t space_looked_ms;
    size_t appended; /* since the last look */
    bool refusing, unopened;
    pthread_t thread;
    pthread_mutex_t lock; /* guards what follows */
    pthread_cond_t wanted;
    bool want_checkpoint, want_sweep, want_purge, want_stop;
};

/* Tried again every few seconds: a full disk is told of when it fills and when it has room again. */
static void note_checkpoint(struct broker_dir *d, err_t e)
{
    if (e == d->refused)
        return;
    d->refused = e;
    log_event(e ? LOG_ERROR : LOG_INFO, e ? "checkpoint_failed" : "checkpoint_written_again",
              "dir=%s error=%s", log_dir_path(d->dir), err_name(e));
}

static void checkpoint_all(struct broker *b)
{
    for (unsigned i = 0; i < b->dirs_n; i++) {
        err_t e;

        if (__atomic_load_n(&b->dirs[i].offline, __ATOMIC_RELAXED))
            continue;
        e = log_dir_checkpoint(b->dirs[i].dir);
        note_checkpoint(&b->dirs[i], e);
        if (e == ERR_IO)
            __atomic_store_n(&b->dirs[i].suspect, true, __ATOMIC_RELAXED);
    }
}

/* `is_urgent` disregards the deletion delay. */
static void sweep_all(struct broker *b, bool is_urgent)
{
    for (unsigned i = 0; i < b->dirs_n; i++)
        while (log_dir_sweep(b->dirs[i].dir, is_urgent ? INT64_MAX : clock_mono_ms()))
            ;
}

static void *background(void *arg)
{
    struct housekeeping *h = arg;
    bool checkpoint, sweep, purge, stop = false;

    while (!stop) {
        pthread_mutex_lock(&h->lock);
        while (!h->want_checkpoint && !h->want_sweep && !h->want_purge && !h->want_stop)
            pthread_cond_wait(&h->wanted, &h->lock);
        checkpoint = h->want_checkpoint;
        sweep = h->want_sweep;
        purge = h->want_purge;
        stop = h->want_stop;
        h->want_checkpoint = h->want_sweep = h->want_purge = false;
        pthread_mutex_unlock(&h->lock);
        if (checkpoint)
            checkpoint_all(h->b);
        if (sweep || purge)
            sweep_all(h->b, purge);
    }
    return NULL;
}

static void want(struct housekeeping *h, bool *flag)
{
    pthread_mutex_lock(&h->lock);
    *flag = true;
    pthread_cond_signal(&h->wanted);
    pthread_mutex_unlock(&h->lock);
}

void house_checkpoint(struct housekeeping *h)
{
    want(h, &h->want_checkpoint);
}

void house_sweep(struct housekeeping *h)
{
    want(h, &h->want_sweep);
}

/* What the background thread found is looked at with the next checkpoint. */
static void checkpoint_due(struct loop_timer *t)
{
    struct housekeeping *h = container_of(t, struct housekeeping, checkpoint);

    directories_check(h->b);
    house_checkpoint(h);
}

static void schedule_eviction(struct housekeeping *h)
{
    if (h->is_express && !h->eviction.slot)
        loop_timer_in(h->b->loop, &h->eviction, EVICTION_MS);
}

static void eviction_due(struct loop_timer *t)
{
    struct housekeeping *h = container_of(t, struct housekeeping, eviction);
    int64_t now_ms = loop_now_ms(h->b->loop);
    struct eviction_round round = { .may_list = !h->has_excess || now_ms >= h->next_listing_ms,
                                    .is_urgent = h->has_excess && now_ms >= h->urgent_ms };

    if (!h->has_excess)
        h->urgent_ms = now_ms + EVICTION_URGENT_MS;
    if (round.may_list)
        h->next_listing_ms = now_ms + EVICTION_LISTING_MS;
    h->has_excess = h->hooks->evict(h->b, round);
    if (!h->has_excess && !h->awaits_trash)
        return;
    /* Another thread moves the files to the trash, possibly after a long flush. */
    h->awaits_trash = h->has_excess || h->hooks->is_evicting(h->b);
    want(h, &h->want_purge);
    if (h->awaits_trash)
        schedule_eviction(h);
}

static void look_at_space(struct housekeeping *h)
{
    bool refusing = false;

    h->space_looked_ms = loop_now_ms(h->b->loop);
    h->appended = 0;
    schedule_eviction(h);
    for (unsigned i = 0; i < h->b->dirs_n; i++) {
        struct log_dir *d = h->b->dirs[i].dir;
        int64_t free_bytes = -1;

        (void)log_dir_space_check(d, &free_bytes, NULL);
        if (!log_dir_no_space(d))
            continue;
        refusing = true;
        if (!h->refusing)
            log_event(LOG_WARN, "produce_refused",
                      "reason=\"free space of the volume\" dir=\"%s\" free_bytes=%lld min_free_bytes=%lld",
                      log_dir_path(d), (long long)free_bytes, (long long)log_dir_get_space_floor(d));
    }
    if (h->refusing && !refusing)
        log_event(LOG_INFO, "produce_resumed", "reason=\"free space of the volume\"");
    h->refusing = refusing;
    if (!refusing)
        return;
    house_sweep(h); /* what went into the trash since makes room */
    loop_timer_in(h->b->loop, &h->space, SPACE_LOOK_MS);
}

static void space_due(struct loop_timer *t)
{
    struct housekeeping *h = container_of(t, struct housekeeping, space);
    bool unopened = h->unopened;

    look_at_space(h);
    if (!unopened)
        return;
    h->unopened = false;
    h->hooks->open_again(h->b);
}

void house_appended(struct housekeeping *h, size_t n)
{
    if (!h->checkpoint.slot)
        loop_timer_in(h->b->loop, &h->checkpoint,
                      config_int(h->b->config, "replica.high.watermark.checkpoint.interval.ms"));
    if (n)
        schedule_eviction(h);
    h->appended += n;
    if (h->appended >= SPACE_LOOK_BYTES ||
        loop_now_ms(h->b->loop) - h->space_looked_ms >= SPACE_LOOK_MS)
        look_at_space(h);
}

void house_refused(struct housekeeping *h, err_t e)
{
    if (e == ERR_NO_SPACE && !h->space.slot)
        look_at_space(h);
    if (e == ERR_NO_SPACE && !h->space.slot)
        loop_timer_in(h->b->loop, &h->space, SPACE_LOOK_MS);
}

void house_unopened(struct housekeeping *h)
{
    h->unopened = true;
    if (!h->space.slot)
        loop_timer_in(h->b->loop, &h->space, SPACE_LOOK_MS);
}

void house_name_free(struct housekeeping *h)
{
    if (h->unopened)
        loop_timer_in(h->b->loop, &h->space, 0);
}

static void retain(struct housekeeping *h, struct partition *p, int64_t now)
{
    int64_t freed = 0, start = log_start_offset(p->log);
    err_t e = log_retain(p->log, now, partition_high_watermark(p), &freed);

    p->retained = h->round;
    h->again |= e == ERR_BUSY;
    if (e && e != ERR_BUSY)
        log_event(LOG_ERROR, "retention_failed", "log=%s error=%s", log_path(p->log), err_name(e));
    directories_suspect(h->b, p, e);
    if (log_start_offset(p->log) != start)
        partition_touched(p);
    h->hooks->note_retention(p);
    if (freed) {
        house_checkpoint(h);
        house_sweep(h);
    }
}

/* False: it is being read in, and its directory's `absent` hears of it. */
static bool is_in_memory(struct housekeeping *h, const struct partition *p, int64_t now)
{
    struct cold *c = h->cold;
    err_t e;

    while (c < h->cold + h->b->dirs_n - 1 && h->b->dirs[c - h->cold].dir != p->dir)
        c++;
    if (c->absent.job)
        return false;
    c->absent.misses = 0;
    do {
        preload_look(&c->absent);
        e = log_retain_look(p->log, now);
    } while (!preload_looked(h->b->preload, &c->absent, &e));
    return !c->absent.job;
}

/* Those that this round has not reached yet. */
static void retain_all(struct housekeeping *h)
{
    int64_t now = age_now_ms(&h->b->age);
    struct replicas_walk at = { 0 };
    struct partition *p;

    while ((p = replicas_next(&h->b->replicas, &at)))
        if (p->log && p->retained != h->round && is_in_memory(h, p, now))
            retain(h, p, now);
}

void house_retain(struct housekeeping *h, struct partition *p)
{
    int64_t now = age_now_ms(&h->b->age);

    if (!h->cold) /* the first round has not begun */
        return;
    p->retained = h->round - 1;
    if (is_in_memory(h, p, now))
        retain(h, p, now);
}

static void cold_loaded(struct preload_wait *w)
{
    retain_all(container_of(w, struct cold, absent)->h);
}

/* Retention and roll by time. */
static void retention_due(struct loop_timer *t)
{
    struct housekeeping *h = container_of(t, struct housekeeping, retention);
    int64_t interval_ms = config_int(h->b->config, "log.retention.check.interval.ms");

    if (!h->cold)
        h->cold = mem_zero(h->b->dirs_n * sizeof(*h->cold));
    for (unsigned i = 0; i < h->b->dirs_n; i++) {
        h->cold[i].absent.ready = cold_loaded;
        h->cold[i].h = h;
    }
    h->round++;
    h->again = false;
    retain_all(h);
    schedule_eviction(h);
    house_checkpoint(h);
    house_sweep(h);
    if (h->again && interval_ms > AGAIN_MS)
        interval_ms = AGAIN_MS;
    loop_timer_in(h->b->loop, t, interval_ms);
}

static void expiry_due(struct loop_timer *t)
{
    struct housekeeping *h = container_of(t, struct housekeeping, expiry);
    struct config_levels l = config_levels(h->b->config, h->b->image);
    int64_t now = age_now_ms(&h->b->age), age = broker_config_int(&l, "producer.id.expiration.ms");
    struct replicas_walk at = { 0 };
    struct partition *p;

    while ((p = replicas_next(&h->b->replicas, &at)))
        producer_state_expire(&p->producers, now, age);
    loop_timer_in(h->b->loop, t, config_int(h->b->config, "producer.id.expiration.check.interval.ms"));
}

struct housekeeping *house_new(struct broker *b, const struct house_hooks *hooks)
{
    struct housekeeping *h = mem_new(struct housekeeping);

    h->b = b;
    (void)age_now_ms(&b->age); /* a clock is believed from now on */
    h->hooks = hooks;
    h->checkpoint.fire = checkpoint_due;
    h->space.fire = space_due;
    h->retention.fire = retention_due;
    h->expiry.fire = expiry_due;
    h->eviction.fire = eviction_due;
    h->is_express = tiering_is_express(b->config);
    pthread_mutex_init(&h->lock, NULL);
    pthread_cond_init(&h->wanted, NULL);
    if (pthread_create(&h->thread, NULL, background, h)) {
        mem_free(h);
        return NULL;
    }
    loop_timer_in(b->loop, &h->retention, config_int(b->config, "log.initial.task.delay.ms"));
    loop_timer_in(b->loop, &h->expiry, config_int(b->config, "producer.id.expiration.check.interval.ms"));
    return h;
}

struct housekeeping *house_free(struct housekeeping *h)
{
    if (!h)
        return NULL;
    loop_timer_clear(h->b->loop, &h->checkpoint);
    loop_timer_clear(h->b->loop, &h->space);
    loop_timer_clear(h->b->loop, &h->retention);
    loop_timer_clear(h->b->loop, &h->expiry);
    loop_timer_clear(h->b->loop, &h->eviction);
    want(h, &h->want_stop);
    pthread_join(h->thread, NULL);
    for (unsigned i = 0; h->cold && i < h->b->dirs_n; i++)
        preload_forget(&h->cold[i].absent);
    mem_free(h->cold);
    pthread_cond_destroy(&h->wanted);
    pthread_mutex_destroy(&h->lock);
    mem_free(h);
    return NULL;
}
