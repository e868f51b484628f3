/* credentials - reads a replicator's secrets as its role, validates them, and adds them to a side of its spec
 * (api/replicator/spec.h). The side must already have the `tls` or `sasl` member that is filled. Errors are
 * sentences that name the secret and never quote its value. */
#ifndef KLAMM_CONTROLPLANE_FLEET_REPLICATORS_CREDENTIALS_H
#define KLAMM_CONTROLPLANE_FLEET_REPLICATORS_CREDENTIALS_H

#include "controlplane/fleet/tasks/role.h"

/* `root` is PEM, or the ARN of a secret that is PEM or {certificate}. It is appended to `caPem` in `to`,
 * which is a side's `tls` or `sasl`. */
err_t credentials_add_root_ca(const struct role_use *u, const char *root, json_t *to, struct why *reterr);
/* {certificate, privateKey, privateKeyPassword?} */
err_t credentials_add_certificate(const struct role_use *u, const char *arn, json_t *side,
                                  struct why *reterr);
/* {username, password, certificate?}. The certificate is trusted if the side has TLS but no CAs yet. */
err_t credentials_add_password(const struct role_use *u, const char *arn, json_t *side, struct why *reterr);
/* {client_id, client_secret, ...}, as in api/replicator/oauth_settings.h */
err_t credentials_add_oauth_client(const struct role_use *u, const char *arn, json_t *side,
                                   struct why *reterr);
/* {accessKeyId, secretAccessKey, sessionToken?} */
err_t credentials_add_access_key(const struct role_use *u, const char *arn, json_t *side, struct why *reterr);

#endif
