/* audit - compares the two logs of one partition with the runs. It works in steps, and can continue when the
 * logs have grown.
 *
 * Every committed record must be in a run, so the audit reads the offsets between runs. A quick audit leaves
 * out those that can hold only transaction markers or that a replicator found empty, and compares samples. A
 * full audit reads everything, and compares every record. */
#ifndef KLAMM_REPLICATOR_GROUPS_AUDIT_H
#define KLAMM_REPLICATOR_GROUPS_AUDIT_H

#include <pthread.h>

#include "replicator/groups/resolver.h"

enum audit_mode {
    AUDIT_QUICK,
    AUDIT_FULL,
    AUDIT_OWN_RECORDS, /* looks only for a target record that this replicator did not write */
};

enum audit_fault {
    /* These are offsets at the source. */
    FAULT_DIFFERENT,
    FAULT_UNCOPIED,  /* it is in no run, and no resolution accounts for it */
    FAULT_LEFT_OUT,  /* its header names the target, but no run leads to an original */
    FAULT_UNSTARTED, /* it precedes the starting position */
    FAULT_EXPIRED,   /* its copy precedes the target's log start */
    FAULT_CUT_OFF,   /* its copy would follow the target's log end */
    FAULT_REMOVED,   /* its copy is gone, and no later record replaces it */
    /* These are offsets at the target. */
    FAULT_STALE_KEY, /* the source no longer has the key */
    FAULT_FOREIGN,   /* it is in no run */
    FAULT_DUPLICATE, /* the same, but its header names the source */
    FAULT_ORPHAN,    /* the same, from before the source topic was recreated */
    AUDIT_FAULTS,
};

struct audit_cursor {
    int64_t offset;
    int last_mapping; /* of the run that ends at the offset */
};

struct audit {
    struct audit_cursor cursors[REPLICATOR_SIDES];
    int64_t goals[REPLICATOR_SIDES]; /* set by the owner */
    int64_t faults[AUDIT_FAULTS];    /* the first of each kind; -1: none */
    const char *difference;          /* the part in which the record of FAULT_DIFFERENT differs */
    int64_t tombstones_removed_end;  /* follows the last source tombstone that the target has removed */
    int64_t compared, sampled, skipped, last_skipped;
    int64_t waiting_since_ms; /* for an opposite replicator to pass the target's cursor; 0: not waiting */
    struct map lone_keys;     /* those whose last record so far is on one side only */
    bool has_too_many_keys, has_new_timestamps;
};

/* What one step works with. Steps of different partitions can run on different threads. */
struct audit_step {
    const struct resolver *resolver;
    const struct replicated_partition *partition;
    struct kf_cluster *const *sessions; /* of the calling thread */
    pthread_mutex_t *ledger_lock;
    const struct replicator_spec *spec;
    enum audit_mode mode;
    int64_t deadline_ms;
};

struct audit audit_begin(void);
void audit_done(struct audit *a);
/* The offsets on both sides that remain before the goals. */
int64_t audit_count_remaining(const struct audit *a, const struct replicated_partition *p);
/* The target's first record that is in no run, or -1. */
int64_t audit_find_foreign(const struct audit *a);

/* The runs must be newer than the goals and the partition's end offsets. Returns ERR_BUSY at the deadline.
 * After any error, a later step continues. */
err_t audit_advance(struct audit *a, const struct audit_step *s, struct why *reterr);
/* Examines what can have changed behind the cursors: the log starts, the first and the last records, and the
 * records at the `n` source `offsets`. It ignores the deadline. */
err_t audit_sample(struct audit *a, const struct audit_step *s, const int64_t *offsets, size_t n,
                   struct why *reterr);
/* Turns the lone keys into faults. Only when the goals are the ends of the logs. */
void audit_judge_keys(struct audit *a);

#endif
