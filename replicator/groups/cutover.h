/* cutover - the phases of a cutover check (api/replicator/status.h). Pure. */
#ifndef KLAMM_REPLICATOR_GROUPS_CUTOVER_H
#define KLAMM_REPLICATOR_GROUPS_CUTOVER_H

#include <stdint.h>

#include "common/err.h"

enum cutover_phase {
    CUTOVER_WAITING_FOR_PRODUCERS,
    CUTOVER_WAITING_FOR_LAG,
    CUTOVER_WAITING_FOR_CONSUMERS,
    CUTOVER_SYNCING_OFFSETS,
    CUTOVER_VERIFYING,
    CUTOVER_READY,
    CUTOVER_FAILED,
};

enum { CUTOVER_RETRY_MS = 10000 };

/* Empty text means that there is nothing to report. */
struct cutover_observation {
    int64_t now_ms;
    struct why unknown;   /* why the source's end offsets are not known */
    struct why written;   /* a partition whose end has moved since they were last known */
    struct why committed; /* a group without members whose offsets have changed */
    /* What each phase is waiting for, apart from quiet. */
    struct why obstacles[CUTOVER_VERIFYING];
    uint64_t fingerprint; /* of everything else that a verification depends on */
};

struct cutover {
    int64_t id, quiet_ms;
    enum cutover_phase phase;
    struct why message;            /* for the phases before CUTOVER_VERIFYING */
    int64_t written_ms, committed_ms; /* -1: never */
    struct why written, committed;
    uint64_t fingerprint;
    enum cutover_phase verdict; /* READY, FAILED, or VERIFYING if there is none for the fingerprint */
    int64_t verified_ms;
};

struct cutover cutover_begin(int64_t id, int64_t quiet_ms);
/* Returns true if both sides are to be verified now. */
bool cutover_observe(struct cutover *c, const struct cutover_observation *o);
/* The verdict takes effect with the next observation, if that shows no change. */
void cutover_record_verdict(struct cutover *c, bool is_ready, int64_t now_ms);
const char *cutover_phase_name(enum cutover_phase phase);

#endif
