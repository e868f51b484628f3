/* survey - the restore points in the object store, and whether they can be restored now.
 *
 * A restore uses the newest survey, so that its API call need not wait for the store. The keeper checks the
 * store again before the restored cluster starts. */
#ifndef KLAMM_CONTROLPLANE_FLEET_OBJECTS_SURVEY_H
#define KLAMM_CONTROLPLANE_FLEET_OBJECTS_SURVEY_H

#include "controlplane/fleet/objects/keeper.h"

enum {
    SURVEY_VALID_MS = 300000,
    SURVEY_QUIET_MS = 30000, /* three intervals between restore points */
};

/* `done` is called once, and never from here. `entries` is borrowed, and is NULL after a failure. It has
 * {id, folder, point, newest, ageMs, description} for each restore point (controlplane/objects/points.h),
 * with `problem` instead of a description that cannot be read. `newest` and `ageMs` are the name and the age
 * of the newest point with the same store ID, which comes first. */
void survey_start(struct object_keeper *k, void (*done)(void *ctx, const json_t *entries, const char *reason),
                  void *ctx);
/* Returns a borrowed entry of the newest survey, or NULL if there is none or the survey is too old. An ID
 * without its last part, the point's name, stands for the newest point. */
const json_t *survey_find(const struct object_keeper *k, const char *id);
bool survey_is_newest(const json_t *entry);
/* Returns a new query for the entry's point. */
json_t *survey_make_query(const json_t *entry);

/* Returns a new description of the entry's cluster: from `s` if it has that cluster, or else as stored. */
json_t *survey_describe_source(struct store *s, const json_t *entry);
/* ERR_CONFLICT says, in sentences, why the entry cannot be restored now, whatever its objects hold.
 * A copy does not need the source to be stopped. `s` can be a fork. */
err_t survey_check(const struct object_keeper *k, struct store *s, const json_t *entry, bool is_copy,
                   struct why *reterr);

#endif
