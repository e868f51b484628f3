#include "controlplane/fleet/objects/restore_nodes.h"

#include <string.h>

#include "api/agent/objects.h"
#include "common/clock.h"
#include "controlplane/fleet/objects/claims.h"

enum { POLL_PAUSE_MS = 1000 };

static bool is_connected(const struct node *n)
{
    return n->session ||
           (n->heard && !n->has_hung_up && clock_mono_ms() - n->silent_since_ms < POLL_PAUSE_MS);
}

void restore_nodes_close_disconnected(struct store *s, const struct cluster *c, struct placement *p)
{
    if (!json_object_get(claims_find(s, c->uuid), "restore"))
        return;
    for (size_t i = 0; i < p->nodes_n; i++)
        if (!p->nodes[i].closed && !is_connected(store_node(s, str_of(p->nodes[i].name))))
            p->nodes[i].closed = "disconnected";
}

bool restore_nodes_has_news(const struct process *p, const char *reason)
{
    return reason && strcmp(reason, OBJECTS_DOWNLOADED) == 0 && (!p->said || strcmp(p->said, reason) != 0);
}
