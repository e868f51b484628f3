/* checks - tests the object store for an API call, within a deadline. Owned by klammd's event loop. */
#ifndef KLAMM_CONTROLPLANE_OBJECTS_CHECKS_H
#define KLAMM_CONTROLPLANE_OBJECTS_CHECKS_H

#include "controlplane/config/config.h"

struct event_base;
struct object_check;
struct object_checks;

struct object_check_request {
    /* With a bucket, the check writes `key` to it, and then tries to delete it. Without one, the check is a
     * probe of the configured bucket and prefix (api/objects/probe.h). */
    const char *bucket, *key;
    int timeout_ms;
};

struct object_check_result {
    err_t error; /* ERR_TIMEOUT after the deadline; ERR_BUSY if too many checks are running */
    struct why reason;
};

typedef void (*object_check_fn)(void *ctx, const struct object_check_result *result);

/* `config` is borrowed. Returns NULL if the threads cannot be started. */
struct object_checks *object_checks_new(struct event_base *base, const struct config *config);
/* Every check must have ended or been cancelled. Accepts NULL, and returns NULL. */
struct object_checks *object_checks_free(struct object_checks *all);

/* Copies the request. Calls `done` once, never from here. The result is valid until then. */
struct object_check *object_check_start(struct object_checks *all, const struct object_check_request *request,
                                        object_check_fn done, void *ctx);
/* `done` will not be called. */
void object_check_cancel(struct object_check *c);

#endif
