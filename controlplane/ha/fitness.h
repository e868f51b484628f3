/* fitness - decides whether a klammd can do a leader's work. Pure.
 *
 * Each rule compares the klammds with each other, so while all are running, no rule can exclude all. */
#ifndef KLAMM_CONTROLPLANE_HA_FITNESS_H
#define KLAMM_CONTROLPLANE_HA_FITNESS_H

#include "controlplane/ha/control.h"

enum { FITNESS_CLOCK_MS = 5 * 60 * 1000 }; /* clocks that differ by no more than this agree */

/* Wall clocks, each as its difference from this machine's monotonic clock, so that they stay valid if this
 * machine's wall clock jumps. */
struct fitness_clocks {
    int64_t klammds[CONTROL_MEMBERS_MAX], etcds[ETCD_ENDPOINTS_MAX];
    unsigned klammds_n, etcds_n;
    bool has_peers; /* other klammds are registered, even if their clocks are unknown */
};

/* How long a klammd may make no progress, or not respond, before it counts as failed. */
int64_t fitness_get_patience_ms(const struct etcd_config *config);

/* Fails if more clocks agree with another klammd's than with `own_ms`. etcd's members have one vote in all,
 * for the time on which most of them agree. While the clocks of all peers are unknown, that vote decides. */
err_t fitness_check_clock(const struct fitness_clocks *clocks, int64_t own_ms, struct why *reterr);
/* Fails if most other klammds cannot reach `name`, and one that can lead is reached by more. */
err_t fitness_check_reach(const struct control *c, const char *name, struct why *reterr);
/* Returns a standby that can lead and has more agents waiting than the leader has `agents`, or NULL. */
const struct control_member *fitness_find_preferred(const struct control *c, int64_t agents);

/* Returns the etcd cluster to use next. It is `current` if that responds and has the installation's data. */
uint64_t fitness_choose_cluster(const struct etcd_sighting *sightings, unsigned n, uint64_t current,
                                bool has_data);

#endif
