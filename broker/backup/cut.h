/* cut - the protocol by which brokers agree on the offsets of a restore point. Pure.
 *
 * One broker, the *director*, sends each step to all live brokers, the *members*, itself included. It begins
 * a step only when all have completed the one before.
 *
 *   PREPARE           check that each partition's offsets are known
 *   HOLD              keep the high watermarks of __transaction_state from advancing, and capture them
 *   CAPTURE_INTERNAL  capture the high watermarks of the other internal topics
 *   CAPTURE_TOPICS    capture those of all remaining topics
 *   STORE             end the hold, and store the records up to the captured offsets; repeated until done
 *   COMMIT            the director has stored the point
 *
 * A transaction coordinator acts only on records below the high watermark. During the hold, therefore, no
 * transaction begins, gains a partition or is decided, however far apart the captures are.
 *
 * Invariants (tests/sim/cut_sim.c):
 *   K1  if a cut has a transaction's decision to commit, it has all of the transaction's records
 *   K2  if a cut has a transaction's record or marker, it has the state that allowed it
 *   K3  no group's offset in a cut is beyond the end of its partition
 *   K4  the packs of the newest point are never deleted */
#ifndef KLAMM_BROKER_BACKUP_CUT_H
#define KLAMM_BROKER_BACKUP_CUT_H

#include "broker/point/point_format.h"

/* The values of both enums are on the wire. */
enum cut_step {
    CUT_PREPARE,
    CUT_HOLD,
    CUT_CAPTURE_INTERNAL,
    CUT_CAPTURE_TOPICS,
    CUT_STORE,
    CUT_COMMIT,
    CUT_ABANDON,
    CUT_STEPS
};

enum cut_status {
    CUT_OK,
    CUT_PENDING,     /* STORE has not finished */
    CUT_UNREACHABLE, /* no valid reply */
    CUT_OUTDATED,    /* the member knows a newer point than the director */
    CUT_INTERRUPTED, /* the hold has expired, or the member has restarted or joined another round */
    CUT_NOT_READY,
    CUT_LEADERS_CHANGED,
    CUT_UPLOADS_BEHIND,
    CUT_STORE_FAILED,
    CUT_STATUSES
};

struct cut_request {
    enum cut_step step;
    uint64_t round; /* random, not 0 */
    /* The newest point that the director knows. The round is for the next number, until COMMIT. */
    int64_t newest_number, newest_ms;
};

struct cut_reply {
    enum cut_status status;
    int64_t newest_number, newest_ms;
    uint64_t digest;       /* PREPARE: the sum of cut_hash_leader over the partitions that it leads */
    struct pack_ref pack;  /* STORE: its last pack; none if it leads no partition */
    int64_t oldest_number; /* STORE: of the packs that it needs, now or later */
};

uint64_t cut_hash_leader(const struct uuid *topic_id, int32_t partition, int32_t leader_epoch);
const char *cut_describe_status(enum cut_status status);

/* --- a member --- */

/* The zero struct is in no round. */
struct cut_member {
    uint64_t round;
    enum cut_step done;      /* the last step of that round */
    uint64_t role_changes_n; /* at PREPARE */
    int64_t newest_number, newest_ms;
};

/* CUT_OK if the shell is to perform the step. `role_changes_n` counts how often a partition has begun or
 * ceased to be led by this broker. */
enum cut_status cut_admit_step(struct cut_member *m, const struct cut_request *q, uint64_t role_changes_n);
/* After a step has failed, and when a hold has lasted too long. */
void cut_leave_round(struct cut_member *m);

static inline bool cut_is_holding(const struct cut_member *m)
{
    return m->round && m->done >= CUT_HOLD && m->done < CUT_STORE;
}

/* --- the director --- */

enum cut_act {
    CUT_WAIT,
    CUT_SEND,        /* `request` to all members; ABANDON and COMMIT end the round */
    CUT_POLL,        /* the same, after a pause */
    CUT_STORE_POINT, /* then call cut_note_point */
};

/* The zero struct knows no point. */
struct cut_director {
    struct cut_request request;
    unsigned members_n, waiting_n;
    enum cut_status status; /* the first failure of the round, or whether the step is pending */
    int32_t failed_broker;  /* -1: no single broker */
    uint64_t digest;        /* what the members have yet to account for */
    int64_t oldest_number;  /* of the packs that this round needs */
    /* The last point that it has stored, and that point's oldest pack. */
    int64_t stored_number, stored_oldest_number;
    /* Points and packs with lower numbers can be deleted. */
    int64_t kept_point_number, kept_pack_number;
};

/* A point that was found in the store, or that another director has announced. Not during a round. */
void cut_learn_point(struct cut_director *d, int64_t number, int64_t time_ms);
/* The next act is CUT_SEND. `digest` covers all partitions of the director's metadata, and `metadata_number`
 * is that of the pack that holds it. */
void cut_begin_round(struct cut_director *d, uint64_t round, unsigned members_n, uint64_t digest,
                     int64_t metadata_number);
/* Exactly once for each request before COMMIT or ABANDON. */
enum cut_act cut_note_reply(struct cut_director *d, int32_t broker, const struct cut_reply *r);
/* The next act is CUT_SEND. */
void cut_note_point(struct cut_director *d, bool is_stored, int64_t time_ms);

#endif
