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
 *   T3  retention never deletes an object that a later leader wrote
 *   T4  a replica releases local records only after comparing them with every valid object that it knows
 *   T5  retention deletes no object that the newest restore point or a kept one needs
 *
 * A replica that finds an object deficient *rejects* it: the object leaves its catalog, the replica uploads
 * the range again, compares the new objects, and only then deletes the rejected one. Followers do this too,
 * because the leader may be the replica that lacks the records. */
#ifndef KLAMM_BROKER_TIER_TIER_CORE_H
#define KLAMM_BROKER_TIER_TIER_CORE_H

#include "broker/tier/catalog.h"
#include "broker/tier/pin.h"

enum {
    TIER_LIST_ALL = -1,
    TIER_DELETE_MAX = 1000,           /* objects per action */
    TIER_RELIST_MS = 6 * 3600 * 1000, /* finds objects whose upload completed after it was given up */
    TIER_RESTORE_EPOCHS = 100000,     /* a restore raises the leader epochs by a multiple of this */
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
    int64_t awaited_end;  /* the records below it are to be deleted locally, or compacted; 0: none */
    int64_t stable_end;   /* the last stable offset; only needed while tier_has_unconfirmed */
    bool may_confirm;     /* false while comparisons and repairs are backing off */
    bool may_repair;      /* false while the store must not be changed */
    bool may_upload;      /* false while uploads are disabled, throttled or backing off */
    bool may_delete;      /* false while deletions are backing off */
    int64_t retention_ms, retention_bytes; /* negative: unlimited */
    int64_t wall_ms, now_ms;
    /* Express only. The newest restore point can still be kept, so it counts as well. */
    bool has_points;
    int64_t restorable_start;    /* the log start in that point; -1 until this leader is in one */
    const struct tier_pin *pins; /* of the kept points */
    size_t pins_n;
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
    int64_t confirmed;       /* the local records below it agree with the objects, */
    int32_t confirmed_epoch; /* provided that the last of them still has this epoch */
    int64_t expected_end;    /* the records below it were uploaded once, so a gap there is a loss */
    struct catalog rejected;
    int64_t gap;             /* the last one that was found, plus 1, */
    bool is_gap_listed;      /* and whether a listing has followed */
    bool is_upload_next;     /* a leader alternates, so that neither kind of work starves */
    bool has_deferred;       /* the last action was an upload, although there is something to confirm */
};

enum tier_act {
    TIER_IDLE,
    TIER_LIST,         /* the objects that end above `offset`, which may be TIER_LIST_ALL */
    TIER_LOAD_HISTORY, /* give the log the epochs that `segment` holds; those below `offset` were lost */
    TIER_RAISE_START,  /* of the log, to `offset` */
    TIER_MARK_START,   /* store the marker `segment` */
    TIER_DELETE,       /* the objects of tier_collect_expired */
    TIER_UPLOAD,       /* `segment`, or a prefix of it; only its offsets and epochs are set */
    TIER_CONFIRM,      /* compare the local records in the range of `segment` with tier_collect_overlapping */
    TIER_REPAIR,       /* as TIER_UPLOAD, for records that no intact object holds any more */
    TIER_DISCARD,      /* delete the rejected objects */
};

/* What the comparison of an object with the local records has found. The zero struct is agreement. */
struct tier_findings {
    bool is_damaged;     /* a part of the object is unreadable */
    bool object_lacks;   /* a local batch is not in it, or has another transaction outcome there */
    bool object_exceeds; /* it has a batch that the local log lacks */
    bool object_has_gaps, local_has_gaps;
};

/* The result of a scrub of the local records since the object was first found to disagree. */
enum tier_review { TIER_UNREVIEWED, TIER_LOCAL_DAMAGED, TIER_LOCAL_SOUND, TIER_LOCAL_VOUCHED };

enum tier_verdict {
    TIER_ACCEPT,  /* deleting the local records loses nothing */
    TIER_REVIEW,  /* scrub the local records, and compare again */
    TIER_REPLACE, /* call tier_reject */
    TIER_KEEP,    /* keep both copies, and report it */
};

struct tier_action {
    enum tier_act act;
    int64_t offset;
    struct remote_segment segment;
};

/* Whether a marker is from a cluster that this one was restored from. It can record a deletion after the
 * restored point, and does not apply. */
static inline bool tier_is_inherited(const struct remote_segment *marker, int32_t leader_epoch)
{
    return (int64_t)leader_epoch - marker->writer_epoch >= TIER_RESTORE_EPOCHS / 2;
}

void tier_core_done(struct tier_core *c);
/* Once per remote.log.manager.task.interval.ms. */
void tier_note_tick(struct tier_core *c);
struct tier_action tier_decide(struct tier_core *c, const struct tier_view *v);
bool tier_is_pinned(const struct tier_pin *pins, size_t n, const struct remote_segment *s);
/* After TIER_DELETE, with the same view. */
void tier_collect_expired(const struct tier_core *c, const struct tier_view *v, struct catalog *ret);

/* After TIER_CONFIRM: every object that a reader could choose within `range`. */
void tier_collect_overlapping(const struct tier_core *c, const struct remote_segment *range,
                              struct catalog *ret);
enum tier_verdict tier_judge(const struct tier_findings *found, enum tier_review review);

/* `leader_epoch` is that of the view in which the listing began. Empties `listed`. */
void tier_note_listed(struct tier_core *c, int64_t after, struct catalog *listed, int32_t leader_epoch,
                      int64_t now_ms);
/* After TIER_LOAD_HISTORY, also if the object is missing or damaged. `offset` is the action's. */
void tier_note_history(struct tier_core *c, int64_t offset);
/* After TIER_UPLOAD, TIER_REPAIR and TIER_MARK_START. */
void tier_note_stored(struct tier_core *c, const struct remote_segment *s);
void tier_note_deleted(struct tier_core *c, const struct catalog *gone);

/* After TIER_CONFIRM, if all objects were accepted. `range` may end earlier than the action's. */
void tier_note_confirmed(struct tier_core *c, const struct remote_segment *range);
/* After TIER_CONFIRM, if `s` does not exist. */
void tier_note_missing(struct tier_core *c, const struct remote_segment *s);
/* The leader has uploaded the records below `end`, so a gap that the next listing shows there is a loss. */
void tier_expect_objects(struct tier_core *c, int64_t end);
/* False if this replica lacks some of the object's range, so that it cannot replace the object. */
bool tier_reject(struct tier_core *c, const struct tier_view *v, const struct remote_segment *s);
/* After TIER_DISCARD. */
void tier_note_discarded(struct tier_core *c);

/* The offset below which local records may be deleted, as far as T4 is concerned. */
int64_t tier_find_confirmed(const struct tier_core *c, struct lineage l, int64_t local_start);
/* Whether records below `end` are still to be compared, or a replacement is unfinished. */
bool tier_has_unconfirmed(const struct tier_core *c, const struct tier_view *v, int64_t end);

/* Whether a leader's catalog has everything that earlier leaders had stored when it was elected. */
bool tier_is_current(const struct tier_core *c, int32_t leader_epoch);
/* Whether the replica has lost the epochs up to `epoch`, and so cannot tell where that one ends. */
bool tier_has_lost_epoch(const struct epochs *e, int64_t start, int64_t local_start, int32_t epoch);
/* The offset below which the local records are known to be uploaded. */
int64_t tier_find_uploaded(const struct tier_core *c, struct lineage l, int64_t local_start);
/* The same, but a leader continues from its last result. `led_epoch` is -1 for a follower. */
int64_t tier_advance_uploaded(struct tier_core *c, int32_t led_epoch, struct lineage l, int64_t local_start);

#endif
