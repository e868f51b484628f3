/* produce_internal - a Produce request on its way; shared by api_produce.c and produce_txn.c. */
#ifndef KLAMM_BROKER_HANDLERS_PRODUCE_INTERNAL_H
#define KLAMM_BROKER_HANDLERS_PRODUCE_INTERNAL_H

#include "api/kafka/msg/produce.h"
#include "broker/coordinator/txn_verify.h"
#include "broker/handlers/shared/allow.h"
#include "broker/server/broker.h"
#include "broker/server/producers.h"
#include "broker/server/waits.h"

/* Versions of Produce. */
enum {
    LEADER_HINT_SINCE = 10,
    ABORTABLE_SINCE = 11, /* TRANSACTION_ABORTABLE is a known error */
    ADDS_SINCE = 12,      /* transactions of version 2: the leader adds partitions */
    IDS_SINCE = 13,
};

typedef struct kf_produce_request_topic_produce_data topic_in;
typedef struct kf_produce_request_partition_produce_data partition_in;
typedef struct kf_produce_response_topic_produce_response topic_out;
typedef struct kf_produce_response_partition_produce_response partition_out;

/* A partition in which the batch may begin its transaction, so that the coordinator is asked first. */
struct produce_ticket {
    const partition_in *in;
    int32_t topic, partition; /* positions in the request to the coordinator */
    uint64_t ticket;
    int32_t leader_epoch;     /* in which it was drawn */
};

/* Lives in the request's arena. */
struct produce {
    struct broker *b;
    struct request *r;
    const struct asker *who;
    struct kf_produce_request *q;
    struct kf_produce_response *m;
    int64_t now_ms;
    struct txn_verify *verify;      /* NULL: the coordinator is not asked */
    struct produce_ticket *tickets; /* sorted by `in` */
    int32_t tickets_n;
    int16_t txn_error; /* applies to all transactional batches */
    int asked;         /* the number of requests to the coordinator that were repeated */
    int32_t waiting;   /* partitions that have not reached their high watermark */
    struct produce_wait *waits;
    struct producers_wait unknown; /* for a partition's producer state to be loaded */
    struct append_wait blocked;    /* for a log that is being created or truncated */
    struct loop_task unblocked;
    bool hangs;                    /* that wait has timed out */
    int64_t roll_due_ms;           /* end of the request's waits for segment rolls; 0: none began */
    struct loop_timer timer;
    bool failed;
    int32_t records_named;          /* in the response, as invalid */
    int32_t topic_at, partition_at; /* the next batch to append */
    struct batch_arrival arrival;   /* of that batch */
    struct batch_check *check;      /* of that batch, on another thread; NULL: none */
    struct produce_batch *queued;   /* the batches that went to append queues */
    int32_t queued_n;               /* those that have no result yet */
    int64_t thread_ns;              /* spent on them */
    bool awaits_queued;             /* all other batches have their results */
    bool is_detached;               /* the connection has gone on to its next request */
    bool appended;                  /* all batches are, and only `waits` are left */
};

const struct topic *produce_find_topic(const struct produce *p, const topic_in *in);
bool produce_may_write(const struct produce *p, const topic_in *in);

bool produce_has_transaction(const struct produce *p);
/* Draws the tickets, and fills in the request to the coordinator. Returns false if none is needed. */
bool produce_collect_transactions(struct produce *p, struct txn_add *what);
/* NULL if `in` has none. */
const struct produce_ticket *produce_find_ticket(const struct produce *p, const partition_in *in);
/* The coordinator's error for the partition of `t`, which may be NULL. */
int16_t produce_get_verdict(const struct produce *p, const struct produce_ticket *t);
/* Whether the batch would begin its transaction without a verdict that still holds. Since the coordinator was
 * asked, the leadership may have changed, or a marker of the previous transaction may have been written. */
bool produce_is_unverified(const struct produce *p, struct partition *part, const partition_in *in);
/* Whether that is true of any batch. */
bool produce_has_unverified(const struct produce *p);

#endif
