#include "controlplane/ha/records.h"

#include "common/clock.h"
#include "common/endian.h"

enum {
    HEADER_BYTES = 12,
    MARGIN_BYTES = 4096, /* for keys and a small value */
    PAGE_KEYS = 256,
};

void record_writer_done(struct record_writer *w)
{
    etcd_txn_done(&w->txn);
}

err_t record_flush(struct record_writer *w, struct why *reterr)
{
    OWNED_ETCD_RESULT result = { 0 };
    err_t e;

    if (!w->txn.request)
        return ERR_OK;
    e = etcd_commit(w->etcd, &w->txn, clock_mono_ms() + RECORD_TIMEOUT_MS, &result, reterr);
    etcd_txn_done(&w->txn);
    return e || result.succeeded ? e : why(reterr, ERR_NOT_LEADER, "this klammd is no longer the leader");
}

err_t record_make_room(struct record_writer *w, size_t operations, size_t bytes, struct why *reterr)
{
    bool is_full = w->txn.operations + operations > ETCD_OPERATIONS_MAX ||
                   w->txn.bytes + bytes + MARGIN_BYTES > ETCD_TXN_BYTES_MAX;
    err_t e = is_full ? record_flush(w, reterr) : ERR_OK;

    if (e || w->txn.request)
        return e;
    w->txn = etcd_txn_begin(w->etcd);
    if (w->created.key)
        etcd_require_created(&w->txn, w->created.key, w->created.revision);
    if (w->modified.key)
        etcd_require_modified(&w->txn, w->modified.key, w->modified.revision);
    return ERR_OK;
}

static err_t delete_pieces_from(struct record_writer *w, const char *name, size_t first, struct why *reterr)
{
    OWNED_MEM char *from = mem_printf("%s.%04zx", name, first);
    OWNED_MEM char *to = mem_printf("%s/", name);
    err_t e = record_make_room(w, 1, 0, reterr);

    if (!e)
        etcd_delete(&w->txn, from, to);
    return e;
}

err_t record_delete(struct record_writer *w, const char *name, struct why *reterr)
{
    return delete_pieces_from(w, name, 0, reterr);
}

err_t record_put(struct record_writer *w, const char *name, int64_t stamp, struct slice plain, bool replaces,
                 struct buf *ret_first, struct why *reterr)
{
    OWNED_BUF sealed = { 0 };
    OWNED_BUF piece = { 0 };
    size_t pieces;
    err_t e = ERR_OK;

    if (plain.n >= INT32_MAX)
        return why(reterr, ERR_TOO_LARGE, "a commit of %zu bytes is too large for etcd", plain.n);
    seal_bytes(w->key, name, plain, &sealed);
    pieces = (sealed.n + RECORD_PIECE_BYTES - 1) / RECORD_PIECE_BYTES;
    for (size_t i = pieces; !e && i--;) {
        OWNED_MEM char *key = mem_printf("%s.%04zx", name, i);
        size_t at = i * RECORD_PIECE_BYTES;

        buf_clear(&piece);
        buf_put_be64(&piece, (uint64_t)stamp);
        buf_put_be32(&piece, (uint32_t)pieces);
        buf_put(&piece, sealed.p + at, i + 1 < pieces ? RECORD_PIECE_BYTES : sealed.n - at);
        e = record_make_room(w, 2, piece.n, reterr);
        if (!e)
            etcd_put(&w->txn, key, buf_slice(&piece), 0);
    }
    if (ret_first)
        buf_put(ret_first, piece.p, piece.n);
    return e || !replaces ? e : delete_pieces_from(w, name, pieces, reterr);
}

/* The record whose pieces are being collected. */
struct assembly {
    const uint8_t *key;
    record_visit_fn visit;
    void *ctx;
    char *name;
    struct buf sealed;
    int64_t stamp;
    uint32_t expected, found;
};

static err_t finish_record(struct assembly *a, struct why *reterr)
{
    OWNED_BUF plain = { 0 };
    struct record r = { .name = a->name, .stamp = a->stamp };
    err_t e;

    if (!a->name)
        return ERR_OK;
    r.is_intact = !seal_break_bytes(a->key, a->name, buf_slice(&a->sealed), &plain);
    r.plain = buf_slice(&plain);
    e = a->visit(a->ctx, &r, reterr);
    mem_free(a->name);
    a->name = NULL;
    buf_clear(&a->sealed);
    return e;
}

/* Pieces that are missing or belong to another record are detected by the seal. */
static err_t add_piece(struct assembly *a, const struct etcd_entry *entry, struct why *reterr)
{
    const char *dot = strrchr(entry->key, '.');
    struct str name = str_make(entry->key, dot ? (size_t)(dot - entry->key) : 0);
    err_t e = a->name && !str_is(name, a->name) ? finish_record(a, reterr) : ERR_OK;
    int64_t stamp;

    if (e)
        return e;
    if (!dot || entry->value.n < HEADER_BYTES)
        return why(reterr, ERR_CORRUPT, "the key %.100s in etcd was not written by klammd", entry->key);
    stamp = (int64_t)be64_get(entry->value.p);
    if (!a->name) {
        a->name = mem_strndup(name.p, name.n);
        a->expected = be32_get(entry->value.p + 8);
        a->stamp = stamp;
        a->found = 0;
    }
    if (stamp > a->stamp)
        a->stamp = stamp;
    if (a->found++ < a->expected)
        buf_put(&a->sealed, entry->value.p + HEADER_BYTES, entry->value.n - HEADER_BYTES);
    return ERR_OK;
}

err_t records_walk(struct etcd *e, const uint8_t key[SEAL_KEY_BYTES], const struct etcd_range *range,
                   record_visit_fn visit, void *ctx, struct why *reterr)
{
    struct assembly a = { .key = key, .visit = visit, .ctx = ctx };
    OWNED_ETCD_RESULT page = { .has_more = true };
    struct etcd_range next = *range;
    OWNED_MEM char *from = NULL;
    err_t result = ERR_OK;

    next.limit = PAGE_KEYS;
    while (!result && page.has_more) {
        result = etcd_read(e, &next, clock_mono_ms() + RECORD_TIMEOUT_MS, &page, reterr);
        for (size_t i = 0; !result && i < page.n; i++)
            result = add_piece(&a, &page.entries[i], reterr);
        if (result || !page.n)
            break;
        mem_free(from);
        next.from = from =
            mem_printf("%s ", page.entries[page.n - 1].key); /* no key contains less than ' ' */
    }
    if (!result)
        result = finish_record(&a, reterr);
    mem_free(a.name);
    buf_done(&a.sealed);
    return result == ERR_CLOSED ? ERR_OK : result;
}
