/* append - batches into partitions that this broker leads. Who waits for the high watermark then does
 * so with append_wait_begin (waits.h).
 *
 * Owned by the reactor. */
#ifndef KLAMM_BROKER_SERVER_APPEND_H
#define KLAMM_BROKER_SERVER_APPEND_H

#include "broker/log/log.h"
#include "broker/replica/client_batch.h"
#include "broker/replica/refusals.h"
#include "broker/replica/replicas.h"

struct broker;

/* What came of an append. */
struct append_result {
    int16_t error;             /* of the Kafka protocol */
    const char *message;       /* with an error, or NULL; static */
    int64_t base_offset;       /* -1 with an error */
    int64_t last_offset;
    int64_t log_append_time_ms; /* -1 with CreateTime */
    bool duplicate;            /* it was there already, at these offsets */
};

/* One client batch `p[0..n)`, checked by client_batch_check, whose head is `head`; patched in
 * place. `all`: acks=all, refused when the in-sync set is below min.insync.replicas. The
 * producer's sequence is checked. Who fetches is woken at the end of the turn. */
struct append_result append_batch(struct broker *b, struct partition *p, uint8_t *bytes, size_t n,
                                  const struct head *head, bool all, int64_t now_ms);
/* The same for a batch that begins its transaction here, verified with the coordinator: `ticket` is
 * producer_verify's (broker/replica/producer_state.h), 0 for none. `arrival` identifies a client's batch,
 * and is NULL for a coordinator's. The caller passes it to refusals_note if the batch fails. */
struct append_result append_with_ticket(struct broker *b, struct partition *p, uint8_t *bytes,
                                        size_t n, const struct head *head, bool all, int64_t now_ms,
                                        uint64_t ticket, const struct batch_arrival *arrival);

/* The steps of append_with_ticket around the write, for append_queue.h. */
/* Returns true if the batch is to be written. Otherwise `ret` is its result. */
bool append_decide(struct broker *b, struct partition *p, const struct head *head, bool all, uint64_t ticket,
                   const struct batch_arrival *arrival, struct append_result *ret);
/* The write has ended with `e`: updates the producer state and the metrics. `at` is valid unless `e`. */
struct append_result append_record(struct broker *b, struct partition *p, const struct head *head,
                                   const struct log_appended *at, err_t e);
/* After the batches of a write of `n` bytes are recorded: wakes fetches and moves the high watermark. */
void append_announce(struct broker *b, struct partition *p, size_t n);
struct append_result append_refuse(int16_t error, const char *message);

/* A marker that ends a transaction; fenced by epochs. Its offset and time are filled in. */
struct append_result append_marker(struct broker *b, struct partition *p, struct producer_marker *m,
                                   int64_t now_ms);
/* NOT_ENOUGH_REPLICAS when acks=all would be refused now. */
int16_t append_all_error(const struct partition *p);

#endif
