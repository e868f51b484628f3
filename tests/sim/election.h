/* election - the world of election_sim: three klammds, their etcd, two agents and an operator. */
#ifndef KLAMM_TESTS_SIM_ELECTION_H
#define KLAMM_TESTS_SIM_ELECTION_H

#include <setjmp.h>

#include "controlplane/ha/member_private.h"
#include "tests/sim/sim.h"

enum { KLAMMDS = 3, AGENTS = 2, ETCDS = 2, CHANGES_MAX = 256, LEASE_MS = 3000 };

struct model_etcd {
    uint64_t cluster; /* 0: it does not exist */
    bool is_up;
    int64_t revision;
    json_t *keys;   /* by key: the gateway's KeyValue */
    json_t *leases; /* by ID: when it expires */
};

struct changes {
    uint64_t bits[CHANGES_MAX / 64];
};

struct klammd {
    struct config config;
    char *database;
    int64_t clock_error_ms;
    bool is_cut;
    /* The process, which is klammd or a command. */
    struct member *member; /* NULL: klammd is not running */
    struct store *store;
    int64_t down_until_ms;
    bool is_busy;
    jmp_buf restart;
    uint64_t cluster; /* the selected one */
    int64_t lease, lease_until_ms, pinned;
    int64_t step_ms, renewal_ms, survey_ms;
    bool has_heard[AGENTS];
    bool has_seen_etcd; /* in its last survey */
};

struct agent {
    struct replica_point point;
    struct changes seen;
};

struct world {
    struct sim sim;
    char *dir;
    struct model_etcd etcds[ETCDS], snapshot;
    struct klammd klammds[KLAMMDS], *current;
    struct agent agents[AGENTS];
    struct changes acknowledged;
    int64_t generations[CHANGES_MAX]; /* in which each change was acknowledged */
    int changes_n, depth;
    int fault_rate; /* per 1,000 ticks */
    int64_t last_lease, restored_ms;
    bool has_faults;
};

extern struct world *the_world;

/* election_etcd.c */
void model_etcd_create(struct model_etcd *e, uint64_t cluster);
/* Replaces `to`. As in a restore, the leases start over. */
void model_etcd_copy(struct world *w, struct model_etcd *to, const struct model_etcd *from);
void model_etcd_done(struct model_etcd *e);
void model_etcd_expire_leases(struct world *w, struct model_etcd *e);
void model_renew_lease(struct world *w, struct klammd *k);

/* election_klammd.c */
extern const uint8_t sealing_key[SEAL_KEY_BYTES];
void klammd_init(struct world *w, struct klammd *k);
void klammd_done(struct klammd *k);
void klammd_kill(struct klammd *k);
bool klammd_is_serving(struct world *w, struct klammd *k);
/* Runs `work` in the klammd's process, unless that is in the middle of a call. */
void klammd_run(struct world *w, struct klammd *k, void (*work)(struct world *w, struct klammd *k));
void klammd_tick(struct world *w, struct klammd *k);
void klammd_make_change(struct world *w, struct klammd *k);
void klammd_answer_agent(struct world *w, struct klammd *k);
void commit_change(struct world *w, struct store *s);
struct changes read_changes(const char *path);
/* Returns a change of `part` that `whole` lacks, or -1. */
int find_missing(const struct changes *part, const struct changes *whole);

#endif
