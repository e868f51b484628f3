#include "api/kafka/batch_head.h"
#include "broker/log/log_internal.h"

#include <linux/magic.h>
#include <sys/vfs.h>

#include "broker/log/log_write.h"
#include "common/invariant.h"

enum { APPEND_BYTES_MAX = 1 << 30 };

/* What one append writes. */
struct batch_run {
    int64_t bytes;
    int64_t first, last;    /* offsets */
    int64_t max_timestamp;
    uint32_t count;
    bool has_other_epoch;   /* than the log's last one */
};

err_t log_may_append(const struct log *l)
{
    if (l->broken)
        return ERR_IO;
    if (!l->metadata_log && l->no_space && OBSERVE(*l->no_space))
        return ERR_NO_SPACE;
    return l->cutting ? ERR_BUSY : ERR_OK;
}

/* A new segment begins where the log ends, whatever compaction left out behind it: offsets that are
 * missing between two segments are then lost ones (recover.c). Only those that no segment could hold
 * together are passed over. */
static int64_t next_base(const struct log *l, const struct batch_run *r)
{
    return r->last - l->end <= INT32_MAX ? l->end : r->first;
}

/* What a segment can hold at all, whatever segment.bytes says. */
static bool goes_on(const struct log *l, const struct batch_run *r)
{
    const struct segment *s = log_active(l);

    return s->size + r->bytes <= INT32_MAX && r->last - s->base <= INT32_MAX;
}

/* Everything that can fail short of the write itself. */
static err_t append_prepare(struct log *l, const struct batch_run *r, int64_t now_ms)
{
    err_t e = ERR_OK;

    INVARIANT(!l->writing && r->count > 0 && r->bytes > 0 && l->end <= r->first && r->first <= r->last);
    l->used = true;
    if (!log_active(l)->dirty && !file_cache_may_dirty(l->cache))
        return ERR_NOMEM;
    if (log_roll_due(l, r->bytes, r->last, r->max_timestamp, now_ms))
        e = log_roll(l, next_base(l, r), now_ms);
    if ((e == ERR_BUSY || e == ERR_NOMEM) && goes_on(l, r))
        e = ERR_OK;
    if (!e)
        e = segment_load(log_active(l));
    if (!e)
        e = index_make_room(&log_active(l)->index, r->count);
    if (!e && !l->tail)
        l->tail = mem_new(struct tail);
    return e;
}

/* The epochs are on disk before the first batch that carries them. */
static err_t append_epochs(struct log *l)
{
    err_t e;

    if (!l->epochs.changed)
        return ERR_OK;
    e = log_store_epochs(l);
    if (e)
        epochs_truncate_end(&l->epochs, l->end);
    return e;
}

/* The batches have been checked, and their epochs assigned. */
static err_t begin_write(struct log *l, const struct batch_run *r, struct log_write *w)
{
    struct segment *s = log_active(l);
    err_t e = append_epochs(l);

    if (e)
        return e;
    INVARIANT(s->size <= INT32_MAX - r->bytes); /* the index has 32 bits for a place */
    e = segment_open(s);
    if (e) {
        epochs_truncate_end(&l->epochs, l->end);
        return e;
    }
    w->segment = segment_hold(s);
    w->position = s->size;
    w->bytes = r->bytes;
    w->count = r->count;
    if (segment_wants_room(s, r->bytes) && !log_device_lags(l))
        w->allocated_n = segment_claim_room(s, r->bytes, l->config.segment_bytes);
    l->writing = true;
    return ERR_OK;
}

static bool has_valid_checksums(const uint8_t *p, int64_t bytes)
{
    struct head h;

    for (int64_t at = 0; at < bytes; at += h.size)
        if (!head_parse(p + at, &h) || !head_crc_ok(&h, p + at))
            return false;
    return true;
}

/* tmpfs would allocate memory pages, which leave the processor's cache before they are written. */
static bool gains_from_allocation(int fd)
{
    struct statfs system;

    return fstatfs(fd, &system) || system.f_type != TMPFS_MAGIC;
}

/* Uses only what does not change while the segment is held. */
void log_write_run(struct log_write *w)
{
    struct fs *fs = w->segment->fs;
    int fd = w->segment->fd, count = w->given ? 1 : (int)w->count;
    struct iovec v[LOG_APPEND_MAX];

    if (w->verifies_crc && !has_valid_checksums(w->given, w->bytes)) {
        w->error = ERR_CORRUPT;
        return;
    }
    v[0] = (struct iovec){ (void *)(uintptr_t)w->given, (size_t)w->bytes };
    for (int i = 0; !w->given && i < count; i++) {
        const struct log_client_batch *b = &w->batches[i];

        if (w->computes_crc)
            be32_put(b->p + BATCH_AT_CRC, crc32c(0, b->p + HEAD_CRC_FROM, b->n - HEAD_CRC_FROM));
        v[i] = (struct iovec){ b->p, b->n };
    }
    if (w->allocated_n && gains_from_allocation(fd)) /* only for speed: the write decides about space */
        (void)fs_allocate(fs, fd, w->position, w->allocated_n);
    w->error = fs_pwritev(fs, fd, v, count, w->position);
    if (w->error) /* a short write may have left a torn tail: cut it off */
        w->is_torn = fs_truncate(fs, fd, w->position) != ERR_OK;
}

static void undo_write(struct log *l, const struct log_write *w)
{
    const struct segment *s = w->segment;
    bool broken = w->is_torn;

    /* The cut-back of a torn write lasts, also if the segment is never flushed again. */
    if (!broken && (s->next <= l->recovery_point || l->flushing))
        broken = fs_sync(l->fs, s->fd, false) != ERR_OK;
    l->broken |= broken;
    epochs_truncate_end(&l->epochs, l->end);
}

static void append_note(struct log *l, const struct head *h)
{
    struct segment *s = log_active(l);

    tail_put(l->tail, h->base, h->last, s->size);
    segment_note(s, h, l->config.index_interval_bytes);
}

static void append_publish(struct log *l, int64_t bytes)
{
    int64_t first = l->end;

    INVARIANT(log_active(l)->next > l->end);
    PUBLISH(l->bytes, l->bytes + bytes);
    PUBLISH(l->end, log_active(l)->next);
    log_hold(l, first);
    log_flusher_note(l);
    if (log_active(l)->size >= l->config.segment_bytes / 2)
        chore_prepare(l);
}

static void publish_write(struct log *l, const struct log_write *w)
{
    const uint8_t *at = w->given;
    struct head h;

    w->segment->dirty = w->segment->expects_appends = true;
    index_keep_room(&w->segment->index, w->count);
    for (uint32_t i = 0; i < w->count; i++) {
        MUST(head_parse(at ? at : w->batches[i].p, &h));
        append_note(l, &h);
        if (at)
            at += h.size;
    }
    append_publish(l, w->bytes);
}

err_t log_write_end(struct log *l, struct log_write *w)
{
    INVARIANT(l->writing && w->segment == log_active(l) && w->segment->size == w->position);
    l->writing = false;
    if (w->error)
        undo_write(l, w);
    else
        publish_write(l, w);
    segment_release(w->segment);
    w->segment = NULL;
    return w->error;
}

int64_t log_segment_room(const struct log *l)
{
    return l->config.segment_bytes - log_active(l)->size;
}

static err_t client_batch_check(const struct log *l, const struct log_client_batch *b, struct head *ret)
{
    if (b->n < HEAD_BYTES || !head_parse(b->p, ret) || ret->size != (int64_t)b->n)
        return ERR_MALFORMED;
    if (ret->size > l->config.max_message_bytes || ret->size > l->config.segment_bytes)
        return ERR_TOO_LARGE;
    return ERR_OK;
}

/* Stamps the batch: it becomes ours at `base`. log_write_run computes the new checksum. */
static void client_batch_stamp(const struct log *l, struct log_client_batch *b, int64_t base, int64_t last,
                               int32_t epoch, int64_t now_ms)
{
    b->ret = (struct log_appended){ base, last, -1 };
    be64_put(b->p, (uint64_t)base);
    be32_put(b->p + BATCH_AT_LEADER_EPOCH, (uint32_t)epoch);
    if (!l->config.log_append_time)
        return;
    b->ret.log_append_time_ms = now_ms;
    be16_put(b->p + BATCH_AT_ATTRIBUTES, be16_get(b->p + BATCH_AT_ATTRIBUTES) | HEAD_ATTR_APPEND_TIME);
    be64_put(b->p + BATCH_AT_MAX_TIMESTAMP, (uint64_t)now_ms);
}

/* Checks and stamps all. */
static err_t client_batches_run(struct log *l, struct log_client_batch *b, int count, int32_t epoch,
                                int64_t now_ms, struct batch_run *ret)
{
    struct head h;
    err_t e;

    *ret = (struct batch_run){ .first = l->end, .last = l->end - 1, .max_timestamp = -1 };
    for (int i = 0; i < count; i++) {
        e = client_batch_check(l, &b[i], &h);
        if (e)
            return e;
        client_batch_stamp(l, &b[i], ret->last + 1, ret->last + 1 + h.last - h.base, epoch, now_ms);
        ret->last = b[i].ret.last_offset;
        ret->bytes += h.size;
        ret->count++;
        h.max_timestamp = l->config.log_append_time ? now_ms : h.max_timestamp;
        if (h.max_timestamp > ret->max_timestamp)
            ret->max_timestamp = h.max_timestamp;
    }
    return ret->bytes > APPEND_BYTES_MAX ? ERR_TOO_LARGE : ERR_OK;
}

err_t log_write_begin_leader(struct log *l, struct log_client_batch *b, int count, int32_t leader_epoch,
                             int64_t now_ms, struct log_write *ret)
{
    struct batch_run run;
    err_t e;

    INVARIANT(count > 0 && count <= LOG_APPEND_MAX);
    e = log_may_append(l);
    if (e)
        return e;
    if (leader_epoch < epochs_last(&l->epochs))
        return ERR_STALE;
    e = client_batches_run(l, b, count, leader_epoch, now_ms, &run);
    if (!e)
        e = append_prepare(l, &run, now_ms);
    if (e)
        return e;
    epochs_assign(&l->epochs, leader_epoch, run.first);
    *ret = (struct log_write){ .batches = b, .computes_crc = l->config.log_append_time };
    return begin_write(l, &run, ret);
}

err_t log_append_leader_many(struct log *l, struct log_client_batch *b, int count, int32_t leader_epoch,
                             int64_t now_ms)
{
    struct log_write w;
    err_t e = log_write_begin_leader(l, b, count, leader_epoch, now_ms, &w);

    if (e)
        return e;
    log_write_run(&w);
    return log_write_end(l, &w);
}

err_t log_append_leader(struct log *l, uint8_t *p, size_t n, int32_t leader_epoch, int64_t now_ms,
                        struct log_appended *ret)
{
    struct log_client_batch b = { .p = p, .n = n };
    err_t e;

    e = log_append_leader_many(l, &b, 1, leader_epoch, now_ms);
    if (!e)
        *ret = b.ret;
    return e;
}

/* Whole batches at the front of p[0..n), checked; a partial one at the end is left out. */
static err_t given_batches_run(const struct log *l, const uint8_t *p, size_t n, bool verifies_crc,
                               struct batch_run *ret)
{
    struct head h;

    *ret = (struct batch_run){ .first = -1, .last = l->end - 1, .max_timestamp = -1 };
    while (n - (size_t)ret->bytes >= HEAD_BYTES) {
        const uint8_t *at = p + ret->bytes;

        if (!head_parse(at, &h))
            return ERR_CORRUPT;
        if (h.size > (int64_t)n - ret->bytes)
            break;
        if (verifies_crc && !head_crc_ok(&h, at))
            return ERR_CORRUPT;
        /* A gap in the metadata log is damage to every reader: it never gets in. */
        if (h.base <= ret->last || (l->metadata_log && h.base != ret->last + 1))
            return ERR_OUT_OF_RANGE;
        if (ret->first < 0)
            ret->first = h.base;
        if (h.last - ret->first > INT32_MAX)
            return ERR_TOO_LARGE;
        ret->has_other_epoch |= h.epoch != epochs_last(&l->epochs);
        ret->last = h.last;
        ret->bytes += h.size;
        ret->count++;
        if (h.max_timestamp > ret->max_timestamp)
            ret->max_timestamp = h.max_timestamp;
    }
    return ret->bytes > APPEND_BYTES_MAX ? ERR_TOO_LARGE : ERR_OK;
}

err_t log_append_as_is(struct log *l, const uint8_t *p, size_t n)
{
    struct log_write w = { .given = p };
    struct batch_run run;
    struct head h;
    err_t e;

    e = log_may_append(l);
    if (!e)
        e = given_batches_run(l, p, n, true, &run);
    if (e || !run.count)
        return e;
    e = append_prepare(l, &run, 0);
    if (e)
        return e;
    for (int64_t at = 0; at < run.bytes && head_parse(p + at, &h); at += h.size)
        epochs_assign(&l->epochs, h.epoch, h.base);
    e = begin_write(l, &run, &w);
    if (e)
        return e;
    log_write_run(&w);
    return log_write_end(l, &w);
}

/* Unverified batches must not roll the log or change its epochs. */
bool log_write_begin_follower(struct log *l, const uint8_t *p, size_t n, struct log_write *ret)
{
    struct batch_run run;

    *ret = (struct log_write){ .given = p, .verifies_crc = true };
    if (log_may_append(l) || given_batches_run(l, p, n, false, &run) || !run.count || run.has_other_epoch ||
        log_roll_due(l, run.bytes, run.last, run.max_timestamp, 0))
        return false;
    return !append_prepare(l, &run, 0) && !begin_write(l, &run, ret);
}
