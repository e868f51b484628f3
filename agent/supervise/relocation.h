/* relocation - what a process that listens on its node's address does when that address changes. Pure.
 *
 * The agent never adds such an address to an interface: another machine may have it by now.
 *
 * - A process starts only while the node has the address that klammd wants for it.
 * - It restarts when klammd wants another address. klammd does that for one process of a cluster at a time if
 *   the node still has the previous address (controlplane/fleet/network/relocations.h).
 * - It stops without waiting for klammd when the node has replaced its address. It could otherwise keep its
 *   leaderships through outgoing connections, although nobody can connect to it.
 * - It keeps running while its address is only missing. */
#ifndef KLAMM_AGENT_SUPERVISE_RELOCATION_H
#define KLAMM_AGENT_SUPERVISE_RELOCATION_H

#include <stdbool.h>

enum relocation_action {
    RELOCATION_NOTHING,
    RELOCATION_LAUNCH,
    RELOCATION_RESTART,
    RELOCATION_RESTART_QUICKLY, /* its connections are dead, so it may be unable to hand over */
};

struct relocation_view {
    const char *node;     /* the address that the node reports */
    const char *wanted;   /* by klammd */
    const char *launched; /* where it listens; NULL: it does not run */
    bool is_waiting;      /* its launch is waiting for `wanted` */
    bool (*is_held)(const char *address);
    bool is_superseded; /* the node has replaced `node`, but must report it because of --address */
};

enum relocation_action relocation_decide(const struct relocation_view *v);

#endif
