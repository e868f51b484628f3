/* marks - the agendas (agenda.h) of the store's clusters and nodes, which the reconciliation loop works on.
 *
 * Storing a cluster, a process, an operation, a node, a task or a document marks what depends on it. Code
 * that changes an input of the loop without storing it must mark it. A fork has its own agendas. */
#ifndef KLAMM_CONTROLPLANE_STORE_MARKS_H
#define KLAMM_CONTROLPLANE_STORE_MARKS_H

#include "controlplane/store/store.h"

struct marks {
    struct agenda clusters, nodes;
    bool has_orphans;  /* a cluster or a process has been removed, or a global change has occurred */
    bool has_capacity; /* a node has joined or changed */
    int64_t task_changes; /* counts the stored changes of tasks and their owners */
};

struct task_owner;

struct marks *store_marks(struct store *s);

/* These three accept NULL. */
void marks_add_cluster(const struct cluster *c);
void marks_add_node(struct store *s, const struct node *n);
void marks_add_node_and_clusters(struct store *s, const struct node *n);
/* Marks the nodes of all its tasks, because their firewall policies admit each other. */
void marks_add_task_nodes(struct store *s, const struct task_owner *o);

/* Mark as above, and count a change in `changes` of each cluster, which invalidates its caches. */
void marks_note_cluster_change(const struct cluster *c);
void marks_note_node_change(struct store *s, const char *name);
void marks_note_global_change(struct store *s);

/* The number of rows that this store has written. */
int64_t store_count_writes(const struct store *s);

#endif
