/* control - the keys below `control/` in etcd, by which the klammds know each other and their leader.
 *
 *   head            the newest commit (journal.h), and the leader that may add the next one
 *   leader          the name of the leader; expires with its lease
 *   successor       during a handover, the only klammd that may campaign; expires
 *   terms           where the recent terms ended (lineage.h)
 *   members/NAME    a klammd's addresses, version and configuration, and whether it has diverged from etcd
 *   alive/NAME      its progress, and which klammds it cannot reach; expires with its lease
 *   removed         the IDs of the klammds that were removed; the store has a copy, for a new etcd
 *
 * The values are JSON and contain nothing secret. controlplane/ha/README.md describes the whole layout. */
#ifndef KLAMM_CONTROLPLANE_HA_CONTROL_H
#define KLAMM_CONTROLPLANE_HA_CONTROL_H

#include "controlplane/etcd/kv.h"
#include "controlplane/store/replica.h"

#define CONTROL_HEAD "control/head"
#define CONTROL_LEADER "control/leader"
#define CONTROL_SUCCESSOR "control/successor"
#define CONTROL_TERMS "control/terms"
#define CONTROL_REMOVED "control/removed"
#define CONTROL_MEMBERS "control/members/"
#define CONTROL_ALIVE "control/alive/"

enum { CONTROL_MEMBERS_MAX = 7, CONTROL_DIGEST_BYTES = 33, CONTROL_URL_BYTES = 272 };
enum { CONTROL_TERMS_MAX = 32, CONTROL_NO_GENERATION = -1 };

/* A set of names or IDs, each followed by a space. When it is full, it forgets the oldest. */
struct control_names {
    char text[512];
};

bool control_has_name(const struct control_names *names, struct str name);
/* Adds the names in `text`, which are separated by spaces. */
void control_add_names(struct control_names *to, const char *text);

struct control_head {
    struct replica_position position; /* dataset 0: there is no head */
    int64_t log_bytes;                /* the total size of all commits */
    int64_t term;                     /* increases with each leader and each import */
    int64_t fence;      /* the revision at which that leader created the key `leader`; 0: none has led */
    int64_t generation; /* of the store; CONTROL_NO_GENERATION if release 0.3.0 wrote the head */
    uint64_t cluster;   /* the ID of the etcd cluster that it was written to; 0: likewise */
    int64_t schema;
    char installation[CONTROL_DIGEST_BYTES], config[CONTROL_DIGEST_BYTES];
    bool is_retired;  /* the installation was reverted to a single klammd */
    int64_t modified; /* etcd's revision; not part of the value */
};

struct control_member {
    char name[ETCD_NAME_MAX + 1];
    char rest_url[CONTROL_URL_BYTES], agents_url[CONTROL_URL_BYTES];
    char version[64], config[CONTROL_DIGEST_BYTES];
    char id[ETCD_NAME_MAX + 1]; /* of its data directory (identity.h); empty for release 0.3.0 */
    int64_t schema;
    int64_t backup_ms;          /* the time of its last backup; 0: none */
    bool has_diverged;          /* its database has commits that the head's dataset lacks */
    struct replica_point point; /* known if it has diverged or has a lease; without term_id */
    /* From the key in alive/. */
    int64_t lease;      /* 0: it is not running, or cannot reach etcd */
    struct why problem; /* why it cannot lead; empty if it can */
    struct control_names unreachable; /* the running klammds that do not respond to it */
    int64_t waiting_agents;           /* those that keep coming to it instead of the leader */
};

struct control_term {
    int64_t term, id;
    int64_t end; /* the sequence of its last commit; not used in the newest term */
};

struct control {
    int64_t revision;
    uint64_t cluster; /* the ID of the etcd cluster that has responded */
    struct control_head head;
    struct control_term terms[CONTROL_TERMS_MAX]; /* of the head's dataset, oldest first */
    unsigned terms_n;
    struct replica_point
        known; /* the newest that the dataset's import knew of; generation -1: not recorded */
    struct control_names removed;
    int64_t removed_modified;
    char leader[ETCD_NAME_MAX + 1], successor[ETCD_NAME_MAX + 1]; /* empty: none */
    int64_t leader_created, leader_lease;
    struct control_member members[CONTROL_MEMBERS_MAX];
    unsigned members_n;
};

/* Errors are those of etcd_read. ERR_MALFORMED: something else uses the prefix. */
err_t control_read(struct etcd *e, int64_t deadline_ms, struct control *ret, struct why *reterr);

const struct control_member *control_find_member(const struct control *c, const char *name);
/* Returns the leader once it has taken over the head, and otherwise NULL. */
const struct control_member *control_find_leader(const struct control *c);

void control_put_head(struct etcd_txn *t, const struct control_head *head);
void control_put_name(struct etcd_txn *t, const char *key, const char *name, int64_t lease);
/* Puts the terms of `c` that belong to the dataset of `next`, followed by the term of `next` with a new `id`.
 */
void control_put_terms(struct etcd_txn *t, const struct control *c, const struct control_head *next,
                       int64_t id, const struct replica_point *known);
void control_put_removed(struct etcd_txn *t, const struct control_names *removed);
/* `dataset` is the head's, to which `has_diverged` refers. */
void control_put_member(struct etcd_txn *t, const struct control_member *m, int64_t dataset);
void control_put_alive(struct etcd_txn *t, const struct control_member *m);

#endif
