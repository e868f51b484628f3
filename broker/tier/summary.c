#include "broker/tier/summary.h"

#include <stdlib.h>

#include "common/mem.h"
#include "common/search.h"

static int compare_transactions(const void *left, const void *right)
{
    const struct aborted_txn *a = left, *b = right;

    if (a->producer_id != b->producer_id)
        return a->producer_id < b->producer_id ? -1 : 1;
    return (a->last_offset > b->last_offset) - (a->last_offset < b->last_offset);
}

void summary_init(struct summary *m, struct slice aborted)
{
    *m = (struct summary){ 0 };
    m->aborted = mem_resize_array(NULL, aborted.n / TXN_ENTRY + 1, sizeof(*m->aborted));
    while (txn_entry_get(aborted, m->aborted_n, &m->aborted[m->aborted_n]))
        m->aborted_n++;
    qsort(m->aborted, m->aborted_n, sizeof(*m->aborted), compare_transactions);
}

void summary_done(struct summary *m)
{
    mem_free(m->aborted);
    *m = (struct summary){ 0 };
}

bool summary_is_aborted(const struct summary *m, const struct head *h)
{
    struct aborted_txn batch = { .producer_id = h->producer_id, .last_offset = h->last };
    size_t low;

    if (!(h->attributes & HEAD_ATTR_TRANSACTIONAL) || (h->attributes & HEAD_ATTR_CONTROL))
        return false;
    /* the producer's next abort marker */
    low = SEARCH_LOWER_BOUND(i, m->aborted_n, compare_transactions(&m->aborted[i], &batch) < 0);
    return low < m->aborted_n && m->aborted[low].producer_id == h->producer_id &&
           m->aborted[low].first_offset <= h->last;
}

void summary_add(struct summary *m, const struct head *h)
{
    uint8_t fields[29];

    be64_put(fields, (uint64_t)h->base);
    be64_put(fields + 8, (uint64_t)h->last);
    be32_put(fields + 16, (uint32_t)h->epoch);
    be32_put(fields + 20, (uint32_t)h->count);
    be32_put(fields + 24, h->crc);
    fields[28] = summary_is_aborted(m, h);
    m->checksum = crc32c(m->checksum, fields, sizeof(fields));
    m->records_n += h->count;
    m->bytes += h->size;
}

void summary_put_in_name(const struct summary *m, struct remote_segment *s)
{
    s->nonce = (s->nonce & ~(uint64_t)UINT32_MAX) | m->checksum;
}

bool summary_matches_name(const struct summary *m, const struct remote_segment *s)
{
    return (uint32_t)s->nonce == m->checksum && s->record_bytes == m->bytes;
}
