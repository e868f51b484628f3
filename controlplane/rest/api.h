/* api - the APIs of all services (services.h): who calls, what they call, what comes back.
 *
 * Order of checks as AWS's front end has it: signature, region, route, body, then the operation. A
 * request for a service that klamm lacks is refused before all of them (unsupported.h). */
#ifndef KLAMM_CONTROLPLANE_REST_API_H
#define KLAMM_CONTROLPLANE_REST_API_H

#include "controlplane/call/service.h"
#include "controlplane/config/config.h"
#include "controlplane/fleet/agents.h"
#include "controlplane/http/http.h"
#include "controlplane/objects/checks.h"
#include "controlplane/store/store.h"

struct api {
    struct store *store;
    const struct config *config;
    struct fleet *fleet;
    struct metric_history *metrics;
    struct log_service *logs;
    struct alarms *alarms;
    struct object_checks *object_checks;
    struct member *member;      /* NULL in a single klammd */
    const uint8_t *receipt_key; /* the same (receipt.h) */
    bool is_stale;              /* stale.h */
};

/* Handler of the REST servers; its ctx is a struct api. */
void api_handle(struct http_request *r);
/* Returns the operation that api_handle would run, or NULL. Does not authenticate the request. */
const struct aws_operation *api_find_operation(const struct http_request *r);

#endif
