/* rollback - a leader's reaction to the discovery that etcd has lost commits.
 *
 * It begins a new generation, as a restore does. Unlike a restored klammd, it has already been at work, so it
 * remembers how far the key chain and the revocations had come when it took over. The lost changes follow
 * from there.
 *
 * SHARED_ROLLBACK is {time, reason} of the last discovery, with the time in seconds since 1970. */
#ifndef KLAMM_CONTROLPLANE_FLEET_ROLLBACK_H
#define KLAMM_CONTROLPLANE_FLEET_ROLLBACK_H

#include "controlplane/store/store.h"

struct rollback {
    json_t *chain; /* DOCUMENT_KEY_CHAIN, or NULL */
    int64_t revocations, began_ms;
};

/* Call it before the leader changes anything. */
void rollback_init(struct rollback *r, struct store *s, int64_t now_ms);
void rollback_done(struct rollback *r);
/* The store must be opened again afterwards. Fails as store_commit does. */
err_t rollback_declare(const struct rollback *r, struct store *s, const char *reason, int64_t now_ms,
                       struct why *reterr);

#endif
