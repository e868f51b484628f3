/* What a partition's log and its files say of producers, read when somebody asks (producers.h). */
#include "broker/server/producers_internal.h"

#include "broker/log/aborted.h"
#include "broker/log/chores.h"
#include "broker/log/files/names.h"
#include "broker/log/files/preload.h"
#include "broker/log/files/scan.h"
#include "broker/log/files/segment.h"
#include "broker/log/trust.h"
#include "broker/replica/producer_snapshot.h"
#include "broker/replica/txn_marker.h"
#include "common/clock.h"
#include "common/invariant.h"
#include "common/list_take.h"
#include "common/log.h"

enum {
    SNAPSHOT_BYTES_MAX = 256 * 1024 * 1024,
    SCAN_BYTES = 64 * 1024 * 1024, /* of one read by who has nothing else to do, */
    STEP_BYTES = 1024 * 1024,      /* and by the loop's thread */
    TURN_MS = 4,
    EXPIRATION_MS = 24 * 3600 * 1000, /* the default of producer.id.expiration.ms */
    MARKERS_PASSED_MAX = 4,
    PAUSE_MS = 1,                  /* for everybody else */
    READINGS_MAX = 32,             /* in one directory at a time: each may have a descriptor */
};

/* None that the log has no batches behind: markers and sequences would be missing. */
static int64_t newest_below(const struct partition *p, const char *names, int64_t limit)
{
    int64_t best = -1, kept = log_kept_offset(p->log), offset;
    enum file_state state;
    enum file_kind kind;

    for (const char *s = names; *s; s += strlen(s) + 1)
        if (file_name_parse(s, &offset, &kind, &state) && kind == FILE_SNAPSHOT &&
            state == FILE_LIVE && offset > best && offset >= kept && offset < limit)
            best = offset;
    return best;
}

/* Offsets behind its own: klamm once wrote such snapshots, while a replica that had come back to a broker
 * was fetched anew. */
static bool is_ahead(const struct producer_state *s, int64_t offset)
{
    struct producer_view v;

    for (size_t at = 0; producer_state_next(s, &at, &v);)
        if (v.last_offset >= offset || v.txn_first_offset >= offset)
            return true;
    return false;
}

/* ERR_NOT_FOUND if no batch ends at `offset` any more. */
static err_t read_head_ending_at(struct partition *p, int64_t offset, struct head *ret)
{
    uint8_t bytes[HEAD_BYTES];
    struct log_span span;
    err_t e = log_read_kept(p->log, offset, 1, &span);

    if (!e && span.n)
        e = fs_pread(fs_posix(), span.fd, bytes, sizeof(bytes), span.position);
    if (!e && (!span.n || !head_parse(bytes, ret) || ret->last != offset))
        e = ERR_NOT_FOUND;
    log_span_done(&span);
    return !e || e == ERR_BUSY ? e : ERR_NOT_FOUND;
}

static bool knows_batch(const struct producer_state *s, const struct head *h, bool is_last)
{
    struct producer_view v;

    if (h->producer_id < 0 || !h->count)
        return true;
    if (!producer_state_find(s, h->producer_id, &v))
        return h->max_timestamp < clock_wall_ms() - EXPIRATION_MS;
    if (h->attributes & HEAD_ATTR_CONTROL)
        return !is_last || v.txn_first_offset < 0;
    return h->base_sequence < 0 || v.last_offset >= h->last || v.epoch != h->producer_epoch;
}

/* Markers carry no sequence, so this goes back to the last data batch. */
static err_t check_last_batches(struct partition *p, int64_t offset)
{
    struct head h = { .base = offset, .attributes = HEAD_ATTR_CONTROL };

    for (int i = 0; i < MARKERS_PASSED_MAX && (h.attributes & HEAD_ATTR_CONTROL); i++) {
        err_t e = read_head_ending_at(p, h.base - 1, &h);

        if (e)
            return e == ERR_BUSY ? e : ERR_OK;
        if (!knows_batch(&p->producers, &h, !i))
            return ERR_CORRUPT;
    }
    return ERR_OK;
}

/* A snapshot has a checksum, but neither its offset nor its topic. An outdated or foreign one disagrees
 * with the last batch below it, or with the last batch that it names. */
static err_t check_against_log(struct partition *p, int64_t offset)
{
    struct producer_view v, newest = { .last_offset = -1 };
    struct head h;
    err_t e = check_last_batches(p, offset);

    if (e)
        return e;
    for (size_t at = 0; producer_state_next(&p->producers, &at, &v);)
        if (v.last_offset > newest.last_offset)
            newest = v;
    e = read_head_ending_at(p, newest.last_offset, &h);
    if (e)
        return e == ERR_BUSY ? e : ERR_OK;
    return h.producer_id == newest.id ? ERR_OK : ERR_CORRUPT;
}

static err_t load(struct partition *p, int64_t offset)
{
    struct path path = producers_snapshot_path(p, offset);
    OWNED_BUF file = { 0 };
    err_t e = fs_read_all(fs_posix(), path.text, SNAPSHOT_BYTES_MAX, &file);

    if (!e)
        e = producer_snapshot_decode(&p->producers, buf_slice(&file));
    if (!e)
        e = is_ahead(&p->producers, offset) ? ERR_CORRUPT : check_against_log(p, offset);
    if (e)
        producer_state_done(&p->producers);
    p->producers.next_offset = e ? 0 : offset;
    return e;
}

err_t producers_load_present(struct partition *p, int64_t offset)
{
    struct fs_miss miss;
    err_t e;

    if (!p->reader)
        return load(p, offset);
    fs_memory_only(&miss, 0);
    e = load(p, offset);
    fs_memory_end();
    fs_miss_done(&miss);
    return e;
}

/* Snapshots that were written after a replay share its errors. */
static int64_t find_trusted(const struct partition *p)
{
    int64_t trusted = log_recovered(p->log)->trusted, kept = log_kept_offset(p->log);

    if (p->has_replayed && p->replayed_from < trusted)
        trusted = p->replayed_from;
    return p->has_replayed && trusted < kept ? kept : trusted;
}

/* The newest snapshot that parses and that what lies beside it can be trusted with; none of
 * them: from the log's start. After a truncation it matters that it is the newest: compaction leaves
 * the last batch of a producer, which may be one that was cut off. */
static err_t load_newest(struct partition *p, const char *names)
{
    int64_t end = log_end_offset(p->log);
    int64_t trusted = p->producers_files ? end : find_trusted(p);
    int64_t offset = (trusted < end ? trusted : end) + 1;

    while ((offset = newest_below(p, names, offset)) >= 0) {
        err_t e = load(p, offset);

        if (!e || e == ERR_BUSY || e == ERR_NOMEM)
            return e;
        log_event(LOG_WARN, "producer_snapshot_ignored", "log=%s offset=%lld", log_path(p->log),
                  (long long)offset);
    }
    p->producers.next_offset = log_kept_offset(p->log);
    return ERR_OK;
}

static err_t scan_batch(struct partition *p, struct scan *scan, const struct head *h)
{
    const uint8_t *bytes = NULL;
    err_t e = ERR_OK;
    size_t n = 0;

    if (head_is_marker(h))
        e = scan_bytes(scan, scan->pos, (size_t)h->size, &bytes, &n);
    return e ? e : producers_apply_head(p, h, n == (size_t)h->size ? bytes : NULL);
}

static err_t scan_span(struct partition *p, const struct log_span *s)
{
    uint8_t buf[SCAN_STACK_BYTES];
    struct scan scan;
    struct head h;
    err_t e;

    scan_init(&scan, fs_posix(), s->fd, s->position, s->position + (int64_t)s->n, buf, sizeof(buf));
    while (!(e = scan_next(&scan, &h))) {
        if (h.last >= p->producers.next_offset)
            e = scan_batch(p, &scan, &h);
        if (e)
            return e;
        scan_skip(&scan, &h);
    }
    return e == ERR_AGAIN ? ERR_OK : e;
}

/* Up to `bytes` more, but one batch at least; ERR_AGAIN when that is not all. Retention may have been
 * faster. */
static err_t read_some(struct partition *p, size_t bytes)
{
    int64_t kept = log_kept_offset(p->log);
    struct log_span span;
    err_t e;

    if (p->producers.next_offset < kept)
        p->producers.next_offset = kept;
    if (p->producers.next_offset >= log_end_offset(p->log))
        return ERR_OK;
    e = log_read_kept(p->log, p->producers.next_offset, bytes, &span);
    if (e || !span.n)
        return e; /* only compacted offsets are left */
    /* A segment has ended early, and may have lost markers. The scrub waits for this reading. */
    if (span.ref->base > p->producers.next_offset)
        (void)log_require_scrub(p->log, p->producers.next_offset, span.ref->base);
    e = scan_span(p, &span);
    log_span_done(&span);
    return e ? e : ERR_AGAIN;
}

/* A snapshot vouches for the indexes of aborted transactions below it. What is above the one that was read
 * is about to be made anew: if that is cut short, the next start must begin no later. The flush that lets a
 * start trust more makes the names last first. */
static err_t drop_newer(const struct partition *p)
{
    return chore_prune(p->log, p->producers.next_offset);
}

/* `names`: of the log's files; NULL: not listed yet. To be freed. */
static err_t begin(struct partition *p, char **names)
{
    err_t e = *names ? ERR_OK : fs_list(log_path(p->log), names);

    if (e)
        return e;
    producer_state_done(&p->producers);
    e = load_newest(p, *names);
    if (!e)
        e = drop_newer(p);
    if (e)
        return e;
    if (!p->has_replayed || p->producers.next_offset < p->replayed_from)
        p->replayed_from = p->producers.next_offset;
    p->has_replayed = true;
    return log_forget_aborted(p->log, p->producers.next_offset);
}

static err_t end(struct partition *p, err_t e)
{
    if (e == ERR_CORRUPT || e == ERR_OUT_OF_RANGE)
        (void)log_suspect(p->log, p->producers.next_offset);
    if (e)
        producer_state_done(&p->producers);
    else
        p->producers_ready = p->producers_files = true;
    return e == ERR_OUT_OF_RANGE ? ERR_CORRUPT : e;
}

/* --- while the loop goes on --- */

/* The readings of one directory, so that a slow device delays no others. */
struct reading_queue {
    struct list node;
    const struct log_dir *dir;
    unsigned admitted;
    struct list waiting; /* producers_reading.node */
};

struct producers_reader {
    struct loop *loop;
    struct preload *preload;
    struct list all; /* producers_reading.node: those that are admitted */
    struct list queues;
    struct loop_timer timer;
};

struct producers_reading {
    struct list node;           /* empty: it is over, with `error`, which nobody has heard yet */
    struct producers_reader *reader;
    struct reading_queue *admitted_by; /* NULL: it waits, or is over */
    struct partition *p;
    struct preload_wait absent; /* what it reads next */
    struct list waits;          /* producers_wait.node */
    char *names;                /* of the log's files, as begin() wants them */
    bool begun;
    err_t error;
};

static void loaded(struct preload_wait *w);

static struct producers_reading *reading_new(struct partition *p)
{
    struct producers_reading *r = mem_new(struct producers_reading);

    r->reader = p->reader;
    r->p = p;
    r->absent.ready = loaded;
    r->absent.least = PRELOAD_BYTES_MAX;
    list_init(&r->node);
    list_init(&r->waits);
    return r;
}

static struct reading_queue *find_queue(struct producers_reader *all, const struct log_dir *dir)
{
    struct reading_queue *q;

    list_each(node, &all->queues)
        if (list_item(node, struct reading_queue, node)->dir == dir)
            return list_item(node, struct reading_queue, node);
    q = mem_new(struct reading_queue);
    q->dir = dir;
    list_init(&q->waiting);
    list_push(&all->queues, &q->node);
    return q;
}

static void admit_reading(struct reading_queue *q, struct producers_reading *r)
{
    q->admitted++;
    r->admitted_by = q;
    list_remove(&r->node);
    list_push(&r->reader->all, &r->node);
    if (!r->absent.job)
        loaded(&r->absent);
}

/* Its place goes to the next one that waits. */
static void unlist_reading(struct producers_reading *r)
{
    struct reading_queue *q = r->admitted_by;

    list_remove(&r->node);
    r->admitted_by = NULL;
    if (!q)
        return;
    q->admitted--;
    if (!list_empty(&q->waiting))
        admit_reading(q, list_item(q->waiting.next, struct producers_reading, node));
}

static void reading_free(struct producers_reading *r)
{
    preload_forget(&r->absent);
    unlist_reading(r);
    r->p->reading = NULL;
    mem_free(r->names);
    mem_free(r);
}

static err_t step(struct producers_reading *r)
{
    err_t e;

    do {
        preload_look(&r->absent);
        e = r->begun ? ERR_OK : begin(r->p, &r->names);
        r->begun |= !e;
        if (!e)
            e = read_some(r->p, STEP_BYTES);
    } while (!preload_looked(r->reader->preload, &r->absent, &e));
    return e;
}

/* ERR_BUSY: there is more to do, or to wait for. */
static err_t read_until(struct producers_reading *r, int64_t until_ms)
{
    err_t e;

    if (r->p->producers_ready) /* it came with another log */
        return ERR_OK;
    while ((e = step(r)) == ERR_AGAIN)
        if (clock_mono_ms() >= until_ms)
            return ERR_BUSY;
    return e == ERR_BUSY ? e : end(r->p, e);
}

/* Whoever hears of it may ask again at once, and be the one who is told of an error. */
static void finish(struct producers_reading *r, err_t e)
{
    struct list waits;

    list_take(&r->waits, &waits);
    unlist_reading(r);
    r->error = e;
    if (!e)
        reading_free(r);
    while (!list_empty(&waits)) {
        struct producers_wait *w = list_item(waits.next, struct producers_wait, node);

        list_remove(&w->node);
        w->known(w);
    }
}

/* The one that has had no turn for longest, of those that need not wait. */
static struct producers_reading *next_reading(struct producers_reader *all)
{
    list_each_item (r, &all->all, struct producers_reading, node)
        if (!r->absent.job)
            return r;
    return NULL;
}

static void go_on(struct loop_timer *t)
{
    struct producers_reader *all = container_of(t, struct producers_reader, timer);
    int64_t until_ms = clock_mono_ms() + TURN_MS;
    struct producers_reading *r;

    while ((r = next_reading(all)) && clock_mono_ms() < until_ms) {
        err_t e = read_until(r, until_ms);

        list_remove(&r->node);
        list_push(&all->all, &r->node);
        if (e != ERR_BUSY)
            finish(r, e);
    }
    if (r)
        loop_timer_in(all->loop, t, PAUSE_MS);
}

static void loaded(struct preload_wait *w)
{
    struct producers_reader *all = container_of(w, struct producers_reading, absent)->reader;

    if (!all->timer.slot)
        loop_timer_in(all->loop, &all->timer, 0);
}

/* Most logs are read at once: they are short, or their snapshot is new. */
static err_t ask(struct partition *p)
{
    struct producers_reading *r = p->reading;
    struct reading_queue *q;
    err_t e;

    if (r && list_empty(&r->node)) {
        e = r->error;
        reading_free(r);
        return e;
    }
    if (r)
        return ERR_BUSY;
    r = p->reading = reading_new(p);
    q = find_queue(p->reader, p->dir);
    if (q->admitted >= READINGS_MAX) {
        list_push(&q->waiting, &r->node);
        return ERR_BUSY;
    }
    e = read_until(r, clock_mono_ms() + 1);
    if (e != ERR_BUSY) {
        reading_free(r);
        return e;
    }
    admit_reading(q, r);
    return ERR_BUSY;
}

err_t producers_ready(struct partition *p)
{
    OWNED_MEM char *names = NULL;
    err_t e;

    if (p->producers_ready)
        return ERR_OK;
    if (p->reader)
        return ask(p);
    e = begin(p, &names);
    if (!e)
        while ((e = read_some(p, SCAN_BYTES)) == ERR_AGAIN)
            ;
    return end(p, e);
}

void producers_await(struct partition *p, struct producers_wait *w)
{
    INVARIANT(p->reading && !list_empty(&p->reading->node));
    if (list_empty(&w->node))
        list_push(&p->reading->waits, &w->node);
}

void producers_moved(struct partition *p)
{
    if (!p->reading)
        return;
    p->reading->begun = false;
    mem_free(p->reading->names);
    p->reading->names = NULL;
}

void producers_forget(struct partition *p)
{
    if (!p->reading)
        return;
    finish(p->reading, ERR_CLOSED);
    if (p->reading)
        reading_free(p->reading);
}

struct producers_reader *producers_reader_new(struct loop *loop, struct preload *preload)
{
    struct producers_reader *all = mem_new(struct producers_reader);

    all->loop = loop;
    all->preload = preload;
    all->timer.fire = go_on;
    list_init(&all->all);
    list_init(&all->queues);
    return all;
}

struct producers_reader *producers_reader_free(struct producers_reader *all)
{
    if (!all)
        return NULL;
    INVARIANT(list_empty(&all->all));
    list_each(node, &all->queues)
        mem_free(list_item(node, struct reading_queue, node));
    loop_timer_clear(all->loop, &all->timer);
    mem_free(all);
    return NULL;
}
