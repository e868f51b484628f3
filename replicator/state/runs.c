#include "replicator/state/runs.h"

#include "common/invariant.h"

enum { RUN_BYTES_MAX = 3 * 10 };

struct chunk chunk_begin(int64_t source_from, int64_t target_from)
{
    return (struct chunk){ .source_from = source_from,
                           .source_to = source_from,
                           .target_from = target_from,
                           .source_end = source_from,
                           .target_end = target_from };
}

static void put_number(struct chunk *c, int64_t number)
{
    uint64_t left = (uint64_t)number;

    for (; left >= 0x80; left >>= 7)
        c->bytes[c->n++] = (uint8_t)(left | 0x80);
    c->bytes[c->n++] = (uint8_t)left;
}

bool chunk_add(struct chunk *c, struct run run)
{
    INVARIANT(run.source >= c->source_to && run.target >= c->target_end && run.length > 0);
    if (c->n + RUN_BYTES_MAX > CHUNK_BYTES_MAX)
        return false;
    put_number(c, run.source - c->source_end);
    put_number(c, run.target - c->target_end);
    put_number(c, run.length);
    c->source_to = c->source_end = run.source + run.length;
    c->target_end = run.target + run.length;
    return true;
}

struct chunk_reader chunk_read(const struct chunk *c)
{
    return (struct chunk_reader){ cursor_over(slice_make(c->bytes, c->n)), c->source_from, c->target_from };
}

bool chunk_next(struct chunk_reader *r, struct run *ret)
{
    uint64_t source_gap, target_gap, length;

    if (!cursor_left(&r->left))
        return false;
    source_gap = cursor_uvarlong(&r->left);
    target_gap = cursor_uvarlong(&r->left);
    length = cursor_uvarlong(&r->left);
    if (!length || __builtin_add_overflow(r->source_end, source_gap, &ret->source) ||
        __builtin_add_overflow(r->target_end, target_gap, &ret->target) ||
        __builtin_add_overflow(ret->source, length, &r->source_end) ||
        __builtin_add_overflow(ret->target, length, &r->target_end))
        cursor_fail(&r->left);
    ret->length = (int64_t)length;
    return !cursor_bad(&r->left);
}

void chunk_encode(const struct chunk *c, struct buf *out)
{
    buf_put_varlong(out, c->source_from);
    buf_put_varlong(out, c->source_to);
    buf_put_varlong(out, c->target_from);
    buf_put_uvarint(out, c->n);
    buf_put(out, c->bytes, c->n);
}

bool chunk_decode(struct cursor *in, struct chunk *ret)
{
    int64_t source_from = cursor_varlong(in), source_to = cursor_varlong(in);
    int64_t target_from = cursor_varlong(in);
    uint32_t n = cursor_uvarint(in);
    const uint8_t *bytes = cursor_take(in, n);
    struct chunk_reader reader;
    struct run run;

    if (!bytes || n > CHUNK_BYTES_MAX || source_from < 0 || target_from < 0)
        return false;
    *ret = chunk_begin(source_from, target_from);
    ret->source_to = source_to;
    ret->n = (uint16_t)n;
    memcpy(ret->bytes, bytes, n);
    reader = chunk_read(ret);
    while (chunk_next(&reader, &run)) {
        ret->source_end = reader.source_end;
        ret->target_end = reader.target_end;
    }
    return !cursor_bad(&reader.left) && ret->source_end <= source_to;
}
