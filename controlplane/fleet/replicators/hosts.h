/* hosts - what klammd knows about the nodes that run replicators, and the choice among them. */
#ifndef KLAMM_CONTROLPLANE_FLEET_REPLICATORS_HOSTS_H
#define KLAMM_CONTROLPLANE_FLEET_REPLICATORS_HOSTS_H

#include "common/map.h"
#include "controlplane/config/config.h"
#include "controlplane/fleet/replicators/lifecycle.h"

/* Times are of the monotonic clock. */
struct hosts {
    struct store *store;
    const struct config *config;
    struct map agents;  /* by node name: what the agent said in its last poll */
    int64_t cut_off_ms; /* when klammd last seemed to be cut off; initially, its start */
    int64_t checked_ms;
};

void hosts_done(struct hosts *h);

void hosts_take_poll(struct hosts *h, const struct node *n, const json_t *poll);
/* Whether the node's agent is known to hold a desired state that is at least as new as `revision`. */
bool hosts_has_received(const struct hosts *h, const char *name, int64_t revision);

/* `name` may be NULL. */
enum lifecycle_host hosts_classify(const struct hosts *h, const char *name);
/* For how long the node has not reported while klammd was able to receive reports. */
int64_t hosts_measure_silence(const struct hosts *h, const char *name, int64_t now_ms);
/* Updates `cut_off_ms`. Call it before each decision, and at least once a second. */
void hosts_check_contact(struct hosts *h, int64_t now_ms);

/* Chooses a node other than the replicator's present one. The name is borrowed from the store. Errors are
 * those of replicator_placement_choose. */
err_t hosts_choose(const struct hosts *h, const struct replicator *r, const char **ret, struct why *reterr);

#endif
