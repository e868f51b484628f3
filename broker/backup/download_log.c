/* Writes the log of one partition from segment objects and packs. */
#include "broker/backup/download.h"

#include <stdlib.h>
#include <unistd.h>

#include "api/kafka/batch.h"
#include "broker/log/files/names.h"
#include "broker/log/remote.h"
#include "broker/log/restore.h"
#include "broker/metadata/topic_name.h"
#include "broker/replica/producer_snapshot.h"
#include "broker/replica/txn_marker.h"
#include "broker/txn/txn.h"
#include "common/clock.h"
#include "common/limits.h"

/* In a partition's directory during a live download. It holds the leader epoch. */
#define UNFINISHED_FILE "download-unfinished"

enum {
    APPEND_BYTES = 1 << 20,
    CATCH_UP_BYTES = 1 << 30, /* a tiered log that lacks more is restarted after the objects */
    EMPTY_BATCH_OFFSETS = 1000 * 1000 * 1000,
    SKIPPED_TEXT_BYTES = 160,
    OPEN_PAUSE_US = 5000,
    OPEN_WAIT_MS = 30000,
};

/* A producer that still runs must not meet its own sequence numbers in another topic. */
static const int64_t foreign_producer_bit = INT64_C(1) << 62;

static err_t report_log(struct download_log *l, err_t e)
{
    return e ? why(&l->why, e, "cannot write partition %s-%d: %s", l->topic, l->index, err_text(e)) : ERR_OK;
}

/* --- appending --- */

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

/* The source may have uploaded the records of open transactions, and with another outcome. A new epoch makes
 * those objects invalid. */
static err_t prepare_batch(struct download_log *l, uint8_t *p, const struct kf_batch *b)
{
    struct head h;

    if (b->base_offset >= l->position.stable)
        kf_batch_set_leader_epoch(p, l->epoch);
    if (l->new_place.store && b->producer_id >= 0) {
        if (!kf_batch_crc_ok(b))
            return ERR_CORRUPT;
        kf_batch_set_producer_id(p, b->bytes.n, b->producer_id | foreign_producer_bit);
    }
    if (!head_parse(p, &h))
        return ERR_CORRUPT;
    txn_marker_replay(&l->producers, &h, b->bytes);
    return l->txns && !(b->attributes & KF_ATTR_CONTROL) ? load_transactions(l->txns, b) : ERR_OK;
}

/* DeleteRecords can leave the log start inside a batch, and a stale replica can end inside one. */
static err_t make_room(struct log *log, int64_t base)
{
    if (base >= log_end_offset(log))
        return ERR_OK;
    return base <= log_start_offset(log) ? log_restart_at(log, base) : log_truncate(log, base);
}

static err_t append_part(struct download_log *l, uint8_t *p, size_t n)
{
    struct kf_batch b;
    err_t e = ERR_OK;

    for (size_t at = 0; !e && at < n; at += b.bytes.n) {
        e = kf_batch_parse(slice_make(p + at, n - at), &b);
        if (!e && !at && l->log)
            e = make_room(l->log, b.base_offset);
        if (!e)
            e = prepare_batch(l, p + at, &b);
    }
    return e || !l->log ? e : log_append_as_is(l->log, p, n);
}

/* p[0..n) has all batches between l->next and `end`, and possibly others. */
static err_t append_batches(struct download_log *l, uint8_t *p, size_t n, int64_t end)
{
    err_t e = ERR_OK;

    while (!e) {
        struct slice part = remote_cut_batches(slice_make(p, n), l->next, end, APPEND_BYTES, true, &l->next);
        size_t skipped = part.n ? (size_t)(part.p - p) : 0;

        if (!part.n)
            break;
        e = append_part(l, p + skipped, part.n);
        p += skipped + part.n;
        n -= skipped + part.n;
    }
    if (l->next < end)
        l->next = end;
    if (l->log)
        log_close_files(l->log);
    return report_log(l, e);
}

/* Batches without records take the offsets up to `end`, so that the log has no gap. */
static err_t fill_offsets(struct download_log *l, int64_t end, int32_t epoch)
{
    err_t e = ERR_OK;

    for (int64_t at; !e && (at = log_end_offset(l->log)) < end;) {
        int32_t n = end - at < EMPTY_BATCH_OFFSETS ? (int32_t)(end - at) : EMPTY_BATCH_OFFSETS;
        OWNED_BUF batch = { 0 };

        kf_batch_put_empty(&batch, at, n, epoch);
        e = log_append_as_is(l->log, batch.p, batch.n);
    }
    return e;
}

static int compare_transactions(const void *left, const void *right)
{
    const struct producer_view *a = left, *b = right;

    return (a->txn_first_offset > b->txn_first_offset) - (a->txn_first_offset < b->txn_first_offset);
}

/* Writes a marker for each open transaction, at offsets below `limit`. Without `commits`, all are aborted. */
static err_t end_transactions(struct download_log *l, const struct map *commits, int64_t limit)
{
    OWNED_MEM struct producer_view *open =
        mem_resize_array(NULL, producer_state_n(&l->producers) + 1, sizeof(*open));
    size_t n = 0;
    err_t e = ERR_OK;

    for (size_t at = 0; producer_state_next(&l->producers, &at, &open[n]);)
        n += open[n].txn_first_offset >= 0;
    qsort(open, n, sizeof(*open), compare_transactions);
    for (size_t i = 0; !e && i < n && log_end_offset(l->log) < limit; i++) {
        int64_t id = l->new_place.store ? open[i].id & ~foreign_producer_bit : open[i].id;
        struct producer_marker m = { .producer_id = open[i].id, .epoch = open[i].epoch,
                                     .commit = commits && map_get(commits, &id, sizeof(id)),
                                     .offset = log_end_offset(l->log), .timestamp = clock_wall_ms() };
        OWNED_BUF batch = { 0 };

        txn_marker_put(&m, &batch);
        kf_batch_set_base_offset(batch.p, m.offset);
        kf_batch_set_leader_epoch(batch.p, l->epoch);
        (void)producer_marker_apply(&l->producers, &m, &(struct producer_txn){ 0 });
        e = log_append_as_is(l->log, batch.p, batch.n);
    }
    return e;
}

static void note_skipped(struct download_log *l, int64_t from, int64_t to)
{
    if (l->skipped.n >= SKIPPED_TEXT_BYTES)
        return;
    buf_printf(&l->skipped, "%s%lld to %lld", l->skipped.n ? ", " : "", (long long)from, (long long)to - 1);
    if (l->skipped.n >= SKIPPED_TEXT_BYTES)
        buf_put_text(&l->skipped, ", and possibly more");
}

/* Gives up the records below `end`. They may include abort markers, so open transactions are aborted. The log
 * now differs from the source, so the rest gets the new epoch. */
static err_t skip_records(struct download_log *l, int64_t end)
{
    err_t e = end_transactions(l, NULL, end);

    note_skipped(l, l->next, end);
    if (l->position.stable > l->next)
        l->position.stable = l->next;
    l->next = end;
    return report_log(l, e ? e : fill_offsets(l, end, l->epoch));
}

err_t download_append_extent(struct download_log *l, const struct pack_extent *x, uint8_t *batches)
{
    int64_t end = x->end < l->position.end ? x->end : l->position.end;
    err_t e = ERR_OK;

    if (l->next < x->base && x->base < end && l->accepts_loss)
        e = skip_records(l, x->base);
    return !e && x->base <= l->next && l->next < end ? append_batches(l, batches, x->bytes, end) : e;
}

/* --- the records below the floor --- */

static err_t append_object(struct download_log *l, const struct point_piece *piece)
{
    const struct remote_place *at = &l->objects.place;
    struct remote_index x;
    err_t e = remote_load_index(at, &piece->object, &x, &l->why);

    for (uint32_t i = remote_find_block(&x, l->next); !e && i < x.blocks_n && l->next < piece->to; i++) {
        int64_t end = x.blocks[i].end < piece->to ? x.blocks[i].end : piece->to;
        struct loaded_block b;

        e = remote_load_block(at, &piece->object, i, &x.blocks[i], &b, &l->why);
        if (!e)
            e = append_batches(l, b.memory + (b.block.batches.p - b.memory), b.block.batches.n, end);
        else if (tier_is_damage(e) && l->accepts_loss)
            e = skip_records(l, end);
        mem_free(b.memory);
    }
    if (!e && l->next < piece->to)
        l->next = piece->to;
    remote_index_done(&x);
    return e;
}

static err_t append_objects(const struct download *d, struct download_log *l)
{
    err_t e = ERR_OK;

    for (size_t i = 0; !e && i < l->objects.pieces_n; i++) {
        const struct point_piece *piece = &l->objects.pieces[i];

        if (piece->to <= l->next)
            continue;
        e = piece->is_missing ? why(&l->why, ERR_NOT_FOUND, "%s", l->objects.damage.text)
                              : append_object(l, piece);
        if (tier_is_damage(e) && l->accepts_loss)
            e = skip_records(l, piece->to);
        if (!e)
            e = download_check_cancelled(d, &l->why);
    }
    return e;
}

/* The records stay in the store. The last readable object supplies the epochs and the producers, as it does
 * for a new replica. */
static err_t adopt_objects(struct download_log *l)
{
    struct point_objects *o = &l->objects;
    struct log_history history = { .start = o->start, .epochs = &o->state.epochs };
    OWNED_BUF producers = { 0 };

    l->next = o->start;
    for (const struct point_piece *piece = o->pieces; piece < o->pieces + o->pieces_n; piece++) {
        if (!piece->is_missing)
            l->next = piece->to;
        else if (piece->to < l->position.floor)
            note_skipped(l, piece->from, piece->to);
    }
    if (o->pieces_n > 1 && o->pieces[0].is_missing && l->accepts_loss)
        history.start = o->pieces[0].to;
    if (!l->new_place.store)
        producer_state_move(&l->producers, &o->state.producers);
    producer_snapshot_encode(&l->producers, &producers);
    history.producers = buf_slice(&producers);
    l->position.start = history.start;
    return report_log(l, log_restart_remote(l->log, l->next, &history));
}

/* The offset up to which an existing log is kept, or 0. Its committed records are the source's too. Those of
 * __transaction_state are read again, because all transactions must be known. */
static int64_t choose_kept_end(const struct download_log *l)
{
    int64_t end = log_high_watermark(l->log), bytes = 0;

    if (end > l->position.stable)
        end = l->position.stable;
    if (end <= log_local_start_offset(l->log) || end < l->objects.start || l->txns || l->new_place.store)
        return 0;
    for (size_t i = 0; l->stored && l->stored->is_tiered && i < l->objects.pieces_n; i++) {
        const struct point_piece *piece = &l->objects.pieces[i];

        if (piece->to > end)
            bytes += piece->is_missing ? CATCH_UP_BYTES : piece->object.record_bytes;
    }
    return bytes < CATCH_UP_BYTES ? end : 0;
}

/* Checks the objects that are to replace the local records from `from` on, which may be their last copy. */
static err_t verify_replacement(struct download_log *l, int64_t from, bool reads_blocks)
{
    int64_t end = log_end_offset(l->log);
    err_t e = ERR_OK;

    for (size_t i = 0; !e && from < end && i < l->objects.pieces_n; i++) {
        const struct point_piece *piece = &l->objects.pieces[i];

        if (piece->to <= from || piece->from >= end)
            continue;
        e = piece->is_missing ? why(&l->why, ERR_NOT_FOUND, "%s", l->objects.damage.text)
                              : remote_verify(&l->objects.place, &piece->object, reads_blocks, &l->why);
    }
    return e;
}

static err_t prepare_log(struct download_log *l)
{
    int64_t kept_end = choose_kept_end(l), cut = kept_end ? kept_end : log_local_start_offset(l->log);
    bool adopts = !kept_end && l->objects.pieces_n && l->stored->is_tiered;
    /* The records of a topic that is being restored are only those of an earlier attempt. */
    err_t e = l->accepts_loss || l->new_place.store ? ERR_OK : verify_replacement(l, cut, !adopts);

    if (e)
        return e;
    if (adopts)
        return adopt_objects(l);
    e = kept_end ? log_truncate(l->log, kept_end) : log_restart_at(l->log, l->objects.start);
    l->next = log_end_offset(l->log);
    return report_log(l, e);
}

static err_t select_objects(const struct download *d, struct download_log *l)
{
    struct point_objects *o = &l->objects;
    err_t e = l->stored ? point_select_objects(d->reader, l->stored, o, &l->why) : ERR_OK;

    if (e || !l->stored)
        return e;
    l->next = l->position.start = o->start;
    if (!o->damage.text[0] || l->accepts_loss)
        return ERR_OK;
    /* A lost partition would have served with such a gap too. */
    if (d->is_live && l->stored->is_tiered && !l->new_place.store && !o->pieces[o->pieces_n - 1].is_missing)
        return ERR_OK;
    return why(&l->why, ERR_CORRUPT, "%s", o->damage.text);
}

static err_t open_log(const struct download *d, struct download_log *l)
{
    int64_t end_ms = clock_mono_ms() + OPEN_WAIT_MS;
    OWNED_MEM char *epoch = mem_printf("%d\n", l->epoch);
    err_t e;

    l->config.flush_messages = INT64_MAX;
    while ((e = log_dir_open_partition(l->dir, str_of(l->topic), l->index, &l->topic_id, &l->config,
                                       !d->is_live, &l->log, &l->why)) == ERR_BUSY &&
           clock_mono_ms() < end_ms && !download_check_cancelled(d, NULL))
        (void)usleep(OPEN_PAUSE_US);
    if (e || !d->is_live)
        return e;
    return report_log(l, fs_replace(fs_posix(), path_in(log_path(l->log), UNFINISHED_FILE).text,
                                    slice_make(epoch, strlen(epoch)), 0644));
}

int32_t download_find_unfinished(const char *log_path)
{
    OWNED_BUF text = { 0 };

    if (fs_read_all(fs_posix(), path_in(log_path, UNFINISHED_FILE).text, APPEND_BYTES, &text))
        return -1;
    return (int32_t)strtol(buf_text(&text), NULL, 10);
}

err_t download_begin_log(const struct download *d, struct download_log *l)
{
    err_t e = download_check_cancelled(d, &l->why);

    if (strcmp(l->topic, TRANSACTIONS_TOPIC) == 0)
        l->txns = txns_new();
    if (!e)
        e = select_objects(d, l);
    if (!e && l->dir)
        e = open_log(d, l);
    if (!e && l->log)
        e = prepare_log(l);
    if (!e)
        e = append_objects(d, l);
    if (l->log)
        log_close_files(l->log);
    return e;
}

/* --- the end of the log --- */

/* A producer that has survived could commit a transaction whose first records are lost. */
static err_t fence_producers(const struct download *d, struct download_log *l)
{
    struct txn_context c = { .now_ms = clock_wall_ms(),
                             .version = image_feature(d->reader->image, "transaction.version") };
    const struct txn *t;
    err_t e = ERR_OK;

    for (size_t at = 0; !e && (t = txns_next(l->txns, &at));) {
        OWNED_DECISION decision = txns_decide_retire(&c, t);
        struct kf_batch_builder builder;
        OWNED_BUF batch = { 0 };

        kf_batch_begin(&builder, &batch, log_end_offset(l->log), l->epoch, 0);
        kf_batch_put(&builder, c.now_ms, buf_slice(&decision.key), buf_slice(&decision.value), NULL, 0);
        e = kf_batch_end(&builder);
        if (!e)
            e = log_append_as_is(l->log, batch.p, batch.n);
    }
    return e;
}

static err_t store_empty_objects(struct download_log *l, int64_t from, int64_t to)
{
    const struct epochs *epochs = &l->objects.state.epochs;
    err_t e = ERR_OK;

    for (int64_t end; !e && from < to; from = end) {
        (void)epochs_find(epochs, from, &end);
        if (end > to)
            end = to;
        if (end - from > EMPTY_BATCH_OFFSETS)
            end = from + EMPTY_BATCH_OFFSETS;
        e = remote_store_empty(&l->new_place, from, end, epochs, &l->why);
    }
    return e;
}

/* An earlier attempt has stored the objects below `from`. */
static err_t copy_piece(struct download_log *l, const struct point_piece *piece, int64_t from)
{
    err_t e = piece->is_missing ? ERR_NOT_FOUND
                                : remote_copy(&l->objects.place, &l->new_place, &piece->object, &l->why);

    if (!tier_is_damage(e) || !l->accepts_loss)
        return e;
    if (!piece->is_missing)
        note_skipped(l, piece->from, piece->to);
    return store_empty_objects(l, from, piece->to);
}

/* It comes last, because a running cluster soon deletes the packs of a point that it does not keep. */
static err_t copy_objects(const struct download *d, struct download_log *l)
{
    struct lineage lineage = { &l->objects.state.epochs, log_local_start_offset(l->log) };
    struct catalog present = { 0 };
    err_t e = remote_list(&l->new_place, -1, &present, &l->why);

    for (size_t i = 0; !e && i < l->objects.pieces_n; i++) {
        const struct point_piece *piece = &l->objects.pieces[i];
        int64_t from = catalog_find_gap(&present, lineage, piece->from), end;

        if (piece->to <= l->position.start || piece->to > lineage.end)
            continue;
        if (from < piece->to) {
            e = d->permit_write(d, &l->why);
            e = e ? e : copy_piece(l, piece, from);
        } else if (!piece->is_missing &&
                   catalog_find(&present, lineage, piece->from, &end)->nonce != piece->object.nonce) {
            note_skipped(l, piece->from, piece->to);
        }
        if (!e)
            e = download_check_cancelled(d, &l->why);
    }
    catalog_done(&present);
    return e;
}

static err_t seal_segment(struct log *log)
{
    struct segment *last = log_find_segment(log, log_end_offset(log) - 1);

    return last ? log_seal_for_rewrite(log, last, clock_wall_ms()) : ERR_OK;
}

/* A segment of their own keeps these offsets out of estimates that assume evenly spread records. */
static err_t skip_offsets(struct download_log *l)
{
    err_t e = seal_segment(l->log);

    if (!e)
        e = fill_offsets(l, l->resume_offset, l->epoch);
    return e ? e : seal_segment(l->log);
}

static err_t write_end(const struct download *d, struct download_log *l)
{
    const struct pack_position *x = &l->position;
    /* Compaction can have removed the last batches. */
    err_t e = fill_offsets(l, x->end, x->stable < x->end ? l->epoch : x->leader_epoch);

    if (!e && (d->is_live || l->accepts_loss))
        e = end_transactions(l, &d->commits, INT64_MAX);
    if (!e && l->txns)
        e = fence_producers(d, l);
    if (!e && l->resume_offset)
        e = skip_offsets(l);
    if (e)
        return e;
    log_set_high_watermark(l->log, log_end_offset(l->log));
    return log_raise_start(l->log, x->start);
}

static err_t close_log(const struct download *d, struct download_log *l)
{
    struct path unfinished = path_in(log_path(l->log), UNFINISHED_FILE);
    err_t e = log_dir_close_partition(l->dir, l->log, true);

    l->log = NULL;
    return e || !d->is_live ? e : fs_unlink(fs_posix(), unfinished.text);
}

err_t download_end_log(const struct download *d, struct download_log *l)
{
    err_t e = ERR_OK;

    if (!l->log)
        return ERR_OK;
    if (l->next < l->position.end)
        e = l->accepts_loss ? skip_records(l, l->position.end)
                            : point_explain_gap(d->reader, l->stored, l->next, &l->why);
    if (!e && d->is_live && !l->accepts_loss && l->position.stable < l->position.end &&
        d->commits_damage.text[0])
        e = why(&l->why, ERR_CORRUPT, "the outcome of its open transactions is unknown: %s",
                d->commits_damage.text);
    if (!e && l->new_place.store && l->objects.pieces_n && l->stored->is_tiered)
        e = copy_objects(d, l);
    if (e)
        return e;
    e = write_end(d, l);
    return report_log(l, e ? e : close_log(d, l));
}
