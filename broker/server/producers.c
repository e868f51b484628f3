#include "broker/server/producers.h"

#include "broker/log/aborted.h"
#include "broker/log/chores.h"
#include "broker/replica/producer_snapshot.h"
#include "broker/replica/txn_marker.h"
#include "broker/server/producers_internal.h"
#include "common/log.h"

/* --- applying --- */

static err_t apply_marker(struct partition *p, const struct producer_marker *m)
{
    struct producer_txn t;

    if (!producer_marker_apply(&p->producers, m, &t))
        return ERR_OK;
    (void)producer_state_last_stable(&p->producers,
                                     partition_high_watermark(p)); /* lets go of old ones */
    if (!t.aborted)
        return ERR_OK;
    return log_note_aborted(p->log, &(struct aborted_txn){ t.producer_id, t.first_offset,
                                                           t.last_offset, t.last_stable_offset });
}

err_t producers_apply_head(struct partition *p, const struct head *h, const uint8_t *batch)
{
    struct producer_batch b = producers_batch_of(h);
    struct producer_marker m;

    if (batch && txn_marker_parse(slice_make(batch, (size_t)h->size), &m))
        return apply_marker(p, &m);
    if (h->attributes & HEAD_ATTR_CONTROL)
        b.producer_id = -1; /* a marker that compaction has emptied ends nothing any more */
    producer_apply(&p->producers, &b);
    return ERR_OK;
}

/* An entry of the index of aborted transactions is missing: read anew when somebody asks. */
static void not_noted(struct partition *p)
{
    p->producers_ready = p->producers_files = false;
}

/* --- as the log goes on --- */

struct path producers_snapshot_path(const struct partition *p, int64_t offset)
{
    return path_of(log_path(p->log), offset, FILE_SNAPSHOT, FILE_LIVE);
}

static err_t write_snapshot(const struct partition *p, int64_t offset, bool durable)
{
    struct path path = producers_snapshot_path(p, offset);
    OWNED_BUF file = { 0 };

    producer_snapshot_encode(&p->producers, &file);
    return durable ? fs_replace(fs_posix(), path.text, buf_slice(&file), 0644)
                   : chore_replace(p->log, strrchr(path.text, '/') + 1, buf_slice(&file));
}

/* What a crash leaves of it does not pass its checksum, or is not trusted: no need to wait for
 * the device. */
static void rolled(struct log *l, int64_t base)
{
    struct partition *p = log_owner(l);
    err_t e = producers_ready(p);

    if (!e)
        e = write_snapshot(p, base, false);
    if (e && e != ERR_BUSY)
        log_event(LOG_WARN, "producer_snapshot_failed", "log=%s offset=%lld error=%s", log_path(l),
                  (long long)base, err_name(e));
}

void producers_opened(struct partition *p)
{
    int64_t end = log_end_offset(p->log);
    bool has_no_records = end == log_kept_offset(p->log) && end == log_start_offset(p->log);

    producer_state_done(&p->producers); /* a replica that was here before has left its own */
    log_set_rolled(p->log, rolled);
    p->has_replayed = false;
    p->producers_ready = has_no_records ||
                         (end == log_recovered(p->log)->trusted && !producers_load_present(p, end));
    p->producers_files = p->producers_ready;
    if (p->producers_ready)
        p->producers.next_offset = end;
}

void producers_appended(struct partition *p, const struct producer_batch *b)
{
    if (p->producers_ready)
        producer_apply(&p->producers, b);
}

void producers_marked(struct partition *p, const struct producer_marker *m)
{
    if (p->producers_ready && apply_marker(p, m))
        not_noted(p);
}

/* Whole batches at the front of `bytes`: those not applied yet are; true when one is of a
 * producer with an id. */
static bool apply_bytes(struct partition *p, const uint8_t *bytes, size_t n)
{
    bool any = false;
    struct head h;

    for (size_t at = 0;
         n - at >= HEAD_BYTES && head_parse(bytes + at, &h) && (size_t)h.size <= n - at;
         at += (size_t)h.size) {
        any |= h.producer_id >= 0;
        if (!p->producers_ready || h.last < p->producers.next_offset)
            continue;
        if (producers_apply_head(p, &h, head_is_marker(&h) ? bytes + at : NULL))
            not_noted(p);
    }
    return any;
}

void producers_followed(struct partition *p, const uint8_t *bytes, size_t n)
{
    bool ready = p->producers_ready;
    err_t e = apply_bytes(p, bytes, n) && !ready ? producers_ready(p) : ERR_OK;

    if (e && e != ERR_BUSY)
        log_event(LOG_WARN, "producers_not_read", "log=%s",
                  log_path(p->log)); /* again when it leads */
}

void producers_truncated(struct partition *p)
{
    producers_moved(p); /* what was read so far is void */
    if (!p->producers_ready || p->producers.next_offset == log_end_offset(p->log))
        return;
    producer_state_done(&p->producers);
    p->producers_ready = false;
}

void producers_replace(struct partition *p, struct producer_state *state)
{
    producers_moved(p);
    producer_state_move(&p->producers, state);
    p->producers.next_offset = log_end_offset(p->log);
    p->producers_files = true;
    p->producers_ready = !p->reading; /* a reading starts over, and finds the snapshot */
}

void producers_note_repair(struct partition *p, int64_t end)
{
    if (!p->has_replayed || p->replayed_from >= end)
        return;
    producers_moved(p);
    not_noted(p);
}

/* Where nobody wrote with an id a lost file only costs a look at the log. */
err_t producers_save(const struct partition *p)
{
    int64_t end = log_end_offset(p->log);
    struct path path = producers_snapshot_path(p, end);
    bool any = producer_state_n(&p->producers);

    if (!p->producers_ready || (!any && (end == log_start_offset(p->log) || fs_exists(path.text))))
        return ERR_OK;
    return write_snapshot(p, end, any);
}

err_t producers_last_stable(struct partition *p, int64_t *ret)
{
    int64_t start = log_start_offset(p->log);
    err_t e = producers_ready(p);

    if (e)
        return e;
    *ret = producer_state_last_stable(&p->producers, partition_high_watermark(p));
    if (*ret < start)
        *ret = start;
    return ERR_OK;
}
