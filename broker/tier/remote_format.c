#include "broker/tier/remote_format.h"

#include "broker/log/files/head.h"
#include "broker/log/files/txn_index.h"
#include "common/cursor.h"
#include "common/mem.h"

enum { MAGIC = 0x4b4c5253 /* "KLRS" */, EPOCH_BYTES = 12 };

void remote_put_header(const struct remote_header *h, struct buf *out)
{
    buf_put_be32(out, MAGIC);
    buf_put_u8(out, h->version);
    buf_put_u8(out, h->is_encrypted);
    buf_put_be16(out, (uint16_t)h->blocks_n);
}

bool remote_parse_header(struct slice bytes, struct remote_header *ret)
{
    struct cursor c = cursor_over(bytes);
    uint32_t magic = cursor_be32(&c);
    uint8_t cipher;

    ret->version = cursor_u8(&c);
    cipher = cursor_u8(&c);
    ret->is_encrypted = cipher == 1;
    ret->blocks_n = cursor_be16(&c);
    return !cursor_bad(&c) && magic == MAGIC &&
           (ret->version != REMOTE_VERSION || (cipher <= 1 && ret->blocks_n <= REMOTE_BLOCKS_MAX));
}

void remote_index_done(struct remote_index *x)
{
    mem_free(x->blocks);
    *x = (struct remote_index){ 0 };
}

void remote_place_blocks(struct remote_index *x)
{
    x->state_position = (int64_t)remote_head_bytes(x->blocks_n);
    for (uint32_t i = 0; i < x->blocks_n; i++) {
        x->blocks[i].position = x->state_position;
        x->state_position += (int64_t)x->blocks[i].bytes + SECTION_TAG_BYTES;
    }
}

void remote_put_index(const struct remote_index *x, struct buf *out)
{
    for (uint32_t i = 0; i < x->blocks_n; i++) {
        buf_put_be64(out, (uint64_t)x->blocks[i].end);
        buf_put_be64(out, (uint64_t)x->blocks[i].max_timestamp);
        buf_put_be32(out, x->blocks[i].bytes);
    }
}

bool remote_parse_index(struct slice bytes, const struct remote_segment *s, struct remote_index *ret)
{
    struct cursor c = cursor_over(bytes);
    bool ok = bytes.n % REMOTE_ENTRY_BYTES == 0;
    int64_t end = s->base;

    *ret = (struct remote_index){ .blocks_n = (uint32_t)(bytes.n / REMOTE_ENTRY_BYTES) };
    ret->blocks = mem_resize_array(NULL, ret->blocks_n + 1, sizeof(*ret->blocks));
    for (uint32_t i = 0; i < ret->blocks_n; i++) {
        struct remote_block_entry *b = &ret->blocks[i];

        b->end = (int64_t)cursor_be64(&c);
        b->max_timestamp = (int64_t)cursor_be64(&c);
        b->bytes = cursor_be32(&c);
        ok &= b->end > end;
        end = b->end;
    }
    remote_place_blocks(ret);
    if (ok && (!ret->blocks_n || end == s->end) && ret->state_position + SECTION_TAG_BYTES < s->object_bytes)
        return true;
    remote_index_done(ret);
    return false;
}

bool remote_index_resembles_name(struct slice bytes, const struct remote_segment *s)
{
    struct cursor c = cursor_over(bytes);

    for (size_t i = 0; i < bytes.n / REMOTE_ENTRY_BYTES; i++) {
        int64_t end = (int64_t)cursor_be64(&c), max_timestamp = (int64_t)cursor_be64(&c);

        if (end == s->end || max_timestamp == s->max_timestamp)
            return true;
        (void)cursor_be32(&c);
    }
    return false;
}

uint32_t remote_find_block(const struct remote_index *x, int64_t offset)
{
    uint32_t i = 0;

    while (i < x->blocks_n && x->blocks[i].end <= offset)
        i++;
    return i;
}

void remote_put_block_prefix(struct slice aborted, struct buf *out)
{
    buf_put_be32(out, (uint32_t)(aborted.n / TXN_ENTRY));
    if (aborted.n)
        buf_put(out, aborted.p, aborted.n);
}

bool remote_parse_block(struct slice bytes, struct remote_block *ret)
{
    struct cursor c = cursor_over(bytes);
    size_t aborted_n = (size_t)cursor_be32(&c) * TXN_ENTRY;
    const uint8_t *aborted = cursor_take(&c, aborted_n);
    struct head h;
    int64_t next = 0;

    if (cursor_bad(&c))
        return false;
    ret->aborted = slice_make(aborted, aborted_n);
    ret->batches = slice_make(c.p, cursor_left(&c));
    while (cursor_left(&c)) {
        if (cursor_left(&c) < HEAD_BYTES || !head_parse(c.p, &h) || h.base < next ||
            !cursor_take(&c, (size_t)h.size))
            return false;
        next = h.last + 1;
    }
    return ret->batches.n > 0;
}

bool remote_verify_batches(const uint8_t *p, size_t n, struct batch_order order)
{
    struct head h;

    for (size_t at = 0; at < n; at += (size_t)h.size)
        if (n - at < HEAD_BYTES || !head_parse(p + at, &h) || (size_t)h.size > n - at ||
            !batch_order_accept(&order, &h) || !head_crc_ok(&h, p + at))
            return false;
    return true;
}

struct slice remote_cut_batches(struct slice batches, int64_t offset, int64_t limit, size_t max_bytes,
                                bool at_least_one, int64_t *ret_end)
{
    size_t from = 0, at = 0;
    struct head h;

    *ret_end = offset;
    for (; at < batches.n && head_parse(batches.p + at, &h) && h.base < limit; at += (size_t)h.size) {
        if (h.last < offset)
            from = at + (size_t)h.size;
        else if (at - from + (size_t)h.size <= max_bytes || (at == from && at_least_one))
            *ret_end = h.last + 1;
        else
            break;
    }
    return slice_make(batches.p + from, at - from);
}

void remote_select_aborted(struct slice aborted, int64_t from, int64_t to, struct buf *ret)
{
    struct aborted_txn t;

    for (size_t i = 0; txn_entry_get(aborted, i, &t); i++)
        if (t.last_offset >= from && t.first_offset < to)
            txn_entry_put(ret, &t);
}

void remote_put_state(const struct epochs *epochs, struct slice producers, struct buf *out)
{
    buf_put_be32(out, epochs->n);
    for (uint32_t i = 0; i < epochs->n; i++) {
        buf_put_be32(out, (uint32_t)epochs->entries[i].epoch);
        buf_put_be64(out, (uint64_t)epochs->entries[i].start);
    }
    buf_put(out, producers.p, producers.n);
}

bool remote_parse_state(struct slice bytes, struct epochs *ret_epochs, struct slice *ret_producers)
{
    struct cursor c = cursor_over(bytes);
    uint32_t n = cursor_be32(&c);
    struct epoch_entry last = { -1, -1 };

    *ret_epochs = (struct epochs){ 0 };
    if (cursor_bad(&c) || cursor_left(&c) / EPOCH_BYTES < n)
        return false;
    ret_epochs->entries = mem_resize_array(NULL, (size_t)n + 1, sizeof(last));
    for (; ret_epochs->n < n; ret_epochs->n++) {
        struct epoch_entry *e = &ret_epochs->entries[ret_epochs->n];

        e->epoch = (int32_t)cursor_be32(&c);
        e->start = (int64_t)cursor_be64(&c);
        if (e->epoch <= last.epoch || e->start <= last.start) {
            epochs_done(ret_epochs);
            return false;
        }
        last = *e;
    }
    *ret_producers = slice_make(c.p, cursor_left(&c));
    return true;
}
