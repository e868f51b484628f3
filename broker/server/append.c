#include "broker/server/append.h"

#include "broker/replica/leader.h"
#include "broker/replica/txn_marker.h"
#include "broker/server/broker.h"
#include "broker/server/directories_failure.h"
#include "broker/server/housekeeping.h"
#include "broker/server/leading.h"
#include "broker/server/producers.h"
#include "common/log.h"

int16_t append_all_error(const struct partition *p)
{
    return p->leader->committed_n < leader_min_isr(p->leader) ? KF_ERR_NOT_ENOUGH_REPLICAS
                                                              : KF_ERR_NONE;
}

struct append_result append_refuse(int16_t error, const char *message)
{
    return (struct append_result){ .error = error, .message = message, .base_offset = -1,
                                   .last_offset = -1, .log_append_time_ms = -1 };
}

static int16_t append_error(err_t e)
{
    switch (e) {
    case ERR_OK:
        return KF_ERR_NONE;
    case ERR_TOO_LARGE:
        return KF_ERR_MESSAGE_TOO_LARGE;
    case ERR_MALFORMED:
    case ERR_CORRUPT:
    case ERR_INVALID:
        return KF_ERR_CORRUPT_MESSAGE;
    case ERR_STALE:
    case ERR_NOT_LEADER:
        return KF_ERR_NOT_LEADER_OR_FOLLOWER;
    /* Retriable for every client: it tries on until there is room again. */
    case ERR_NO_SPACE:
    case ERR_NOMEM:
    case ERR_IO:
    case ERR_BUSY:
    case ERR_AGAIN:
    case ERR_NOT_FOUND: /* the directory */
        return KF_ERR_KAFKA_STORAGE_ERROR;
    case ERR_UNSUPPORTED:
    case ERR_EXISTS:
    case ERR_CONFLICT:
    case ERR_UNAUTHENTICATED:
    case ERR_FORBIDDEN:
    case ERR_OUT_OF_RANGE:
    case ERR_TIMEOUT:
    case ERR_UNREACHABLE:
    case ERR_CLOSED:
        return KF_ERR_UNKNOWN_SERVER_ERROR;
    }
    return KF_ERR_UNKNOWN_SERVER_ERROR;
}

static bool overtakes_first_batch(struct broker *b, const struct partition *p, const struct batch_arrival *a)
{
    int64_t elected_ms = p->leader_epoch > 0 ? p->leader->began_ms : 0;
    struct producer_view known;

    return a && !producer_state_find(&p->producers, a->producer_id, &known) &&
           !refusals_admit_start(&b->refusals, a, elected_ms, loop_now_ms(b->loop));
}

/* True when the batch is to be appended; else `ret` says what became of it. */
static bool check_producer(struct broker *b, struct partition *p,
                           const struct producer_batch *batch, uint64_t ticket,
                           const struct batch_arrival *arrival, struct append_result *ret)
{
    enum producer_verdict verdict;
    struct producer_batch old;
    err_t e = producers_ready(p);

    if (e) {
        (void)directories_read_error(b, p, log_local_start_offset(p->log), e);
        *ret = append_refuse(KF_ERR_KAFKA_STORAGE_ERROR, "The partition's producer state cannot be read");
        return false;
    }
    verdict = producer_decide(&p->producers, batch, b->verifies_txns, ticket, &old);
    /* Clients retry after this error. OUT_OF_ORDER_SEQUENCE_NUMBER makes librdkafka abort its transaction. */
    if ((verdict == PRODUCER_APPEND || verdict == PRODUCER_OUT_OF_ORDER) &&
        overtakes_first_batch(b, p, arrival)) {
        *ret = append_refuse(KF_ERR_NOT_LEADER_OR_FOLLOWER,
                             "The partition has no state for this producer, which must resend from its "
                             "oldest unacknowledged batch");
        return false;
    }
    switch (verdict) {
    case PRODUCER_APPEND:
        return true;
    case PRODUCER_DUPLICATE:
        *ret = (struct append_result){
            .base_offset = old.base_offset, .last_offset = old.last_offset, .duplicate = true,
            .log_append_time_ms = p->topic->config.log_append_time ? old.timestamp : -1,
        };
        return false;
    case PRODUCER_OUT_OF_ORDER:
        *ret = append_refuse(KF_ERR_OUT_OF_ORDER_SEQUENCE_NUMBER,
                             "The batch's sequence number is out of order");
        return false;
    case PRODUCER_OLD_EPOCH:
    case PRODUCER_OLD_COORDINATOR: /* of markers alone */
        *ret = append_refuse(KF_ERR_INVALID_PRODUCER_EPOCH,
                             "The producer was fenced by a newer producer epoch");
        return false;
    case PRODUCER_NO_TXN:
        log_event(LOG_WARN, "txn_batch_refused",
                  "topic=%s partition=%d producer=%lld epoch=%d transactional=%d", p->topic->name, p->index,
                  (long long)batch->producer_id, batch->epoch, batch->transactional);
        *ret = append_refuse(KF_ERR_INVALID_TXN_STATE,
                             batch->transactional
                                 ? "The batch does not belong to a transaction that is open on this partition"
                                 : "The producer's transaction is open, and the batch is not part of it");
        return false;
    }
    return false;
}

void append_announce(struct broker *b, struct partition *p, size_t n)
{
    house_appended(b->house, n);
    leading_grew(b, p);
}

static struct append_result not_appended(struct broker *b, struct partition *p, err_t e)
{
    house_refused(b->house, e);
    directories_suspect(b, p, e);
    return append_refuse(append_error(e), e == ERR_NO_SPACE ? "No space left on the volume" : err_text(e));
}

struct append_result append_record(struct broker *b, struct partition *p, const struct head *head,
                                   const struct log_appended *at, err_t e)
{
    struct producer_batch batch = producers_batch_of(head);

    traffic_add(&p->topic->traffic, &b->traffic, TRAFFIC_PRODUCES, 1);
    if (e) {
        traffic_add(&p->topic->traffic, &b->traffic, TRAFFIC_PRODUCES_FAILED, 1);
        return not_appended(b, p, e);
    }
    batch.base_offset = at->base_offset;
    batch.last_offset = at->last_offset;
    if (at->log_append_time_ms >= 0)
        batch.timestamp = at->log_append_time_ms;
    producers_appended(p, &batch);
    traffic_add(&p->topic->traffic, &b->traffic, TRAFFIC_BYTES_IN, (uint64_t)head->size);
    traffic_add(&p->topic->traffic, &b->traffic, TRAFFIC_MESSAGES_IN,
                (uint64_t)(at->last_offset - at->base_offset + 1));
    return (struct append_result){ .base_offset = at->base_offset, .last_offset = at->last_offset,
                                   .log_append_time_ms = at->log_append_time_ms };
}

bool append_decide(struct broker *b, struct partition *p, const struct head *head, bool all, uint64_t ticket,
                   const struct batch_arrival *arrival, struct append_result *ret)
{
    struct producer_batch batch = producers_batch_of(head);
    int16_t short_of = all ? append_all_error(p) : KF_ERR_NONE;
    /* First: a batch behind one that a full disk refused is refused alike, not for its sequence. */
    err_t e = log_may_append(p->log);

    if (short_of)
        *ret = append_refuse(short_of, "The number of in-sync replicas is below min.insync.replicas");
    else if (e)
        *ret = not_appended(b, p, e);
    else
        return batch.producer_id < 0 || check_producer(b, p, &batch, ticket, arrival, ret);
    return false;
}

struct append_result append_batch(struct broker *b, struct partition *p, uint8_t *bytes, size_t n,
                                  const struct head *head, bool all, int64_t now_ms)
{
    return append_with_ticket(b, p, bytes, n, head, all, now_ms, 0, NULL);
}

struct append_result append_with_ticket(struct broker *b, struct partition *p, uint8_t *bytes,
                                        size_t n, const struct head *head, bool all, int64_t now_ms,
                                        uint64_t ticket, const struct batch_arrival *arrival)
{
    struct append_result ret;
    struct log_appended at;
    err_t e;

    partition_finish_write(p);
    if (!append_decide(b, p, head, all, ticket, arrival, &ret))
        return ret;
    e = log_append_leader(p->log, bytes, n, p->leader_epoch, now_ms, &at);
    ret = append_record(b, p, head, &at, e);
    if (!e)
        append_announce(b, p, n);
    return ret;
}

static int16_t marker_error(struct partition *p, const struct producer_marker *m)
{
    if (producers_ready(p))
        return KF_ERR_KAFKA_STORAGE_ERROR;
    switch (producer_marker_decide(&p->producers, m)) {
    case PRODUCER_APPEND:
    case PRODUCER_DUPLICATE:
        return append_all_error(p);
    case PRODUCER_OLD_COORDINATOR:
        return KF_ERR_TRANSACTION_COORDINATOR_FENCED;
    case PRODUCER_OLD_EPOCH:
    case PRODUCER_OUT_OF_ORDER:
    case PRODUCER_NO_TXN:
        return KF_ERR_INVALID_PRODUCER_EPOCH;
    }
    return KF_ERR_UNKNOWN_SERVER_ERROR;
}

struct append_result append_marker(struct broker *b, struct partition *p, struct producer_marker *m,
                                   int64_t now_ms)
{
    struct log_appended at;
    OWNED_BUF bytes = { 0 };
    int16_t error;
    err_t e;

    partition_finish_write(p);
    error = marker_error(p, m);
    if (error)
        return append_refuse(error, NULL);
    m->timestamp = now_ms;
    txn_marker_put(m, &bytes);
    e = log_append_leader(p->log, bytes.p, bytes.n, p->leader_epoch, now_ms, &at);
    if (e)
        return not_appended(b, p, e);
    m->offset = at.base_offset;
    producers_marked(p, m);
    append_announce(b, p, bytes.n);
    return (struct append_result){ .base_offset = at.base_offset, .last_offset = at.last_offset,
                                   .log_append_time_ms = at.log_append_time_ms };
}
