/* replicas - the partitions that live on this node: their logs, and who waits for them.
 *
 *   topic name -+
 *   topic id  --+-> struct topic -> struct partition -> log, producers, subscribers
 *
 * What a partition's role is comes from the metadata (broker/runtime/publish.c). Its high
 * watermark is log_high_watermark: the leader's core decides it, a follower learns it.
 *
 * Invariants:
 *   R1  a partition that leads has a log and a leader's core; no other has one
 *   R2  a topic is in both maps or in none
 *
 * Owned by the data plane's reactor. */
#ifndef KLAMM_BROKER_REPLICA_REPLICAS_H
#define KLAMM_BROKER_REPLICA_REPLICAS_H

#include "broker/log/dir/log_dir.h"
#include "broker/replica/joining.h"
#include "broker/replica/producer_state.h"
#include "broker/replica/traffic.h"
#include "common/list.h"
#include "common/map.h"
#include "common/threads/jobs.h"
#include "common/uuid.h"

struct append_queue;
struct leader;
struct fetcher_partition;
struct move;
struct producers_reader;
struct producers_reading;
struct tier_partition;

/* Why a replica's log cannot be used as it is. */
enum replica_damage {
    DAMAGE_RECORDS,   /* flushed records are corrupt or missing */
    DAMAGE_UNFLUSHED, /* committed records that were never flushed are missing */
    DAMAGE_FOREIGN,   /* partition.metadata names another topic, or none */
    DAMAGE_MISSING,   /* the directory is gone */
};

struct partition {
    struct topic *topic;
    int32_t index;
    struct log *log;      /* NULL: its directory failed, or it is damaged */
    bool damaged;         /* not opened: a batch that was promised is no good (directories.h) */
    enum replica_damage damage;
    struct log_extent extent; /* of the damaged log; its end is -1 if unknown */
    int64_t damaged_from; /* the damage was found by a read of this offset, or later */
    bool repairing;       /* another thread cuts it at the damage (broker/storage/repairing.h) */
    bool unreadable;      /* the same, found while it is open: closed at the end of the turn */
    bool was_serving;     /* it was closed for that reason, so a leader may still count on its log */
    bool unopened;        /* for want of space: tried again when there is some */
    /* Why it waits for its records from the object store, or NULL; borrowed. Call replica_status_changed
     * after setting or clearing it. */
    const char *recovery_reason;
    bool is_restoring; /* that wait is a requested restore, and it is making progress */
    bool is_held;           /* it is elected, but does not lead yet (broker/runtime/holding.h) */
    bool was_emptied;       /* its files were lost, and it has not been in sync since */
    bool needs_role;        /* broker_open_again is to publish it */
    int64_t leaderless_ms;  /* see repairing_needs_store */
    int32_t released_epoch; /* the leader epoch in which it is held no longer, plus 1 */
    struct log_dir *dir;
    int64_t flushed;      /* its recovery point when the last flush ended */
    int32_t leader_id, leader_epoch, partition_epoch;
    bool leads;
    struct leader *leader;   /* while it leads (broker/server/leading.h) */
    struct fetcher_partition *fetched; /* while it follows: broker/fetcher/fetcher.h's own */
    struct append_queue *appends; /* while batches wait for threads (broker/server/append_queue.h) */
    struct job *write;       /* while a thread writes to its log, as leader or as follower */
    enum joining joining;
    struct move *move;       /* while it is on its way to another directory (broker/storage/moving.h) */
    struct tier_partition *tier; /* while its topic is tiered (broker/tiering/tiering.h) */
    struct list unsettled;   /* leading.c's list of leaders with a replica that is behind or out */
    struct list altering;    /* leading.c's list of proposals to send, or sent */
    struct list misplaced;   /* directories.c's list of what the controller does not know */
    bool lost;               /* its directory failed before the controller knew that it was there */
    bool told_lost;          /* what it says there, or said, is that this replica is lost or damaged */
    uint32_t retained;       /* housekeeping's last round of retention that was here */
    struct list deletions;   /* deletion_wait.by_partition: until all replicas have let go */
    struct list waits;       /* append_wait.by_partition: until the high watermark, by offset */
    struct list settling;    /* the same: until its log has settled them */
    struct list blocked;     /* the same: until its log takes appends */
    struct list shares;      /* share_lead.node: groups that share it (broker/coordinator/share_leads.h) */
    void (*exposed)(struct partition *p); /* its high watermark has moved; NULL: nobody asks */
    bool throttled_out, throttled_in; /* replication throttles name it (throttling.h) */
    bool producers_ready; /* `producers` says all that the log says */
    bool producers_files; /* so do its files: all were written or looked at since the log was opened */
    bool has_replayed;    /* `producers` was read from the log's batches, */
    int64_t replayed_from; /* at the earliest from this offset */
    struct producer_state producers;
    struct producers_reader *reader;   /* reads them while the loop goes on (broker/server/producers.h) */
    struct producers_reading *reading; /* while it does */
    struct list subscribers; /* fetch_partition.by_partition: who fetches here */
};

struct topic {
    char *name;
    struct uuid id;
    struct partition **partitions; /* by index; NULL where the replica is not here */
    int32_t partitions_n;
    struct log_config config;
    int32_t min_isr;          /* min.insync.replicas */
    bool durable;             /* klamm.durable.acks: only what is flushed counts */
    bool throttled;           /* its properties name throttled replicas */
    struct traffic traffic;
};

struct replicas {
    struct map by_name, by_id;
};

/* All logs are closed before. */
void replicas_done(struct replicas *r);

struct topic *replicas_topic(const struct replicas *r, struct str name);
struct topic *replicas_topic_by_id(const struct replicas *r, const struct uuid *id);
/* NULL when not here. */
struct partition *topic_partition(const struct topic *t, int32_t index);

struct topic *replicas_add_topic(struct replicas *r, struct str name, const struct uuid *id,
                                 const struct log_config *config);
/* With its partitions, whose logs are closed. */
void replicas_remove_topic(struct replicas *r, struct topic *t);
struct partition *topic_add_partition(struct topic *t, int32_t index);

/* job.patience_ms of a write. A broker whose device hangs must stop sending heartbeats, as it does when an
 * inline write blocks, so that other brokers take over its partitions. */
enum { PARTITION_WRITE_PATIENCE_MS = 500 };

/* Completes the write that a thread has in hand, with all its effects on the partition. Call it before
 * anything else appends to the log, truncates or replaces it, or changes the partition's role. It waits at
 * most as long as an inline append would. No other write begins before the caller returns to the loop. */
static inline void partition_finish_write(struct partition *p)
{
    if (p->write)
        job_finish(p->write);
}

/* Consumers see what is below. */
static inline int64_t partition_high_watermark(const struct partition *p)
{
    return log_high_watermark(p->log);
}

/* Every partition in turn: `at` starts as {0}. NULL ends. */
struct replicas_walk {
    size_t topic;
    struct topic *current;
    int32_t partition;
};
struct partition *replicas_next(const struct replicas *r, struct replicas_walk *at);

/* False: its replica has moved to another broker; what is left is for who still holds `p`. */
static inline bool partition_is_hosted(const struct partition *p)
{
    return p->leader_epoch >= 0;
}

#endif
