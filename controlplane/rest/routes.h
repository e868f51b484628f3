/* routes - method and path to operation, for all of the MSK API and what klamm adds to it. */
#ifndef KLAMM_CONTROLPLANE_REST_ROUTES_H
#define KLAMM_CONTROLPLANE_REST_ROUTES_H

#include "controlplane/call/service.h"

extern const struct aws_operation kafka_routes[];

/* The operations that use this table themselves (rest_fn). */
void rest_klamm_update_cluster(struct call *c);
void rest_klamm_create_console_link(struct call *c);
void rest_klamm_list_permissions(struct call *c);

#endif
