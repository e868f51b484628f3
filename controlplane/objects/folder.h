/* folder - a cluster's folder in the object store, clusters/FOLDER/. FOLDER is the UUID of the cluster that
 * first used it. Brokers write below v1/, and klammd writes the description, cluster.json:
 *
 *   version                     1
 *   owner, epoch                the UUID of the cluster that uses the folder; a takeover raises the epoch
 *   sources                     the UUIDs of the earlier owners
 *   name, arn, key              `key` is the wrapped data key (fleet/encryption/key_wrap.h), if there is one
 *   restoredFrom                {name, arn} of the source, until a restored cluster has served
 *   spec, tags, policy, users, configuration {arn, name, revision, properties}      only of Express clusters
 *
 * Every function except folder_is_name blocks (jobs.h), and returns the errors of the store. */
#ifndef KLAMM_CONTROLPLANE_OBJECTS_FOLDER_H
#define KLAMM_CONTROLPLANE_OBJECTS_FOLDER_H

#include <jansson.h>

#include "api/objects/object_store.h"

#define FOLDER_ROOT "clusters/"

enum { FOLDER_DESCRIPTION_VERSION = 1 };

bool folder_is_name(const char *text);

/* Sets `*ret` to a new object. ERR_NOT_FOUND, ERR_CORRUPT, or ERR_UNSUPPORTED for another version. */
err_t folder_read_description(struct object_store *s, const char *folder, json_t **ret, struct why *reterr);
/* Stores `description`, unless it is already there. ERR_CONFLICT: the folder has a later owner,
 * whose ARN is the reason. */
err_t folder_write_description(struct object_store *s, const char *folder, const json_t *description,
                               struct why *reterr);
/* Deletes all objects, and the description last. `claim` has an owner and an epoch. ERR_CONFLICT as above. */
err_t folder_purge(struct object_store *s, const char *folder, const json_t *claim, struct why *reterr);

/* Appends the names of all folders to the array `to`. */
err_t folder_list(struct object_store *s, json_t *to, struct why *reterr);

#endif
