#include "broker/log/aborted.h"

#include <fcntl.h>

#include "broker/log/log_internal.h"
#include "broker/log/files/names.h"
#include "broker/log/trust.h"

/* Bytes of the segment's index, which no chore is about to change; the file is looked for once. */
static err_t index_bytes(struct segment *s, int64_t *ret)
{
    struct path p;
    int fd = -1;
    err_t e;

    if (s->txn_bytes < 0) {
        p = path_of(s->dir, s->base, FILE_TXNINDEX, FILE_LIVE);
        e = fs_open(s->fs, p.text, O_PATH, 0, &fd);
        if (e && e != ERR_NOT_FOUND)
            return e;
        s->txn_bytes = e ? 0 : fs_size_of(fd);
        (void)fs_close(s->fs, fd);
    }
    *ret = s->txn_bytes;
    return ERR_OK;
}

/* A file that is there takes an entry here and now; else its chores do it, in their order. */
err_t log_note_aborted(struct log *l, const struct aborted_txn *t)
{
    struct segment *s = l->segments[log_floor(l, t->last_offset)];
    int64_t size = 0;
    err_t e = s->aborted.chores ? ERR_OK : index_bytes(s, &size);

    if (e && e != ERR_BUSY) /* the marker is in the log already: its entry waits for nobody */
        return e;
    s->txn_dirty = true;
    if (!size)
        return chore_note_aborted(l, s, t);
    e = txn_index_append(l->fs, l->dir, s->base, size, t);
    if (!e)
        s->txn_bytes = size + TXN_ENTRY;
    return e;
}

err_t log_forget_aborted(struct log *l, int64_t offset)
{
    uint32_t first = log_floor(l, offset);
    int64_t size;
    err_t e = ERR_OK;

    /* An absent file is not looked for again. A file system need not cache its absence, so a caller that
     * repeats this after ERR_BUSY would never get past the second such segment. */
    for (uint32_t i = first; !e && i < l->segments_n; i++)
        if (!l->segments[i]->aborted.chores && l->segments[i]->txn_bytes) {
            l->segments[i]->txn_bytes = -1; /* whatever a crash has made of it */
            e = index_bytes(l->segments[i], &size);
        }
    for (uint32_t i = first; !e && i < l->segments_n; i++) {
        struct segment *s = l->segments[i];

        if (!s->aborted.chores && !s->txn_bytes)
            continue;
        s->txn_dirty = s->base < offset;
        e = chore_forget_aborted(l, s, offset);
    }
    return e;
}

bool log_has_aborted(struct log *l, int64_t offset)
{
    int64_t size;

    for (uint32_t i = log_floor(l, offset); i < l->segments_n; i++)
        if (l->segments[i]->aborted.chores || l->segments[i]->trust.has_transactions ||
            l->segments[i]->trust.has_open_transaction || index_bytes(l->segments[i], &size) || size)
            return true;
    return false;
}

/* Of a file that a chore is at, or has yet to come to: the entries before those that memory has. */
static err_t read_changing(const struct segment *s, struct buf *ret)
{
    struct path p = path_of(s->dir, s->base, FILE_TXNINDEX, FILE_LIVE);
    struct aborted_txn t;
    size_t n = 0;
    err_t e = s->aborted.from > s->base ? fs_read_all(s->fs, p.text, TXN_INDEX_BYTES_MAX, ret) : ERR_OK;

    if (e && e != ERR_NOT_FOUND)
        return e;
    while (txn_entry_get(buf_slice(ret), n, &t) && t.last_offset < s->aborted.from)
        n++;
    ret->n = n * TXN_ENTRY;
    buf_put(ret, s->aborted.entries.p, s->aborted.entries.n);
    return txn_index_check(buf_slice(ret), s->base, NULL);
}

static err_t read_index(struct segment *s, struct buf *ret)
{
    int64_t size;
    err_t e;

    if (s->aborted.chores)
        return read_changing(s, ret);
    e = index_bytes(s, &size);
    return e || !size ? e : txn_index_read(s->fs, s->dir, s->base, ret, NULL);
}

err_t log_aborted(struct log *l, int64_t offset, int64_t upper, struct buf *ret)
{
    OWNED_BUF file = { 0 };
    err_t e = trust_check_aborted(l, offset, upper);

    if (e)
        return e;
    /* A marker may lie in a later segment than what it aborts: only an entry's last stable
     * offset says that no more can come. */
    for (uint32_t i = log_floor(l, offset); i < l->segments_n; i++) {
        buf_clear(&file);
        e = read_index(l->segments[i], &file);
        if (e)
            return e == ERR_CORRUPT ? log_suspect(l, l->segments[i]->base) : e;
        if (txn_index_collect(buf_slice(&file), offset, upper, ret))
            break;
    }
    return ERR_OK;
}

static err_t sync_one(struct log *l, struct segment *s)
{
    struct path p = path_of(l->dir, s->base, FILE_TXNINDEX, FILE_LIVE);
    int fd = -1;
    err_t e;

    e = fs_open(l->fs, p.text, O_RDWR, 0, &fd);
    if (e)
        return e;
    e = fs_sync(l->fs, fd, false);
    (void)fs_close(l->fs, fd);
    s->txn_dirty = e != ERR_OK;
    return e;
}

err_t log_sync_aborted(struct log *l)
{
    err_t e = ERR_OK;

    for (uint32_t i = 0; !e && i < l->segments_n; i++)
        if (l->segments[i]->txn_dirty)
            e = sync_one(l, l->segments[i]);
    return e;
}

int64_t log_span_upper(struct log *l, const struct log_span *span, int64_t limit)
{
    const struct segment *s = span->ref;
    int64_t end = span->position + (int64_t)span->n;
    uint8_t p[HEAD_BYTES];
    struct head h;

    if (end >= s->size)
        return s->next < limit ? s->next : limit;
    if (fs_pread(l->fs, span->fd, p, sizeof(p), end) || !head_parse(p, &h))
        return limit;
    return h.base < limit ? h.base : limit;
}
