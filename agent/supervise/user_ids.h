/* user_ids - assigns each cluster a number that serves as its user ID and group ID on this machine.
 *
 * No account is created. The durable record of an ID is the group of the cluster's process directories. A
 * new cluster gets the first free ID from a position that depends on its UUID, so it usually has the same ID
 * on every node. The agents of a machine coordinate through a registry, which each rebuilds at startup:
 *
 *   <registry>/<ID>/<hash>   a symbolic link to <agent's data>/processes/<cluster UUID>
 *
 * A link whose target no longer exists is void. */
#ifndef KLAMM_AGENT_SUPERVISE_USER_IDS_H
#define KLAMM_AGENT_SUPERVISE_USER_IDS_H

#include <stdint.h>
#include <sys/types.h>

#include "common/err.h"

struct user_range {
    uint32_t first, last;
};

struct user_ids {
    struct user_range range;
    char *registry;
};

/* Parses "FIRST-LAST". The range must lie within 1000 to 2147483647, and exclude 65534 and 65535. */
bool user_range_parse(const char *text, struct user_range *ret);
/* Whether one line of `map`, in the format of /proc/self/uid_map, covers the range. */
bool user_range_is_mapped(struct user_range range, const char *map);

/* Creates the registry, removes its void links, and registers the IDs that the clusters in `data_dir`
 * have. */
err_t user_ids_open(const struct user_ids *u, const char *data_dir, struct why *reterr);

/* Returns the ID of the cluster whose processes are in `cluster_dir`. It is the recorded one, unless that is
 * outside the range or now belongs to an account or to another cluster. The caller records the result.
 * ERR_NO_SPACE: the range is exhausted. */
err_t user_ids_assign(const struct user_ids *u, const char *cluster_dir, uid_t *ret, struct why *reterr);

#endif
