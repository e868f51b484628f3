/* survey - what a klammd finds out by calling etcd's endpoints and the other klammds directly.
 *
 * A peer counts as reachable if both of its listeners give any HTTP response, which needs its main loop. Its
 * clock is that of the Date header. A surveyor belongs to one thread. */
#ifndef KLAMM_CONTROLPLANE_HA_SURVEY_H
#define KLAMM_CONTROLPLANE_HA_SURVEY_H

#include "controlplane/config/config.h"
#include "controlplane/ha/fitness.h"

struct survey {
    json_t *endpoints; /* etcd_describe_endpoints; NULL: no survey has been made yet */
    struct etcd_sighting sightings[ETCD_ENDPOINTS_MAX];
    struct fitness_clocks clocks;
    struct control_names unreachable; /* for fitness_get_patience_ms or longer */
    int64_t backup_ms;
};

struct surveyor;

/* `config` and `stop` are kept. A survey ends within a second once `*stop` is true. */
struct surveyor *surveyor_new(const struct config *config, const atomic_bool *stop);
struct surveyor *surveyor_free(struct surveyor *s);
DEFINE_OWNED(surveyor)

/* Calls the klammds that `c` shows running. The caller owns `ret->endpoints`. */
void survey_make(struct surveyor *s, const struct control *c, struct survey *ret);

#define SURVEY_BACKUP_FILE "last-backup" /* in data_dir; each backup replaces it */

/* Returns the wall time of the last backup on this machine, or 0. */
int64_t survey_read_backup_ms(const struct config *config);

#endif
