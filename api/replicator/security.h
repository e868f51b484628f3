/* security - the TLS context and the login with which a replicator connects to one of its clusters. */
#ifndef KLAMM_API_REPLICATOR_SECURITY_H
#define KLAMM_API_REPLICATOR_SECURITY_H

#include "api/kafka/security.h"
#include "api/replicator/spec.h"

/* Uses the TLS and SASL members of `cluster`, and keeps no pointer to them. With TLS, a broker's certificate
 * must name the host that is dialed. ERR_INVALID says which certificate or key is unusable, and why.
 * With OAUTHBEARER, connections start threads (oauth_login.h). */
err_t replicator_security_new(const struct replicator_cluster *cluster, struct kf_security **ret,
                              struct why *reterr);

#endif
