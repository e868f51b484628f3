/* resources - finds the resource of a permission check: its ARN, tags, policy and other attributes.
 *
 * An identifier is resolved as the operation's handler resolves it. A resource that does not exist gets the
 * ARN that it would have, so a caller without permission cannot learn which resources exist. */
#ifndef KLAMM_CONTROLPLANE_PERMISSIONS_RESOURCES_H
#define KLAMM_CONTROLPLANE_PERMISSIONS_RESOURCES_H

#include "controlplane/call/call.h"

/* NEW_ types are resources that the operation creates. The comments name the identifier. */
enum resource_type {
    RESOURCE_NONE, /* "*" */
    /* MSK: an ARN, or the name of a new resource */
    RESOURCE_CLUSTER,
    RESOURCE_NEW_CLUSTER,
    RESOURCE_CONFIGURATION,
    RESOURCE_NEW_CONFIGURATION,
    RESOURCE_CONNECTION,
    RESOURCE_NEW_CONNECTION, /* the cluster's ARN */
    RESOURCE_REPLICATOR,
    RESOURCE_NEW_REPLICATOR,
    RESOURCE_CLUSTER_OR_CONNECTION, /* or a replicator */
    RESOURCE_OPERATION_CLUSTER, /* the ARN of one of the cluster's operations */
    RESOURCE_TOPIC,             /* a name in the path's cluster; without one, all topics */
    RESOURCE_CONSUMER_GROUP,    /* a name in the path's cluster */
    /* IAM: a name */
    RESOURCE_USER,
    RESOURCE_USER_OR_CALLER,
    RESOURCE_KEY_OWNER, /* an access key ID */
    RESOURCE_GROUP,
    RESOURCE_ROLE,
    RESOURCE_PASSED_ROLE,
    RESOURCE_PASSED_ROLE_ARN,
    RESOURCE_PROFILE,
    RESOURCE_POLICY, /* an ARN */
    RESOURCE_NEW_USER,
    RESOURCE_NEW_GROUP,
    RESOURCE_NEW_ROLE,
    RESOURCE_NEW_PROFILE,
    RESOURCE_NEW_POLICY,
    RESOURCE_RENAMED_USER, /* the old name; the ARN has the new name and path */
    RESOURCE_RENAMED_GROUP,
    RESOURCE_ENTITY_LIST,  /* "user", "role" and so on */
    RESOURCE_ASSUMED_ROLE, /* an ARN; the trust policy also restricts administrators */
    /* EC2: an ID */
    RESOURCE_VPC,
    RESOURCE_SUBNET,
    RESOURCE_SECURITY_GROUP, /* without an ID, GroupName */
    RESOURCE_RULE,
    RESOURCE_EC2_TAGGABLE, /* any of the four above */
    RESOURCE_NEW_EC2,      /* the resource type */
    /* Other services */
    RESOURCE_KEY, /* an ID, an alias or the ARN of either */
    RESOURCE_ALIAS,
    RESOURCE_SECRET,     /* a name or an ARN, which may lack its suffix */
    RESOURCE_NEW_SECRET, /* has the request's tags, as on AWS */
    RESOURCE_NEW_KEY,    /* "*" with the request's tags */
    RESOURCE_NEW_AUTHORITY,
    RESOURCE_AUTHORITY,
    RESOURCE_SCALABLE_TARGET, /* its ARN or its cluster's */
    RESOURCE_TYPES
};

struct resource {
    enum resource_type type; /* RESOURCE_EC2_TAGGABLE and the like are replaced by the actual type */
    const char *arn;
    const char *label;  /* replaces the ARN in a refusal; may be NULL */
    const json_t *tags; /* may be NULL */
    const char *policy; /* the resource policy, key policy or trust policy; may be NULL */
    bool policy_required;
    bool has_request_tags; /* aws:ResourceTag has the tags of the request */
    json_t *attributes;    /* an object, for SOURCE_STORED; the caller releases it */
};

/* Completes `r`, whose ARN is "*" at first. `id` is NULL if the request has none. Never refuses the call. */
typedef void (*resource_finder)(struct call *c, const char *id, struct resource *r);

/* Initializes `ret` and runs the finder of `type`. */
void resource_find(struct call *c, enum resource_type type, const char *id, struct resource *ret);

/* Returns the ARN of the KMS key that an ID, an ARN or an alias identifies. */
const char *resource_key_arn(struct call *c, const char *id);

#endif
