/* strays - what runs on nodes though the store does not know it, or has it elsewhere: klammd was restored
 * from an old backup, and clusters were made, nodes given up or brokers added since.
 *
 *   T1  they run on, are never removed, and are told of: klamm node list, the log
 *   T2  no address and no broker id of theirs is given to anything else; so a restored klammd places nothing
 *       until all nodes have told what runs on them, or a minute has passed
 *   T3  a process that runs on another node than the store has, by a newer wish, has moved there since, when
 *       nothing was heard of the one before; that one, should it come back, is told to stop it and keeps the
 *       volume
 *   T4  a cluster of which all processes have met a tombstone since was deleted: it is forgotten, not made
 *       again. One that has a single process left lives, and the others begin anew
 *   T5  a process that has met a tombstone on its node may have been moved by a node drain. It does not start
 *       again with an empty volume during the wait of T2, and is moved as in T3 if it runs on another node
 *
 * Kept in memory: agents tell all with each report. A klammd that was never restored has none. */
#ifndef KLAMM_CONTROLPLANE_FLEET_STRAYS_H
#define KLAMM_CONTROLPLANE_FLEET_STRAYS_H

#include "controlplane/fleet/act.h"

/* Of one report: `seen` is a member of its list, of a process that is not placed on its node. */
void strays_note(struct store *s, json_t **list, const json_t *seen);
/* All of them, taken over; NULL: none. What is new among them is stored in a transaction of its own, and
 * makes `*ret_changed` true: the node is told to stop what runs elsewhere by now, ids are kept free. */
err_t strays_keep(const struct act *a, const struct node *n, json_t *list, bool *ret_changed,
                  struct why *reterr);
/* Those of a node: {id, state, cluster, address}, borrowed; NULL: none. */
json_t *strays_of(struct store *s, const char *node);

enum { STRAYS_AGAIN_MS = 500 };
/* T2. The first one names the node that is waited for. */
bool strays_are_unknown(struct store *s, struct why *reterr);
bool strays_have_address(struct store *s, const char *address);

/* T3; the process is on `n` from here on. In the open transaction. */
bool strays_has_moved(const struct act *a, const struct process *p, const struct node *n,
                      const struct seen_process *s);
void strays_move(const struct act *a, struct process *p, const struct node *n);

/* Call this for a process that exists with a newer revision than the store has. If the backup was taken while
 * a node drain was deleting the broker's empty volume, that order must not be repeated for its new volume. */
void strays_keep_drained(struct process *p);

/* T4, of a process that was seen gone by a newer wish than is stored. False: it begins anew. True: nothing
 * is to be done for it now; or its cluster was deleted, and `stored` (of the open transaction) became true.
 */
bool strays_bury(const struct act *a, struct process *p, bool *stored);

#endif
