#include "agent/metrics/collector.h"

#include "agent/metrics/host.h"
#include "agent/metrics/page_fetch.h"
#include "agent/metrics/schedule.h"
#include "agent/metrics/sender.h"
#include "agent/metrics/waiter.h"
#include "api/agent/metrics.h"
#include "common/log.h"
#include "common/rng.h"

enum {
    DESCRIBE_MS = 1000,
    FAILED_DELAY_MS = 1000,
    QUICK_SAMPLES_MAX = 1000, /* larger readings are too costly to repeat every few seconds */
};

struct descriptions {
    unsigned n;
    struct measured_process all[];
};

/* One run of a process. */
struct target {
    struct list node;
    struct measured_process process;
    struct schedule schedule;
    struct baseline page, host;
    err_t page_error;
    bool was_truncated, is_listed;
};

struct collector {
    struct loop *loop;
    struct loop_timer describe;
    struct process *const *processes;
    const unsigned *processes_n;
    struct sender *sender;
    pthread_t thread;
    struct waiter waiter;
    struct descriptions *newest; /* under the lock; NULL once the thread has taken it */
    /* Of the thread. */
    struct list targets;
    struct map by_id;
    int64_t phase_ms;
};

static void free_descriptions(struct descriptions *d)
{
    for (unsigned i = 0; d && i < d->n; i++)
        measured_process_done(&d->all[i]);
    mem_free(d);
}

static void describe_processes(struct loop_timer *t)
{
    struct collector *c = container_of(t, struct collector, describe);
    struct descriptions *d = mem_zero(sizeof(*d) + *c->processes_n * sizeof(d->all[0]));

    for (unsigned i = 0; i < *c->processes_n; i++)
        d->n += process_describe_for_metrics(c->processes[i], &d->all[d->n]);
    pthread_mutex_lock(&c->waiter.lock);
    free_descriptions(c->newest);
    c->newest = d;
    pthread_cond_signal(&c->waiter.changed);
    pthread_mutex_unlock(&c->waiter.lock);
    loop_timer_in(c->loop, t, DESCRIBE_MS);
}

static void remove_target(struct collector *c, struct target *t)
{
    (void)map_remove(&c->by_id, t->process.id, strlen(t->process.id));
    list_remove(&t->node);
    baseline_done(&t->page);
    baseline_done(&t->host);
    measured_process_done(&t->process);
    mem_free(t);
}

/* Takes over `p`. */
static void update_target(struct collector *c, struct measured_process *p)
{
    struct target *t = map_get_str(&c->by_id, str_of(p->id));

    if (t && t->process.pid != p->pid) { /* its counters have started again */
        remove_target(c, t);
        t = NULL;
    }
    if (!t || t->process.level != p->level) {
        if (!t) {
            t = mem_new(struct target);
            list_push(&c->targets, &t->node);
            (void)map_set(&c->by_id, p->id, strlen(p->id), t);
        }
        t->schedule.quick_until_ms = clock_mono_ms() + SCHEDULE_QUICK_FOR_MS;
    }
    measured_process_done(&t->process);
    t->process = *p;
    t->is_listed = true;
    *p = (struct measured_process){ 0 };
}

static void update_targets(struct collector *c, struct descriptions *d)
{
    for (unsigned i = 0; i < d->n; i++)
        update_target(c, &d->all[i]);
    list_each_item (t, &c->targets, struct target, node) {
        if (t->is_listed)
            t->is_listed = false;
        else
            remove_target(c, t);
    }
}

static void read_page(struct collector *c, struct target *t, int64_t minute, struct encoder *to)
{
    struct reading page = { 0 };
    struct why reason = { "" };
    err_t e = page_fetch(t->process.dir, t->process.pid, &c->waiter.stop, &page, &reason);

    if (e && e != t->page_error && e != ERR_NOT_FOUND && e != ERR_CLOSED)
        log_event(LOG_WARN, "metrics_unreadable", "id=%s reason=\"%s\"", t->process.id, reason.text);
    t->page_error = e;
    if (e)
        return;
    if (page.is_truncated && !t->was_truncated)
        log_event(LOG_WARN, "metrics_truncated", "id=%s reason=\"too many topics, groups or partitions\"",
                  t->process.id);
    t->was_truncated = page.is_truncated;
    to->has_page = true;
    baseline_advance(&t->page, &page, minute, encoder_add, to);
}

static void read_target(struct collector *c, struct target *t)
{
    int64_t now_ms = clock_mono_ms(), minute = (now_ms + sender_offset_ms(c->sender)) / METRICS_MINUTE_MS;
    struct encoder e = { .process = t->process.id, .level = t->process.level,
                         .is_broker = t->process.is_broker, .at_ms = now_ms };
    struct reading host = { .at_ms = now_ms };

    encoder_begin(&e);
    if (t->process.is_broker)
        host_measure(&t->process, &host);
    read_page(c, t, minute, &e);
    baseline_advance(&t->host, &host, minute, encoder_add, &e);
    sender_add(c->sender, &e);
    t->schedule.read_ms = now_ms;
    t->schedule.phase_ms = c->phase_ms + (t->page_error == ERR_TIMEOUT ? FAILED_DELAY_MS : 0);
    if (e.total_n > QUICK_SAMPLES_MAX || t->page_error == ERR_TIMEOUT)
        t->schedule.quick_until_ms = 0;
}

/* Returns the target that is due first, or NULL. */
static struct target *find_next(struct collector *c, int64_t *ret_due_ms)
{
    int64_t offset_ms = sender_offset_ms(c->sender);
    struct target *next = NULL;

    *ret_due_ms = clock_mono_ms() + METRICS_MINUTE_MS;
    list_each (node, &c->targets) {
        struct target *t = list_item(node, struct target, node);
        int64_t due_ms = schedule_next_ms(&t->schedule, offset_ms);

        if (due_ms < *ret_due_ms) {
            *ret_due_ms = due_ms;
            next = t;
        }
    }
    return next;
}

static void *read_until_stopped(void *ctx)
{
    struct collector *c = ctx;

    while (!atomic_load(&c->waiter.stop)) {
        struct descriptions *d;
        int64_t due_ms;
        struct target *next = find_next(c, &due_ms);

        if (next && due_ms <= clock_mono_ms())
            read_target(c, next);
        pthread_mutex_lock(&c->waiter.lock);
        if (!c->newest)
            waiter_wait(&c->waiter, due_ms);
        d = c->newest;
        c->newest = NULL;
        pthread_mutex_unlock(&c->waiter.lock);
        if (d)
            update_targets(c, d);
        free_descriptions(d);
    }
    list_each (node, &c->targets)
        remove_target(c, list_item(node, struct target, node));
    map_done(&c->by_id);
    return NULL;
}

struct collector *collector_start(struct loop *loop, struct link *link, struct process *const *processes,
                                  const unsigned *processes_n)
{
    struct collector *c = mem_new(struct collector);
    uint32_t random;

    rng_system(&random, sizeof(random));
    *c = (struct collector){
        .loop = loop, .describe.fire = describe_processes, .processes = processes,
        .processes_n = processes_n, .sender = sender_start(link), .waiter = WAITER_INIT,
        .phase_ms = METRICS_READ_FROM_MS + random % (METRICS_READ_UNTIL_MS - METRICS_READ_FROM_MS),
    };
    list_init(&c->targets);
    if (!c->sender || pthread_create(&c->thread, NULL, read_until_stopped, c)) {
        log_event(LOG_ERROR, "metrics_not_collected", "reason=\"cannot start a thread\"");
        sender_stop(c->sender);
        mem_free(c);
        return NULL;
    }
    loop_timer_in(loop, &c->describe, DESCRIBE_MS);
    return c;
}

struct collector *collector_stop(struct collector *c)
{
    if (!c)
        return NULL;
    loop_timer_clear(c->loop, &c->describe);
    pthread_mutex_lock(&c->waiter.lock);
    atomic_store(&c->waiter.stop, true);
    pthread_cond_signal(&c->waiter.changed);
    pthread_mutex_unlock(&c->waiter.lock);
    pthread_join(c->thread, NULL);
    sender_stop(c->sender);
    free_descriptions(c->newest);
    mem_free(c);
    return NULL;
}
