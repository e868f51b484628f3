#include "broker/backup/download.h"

#include "broker/metadata/topic_name.h"
#include "broker/point/point_workers.h"
#include "broker/txn/txn.h"

enum { COPY_THREADS = 3 }; /* a copy holds a whole object in memory */

struct run {
    struct download *d;
    struct download_log **logs; /* those of `d`, then the readers of transactions */
    size_t logs_n;
    struct map by_partition; /* by the address of `stored` */
    err_t (*step)(const struct download *d, struct download_log *l);
    _Atomic(struct download_log *) failed; /* for a reason that is not specific to it */
};

static void fail_remaining(struct run *r, err_t e, const struct why *reason)
{
    for (size_t i = 0; i < r->logs_n; i++)
        if (!r->logs[i]->result)
            r->logs[i]->result = why(&r->logs[i]->why, e, "%s", reason->text);
}

/* Never fails, because every log needs a result of its own. */
static err_t step_log(void *ctx, size_t index, struct why *reterr)
{
    struct run *r = ctx;
    struct download_log *l = r->logs[index], *failed = atomic_load(&r->failed);

    (void)reterr;
    if (l->result)
        return ERR_OK;
    l->result = failed ? why(&l->why, failed->result, "%s", failed->why.text) : r->step(r->d, l);
    if (!failed && l->result && !tier_is_damage(l->result))
        atomic_store(&r->failed, l);
    return ERR_OK;
}

static void run_step(struct run *r, err_t (*step)(const struct download *d, struct download_log *l))
{
    size_t threads = r->logs_n && r->logs[0]->new_place.store ? COPY_THREADS : POINT_THREADS;

    r->step = step;
    (void)point_run_workers(threads, r->logs_n, step_log, r, NULL);
}

/* --- packs --- */

static err_t append_extent(void *ctx, struct point_partition *p, const struct pack_extent *x,
                           uint8_t *batches, struct why *reterr)
{
    struct run *r = ctx;
    uintptr_t key = (uintptr_t)p;
    struct download_log *l = map_get(&r->by_partition, &key, sizeof(key));

    if (l && !l->result)
        l->result = download_append_extent(l, x, batches);
    return download_check_cancelled(r->d, reterr);
}

static bool needs_source(const struct run *r, const struct point_source *source)
{
    for (size_t i = 0; i < r->logs_n; i++) {
        const struct download_log *l = r->logs[i];

        if (!l->result && l->stored && l->stored->source == source && l->next < l->position.end)
            return true;
    }
    return false;
}

static void append_packs(struct run *r)
{
    struct point_reader *reader = r->d->reader;
    struct why reason;
    err_t e = ERR_OK;

    for (uint32_t i = 0; !e && i < reader->point.packs_n; i++)
        if (needs_source(r, &reader->sources[i]))
            e = point_visit_extents(reader, &reader->sources[i], append_extent, r, &reason);
    if (e)
        fail_remaining(r, e, &reason);
}

/* --- transactions --- */

static bool add_log(struct run *r, struct download_log *l)
{
    uintptr_t key = (uintptr_t)l->stored;

    if (key && map_get(&r->by_partition, &key, sizeof(key)))
        return false;
    (void)map_set(&r->by_partition, &key, sizeof(key), l);
    r->logs[r->logs_n++] = l;
    return true;
}

/* A restored cluster's coordinators end the open transactions, unless their own state may be incomplete. */
static bool needs_outcomes(const struct download *d)
{
    for (const struct download_log *l = d->logs; l < d->logs + d->logs_n; l++)
        if ((d->is_live || l->accepts_loss) && l->position.stable < l->position.end)
            return true;
    return false;
}

static void add_transaction_readers(struct run *r, const struct topic_state *t, struct download_log *readers)
{
    for (int32_t i = 0; i < t->partitions_n; i++) {
        const struct point_partition *p = point_find_partition(r->d->reader, &t->id, i);

        readers[i] = (struct download_log){ .topic = t->name, .index = i, .stored = p,
                                            .position = p->position };
        if (!p->source)
            readers[i].result = point_explain_gap(r->d->reader, p, 0, &readers[i].why);
        (void)add_log(r, &readers[i]);
    }
}

static void collect_commits(struct run *r, struct download_log *l)
{
    struct download *d = r->d;
    const struct txn *t;

    if (l->result || l->skipped.n || l->next < l->position.end) {
        if (l->result)
            d->commits_damage = l->why;
        else if (l->stored)
            (void)point_explain_gap(d->reader, l->stored, l->next, &d->commits_damage);
        return;
    }
    for (size_t at = 0; (t = txns_next(l->txns, &at));)
        if (t->state == TXN_PREPARE_COMMIT)
            (void)map_set(&d->commits, &t->producer_id, sizeof(t->producer_id), d);
}

static void release_log(struct download_log *l)
{
    if (l->log)
        (void)log_dir_close_partition(l->dir, l->log, false);
    l->log = NULL;
    l->txns = txns_free(l->txns);
    producer_state_done(&l->producers);
    point_objects_done(&l->objects);
}

void download_run(struct download *d)
{
    const struct topic_state *t = image_topic(d->reader->image, str_of(TRANSACTIONS_TOPIC));
    size_t readers_n = t && needs_outcomes(d) ? (size_t)t->partitions_n : 0;
    OWNED_ARENA a = { 0 };
    struct download_log *readers = arena_array(&a, readers_n + 1, sizeof(*readers));
    struct run r = { .d = d, .logs = arena_array(&a, d->logs_n + readers_n + 1, sizeof(void *)) };

    for (size_t i = 0; i < d->logs_n; i++)
        (void)add_log(&r, &d->logs[i]);
    if (readers_n)
        add_transaction_readers(&r, t, readers);
    run_step(&r, download_begin_log);
    append_packs(&r);
    for (size_t i = 0; i < r.logs_n; i++)
        if (strcmp(r.logs[i]->topic, TRANSACTIONS_TOPIC) == 0)
            collect_commits(&r, r.logs[i]);
    run_step(&r, download_end_log);
    for (size_t i = 0; i < r.logs_n; i++)
        release_log(r.logs[i]);
    map_done(&r.by_partition);
    map_done(&d->commits);
}

void download_done(struct download *d)
{
    for (size_t i = 0; i < d->logs_n; i++)
        buf_done(&d->logs[i].skipped);
}
