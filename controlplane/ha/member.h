/* member - this klammd as one of several that share their state through etcd.
 *
 * A thread follows the journal and campaigns when there is no leader. After it has won, the main thread opens
 * the store and calls member_lead; from then on every commit goes to etcd first. A leader never becomes a
 * standby in place: it restarts (restart.h), also after a commit whose outcome it cannot determine.
 *
 * The functions are for the main thread. */
#ifndef KLAMM_CONTROLPLANE_HA_MEMBER_H
#define KLAMM_CONTROLPLANE_HA_MEMBER_H

#include "controlplane/config/config.h"
#include "controlplane/ha/election.h"
#include "controlplane/store/seal.h"

struct member;

enum member_role {
    MEMBER_STANDBY,
    MEMBER_ELECTED, /* it has won, and has closed the database for the main thread */
    MEMBER_LEADER,
    MEMBER_RESIGNED, /* it has handed over, or is about to */
};

struct member_view {
    enum member_role role;
    enum election_route route;
    struct control control; /* as last read */
    bool is_ready;          /* it is connected to a leader, or expects one soon */
    bool is_outdated;       /* another running klammd has newer data */
    bool has_data;          /* the database holds some state of the installation */
    struct why trouble;     /* for ROUTE_STRANDED: a sentence that says why there is no leader */
};

/* Opens the database, or sets it aside if it is damaged. `config` is kept. ERR_CONFLICT: the database belongs
 * to a single klammd. */
err_t member_new(const struct config *config, const uint8_t sealing_key[SEAL_KEY_BYTES], struct member **ret,
                 struct why *reterr);
err_t member_start(struct member *m, struct why *reterr);
/* Gives up the lease, so that a standby takes over at once. NULL is accepted. */
struct member *member_free(struct member *m);

/* An eventfd that becomes readable when the view may have changed. */
int member_get_fd(const struct member *m);
void member_get_view(struct member *m, struct member_view *ret);
/* Whether it leads and holds its lease at this moment. */
bool member_is_serving(struct member *m);
/* Call this several times a second: the lease is renewed only while the main loop makes progress. `agents`
 * is, for a leader, the number of agents that have reached it recently; for a standby, the number that keep
 * coming to it. */
void member_note_progress(struct member *m, int64_t agents);
/* Returns SHARED_AUTHORITY if a standby has received a new one since the last call; the caller frees it. */
char *member_take_authority(struct member *m);

/* For MEMBER_ELECTED. `s` must be freed before `m`. */
err_t member_lead(struct member *m, struct store *s, struct why *reterr);
/* For the leader. Fails if a klammd, or the agent that presents `seen` (NULL: none), knows of commits that
 * etcd has lost. The caller must then begin a new generation, and restart. */
err_t member_check_history(struct member *m, const struct replica_point *seen, struct why *reterr);
/* For the leader. Keeps the store's lists of klammds, present and removed, current. Fails as store_commit
 * does. */
err_t member_store_membership(struct member *m, struct why *reterr);
/* Hands over to the standby `name`, or with NULL to the most current one, and returns its name. Errors are
 * those of election_choose_successor. With `is_dry`, nothing happens. */
err_t member_hand_over(struct member *m, const char *name, bool is_dry, char ret[ETCD_NAME_MAX + 1],
                       struct why *reterr);

/* Returns the response of KlammDescribeControlPlane. `m` is NULL for a single klammd. */
json_t *member_describe(struct member *m, const struct config *config);

#endif
