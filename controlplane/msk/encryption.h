/* encryption - encryption at rest in the calls that create and describe clusters
 * (controlplane/fleet/encryption/delivery.h manages the keys). */
#ifndef KLAMM_CONTROLPLANE_MSK_ENCRYPTION_H
#define KLAMM_CONTROLPLANE_MSK_ENCRYPTION_H

#include "controlplane/call/call.h"

/* Returns the ARN of the KMS key `named`, if it is enabled and the caller may use it for volumes.
 * Otherwise refuses the call, naming `parameter`, and returns NULL. With `named` NULL, uses the default key
 * alias/aws/kafka, which is created when first needed. */
const char *encryption_check_key(struct call *c, const char *parameter, const char *named);

/* Checks the encryption of a new cluster, and sets its KMS key in `spec`, which may be NULL if it was
 * refused. Must be the last check of the call, because it may create the default key. */
void encryption_prepare_cluster(struct call *c, json_t *spec);

/* Completes the `encryptionInfo` of a cluster's description with a key that the request did not name. */
void encryption_describe_key(struct call *c, const struct cluster *cluster, json_t *provisioned);

#endif
