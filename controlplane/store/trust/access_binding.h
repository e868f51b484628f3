/* access_binding - binds the principals of resource policies to users and roles.
 *
 * As on AWS, a Principal element refers to the user or role that had the ARN when the policy was saved, not
 * to a later one with the same name. The stored text keeps the ARN while that entity exists. The transaction
 * that deletes the entity replaces the ARN with the unique ID, which matches no caller, and the transaction
 * that renames it writes the new ARN. Policy evaluation, in klammd and in brokers of any version, therefore
 * compares only ARNs.
 *
 * Resource policies are the trust policies of roles, the policies of clusters, and the member "policy" of
 * secrets, KMS keys and certificate authorities. */
#ifndef KLAMM_CONTROLPLANE_STORE_TRUST_ACCESS_BINDING_H
#define KLAMM_CONTROLPLANE_STORE_TRUST_ACCESS_BINDING_H

#include "controlplane/store/store.h"

/* Receives one "AWS" entry of a Principal or NotPrincipal element. `grants` is true if being listed gives
 * access: Principal in an Allow, or NotPrincipal in a Deny. Returns a replacement, which the caller frees,
 * or NULL to keep the entry. */
typedef char *(*access_principal_fn)(void *ctx, const char *principal, bool grants);

/* Returns the policy with the replacements, which the caller frees, or NULL if nothing was replaced. */
char *access_map_principals(const char *policy, access_principal_fn map, void *ctx);

/* The kinds of documents that can have the member "policy". */
static const enum document_kind access_policy_kinds[] = { DOCUMENT_SECRET, DOCUMENT_KMS, DOCUMENT_AUTHORITY };

/* The following functions update every resource policy, in the caller's transaction. `kind` is "user" or
 * "role". They may replace the stored documents of roles, so pointers to those become invalid. */

/* Call after removing the entity from the store. */
void access_unbind(struct store *s, const char *account, const char *kind, const json_t *entity);
/* Call when a user's name or path changes. */
void access_rebind(struct store *s, const char *account, const json_t *old_user, const json_t *new_user);
/* Call before an entity gets an ARN that nobody has. Earlier releases left the ARN of a deleted entity in
 * policies. Where such an entry grants access, this replaces it with `unused_id`. */
void access_drop_stale_grants(struct store *s, const char *account, const char *kind, const json_t *entity,
                              const char *unused_id);

#endif
