/* delivery - writes the queued broker logs (queue.h) to their buckets, one object at a time.
 *
 * A destination that fails is retried with a growing pause, and does not hold up the others. Its failure is
 * also kept in its cluster's `log_delivery_failure`. Owned by the event loop. */
#ifndef KLAMM_CONTROLPLANE_LOGS_DELIVERY_H
#define KLAMM_CONTROLPLANE_LOGS_DELIVERY_H

#include "controlplane/auxdb/worker.h"
#include "controlplane/config/config.h"
#include "controlplane/logs/archive.h"
#include "controlplane/store/store.h"

struct log_delivery;

/* All members are borrowed. */
struct log_delivery_options {
    struct event_base *base;
    struct store *store;
    const struct config *config;
    struct aux_worker *worker; /* the one thread that may use the archive */
    struct log_archive *archive;
};

/* Returns NULL if no thread can be started. */
struct log_delivery *log_delivery_new(const struct log_delivery_options *o);
/* Interrupts the current upload, and begins no other. Call it before the worker is freed. Accepts NULL. */
void log_delivery_stop(struct log_delivery *d);
/* Call it after the worker is freed. Accepts NULL, and returns NULL. */
struct log_delivery *log_delivery_free(struct log_delivery *d);

/* A borrowed object that maps each failing destination to {cluster (its UUID), reason}. */
json_t *log_delivery_get_failures(const struct log_delivery *d);

#endif
