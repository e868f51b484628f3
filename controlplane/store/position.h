/* position - how far a copy of the database has followed the replicated history (replica.h). */
#ifndef KLAMM_CONTROLPLANE_STORE_POSITION_H
#define KLAMM_CONTROLPLANE_STORE_POSITION_H

#include <stdint.h>

/* The dataset of a file that has joined, but has no rows yet. */
enum { REPLICA_EMPTY = -1 };

struct replica_position {
    int64_t dataset;  /* identifies one import into etcd; 0: the file belongs to a single klammd */
    int64_t sequence; /* the number of commits since the import */
    int64_t commit;   /* the random ID of the last one */
};

/* A place in the installation's history. Unlike a position, it can be compared across imports. */
struct replica_point {
    int64_t generation; /* copy.h */
    int64_t term;       /* of the leader, or of the import, that made the last commit */
    int64_t term_id;    /* random, because a term's number can recur after a restore of etcd; 0: unknown */
    int64_t sequence;
};

#endif
