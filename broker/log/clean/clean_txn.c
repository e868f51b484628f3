#include "broker/log/clean/clean_txn.h"

#include <stdlib.h>

#include "common/map_values.h"
#include "common/mem.h"

enum { MARKER_BYTES_MAX = 4096 };

/* An aborted transaction whose marker has not come yet. */
struct aborted_going {
    struct aborted_txn txn;
    bool seen; /* a batch of it */
};

static int by_first(const void *a, const void *b)
{
    const struct aborted_txn *x = a, *y = b;

    return (x->first_offset > y->first_offset) - (x->first_offset < y->first_offset);
}

void clean_txns_init(struct clean_txns *t, struct slice entries, int64_t from)
{
    struct aborted_txn a;

    *t = (struct clean_txns){ 0 };
    t->aborted = mem_zero((entries.n / TXN_ENTRY + 1) * sizeof(*t->aborted));
    for (size_t i = 0; txn_entry_get(entries, i, &a); i++)
        if (a.last_offset >= from)
            t->aborted[t->aborted_n++] = a;
    qsort(t->aborted, t->aborted_n, sizeof(*t->aborted), by_first);
}

void clean_txns_done(struct clean_txns *t)
{
    map_free_values(&t->going);
    map_done(&t->committed);
    mem_free(t->aborted);
}

static void take_up(struct clean_txns *t, const struct aborted_txn *txn)
{
    struct aborted_going *g = map_get(&t->going, &txn->producer_id, sizeof(txn->producer_id));

    if (g && g->txn.last_offset >= txn->first_offset) { /* two entries for one */
        if (txn->last_offset > g->txn.last_offset)
            g->txn.last_offset = txn->last_offset;
        return;
    }
    g = mem_new(struct aborted_going);
    g->txn = *txn;
    mem_free(map_set(&t->going, &g->txn.producer_id, sizeof(g->txn.producer_id), g));
}

static void reach(struct clean_txns *t, int64_t offset)
{
    while (t->reached < t->aborted_n && t->aborted[t->reached].first_offset <= offset)
        take_up(t, &t->aborted[t->reached++]);
}

/* An offset in the place of a pointer, never NULL. */
static void *pointer_of(int64_t offset)
{
    return (void *)(uintptr_t)(offset + 1);
}

bool clean_txns_data(struct clean_txns *t, const struct kf_batch *b)
{
    struct aborted_going *g;

    if (!(b->attributes & KF_ATTR_TRANSACTIONAL))
        return false;
    reach(t, b->last_offset);
    g = map_get(&t->going, &b->producer_id, sizeof(b->producer_id));
    if (g && b->base_offset <= g->txn.last_offset) { /* else its marker is gone */
        g->seen = true;
        return true;
    }
    if (!map_get(&t->committed, &b->producer_id, sizeof(b->producer_id)))
        (void)map_set(&t->committed, &b->producer_id, sizeof(b->producer_id),
                      pointer_of(b->base_offset));
    return false;
}

/* -1: emptied by an earlier cleaning. */
static int marker_type(const struct kf_batch *b)
{
    OWNED_BUF scratch = { 0 };
    struct kf_records records;
    struct kf_record r;

    if (!b->count || kf_records_open(b, &scratch, MARKER_BYTES_MAX, &records) ||
        kf_records_next(&records, &r))
        return -1;
    return kf_control_type(r.key);
}

/* Its batches were taken for committed ones. */
static void note_missing(struct clean_txns *t, const struct kf_batch *b, const void *first)
{
    int64_t offset = (int64_t)(uintptr_t)first - 1;

    txn_entry_put(t->missing, &(struct aborted_txn){ b->producer_id, offset, b->last_offset, offset });
}

static bool abort_marker(struct clean_txns *t, const struct kf_batch *b)
{
    struct aborted_going *g = map_get(&t->going, &b->producer_id, sizeof(b->producer_id));
    const void *first = map_remove(&t->committed, &b->producer_id, sizeof(b->producer_id));
    bool seen = g && g->seen;
    struct aborted_txn txn;

    if (first)
        note_missing(t, b, first);
    if (!g)
        return !first;
    txn = g->txn;
    txn.last_offset = b->last_offset;
    if (seen && t->index)
        txn_entry_put(t->index, &txn);
    if (b->last_offset < g->txn.last_offset) /* the entry is that of a later one */
        g->seen = false;
    else
        mem_free(map_remove(&t->going, &b->producer_id, sizeof(b->producer_id)));
    return !seen;
}

bool clean_txns_marker(struct clean_txns *t, const struct kf_batch *b)
{
    reach(t, b->last_offset);
    switch (marker_type(b)) {
    case KF_CONTROL_ABORT:
        return abort_marker(t, b);
    case KF_CONTROL_COMMIT:
        return !map_remove(&t->committed, &b->producer_id, sizeof(b->producer_id));
    case -1:
        return true;
    default:
        return false;
    }
}

bool clean_txns_unsure(const struct clean_txns *t)
{
    return t->committed.n;
}
