/* tasks - the supervised tasks (api/agent/tasks.h) and their owners.
 *
 * An owner is the part of an API resource, such as a replicator, that klammd needs to run its tasks. The
 * rules of store.h apply: change an owner or its tasks between store_begin and store_commit, and then put the
 * owner. It is stored with its tasks as one DOCUMENT_TASKS, unless it has a `storage`. Its events are kept
 * under its ARN. */
#ifndef KLAMM_CONTROLPLANE_STORE_TASKS_H
#define KLAMM_CONTROLPLANE_STORE_TASKS_H

#include "api/agent/task_kinds.h"
#include "controlplane/store/store.h"

/* Stored as numbers, so new states go at the end. */
enum owner_state {
    OWNER_CREATING,
    OWNER_RUNNING,
    OWNER_UPDATING,
    OWNER_DELETING,
    OWNER_FAILED,
    OWNER_STATES,
};

struct task {
    struct task_owner *owner;
    int index;
    char *id;           /* of task_make_id */
    char *host;         /* the name of its node; NULL: not placed. Set by store_set_task_host */
    int64_t generation; /* 0: never placed */
    int64_t revision;   /* of the spec, from store_next_revision */
    char *address;      /* where it listens; NULL unless it is placed and its kind has a port */
    int port;

    /* Not stored. */
    char version[VERSION_BYTES]; /* reported.h */
    struct task *next_on_host;
    struct task_tracker *tracker; /* of fleet/tasks; NULL in a fork */
};

struct task_owner {
    struct list node;
    const struct task_kind *kind;
    const struct owner_storage *storage;
    char *arn, *name;
    char *id; /* the ARN's last part */
    enum owner_state state;
    char *state_code, *state_message; /* stateInfo; NULL: none */

    int count; /* of the tasks that should run; at least 1 */
    /* Each task reserves `memory_bytes` on its node, and is limited to the other two. 0: no limit. */
    int64_t memory_bytes, peak_bytes, cpus;
    /* A list of {subnetIds, securityGroupIds} or null. Tasks prefer the zones of the first item. */
    json_t *networks;
    json_t *logs;     /* {cloudWatchLogs, s3}, as in MSK's API; may be NULL */
    json_t *settings; /* an object that belongs to the kind */
    json_t *fleet;    /* an object that belongs to fleet/tasks */

    /* By index. The tasks beyond `count` stay until their processes have been removed. */
    struct task **tasks;
    int tasks_n;
    struct owner_tracker *tracker; /* as for a task */
};

/* For an owner that is the first member of a larger struct, and is stored as part of that. */
struct owner_storage {
    void (*write)(struct store *s, struct task_owner *o);
    void (*erase)(struct store *s, const struct task_owner *o);
    /* Adds an owner to the fork `to`, with a copy of the other members. */
    struct task_owner *(*copy)(struct store *to, const struct task_owner *o);
    void (*release)(struct task_owner *o); /* frees the other members */
};

/* The owners of one kind are listed oldest first. */
struct list *store_owners(struct store *s);
/* These three return NULL if there is none. Tasks are in the order of their owners. */
struct task_owner *store_find_owner(struct store *s, const char *id);
struct task *store_first_task_on(struct store *s, const char *host);
struct task *store_find_task(struct store *s, const char *host, const char *id);

/* Adds a CREATING owner with one task, and empty `networks` and `settings`. */
struct task_owner *store_owner_new(struct store *s, const struct task_kind *kind, const char *arn,
                                   const char *name);
/* First adds the tasks that `count` asks for. Marks the nodes of all tasks. */
void store_put_owner(struct store *s, struct task_owner *o);
/* Removes it from disk and memory, and records that. Its events stay for EVENT_GONE_MS. */
void store_remove_owner(struct store *s, struct task_owner *o);
/* Records the event "<the kind's prefix>_<type>". Takes over `detail`. */
void store_put_owner_event(struct store *s, const struct task_owner *o, const char *type, json_t *detail,
                           const char *message);

/* Put the owner after each of these. */

/* `host` may be NULL. Clears the address and the port, and marks the old node. */
void store_set_task_host(struct store *s, struct task *t, const char *host);
/* Gives the task and its node a new revision, so that the agent receives a changed spec. */
void store_touch_task(struct store *s, struct task *t);
/* The task must be beyond `count`. */
void store_remove_last_task(struct store *s, struct task_owner *o);

const char *store_owner_state_name(enum owner_state state);
/* Whether it is neither being deleted nor failed. */
bool store_owner_is_active(const struct task_owner *o);
/* Returns `name`, followed by " (task INDEX)" if the owner has several. The caller frees it. */
char *store_describe_task(const struct task *t, const char *name);

#endif
