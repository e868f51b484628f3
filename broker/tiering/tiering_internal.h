/* tiering_internal - shared by tiering*.c, remote_*.c, fetcher_bootstrap.c and broker/backup. */
#ifndef KLAMM_BROKER_TIERING_TIERING_INTERNAL_H
#define KLAMM_BROKER_TIERING_TIERING_INTERNAL_H

#include "broker/log/files/preload.h"
#include "broker/log/remote.h"
#include "broker/point/point_fence.h"
#include "broker/point/point_history.h"
#include "broker/server/broker.h"
#include "broker/tiering/tiering.h"
#include "broker/tiering/tiering_scrub.h"
#include "broker/tier/copy_core.h"
#include "broker/tier/remote_io.h"

enum tier_pool { POOL_UPLOAD, POOL_READ, POOL_LEADER, POOL_FOLLOWER, TIER_POOLS };

/* A limit on bytes per second, enforced between requests. */
struct tier_quota {
    int64_t bytes_per_second;
    double free_ms; /* no request begins before this time */
};

/* The pause after a failure. */
struct tier_backoff {
    int64_t until_ms, pause_ms;
};

/* Each kind of task backs off on its own, so that a missing permission for one does not stop the others. */
enum tier_lane { LANE_LIST, LANE_UPLOAD, LANE_DELETE, LANE_CONFIRM, TIER_LANES };

struct tiering {
    struct broker *b;
    void (*ask_uploaded)(struct partition *p);
    struct object_store *store;
    uint8_t key[SECTION_KEY_BYTES];
    bool has_key, skips_uploaded, is_stopping;
    struct jobs *pools[TIER_POOLS];
    struct list partitions; /* tier_partition.node */
    struct list due;        /* tier_partition.queued: to be stepped */
    struct list waiting;    /* the same: for a free upload thread */
    struct loop_timer tick, turn;
    unsigned uploads_n, uploads_max;
    struct tier_quota copy_quota, fetch_quota;
    int64_t interval_ms, fetch_wait_ms, search_timeout_ms;
    struct remote_cache *cache;
    struct tier_sweep *sweep;
    struct why upload_failure; /* of the last listing, upload or comparison that has failed */
    bool has_reached_store;    /* since the start */
    /* The scrub. */
    struct tier_scrub *scrub;
    struct tier_check *check;
    int64_t scrub_rate, scrub_period_ms, check_interval_ms;
    struct why check_failure; /* empty unless the last check could not list the store */
    struct tier_backup_scrub backup_scrubs[TIER_SCRUB_BACKUPS];
    /* Express only. */
    bool is_express;
    struct tier_guard *guard;
    struct loop_timer scan;
    unsigned scans_n;
    int64_t upload_bytes, upload_ms;
    uint64_t role_changes_n;   /* a partition has begun or ceased to be led here */
    int64_t restorable_number; /* of the newest restore point that this broker knows; 0: none */
    int64_t restorable_ms;     /* its wall-clock time */
    int64_t restorable_offset; /* the metadata in that point is at least this recent */
    uint64_t restore_failures_n;
    struct why pack_failure;    /* empty unless this broker's last pack could not be stored */
    struct why restore_failure; /* empty unless this broker directs the rounds, and the last one has failed */
};

/* A leader's part in restore points. broker/backup maintains it. */
struct tier_backup {
    bool is_pinned; /* the records from `floor` on are about to be packed */
    int64_t floor;
    int64_t packed_end;    /* packs hold the records from the uploaded end to here */
    int64_t oldest_number; /* of those packs */
    int64_t mark_number, mark_offset; /* a later pack, and where its records begin; number 0: none */
    int64_t restorable_start, restorable_stable; /* as in tier_view and copy_view */
};

/* A disagreement between an object and the local records. */
struct tier_dispute {
    int64_t from, to;   /* the range that the scrub reviews; empty if there is none */
    int64_t doubted_ms; /* when it was last asked to */
    bool is_kept;       /* this replica cannot settle the dispute */
};

/* A leader's check of the objects that a follower is about to rely on. */
struct tier_restart {
    int64_t asked_ms, answered_ms; /* 0: not yet */
    int64_t end;                   /* the records below it are to be confirmed */
    bool has_damage;               /* the last of these objects is unreadable */
};

/* A leader in a restored cluster checks its objects once the old cluster can no longer delete them. */
enum tier_takeover { TAKEOVER_NONE, TAKEOVER_AWAITS_POINT, TAKEOVER_AWAITS_LISTING };

/* What a job needs to check that it may still change the store. */
struct tier_permit {
    struct tier_guard *guard; /* NULL: it always may */
    struct point_place place;
    struct point_owner owner;
    uint64_t kept_digest; /* of the history that the job's decision has respected */
};

/* partition.tier: one generation of a tiered replica. */
struct tier_partition {
    struct tiering *all;
    struct partition *p; /* NULL once forgotten; it is then freed when its task ends */
    struct list node, queued;
    int64_t generation;
    struct remote_place place;
    struct tier_core core;
    bool is_copy; /* the topic is backed up, not tiered */
    struct copy_core copy;
    struct tier_backup backup;
    struct tier_pin *pins; /* of the kept points with `pins_digest` */
    size_t pins_n;
    uint64_t pins_digest;
    enum tier_takeover takeover;
    int32_t led_epoch;          /* -1 unless it leads */
    int64_t uploaded;           /* the last result of tier_update_uploaded */
    int64_t uploaded_before[2]; /* Express: two older values, the second of 5 to 10 seconds ago */
    int64_t tail_since_ms;      /* Express: when records began to wait for an upload; 0: none do */
    int64_t tail_end;           /* Express: the records below it were too few to upload */
    int64_t discard_end;        /* a follower is to restart its log, and discards the records below it */
    struct tier_restart restart;
    struct tier_dispute dispute;
    struct tier_scrub_state scrub;
    uint64_t missing_nonce;     /* of the last object that a comparison did not find */
    int64_t waited_at;          /* a follower has waited at this uploaded end */
    unsigned waited_ticks;      /* for so long */
    bool is_busy;            /* a task is running */
    bool is_history_pending; /* after a listing, until the core has checked for lost leader epochs */
    int64_t missing_offset;  /* the last one that was logged */
    struct tier_backoff backoff[TIER_LANES];
    struct loop_timer retry;
    struct preload_wait absent;
    /* Saves the next upload from reading its predecessor: the producers below producers.next_offset, where a
     * batch of `producers_epoch` ends. */
    struct producer_state producers;
    int32_t producers_epoch;
};

/* One action of a partition. */
struct tier_task {
    struct job job;
    struct tier_partition *t;
    enum tier_lane lane;
    enum tier_pool pool;
    struct tier_permit permit;
    err_t result;
    struct why why;
};

static inline struct lineage tier_make_lineage(const struct log *l)
{
    return (struct lineage){ log_epochs(l), log_end_offset(l) };
}

static inline int64_t tier_now_ms(const struct tiering *all)
{
    return loop_now_ms(all->b->loop);
}

static inline bool tier_uses_store(const struct tiering *all)
{
    return all->is_express || !list_empty(&all->partitions);
}

/* Whether a failure keeps records on the local disk. */
static inline bool tier_is_failing(const struct tier_partition *t)
{
    return t->backoff[LANE_LIST].pause_ms || t->backoff[LANE_UPLOAD].pause_ms ||
           t->backoff[LANE_CONFIRM].pause_ms;
}

static inline void tier_count(const struct tier_partition *t, enum traffic_kind kind, uint64_t n)
{
    traffic_add(&t->p->topic->traffic, &t->all->b->traffic, kind, n);
}

/* --- tiering_task.c --- */

/* The partition is stepped in a later turn, at the earliest after `delay_ms`. */
void tier_schedule(struct tier_partition *t, int64_t delay_ms);
void tier_free_partition(struct tier_partition *t);
/* `j` has `run` and `done`. */
void tier_submit_job(struct tiering *all, enum tier_pool pool, struct job *j);
void tier_begin_task(struct tier_partition *t, enum tier_pool pool, struct tier_task *task);
/* First in a task's `done`. Logs a failure and backs off. False if the partition is forgotten or has no log;
 * task->t must not be used then. */
bool tier_end_task(struct tier_task *task);
/* The upload pool also compares and repairs. True if the partition has to wait for a free thread. */
bool tier_await_thread(struct tier_partition *t);
/* Records were waiting for the store; their readers look again. */
void tier_wake_readers(struct partition *p);
/* Bytes that exceeded the old rate count against the new one. */
void tier_set_quota(const struct tiering *all, struct tier_quota *q, int64_t bytes_per_second);
bool tier_is_throttled(const struct tiering *all, const struct tier_quota *q);
void tier_charge_quota(const struct tiering *all, struct tier_quota *q, int64_t bytes);
/* The object that is valid at `offset`, and where it ceases to be. ERR_BUSY: the folder is being listed.
 * ERR_NOT_FOUND: there is none. ERR_UNREACHABLE: the listing has failed. */
err_t tier_find_object(struct tier_partition *t, int64_t offset, struct remote_segment *ret,
                       int64_t *ret_end);
/* Lists the folder again, unless that was done just now. Returns whether it will. */
bool tier_request_listing(struct tier_partition *t);
/* Requests a whole listing, however recent the last one is. */
void tier_relist(struct tier_partition *t);
/* The Kafka error for a failed read. */
int16_t tier_map_error(err_t e);

/* --- tiering_step.c --- */

void tier_step(struct tier_partition *t);
/* The partition has a log. */
struct tier_view tier_make_view(struct tier_partition *t);
/* The offset below which the local records are known to be uploaded. The partition has a log. */
int64_t tier_update_uploaded(struct tier_partition *t);
/* The offset below which local records may be compacted, or deleted once they are confirmed. */
int64_t tier_find_released(const struct tier_partition *t);
/* False in a restored cluster until it has taken the folder over, and has stored a restore point. */
bool tier_may_change_store(const struct tiering *all);

/* --- tiering_express.c --- */

void tier_start_scans(struct tiering *all);
void tier_note_restorable(struct tiering *all, int64_t number, int64_t time_ms);
/* `u` has its span. False if it is to wait for more records. */
bool tier_is_upload_due(struct tier_partition *t, const struct remote_upload *u);
/* Whether a follower had better skip the uploaded records than replicate them. As tiering_must_bootstrap. */
bool tier_should_skip(struct tier_partition *t, int64_t offset, int32_t last_epoch);

/* --- tiering_guard.c: the fence and the kept points of an Express cluster --- */

/* NULL unless this is an Express broker. */
struct tier_guard *tier_guard_new(struct tiering *all);
/* After the pools. Accepts NULL. */
void tier_guard_free(struct tier_guard *g);
/* Once per tick, to find the points that have expired. */
void tier_review_history(struct tiering *all);
/* After tier_permit_deletion has returned ERR_STALE. */
void tier_reload_history(struct tiering *all);
/* NULL from then until it is loaded. Nothing may be deleted meanwhile. */
const struct point_history *tier_get_history(const struct tiering *all);
void tier_update_pins(struct tier_partition *t);
struct tier_permit tier_make_permit(const struct tiering *all);
/* Both block, and return ERR_CONFLICT if the folder belongs to another cluster. The first relies on a check
 * of the last seconds. The second always asks the store, and returns ERR_STALE if other points are kept. */
err_t tier_permit_write(const struct tier_permit *p, struct why *reterr);
err_t tier_permit_deletion(const struct tier_permit *p, struct why *reterr);
/* Before each decision for a tiered partition. */
void tier_check_takeover(struct tier_partition *t);

/* --- tiering_upload.c --- */

/* TIER_UPLOAD or TIER_REPAIR. */
void tier_begin_upload(struct tier_partition *t, const struct tier_action *action);
/* Reports a failed read of the local log, so that the replica is checked and repaired. */
void tier_report_read_error(struct broker *b, struct partition *p, int64_t offset, err_t e);

/* --- tiering_confirm.c --- */

void tier_begin_confirmation(struct tier_partition *t, const struct remote_segment *range);
/* Tells the log which records it may delete. */
void tier_release_records(struct tier_partition *t);
/* Once per tick. A follower that has long waited for an upload asks the leader whether it has happened. */
void tier_check_progress(struct tier_partition *t);
/* Before a follower restarts its log: OK once its stable records are confirmed, ERR_BUSY until then, and
 * ERR_CONFLICT if they cannot be. */
err_t tier_prepare_discard(struct tier_partition *t);

/* --- remote_restart.c --- */

/* Reads the state of the object that ends at `end`, as the follower will. If that fails, and the leader has
 * the records, t->restart waits until they are confirmed, which replaces the object. */
void tier_verify_restart(struct tier_partition *t, int64_t end);
/* Whether a follower at `offset` must replicate because that wait has ended without a replacement. */
bool tier_has_failed_restart(const struct tier_partition *t, int64_t offset);

/* --- tiering_sweep.c --- */

/* Whether this is the live broker with the lowest ID, which does the work for the whole cluster. */
bool tier_is_first_broker(const struct broker *b);
struct tier_sweep *tier_sweep_new(struct tiering *all);
/* After the pools. */
void tier_sweep_free(struct tier_sweep *s);
void tier_sweep_soon(struct tier_sweep *s);

#endif
