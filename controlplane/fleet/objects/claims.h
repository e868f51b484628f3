/* claims - which cluster uses which folder of the object store (controlplane/objects/folder.h).
 *
 * The resource `object-claims` maps a cluster's UUID to its claim, which can outlive the cluster:
 *
 *   name, arn
 *   phase                  controlplane/objects/phase.h
 *   location, folder       where the objects are; `location` is that of objects_config_format_location
 *   epoch, sources, key    as in the folder's description
 *   generation             of the store (controlplane/store/copy.h) when the claim was last confirmed
 *   restore                until the cluster has served:
 *     storeId, name, timeMs  the restore point
 *     newest                 the name of the newest point at the time of the request
 *     source                 {name, arn}
 *     topics, partial        the selected topics, comma-separated, and whether missing records are accepted
 *     copy                   the query (controlplane/objects/points.h) of a point in another folder
 *   isSource               true from the request to restore from the folder until the cluster runs again
 *   deletedMs, purged      when the cluster was gone, and whether the folder has been emptied once
 *
 * Functions that change the store must be called in a transaction. */
#ifndef KLAMM_CONTROLPLANE_FLEET_OBJECTS_CLAIMS_H
#define KLAMM_CONTROLPLANE_FLEET_OBJECTS_CLAIMS_H

#include "controlplane/config/config.h"
#include "controlplane/objects/phase.h"
#include "controlplane/store/store.h"

/* The state code of a cluster whose folder another cluster has taken over. */
#define CLAIM_SUPERSEDED "Superseded"

/* Returns all claims, or NULL. They are borrowed until the next change. */
json_t *claims_get_all(struct store *s);
const json_t *claims_find(struct store *s, const char *uuid);
enum folder_phase claim_get_phase(const json_t *claim);
enum folder_use claim_get_use(const json_t *claim);
/* False if the claim has been superseded. */
bool claim_has_folder(const json_t *claim, const char *folder);
/* Returns the member `restore.copy`, or NULL. */
const json_t *claim_get_copy(const json_t *claim);
/* NULL if the cluster is gone. */
struct cluster *claim_find_cluster(struct store *s, const json_t *claim);

/* Whether deleting the claim's cluster deletes the folder. Accepts NULL. */
bool claim_deletes_objects(const json_t *claim);
/* The same as a sentence with a leading space, or "" if the cluster has no folder. */
const char *claims_explain_deletion(struct store *s, const struct cluster *c);
/* Returns a cluster that is being restored as a copy of objects that deleting `source` would delete. */
const struct cluster *claims_find_copier(struct store *s, const struct cluster *source);

/* Returns a new claim, which is not stored yet. */
json_t *claim_new(const struct config *config, const struct cluster *c, const char *folder,
                  enum folder_phase phase);
/* Takes `changes` over, and merges it into the claim, which may be new. A null removes a member. The
 * cluster's agents are notified. */
void claims_update(struct store *s, const char *uuid, json_t *changes);
/* FOLDER_FORGOTTEN removes the claim. */
void claims_set_phase(struct store *s, const char *uuid, enum folder_phase phase);
/* Stops the cluster for good, and fails its operation. */
void claims_stop_cluster(struct store *s, struct cluster *c, const char *code, const char *message,
                         int64_t now_ms);
/* Ends the claim in favor of the cluster `successor_arn`. The cluster, if it exists, is stopped for good. */
void claims_supersede(struct store *s, const char *uuid, const char *successor_arn, int64_t now_ms);
/* Returns a new array with the UUIDs of all clusters that must never run again. */
json_t *claims_list_superseded(struct store *s);
/* Returns a process of the cluster that a connected agent reports as running, or NULL. */
const struct process *claims_find_running_process(struct store *s, struct cluster *c);
/* Returns a node that runs a process of the cluster which a restored klammd does not know, or NULL. */
const char *claims_find_stray_node(struct store *s, const char *uuid);

/* Returns a new description of the cluster's folder. It shares nothing with the store, so that another thread
 * can use it. */
json_t *claim_describe(struct store *s, const struct cluster *c, const json_t *claim);

#endif
