/* routes - method and path to operation, for all of the MSK API and what klamm adds to it. */
#ifndef KLAMM_CONTROLPLANE_REST_ROUTES_H
#define KLAMM_CONTROLPLANE_REST_ROUTES_H

#include "controlplane/call/call.h"

enum { ROUTE_PARAMETERS_MAX = 3 };

/* The parameters are still escaped, borrowed from `path`. NULL when there is no such operation;
 * `ret_path_known` tells whether another method would do. */
const struct route *route_find(struct str method, struct str path,
                               struct str ret_parameters[ROUTE_PARAMETERS_MAX],
                               bool *ret_path_known);

/* The table itself, for whoever walks it; NULL behind its end. */
const struct route *route_at(unsigned i);

/* The operations that use this table themselves (rest_fn). */
void rest_klamm_update_cluster(struct call *c);
void rest_klamm_create_console_link(struct call *c);
void rest_klamm_list_permissions(struct call *c);

#endif
