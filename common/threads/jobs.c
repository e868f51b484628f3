#include "common/threads/jobs.h"

#include <pthread.h>
#include <stdio.h>
#include <time.h>

#include "common/invariant.h"
#include "common/rng.h"

enum {
    THREADS_MAX = 256,
    /* A thread reports its ended jobs before their costs and that of its next job exceed this. */
    REPORT_COST = 1024 * 1024,
    /* A smaller backlog is not worth waking another thread. */
    WAKE_COST = 256 * 1024,
    /* A job can take far longer than its cost says, for example when its device stalls. */
    WATCH_MS = 10,
    DELAY_ONE_IN = 8,
    DELAY_NS_MAX = 2 * 1000 * 1000,
};

struct jobs {
    struct loop *loop;
    const char *name;
    struct list submitted; /* in this turn; the loop's own */
    struct list reported;  /* `done` is about to be called; the loop's own */
    struct loop_task hand_over, report;
    struct loop_timer watch; /* armed while the threads have jobs */
    struct jobs_stats stats;
    pthread_t threads[THREADS_MAX];

    pthread_mutex_t lock; /* guards the rest, and the state and node of jobs in these lists */
    pthread_cond_t has_work, has_ended;
    struct list waiting, running, ended;
    size_t waiting_cost;
    unsigned limit, threads_n, named_n, sleeping_n, running_n;
    bool has_progress; /* a job has started since the last watch */
    bool is_report_posted, is_awaited, is_stopping, has_delays;
    struct rng rng;
};

static struct job *get_first(const struct list *jobs)
{
    return list_empty(jobs) ? NULL : list_item(jobs->next, struct job, node);
}

static void move_all(struct list *to, struct list *from)
{
    if (list_empty(from))
        return;
    from->next->prev = to->prev;
    to->prev->next = from->next;
    from->prev->next = to;
    to->prev = from->prev;
    list_init(from);
}

static void run_timed(struct job *j)
{
    int64_t began_ns = clock_mono_ns();

    j->run(j);
    j->run_ns = clock_mono_ns() - began_ns;
}

static void *serve_jobs(void *arg);

/* With the lock held. Returns whether the caller must signal `has_work` after it has unlocked. */
static bool add_worker(struct jobs *p)
{
    if (p->sleeping_n)
        return p->running_n < p->limit;
    if (p->threads_n >= p->limit || p->running_n < p->threads_n || p->is_stopping ||
        pthread_create(&p->threads[p->threads_n], NULL, serve_jobs, p))
        return false;
    __atomic_store_n(&p->threads_n, p->threads_n + 1, __ATOMIC_RELAXED);
    return false;
}

/* With the lock held. Returns whether the caller must post `report` after it has unlocked. */
static bool claim_report(struct jobs *p)
{
    if (p->is_report_posted || list_empty(&p->ended))
        return false;
    p->is_report_posted = true;
    return true;
}

/* Called with the lock held, which is released while the job runs. */
static void run_first(struct jobs *p, struct job *j, bool reports)
{
    struct timespec delay = { 0 };
    bool wakes;

    list_remove(&j->node);
    list_push(&p->running, &j->node);
    j->state = JOB_RUNNING;
    j->seen_ms = 0;
    p->waiting_cost -= j->cost;
    p->running_n++;
    p->has_progress = true;
    wakes = !list_empty(&p->waiting) && (p->waiting_cost + j->cost >= WAKE_COST || p->has_delays) &&
            add_worker(p);
    if (p->has_delays && !rng_below(&p->rng, DELAY_ONE_IN))
        delay.tv_nsec = (long)rng_below(&p->rng, DELAY_NS_MAX);
    pthread_mutex_unlock(&p->lock);
    if (reports)
        loop_post(p->loop, &p->report);
    if (wakes)
        pthread_cond_signal(&p->has_work);
    if (delay.tv_nsec)
        (void)nanosleep(&delay, NULL);
    run_timed(j);
    pthread_mutex_lock(&p->lock);
    p->running_n--;
    j->state = JOB_ENDED;
    list_remove(&j->node);
    list_push(&p->ended, &j->node);
    if (p->is_awaited)
        pthread_cond_signal(&p->has_ended);
}

static void *serve_jobs(void *arg)
{
    struct jobs *p = arg;
    size_t unreported_cost = 0;
    char name[16];

    pthread_mutex_lock(&p->lock);
    /* A confined process may not write to /proc, so a thread can only name itself. */
    (void)snprintf(name, sizeof(name), "%.11s-%u", p->name, p->named_n++ % THREADS_MAX);
    (void)pthread_setname_np(pthread_self(), name);
    while (!p->is_stopping) {
        struct job *j = p->running_n < p->limit ? get_first(&p->waiting) : NULL;

        if (j) {
            bool is_due = unreported_cost + j->cost > REPORT_COST;

            unreported_cost = (is_due ? 0 : unreported_cost) + j->cost;
            run_first(p, j, is_due && claim_report(p));
        } else if (claim_report(p)) {
            pthread_mutex_unlock(&p->lock);
            loop_post(p->loop, &p->report);
            pthread_mutex_lock(&p->lock);
        } else {
            unreported_cost = 0;
            p->sleeping_n++;
            pthread_cond_wait(&p->has_work, &p->lock);
            p->sleeping_n--;
        }
    }
    pthread_mutex_unlock(&p->lock);
    return NULL;
}

static void call_done(struct jobs *p, struct job *j)
{
    j->state = JOB_IDLE;
    p->stats.ended_n++;
    p->stats.busy_ns += j->run_ns;
    j->done(j);
}

static void complete_reported(struct jobs *p)
{
    struct job *j;

    while ((j = get_first(&p->reported))) {
        list_remove(&j->node);
        call_done(p, j);
    }
}

static void report_ended(struct loop_task *t)
{
    struct jobs *p = container_of(t, struct jobs, report);

    pthread_mutex_lock(&p->lock);
    move_all(&p->reported, &p->ended);
    p->is_report_posted = false;
    pthread_mutex_unlock(&p->lock);
    complete_reported(p);
}

/* With the lock held. */
static struct job *find_overdue(struct jobs *p)
{
    int64_t now_ms = loop_now_ms(p->loop);

    list_each_item (j, &p->running, struct job, node) {
        if (!j->seen_ms)
            j->seen_ms = now_ms;
        if (j->patience_ms && now_ms - j->seen_ms >= j->patience_ms)
            return j;
    }
    return NULL;
}

/* Releases the jobs that wait behind a slow one, or for its report. */
static void watch_threads(struct loop_timer *t)
{
    struct jobs *p = container_of(t, struct jobs, watch);
    bool is_stuck, wakes, is_busy;
    struct job *overdue;

    pthread_mutex_lock(&p->lock);
    overdue = find_overdue(p);
    move_all(&p->reported, &p->ended);
    is_stuck = !list_empty(&p->waiting) && !p->has_progress;
    wakes = is_stuck && add_worker(p);
    is_busy = p->running_n || !list_empty(&p->waiting);
    p->has_progress = false;
    pthread_mutex_unlock(&p->lock);
    if (wakes)
        pthread_cond_signal(&p->has_work);
    if (is_busy)
        loop_timer_in(p->loop, t, WATCH_MS);
    if (overdue)
        job_finish(overdue);
    complete_reported(p);
}

static void hand_over_jobs(struct loop_task *t)
{
    struct jobs *p = container_of(t, struct jobs, hand_over);
    bool wakes, has_threads;
    struct job *j;

    if (list_empty(&p->submitted))
        return;
    pthread_mutex_lock(&p->lock);
    while ((j = get_first(&p->submitted))) {
        list_remove(&j->node);
        list_push(&p->waiting, &j->node);
        j->state = JOB_WAITING;
        p->waiting_cost += j->cost;
    }
    wakes = (p->sleeping_n == p->threads_n || p->waiting_cost >= WAKE_COST) && add_worker(p);
    has_threads = p->threads_n > 0;
    pthread_mutex_unlock(&p->lock);
    if (wakes)
        pthread_cond_signal(&p->has_work);
    while (!has_threads && (j = get_first(&p->waiting)))
        job_finish(j);
    if (!p->watch.slot)
        loop_timer_in(p->loop, &p->watch, WATCH_MS);
}

void job_submit(struct jobs *p, struct job *j)
{
    INVARIANT(j->state == JOB_IDLE);
    j->pool = p;
    list_push(&p->submitted, &j->node);
    loop_defer(p->loop, &p->hand_over);
}

bool job_withdraw(struct job *j)
{
    struct jobs *p = j->pool;
    bool is_waiting;

    pthread_mutex_lock(&p->lock);
    if (j->state == JOB_WAITING)
        p->waiting_cost -= j->cost;
    is_waiting = j->state == JOB_WAITING || j->state == JOB_IDLE; /* the latter: in `submitted` */
    if (is_waiting) {
        list_remove(&j->node);
        j->state = JOB_IDLE;
    }
    pthread_mutex_unlock(&p->lock);
    return is_waiting;
}

void job_finish(struct job *j)
{
    struct jobs *p = j->pool;

    if (job_withdraw(j)) {
        run_timed(j);
    } else {
        pthread_mutex_lock(&p->lock);
        p->is_awaited = true;
        while (j->state == JOB_RUNNING)
            pthread_cond_wait(&p->has_ended, &p->lock);
        p->is_awaited = false;
        list_remove(&j->node);
        pthread_mutex_unlock(&p->lock);
    }
    call_done(p, j);
}

struct jobs *jobs_new(struct loop *loop, const char *name)
{
    struct jobs *p = mem_new(struct jobs);

    p->loop = loop;
    p->name = name;
    p->limit = 1;
    p->hand_over.run = hand_over_jobs;
    p->report.run = report_ended;
    p->watch.fire = watch_threads;
    list_init(&p->submitted);
    list_init(&p->reported);
    list_init(&p->waiting);
    list_init(&p->running);
    list_init(&p->ended);
    pthread_mutex_init(&p->lock, NULL);
    pthread_cond_init(&p->has_work, NULL);
    pthread_cond_init(&p->has_ended, NULL);
    return p;
}

struct jobs *jobs_free(struct jobs *p)
{
    struct job *j;

    if (!p)
        return NULL;
    pthread_mutex_lock(&p->lock);
    p->is_stopping = true;
    pthread_mutex_unlock(&p->lock);
    pthread_cond_broadcast(&p->has_work);
    for (unsigned i = 0; i < p->threads_n; i++)
        pthread_join(p->threads[i], NULL);
    while ((j = get_first(&p->ended)) || (j = get_first(&p->waiting)) || (j = get_first(&p->submitted)))
        job_finish(j);
    loop_unpost(p->loop, &p->report);
    loop_undefer(p->loop, &p->hand_over);
    loop_timer_clear(p->loop, &p->watch);
    pthread_cond_destroy(&p->has_ended);
    pthread_cond_destroy(&p->has_work);
    pthread_mutex_destroy(&p->lock);
    mem_free(p);
    return NULL;
}

void jobs_set_limit(struct jobs *p, unsigned n)
{
    INVARIANT(n > 0);
    pthread_mutex_lock(&p->lock);
    p->limit = n < THREADS_MAX ? n : THREADS_MAX;
    pthread_mutex_unlock(&p->lock);
}

void jobs_enable_delays(struct jobs *p)
{
    uint64_t seed;

    rng_system(&seed, sizeof(seed));
    pthread_mutex_lock(&p->lock);
    rng_seed(&p->rng, seed);
    p->has_delays = true;
    pthread_mutex_unlock(&p->lock);
}

struct jobs_stats jobs_get_stats(const struct jobs *p)
{
    struct jobs_stats stats = p->stats;

    stats.limit = p->limit; /* only the loop changes it */
    stats.threads_n = __atomic_load_n(&p->threads_n, __ATOMIC_RELAXED);
    return stats;
}
