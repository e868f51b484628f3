/* replicator - the stored description of each replicator, which copies topics between two clusters.
 *
 * The rules of tasks.h apply. Its row also holds its owner and its only task, and store_put_owner writes all
 * of it. Only the changes of its tags are recorded here. */
#ifndef KLAMM_CONTROLPLANE_STORE_REPLICATOR_H
#define KLAMM_CONTROLPLANE_STORE_REPLICATOR_H

#include "api/replicator/spec.h"
#include "controlplane/store/tasks.h"

struct replicator {
    struct task_owner owner; /* its resources, networks and logs are derived from the members below */
    struct list node;        /* in the store, oldest first */
    char *description;       /* may be NULL */
    char *role_arn;          /* serviceExecutionRoleArn */
    char *current_version;
    int64_t created_ms;

    /* The request's documents, validated, in the form that DescribeReplicator returns. */
    json_t *clusters;     /* kafkaClusters in the request's order, each with its kafkaClusterAlias */
    json_t *flow;         /* the one element of replicationInfoList, with all defaults and both aliases */
    json_t *log_delivery; /* logDelivery; empty if none was given */
    json_t *tags;

    /* What the process needs beyond these (api/replicator/spec.h). */
    json_t *resolutions; /* an array of tokens */
    json_t *cutover;     /* see also fleet/replicators/handover.h; empty if no check is requested */

    int64_t phase_recorded_ms; /* of the last event about the cutover, by the monotonic clock; not stored */
    int64_t handover_changes;  /* grows when a status changes the process's requests; not stored */
};

static inline const struct replicator *store_replicator_of(const struct task_owner *o)
{
    return (const struct replicator *)o;
}

struct list *store_replicators(struct store *s);
/* These return NULL if there is none. */
struct replicator *store_replicator(struct store *s, struct str arn);
struct replicator *store_replicator_named(struct store *s, struct str name);
/* The oldest replicator that has the cluster as one of its sides and is not being deleted. */
struct replicator *store_replicator_using(struct store *s, const char *cluster_arn);

/* Adds a CREATING replicator to the list, with empty documents. Set role_arn and current_version before
 * putting it. */
struct replicator *store_replicator_new(struct store *s, const char *arn, const char *name);
/* Replaces the tags with `tags`, which is taken over, and records the difference as events. */
void store_put_replicator_tags(struct store *s, struct replicator *r, json_t *tags);

/* The element of `clusters` that is the source or the target, borrowed. */
const json_t *store_replicator_side(const struct replicator *r, enum replicator_side side);
/* The side's mskClusterArn, or NULL for an external cluster. */
const char *store_replicator_cluster_arn(const struct replicator *r, enum replicator_side side);

#endif
