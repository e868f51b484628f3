/* book_handout - adds the IAM identities to the answer to an agent's poll (api/agent/messages.h). */
#ifndef KLAMM_CONTROLPLANE_FLEET_SECURITY_BOOK_HANDOUT_H
#define KLAMM_CONTROLPLANE_FLEET_SECURITY_BOOK_HANDOUT_H

#include "controlplane/fleet/security/book_catalog.h"

enum {
    BOOK_PAGE_BYTES = 1 << 20,
    /* For all self-contained books of one node. Agents accept an answer of 64 MiB. */
    BOOK_LEGACY_BYTES_MAX = 62 << 20,
};

/* Caches the identities of self-contained books. The zero struct is empty. */
struct book_handout {
    json_t *expansions; /* by size limit: {text, leftOut} */
    int64_t sequence;   /* of the entries that they were made from */
};

void book_handout_done(struct book_handout *h);

/* Completes `answer`, a result of wanted_of_node, for the agent that sent `poll`. A process that needs a
 * self-contained book gets as many identities as fit, and its `identities_left_out` is set. Returns false if
 * more pages follow: the answer then has no processes, and the caller must not add requests to it. */
bool book_hand_out(struct book_handout *h, struct book_catalog *catalog, const json_t *poll, json_t *answer);

#endif
