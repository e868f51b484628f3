/* table - the permissions that each operation of each service requires.
 *
 * An operation has one or more consecutive rows. Each row is one action on one kind of resource, and the
 * caller must pass every row that applies. A row names the source of everything that its check reads. */
#ifndef KLAMM_CONTROLPLANE_PERMISSIONS_TABLE_H
#define KLAMM_CONTROLPLANE_PERMISSIONS_TABLE_H

#include "controlplane/permissions/resources.h"
#include "controlplane/permissions/sources.h"

/* A condition key. A key whose source has no value is absent from the request context. */
struct condition_key {
    const char *name; /* NULL ends a list */
    struct source source;
};

struct permission {
    const char *operation;
    const char *action; /* NULL: the operation's own, "service:Operation" */
    enum resource_type resource;
    struct source identifier; /* of the resource; each value of a list is checked */
    struct source when;       /* if set, the row applies only if this source is not empty */
    enum tag_format tag_format;
    struct source tags; /* of aws:RequestTag and aws:TagKeys */
    const struct condition_key *keys;
    bool unrestricted; /* every authenticated caller passes */
    bool strict;       /* needs an Allow only with strict_permissions; a Deny always applies */
};

/* Returns the rows of a service, which end with a NULL operation. */
const struct permission *permission_rows(enum call_service service);
/* Returns the first row of an operation, or NULL. */
const struct permission *permission_find(enum call_service service, const char *operation);
/* Returns the action of a row, in the arena. */
const char *permission_action(struct call *c, const struct permission *row);

/* Return the keys of every check on a type of resource, or of every action of a service; NULL if none. */
const struct condition_key *permission_resource_keys(enum resource_type type);
const struct condition_key *permission_service_keys(const char *action);

#endif
