/* node_check - asks a broker of each cluster on a node what stopping that node would do.
 *
 * The result is the input of node_guard.h. The clusters are asked again if a request has changed by the time
 * that all answers are in, so a result accounts for every node that entered maintenance before it was
 * delivered. Checks are kept in memory only. */
#ifndef KLAMM_CONTROLPLANE_FLEET_NODES_NODE_CHECK_H
#define KLAMM_CONTROLPLANE_FLEET_NODES_NODE_CHECK_H

#include "api/agent/admin.h"
#include "controlplane/store/store.h"

struct fleet;
struct node_check;

/* `results` is a borrowed list of {clusterName, request, answer}. An answer with `error` and `message` stands
 * for a cluster that could not be asked. */
typedef void (*node_check_fn)(void *ctx, const json_t *results);

/* `operation` is ADMIN_CHECK_STOP or ADMIN_RESTORE_LEADERS. `accepted` (node_guard.h) is copied. `done` is
 * called once, never from within this call; the check is then freed. */
struct node_check *node_check_new(struct fleet *f, const char *node, enum admin_operation operation,
                                  const json_t *accepted, node_check_fn done, void *ctx);
/* Frees the check without calling `done`. */
void node_check_cancel(struct node_check *k);

/* Whether a new check would send the same requests as the one that produced `results`. */
bool node_check_is_current(struct store *s, const char *node, const json_t *accepted, const json_t *results);

#endif
