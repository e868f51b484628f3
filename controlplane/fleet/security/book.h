/* book - turns the store's documents into what brokers read: the IAM file of a cluster (api/iam/book.h), and
 * the entries that all clusters share (api/iam/book_shared.h). All results are new references.
 *
 * A stored policy that brokers cannot read is logged and replaced by one that denies everything. */
#ifndef KLAMM_CONTROLPLANE_FLEET_SECURITY_BOOK_H
#define KLAMM_CONTROLPLANE_FLEET_SECURITY_BOOK_H

#include "common/buf.h"
#include "controlplane/config/config.h"
#include "controlplane/store/store.h"

/* Appends the cluster's file. It names the journal of identities if `uses_iam`; otherwise it admits nobody.
 * After an error of seal_key, `ret` is unchanged. */
err_t book_write(struct store *s, const struct config *config, const struct cluster *c, bool uses_iam,
                 int64_t now_ms, struct buf *ret, struct why *reterr);

struct book_source {
    struct store *store;
    const struct config *config;
    const uint8_t *sealing; /* seal_key */
    int64_t now_ms;
};

/* Returns the entry for a document of the store. NULL: there is no such document, or it is an access key that
 * is inactive or cannot be decrypted. */
json_t *book_entry(const struct book_source *from, const char *kind, const char *name);
/* The principal and the key entry of an administrator key. */
json_t *book_admin_entry(const struct book_source *from, const struct access_key *k);
json_t *book_admin_key_entry(const struct book_source *from, const struct access_key *k);
/* `name` is one of access_managed_name. */
json_t *book_aws_policy_entry(const char *name);

#endif
