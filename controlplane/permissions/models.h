/* models - removes the members that an operation does not have in AWS's service model.
 *
 * Names are case-sensitive, as in the handlers. Types are left to the handlers, except in EC2 requests.
 * scripts/request_models.py generates the member lists in controlplane/rest/services. */
#ifndef KLAMM_CONTROLPLANE_PERMISSIONS_MODELS_H
#define KLAMM_CONTROLPLANE_PERMISSIONS_MODELS_H

#include "controlplane/call/service.h"

enum model_kind {
    MODEL_VALUE, /* a scalar, a map, or a structure if it has members */
    MODEL_LIST,  /* of scalars, or of structures if it has members */
    MODEL_QUERY, /* a query parameter in REST-JSON */
};

struct model_member {
    const char *name; /* NULL ends a list */
    enum model_kind kind;
    const struct model_member *members;
};

/* Returns the request members of an operation, or NULL if it has no model. In a service's `models`, an
 * operation is a member whose own members are those of its request. */
const struct model_member *model_find(const struct model_member *models, const char *operation);

/* Filters c->body and c->query for c->operation. Returns false if the call was refused. The operations of
 * klamm's own API are left alone: their handlers refuse or ignore unknown members. */
bool model_filter(struct call *c);

/* The filters of the protocols. EC2's handlers read c->query, so its filter rebuilds that from the filtered
 * body, with no duplicates and with the items of each list numbered from 1. */
void model_filter_json(struct call *c, const struct model_member *members);
void model_filter_ec2(struct call *c, const struct model_member *members);

#endif
