/* The steps of cut.h on the wire. Each number of a request or reply is the producer ID of a marker without
 * partitions, so that brokers advertise no API that Apache Kafka lacks. The first number identifies the
 * message. Later releases may append numbers. */
#include "broker/backup/backup_internal.h"

enum { REQUEST_TAG = -1001, REPLY_TAG = -1002, REQUEST_FIELDS = 5, REPLY_FIELDS = 9 };

static bool is_number(int64_t v)
{
    return v >= 0 && v <= INT64_MAX / 2;
}

void backup_encode_request(const struct cut_request *q, struct arena *a,
                           struct kf_write_txn_markers_request *ret)
{
    int64_t fields[REQUEST_FIELDS] = { REQUEST_TAG, q->step, (int64_t)q->round, q->newest_number,
                                       q->newest_ms };

    ret->markers_n = REQUEST_FIELDS;
    ret->markers = arena_array(a, REQUEST_FIELDS, sizeof(*ret->markers));
    for (int i = 0; i < REQUEST_FIELDS; i++)
        ret->markers[i].producer_id = fields[i];
}

bool backup_is_request(const struct kf_write_txn_markers_request *q)
{
    return q->markers_n >= REQUEST_FIELDS && q->markers[0].producer_id == REQUEST_TAG &&
           q->markers[1].producer_id >= 0 && q->markers[1].producer_id < CUT_STEPS &&
           is_number(q->markers[3].producer_id) && is_number(q->markers[4].producer_id);
}

void backup_answer(struct backup *k, const struct kf_write_txn_markers_request *q, struct arena *a,
                   struct kf_write_txn_markers_response *ret)
{
    struct cut_request request = { (enum cut_step)q->markers[1].producer_id,
                                   (uint64_t)q->markers[2].producer_id, q->markers[3].producer_id,
                                   q->markers[4].producer_id };
    struct cut_reply r = member_handle(k->member, &request);
    int64_t fields[REPLY_FIELDS] = { REPLY_TAG,         r.status,      r.newest_number,       r.newest_ms,
                                     (int64_t)r.digest, r.pack.number, (int64_t)r.pack.nonce, r.pack.bytes,
                                     r.oldest_number };

    ret->markers_n = REPLY_FIELDS;
    ret->markers = arena_array(a, REPLY_FIELDS, sizeof(*ret->markers));
    for (int i = 0; i < REPLY_FIELDS; i++)
        ret->markers[i].producer_id = fields[i];
}

struct cut_reply backup_decode_reply(const struct kf_write_txn_markers_response *m)
{
    const struct cut_reply invalid = { .status = CUT_UNREACHABLE };
    int64_t v[REPLY_FIELDS];

    if (!m || m->markers_n < REPLY_FIELDS)
        return invalid;
    for (int i = 0; i < REPLY_FIELDS; i++)
        v[i] = m->markers[i].producer_id;
    if (v[0] != REPLY_TAG || v[1] < 0 || v[1] >= CUT_STATUSES || !is_number(v[2]) || !is_number(v[3]))
        return invalid;
    return (struct cut_reply){ (enum cut_status)v[1], v[2], v[3], (uint64_t)v[4],
                               { v[5], (uint64_t)v[6], v[7] }, v[8] };
}
