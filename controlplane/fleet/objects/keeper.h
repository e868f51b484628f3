/* keeper - manages the clusters' folders in the object store: creates claims (claims.h) and data keys, keeps
 * each folder's description current, and empties the folders of deleted clusters.
 *
 *   O1  a claim and its key are committed before a process learns of the folder
 *   O2  the description is read before each write and each deletion, so a klammd with an outdated database
 *       neither overwrites nor deletes a folder that has a later owner
 *   O3  a restored cluster starts only after the description names it as the owner
 *   O4  after a restore of klammd, no Express broker starts until its folder is known to be its own
 *   O5  a folder without a claim is never deleted
 *   O6  a restore changes neither its source nor the source's folder until all its volumes are filled */
#ifndef KLAMM_CONTROLPLANE_FLEET_OBJECTS_KEEPER_H
#define KLAMM_CONTROLPLANE_FLEET_OBJECTS_KEEPER_H

#include "common/map.h"
#include "controlplane/fleet/encryption/data_keys.h"
#include "controlplane/fleet/objects/store_files.h"
#include "controlplane/objects/jobs.h"
#include "controlplane/objects/verdicts.h"

struct object_keeper_options {
    struct event_base *base;
    struct store *store;
    const struct config *config;
    const uint8_t *sealing;            /* NULL: no data key is generated or sent */
    void (*wake)(void *ctx);           /* called after a cluster or the orphans are marked */
    void (*files_changed)(void *ctx);  /* the agents' polls should be answered */
    void *ctx;
};

struct object_keeper {
    struct object_keeper_options o;
    struct key_store keys;
    struct store_files files;
    struct event *files_timer;
    struct object_jobs *refreshes; /* of temporary credentials; NULL without them */
    struct credentials *fetched;   /* belongs to the job while `is_refreshing` */
    bool is_refreshing;
    /* Descriptions have one thread, so that they are written in order. `calls` is for the API. */
    struct object_jobs *descriptions, *purges, *copies, *calls;
    struct verdicts *verdicts;
    struct map tasks; /* by UUID */
    json_t *survey; /* survey.h */
    int64_t surveyed_ms;
};

/* The options are borrowed. Without a configured store, nothing is started. */
err_t object_keeper_init(struct object_keeper *k, const struct object_keeper_options *o, struct why *reterr);
/* Completes the jobs of API calls. */
void object_keeper_end_calls(struct object_keeper *k);
void object_keeper_done(struct object_keeper *k);

/* Decrypts the member `key` of a claim or a description. ERR_CONFLICT says, in sentences, why it cannot. */
err_t object_keeper_unwrap_key(const struct object_keeper *k, const json_t *wrapped,
                               uint8_t ret[VOLUME_KEY_BYTES], struct why *reterr);

/* For the reconciliation loop: the claim of one cluster, and the claims of clusters that do not exist.
 * `*ret_again_ms`: when to call it again; 0: no need. An error means that the store is broken. */
err_t object_keeper_look_at_cluster(struct object_keeper *k, struct cluster *c, int64_t *ret_again_ms,
                                    struct why *reterr);
err_t object_keeper_look_at_orphans(struct object_keeper *k, int64_t *ret_again_ms, struct why *reterr);

#endif
