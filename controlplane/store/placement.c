#include "controlplane/store/placement.h"

#include <string.h>

#include "controlplane/store/store_private.h"

void placement_discard(struct store *s)
{
    if (!s->placement.is_built)
        return;
    map_done(&s->placement.first_by_host);
    map_done(&s->placement.clusters_by_uuid);
    s->placement = (struct placement_index){ 0 };
}

/* Walks backwards, because each process is put at the front of its chain. */
static const struct placement_index *get_index(struct store *s)
{
    struct placement_index *index = &s->placement;

    for (struct list *node = s->clusters.prev; !index->is_built && node != &s->clusters; node = node->prev) {
        struct cluster *c = list_item(node, struct cluster, node);

        if (!list_empty(&c->processes))
            (void)map_set(&index->clusters_by_uuid, c->uuid, strlen(c->uuid), c);
        for (struct list *at = c->processes.prev; at != &c->processes; at = at->prev) {
            struct process *p = list_item(at, struct process, node);

            p->next_on_host = map_set(&index->first_by_host, p->host, strlen(p->host), p);
        }
    }
    index->is_built = true;
    return index;
}

void placement_set_host(struct process *p, const char *host)
{
    store_set_text(&p->host, host);
    placement_discard(p->cluster->store);
}

struct process *placement_first_on(struct store *s, const char *host)
{
    return map_get_str(&get_index(s)->first_by_host, str_of(host));
}

struct process *store_process(struct store *s, struct str id)
{
    const char *slash = id.n ? memchr(id.p, '/', id.n) : NULL;
    struct cluster *c = slash ? map_get(&get_index(s)->clusters_by_uuid, id.p, (size_t)(slash - id.p)) : NULL;

    if (!c)
        return NULL;
    list_each (at, &c->processes) {
        struct process *p = list_item(at, struct process, node);
        OWNED_MEM char *own = store_process_id(p);

        if (str_is(id, own))
            return p;
    }
    return NULL;
}
