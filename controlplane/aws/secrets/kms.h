/* kms - the calls of AWS KMS (2014-11-01) that a key for secrets needs: a symmetric key, its
 * aliases, policy and tags.
 *
 * The material of a key is 32 bytes, sealed with klammd's key (controlplane/store/seal.h). No call returns
 * it. Secrets and the data keys of volumes (controlplane/fleet/encryption/key_wrap.h) are sealed with it and
 * are lost with it, so a deletion waits for 7 to 30 days. The key policy controls access (allow.h).
 * AWS managed keys (alias/aws/...) cannot be changed.
 *
 * Automatic rotation adds a generation of material when the key first encrypts something in a new rotation
 * period. Older generations are kept for decryption.
 *
 *   key      created, description, state Enabled|Disabled|PendingDeletion, deletionMs, manager,
 *            rotationDays (0: off), periodStartMs (absent: created), policy, tags,
 *            material (sealed; generation 0), rotated [sealed; generation 1 and later]
 *   alias    target (the ARN of a key), created, updated */
#ifndef KLAMM_CONTROLPLANE_AWS_SECRETS_KMS_H
#define KLAMM_CONTROLPLANE_AWS_SECRETS_KMS_H

#include "api/iam/policy.h"
#include "controlplane/call/allow.h"
#include "controlplane/call/documents.h"
#include "controlplane/call/tags.h"
#include "controlplane/store/seal.h"

extern const struct aws_operation kms_operations[];
extern const struct tag_rules kms_tags;

/* What `id` names: a key's id or ARN, an alias or its ARN. Its ARN in the arena; NULL: refused with
 * `type`. Those of AWS's own aliases (alias/aws/...) are made when somebody first asks for them. */
const char *kms_find(struct call *c, const char *id, const char *type);
/* Like kms_find, but never refuses the call and never changes the store. */
const char *kms_lookup(struct call *c, const char *id);
bool kms_is_aws_managed(struct call *c, const char *arn);

/* kms_material.c. On failure, these refuse the call with the error `type`. */
/* Returns new sealed material for the key, or NULL. */
json_t *kms_new_material(struct call *c, const char *arn, const char *type);
/* Returns "disabled", "pending deletion" or "deleted", or NULL if the key can be used. */
const char *kms_unusable_state(struct call *c, const char *arn);
/* Gets one generation of an enabled key's material, for decryption. */
bool kms_material(struct call *c, const char *arn, size_t generation, const char *type,
                  uint8_t ret[SEAL_KEY_BYTES]);
/* Gets the newest generation, for encryption. May write to the store, as kms_rotate_if_due does. */
bool kms_current_material(struct call *c, const char *arn, const char *type, size_t *ret_generation,
                          uint8_t ret[SEAL_KEY_BYTES]);
bool kms_rotate_if_due(struct call *c, const char *arn, const char *type);
int64_t kms_next_rotation_ms(const json_t *key, int64_t now_ms);

/* kms_policy.c */
/* Checks a policy and sets it in `key`, a document that is not stored yet. Unless the request has
 * BypassPolicyLockoutSafetyCheck, the caller must remain able to replace it. False: refused. */
bool kms_set_policy(struct call *c, const char *arn, json_t *key, const char *policy);

/* kms_use.c */
/* Describes `action` on the key with the document `key`, including the key's own condition keys. */
struct deed kms_deed(struct call *c, const char *action, const char *arn, const json_t *key);

struct kms_secret_use {
    const char *key;              /* ARN of the key */
    const char *key_id;           /* the ID, ARN or alias by which the secret names it, or NULL */
    const char *secret, *version; /* the encryption context */
};
/* Checks that the caller may perform `action` through Secrets Manager. False: refused. */
bool kms_allow_for_secret(struct call *c, const char *action, const struct kms_secret_use *use);
/* Checks kms:CreateGrant, with which MSK gains access to the key of a SCRAM secret or of a cluster's
 * volumes. klamm stores no grant. Without strict_permissions in klammd.yaml, only an explicit Deny refuses
 * the call. */
bool kms_allow_grant_to_msk(struct call *c, const char *arn);

/* kms_alias.c */
const char *kms_arn(struct call *c, const char *kind, const char *name);
void kms_create_alias(struct call *c);
void kms_update_alias(struct call *c);
void kms_delete_alias(struct call *c);
void kms_list_aliases(struct call *c);
/* All aliases of a key, which goes. */
void kms_drop_aliases(struct call *c, const char *key_arn);

/* Checks the policy of a key or a secret. Returns the text to store, or NULL if the call was refused. */
const char *kms_accept_policy(struct call *c, const char *policy);

#endif
