/* links - the copier's transport over sockets: one channel per address and lane, on one loop. */
#ifndef KLAMM_REPLICATOR_LINKS_H
#define KLAMM_REPLICATOR_LINKS_H

#include "replicator/copy/transport.h"
#include "replicator/shared/board.h"

struct links;

/* New connections use the board's current settings. `changed` is deferred when one comes up or fails. All
 * arguments are kept. */
struct links *links_new(struct loop *loop, struct board *board, struct loop_task *changed);
/* Open calls end without `done`. NULL is fine; returns NULL. */
struct links *links_free(struct links *l);
struct transport *links_transport(struct links *l);
/* Closes the connections that have not been used for a while. */
void links_close_idle(struct links *l);

#endif
