/* tier_core - decides what one replica of a tiered partition does next in the object store. Pure.
 *
 * The shell calls tier_decide, performs the action, reports a success with tier_note_*, and asks again. It
 * performs one action per partition at a time. A failed action may have taken effect, even later; it is safe
 * to repeat every action.
 *
 * Invariants (tests/sim/tier_sim.c):
 *   T1  every record from the log start to the local start is in an object that is valid for the replica,
 *       unless a start marker covers it
 *   T2  a leader deletes only objects below a start marker that it has stored, and it stores a marker only
 *       for a log start that every live replica has adopted
 *   T3  a leader never deletes an object that a later leader wrote */
#ifndef KLAMM_BROKER_TIER_TIER_CORE_H
#define KLAMM_BROKER_TIER_TIER_CORE_H

#include "broker/tier/catalog.h"

enum {
    TIER_LIST_ALL = -1,
    TIER_DELETE_MAX = 1000,           /* objects per action */
    TIER_RELIST_MS = 6 * 3600 * 1000, /* finds objects whose upload completed after it was given up */
};

/* The replica at the moment of a decision. */
struct tier_view {
    bool leads;
    int32_t leader_epoch;
    struct lineage lineage;
    int64_t start, local_start, high_watermark;
    int64_t local_bytes;
    int64_t sealed_end;   /* leader: the records below it are to be uploaded, and in no open transaction */
    bool is_confirmed;    /* leader: it has no reason to believe that it was deposed */
    int64_t agreed_start; /* leader: the log start of all live replicas, or -1 if one is unknown */
    bool awaits_upload;   /* follower: local retention waits for a segment to be uploaded */
    bool may_upload;      /* false while uploads are disabled, throttled or backing off */
    bool may_delete;      /* false while deletions are backing off */
    int64_t retention_ms, retention_bytes; /* negative: unlimited */
    int64_t wall_ms, now_ms;
};

/* The zero struct knows nothing. */
struct tier_core {
    struct catalog catalog;
    bool is_complete;     /* the whole folder has been listed, */
    int32_t listed_epoch; /* at this leader epoch */
    int64_t listed_ms;    /* and this time */
    int64_t uploaded;     /* the last result of tier_advance_uploaded for a leader since that listing */
    bool wants_all;       /* set by the shell: a reader did not find its object */
    bool is_poll_due, is_review_due;
    int64_t history_start; /* where the log's epochs began at the last TIER_LOAD_HISTORY, */
    int history_attempts;  /* and how many objects have failed to extend them */
};

enum tier_act {
    TIER_IDLE,
    TIER_LIST,         /* the objects that end above `offset`, which may be TIER_LIST_ALL */
    TIER_LOAD_HISTORY, /* give the log the epochs that `segment` holds; those below `offset` were lost */
    TIER_RAISE_START,  /* of the log, to `offset` */
    TIER_MARK_START,   /* store the marker `segment` */
    TIER_DELETE,       /* the objects of tier_collect_expired */
    TIER_UPLOAD,       /* `segment`, or a prefix of it; only its offsets and epochs are set */
};

struct tier_action {
    enum tier_act act;
    int64_t offset;
    struct remote_segment segment;
};

void tier_core_done(struct tier_core *c);
/* Once per remote.log.manager.task.interval.ms. */
void tier_note_tick(struct tier_core *c);
struct tier_action tier_decide(struct tier_core *c, const struct tier_view *v);
/* After TIER_DELETE, with the same view. */
void tier_collect_expired(const struct tier_core *c, const struct tier_view *v, struct catalog *ret);

/* `leader_epoch` is that of the view in which the listing began. Empties `listed`. */
void tier_note_listed(struct tier_core *c, int64_t after, struct catalog *listed, int32_t leader_epoch,
                      int64_t now_ms);
/* After TIER_LOAD_HISTORY, also if the object is missing or damaged. `offset` is the action's. */
void tier_note_history(struct tier_core *c, int64_t offset);
/* After TIER_UPLOAD and TIER_MARK_START. */
void tier_note_stored(struct tier_core *c, const struct remote_segment *s);
void tier_note_deleted(struct tier_core *c, const struct catalog *gone);

/* Whether a leader's catalog has everything that earlier leaders had stored when it was elected. */
bool tier_is_current(const struct tier_core *c, int32_t leader_epoch);
/* Whether the replica has lost the epochs up to `epoch`, and so cannot tell where that one ends. */
bool tier_has_lost_epoch(const struct epochs *e, int64_t start, int64_t local_start, int32_t epoch);
/* The offset below which the local records are known to be uploaded. */
int64_t tier_find_uploaded(const struct tier_core *c, struct lineage l, int64_t local_start);
/* The same, but a leader continues from its last result. `led_epoch` is -1 for a follower. */
int64_t tier_advance_uploaded(struct tier_core *c, int32_t led_epoch, struct lineage l, int64_t local_start);

#endif
