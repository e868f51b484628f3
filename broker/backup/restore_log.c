/* Writes the log of one partition from segment objects and packs. */
#include "broker/backup/restore_internal.h"

#include "api/kafka/batch.h"
#include "broker/log/remote.h"
#include "broker/metadata/topic_name.h"
#include "broker/replica/producer_snapshot.h"
#include "broker/txn/txn.h"
#include "common/clock.h"
#include "common/limits.h"

enum { APPEND_BYTES = 1 << 20 };

static err_t report_log(const struct restored_log *l, err_t e, struct why *reterr)
{
    return e ? why(reterr, e, "cannot write %s: %s", log_path(l->log), err_text(e)) : ERR_OK;
}

/* Skips records that it does not understand, as the coordinator does. */
static err_t load_transactions(struct txns *txns, const struct kf_batch *b)
{
    OWNED_BUF scratch = { 0 };
    struct kf_records records;
    struct kf_record record;
    err_t e = kf_records_open(b, &scratch, REQUEST_BYTES_MAX, &records);

    while (!e && !(e = kf_records_next(&records, &record)))
        (void)txns_apply(txns, record.key, record.value, -1);
    return e == ERR_OUT_OF_RANGE ? ERR_OK : e;
}

/* The old cluster may have uploaded the records of open transactions, and with another outcome. A new epoch
 * makes those objects invalid. */
static err_t prepare_batches(struct restored_log *l, uint8_t *p, size_t n)
{
    struct kf_batch b;

    for (size_t at = 0; at < n; at += b.bytes.n) {
        err_t e = kf_batch_parse(slice_make(p + at, n - at), &b);

        if (!e && l->txns && !(b.attributes & KF_ATTR_CONTROL))
            e = load_transactions(l->txns, &b);
        if (e)
            return e;
        if (b.base_offset >= l->position.stable)
            kf_batch_set_leader_epoch(p + at, l->planned->epoch);
    }
    return ERR_OK;
}

/* p[0..n) has all batches between l->next and `end`, and possibly others. */
static err_t append_batches(struct restored_log *l, uint8_t *p, size_t n, int64_t end, struct why *reterr)
{
    err_t e = ERR_OK;

    while (!e) {
        struct slice part = remote_cut_batches(slice_make(p, n), l->next, end, APPEND_BYTES, true, &l->next);
        size_t skipped = part.n ? (size_t)(part.p - p) : 0;
        struct kf_batch first;

        if (!part.n)
            break;
        e = kf_batch_parse(part, &first);
        /* DeleteRecords can leave the log start inside a batch. */
        if (!e && first.base_offset < log_end_offset(l->log) && log_end_offset(l->log) == l->position.start)
            e = log_restart_at(l->log, first.base_offset);
        if (!e)
            e = prepare_batches(l, p + skipped, part.n);
        if (!e)
            e = log_append_as_is(l->log, part.p, part.n);
        p += skipped + part.n;
        n -= skipped + part.n;
    }
    if (l->next < end)
        l->next = end;
    log_close_files(l->log);
    return report_log(l, e, reterr);
}

err_t restore_append_extent(struct restored_log *l, const struct pack_extent *x, uint8_t *batches,
                            struct why *reterr)
{
    int64_t end = x->end < l->position.end ? x->end : l->position.end;

    return x->base <= l->next && l->next < end ? append_batches(l, batches, x->bytes, end, reterr) : ERR_OK;
}

/* --- the records below the floor --- */

static err_t append_object(struct restored_log *l, const struct remote_place *at,
                           const struct remote_segment *s, int64_t end, struct why *reterr)
{
    struct remote_index x;
    err_t e = remote_load_index(at, s, &x, reterr);

    for (uint32_t i = remote_find_block(&x, l->next); !e && i < x.blocks_n && l->next < end; i++) {
        struct loaded_block b;

        e = remote_load_block(at, s, i, &x.blocks[i], &b, reterr);
        if (!e)
            e = append_batches(l, b.memory + (b.block.batches.p - b.memory), b.block.batches.n,
                               x.blocks[i].end < end ? x.blocks[i].end : end, reterr);
        mem_free(b.memory);
    }
    if (l->next < end)
        l->next = end;
    remote_index_done(&x);
    return e;
}

/* The records stay in the store. The last object supplies the epochs and the producers, as it does for a new
 * replica. */
static err_t adopt_objects(struct restored_log *l, struct point_objects *o, struct why *reterr)
{
    struct log_history history = { .start = o->start, .epochs = &o->state.epochs };
    OWNED_BUF producers = { 0 };

    producer_snapshot_encode(&o->state.producers, &producers);
    history.producers = buf_slice(&producers);
    l->position.start = o->start;
    l->next = l->position.floor;
    return report_log(l, log_restart_remote(l->log, l->next, &history), reterr);
}

static err_t load_objects(const struct restore *r, struct restored_log *l, struct why *reterr)
{
    struct point_objects o;
    err_t e = point_select_objects(r->reader, l->stored, &o, reterr);

    if (!e && o.damage.text[0])
        e = why(reterr, ERR_CORRUPT, "%s", o.damage.text);
    if (!e && l->stored->is_tiered)
        e = adopt_objects(l, &o, reterr);
    for (size_t i = 0; !e && !l->stored->is_tiered && i < o.pieces_n; i++)
        e = append_object(l, &o.place, &o.pieces[i].object, o.pieces[i].to, reterr);
    point_objects_done(&o);
    return e;
}

err_t restore_begin_log(const struct restore *r, struct restored_log *l, struct why *reterr)
{
    const struct topic_state *t = l->planned->topic;
    err_t e = log_dir_open_partition(l->dir, str_of(t->name), l->planned->index, &t->id, &l->config, true,
                                     &l->log, reterr);

    if (e)
        return e;
    if (strcmp(t->name, TRANSACTIONS_TOPIC) == 0)
        l->txns = txns_new();
    l->next = l->position.start;
    if (l->next)
        e = report_log(l, log_restart_at(l->log, l->next), reterr);
    if (!e && l->next < l->position.floor)
        e = load_objects(r, l, reterr);
    log_close_files(l->log);
    return e;
}

/* --- the end of the log --- */

/* `d` is NULL for a batch without records. */
static err_t append_own_batch(struct restored_log *l, int64_t offset, int32_t epoch,
                              const struct txn_decision *d)
{
    struct kf_batch_builder builder;
    OWNED_BUF batch = { 0 };
    err_t e;

    kf_batch_begin(&builder, &batch, offset, epoch, 0);
    if (d)
        kf_batch_put(&builder, clock_wall_ms(), buf_slice(&d->key), buf_slice(&d->value), NULL, 0);
    e = kf_batch_end(&builder);
    return e ? e : log_append_as_is(l->log, batch.p, batch.n);
}

/* A producer that has survived the old cluster could commit a transaction whose first records are lost. */
static err_t fence_producers(const struct restore *r, struct restored_log *l)
{
    struct txn_context c = { .now_ms = clock_wall_ms(),
                             .version = image_feature(r->reader->image, "transaction.version") };
    const struct txn *t;
    err_t e = ERR_OK;

    for (size_t at = 0; !e && (t = txns_next(l->txns, &at));) {
        OWNED_DECISION d = txns_decide_retire(&c, t);

        e = append_own_batch(l, log_end_offset(l->log), l->planned->epoch, &d);
    }
    return e;
}

err_t restore_end_log(const struct restore *r, struct restored_log *l, struct why *reterr)
{
    const struct pack_position *x = &l->position;
    err_t e = ERR_OK;

    if (l->next < x->end)
        return point_explain_gap(r->reader, l->stored, l->next, reterr);
    if (log_end_offset(l->log) < x->end) /* compaction has removed the last batch */
        e = append_own_batch(l, x->end - 1, x->stable < x->end ? l->planned->epoch : x->leader_epoch, NULL);
    if (!e && l->txns)
        e = fence_producers(r, l);
    if (!e) {
        log_set_high_watermark(l->log, log_end_offset(l->log));
        e = log_raise_start(l->log, x->start);
    }
    if (e)
        return report_log(l, e, reterr);
    e = log_dir_close_partition(l->dir, l->log, true);
    l->log = NULL;
    return e ? why(reterr, e, "cannot flush partition %s-%d: %s", l->planned->topic->name, l->planned->index,
                   err_text(e))
             : ERR_OK;
}
