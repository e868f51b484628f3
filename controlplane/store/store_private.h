/* store_private - what model.c (memory) and store.c (disk) share. */
#ifndef KLAMM_CONTROLPLANE_STORE_STORE_PRIVATE_H
#define KLAMM_CONTROLPLANE_STORE_STORE_PRIVATE_H

#include <sqlite3.h>

#include "common/map.h"
#include "controlplane/store/marks.h"
#include "controlplane/store/store.h"

/* Of sober.c: how far the wall clock is ahead of the monotonic one, and was before it was set ahead. */
struct sober {
    int64_t ahead_ms, before_ms; /* before 0: it was not */
    int64_t since_ms;            /* the start, or the last jump, by the monotonic clock; 0: never looked at */
    int64_t jumped_ms;
};

struct placement_index { /* placement.h */
    bool is_built;
    struct map first_by_host;
};

struct document_map { /* documents.h */
    json_t *by_name;
    int64_t revision;
    void (*changed)(void *ctx, const char *name);
    void *watcher;
};

struct operations { /* operations.h */
    struct list kept;   /* the unfinished ones, and each cluster's newest one */
    struct list cached; /* least recently used first */
    size_t cached_n;
    struct map by_arn;  /* both lists */
    int64_t serial;
    json_t *counts;
    json_t *prefixes; /* the set of their ARNs up to the first slash; a new region or account adds one */
};

struct store {
    sqlite3 *db; /* NULL: a fork, in memory alone */
    struct store *origin; /* of a fork: where what stays on disk is read */
    struct list clusters, nodes, configurations, replicators, owners, rebalancing;
    struct map nodes_by_name; /* asked for of every process again and again */
    struct placement_index placement, tasks;
    struct map clusters_by_arn;
    struct map clusters_by_uuid; /* filled on demand */
    struct map statements;       /* of store_run, by their text */
    struct operations operations;
    struct marks marks;
    struct document_map documents[DOCUMENT_KINDS_N];
    json_t *identities; /* by kind and name */
    void (*identity_changed)(void *ctx, const char *kind, const char *name); /* identity_watch.h */
    void *identity_watcher;
    int64_t access;                 /* changes of who may do what */
    int64_t documents_revision;
    const char *actor, *actor_address; /* store_set_actor */
    int64_t revision, stored_revision, opened_revision;
    int64_t generation, replaced; /* copy.h */
    int64_t opened_ms; /* by the monotonic clock */
    json_t *strays;    /* store_strays */
    struct sober sober;
    char *held;   /* store_hold; NULL: it is not */
    bool in_transaction;
    bool in_batch, is_batch_open;  /* replica.h; open: SQLite's transaction has begun */
    bool is_replica;
    struct publishing *publishing; /* NULL unless this klammd leads others */
    char *path;   /* NULL: a fork */
    bool cramped; /* opened on a full disk, where SQLite can only read */
    err_t failed; /* the first failure since store_begin; never cleared: the store is broken */
    struct why reason;
};

/* Returns an empty store without a database. */
struct store *store_new(void);

/* Takes over `document`. */
void documents_load_row(struct store *s, const char *id, json_t *document);

/* Runs one statement; `types` has a letter per parameter: s text (NULL is null), i int64_t. */
void store_run(struct store *s, const char *sql, const char *types, ...);

/* Breaks the store with SQLite's last error. */
void store_note_failure(struct store *s);

const char *store_name_operation_state(const char *type, enum operation_state state);
/* Takes the rows newest first, after the clusters. Returns false if the row is damaged. */
bool operations_load_row(struct store *s, sqlite3_stmt *q);
/* Makes `o`, which may be NULL, the most recent entry of the cache, unless it must stay in memory. */
void operations_release(struct store *s, struct operation *o);
void operations_done(struct operations *all);

/* Opens or creates the file, and migrates it. Close `*ret` even after a failure. */
err_t store_open_database(const char *path, sqlite3 **ret, struct why *reterr);

/* Before and after SQLite's commit, if there is a publisher. */
void publishing_send(struct store *s);
void publishing_conclude(struct store *s);
void publishing_free(struct store *s);

/* Events of what has become another since it was told (event.h), and what is told from here on. */
void event_cluster(struct store *s, const struct cluster *c);
void event_rebalance(struct store *s, const struct cluster *c);
void event_process(struct store *s, const struct process *p);
void event_node(struct store *s, const struct node *n);
void event_operation(struct store *s, const struct operation *o);
void event_cluster_gone(struct store *s, const struct cluster *c);
void event_settings(struct store *s, const struct cluster *c);
void event_tags(struct store *s, const char *arn, const json_t *before, const json_t *now);
void event_scaling(struct store *s, const struct cluster *c);
void event_configuration_revision(struct store *s, const struct configuration *k,
                                  const struct configuration_revision *r);
void event_told_cluster(struct cluster *c);
void event_told_settings(struct cluster *c);
void event_told_scaling(struct cluster *c);
void event_told_rebalance(struct cluster *c);
void event_told_process(struct process *p);
void event_told_operation(struct operation *o);

void placement_discard(struct store *s);

/* Returns false if the row is damaged. */
bool replicator_load_row(struct store *s, sqlite3_stmt *q);

struct task_kind;
struct task_owner;

/* store_owner_new for memory from mem_new. */
void owner_init(struct store *s, struct task_owner *o, const struct task_kind *kind, const char *arn,
                const char *name);
/* After the documents. Returns NULL, or the ARN of a damaged one. */
const char *owners_load(struct store *s);
void owners_copy(struct store *to, struct store *from);
void owners_free(struct store *s);

/* Off their lists, and freed. */
void cluster_forget(struct cluster *c);
void process_forget(struct process *p);
void node_forget(struct node *n);
void configuration_forget(struct configuration *k);

#endif
