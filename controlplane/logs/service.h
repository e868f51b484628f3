/* service - receives the logs of brokers and controllers from the agents, and keeps them in data_dir/logs.db.
 *
 * Call these functions on the event loop. None of them waits for the disk, because one worker thread does all
 * work on the file. While lines cannot be stored, agents are told to retry, and the lines stay in the
 * processes' own files. If logs.db is lost, the agents send again what those files still contain. */
#ifndef KLAMM_CONTROLPLANE_LOGS_SERVICE_H
#define KLAMM_CONTROLPLANE_LOGS_SERVICE_H

#include "controlplane/fleet/agents.h"
#include "controlplane/logs/archive.h"

enum { LOG_CLUSTER_RETENTION_DAYS = 15 }; /* of a cluster's own logs; a log group has its own retention */

struct log_service;

/* Adds the agents' route to the fleet. The arguments are kept. Returns NULL if no thread can be started. */
struct log_service *log_service_new(struct event_base *base, struct store *store, struct fleet *fleet,
                                    const struct config *config);
/* Completes all outstanding requests, so call it before the HTTP servers are freed. NULL is fine. */
struct log_service *log_service_free(struct log_service *s);

/* `page` is valid during the call. It is NULL on failure, which `failure` then explains. */
typedef void (*log_page_fn)(void *ctx, const struct log_page *page, const char *failure);
/* Calls `done` exactly once, possibly before it returns. The query must stay valid until then. */
void log_service_query(struct log_service *s, const struct log_query *q, log_page_fn done, void *ctx);

/* As of the last completed job. */
const struct log_status *log_service_status(const struct log_service *s);
/* The bytes of a sink's messages a few seconds ago, or -1 if unknown. */
int64_t log_service_sink_bytes(const struct log_service *s, const char *sink);
/* See log_delivery_get_failures. */
json_t *log_service_get_delivery_failures(const struct log_service *s);

#endif
