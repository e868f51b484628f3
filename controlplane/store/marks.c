#include "controlplane/store/marks.h"

#include "controlplane/store/placement.h"
#include "controlplane/store/store_private.h"
#include "controlplane/store/tasks.h"

struct marks *store_marks(struct store *s)
{
    return &s->marks;
}

/* A mark is bookkeeping of the store, not part of the value of a cluster or a node. */
static void *make_mutable(const void *p)
{
    union {
        const void *constant;
        void *variable;
    } both = { p };

    return both.variable;
}

void marks_add_cluster(const struct cluster *c)
{
    if (c)
        agenda_mark(&c->store->marks.clusters, make_mutable(&c->agenda));
}

void marks_add_node(struct store *s, const struct node *n)
{
    if (n)
        agenda_mark(&s->marks.nodes, make_mutable(&n->agenda));
}

void marks_add_node_and_clusters(struct store *s, const struct node *n)
{
    marks_add_node(s, n);
    for (const struct process *p = n ? placement_first_on(s, n->name) : NULL; p; p = p->next_on_host)
        marks_add_cluster(p->cluster);
}

void marks_add_task_nodes(struct store *s, const struct task_owner *o)
{
    for (int i = 0; i < o->tasks_n; i++)
        if (o->tasks[i]->host)
            marks_add_node(s, store_node(s, str_of(o->tasks[i]->host)));
}

void marks_note_cluster_change(const struct cluster *c)
{
    struct cluster *changed = make_mutable(c);

    if (changed)
        changed->changes++;
    marks_add_cluster(c);
}

void marks_note_node_change(struct store *s, const char *name)
{
    s->marks.has_capacity = true;
    marks_add_node(s, store_node(s, str_of(name)));
    for (const struct process *p = placement_first_on(s, name); p; p = p->next_on_host)
        marks_note_cluster_change(p->cluster);
    for (const struct task *t = store_first_task_on(s, name); t; t = t->next_on_host)
        marks_add_task_nodes(s, t->owner);
}

void marks_note_global_change(struct store *s)
{
    s->marks.has_orphans = true;
    list_each (at, &s->clusters)
        marks_note_cluster_change(list_item(at, struct cluster, node));
}

int64_t store_count_writes(const struct store *s)
{
    return s->db ? sqlite3_total_changes64(s->db) : 0;
}
