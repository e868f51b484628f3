#include "broker/storage/cleaning.h"

#include <pthread.h>
#include <stdlib.h>
#include <time.h>

#include "broker/log/clean/clean.h"
#include "broker/log/files/preload.h"
#include "broker/log/trust.h"
#include "broker/replica/producer_state.h"
#include "broker/server/broker.h"
#include "broker/storage/cleaned.h"
#include "broker/server/directories_failure.h"
#include "broker/server/flushing.h"
#include "broker/server/housekeeping.h"
#include "broker/server/producers.h"
#include "broker/tiering/tiering.h"
#include "broker/storage/scrubbing.h"
#include "broker/config/topic_config.h"
#include "common/clock.h"
#include "common/log.h"

enum { FIRST_LOOK_MS = 2000, PACE_SLICE_MS = 50, GIVE_WAY_MS = 50, SCRUB_POLL_MS = 100 };

struct cleaning {
    struct broker *b;
    struct loop_timer look;
    struct loop_task ended;    /* posted by the thread */
    struct preload_wait absent; /* what a look lacks */
    struct partition *p;       /* that is being cleaned; NULL: none, or its log is closed */
    struct cleaned_log *subject;
    struct clean *running;     /* the thread's job, until its end was heard of */
    struct clean_result result; /* while */
    bool settles;              /* the log's files follow it */
    bool busy, stop;           /* stop: atomic, log_clean_run looks at it */
    bool awaits_scrub;         /* of the log that is to be cleaned next */
    int64_t begun_ms;
    double bytes_per_second;   /* of the job under way */
    const struct log_dir *dir; /* where it lies */
    double debt_ms;            /* the thread's: how long it has yet to sleep */
    pthread_t thread;
    pthread_mutex_t lock;      /* guards what follows */
    pthread_cond_t wanted;
    struct clean *job;
    err_t answer;
    const struct log_dir *write_dir; /* whose checkpoint is to be written */
    bool quit;
};

/* --- the thread --- */

/* What was read and written is paid for with sleep, in slices that a stop ends. Who else uses the disk comes
 * first: while a flush lags, GIVE_WAY_MS are slept for each megabyte. */
static void pace(void *ctx, size_t bytes)
{
    struct cleaning *c = ctx;
    struct timespec slice = { .tv_nsec = PACE_SLICE_MS * 1000000 };

    if (c->bytes_per_second > 0)
        c->debt_ms += (double)bytes * 1000 / c->bytes_per_second;
    if (flushing_lags(c->b, c->dir))
        c->debt_ms += (double)bytes * GIVE_WAY_MS / (1024 * 1024);
    while (c->debt_ms >= PACE_SLICE_MS && !__atomic_load_n(&c->stop, __ATOMIC_RELAXED)) {
        (void)nanosleep(&slice, NULL);
        c->debt_ms -= PACE_SLICE_MS;
    }
}

static void do_one(struct cleaning *c, struct clean *job, const struct log_dir *d)
{
    err_t e = job ? log_clean_run(job) : ERR_OK;

    if (d)
        (void)cleaned_write(c->b->cleaned, d, true);
    pthread_mutex_lock(&c->lock);
    c->answer = e;
    c->job = NULL;
    c->write_dir = NULL;
    pthread_mutex_unlock(&c->lock);
    loop_post(c->b->loop, &c->ended);
}

static void *clean_all(void *arg)
{
    struct cleaning *c = arg;

    for (;;) {
        struct clean *job;
        const struct log_dir *d;

        pthread_mutex_lock(&c->lock);
        while (!c->job && !c->write_dir && !c->quit)
            pthread_cond_wait(&c->wanted, &c->lock);
        job = c->job;
        d = c->write_dir;
        pthread_mutex_unlock(&c->lock);
        if (!job && !d)
            return NULL;
        do_one(c, job, d);
    }
}

static void hand_over(struct cleaning *c, struct clean *job, const struct log_dir *d)
{
    c->busy = true;
    c->running = job;
    pthread_mutex_lock(&c->lock);
    c->job = job;
    c->write_dir = d;
    pthread_cond_signal(&c->wanted);
    pthread_mutex_unlock(&c->lock);
}

/* --- which log --- */

static err_t look_at_times(struct cleaning *c, struct partition *p, int64_t first_dirty, int64_t stable)
{
    err_t e;

    do {
        preload_look(&c->absent);
        e = log_check_outlines(p->log, 0, INT64_MAX);
        if (!e)
            e = log_clean_look(p->log, first_dirty, stable);
    } while (!preload_looked(c->b->preload, &c->absent, &e));
    return e;
}

/* What was missing is there: whatever else is comes with the next look. */
static void is_read_in(struct preload_wait *w)
{
    struct cleaning *c = container_of(w, struct cleaning, absent);

    if (!c->busy)
        loop_timer_in(c->b->loop, &c->look, 0);
}

struct candidate {
    struct partition *p;
    struct cleaned_log *kept;
    struct clean_state state;
    double ratio;
};

static bool look_at(struct cleaning *c, struct partition *p, int64_t now_ms, struct candidate *ret)
{
    int64_t stable;

    *ret = (struct candidate){ .p = p, .kept = cleaned_of(c->b->cleaned, p) };
    if (ret->kept->damaged || producers_last_stable(p, &stable))
        return false;
    stable = tiering_limit_compaction(p, stable);
    if (look_at_times(c, p, ret->kept->first_dirty, stable) == ERR_BUSY)
        return false;
    ret->state = log_clean_state(p->log, ret->kept->first_dirty, stable, now_ms);
    if (ret->kept->first_dirty >= 0)
        cleaned_up_to(c->b->cleaned, ret->kept, p->dir, ret->state.first_dirty);
    if (!log_clean_due(p->log, &ret->state))
        return false;
    ret->ratio = (double)ret->state.dirty_bytes /
                 (double)(ret->state.clean_bytes + ret->state.dirty_bytes);
    return true;
}

static bool dirtiest(struct cleaning *c, struct candidate *ret)
{
    int64_t now_ms = age_now_ms(&c->b->age);
    struct replicas_walk at = { 0 };
    struct candidate one;
    struct partition *p;
    bool any = false;

    while ((p = replicas_next(&c->b->replicas, &at))) {
        if (!p->log || p->move || !p->topic->config.compact || log_broken(p->log) ||
            scrubbing_is_rewriting(c->b->scrubbing, p) || log_has_damage(p->log) ||
            !look_at(c, p, now_ms, &one) || (any && one.ratio <= ret->ratio))
            continue;
        *ret = one;
        any = true;
    }
    return any;
}

/* Where a marker was the last, which began the producer's epoch, nobody knows whether that may be cut off. */
struct clean_producer *cleaning_producers(const struct partition *p, size_t *ret_n)
{
    struct clean_producer *all = mem_zero((producer_state_n(&p->producers) + 1) * sizeof(*all));
    struct producer_view v;

    *ret_n = 0;
    for (size_t at = 0; producer_state_next(&p->producers, &at, &v);)
        all[(*ret_n)++] = (struct clean_producer){
            .id = v.id, .last_offset = v.last_offset, .epoch = v.epoch,
            .unsure = v.last_offset < 0 || v.last_offset >= partition_high_watermark(p),
        };
    return all;
}

static double io_limit(const struct config_levels *l)
{
    double v = broker_config_double(l, "log.cleaner.io.max.bytes.per.second");

    return v < 1e15 ? v : 0; /* Kafka's default is no limit at all */
}

static err_t begin_present(struct cleaning *c, const struct candidate *best, const struct clean_options *o,
                           struct clean **ret)
{
    err_t e;

    do {
        preload_look(&c->absent);
        e = log_clean_begin(best->p->log, &best->state, o, ret);
    } while (!preload_looked(c->b->preload, &c->absent, &e));
    return e;
}

static bool begin(struct cleaning *c)
{
    struct config_levels l = config_levels(c->b->config, c->b->image);
    OWNED_MEM struct clean_producer *producers = NULL;
    struct clean_options o = {
        .now_ms = age_now_ms(&c->b->age), .pace = pace, .ctx = c, .stop = &c->stop
    };
    struct candidate best;
    struct clean *job;

    c->awaits_scrub = false;
    if (!dirtiest(c, &best))
        return false;
    /* Compaction rewrites the segments and their indexes, which would hide any damage for good. */
    c->awaits_scrub = log_require_scrub(best.p->log, 0, best.state.limit) != ERR_OK;
    if (c->awaits_scrub)
        return false;
    o.producers = producers = cleaning_producers(best.p, &o.producers_n);
    o.keys_hint = best.kept->keys;
    o.map_bytes_max = (uint64_t)broker_config_int(&l, "log.cleaner.dedupe.buffer.size");
    c->bytes_per_second = io_limit(&l);
    c->debt_ms = 0;
    c->dir = best.p->dir;
    if (begin_present(c, &best, &o, &job))
        return false;
    c->absent.misses = 0;
    c->p = best.p;
    c->subject = best.kept;
    c->begun_ms = loop_now_ms(c->b->loop);
    __atomic_store_n(&c->stop, false, __ATOMIC_RELAXED);
    hand_over(c, job, NULL);
    return true;
}

static void look(struct loop_timer *t)
{
    struct cleaning *c = container_of(t, struct cleaning, look);
    struct config_levels l = config_levels(c->b->config, c->b->image);

    if (!c->busy && !begin(c))
        loop_timer_in(c->b->loop, t,
                      c->awaits_scrub ? SCRUB_POLL_MS : broker_config_int(&l, "log.cleaner.backoff.ms"));
}

/* --- what came of it --- */

static void tell(const struct cleaning *c, err_t e, const struct clean_result *r)
{
    if (e)
        log_event(e == ERR_CORRUPT || e == ERR_IO ? LOG_ERROR : LOG_INFO, "log_not_cleaned",
                  "log=%s error=%s", c->p ? log_path(c->p->log) : "", err_name(e));
    else
        log_event(LOG_INFO, "log_cleaned",
                  "log=%s up_to=%lld keys=%llu read=%lld written=%lld freed=%lld ms=%lld",
                  log_path(c->p->log), (long long)r->first_dirty, (unsigned long long)r->keys,
                  (long long)r->read_bytes, (long long)r->written_bytes, (long long)r->freed_bytes,
                  (long long)(loop_now_ms(c->b->loop) - c->begun_ms));
}

static void next(struct cleaning *c)
{
    c->busy = c->settles = false;
    c->p = NULL;
    loop_timer_in(c->b->loop, &c->look, 0);
}

/* The files have followed: the checkpoint may say so. */
static void settled(struct cleaning *c)
{
    struct partition *p = c->p;

    tell(c, ERR_OK, &c->result);
    cleaned_up_to(c->b->cleaned, c->subject, p->dir, c->result.first_dirty);
    c->subject->keys = c->result.keys;
    house_sweep(c->b->house);
    c->settles = false;
    c->p = NULL;
    hand_over(c, NULL, p->dir);
}

static void take_result(struct cleaning *c, struct clean *job, err_t run)
{
    struct partition *p = c->p;
    err_t e = log_clean_end(p ? p->log : NULL, job, run, &c->result);

    if (!e) {
        c->settles = true;
        cleaning_flushed(c->b, p);
        return;
    }
    tell(c, e, &c->result);
    if (p && e == ERR_CORRUPT)
        c->subject->damaged = true; /* until the scrub has repaired it */
    if (p && e == ERR_IO)
        directories_suspect(c->b, p, e);
    next(c);
}

static void ended(struct loop_task *t)
{
    struct cleaning *c = container_of(t, struct cleaning, ended);
    struct clean *job = c->running;

    c->running = NULL;
    if (job)
        take_result(c, job, c->answer);
    else
        next(c);
}

void cleaning_flushed(struct broker *b, const struct partition *p)
{
    struct cleaning *c = b->cleaning;

    if (c && c->settles && c->p == p && log_clean_settled(p->log))
        settled(c);
}

bool cleaning_is_busy_with(const struct broker *b, const struct partition *p)
{
    return b->cleaning && b->cleaning->p == p;
}

void cleaning_forget(struct broker *b, struct partition *p)
{
    struct cleaning *c = b->cleaning;

    if (!c || c->p != p)
        return;
    c->p = NULL;
    __atomic_store_n(&c->stop, true, __ATOMIC_RELAXED);
    if (c->settles)
        next(c);
}

/* --- begin and end --- */

struct cleaning *cleaning_new(struct broker *b)
{
    struct cleaning *c = mem_new(struct cleaning);

    c->b = b;
    c->look.fire = look;
    c->ended.run = ended;
    c->absent.ready = is_read_in;
    pthread_mutex_init(&c->lock, NULL);
    pthread_cond_init(&c->wanted, NULL);
    if (pthread_create(&c->thread, NULL, clean_all, c)) {
        mem_free(c);
        return NULL;
    }
    if (config_bool(b->config, "log.cleaner.enable"))
        loop_timer_in(b->loop, &c->look, FIRST_LOOK_MS);
    return c;
}

struct cleaning *cleaning_free(struct cleaning *c)
{
    struct clean_result r;

    if (!c)
        return NULL;
    __atomic_store_n(&c->stop, true, __ATOMIC_RELAXED);
    pthread_mutex_lock(&c->lock);
    c->quit = true;
    pthread_cond_signal(&c->wanted);
    pthread_mutex_unlock(&c->lock);
    pthread_join(c->thread, NULL);
    if (c->running)
        (void)log_clean_end(NULL, c->running, ERR_CLOSED, &r);
    loop_timer_clear(c->b->loop, &c->look);
    loop_undefer(c->b->loop, &c->ended);
    preload_forget(&c->absent);
    pthread_cond_destroy(&c->wanted);
    pthread_mutex_destroy(&c->lock);
    mem_free(c);
    return NULL;
}
