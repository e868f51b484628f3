/* group - log groups as they are stored in klammd.db, and the clusters that deliver to them.
 *
 * A log group is a document under its ARN, without the suffix ":*":
 *   {name, id, created_ms, tags: {key: value}, retention_days (0: unlimited), protected}
 * `id` identifies its events in logs.db, so a new group with the name of a deleted one is empty. */
#ifndef KLAMM_CONTROLPLANE_LOGS_GROUP_H
#define KLAMM_CONTROLPLANE_LOGS_GROUP_H

#include "controlplane/config/config.h"
#include "controlplane/store/store.h"

enum { LOG_GROUP_NAME_BYTES_MAX = 512 };

/* Whether `name` has 1 to 512 of the characters that AWS allows. */
bool log_group_is_valid_name(const char *name);
/* The caller frees the result. An empty name gives the prefix of all log group ARNs. */
char *log_group_arn(const struct config *config, const char *name);
/* The name in `identifier`, which is a name or the ARN of a group of this account and region, with or without
 * ":*". Any other identifier is returned unchanged, and is not a valid name. The result is borrowed. */
struct str log_group_name_in(const struct config *config, const char *identifier);
/* Returns the borrowed document, or NULL. */
const json_t *log_group_find(struct store *s, const struct config *config, const char *name);

const char *log_group_id(const json_t *group);
/* Events with an earlier timestamp have expired. 0 if the group keeps its events indefinitely. */
int64_t log_group_oldest_ms(const json_t *group, int64_t now_ms);

/* The group that loggingInfo in `spec` delivers broker logs to, or NULL if delivery is off. */
const char *log_group_of_spec(const json_t *spec);
/* The same for the `logs` of a task's owner, which may be NULL. */
const char *log_group_of_destinations(const json_t *destinations);

#endif
