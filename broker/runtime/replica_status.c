#include "broker/runtime/replica_status.h"

#include <jansson.h>
#include <stdlib.h>
#include <unistd.h>

#include "api/agent/replicas.h"
#include "broker/log/trust.h"
#include "broker/server/broker.h"
#include "broker/server/monitor_walk.h"
#include "broker/server/replica_events.h"
#include "broker/storage/scrubbing.h"
#include "broker/tiering/tiering.h"
#include "common/metrics/metrics.h"

enum { LIST_MAX = 100, DELAY_MS = 200, PROGRESS_MS = 1000 };

struct replica_status {
    struct broker *b;
    struct loop_timer timer;
    struct replica_events events;
    struct scrub_progress verification;
    struct flusher_task write;
    char *path, *text; /* while `write` is under way */
    err_t result;
};

/* PROBLEM_KINDS if there is none. */
static enum replica_problem find_problem(const struct partition *p)
{
    if (p->recovery_reason)
        return p->is_restoring ? PROBLEM_RESTORING : PROBLEM_RECOVERING;
    if (!partition_is_hosted(p))
        return PROBLEM_KINDS;
    if (!p->log)
        return p->damaged ? PROBLEM_DAMAGED : PROBLEM_OFFLINE;
    if (log_has_damage(p->log))
        return PROBLEM_DAMAGED;
    return log_differs_from_peers(p->log) || tiering_differs_from_store(p) ? PROBLEM_DIFFERS : PROBLEM_KINDS;
}

struct problem_list {
    json_t *examples;
    json_int_t count, counts[PROBLEM_KINDS];
};

/* An agent passes on only the first few, so the first example of each kind goes to the front. */
static void add_problems_of_kind(struct problem_list *l, enum replica_problem kind, int64_t n,
                                 const struct partition *p, const char *reason)
{
    json_t *example;
    bool is_first;

    if (!n)
        return;
    is_first = !l->counts[kind];
    l->counts[kind] += n;
    l->count += n;
    if (json_array_size(l->examples) == LIST_MAX && !is_first)
        return;
    example = json_pack("{ss si ss so*}", "topic", p ? p->topic->name : "", "partition", p ? p->index : -1,
                        "kind", replica_problem_name(kind), "reason",
                        reason ? json_sprintf("%.*s", REPLICA_REASON_MAX, reason) : NULL);
    json_array_insert_new(l->examples, is_first ? 0 : json_array_size(l->examples), example);
    if (json_array_size(l->examples) > LIST_MAX)
        json_array_remove(l->examples, LIST_MAX);
}

/* Returns whether there are any. */
static bool add_problems(json_t *status, const struct broker *b)
{
    struct replicas_walk walk = { 0 };
    struct problem_list l = { .examples = json_array() };
    json_t *by_kind = json_object();
    const struct partition *p;
    struct why loss = { "" };

    while ((p = replicas_next(&b->replicas, &walk))) {
        enum replica_problem kind = find_problem(p);

        add_problems_of_kind(&l, kind, kind != PROBLEM_KINDS, p, p->recovery_reason);
        add_problems_of_kind(&l, PROBLEM_OBJECTS, tiering_count_lost_objects(p, &loss), p, loss.text);
    }
    add_problems_of_kind(&l, PROBLEM_OBJECTS, tiering_count_lost_backups(b, &loss), NULL, loss.text);
    for (int i = 0; i < PROBLEM_KINDS; i++)
        json_object_set_new(by_kind, replica_problem_name(i), json_integer(l.counts[i]));
    json_object_set_new(status, "problems", l.examples);
    json_object_set_new(status, "problemCount", json_integer(l.count));
    json_object_set_new(status, "problemCounts", by_kind);
    return l.count > 0;
}

static json_t *encode_progress(const struct scrub_progress *p)
{
    const struct { const char *name; int64_t value; } numbers[] = {
        { "startedMs", p->started_ms }, { "finishedMs", p->finished_ms }, { "bytesDone", p->bytes_done },
        { "bytesTotal", p->bytes_total }, { "bytesUncompared", p->bytes_uncompared }, { "passes", p->passes },
        { "verifications", p->verifications }, { "checkedBytes", p->checked_bytes },
        { "repairs", p->repairs },
        { "fetchedBytes", p->fetched_bytes },
    };
    json_t *o = json_pack("{sb sb}", "running", p->running, "verifying", p->verifying);

    for (size_t i = 0; i < ARRAY_LEN(numbers); i++)
        json_object_set_new(o, numbers[i].name, json_integer(numbers[i].value));
    return o;
}

static struct scrub_progress sum_verification(const struct replica_status *s)
{
    struct scrub_progress total = s->verification;

    tiering_add_verification(s->b, &total);
    return total;
}

static char *render_status(const struct replica_status *s, bool *ret_has_problems)
{
    struct scrub_progress verification = sum_verification(s);
    json_t *status = json_pack("{si si ss sI so so sI sO}", "version", 1, "pid", (int)getpid(), "incarnation",
                               uuid_print(&s->b->incarnation).text, "timeMs", (json_int_t)clock_wall_ms(),
                               "scrub", encode_progress(scrubbing_progress(s->b->scrubbing)), "verification",
                               encode_progress(&verification), "repairCount",
                               (json_int_t)s->events.repair_count, "events", s->events.latest);
    char *text;

    *ret_has_problems = add_problems(status, s->b);
    text = json_dumps(status, JSON_COMPACT);
    json_decref(status);
    return text;
}

static void remember_verification(struct replica_status *s)
{
    if (s->b->scrubbing && scrubbing_progress(s->b->scrubbing)->verifying)
        s->verification = *scrubbing_progress(s->b->scrubbing);
}

static void write_file(struct flusher_task *t)
{
    struct replica_status *s = container_of(t, struct replica_status, write);

    s->result = s->text ? fs_put(s->path, slice_make(s->text, strlen(s->text)), 0644) : ERR_NOMEM;
}

static void on_written(struct flusher_task *t)
{
    struct replica_status *s = container_of(t, struct replica_status, write);

    mem_free(s->path);
    free(s->text);
    s->path = s->text = NULL;
    if (s->result && !s->timer.slot)
        loop_timer_in(s->b->loop, &s->timer, PROGRESS_MS);
}

static void on_timer(struct loop_timer *t)
{
    struct replica_status *s = container_of(t, struct replica_status, timer);
    const struct broker_dir *dir = s->b->dirs;
    bool has_problems;

    if (!s->b->published && !s->events.count) { /* the logs are not open yet */
        loop_timer_in(s->b->loop, t, DELAY_MS);
        return;
    }
    while (dir < s->b->dirs + s->b->dirs_n - 1 && dir->offline)
        dir++;
    if (s->path || scrubbing_progress(s->b->scrubbing)->running || sum_verification(s).running)
        loop_timer_in(s->b->loop, t, s->path ? DELAY_MS : PROGRESS_MS);
    if (s->path || dir->offline)
        return;
    scrubbing_refresh_progress(s->b->scrubbing);
    s->path = mem_printf("%s/replica-status.json", log_dir_path(dir->dir));
    remember_verification(s);
    s->text = render_status(s, &has_problems);
    flusher_do(dir->flusher, &s->write);
    if (has_problems && !t->slot) /* a problem also ends when its replica is deleted or moved */
        loop_timer_in(s->b->loop, t, PROGRESS_MS);
}

static void schedule_update(struct replica_events *events)
{
    struct replica_status *s = container_of(events, struct replica_status, events);

    remember_verification(s);
    if (!s->timer.slot)
        loop_timer_in(s->b->loop, &s->timer, DELAY_MS);
}

static void put_problem_counts(const struct broker *b, struct metrics *m)
{
    uint64_t *counts = m->cursor.sums;
    struct monitor_walk walk = monitor_walk_resume(b, m);
    const struct partition *p;

    while ((p = monitor_next_partition(&walk))) {
        enum replica_problem kind = find_problem(p);

        if (kind != PROBLEM_KINDS)
            counts[kind]++;
    }
    metrics_family(m, "klamm_replicas_with_problems", "gauge", "Replicas with a known problem, by kind");
    for (int i = 0; i < PROBLEM_OBJECTS; i++)
        metrics_sample(m, &(struct metric_label){ "kind", str_of(replica_problem_name(i)) }, 1,
                       (double)counts[i]);
}

void replica_status_metrics(const struct broker *b, struct metrics *m)
{
    const struct scrub_progress *p = scrubbing_progress(b->scrubbing);

    put_problem_counts(b, m);
    metrics_single(m, "klamm_scrub_checked_bytes_total", "counter",
                   "Bytes read by the background scrub, which checks log segments for corruption",
                   (double)p->checked_bytes);
    metrics_single(m, "klamm_scrub_passes_total", "counter", "Completed scrub passes over all log segments",
                   (double)p->passes);
    metrics_single(m, "klamm_scrub_remaining_bytes", "gauge", "Bytes left to check in the current scrub pass",
                   p->running ? (double)(p->bytes_total - p->bytes_done) : 0);
    metrics_single(m, "klamm_scrub_repairs_total", "counter", "Log segments repaired by the scrub",
                   (double)p->repairs);
    metrics_single(m, "klamm_scrub_fetched_bytes_total", "counter",
                   "Bytes fetched from other replicas to repair log segments", (double)p->fetched_bytes);
}

struct replica_status *replica_status_new(struct broker *b)
{
    struct replica_status *s = mem_new(struct replica_status);

    s->b = b;
    s->timer.fire = on_timer;
    s->events = (struct replica_events){ .latest = json_array(), .note_change = schedule_update };
    b->replica_events = &s->events;
    s->write = (struct flusher_task){ .run = write_file, .done = on_written };
    loop_timer_in(b->loop, &s->timer, DELAY_MS);
    return s;
}

struct replica_status *replica_status_free(struct replica_status *s)
{
    if (!s)
        return NULL;
    loop_timer_clear(s->b->loop, &s->timer);
    s->b->replica_events = NULL;
    json_decref(s->events.latest);
    mem_free(s);
    return NULL;
}
