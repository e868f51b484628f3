/* validate - the rules of CreateCluster and tags, as MSK has them and klamm can keep them. Pure.
 *
 * members.h looks at types and ranges first; here stand the rules between members and what klamm
 * can do. What klamm cannot do yet is refused with the reason, never dropped: whoever asked for
 * encryption must not get a cluster without it. Where MSK's own sentence is known, it begins the
 * refusal. */
#ifndef KLAMM_CONTROLPLANE_SPEC_VALIDATE_H
#define KLAMM_CONTROLPLANE_SPEC_VALIDATE_H

#include <jansson.h>

#include "api/rest/members.h"

/* What the rules ask of the VPC. */
struct validate_vpc {
    /* The zone of a subnet, or NULL when the VPC has no such subnet. */
    const char *(*zone_of_subnet)(void *ctx, const char *subnet);
    bool (*has_security_group)(void *ctx, const char *group);
    void *ctx;
};

/* `in` has the members of CreateCluster (v1) or of `provisioned` (v2); others are ignored. A new
 * document with what is kept, defaults filled in; NULL when refused. Whether the configuration in
 * `configurationInfo` exists is the caller's to check. */
json_t *validate_provisioned(const json_t *in, const struct validate_vpc *vpc,
                             struct refusal *reterr);
/* 1 to 64 letters, digits and hyphens. NULL when refused, else the name, borrowed. */
const char *validate_cluster_name(const json_t *in, struct refusal *reterr);
/* A copy of a map of at most 50 tags; a missing one is an empty map. NULL when refused. */
json_t *validate_tags(const json_t *tags, struct refusal *reterr);
/* The rule for one tag of any service, in the request's `member`. `value` is NULL if it is not a string. */
bool validate_tag(const char *member, const char *key, const char *value, bool allows_reserved,
                  struct refusal *reterr);

/* UpdateConnectivity: a new object with what is given of connectivityInfo and zookeeperAccess; NULL when
 * refused, as for a request that gives nothing. */
json_t *validate_connectivity(const json_t *in, struct refusal *reterr);
/* UpdateSecurity: `spec` is the cluster's. A new object with encryptionInfo and clientAuthentication as the
 * cluster shall have them (security.h); NULL when refused. */
json_t *validate_security(const json_t *in, const json_t *spec, struct refusal *reterr);
/* UpdateMonitoring: `now` is the cluster's spec. A new object with the members of it that change, in
 * the form that the spec keeps; NULL when refused, as for a request that changes nothing. */
json_t *validate_monitoring(const json_t *in, const json_t *now, struct refusal *reterr);
/* What a spec says of monitoring, defaults filled in: enhancedMonitoring, openMonitoring and
 * loggingInfo; new. */
json_t *validate_monitoring_of(const json_t *spec);

#endif
