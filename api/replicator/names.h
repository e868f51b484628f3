/* names - the names that a replicator gives to clusters and topics, and the filters that select them. */
#ifndef KLAMM_API_REPLICATOR_NAMES_H
#define KLAMM_API_REPLICATOR_NAMES_H

#include "api/replicator/spec.h"
#include "common/slice.h"

/* Followed by the replicator's id. The transactional ids continue with "-0" to "-7". */
#define REPLICATOR_STATE_TOPIC_PREFIX "__klamm_replicator_"
#define REPLICATOR_TRANSACTIONAL_ID_PREFIX "klamm-replicator-"
/* `klamm dev` tests its cluster with this topic. It has no clients, so a way back leaves it out. */
#define DEV_PROBE_TOPIC "klamm-dev"
/* With identical names, each copy gains this header, with the value "<Kafka cluster id>:<topic>". */
#define REPLICATOR_ORIGIN_HEADER "__mskmr"

/* Returns "<name>-<8 hex digits>", owned by the caller. `name` is the cluster's name, or NULL for "kafka".
 * The digits depend only on Kafka's cluster id, so every installation recognizes the alias. */
char *replicator_alias(const char *name, const char *cluster_id);
/* Whether a dot-separated prefix of `topic` is an alias of that cluster: copying it there would loop. */
bool replicator_topic_came_from(struct str topic, const char *cluster_id);
/* Whether the topic belongs to Kafka itself, to a replicator or to MirrorMaker 2, and is never copied. */
bool replicator_topic_is_internal(struct str topic);
/* The name at the target, owned by the caller. It can exceed Kafka's length limit. */
char *replicator_target_topic(const struct replicator_spec *spec, struct str topic);

/* Selects a name that fully matches an included expression and no excluded one. Any thread may use it. */
struct replicator_filter;
/* The arrays may be NULL. ERR_INVALID quotes the expression and gives the reason. */
err_t replicator_filter_new(const json_t *included, const json_t *excluded, struct replicator_filter **ret,
                            struct why *reterr);
/* NULL is fine; returns NULL. */
struct replicator_filter *replicator_filter_free(struct replicator_filter *f);
bool replicator_filter_selects(const struct replicator_filter *f, struct str name);

#endif
