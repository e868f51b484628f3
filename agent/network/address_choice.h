/* address_choice - decides which of its addresses a node reports as its own. Pure.
 *
 * A change restarts the node's processes in `host` mode, so it needs a reason:
 *
 *   A1  An IP address given with --address replaces the current one once the node has it, and is never
 *       replaced itself. It is marked as superseded while A4 would replace it.
 *   A2  A name given with --address selects an address that the node has and that the name resolves to.
 *   A3  Otherwise the node keeps its address for as long as it has it, whatever its routes say.
 *   A4  A node that has lost its address takes the one from which it reaches klammd.
 *
 * A lost address may return. Under A2 and A4, its replacement must therefore be the same for
 * ADDRESS_SETTLE_MS. Under A4, one on another interface must be the same for ADDRESS_OTHER_INTERFACE_MS,
 * because the first interface may only be down or late. Neither rule replaces an address with a loopback or
 * link-local one. */
#ifndef KLAMM_AGENT_NETWORK_ADDRESS_CHOICE_H
#define KLAMM_AGENT_NETWORK_ADDRESS_CHOICE_H

#include <jansson.h>
#include <net/if.h>
#include <stdbool.h>
#include <stdint.h>

enum { ADDRESS_BYTES = 64, ADDRESS_SETTLE_MS = 3000, ADDRESS_OTHER_INTERFACE_MS = 300000 };

struct address_choice {
    char address[ADDRESS_BYTES]; /* "": none yet */
    char interface[IF_NAMESIZE]; /* where it was last seen; "": unknown */
    char candidate[ADDRESS_BYTES]; /* "": none */
    int64_t candidate_since_ms;
    bool is_superseded; /* A1 */
};

struct address_survey {
    int64_t now_ms;
    const json_t *held; /* the interface of each address that the node has, by address */
    const char *fixed;  /* A1, or NULL */
    bool has_fixed;
    const json_t *named; /* A2: a list of addresses, or NULL */
    const char *routed;  /* A4, or NULL */
};

/* Returns whether c->address has changed. */
bool address_choice_update(struct address_choice *c, const struct address_survey *s);

/* Returns the address that A2 selects, or NULL if there is none. */
const char *address_find_named(const struct address_choice *c, const struct address_survey *s);

/* Whether other machines could reach the address: it is neither loopback nor link-local. */
bool address_is_routable(const char *address);

#endif
