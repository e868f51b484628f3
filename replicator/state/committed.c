#include "replicator/state/committed.h"

#include <stdlib.h>

#include "common/mem.h"

static int compare_first_offsets(const void *left, const void *right)
{
    const struct kf_fetch_response_aborted_transaction *a = left, *b = right;

    return (a->first_offset > b->first_offset) - (a->first_offset < b->first_offset);
}

void committed_begin(struct committed_walk *w, const struct kf_fetch_response_partition_data *data)
{
    size_t n = data->aborted_transactions_n > 0 ? (size_t)data->aborted_transactions_n : 0;

    *w = (struct committed_walk){ .left = data->records, .aborted_n = (int32_t)n };
    if (!n)
        return;
    w->aborted = mem_resize_array(NULL, n, sizeof(*w->aborted));
    memcpy(w->aborted, data->aborted_transactions, n * sizeof(*w->aborted));
    qsort(w->aborted, n, sizeof(*w->aborted), compare_first_offsets);
}

void committed_done(struct committed_walk *w)
{
    mem_free(w->aborted);
    map_done(&w->aborting);
}

/* Compaction can leave a marker's batch without its record. */
static bool is_abort_marker(const struct kf_batch *batch)
{
    OWNED_BUF scratch = { 0 };
    struct kf_records records;
    struct kf_record record;

    return !kf_records_open(batch, &scratch, 1 << 16, &records) && !kf_records_next(&records, &record) &&
           kf_control_type(record.key) == KF_CONTROL_ABORT;
}

err_t committed_next(struct committed_walk *w, struct kf_batch *ret, bool *ret_has_data)
{
    err_t e = w->left.n ? kf_batch_parse(w->left, ret) : ERR_AGAIN;

    if (e)
        return e;
    if (!kf_batch_crc_ok(ret))
        return ERR_CORRUPT;
    w->left = slice_make(w->left.p + ret->bytes.n, w->left.n - ret->bytes.n);
    for (; w->aborted_at < w->aborted_n && w->aborted[w->aborted_at].first_offset <= ret->last_offset;
         w->aborted_at++)
        map_set(&w->aborting, &w->aborted[w->aborted_at].producer_id, sizeof(int64_t), w);
    *ret_has_data = ret->count > 0 && !(ret->attributes & KF_ATTR_CONTROL);
    if (!w->aborting.n)
        return ERR_OK;
    if (ret->attributes & KF_ATTR_CONTROL) {
        if (is_abort_marker(ret))
            map_remove(&w->aborting, &ret->producer_id, sizeof(int64_t));
    } else if (ret->attributes & KF_ATTR_TRANSACTIONAL) {
        *ret_has_data &= !map_get(&w->aborting, &ret->producer_id, sizeof(int64_t));
    }
    return ERR_OK;
}
