/* election - decides which klammd may lead, and where a request goes. Pure.
 *
 * etcd decides who wins. These rules only keep out a klammd that would damage the state or serve it wrongly.
 */
#ifndef KLAMM_CONTROLPLANE_HA_ELECTION_H
#define KLAMM_CONTROLPLANE_HA_ELECTION_H

#include "controlplane/ha/control.h"

/* ERR_OK if a klammd with this installation digest and schema may copy the head's data. */
err_t election_check_data(const struct control_head *head, const char *installation, int64_t schema,
                          struct why *reterr);
/* ERR_OK unless the head was written to another etcd cluster, which may still have its own leader. */
err_t election_check_cluster(const struct control *c, struct why *reterr);
/* ERR_OK unless a klammd is known to have commits that etcd has lost. */
err_t election_check_ahead(const struct control *c, struct why *reterr);
/* Whether `klammd etcd remove` has removed `self`. */
bool election_was_removed(const struct control *c, const struct control_member *self);
/* ERR_OK if `self` may register under its name. */
err_t election_check_name(const struct control *c, const struct control_member *self, struct why *reterr);
/* ERR_OK if its configuration may govern: it is the last leader's, or most members have it. */
err_t election_check_config(const struct control *c, const struct control_member *self, struct why *reterr);

/* For a member that has no problem. */
bool election_should_campaign(const struct control *c, const char *name);
/* How long `name` must have been in contact with etcd before it campaigns. A klammd that has newer data than
 * a restored etcd needs this time to say so. `call_ms` is the duration of a recent call. */
int64_t election_get_delay_ms(const struct control *c, const char *name, int64_t call_ms);
/* Finds the standby that the leader can hand over to: `wanted`, or with NULL the one that lags least.
 * ERR_NOT_FOUND: there is no such member. ERR_CONFLICT: it, or every standby, cannot lead. */
err_t election_choose_successor(const struct control *c, const char *wanted,
                                const struct control_member **ret, struct why *reterr);
/* Returns the head with which the winner of the key `leader` takes over. */
struct control_head election_take_over(const struct control *c, const struct control_member *self);

enum election_route {
    ROUTE_SERVE,    /* this klammd leads */
    ROUTE_FORWARD,  /* another one does */
    ROUTE_WAIT,     /* a leader is expected soon */
    ROUTE_STRANDED, /* none is; only reads can be answered */
};

/* Times are those of one monotonic clock. Before the first event, they are the time of the start. */
struct election_state {
    bool is_serving;       /* it has taken over, and its lease has not run out */
    bool has_other_leader; /* according to the last read of etcd */
    int64_t read_ms;       /* when etcd last responded */
    int64_t led_ms;        /* when etcd last showed any leader */
    int64_t lease_ms;
};

enum election_route election_route(const struct election_state *s, int64_t now_ms);

#endif
