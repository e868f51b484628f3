/* pca - the calls of AWS Private CA (2017-08-22): certificate authorities, whose ARNs a cluster
 * takes for clients with certificates.
 *
 *   CREATING --> PENDING_CERTIFICATE --> ACTIVE <--> DISABLED       EXPIRED: ACTIVE, and its
 * certificate is over DELETED: any but ACTIVE, for 7 to 30 days
 *
 * klammd's own key seals an authority's (controlplane/store/seal.h), which leaves klammd by no
 * call. An authority may have no key: its certificate was brought (pca_brought.c), and others sign.
 * No revocation list is published and there is no OCSP: klammd sends revocations to the brokers
 * (store/trust/authority_trust.h). Permissions are stored, but their only principal, ACM, does not
 * exist here. Only CAs from earlier releases have the member `standard`.
 *
 *   authority   type ROOT|SUBORDINATE, state, before (that of a deletion), created, changed,
 * deletionMs, configuration, usage, standard, request (pca_request), tags, policy, permissions {id:
 * permission}, csr, key (sealed), certificate, chain (PEM, in order), notBeforeMs, notAfterMs,
 * serial, given {certificate, chain}
 *
 * What it has issued stands in a table (controlplane/store/certificate.h). Sentences of refusals
 * are those of AWS wherever it is known to have one; who waits for a state reads them. */
#ifndef KLAMM_CONTROLPLANE_AWS_PCA_PCA_H
#define KLAMM_CONTROLPLANE_AWS_PCA_PCA_H

#include "controlplane/aws/pca/pca_x509.h"
#include "controlplane/call/documents.h"
#include "controlplane/store/authority.h"
#include "controlplane/store/trust/authority_trust.h"
#include "controlplane/store/certificate.h"

extern const struct aws_operation pca_operations[];

enum { PCA_DAY_MS = 86400 * 1000, PCA_AGAIN_MS = 300 * 1000 };
#define PCA_ARN "CertificateAuthorityArn"

#define pca_wrong(c, ...) target_refuse(c, "InvalidArgsException", __VA_ARGS__)
#define pca_unfit(c, ...) target_refuse(c, "InvalidStateException", __VA_ARGS__)

/* The ARNs of authorities begin so. */
const char *pca_prefix(struct call *c);
/* Whether its days after a deletion have passed: such a one is gone with its first look. */
bool pca_is_over(struct call *c, const char *arn);
/* The authority that the body's `member` names, borrowed of the body; NULL: refused. */
const char *pca_find(struct call *c, const char *member);
/* The same; one that is deleted is refused. */
const char *pca_find_kept(struct call *c, const char *member);
bool pca_is(struct call *c, const char *arn, const char *state);
/* Members replaced; they are taken over. */
void pca_change(struct call *c, const char *arn, json_t *members);
/* What is the same when a call with an IdempotencyToken is sent again: a digest in the arena; NULL:
 * it has none. */
const char *pca_request(struct call *c);
/* A blob of the body, appended; false: refused, or not there. */
bool pca_blob(struct call *c, const char *member, bool required, size_t most, struct buf *ret);

/* pca_key.c */
/* Makes the key and the request of one that is CREATING; an RSA key takes a thread some time, and
 * each look at the authority asks whether it is there. */
void pca_advance(struct call *c, const char *arn);
/* The private key, the caller's; NULL: refused. */
EVP_PKEY *pca_key(struct call *c, const char *arn);

/* pca_life.c */
void pca_create(struct call *c);
void pca_describe(struct call *c);
void pca_list(struct call *c);
void pca_update(struct call *c);
void pca_delete(struct call *c);
void pca_restore(struct call *c);

/* pca_own.c: the authority's own certificate. */
void pca_get_csr(struct call *c);
void pca_import(struct call *c);
void pca_get_own(struct call *c);
/* What a document has of its certificate and of those that signed it, in order; a new object. */
json_t *pca_certified(X509 *own, const struct tls_store *chain);
/* The first certificate of a PEM text that an authority has; NULL: none. The caller frees. */
X509 *pca_parse(const char *pem);

/* pca_issue.c: those of others. */
void pca_issue(struct call *c);
void pca_get_certificate(struct call *c);
void pca_revoke(struct call *c);

/* pca_share.c */
/* The Tags of a new CA: a new object, also if the call is refused. */
json_t *pca_read_first_tags(struct call *c);
void pca_list_tags(struct call *c);
void pca_tag(struct call *c);
void pca_untag(struct call *c);
void pca_get_policy(struct call *c);
void pca_put_policy(struct call *c);
void pca_delete_policy(struct call *c);
void pca_create_permission(struct call *c);
void pca_list_permissions(struct call *c);
void pca_delete_permission(struct call *c);

/* klamm's own operations for certificate authorities (rest_fn). */
void rest_klamm_import_authority(struct call *c);
void rest_klamm_list_authorities(struct call *c);
void rest_klamm_describe_authority(struct call *c);

#endif
