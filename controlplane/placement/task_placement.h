/* task_placement - chooses the node of a task. Pure.
 *
 * A node is suitable if nothing excludes it and it has enough free memory. Among the suitable nodes, the
 * order of preference is: in a preferred zone, the fewest tasks of the same owner in the zone and then on the
 * node, the fewest tasks of the kind, the most free memory, the name. */
#ifndef KLAMM_CONTROLPLANE_PLACEMENT_TASK_PLACEMENT_H
#define KLAMM_CONTROLPLANE_PLACEMENT_TASK_PLACEMENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "api/agent/task_kinds.h"
#include "common/err.h"

struct task_candidate {
    const char *name;
    const char *excluded; /* the reason, to follow "is", such as "cordoned"; NULL: the node is available */
    bool is_preferred;
    unsigned siblings_in_zone, siblings, tasks;
    int64_t free_bytes;
};

/* Returns the index of the chosen node in `ret`. ERR_BUSY: none is suitable, and `reterr` is a sentence that
 * gives the reasons for the first few nodes. */
err_t task_placement_choose(const struct task_kind *kind, const struct task_candidate *nodes, size_t n,
                            int64_t needed_bytes, size_t *ret, struct why *reterr);

#endif
