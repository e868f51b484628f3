#include "replicator/groups/digests.h"

#include "api/replicator/names.h"
#include "common/limits.h"

#include <xxhash.h>

#include "common/search.h"

enum { FETCH_BYTES = 512 << 10, DOUBLINGS_MAX = 3, WINDOW_BYTES_MAX = 4 << 20 };

void digest_reader_done(struct digest_reader *r)
{
    buf_done(&r->window);
}

/* Null differs from empty. */
static uint64_t hash_field(uint64_t seed, const void *p, size_t n)
{
    return p ? XXH3_64bits_withSeed(p, n, seed) : ~seed;
}

static bool names_peer(const struct digest_reader *r, struct slice origin)
{
    size_t n = strlen(r->peer_cluster_id);

    return origin.n > n && memcmp(origin.p, r->peer_cluster_id, n) == 0 && origin.p[n] == ':' &&
           str_eq(str_make((const char *)origin.p + n + 1, origin.n - n - 1), r->address.topic);
}

static void add_record(struct digest_reader *r, const struct kf_batch *batch, struct kf_record *record)
{
    struct digest d = { .offset = record->offset,
                        .end = record->offset + 1,
                        .is_record = true,
                        .is_tombstone = !record->value.p,
                        .is_append_time = batch->attributes & KF_ATTR_LOG_APPEND_TIME,
                        .timestamp = record->timestamp,
                        .key = hash_field(0, record->key.p, record->key.n),
                        .value = hash_field(0, record->value.p, record->value.n) };
    struct kf_record_header header;

    while (kf_record_header_next(&record->headers, &header))
        if (str_is(header.key, REPLICATOR_ORIGIN_HEADER))
            d.is_from_peer |= names_peer(r, header.value);
        else
            d.headers =
                hash_field(hash_field(d.headers, header.key.p, header.key.n), header.value.p, header.value.n);
    buf_put(&r->window, &d, sizeof(d));
}

/* ERR_AGAIN when the window is full. */
static err_t add_batch(struct digest_reader *r, const struct kf_batch *batch, bool has_data)
{
    OWNED_BUF scratch = { 0 };
    struct kf_records records;
    struct kf_record record;
    err_t e =
        has_data ? kf_records_open(batch, &scratch, STORED_PLAIN_BYTES_MAX, &records) : ERR_OUT_OF_RANGE;

    while (!e && !(e = kf_records_next(&records, &record))) {
        if (record.offset < r->window_to)
            continue;
        add_record(r, batch, &record);
        r->window_to = record.offset + 1;
        if (r->window.n >= WINDOW_BYTES_MAX)
            return ERR_AGAIN;
    }
    if (e != ERR_OUT_OF_RANGE)
        return e;
    if (batch->last_offset < r->window_to)
        return ERR_OK;
    r->window_to = batch->last_offset + 1;
    if (!has_data && batch->count > 0)
        buf_put(&r->window, &(struct digest){ .offset = batch->base_offset, .end = r->window_to },
                sizeof(struct digest));
    return ERR_OK;
}

static err_t fill_window(struct digest_reader *r, int64_t offset, struct why *reterr)
{
    const struct kf_fetch_response_partition_data *data;
    struct committed_walk walk;
    struct kf_batch batch;
    OWNED_ARENA a = { 0 };
    bool has_data;
    err_t e;

    if (r->fetches_left && --*r->fetches_left < 0)
        return why(reterr, ERR_BUSY, "%.*s-%d has been checked up to offset %lld", STR_ARG(r->address.topic),
                   r->address.partition, (long long)offset);
    if (r->fetches_left || !r->window_to || offset != r->window_to || r->window.n >= WINDOW_BYTES_MAX)
        r->fetches = 0;
    else if (r->fetches < DOUBLINGS_MAX)
        r->fetches++;
    e = partition_fetch(&r->address, offset, FETCH_BYTES << r->fetches, 0, &a, &data, reterr);
    if (e)
        return e;
    buf_clear(&r->window);
    r->window_from = r->window_to = offset;
    committed_begin(&walk, data);
    while (!e && !(e = committed_next(&walk, &batch, &has_data)))
        e = add_batch(r, &batch, has_data);
    committed_done(&walk);
    if (e == ERR_AGAIN && r->window_to > offset)
        return ERR_OK;
    return why(reterr, e, "cannot read %.*s-%d at offset %lld: %s", STR_ARG(r->address.topic),
               r->address.partition, (long long)r->window_to,
               e == ERR_AGAIN ? "the offset is not readable yet" : err_text(e));
}

static const struct digest *search_window(const struct digest_reader *r, int64_t offset)
{
    const struct digest *items = (const struct digest *)r->window.p;
    size_t n = r->window.n / sizeof(*items), at = SEARCH_LOWER_BOUND(i, n, items[i].end <= offset);

    return at < n ? &items[at] : NULL;
}

err_t digest_reader_find(struct digest_reader *r, int64_t *offset, int64_t until, struct digest *ret,
                         struct why *reterr)
{
    while (*offset < until) {
        bool is_in_window = *offset >= r->window_from && *offset < r->window_to;
        err_t e = is_in_window ? ERR_OK : fill_window(r, *offset, reterr);
        const struct digest *found = e ? NULL : search_window(r, *offset);

        if (e)
            return e;
        if (found && found->offset < until) {
            *ret = *found;
            *offset = found->offset > *offset ? found->offset : *offset;
            return ERR_OK;
        }
        *offset = r->window_to < until ? r->window_to : until;
    }
    return ERR_NOT_FOUND;
}

err_t digest_reader_find_record(struct digest_reader *r, int64_t *offset, int64_t until, struct digest *ret,
                                struct why *reterr)
{
    err_t e;

    while (!(e = digest_reader_find(r, offset, until, ret, reterr)) && !ret->is_record)
        *offset = ret->end < until ? ret->end : until;
    return e;
}

const char *digest_find_difference(const struct digest *a, const struct digest *b)
{
    if (a->key != b->key)
        return "key";
    if (a->value != b->value)
        return "value";
    if (a->headers != b->headers)
        return "headers";
    return a->timestamp != b->timestamp ? "timestamp" : NULL;
}
