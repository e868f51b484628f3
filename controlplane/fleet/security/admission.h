/* admission - who is let in to a cluster, as its nodes are handed it (api/agent/messages.h,
 * `files`).
 *
 *   clients.pem  who signs the certificates of clients: those of certificateAuthorityArnList
 *   scram.json   users of SCRAM, of the secrets that are associated with the cluster
 *   iam.json     the cluster's part of IAM (book.h). The identities are sent separately (book_handout.h),
 *                but a change of them raises the revision of the files. Without IAM, it admits nobody.
 *                Controllers have it too: they decide what brokers pass on
 *   shut         listeners that nobody uses any more
 *   networks     from where clients of other VPCs may come (broker/runtime/networks.h)
 *
 * It is made anew when something that it stands on has changed, and nodes have it moments later.
 *
 * SCRAM users come from controlplane/store/scram_users.h. A VPC connection is a resource under its ARN
 * (controlplane/msk/vpc_connections.h). */
#ifndef KLAMM_CONTROLPLANE_FLEET_SECURITY_ADMISSION_H
#define KLAMM_CONTROLPLANE_FLEET_SECURITY_ADMISSION_H

#include "controlplane/config/config.h"
#include "controlplane/fleet/network/listeners.h"
#include "controlplane/fleet/security/book_catalog.h"
#include "controlplane/store/store.h"

/* Whether clients may come by it, and which way. */
bool admission_lets_in(const struct cluster *c, const json_t *connection,
                       enum listeners_outer *ret_way);

/* Whether nothing that it stands on has changed since. */
bool admission_is_current(struct store *s, const struct book_catalog *catalog, const struct cluster *c,
                          int64_t now_ms);

/* Whether the cluster's brokers and controllers need the IAM identities. */
bool admission_uses_iam(const struct cluster *c);

/* Returns the newest revision of the cluster's files that may have taken access away; 0 if it has none. */
int64_t admission_restricted(struct store *s, const struct cluster *c);

/* Renews c->handed, when the cluster needs it, and has the agents told. A cluster with IAM has to wait until
 * the catalog is complete. If a node reports a later revision than klammd has, as after a restore, the files
 * get a new revision. Call token_keys_update first, once for all clusters. An error: the store is broken. */
err_t admission_look(struct store *s, const struct config *config, const struct book_catalog *catalog,
                     struct cluster *c, int64_t now_ms, struct why *reterr);

#endif
