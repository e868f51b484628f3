/* identity_watch - notification of changes to IAM documents (store_identities). */
#ifndef KLAMM_CONTROLPLANE_STORE_IDENTITY_WATCH_H
#define KLAMM_CONTROLPLANE_STORE_IDENTITY_WATCH_H

#include "controlplane/store/store.h"

/* Calls `changed` whenever a document is about to be put or removed, inside the transaction. There is one
 * watcher; NULL removes it. A fork of the store has none. */
void store_watch_identities(struct store *s, void (*changed)(void *ctx, const char *kind, const char *name),
                            void *ctx);

#endif
