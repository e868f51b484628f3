/* services - everything that runs on a loaded store: the fleet, the monitors and the API. */
#ifndef KLAMM_CONTROLPLANE_SERVICES_H
#define KLAMM_CONTROLPLANE_SERVICES_H

#include "controlplane/rest/api.h"

struct services {
    struct api api; /* the caller sets store and config, and for a replicated klammd member and receipt_key */
    struct health_monitor *health;
    struct autoscaler *autoscaler;
    struct metric_intake *intake;
};

/* Stop them even after a failure. */
err_t services_start(struct services *s, struct event_base *base, struct ca *ca, struct why *reterr);
/* Ends the calls that wait for other threads. Call it before the listeners are freed. */
void services_end_calls(struct services *s);
/* Call it after the listeners are freed. It also frees the store. */
void services_stop(struct services *s);

void services_handle_api(struct services *s, struct http_request *r);
void services_handle_agent(struct services *s, struct http_request *r);

#endif
