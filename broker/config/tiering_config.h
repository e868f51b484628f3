/* tiering_config - the properties of tiered storage, and the two values that the controller adds to them.
 *
 * Both values are config records that DescribeConfigs does not show and that clients cannot change:
 *
 * - A topic's *generation* is the metadata offset at which tiering was last enabled for it. Objects of an
 *   earlier generation are never used again, so they can be deleted without coordination.
 * - The *store ID* names the cluster's folder. It is drawn with the first tiered topic, so neither another
 *   cluster with the same cluster ID nor a reformatted one can touch that folder.
 *
 * Pure. */
#ifndef KLAMM_BROKER_CONFIG_TIERING_CONFIG_H
#define KLAMM_BROKER_CONFIG_TIERING_CONFIG_H

#include "api/objects/object_store.h"
#include "broker/config/config.h"
#include "broker/metadata/image.h"

#define TIERING_GENERATION "klamm.remote.generation"
#define TIERING_STORE_ID "klamm.remote.store.id"
#define TIERING_GENERATION_BASE "klamm.remote.generation.base" /* set by a restore */
#define TIERING_RESTORED_POINT "klamm.remote.restored.point"   /* the same: the point's number */
#define TIERING_RESTORED_PARTLY "klamm.remote.restored.partly" /* the same: 1 if it left records out */
#define TIERING_POINT_BASE "klamm.remote.point.base"           /* the same: own points have higher numbers */
#define TIERING_OWNER_ID "klamm.remote.owner.id"               /* drawn once a restored cluster runs */
#define TIERING_HISTORY_DEFAULT "klamm.remote.history.default" /* 1: the history is on by default */
#define TIERING_STORE_ID_TOPIC "__cluster_metadata" /* no client can create or alter this topic */
#define TIERING_FEATURE "klamm.tiered.storage"      /* registered by a broker that has an object store */

/* Express: every topic has a generation. Those with remote.storage.enable=true are tiered. The others keep
 * all records on disk, and their objects are only a backup. */
static inline bool tiering_is_express(const struct config *c)
{
    return config_bool(c, "klamm.express");
}

bool tiering_is_configured(const struct config *c);
/* The strings belong to `c`. */
struct object_store_options tiering_read_options(const struct config *c);
/* ERR_INVALID names the property. */
err_t tiering_check_config(const struct config *c, struct why *reterr);

/* 0 if the topic is not tiered. */
int64_t tiering_find_generation(const struct image *i, struct str topic);
/* Both are 0 unless the cluster was restored from the store. */
int64_t tiering_find_generation_base(const struct image *i);
int64_t tiering_find_restored_point(const struct image *i);
/* One of the numbers on TIERING_STORE_ID_TOPIC, or 0. */
int64_t tiering_find_number(const struct image *i, const char *key);
bool tiering_find_owner_id(const struct image *i, struct uuid *ret);
/* Whether the topic sets remote.storage.enable to true. */
bool tiering_is_topic_tiered(const struct image *i, struct str topic);
bool tiering_has_topics(const struct image *i);
/* False if no topic has been tiered yet. */
bool tiering_find_store_id(const struct image *i, struct uuid *ret);

#endif
