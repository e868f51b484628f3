/* objects - what klammd tells an agent about the object store (see messages.h).
 *
 *   poll             objectStore: true                   absent: an older agent, which gets no such process
 *                    objectStoreS3Options: true          absent: nor one with a member of the second line
 *                    restoreOptions: true                absent: it ignores the restore members below
 *   wanted process   objectStore: {endpoint, bucket, prefix, region, virtualHosted, encrypted,
 *                                  proxy, serverSideEncryption, kmsKeyId, storageClass,
 *                                  credentials, ca, restorePoint, restoreBrokers}    absent: it has no store
 *   poll response    objectKeys: [{id, keyId, key}]      as `keys` in encryption.h
 *                    superseded: [cluster UUID]          their processes are stopped, and stay stopped
 *
 * `objectStore` can change without a new revision. `credentials` and `ca` are the contents of files, and take
 * effect at once; the other members take effect at the next launch. Each of the two is "" if klammd cannot
 * read the file, and the agent then keeps its copy. `restorePoint` and `restoreBrokers` are the arguments of
 * `klamm-broker format --restore`.
 *
 * `restoreTopics` and `restorePartial: true` are further arguments. With `restoreHold: true`, the agent
 * formats the volume, reports OBJECTS_DOWNLOADED, and launches the process when that member is gone.
 *
 * The data key is not part of the wanted process, so the agent cannot store it by accident. It is sent with
 * every response while its KMS key is enabled. Brokers use its first OBJECTS_KEY_BYTES. */
#ifndef KLAMM_API_AGENT_OBJECTS_H
#define KLAMM_API_AGENT_OBJECTS_H

#include <jansson.h>

#include "common/err.h"

enum {
    OBJECTS_KEY_BYTES = 32,
    OBJECTS_NOGROUP = 65534, /* brokers share a file:// store through this group if its own is root's */
};

#define OBJECTS_RESTORE_OPTIONS "restoreOptions"
#define OBJECTS_KEY_ID "objects"
#define OBJECTS_S3_OPTIONS "objectStoreS3Options"
/* The reason that a process reports while it downloads a restore point. */
#define OBJECTS_RESTORING "restoring from the object store"
#define OBJECTS_DOWNLOADED "restored from the object store; waiting for klammd to start the cluster"

/* Checks the member `objectStore`, which may be NULL. ERR_INVALID names the invalid member. */
err_t wanted_objects_check(const json_t *objects, struct why *reterr);

#endif
