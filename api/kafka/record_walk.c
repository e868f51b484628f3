#include "api/kafka/record_walk.h"

#include "common/cursor.h"

enum {
    PLAIN_BYTES = 32, /* five varints and the attributes take no more */
    VALUE_BYTES = 6,  /* the value's length and the count of headers */
    LENGTH_BYTES = 5,
    ZIGZAG_BYTES = 4, /* the most that read_zigzag reads */
};

void record_walk_begin(struct record_walk *w, struct slice records, int32_t count,
                       int64_t base_timestamp)
{
    *w = (struct record_walk){ .p = records.p, .end = records.p + records.n, .count = count,
                               .base_timestamp = base_timestamp, .min_timestamp = INT64_MAX,
                               .max_timestamp = -1 };
}

/* --- any record, bounds checked at every step --- */

/* False for null. */
static bool skip_part(struct record_walk *w, struct cursor *c)
{
    int32_t n = cursor_varint(c);

    w->odd_null |= n < -1;
    if (n > 0)
        (void)cursor_take(c, (size_t)n);
    return n >= 0;
}

static void skip_headers(struct record_walk *w, struct cursor *c)
{
    int32_t n = cursor_varint(c);

    if (n < 0)
        cursor_fail(c);
    for (; n > 0 && !cursor_bad(c); n--) {
        if (!skip_part(w, c))
            cursor_fail(c);
        (void)skip_part(w, c);
    }
}

static inline void note(struct record_walk *w, int64_t timestamp_delta, int32_t offset_delta, bool key)
{
    int64_t timestamp = (int64_t)((uint64_t)w->base_timestamp + (uint64_t)timestamp_delta);

    w->min_timestamp = timestamp < w->min_timestamp ? timestamp : w->min_timestamp;
    w->max_timestamp = timestamp > w->max_timestamp ? timestamp : w->max_timestamp;
    w->shifted |= offset_delta != w->seen;
    w->keyless += !key;
    w->seen++;
}

static enum record_fault any_record(struct record_walk *w)
{
    struct cursor all = cursor_over(slice_make(w->p, (size_t)(w->end - w->p)));
    int32_t n = cursor_varint(&all), offset_delta;
    int64_t timestamp_delta;
    struct cursor c;
    bool key;

    if (cursor_bad(&all))
        return w->end - w->p < LENGTH_BYTES ? RECORD_CUT : RECORD_BAD_LENGTH;
    if (n < 0)
        return RECORD_BROKEN;
    if ((size_t)n > cursor_left(&all))
        return RECORD_CUT;
    c = cursor_over(slice_make(all.p, (size_t)n));
    (void)cursor_u8(&c); /* attributes: none are defined */
    timestamp_delta = cursor_varlong(&c);
    offset_delta = cursor_varint(&c);
    key = skip_part(w, &c);
    (void)skip_part(w, &c);
    skip_headers(w, &c);
    if (cursor_bad(&c) || cursor_left(&c))
        return RECORD_BROKEN;
    note(w, timestamp_delta, offset_delta, key);
    w->p = c.end;
    return RECORD_FINE;
}

/* --- the usual record --- */

/* What is known of many, in registers. */
struct tally {
    int32_t min, max; /* timestamp deltas */
    int32_t seen, keyless;
    uint32_t shifted; /* nonzero if an offset delta differed from its record's position */
};

/* Reads a varint of at most four bytes and leaves it zigzag-encoded: an even value is twice a length, 1 is
 * null, and any other odd value is negative. Returns false for a longer varint. */
static inline bool read_zigzag(const uint8_t **at, uint32_t *ret)
{
    const uint8_t *p = *at;
    uint32_t v = *p++;

    if (v >= 0x80) {
        v += ((uint32_t)*p << 7) - 0x80;
        if (__builtin_expect(*p++ >= 0x80, 0)) {
            v += ((uint32_t)*p << 14) - (0x80 << 7);
            if (*p++ >= 0x80) {
                v += ((uint32_t)*p << 21) - (0x80 << 14);
                if (*p++ >= 0x80)
                    return false;
            }
        }
    }
    *at = p;
    *ret = v;
    return true;
}

/* Returns true if the bytes from `p` to `body_end` are exactly one valid list of headers. */
static inline bool check_headers(const uint8_t *p, const uint8_t *body_end, const uint8_t *end)
{
    uint32_t parts, length;

    /* Each header has two parts, a name and a value, so the encoded count is the number of parts. */
    if (end - body_end < ZIGZAG_BYTES || !read_zigzag(&p, &parts) || parts & 1)
        return false;
    for (; parts; parts--) {
        if (p >= body_end || !read_zigzag(&p, &length) || length / 2 > body_end - p)
            return false;
        if (length & 1 && (length != 1 || parts % 2 == 0)) /* only a value may be null */
            return false;
        p += length / 2;
    }
    return p == body_end;
}

/* The record's end, or NULL for all that is not plainly right: any_record looks at it again. */
static inline const uint8_t *plain_record(const uint8_t *p, const uint8_t *end, struct tally *t)
{
    uint32_t length, timestamp, offset, value, key = 1;
    const uint8_t *body_end;
    int32_t delta;

    if (!read_zigzag(&p, &length) || length & 1 || length / 2 > end - p)
        return NULL;
    body_end = p + length / 2;
    p++;
    if (!read_zigzag(&p, &timestamp) || !read_zigzag(&p, &offset))
        return NULL;
    if (*p == 1) {
        p++;
    } else {
        if (!read_zigzag(&p, &key) || key & 1 || key / 2 > end - p - VALUE_BYTES)
            return NULL;
        p += key / 2;
    }
    if (!read_zigzag(&p, &value) || (value & 1 && value != 1) || value / 2 >= body_end - p)
        return NULL;
    p += value / 2;
    if (__builtin_expect(p + 1 != body_end || *p, 0) && !check_headers(p, body_end, end))
        return NULL;
    delta = (int32_t)(timestamp >> 1) ^ -(int32_t)(timestamp & 1);
    t->min = delta < t->min ? delta : t->min;
    t->max = delta > t->max ? delta : t->max;
    t->shifted |= offset ^ 2 * (uint32_t)t->seen;
    t->keyless += key == 1;
    t->seen++;
    return body_end;
}

static int64_t plus(int64_t a, int64_t b)
{
    return (int64_t)((uint64_t)a + (uint64_t)b);
}

static void take(struct record_walk *w, const struct tally *t)
{
    if (t->seen > w->seen) {
        int64_t min = plus(w->base_timestamp, t->min), max = plus(w->base_timestamp, t->max);

        w->min_timestamp = min < w->min_timestamp ? min : w->min_timestamp;
        w->max_timestamp = max > w->max_timestamp ? max : w->max_timestamp;
    }
    w->keyless += t->keyless;
    w->shifted |= t->shifted != 0;
    w->seen = t->seen;
}

static void plain_records(struct record_walk *w, const uint8_t *until)
{
    struct tally t = { .min = INT32_MAX, .max = INT32_MIN, .seen = w->seen };
    const uint8_t *p = w->p, *next;

    /* If adding a delta can overflow, the extreme deltas are not the extreme timestamps. */
    if (w->base_timestamp > INT64_MAX - INT32_MAX || w->base_timestamp < INT64_MIN - INT32_MIN)
        return;
    if (w->end - p < PLAIN_BYTES)
        return;
    if (until > w->end - PLAIN_BYTES)
        until = w->end - PLAIN_BYTES;
    while (p < until && t.seen < w->count && (next = plain_record(p, w->end, &t)))
        p = next;
    w->p = p;
    take(w, &t);
}

void record_walk_to(struct record_walk *w, const uint8_t *until)
{
    while (w->p < until && w->seen < w->count && !w->fault) {
        plain_records(w, until);
        if (w->p < until && w->seen < w->count)
            w->fault = any_record(w);
    }
}

enum record_fault record_walk_end(struct record_walk *w)
{
    record_walk_to(w, w->end);
    if (!w->fault && w->seen < w->count)
        w->fault = RECORD_CUT;
    else if (!w->fault && w->p < w->end)
        w->fault = RECORDS_LEFT_OVER;
    return w->fault;
}
