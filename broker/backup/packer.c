/* Collects the captured records that no object holds yet into packs, and stores them. */
#include "broker/backup/backup_internal.h"

#include "broker/log/aborted.h"
#include "broker/log/trust.h"
#include "common/clock.h"
#include "common/invariant.h"
#include "common/log.h"
#include "common/rng.h"

enum {
    PACK_BYTES = 16 << 20, /* of batches; a single batch can exceed it */
    PACK_EXTENTS = 512,    /* each keeps a file open */
    RUNNING_MAX = 4,
    TURN_NS = 1000 * 1000,
};

struct pack_job {
    struct job job;
    struct packer *p;
    struct point_place place;
    struct pack_ref ref;
    struct pack_extent extents[PACK_EXTENTS];
    struct log_span spans[PACK_EXTENTS];
    struct batch_order orders[PACK_EXTENTS];
    uint32_t extents_n;
    size_t batch_bytes;
    struct buf contents;
    int failed_extent; /* whose segment could not be read, or -1 */
    err_t result;
    struct why why;
};

struct packer {
    struct backup *k;
    struct loop_timer turn;
    struct preload_wait absent;
    enum cut_status status;
    struct pack_ref *chain;      /* the packs that are still needed, oldest first; then those of this round */
    size_t chain_n, stored_n;    /* all of them, and those of earlier rounds */
    struct buf positions_packed; /* the positions in the last pack */
    int64_t stored_number;       /* of the last round that has succeeded */
    bool is_chain_lost;
    /* This round. */
    int64_t number;
    struct pack_position *positions;
    size_t positions_n, at; /* `at` is being collected */
    int64_t offset;         /* its next record; -1: not begun */
    struct pack_job *filling;
    unsigned running_n;
    bool is_collected;
    err_t error;
    struct why why;
};

/* --- on a thread --- */

static err_t read_extent(struct pack_job *j, uint32_t i)
{
    const struct log_span *span = &j->spans[i];
    uint8_t *p = buf_reserve(&j->contents, span->n);
    err_t e = span->n ? fs_pread(fs_posix(), span->fd, p, span->n, span->position) : ERR_OK;

    if (!log_span_valid(span))
        return ERR_STALE;
    j->contents.n += span->n;
    if (e)
        return e == ERR_OUT_OF_RANGE ? ERR_CORRUPT : e;
    return remote_verify_batches(p, span->n, j->orders[i]) ? ERR_OK : ERR_CORRUPT;
}

static void store_pack(struct job *job)
{
    struct pack_job *j = container_of(job, struct pack_job, job);

    (void)buf_reserve(&j->contents, j->batch_bytes + 2 * (size_t)SECTION_TAG_BYTES);
    for (uint32_t i = 0; i < j->extents_n; i++) {
        err_t e = read_extent(j, i);

        if (e) {
            j->failed_extent = (int)i;
            j->result = why(&j->why, e, "cannot read a local segment: %s", err_text(e));
            return;
        }
    }
    j->result = point_store_pack(&j->place, &j->ref, &j->contents, &j->why);
}

/* --- the end of a round --- */

static void free_job(struct pack_job *j)
{
    if (!j)
        return;
    for (uint32_t i = 0; i < j->extents_n; i++)
        log_span_done(&j->spans[i]);
    buf_done(&j->contents);
    mem_free(j);
}

/* A pack is needed until the uploaded end has passed its records. The mark tracks that without remembering
 * the records of each pack. */
static void release_packs(struct tier_backup *k, int64_t floor)
{
    if (k->packed_end <= floor) {
        k->packed_end = floor;
        k->oldest_number = k->mark_number = 0;
    } else if (k->mark_number && k->mark_offset <= floor) {
        k->oldest_number = k->mark_number;
        k->mark_number = 0;
    }
}

static void note_packed(struct tier_backup *k, int64_t end, int64_t number)
{
    if (k->packed_end >= end)
        return;
    if (!k->oldest_number) {
        k->oldest_number = number;
    } else if (!k->mark_number) {
        k->mark_number = number;
        k->mark_offset = k->packed_end;
    }
    k->packed_end = end;
}

static void end_round(struct packer *p)
{
    const struct broker *b = p->k->b;

    for (size_t i = 0; !p->error && i < p->positions_n; i++) {
        struct tier_partition *t = backup_find_partition(b, &p->positions[i]);

        if (t)
            note_packed(&t->backup, p->positions[i].end, p->number);
    }
    if (p->error) {
        p->chain_n = p->stored_n;
        buf_clear(&p->positions_packed);
    }
    if (p->error && p->error != ERR_STALE && !b->tiering->pack_failure.text[0])
        log_event(LOG_ERROR, "restore_pack_failed", "error=%s reason=\"%s\"", err_name(p->error),
                  p->why.text);
    if (p->error != ERR_STALE)
        b->tiering->pack_failure = p->error ? p->why : (struct why){ "" };
    p->stored_n = p->chain_n;
    if (!p->error)
        p->stored_number = p->number;
    p->status = !p->error ? CUT_OK : p->error == ERR_STALE ? CUT_LEADERS_CHANGED : CUT_STORE_FAILED;
    free_job(p->filling);
    p->filling = NULL;
    preload_forget(&p->absent);
    backup_unpin(b, p->positions, p->positions_n);
}

static void report_source(struct broker *b, const struct pack_extent *x, int64_t offset, err_t e)
{
    struct partition *p = topic_partition(replicas_topic_by_id(&b->replicas, &x->topic_id), x->partition);

    if (e != ERR_STALE && p && p->log)
        tier_report_read_error(b, p, offset, e);
}

static void end_pack(struct job *job)
{
    struct pack_job *j = container_of(job, struct pack_job, job);
    struct packer *p = j->p;

    p->running_n--;
    if (j->result && !p->error) {
        p->error = j->result;
        p->why = j->why;
    }
    if (!p->k->is_stopping) {
        if (j->failed_extent >= 0)
            report_source(p->k->b, &j->extents[j->failed_extent], j->orders[j->failed_extent].next,
                          j->result);
        loop_timer_in(p->k->b->loop, &p->turn, 0);
    }
    free_job(j);
}

/* --- collecting --- */

static struct pack_job *get_filling(struct packer *p)
{
    if (!p->filling) {
        p->filling = mem_new(struct pack_job);
        p->filling->p = p;
        p->filling->failed_extent = -1;
    }
    return p->filling;
}

/* `pack` lacks the extents. */
static void submit_pack(struct packer *p, struct pack pack)
{
    struct pack_job *j = get_filling(p);

    pack.extents = j->extents;
    pack.extents_n = j->extents_n;
    pack_put_index(&pack, &j->contents);
    j->ref = (struct pack_ref){ .number = p->number, .bytes = (int64_t)(j->contents.n + j->batch_bytes) };
    rng_system(&j->ref.nonce, sizeof(j->ref.nonce));
    MUST(backup_find_place(p->k, &j->place));
    j->job = (struct job){ .run = store_pack, .done = end_pack };
    p->chain = mem_resize_array(p->chain, p->chain_n + 1, sizeof(*p->chain));
    p->chain[p->chain_n++] = j->ref;
    p->filling = NULL;
    p->running_n++;
    backup_submit_job(p->k, &j->job);
}

static void drop_released_packs(struct packer *p)
{
    int64_t oldest = INT64_MAX;
    size_t first = 0;

    for (size_t i = 0; i < p->positions_n; i++) {
        const struct tier_partition *t = backup_find_partition(p->k->b, &p->positions[i]);
        int64_t number = t ? t->backup.oldest_number : 1;

        if (number && number < oldest)
            oldest = number;
    }
    while (first < p->stored_n && p->chain[first].number < oldest)
        first++;
    if (first)
        memmove(p->chain, p->chain + first, (p->chain_n - first) * sizeof(*p->chain));
    p->chain_n -= first;
    p->stored_n -= first;
}

/* If nothing has changed, the last pack serves again. */
static void submit_last_pack(struct packer *p)
{
    struct pack pack = { .positions = p->positions, .positions_n = (uint32_t)p->positions_n };
    OWNED_BUF positions = { 0 };

    pack_put_index(&pack, &positions);
    p->is_collected = true;
    if (slice_eq(buf_slice(&positions), buf_slice(&p->positions_packed)) && p->chain_n &&
        p->chain_n == p->stored_n && !(p->filling && p->filling->extents_n) &&
        p->number - p->chain[p->chain_n - 1].number < PACK_REFRESH_POINTS)
        return;
    buf_clear(&p->positions_packed);
    buf_put(&p->positions_packed, positions.p, positions.n);
    drop_released_packs(p);
    pack.earlier = p->chain;
    pack.earlier_n = (uint32_t)p->chain_n;
    if (p->positions_n)
        submit_pack(p, pack);
}

/* Retention and DeleteRecords do not wait for restore points. */
static void follow_log_start(struct pack_position *x, int64_t start)
{
    if (start <= x->floor)
        return;
    x->start = x->floor = start < x->end ? start : x->end;
    x->floor_epoch = -1;
    if (x->stable < x->floor)
        x->stable = x->floor;
}

static err_t read_span(struct log *l, struct pack_extent *x, size_t room, struct log_span *ret,
                       struct batch_order *ret_order)
{
    err_t e = log_read_for_copy(l, x->base, room, x->end, ret, ret_order);

    if (!e && ret->n)
        x->end = log_span_upper(l, ret, x->end);
    x->bytes = (uint32_t)ret->n;
    return e;
}

static err_t add_extent(struct packer *p, struct log *l, const struct pack_position *position)
{
    struct pack_job *j = get_filling(p);
    struct pack_extent *x = &j->extents[j->extents_n];
    struct log_span *span = &j->spans[j->extents_n];
    bool is_final;
    err_t e;

    do {
        *x = (struct pack_extent){ position->topic_id, position->partition, 0, p->offset, position->end };
        preload_look(&p->absent);
        e = read_span(l, x, PACK_BYTES - j->batch_bytes, span, &j->orders[j->extents_n]);
        is_final = preload_looked(p->k->b->preload, &p->absent, &e);
        if (e || !is_final)
            log_span_done(span);
    } while (!is_final);
    if (e && e != ERR_BUSY)
        report_source(p->k->b, x, x->base, e);
    if (e == ERR_BUSY && !p->absent.job) /* the segment waits for its repair */
        return ERR_CORRUPT;
    if (e)
        return e;
    p->absent.misses = 0;
    p->offset = x->end;
    j->batch_bytes += span->n;
    if (++j->extents_n == PACK_EXTENTS || j->batch_bytes >= PACK_BYTES)
        submit_pack(p, (struct pack){ 0 });
    return ERR_OK;
}

static err_t collect_next(struct packer *p)
{
    struct pack_position *x = &p->positions[p->at];
    struct tier_partition *t = backup_find_partition(p->k->b, x);

    if (!t)
        return ERR_STALE;
    follow_log_start(x, log_start_offset(t->p->log));
    release_packs(&t->backup, x->floor);
    if (p->offset < t->backup.packed_end)
        p->offset = t->backup.packed_end;
    if (p->offset < x->end)
        return add_extent(p, t->p->log, x);
    p->at++;
    p->offset = -1;
    return ERR_OK;
}

static void run_turn(struct loop_timer *timer)
{
    struct packer *p = container_of(timer, struct packer, turn);
    int64_t end_ns = clock_mono_ns() + TURN_NS;
    err_t e = ERR_OK;

    if (p->status != CUT_PENDING)
        return;
    while (!e && !p->error && !p->is_collected && p->running_n < RUNNING_MAX) {
        if (clock_mono_ns() > end_ns) {
            loop_timer_in(p->k->b->loop, timer, 1);
            return;
        }
        if (p->at == p->positions_n)
            submit_last_pack(p);
        else
            e = collect_next(p);
    }
    if (e && e != ERR_BUSY)
        p->error = why(&p->why, e, "cannot read a local segment: %s", err_text(e));
    if (!p->running_n && (p->error || p->is_collected))
        end_round(p);
}

static void resume_collecting(struct preload_wait *w)
{
    struct packer *p = container_of(w, struct packer, absent);

    loop_timer_in(p->k->b->loop, &p->turn, 0);
}

static void forget_chain(struct packer *p)
{
    list_each(node, &p->k->b->tiering->partitions) {
        struct tier_backup *k = &list_item(node, struct tier_partition, node)->backup;

        k->packed_end = k->oldest_number = k->mark_number = 0;
    }
    p->chain_n = p->stored_n = 0;
    p->is_chain_lost = false;
}

void packer_begin(struct packer *p, int64_t number, struct pack_position *positions, size_t n)
{
    INVARIANT(p->status != CUT_PENDING);
    if (p->is_chain_lost)
        forget_chain(p);
    p->status = CUT_PENDING;
    p->number = number;
    p->positions = positions;
    p->positions_n = n;
    p->at = 0;
    p->offset = -1;
    p->is_collected = false;
    p->error = ERR_OK;
    loop_timer_in(p->k->b->loop, &p->turn, 0);
}

enum cut_status packer_get_result(const struct packer *p, struct cut_reply *ret)
{
    if (p->status == CUT_OK) {
        ret->pack = p->chain_n ? p->chain[p->chain_n - 1] : (struct pack_ref){ 0 };
        ret->oldest_number = p->chain_n ? p->chain[0].number : p->number;
    }
    return p->status;
}

void packer_collect_chain(const struct packer *p, struct buf *ret)
{
    if (p->stored_n && p->stored_number >= p->k->b->tiering->restorable_number)
        buf_put(ret, p->chain, p->stored_n * sizeof(*p->chain));
}

void packer_discard_chain(struct packer *p)
{
    p->is_chain_lost = true;
}

struct packer *packer_new(struct backup *k)
{
    struct packer *p = mem_new(struct packer);

    p->k = k;
    p->turn.fire = run_turn;
    p->absent.ready = resume_collecting;
    return p;
}

void packer_free(struct packer *p)
{
    loop_timer_clear(p->k->b->loop, &p->turn);
    preload_forget(&p->absent);
    free_job(p->filling);
    buf_done(&p->positions_packed);
    mem_free(p->chain);
    mem_free(p);
}
