/* metrics - klammd's endpoints for Prometheus.
 *
 *   GET /metrics                  klammd's own metrics, computed on request from what is in memory
 *   GET /metrics/targets/kafka    service discovery of brokers and controllers (discovery.h)
 *   GET /metrics/targets/nodes    service discovery of nodes
 *
 * Requests are not signed. The HTTPS listener requires a token (metrics_tokens.h). The loopback listener does
 * not. */
#ifndef KLAMM_CONTROLPLANE_ADMIN_METRICS_H
#define KLAMM_CONTROLPLANE_ADMIN_METRICS_H

#include "controlplane/config/config.h"
#include "controlplane/ha/member.h"
#include "controlplane/http/http.h"
#include "controlplane/store/store.h"

struct fleet;

/* Returns false, without answering, for any other request. */
bool metrics_handle(struct store *store, const struct config *config, struct fleet *fleet,
                    struct member *member, struct http_request *r);

#endif
