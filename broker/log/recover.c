/* What happens when a log is opened: list, tidy, scan, judge, cut.
 *
 *   clean      the heads of the last segment from its last index entry on; when they do not lead to
 *              its end, its batches from there on
 *   unclean    every batch from the recovery point on
 *   metadata   every batch
 * A batch that does not check ends the scan. It is a torn tail, and cut, only if nothing
 * good lies behind it and nothing was promised there; all else is damage and stays. After a
 * new start of the machine only the promise counts (boot.h).
 *
 *   [0 .. 99][100 .. 1|    ][200 .. 299]    offsets are missing before 200: a hole
 * A segment ends where the next one begins: appends see to it, and compaction keeps the last batch.
 * So a hole is what a power cut took, and the log is cut there. Two holes are none: below the
 * recovery point nothing is lost, and Apache Kafka's cleaner leaves the ends of segments out. */
#include "broker/log/log_internal.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "broker/log/aborted.h"
#include "broker/log/files/names.h"
#include "common/clock.h"
#include "common/invariant.h"

enum { HOLE_MAX = 1 << 30, FOLIO_BYTES_MAX = 2 * 1024 * 1024 };

struct recovery {
    struct log *l;
    const struct log_open *o;
    struct why *reterr;
    uint8_t *buf;       /* SCAN_HEAP_BYTES */
    int64_t promised;   /* below this offset a missing batch is damage */
    int64_t lost_index; /* where the first segment without an offset index begins; INT64_MAX: none */
    bool epochs_known;  /* leader-epoch-checkpoint was read */
    int64_t epochs_start; /* where its first epoch begins; -1: it names none */
    bool apache;        /* Apache Kafka wrote the log last, and compacts it */
    bool passed_hole;   /* one of its holes lies above the recovery point */
};

/* One segment's scan: `bad` when it ended before the end of the file. */
struct scanned {
    int64_t file_size;
    bool bad;
    bool misplaced;     /* the bad one is whole and good, but its offset is wrong */
};

static err_t damage(struct recovery *r, const struct segment *s, const char *rule)
{
    return why(r->reterr, ERR_CORRUPT, "%s/%020lld.log at byte %lld (offset %lld): %s", r->l->dir,
               (long long)s->base, (long long)s->size, (long long)s->next, rule);
}

static err_t file_size(struct segment *s, int64_t *ret)
{
    struct stat st;
    err_t e;

    e = segment_open(s);
    if (!e && fstat(s->fd, &st) < 0)
        e = ERR_IO;
    if (!e)
        *ret = st.st_size;
    return e;
}

/* --- the files of the directory --- */

static void add_segment(struct recovery *r, int64_t base, int64_t now_ms)
{
    log_push_segment(r->l, segment_new(r->l->fs, r->l->dir, base, now_ms));
    log_active(r->l)->index_missing = true;
}

/* Names come sorted: x.index, x.log, x.timeindex. */
static void list_segments(struct recovery *r, const char *names)
{
    int64_t base, indexed = -1, now_ms = clock_wall_ms();
    enum file_kind kind;
    enum file_state state;

    for (const char *s = names; *s; s += strlen(s) + 1) {
        if (!file_name_parse(s, &base, &kind, &state) || state != FILE_LIVE)
            continue;
        if (kind == FILE_INDEX)
            indexed = base;
        if (kind == FILE_LOG) {
            add_segment(r, base, now_ms);
            log_active(r->l)->index_missing = indexed != base;
            if (indexed != base && base < r->lost_index)
                r->lost_index = base;
        }
    }
}

static err_t size_segments(struct recovery *r)
{
    struct log *l = r->l;

    for (uint32_t i = 0; i < l->segments_n; i++) {
        struct segment *s = l->segments[i];
        struct path p = path_of(l->dir, s->base, FILE_LOG, FILE_LIVE);
        int64_t size = fs_size(p.text);

        if (size < 0)
            return why(r->reterr, ERR_IO, "%s: cannot read the file size", p.text);
        if (size > INT32_MAX)
            return why(r->reterr, ERR_UNSUPPORTED, "%s: the segment is %lld bytes long, but the limit is %d",
                       p.text, (long long)size, INT32_MAX);
        s->size = size;
        if (i + 1 < l->segments_n)
            s->next = l->segments[i + 1]->base;
    }
    return ERR_OK;
}

/* --- scanning --- */

/* The entry to scan from: below `trusted`, and after a crash not above what the time index
 * vouches for (its newest entries may be lost while the offset index kept its own). */
static err_t scan_entry(struct recovery *r, struct segment *s, int64_t trusted, struct offset_entry *ret)
{
    struct scan scan;
    struct head h;
    int64_t upto = trusted - 1;
    err_t e;

    if (!r->o->clean && upto > s->index.last_time_offset)
        upto = s->index.last_time_offset;
    e = index_find_offset(&s->index, upto, ret);
    if (e || !ret->position)
        return e;
    scan_init(&scan, s->fs, s->fd, ret->position < s->size ? ret->position : s->size, s->size, r->buf,
              SCAN_HEAP_BYTES);
    e = scan_next(&scan, &h);
    if (!e)
        e = scan_check_crc(&scan, &h);
    if (!e && h.last == ret->offset)
        return ERR_OK;
    /* An index that lies is not used at all; and a scan that begins at a bad batch would not
     * know which offset it has come to. */
    *ret = (struct offset_entry){ s->base, 0 };
    return e == ERR_CORRUPT || e == ERR_AGAIN ? ERR_OK : e;
}

/* Sets `s` to what it is before the batch at `from`, indexes included. */
static err_t scan_begin(struct recovery *r, struct segment *s, int64_t trusted, struct scan *scan)
{
    struct offset_entry from = { s->base, 0 };
    err_t e;

    e = index_load(&s->index, s->size, INT64_MAX, !r->o->clean);
    s->index.dirty = !r->o->clean; /* whoever wrote it may not have synced it */
    if (!e && trusted > s->base)
        e = scan_entry(r, s, trusted, &from);
    if (!e && !from.position && s->index.offset.n + s->index.time.n)
        e = index_truncate(&s->index, s->base);
    else if (!e && from.position && (s->index.ragged || s->index.last_offset > from.offset))
        e = index_truncate(&s->index, from.offset + 1);
    if (e)
        return e;
    s->index_loaded = true;
    s->max_timestamp = s->index.last_timestamp;
    s->max_timestamp_offset = s->index.last_time_offset;
    scan_init(scan, s->fs, s->fd, from.position, s->size, r->buf, SCAN_HEAP_BYTES);
    s->size = from.position;
    s->next = s->base;
    return ERR_OK;
}

/* Compaction leaves gaps between batches; the metadata log has none. */
static bool in_order(const struct recovery *r, const struct segment *s, const struct head *h)
{
    return h->base >= s->next && h->last - s->base <= INT32_MAX &&
           (!r->o->metadata_log || h->base == s->next);
}

/* Epochs begin anew where the scan begins: what is stored behind it may be wrong. */
static void note_epoch(struct recovery *r, const struct segment *s, const struct head *h)
{
    if (r->epochs_known && r->o->clean)
        return;
    if (s->next == s->base)
        epochs_truncate_end(&r->l->epochs, h->base);
    epochs_assign(&r->l->epochs, h->epoch, h->base);
}

/* Pages whose writeback failed stay in the page cache, clean and correct, while the device lacks them.
 * Evicting the clean pages makes the scan see the device. Dirty pages stay; their flush reports its own
 * errors. After a reported error (`rebooted`) a page can be partly dirty, so it is written first. */
static void evict_unflushed(const struct recovery *r, const struct segment *s, int64_t position)
{
    if (r->o->clean)
        return;
    if (r->o->rebooted)
        (void)fdatasync(s->fd);
    (void)posix_fadvise(s->fd, position - position % FOLIO_BYTES_MAX, 0, POSIX_FADV_DONTNEED);
}

static err_t scan_segment(struct recovery *r, struct segment *s, int64_t trusted, struct scanned *ret)
{
    struct scan scan;
    struct head h;
    err_t e;

    *ret = (struct scanned){ 0 };
    e = file_size(s, &s->size);
    ret->file_size = s->size;
    if (!e)
        e = scan_begin(r, s, trusted, &scan);
    if (!e) {
        evict_unflushed(r, s, scan.pos);
        scan.buf_n = 0;
    }
    while (!e && !(e = scan_next(&scan, &h))) {
        e = scan_check_crc(&scan, &h);
        if (!e && !in_order(r, s, &h)) {
            ret->misplaced = true;
            e = ERR_CORRUPT;
        }
        if (!e)
            e = index_make_room(&s->index, 1);
        if (e)
            break;
        note_epoch(r, s, &h);
        segment_note(s, &h, r->l->config.index_interval_bytes);
        r->l->recovered.scanned_bytes += h.size;
        scan_skip(&scan, &h);
    }
    ret->bad = e == ERR_CORRUPT;
    return e == ERR_AGAIN || e == ERR_CORRUPT ? ERR_OK : e;
}

/* --- judging --- */

/* A head of zeros was never written: the page is one that a power cut kept from the
 * device while it grew the file. */
static err_t never_written(struct segment *s, int64_t file_bytes, bool *ret)
{
    uint8_t p[HEAD_BYTES] = { 0 };
    int64_t n = file_bytes - s->size < HEAD_BYTES ? file_bytes - s->size : HEAD_BYTES;
    err_t e;

    *ret = true;
    e = fs_pread(s->fs, s->fd, p, (size_t)n, s->size);
    for (int64_t i = 0; i < n; i++)
        *ret &= p[i] == 0;
    return e;
}

/* Looks for a good batch behind the bad one, also in the later segments. */
static err_t good_behind(struct recovery *r, uint32_t i, int64_t file_bytes, bool *ret)
{
    struct segment *s = r->l->segments[i];
    struct scan scan;
    int64_t at, size;
    err_t e;

    scan_init(&scan, s->fs, s->fd, s->size, file_bytes, r->buf, SCAN_HEAP_BYTES);
    e = scan_find_good(&scan, s->size, s->base, &at);
    *ret = at >= 0;
    for (uint32_t k = i + 1; !e && !*ret && k < r->l->segments_n; k++) {
        e = file_size(r->l->segments[k], &size);
        if (e)
            break;
        scan_init(&scan, s->fs, r->l->segments[k]->fd, 0, size, r->buf, SCAN_HEAP_BYTES);
        e = scan_find_good(&scan, -1, s->base, &at);
        *ret = at >= 0;
        segment_close_files(r->l->segments[k]);
    }
    return e;
}

/* The batch at the end of segment `i` as scanned is bad: a torn tail (ERR_OK) or damage? */
static err_t judge(struct recovery *r, uint32_t i, const struct scanned *scanned)
{
    struct segment *s = r->l->segments[i];
    bool yes;
    err_t e;

    if (r->o->clean)
        return damage(r, s, "found a corrupt batch although the log was shut down cleanly");
    /* The checksum does not cover the offset: this one or one before it was flipped. */
    if (scanned->misplaced && (!r->o->rebooted || s->next < r->promised))
        return damage(r, s,
                      "the batch has a valid checksum, but its offset does not follow the previous batch");
    if (s->next < r->promised)
        return damage(r, s, "found a corrupt batch in data that was already flushed to disk");
    if (r->o->rebooted)
        return ERR_OK;
    e = never_written(s, scanned->file_size, &yes);
    if (e || yes)
        return e;
    e = good_behind(r, i, scanned->file_size, &yes);
    if (e)
        return e;
    return yes ? damage(r, s,
                        "found a corrupt batch followed by valid batches, which an interrupted write cannot "
                        "cause")
               : ERR_OK;
}

/* --- cutting --- */

/* Only a repair cuts what was promised: the promise goes first. */
static err_t take_promise_back(struct recovery *r, int64_t end)
{
    return end < r->o->recovery_point && r->o->lowered ? r->o->lowered(r->o->arg, r->l, end) : ERR_OK;
}

/* Segment `i` ends where its scan ended, and the log with it. */
static err_t cut_after(struct recovery *r, uint32_t i, const struct scanned *scanned)
{
    struct log *l = r->l;
    struct segment *s = l->segments[i];
    err_t e = take_promise_back(r, s->next);

    if (e)
        return e;
    l->recovered.cut_bytes += scanned->file_size - s->size;
    l->recovered.cut_offset = s->next;
    while (!e && l->segments_n > i + 1) {
        l->recovered.cut_bytes += log_active(l)->size;
        e = log_drop_segment(l, l->segments_n - 1);
    }
    if (!e && scanned->file_size > s->size)
        e = fs_truncate(l->fs, s->fd, s->size);
    if (!e) /* a flush passes over a segment that ends at the recovery point */
        e = fs_sync(l->fs, s->fd, false);
    l->names_dirty = true;
    return e;
}

/* Apache Kafka makes the index of the active segment as large as it may become. Killed, it leaves it
 * so, and a recovery point that is up to a minute old: segments that were flushed and compacted since
 * lie above. */
static bool left_by_apache(const struct log *l)
{
    const struct segment *s = log_active(l);
    struct path p = path_of(l->dir, s->base, FILE_INDEX, FILE_LIVE);
    struct offset_entry last;

    if (fs_size(p.text) != l->config.segment_index_bytes / OFFSET_ENTRY * OFFSET_ENTRY)
        return false;
    last = index_peek(&s->index);
    return last.offset == s->base && last.position == 0;
}

/* Offsets are missing between segment `i` and the next one, and were lost. So many that no segment
 * could hold both ends were left out by compaction. */
static bool hole_behind(struct recovery *r, uint32_t i)
{
    struct segment *s = r->l->segments[i];
    int64_t missing = i + 1 < r->l->segments_n ? r->l->segments[i + 1]->base - s->next : 0;

    if (r->o->clean || missing <= 0)
        return false;
    if (r->o->metadata_log)
        return true;
    if (s->next < r->promised || (r->l->config.compact && missing > HOLE_MAX))
        return false;
    r->passed_hole |= r->apache;
    return !r->apache;
}

/* The next start cannot tell any more who wrote the log: its segments go below the recovery point,
 * all but the active one, which has not been touched yet. */
static err_t promise_sealed(struct recovery *r)
{
    struct log *l = r->l;
    err_t e = ERR_OK;

    for (uint32_t i = log_floor(l, r->promised); !e && i + 1 < l->segments_n; i++) {
        e = segment_open(l->segments[i]);
        if (!e)
            e = fs_sync(l->fs, l->segments[i]->fd, false);
        segment_close_files(l->segments[i]);
    }
    if (!e)
        e = fs_sync_dir(l->fs, l->dir);
    if (e)
        return e;
    r->promised = log_active(l)->base;
    return r->o->lowered ? r->o->lowered(r->o->arg, l, r->promised) : ERR_OK;
}

/* A wrong offset may be that of any batch before the one that does not follow: none of the
 * segment's is trusted. */
static err_t distrust(struct segment *s)
{
    s->size = 0;
    s->next = s->base;
    s->max_timestamp = s->first_timestamp = -1;
    s->max_timestamp_offset = s->base;
    return index_truncate(&s->index, s->base);
}

/* A process that was killed gave no room back. The segment is read on from its end. */
static void find_room(struct segment *s, bool last)
{
    struct stat st;

    if (last && s->fd >= 0 && !fstat(s->fd, &st) && st.st_blocks * 512 > s->size + SEGMENT_ROOM_BYTES / 4)
        s->room = st.st_blocks * 512;
}

static err_t recover_segment(struct recovery *r, uint32_t i, int64_t trusted)
{
    struct segment *s = r->l->segments[i];
    bool last = i + 1 == r->l->segments_n, cut;
    struct scanned scanned;
    err_t e;

    e = last && r->passed_hole ? promise_sealed(r) : ERR_OK;
    if (!e)
        e = scan_segment(r, s, trusted, &scanned);
    if (e)
        return why(r->reterr, e, "%s/%020lld.log: %s", r->l->dir, (long long)s->base, fs_error_text(e));
    if (scanned.bad)
        e = judge(r, i, &scanned);
    else if (!last && s->next > r->l->segments[i + 1]->base)
        e = damage(r, s, "the segment's offsets overlap those of the next segment");
    else if (hole_behind(r, i) && s->next < r->promised)
        e = damage(r, s, "records that were already flushed to disk are missing");
    cut = scanned.bad || hole_behind(r, i) || e == ERR_CORRUPT;
    if (e == ERR_CORRUPT && r->o->repair)
        e = scanned.misplaced ? distrust(s) : ERR_OK;
    if (e)
        return e;
    if (cut)
        e = cut_after(r, i, &scanned);
    else if (!last)
        e = segment_seal(s);
    if (!cut && !last) /* as after a clean start, so that a missing end is checked before it is used */
        s->next = r->l->segments[i + 1]->base;
    find_room(s, last);
    segment_close_files(s);
    return e;
}

/* --- the whole --- */

/* Not there, or not to be read: every head is looked at to know the epochs again. */
static err_t load_epochs(struct recovery *r, struct buf *ret_text)
{
    struct path p = path_in(r->l->dir, CHECKPOINT_EPOCHS);
    err_t e;

    e = fs_read_all(r->l->fs, p.text, CHECKPOINT_BYTES_MAX, ret_text);
    if (!e)
        e = epoch_checkpoint_parse(str_make(buf_text(ret_text), ret_text->n), &r->l->epochs.entries,
                                   &r->l->epochs.n, NULL);
    r->epochs_known = !e && ret_text->n;
    r->epochs_start = r->l->epochs.n ? r->l->epochs.entries[0].start : -1;
    return e == ERR_NOT_FOUND || e == ERR_CORRUPT ? ERR_OK : e;
}

/* A start that changed nothing writes nothing: there are thousands of these files. */
static err_t settle_epochs(struct recovery *r, const struct buf *text)
{
    struct epochs *c = &r->l->epochs;
    OWNED_BUF now = { 0 };
    bool other, end;
    err_t e;

    epoch_checkpoint_print(c->entries, c->n, &now);
    other = !slice_eq(buf_slice(&now), buf_slice(text)) && (c->n || text->n);
    c->changed = false;
    epochs_truncate_end(c, r->l->end);
    end = c->changed;
    c->changed = false;
    epochs_truncate_start(c, log_start_offset(r->l));
    other |= c->changed;
    c->changed = other || end;
    r->l->epochs_wait = end && !other;
    e = other ? log_store_epochs(r->l) : ERR_OK;
    return err_is_shortage(e) ? ERR_OK : e; /* written before the next batch */
}

/* The heads from the last index entry to the end of the file; false when they do not lead there. */
static bool walk_to_end(struct segment *s, const struct offset_entry *from, struct head *ret_last)
{
    uint8_t buf[SCAN_STACK_BYTES];
    struct scan scan;
    struct head h;
    int64_t next = s->base;
    err_t e;

    if (from->position < 0 || from->position > s->size - HEAD_BYTES)
        return false;
    scan_init(&scan, s->fs, s->fd, from->position, s->size, buf, sizeof(buf));
    while (!(e = scan_next(&scan, &h))) {
        if (h.base < next || h.last - s->base > INT32_MAX ||
            (next == s->base && from->position && h.last != from->offset))
            return false;
        next = h.last + 1;
        *ret_last = h;
        scan_skip(&scan, &h);
    }
    return e == ERR_AGAIN;
}

/* A log that was closed cleanly: where its last segment ends is all there is to know, and the indexes
 * are there when somebody asks. Else false: everything is looked at. */
static bool reopen(struct recovery *r)
{
    struct segment *s = log_active(r->l);
    struct offset_entry last;
    struct head h = { 0 };
    bool known;

    for (uint32_t i = 0; i < r->l->segments_n; i++)
        if (r->l->segments[i]->index_missing)
            return false;
    if (!r->o->clean || !r->epochs_known || r->o->metadata_log || r->o->repair)
        return false;
    if (segment_empty(s))
        return true;
    if (segment_open(s))
        return false;
    last = index_peek(&s->index);
    known = walk_to_end(s, &last, &h);
    segment_close_files(s);
    if (!known)
        return false;
    s->next = h.last + 1;
    if (h.epoch < 0 || h.last < r->epochs_start || epochs_of(&r->l->epochs, h.last) == h.epoch)
        return true;
    r->epochs_known = false; /* the file is outdated or belongs to another log */
    epochs_clear(&r->l->epochs);
    return false;
}

/* The first segment whose small files may not be as they were written: they are flushed after it was
 * sealed, which may not have been yet when the recovery point is where the next one begins. */
static uint32_t first_unsettled(const struct recovery *r)
{
    int64_t point = r->o->recovery_point;

    return log_floor(r->l, point > 0 ? point - 1 : 0);
}

/* Trusted: offsets below it were checked when they were written and made durable. */
static err_t scan_all(struct recovery *r)
{
    struct log *l = r->l;
    uint32_t first = r->o->clean ? l->segments_n - 1 : first_unsettled(r);
    int64_t trusted = r->o->clean ? INT64_MAX : r->o->recovery_point;
    err_t e = ERR_OK;

    if (r->o->metadata_log || !r->epochs_known) {
        first = 0;
        trusted = 0;
    }
    r->apache = !r->o->clean && l->config.compact && left_by_apache(l);
    for (uint32_t i = 0; !e && i < l->segments_n; i++)
        if (i >= first || l->segments[i]->index_missing)
            e = recover_segment(r, i, i >= first ? trusted : 0);
    return e;
}

static err_t make_first(struct recovery *r, int64_t base)
{
    struct segment *s = segment_new(r->l->fs, r->l->dir, base, clock_wall_ms());
    err_t e;

    log_push_segment(r->l, s);
    s->index_loaded = true;
    e = segment_create(s->fs, s->dir, base, &s->fd);
    r->l->names_dirty = r->l->dir_new = true;
    return e ? why(r->reterr, e, "%s: cannot create the first segment: %s", r->l->dir, fs_error_text(e)) : e;
}

/* What DeleteRecords has deleted stays so. The epochs tell at once where the log begins, the checkpoint of
 * the whole directory a little later. Batches that never had an epoch lie below the first one, too. */
static int64_t start_by_epochs(const struct recovery *r)
{
    struct segment *s = r->l->segments[0];
    bool open = s->fd >= 0, deleted;
    uint8_t p[HEAD_BYTES];
    struct head h;

    if (r->o->clean || r->o->metadata_log || r->epochs_start <= s->base || segment_empty(s) ||
        segment_open(s))
        return s->base;
    deleted = !fs_pread(s->fs, s->fd, p, sizeof(p), 0) && head_parse(p, &h) && h.epoch >= 0 &&
              h.base < r->epochs_start;
    if (!open)
        segment_close_files(s);
    return deleted ? r->epochs_start : s->base;
}

/* Offsets of the log out of its segments and what the checkpoints said. */
static void set_offsets(struct recovery *r)
{
    struct log *l = r->l;
    int64_t bytes = 0;

    for (uint32_t i = 0; i < l->segments_n; i++)
        bytes += l->segments[i]->size;
    l->bytes = bytes;
    l->end = log_active(l)->next;
    l->start = start_by_epochs(r);
    if (l->start < r->o->log_start)
        l->start = r->o->log_start;
    l->recovered.trusted = r->o->clean ? l->end : l->segments[first_unsettled(r)]->base;
    if (r->lost_index < l->recovered.trusted) /* who removed it may have removed what lay beside it */
        l->recovered.trusted = r->lost_index;
    l->recovery_point = r->o->clean || r->promised > l->end ? l->end : r->promised;
    l->high_watermark = r->o->high_watermark > l->end ? l->end : r->o->high_watermark;
    if (l->high_watermark < l->start)
        l->high_watermark = l->start;
    /* Whoever was killed may not have flushed the names of what the next flush promises. */
    if (!r->o->clean && l->end > l->recovery_point)
        l->names_dirty = l->dir_new = true;
}

/* A truncated or outdated file can end at a batch boundary, so only the checkpoints reveal the loss. */
static err_t check_end(struct recovery *r)
{
    struct segment *s = log_active(r->l);
    int64_t expected = r->o->recovery_point;

    if (!r->o->rebooted && r->o->high_watermark > expected)
        expected = r->o->high_watermark;
    if (r->o->metadata_log || s->next >= expected || r->o->log_start >= expected)
        return ERR_OK;
    if (r->o->repair)
        return take_promise_back(r, s->next);
    return why(r->reterr, s->next < r->o->recovery_point ? ERR_CORRUPT : ERR_STALE,
               "%s: records are missing: the log ends at offset %lld, but its checkpoint is at offset %lld",
               r->l->dir, (long long)s->next, (long long)expected);
}

/* Either sign alone can be harmless: an outdated checkpoint, or a topic that was once compacted. */
static err_t check_not_foreign(struct recovery *r)
{
    struct segment *s = log_active(r->l);
    uint8_t bytes[HEAD_BYTES];
    struct head h;
    bool fits;

    if (!r->o->clean || r->l->config.compact || !r->o->recovery_point || s->next <= r->o->recovery_point ||
        segment_empty(s) || segment_open(s))
        return ERR_OK;
    fits = fs_pread(s->fs, s->fd, bytes, sizeof(bytes), 0) || !head_parse(bytes, &h) || h.base == s->base;
    segment_close_files(s);
    return fits ? ERR_OK
                : why(r->reterr, ERR_CONFLICT,
                      "%s/%020lld.log begins at offset %lld, which does not match its name; "
                      "the file belongs to another log",
                      r->l->dir, (long long)s->base, (long long)h.base);
}

/* The base offset of the last deleted segment before the first live one, or -1. */
static int64_t find_retired(const char *names)
{
    enum file_kind kind;
    enum file_state state;
    int64_t base, retired = -1;

    for (const char *s = names; *s; s += strlen(s) + 1) { /* sorted */
        if (!file_name_parse(s, &base, &kind, &state) || kind != FILE_LOG)
            continue;
        if (state != FILE_DELETED)
            break;
        retired = base;
    }
    return retired;
}

/* The epochs and the checkpoint must both say that the log begins earlier. The start of a log that is
 * or was tiered does not depend on its segments. */
static err_t mark_lost_head(struct recovery *r, int64_t retired)
{
    struct log *l = r->l;
    int64_t start = r->epochs_start > r->o->log_start ? r->epochs_start : r->o->log_start;
    int64_t end = l->segments[0]->base;
    struct segment *s;
    err_t e;

    if (!r->o->marks_lost_head || log_is_tiered(l) || r->epochs_start < 0 || start >= end ||
        retired >= start || end - start > INT32_MAX || fs_exists(path_in(l->dir, LOG_REMOTE_FILE).text))
        return ERR_OK;
    s = segment_new(l->fs, l->dir, start, clock_wall_ms());
    e = segment_create(s->fs, s->dir, start, &s->fd);
    if (e) {
        segment_unref(s);
        return why(r->reterr, e, "%s: cannot create a segment: %s", l->dir, fs_error_text(e));
    }
    log_push_segment(l, s);
    memmove(l->segments + 1, l->segments, (l->segments_n - 1) * sizeof(*l->segments));
    l->segments[0] = s;
    s->next = l->recovered.lost_head_end = end;
    s->index_loaded = l->names_dirty = true;
    e = segment_seal(s);
    segment_close_files(s);
    return e;
}

static err_t open_existing(struct recovery *r, char **names)
{
    struct log *l = r->l;
    OWNED_BUF epochs_text = { 0 };
    /* The epochs can be outdated after a crash on a full disk, or of an earlier release. In a compacted log,
     * deleted files prove nothing, because the cleaner leaves them too. */
    int64_t retired = r->o->clean || l->config.compact ? -1 : find_retired(*names);
    err_t e;

    e = log_tidy(l, names, r->reterr);
    if (!e)
        list_segments(r, *names);
    if (!e && !l->segments_n)
        e = make_first(r, r->o->log_start > 0 ? r->o->log_start : 0);
    if (!e)
        e = size_segments(r);
    if (!e)
        e = load_epochs(r, &epochs_text);
    if (!e && !reopen(r))
        e = scan_all(r);
    if (!e)
        e = check_end(r);
    if (!e)
        e = check_not_foreign(r);
    if (!e)
        e = mark_lost_head(r, retired);
    if (e)
        return e;
    set_offsets(r);
    e = log_load_remote_start(l, r->o->log_start);
    if (e)
        return why(r->reterr, e, "%s/%s: %s", l->dir, LOG_REMOTE_FILE, fs_error_text(e));
    if (l->end < l->start)
        return log_restart_at(l, l->start);
    if (!r->o->clean && segment_empty(log_active(l))) /* what it tells of was lost */
        e = log_forget_aborted(l, l->end);
    if (e)
        return e;
    e = log_prune_listed(l, *names);
    return e ? e : settle_epochs(r, &epochs_text);
}

static err_t make_directory(struct recovery *r)
{
    err_t e;

    e = fs_mkdir(r->l->fs, r->l->dir, 0755);
    if (e)
        return why(r->reterr, e, "%s: cannot create the directory: %s", r->l->dir, fs_error_text(e));
    e = make_first(r, r->o->log_start > 0 ? r->o->log_start : 0);
    if (e)
        return e;
    set_offsets(r);
    return log_load_remote_start(r->l, r->o->log_start);
}

/* Nothing lies there: all that is to be known of it is. */
static err_t make_later(struct recovery *r)
{
    struct log *l = r->l;
    struct segment *s = segment_new(l->fs, l->dir, 0, clock_wall_ms());

    log_push_segment(l, s);
    s->index_loaded = true;
    l->names_dirty = l->dir_new = true;
    set_offsets(r);
    log_set_flusher(l, r->o->flusher);
    if (r->o->before_create)
        (void)log_do_first(l, r->o->before_create, r->o->arg); /* only queued: it cannot fail */
    return chore_make(l, s);
}

err_t log_recover(struct log *l, const struct log_open *o, struct why *reterr)
{
    struct recovery r = { .l = l, .o = o, .reterr = reterr, .promised = o->recovery_point,
                          .lost_index = INT64_MAX };
    OWNED_MEM uint8_t *buf = NULL;
    OWNED_MEM char *names = NULL;
    err_t e;

    if (o->flusher)
        return make_later(&r);
    e = fs_list(l->dir, &names);
    if (e == ERR_NOT_FOUND)
        return make_directory(&r);
    if (e)
        return why(reterr, e, "%s: cannot list the directory: %s", l->dir, fs_error_text(e));
    r.buf = buf = mem_zero(SCAN_HEAP_BYTES);
    return open_existing(&r, &names);
}
