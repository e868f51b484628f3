#include "broker/log/flusher.h"

#include <pthread.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "broker/log/log_internal.h"
#include "common/clock.h"
#include "common/invariant.h"

enum { PATIENT_MAX = 64 }; /* flushes at a time that nobody waits for: each keeps files open */
enum { EARLY_MAX = 32 };   /* the same of next_early: a flush that somebody waits for may be behind them */

enum job_kind { JOB_CHORES, JOB_URGENT, JOB_PATIENT, JOB_KINDS }; /* a task counts as chores */

struct flush_job {
    struct list node; /* of queued, running or over */
    struct log *log;  /* the loop's thread alone */
    struct log_flush *flush;
    struct chores *chores; /* or this one, */
    struct flusher_task *task; /* or this one: of no log */
    int64_t begun_ms; /* by a thread */
    bool patient;     /* nobody waits for it */
    bool early;       /* by next_early */
    uint64_t number;  /* in the order of arrival */
    err_t result;
};

struct flusher {
    struct loop *loop;
    struct loop_timer timer;
    struct loop_task start;     /* at the end of the turn */
    struct loop_watch done;     /* an eventfd: a posted task could not be taken back */
    struct list logs;           /* struct log, flusher_logs: all that have this flusher */
    struct list dirty, urgent;  /* struct log, flusher_node */
    struct list deferred;       /* the same: urgent, but the flushes under way use all their descriptors */
    struct file_cache *cache;   /* NULL: none */
    unsigned files[JOB_KINDS];  /* the descriptors of flushes, until they have ended */
    unsigned rolling;           /* logs with log_set_rolling */
    uint64_t jobs;
    flusher_ended_fn ended;
    void *arg;
    int64_t age_ms;
    int patient_n;              /* patient jobs, until they have ended */
    int early_n;                /* the same of early ones */
    pthread_t threads[FLUSHER_THREADS];
    int threads_n;

    pthread_mutex_t lock;       /* guards what follows */
    pthread_cond_t wanted, changed;
    struct list queued[JOB_KINDS], running, over;
    int idle;
    int flushes, chores;        /* running, */
    bool busy;                  /* and one of them is patient: one at a time */
    bool stop;
};

/* --- the threads --- */

static bool may_run(const struct flusher *f, const struct flush_job *j)
{
    return !j->flush ? f->chores < FLUSHER_CHORES
                     : f->flushes < FLUSHER_FLUSHES && !(j->patient && f->busy);
}

static enum job_kind kind_of(const struct flush_job *j)
{
    return !j->flush ? JOB_CHORES : j->patient ? JOB_PATIENT : JOB_URGENT;
}

static struct flush_job *first_runnable(struct flusher *f, enum job_kind kind)
{
    struct flush_job *j = list_item(f->queued[kind].next, struct flush_job, node);

    return !list_empty(&f->queued[kind]) && may_run(f, j) ? j : NULL;
}

static bool has_queued(const struct flusher *f)
{
    return !list_empty(&f->queued[JOB_CHORES]) || !list_empty(&f->queued[JOB_URGENT]) ||
           !list_empty(&f->queued[JOB_PATIENT]);
}

/* Who is waited for comes first. */
static struct flush_job *take(struct flusher *f)
{
    struct flush_job *chores = first_runnable(f, JOB_CHORES), *urgent = first_runnable(f, JOB_URGENT);

    if (chores && (!urgent || chores->number < urgent->number))
        return chores;
    return urgent ? urgent : first_runnable(f, JOB_PATIENT);
}

static err_t work(struct flush_job *j)
{
    if (j->task)
        j->task->run(j->task);
    return j->chores ? chores_run(j->chores) : j->flush ? log_flush_run(j->flush) : ERR_OK;
}

/* With the lock held, which it gives back meanwhile. */
static void run(struct flusher *f, struct flush_job *j)
{
    list_remove(&j->node);
    list_push(&f->running, &j->node);
    f->busy |= j->patient;
    *(j->flush ? &f->flushes : &f->chores) += 1;
    j->begun_ms = clock_mono_ms();
    pthread_mutex_unlock(&f->lock);
    j->result = work(j);
    pthread_mutex_lock(&f->lock);
    f->busy &= !j->patient;
    *(j->flush ? &f->flushes : &f->chores) -= 1;
    list_remove(&j->node);
    list_push(&f->over, &j->node);
    pthread_cond_broadcast(&f->changed);
    (void)eventfd_write(f->done.fd, 1);
}

static void *flush_thread(void *arg)
{
    struct flusher *f = arg;

    pthread_mutex_lock(&f->lock);
    for (;;) {
        struct flush_job *j = take(f);

        if (j) {
            run(f, j);
            continue;
        }
        if (f->stop)
            break;
        f->idle++;
        pthread_cond_wait(&f->wanted, &f->lock);
        f->idle--;
    }
    pthread_mutex_unlock(&f->lock);
    return NULL;
}

/* One more when all are at work; patient jobs share one. */
static void want_thread(struct flusher *f, bool patient)
{
    bool idle;

    pthread_mutex_lock(&f->lock);
    idle = f->idle && !has_queued(f);
    pthread_mutex_unlock(&f->lock);
    if (idle || f->threads_n >= (patient ? 1 : FLUSHER_THREADS))
        return;
    if (!pthread_create(&f->threads[f->threads_n], NULL, flush_thread, f))
        f->threads_n++;
}

static void hand_over(struct flusher *f, struct flush_job *j)
{
    want_thread(f, j->patient);
    pthread_mutex_lock(&f->lock);
    list_push(&f->queued[kind_of(j)], &j->node);
    if (f->threads_n)
        pthread_cond_signal(&f->wanted);
    else
        run(f, j);
    pthread_mutex_unlock(&f->lock);
}

/* --- which log --- */

static bool is_urgent(const struct log *l)
{
    if (chores_wait(l) && !l->chores_refused)
        return true;
    if (l->flush_refused || l->chores_refused)
        return false;
    return l->eager || l->flush_continues || log_settled_offset(l) < l->end;
}

static bool has_files_for(const struct flusher *f, enum job_kind kind)
{
    return f->files[kind] < file_cache_flush_share(f->cache);
}

/* The log that is flushed early so that the cache can close its file, or NULL. */
static struct log *next_early(const struct flusher *f)
{
    struct log *l = list_item(f->dirty.next, struct log, flusher_node);

    if (list_empty(&f->dirty) || !file_cache_wants_flushes(f->cache) || f->early_n >= EARLY_MAX ||
        !has_files_for(f, JOB_URGENT))
        return NULL;
    return l->flush_refused || l->chores_refused ? NULL : l;
}

/* If fewer than PATIENT_MAX flushes fit in a tick, ticks come sooner. */
static int64_t compute_tick_ms(const struct flusher *f)
{
    int64_t share = file_cache_flush_share(f->cache);
    int64_t ms = share < PATIENT_MAX ? FLUSHER_TICK_MS * share / PATIENT_MAX : FLUSHER_TICK_MS;

    return f->age_ms < ms ? f->age_ms : ms;
}

static void arm(struct flusher *f)
{
    if (!list_empty(&f->urgent) || (!list_empty(&f->deferred) && has_files_for(f, JOB_URGENT)) ||
        next_early(f))
        loop_defer(f->loop, &f->start);
    if (!list_empty(&f->dirty) && !f->timer.slot && f->patient_n < PATIENT_MAX)
        loop_timer_in(f->loop, &f->timer, compute_tick_ms(f));
}

static void unlist_log(struct log *l)
{
    list_remove(&l->flusher_node);
    l->flush_deferred = false;
}

void log_flusher_note(struct log *l)
{
    struct flusher *f = l->flusher;

    if (!f || l->broken || (f->age_ms == INT64_MAX && !is_urgent(l) && !chores_wait(l) && !l->flush_refused))
        return;
    if (l->flush_deferred && !chores_wait(l)) /* it keeps its place */
        return;
    if (list_empty(&l->flusher_node))
        l->dirty_since_ms = loop_now_ms(f->loop);
    else if (!is_urgent(l))
        return;
    unlist_log(l);
    list_push(is_urgent(l) ? &f->urgent : &f->dirty, &l->flusher_node);
    arm(f);
}

static void end_job(struct flusher *f, struct flush_job *j)
{
    struct log *l = j->log;
    err_t e;

    if (j->flush) {
        f->files[kind_of(j)] -= log_flush_files(j->flush);
        l->flush_refused = j->result == ERR_NOMEM;
    }
    e = j->chores ? chores_end(l, j->chores, j->result) : log_flush_end(l, j->flush, j->result);
    list_remove(&j->node);
    f->patient_n -= j->patient;
    f->early_n -= j->early;
    mem_free(j);
    if (e == ERR_NOMEM)
        (void)file_cache_shed(f->cache, NULL);
    if (err_is_shortage(e) && !l->broken)
        e = ERR_OK; /* tried again */
    if (!e && (l->end != l->recovery_point || chores_wait(l) || l->flush_continues || l->flush_refused))
        log_flusher_note(l);
    if (f->ended)
        f->ended(f->arg, l, e);
}

static struct flush_job *next_over(struct flusher *f)
{
    struct flush_job *j = NULL;

    pthread_mutex_lock(&f->lock);
    if (!list_empty(&f->over)) {
        j = list_item(f->over.next, struct flush_job, node);
        list_remove(&j->node);
    }
    pthread_mutex_unlock(&f->lock);
    return j;
}

static void end_task(struct flush_job *j)
{
    struct flusher_task *t = j->task;

    mem_free(j);
    t->done(t);
}

static void end_all(struct flusher *f)
{
    struct flush_job *j;

    while ((j = next_over(f)))
        if (j->task)
            end_task(j);
        else
            end_job(f, j);
    arm(f);
}

static void done_ready(struct loop_watch *w, uint32_t events)
{
    eventfd_t count;

    (void)events;
    (void)eventfd_read(w->fd, &count);
    end_all(container_of(w, struct flusher, done));
}

static void begin_job(struct flusher *f, struct flush_job job)
{
    struct flush_job *j = mem_new(struct flush_job);

    *j = job;
    list_init(&j->node);
    j->number = f->jobs++;
    f->patient_n += j->patient;
    f->early_n += j->early;
    if (j->flush)
        f->files[kind_of(j)] += log_flush_files(j->flush);
    hand_over(f, j);
}

void flusher_do(struct flusher *f, struct flusher_task *t)
{
    begin_job(f, (struct flush_job){ .task = t });
}

/* Chores come first. One with something under way is noted again when that has ended. */
static void begin(struct flusher *f, struct log *l, bool early)
{
    bool patient = !early && !is_urgent(l);
    struct log_flush *flush;
    err_t e;

    unlist_log(l);
    if (chores_wait(l)) {
        begin_job(f, (struct flush_job){ .log = l, .chores = chores_begin(l) });
        return;
    }
    if (!patient && !has_files_for(f, JOB_URGENT)) {
        list_push(&f->deferred, &l->flusher_node);
        l->flush_deferred = true;
        return;
    }
    e = log_flush_begin(l, &flush);
    l->flush_refused = e == ERR_NOMEM;
    if (l->flush_refused) {
        (void)file_cache_shed(f->cache, NULL);
        log_flusher_note(l);
        return;
    }
    if (e && e != ERR_BUSY && f->ended)
        f->ended(f->arg, l, e);
    if (e || !flush)
        return;
    l->flushed_bytes = l->bytes;
    begin_job(f, (struct flush_job){ .log = l, .flush = flush, .patient = patient, .early = early });
}

static bool due(const struct flusher *f, const struct log *l, int64_t now_ms)
{
    int64_t age_ms = l->config.flush_ms < f->age_ms ? l->config.flush_ms : f->age_ms;

    return chores_wait(l) || l->flush_refused || l->bytes - l->flushed_bytes >= FLUSHER_BYTES ||
           l->bytes < l->flushed_bytes ||
           now_ms - l->dirty_since_ms >= age_ms;
}

static void tick(struct loop_timer *t)
{
    struct flusher *f = container_of(t, struct flusher, timer);
    int64_t now_ms = loop_now_ms(f->loop);

    list_each_item (l, &f->dirty, struct log, flusher_node) {
        if (f->patient_n == PATIENT_MAX || !has_files_for(f, JOB_PATIENT))
            break;
        if (due(f, l, now_ms))
            begin(f, l, false);
        if (l->flush_refused) /* it is at the end of this list again, and the others would fare no better */
            break;
    }
    arm(f);
}

static void begin_first(struct flusher *f, struct list *logs)
{
    struct log *l = list_item(logs->next, struct log, flusher_node);

    if (is_urgent(l)) {
        begin(f, l, false);
        return;
    }
    /* A flush that ended later in this turn has served the waiters. */
    unlist_log(l);
    log_flusher_note(l);
}

static void end_of_turn(struct loop_task *t)
{
    struct flusher *f = container_of(t, struct flusher, start);
    struct log *l;

    while (!list_empty(&f->deferred) && has_files_for(f, JOB_URGENT))
        begin_first(f, &f->deferred);
    while (!list_empty(&f->urgent))
        begin_first(f, &f->urgent);
    while ((l = next_early(f)))
        begin(f, l, true);
}

/* --- coming and going --- */

static struct flush_job *job_of(const struct list *jobs, const struct log *l)
{
    list_each(node, jobs)
        if (list_item(node, struct flush_job, node)->log == l)
            return list_item(node, struct flush_job, node);
    return NULL;
}

/* What is under way for `l` ends here and now, and what waits is done. */
static void settle(struct flusher *f, struct log *l)
{
    while (l->flushing || l->doing) {
        struct flush_job *j;

        pthread_mutex_lock(&f->lock);
        while (!(j = job_of(&f->over, l)))
            pthread_cond_wait(&f->changed, &f->lock);
        list_remove(&j->node);
        pthread_mutex_unlock(&f->lock);
        end_job(f, j);
    }
    if (!l->broken)
        (void)chores_do_all(l);
}

static void leave(struct log *l)
{
    unlist_log(l);
    log_set_rolling(l, false);
    list_remove(&l->flusher_logs);
    l->flusher = NULL;
    log_set_cache(l, NULL);
}

void log_abandon(struct log *l)
{
    INVARIANT(!l->flushing && !l->doing && !l->writing);
    leave(l);
}

void log_set_flusher(struct log *l, struct flusher *f)
{
    if (l->flusher == f)
        return;
    if (l->flusher) {
        settle(l->flusher, l);
        leave(l);
    }
    l->flusher = f;
    l->flushed_bytes = l->bytes;
    if (!f)
        l->held = INT64_MAX;
    for (uint32_t i = 0; !f && i < l->segments_n; i++)
        l->segments[i]->index.unmade = false; /* who flushes it makes them */
    if (f) {
        list_push(&f->logs, &l->flusher_logs);
        log_set_cache(l, f->cache);
    }
    if (f && segment_empty(log_active(l))) /* it may have no index files yet */
        log_active(l)->index.unmade = true;
    if (f && (l->end != l->recovery_point || chores_wait(l)))
        log_flusher_note(l);
}

void log_set_eager(struct log *l, bool eager)
{
    l->eager = eager;
    if (eager && l->end != l->recovery_point)
        log_flusher_note(l);
}

void log_flush_soon(struct log *l)
{
    if (l->end == l->recovery_point)
        return;
    l->flush_continues = true;
    log_flusher_note(l);
}

bool flusher_lags(struct flusher *f)
{
    int64_t since_ms = clock_mono_ms() - FLUSHER_LAG_MS;
    bool lags = false;

    pthread_mutex_lock(&f->lock);
    list_each(node, &f->running)
        lags |= list_item(node, struct flush_job, node)->begun_ms < since_ms;
    pthread_mutex_unlock(&f->lock);
    return lags;
}

bool log_may_begin_roll(const struct log *l)
{
    return l->flusher->rolling < file_cache_flush_share(l->cache);
}

void log_set_rolling(struct log *l, bool rolling)
{
    if (!l->flusher)
        return;
    l->flusher->rolling = l->flusher->rolling - l->rolling + rolling;
    l->rolling = rolling;
}

bool log_device_lags(const struct log *l)
{
    return l->flusher && flusher_lags(l->flusher);
}

void flusher_set_cache(struct flusher *f, struct file_cache *cache)
{
    INVARIANT(list_empty(&f->logs));
    f->cache = cache;
}

void flusher_set_age(struct flusher *f, int64_t age_ms)
{
    f->age_ms = age_ms;
}

err_t flusher_new(struct loop *loop, flusher_ended_fn ended, void *arg, struct flusher **ret)
{
    struct flusher *f = mem_new(struct flusher);

    f->loop = loop;
    f->ended = ended;
    f->arg = arg;
    f->age_ms = FLUSHER_AGE_MS;
    f->timer.fire = tick;
    f->start.run = end_of_turn;
    f->done = (struct loop_watch){ eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK), EPOLLIN, done_ready };
    if (f->done.fd < 0 || loop_watch(loop, &f->done)) {
        (void)fs_close(fs_posix(), f->done.fd);
        mem_free(f);
        return ERR_BUSY;
    }
    list_init(&f->dirty);
    list_init(&f->urgent);
    list_init(&f->logs);
    list_init(&f->deferred);
    for (int kind = 0; kind < JOB_KINDS; kind++)
        list_init(&f->queued[kind]);
    list_init(&f->running);
    list_init(&f->over);
    pthread_mutex_init(&f->lock, NULL);
    pthread_cond_init(&f->wanted, NULL);
    pthread_cond_init(&f->changed, NULL);
    *ret = f;
    return ERR_OK;
}

static void stop_threads(struct flusher *f)
{
    pthread_mutex_lock(&f->lock);
    f->stop = true;
    pthread_cond_broadcast(&f->wanted);
    pthread_mutex_unlock(&f->lock);
    while (f->threads_n)
        pthread_join(f->threads[--f->threads_n], NULL);
}

struct flusher *flusher_free(struct flusher *f)
{
    if (!f)
        return NULL;
    while (!list_empty(&f->logs))
        log_set_flusher(list_item(f->logs.next, struct log, flusher_logs), NULL);
    stop_threads(f);
    end_all(f); /* tasks */
    INVARIANT(!has_queued(f) && list_empty(&f->running) && list_empty(&f->over));
    loop_unwatch(f->loop, &f->done);
    close(f->done.fd);
    loop_timer_clear(f->loop, &f->timer);
    loop_undefer(f->loop, &f->start);
    pthread_cond_destroy(&f->wanted);
    pthread_cond_destroy(&f->changed);
    pthread_mutex_destroy(&f->lock);
    mem_free(f);
    return NULL;
}
