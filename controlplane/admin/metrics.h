/* metrics - klammd's own numbers for Prometheus: GET /metrics at the loopback listener, unsigned.
 *
 * Prometheus signs no scrape, and who is on this machine may know how many clusters are well. Everything is
 * counted when somebody asks, of what is in memory anyway. */
#ifndef KLAMM_CONTROLPLANE_ADMIN_METRICS_H
#define KLAMM_CONTROLPLANE_ADMIN_METRICS_H

#include "controlplane/config/config.h"
#include "controlplane/fleet/security/ca.h"
#include "controlplane/http/http.h"
#include "controlplane/store/store.h"

/* Answers GET /metrics. Returns false, without answering, for any other request. */
bool metrics_handle(struct store *store, const struct config *config, const struct ca *ca,
                    struct http_request *r);

#endif
