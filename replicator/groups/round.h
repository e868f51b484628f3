/* round - one pass over the selected groups: reads their offsets at the source, and commits the translations
 * at the target. */
#ifndef KLAMM_REPLICATOR_GROUPS_ROUND_H
#define KLAMM_REPLICATOR_GROUPS_ROUND_H

#include "replicator/groups/coordinator.h"
#include "replicator/groups/resolver.h"
#include "replicator/shared/board.h"

/* A group's offset in one partition, as the round found it. */
struct placement {
    const struct listed_group *group;
    const struct replicated_partition *partition;
    int64_t committed; /* at the source */
    struct resolution resolution;
    int64_t target;     /* -1: none */
    bool has_moved;     /* the group's consumers have committed at the target since it was synchronized */
    bool has_consumers; /* at the target */
    bool is_echo;       /* an opposite replicator committed the offset at the source */
    enum release release;
    bool is_withheld;   /* a way back may not commit it */
    bool has_left;      /* the group already runs at the target, so the cutover does not check the offset */
};

/* The owner sets the members up to `is_final`, and zeroes the rest. */
struct round {
    struct board *board;
    const struct settings *settings;
    struct resolver *resolver;
    bool is_final; /* for a cutover: collects placements, and waits for transactional commits */

    struct arena arena;
    struct group_list lists[REPLICATOR_SIDES];
    struct group_list selected;
    struct buf placements; /* of the switching groups */
    json_t *problems;      /* NULL: none */
    int64_t groups;        /* selected, with an offset in a replicated partition */
    int64_t failures;      /* the groups that have a problem */
    struct why delay;      /* the first transient obstacle; empty if there was none */
    struct why pending;    /* the first switching group whose offsets are not final at the target yet */
    bool is_complete;      /* every selected group was listed and visited */

    /* These describe the cutover of a final round. */
    struct map switching;      /* the names of the groups that switch */
    int64_t switching_groups;  /* those with an offset in a replicated partition */
    struct map checked_topics; /* those that they read, and the replicated ones whose producers switch */
    struct why obstacle;       /* the first delay that concerns them */
    struct why staying;        /* a group that does not switch, but reads a topic whose producers do */
    bool has_failed_over;      /* see round_detect_failover */
};

void round_done(struct round *r);
/* Whether this process may still write: the board is not stopped, and the copier has verified the clusters.
 */
bool round_may_continue(const struct round *r);
/* Refreshes the state topics. ERR_STALE unless the owner is this generation. */
err_t round_refresh_state(struct round *r, struct why *reterr);
/* Needs a successful round_refresh_state. */
void round_sync_groups(struct round *r);

/* Records that the switching groups and topics have passed the cutover check. */
err_t round_release_clients(const struct round *r, struct why *reterr);
/* Whether the group has passed a cutover check of an opposite replicator that copies the partition. */
bool round_was_released_there(const struct round *r, struct note_key key);
/* Returns `switchedTopics` of BOARD_GROUPS, which the caller owns. */
json_t *round_list_switched_there(const struct round *r);
/* Whether clients have moved to the source without a check: it has records of its own, but no group has been
 * released to it. */
bool round_detect_failover(const struct round *r);
/* Whether a switching client uses the source topic. */
bool round_checks_topic(const struct round *r, struct str topic);
/* As topology_next, over the partitions of `checked_topics`. */
const struct replicated_partition *round_next_checked(const struct round *r,
                                                      const struct replicated_partition *previous);

/* Sets `text` unless it already has a value. */
void why_set_first(struct why *text, const char *format, ...) __attribute__((format(printf, 2, 3)));

#endif
