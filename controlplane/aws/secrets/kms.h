/* kms - the calls of AWS KMS (2014-11-01) that a key for secrets needs: a symmetric key, its
 * aliases, policy and tags.
 *
 * A key has 32 bytes of its own, sealed by klammd's (controlplane/store/seal.h); they leave klammd
 * by no call. Secrets are sealed by them, so what a key sealed is lost with it: a deletion waits
 * for 7 to 30 days. The policy says who may call what of it (allow.h).
 * EnableKeyRotation is kept and told, but changes nothing.
 *
 *   key      created, description, state Enabled|Disabled|PendingDeletion, deletionMs, manager,
 *            rotationDays (0: off), policy, tags, material (sealed)
 *   alias    target (the ARN of a key), created, updated */
#ifndef KLAMM_CONTROLPLANE_AWS_SECRETS_KMS_H
#define KLAMM_CONTROLPLANE_AWS_SECRETS_KMS_H

#include "controlplane/call/allow.h"
#include "controlplane/call/documents.h"
#include "controlplane/store/seal.h"

extern const struct target_service kms_service;

/* What `id` names: a key's id or ARN, an alias or its ARN. Its ARN in the arena; NULL: refused with
 * `type`. Those of AWS's own aliases (alias/aws/...) are made when somebody first asks for them. */
const char *kms_find(struct call *c, const char *id, const char *type);
/* The bytes of a key that may be used now; false: refused with `type`. */
bool kms_material(struct call *c, const char *arn, const char *type, uint8_t ret[SEAL_KEY_BYTES]);

/* kms_alias.c */
const char *kms_arn(struct call *c, const char *kind, const char *name);
void kms_create_alias(struct call *c);
void kms_update_alias(struct call *c);
void kms_delete_alias(struct call *c);
void kms_list_aliases(struct call *c);
/* All aliases of a key, which goes. */
void kms_drop_aliases(struct call *c, const char *key_arn);

#endif
