/* probe - tests whether a store accepts, returns, lists and deletes an object, with the configured storage
 * class and server-side encryption.
 *
 * The object is "klamm-probe-TIME-RANDOM", directly below the store's prefix. A probe also deletes the
 * objects that interrupted probes have left there. It blocks, like every call of a store. */
#ifndef KLAMM_API_OBJECTS_PROBE_H
#define KLAMM_API_OBJECTS_PROBE_H

#include "api/objects/object_store.h"

/* A timeout with which all attempts of a request fit into one run of `klamm doctor`. */
enum { OBJECT_PROBE_TIMEOUT_MS = 1200 };

/* Returns the first failure. `reterr` names the operation and the cause. */
err_t object_probe(struct object_store *s, struct why *reterr);

#endif
