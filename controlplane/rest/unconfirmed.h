/* unconfirmed - tells an API caller which processes have not confirmed its change (fleet/handing.h). */
#ifndef KLAMM_CONTROLPLANE_REST_UNCONFIRMED_H
#define KLAMM_CONTROLPLANE_REST_UNCONFIRMED_H

#include "controlplane/call/call.h"
#include "controlplane/http/http.h"

/* Adds the header of api/rest/unconfirmed.h, unless the list is empty. The response of one of klamm's own
 * operations also gets the list as the member `unconfirmed`; those of AWS keep their shape. */
void rest_report_unconfirmed(struct http_request *r, struct call *c, const json_t *unconfirmed);

#endif
