#include "controlplane/store/placement.h"

#include <stdio.h>
#include <string.h>

#include "controlplane/store/store_private.h"

enum { NAME_BYTES = 32 };

void placement_discard(struct store *s)
{
    if (!s->placement.is_built)
        return;
    map_done(&s->placement.first_by_host);
    s->placement = (struct placement_index){ 0 };
}

/* Walks backwards, because each process is put at the front of its chain. */
static const struct placement_index *get_index(struct store *s)
{
    struct placement_index *index = &s->placement;

    for (struct list *node = s->clusters.prev; !index->is_built && node != &s->clusters; node = node->prev) {
        struct cluster *c = list_item(node, struct cluster, node);

        for (struct list *at = c->processes.prev; at != &c->processes; at = at->prev) {
            struct process *p = list_item(at, struct process, node);

            if (p->host)
                p->next_on_host = map_set(&index->first_by_host, p->host, strlen(p->host), p);
        }
    }
    index->is_built = true;
    return index;
}

void placement_set_host(struct process *p, const char *host)
{
    if (p->host)
        marks_add_node(p->cluster->store, store_node(p->cluster->store, str_of(p->host)));
    marks_note_cluster_change(p->cluster);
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
    struct cluster *c = slash ? store_cluster_by_uuid(s, str_make(id.p, (size_t)(slash - id.p))) : NULL;

    if (!c)
        return NULL;
    list_each (at, &c->processes) {
        struct process *p = list_item(at, struct process, node);
        char name[NAME_BYTES];

        if (id.n < 2 || id.p[id.n - 1] != '0' + p->node_id % 10) /* formatting every name would be slow */
            continue;
        (void)snprintf(name, sizeof(name), "/%s-%d", store_process_kind_name(p->kind), p->node_id);
        if (str_is(str_make(slash, id.n - (size_t)(slash - id.p)), name))
            return p;
    }
    return NULL;
}

bool placement_has_processes(struct store *s, const char *host)
{
    const struct process *p = placement_first_on(s, host);

    while (p && p->seen == SEEN_GONE)
        p = p->next_on_host;
    return p;
}
