/* expiry - the certificates that klamm does not renew: klammd's CA, and the client CAs that clusters use. */
#ifndef KLAMM_CONTROLPLANE_FLEET_SECURITY_EXPIRY_H
#define KLAMM_CONTROLPLANE_FLEET_SECURITY_EXPIRY_H

#include "controlplane/fleet/security/ca.h"
#include "controlplane/store/store.h"

#define EXPIRY_WARNING_MS ((int64_t)90 * 86400 * 1000)

struct expiry {
    const char *arn; /* of a client CA; NULL: klammd's CA */
    int64_t at_ms;   /* for a client CA, the earliest expiry in its chain */
};

/* Returns each certificate once. The caller frees the array; its texts are borrowed from the store. */
struct expiry *expiry_list(const struct ca *ca, struct store *s, size_t *ret_n);

/* Adds a finding (api/doctor/finding.h) for each one that expires within EXPIRY_WARNING_MS. */
void expiry_add_findings(const struct ca *ca, struct store *s, int64_t now_ms, json_t *findings);

/* Logs those findings: each when it is new, and then once a day. `logged` is an object in which the function
 * keeps its state between calls. */
void expiry_log(const struct ca *ca, struct store *s, int64_t now_ms, json_t *logged);

#endif
