/* replicator_world - two model clusters, and the copier processes that reach them over faulty connections. */
#ifndef KLAMM_TESTS_SIM_REPLICATOR_WORLD_H
#define KLAMM_TESTS_SIM_REPLICATOR_WORLD_H

#include "replicator/copy/copier.h"
#include "tests/sim/replicator_model.h"

enum { WORLD_PROCESSES = 2, WORLD_TOPICS = MODEL_TOPICS - 1, WORLD_STATE_TOPIC = WORLD_TOPICS };

struct connection {
    int64_t arrival_us, response_us; /* of the last call, so that the next comes later */
    uint32_t incarnation;
};

struct process {
    struct transport transport;
    struct world *world;
    struct copier *copier; /* NULL: not running */
    int64_t generation, paused_until_us, step_us;
    uint32_t incarnation;
    struct buf *response; /* the one being delivered */
    struct connection connections[REPLICATOR_SIDES][LANES][MODEL_BROKERS];
};

struct world {
    struct sim sim;
    struct model clusters[REPLICATOR_SIDES];
    struct process processes[WORLD_PROCESSES];
    struct arena calls;
    json_t *spec, *limits;
    int64_t generation, delay_us_max;
    int loss_per_mille;
    bool has_identical_names;
    int64_t unreachable_until_us[REPLICATOR_SIDES][MODEL_BROKERS];
};

/* replicator_network.c */
/* Starts the process, after killing it if it runs. */
void process_start(struct process *p, int64_t generation);
void process_kill(struct process *p);
/* Gives it the world's current spec. */
void process_configure(struct process *p);

/* replicator_checks.c */
/* Whether the target has every record of the partition that must be copied. Fails if it has anything else. */
bool check_partition(struct world *w, int topic, int partition);
/* Checks the committed state: its owners, its runs, and that it reports each loss. */
void check_state(struct world *w);

#endif
