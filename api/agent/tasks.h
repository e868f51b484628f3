/* tasks - the members of polls, answers and reports (messages.h) that concern supervised tasks.
 *
 * A task is one process of an owner, such as a replicator. Each kind (task_kinds.h) has its own member in all
 * three messages, named by its plural, so a peer ignores the kinds that it does not know:
 *
 *   poll     KINDS: true        only if the agent has the program
 *   answer   KINDS: [{id, index, spec, cpus, memoryBytes, routes, address, port}]
 *   report   KINDS: [{id, index, state, reason, generation, revision, restarts, isolation, status, version}]
 *
 * `id` is the owner's, and an `index` of 0 is omitted. The answer lists every task of the kind on the node.
 * The agent stops one that is missing from the list, removes its directory, and then omits it from reports.
 * An answer without the member changes nothing. A changed `address` or `port` restarts the process; a changed
 * `spec` or `routes` (api/kafka/routes.h) does not.
 *
 * The process reads its spec, which has `generation`, `revision` and `index`, and keeps rewriting its status:
 *
 *   {generation, revision, startedMs, atMs, state, problems: [{code, message}], problemCount, ...}
 *
 * `revision` is that of the spec in effect. `state` is "RUNNING" once the process works, and "FENCED" if it
 * has found that a higher generation has replaced it. The most serious problem comes first.
 *
 * A report lists every task that the agent has. `generation` and `revision` are those of the spec on disk.
 * `status` is included when its state, revision or problems have changed, and otherwise about every
 * TASK_STATUS_EVERY_MS. It is always a current status of the running process, so klammd keeps the last one,
 * and treats it as unknown after TASK_STATUS_FRESH_MS or when the state is not TASK_PROCESS_RUNNING. The
 * agent shortens its lists if they do not fit into a report.
 *
 * An ASK_EXAMINE (ask.h) whose `with` is an item of an answer, plus `kind` and `timeoutMs`, runs that task
 * until its state is TASK_FINISHED, it exits or the time ends. Reports do not list it. The answer has its
 * last `status`, and a `message` if it failed. An older agent examines its node, and returns neither. */
#ifndef KLAMM_API_AGENT_TASKS_H
#define KLAMM_API_AGENT_TASKS_H

#include <jansson.h>

#include "api/agent/isolation.h"
#include "api/agent/task_kinds.h"
#include "common/err.h"

#define TASK_FINISHED "FINISHED"

enum {
    AGENT_TASKS_MAX = 100, /* of one kind on one node */
    TASK_ID_MAX = 64,
    TASK_INDEX_MAX = 9999,
    TASK_REASON_BYTES = 400,
    TASK_STATUS_BYTES_MAX = 1 << 20,
    TASK_STATUS_EVERY_MS = 2000,
    TASK_STATUS_FRESH_MS = 15000,
    TASK_ANSWER_MS = 1500, /* how long klammd waits beyond the timeout of an examination */
};

/* The pointers are borrowed; after decoding, from the document. */
struct wanted_task {
    const char *id; /* 1 to TASK_ID_MAX characters of [A-Za-z0-9-] */
    int64_t index;
    const json_t *spec;         /* the agent reads only its `generation` and `revision` */
    int64_t cpus, memory_bytes; /* 0: no limit */
    const char *routes;         /* the text of a routes file; may be NULL */
    const char *address;        /* the firewall protects the port only on this address; NULL without a port */
    int64_t port;
};

enum task_process_state {
    TASK_PROCESS_STARTING, /* it has written no status yet, or is waiting to be launched again */
    TASK_PROCESS_RUNNING,  /* it writes its status, whatever that says */
    TASK_PROCESS_FAILED,   /* several launches ended without a status; the agent keeps trying */
    TASK_PROCESS_STOPPING, /* it is no longer wanted */
    TASK_PROCESS_STATES,
};

struct seen_task {
    const char *id; /* borrowed */
    int64_t index;
    enum task_process_state state;
    char reason[TASK_REASON_BYTES]; /* why it is not running; may be empty */
    int64_t generation, revision;
    int64_t restarts;                  /* launches on this node after the first */
    struct isolation_report isolation; /* unknown unless a process is running */
    json_t *status;                    /* borrowed; NULL if this report has none */
};

/* Both return a new object. */
json_t *wanted_task_encode(const struct wanted_task *w);
json_t *seen_task_encode(const struct seen_task *s);
/* ERR_INVALID names the member. `o` must outlive `ret`. */
err_t wanted_task_decode(const json_t *o, struct wanted_task *ret, struct why *reterr);
/* The same. A `status` that fails task_check_status is treated as absent. */
err_t seen_task_decode(const struct task_kind *kind, const json_t *o, struct seen_task *ret,
                       struct why *reterr);
/* Returns the task's item in the list of an answer or a report, or NULL. */
const json_t *task_find_item(const json_t *items, const char *id, int64_t index);

bool task_owner_id_is_valid(const char *id);
/* Checks the types of the numbers, the state, the problems and the kind's list. */
err_t task_check_status(const struct task_kind *kind, const json_t *status, struct why *reterr);

/* NULL if there is none of that name. */
const struct task_kind *task_find_kind(const char *name);
/* Returns the path of the kind's program, which the caller frees. */
char *task_locate_program(const struct task_kind *kind, const char *broker_program);
/* Returns "OWNER_ID/KIND", followed by "-INDEX" unless that is 0. This is the task's directory, and its ID in
 * logs.h and firewall.h. The caller frees it. */
char *task_make_id(const struct task_kind *kind, const char *owner_id, int64_t index);
/* Parses the part of such an ID after the slash. Returns NULL if it is not a task's. */
const struct task_kind *task_parse_name(const char *name, int64_t *ret_index);

#endif
