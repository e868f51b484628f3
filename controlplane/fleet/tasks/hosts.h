/* hosts - what klammd knows about the nodes that run tasks, and the choice among them. */
#ifndef KLAMM_CONTROLPLANE_FLEET_TASKS_HOSTS_H
#define KLAMM_CONTROLPLANE_FLEET_TASKS_HOSTS_H

#include "common/map.h"
#include "controlplane/config/config.h"
#include "controlplane/fleet/tasks/lifecycle.h"

/* Tasks listen on these ports, except on those of `brokers.ports`. */
enum { HOSTS_PORT_FIRST = 18000, HOSTS_PORTS = 2000 };

/* Times are of the monotonic clock. */
struct hosts {
    struct store *store;
    const struct config *config;
    struct map agents;  /* by node name: what the agent said in its last poll and report */
    int64_t cut_off_ms; /* when klammd last seemed to be cut off; initially, its start */
    int64_t checked_ms;
};

void hosts_done(struct hosts *h);

void hosts_take_poll(struct hosts *h, const struct node *n, const json_t *poll);
void hosts_take_report(struct hosts *h, const struct node *n, const json_t *report);
/* Whether the node's agent is known to hold a desired state that is at least as new as `revision`. */
bool hosts_has_received(const struct hosts *h, const char *name, int64_t revision);

enum lifecycle_host hosts_classify(const struct hosts *h, const struct task *t);
/* For how long the node has not reported while klammd was able to receive reports. */
int64_t hosts_measure_silence(const struct hosts *h, const char *name, int64_t now_ms);
/* Updates `cut_off_ms`. Call it before each decision, and at least once a second. */
void hosts_check_contact(struct hosts *h, int64_t now_ms);

/* The pointers are borrowed until control returns to the event loop. */
struct task_seat {
    const char *node;
    const char *address; /* NULL if the task does not listen */
    int port;
};

/* Chooses a node other than the task's present one. ERR_BUSY: there is none, and `reterr` is a sentence. */
err_t hosts_choose(const struct hosts *h, const struct task *t, struct task_seat *ret, struct why *reterr);
/* Returns the seat that the task should have on its present node. Its `address` is the task's own pointer,
 * unless the node's address or `brokers.ports` has changed. */
struct task_seat hosts_renew_seat(const struct hosts *h, const struct task *t);

#endif
