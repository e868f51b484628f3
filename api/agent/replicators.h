/* replicators - the members of polls, answers and reports (messages.h) that concern klamm-replicator.
 *
 *   poll     replicators: true        only if the agent has the program
 *   answer   replicators: [{id, spec, cpus, memoryBytes, routes}]
 *   report   replicators: [{id, state, reason, generation, revision, restarts, isolation, status}]
 *
 * The answer lists every replicator of the node. The agent stops one that is missing from the list, removes
 * its directory, and then omits it from reports. An answer without the member changes nothing. A changed
 * `spec` (api/replicator/spec.h) or `routes` (api/kafka/routes.h) does not restart the process.
 *
 * A report lists every replicator that the agent has; an older agent omits the member. `generation` and
 * `revision` are those of the spec on disk. `status` (api/replicator/status.h) is included when its state,
 * revision, problems or cutover have changed, and otherwise about every REPLICATOR_STATUS_EVERY_MS. It is
 * always a current status of the running process, so klammd keeps the last one, and treats it as unknown
 * after REPLICATOR_STATUS_FRESH_MS or when the state is not REPLICATOR_PROCESS_RUNNING. The agent adds
 * `topicCount` to it, and shortens `topics` and `problems` if they do not fit into a report. */
#ifndef KLAMM_API_AGENT_REPLICATORS_H
#define KLAMM_API_AGENT_REPLICATORS_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "api/agent/isolation.h"
#include "common/err.h"

#define AGENT_REPLICATORS "replicators" /* the member's name in all three messages */
/* In the messages of logs.h, a replicator's process is "<id>/replicator". */
#define REPLICATOR_PROCESS_NAME "replicator"

enum {
    AGENT_REPLICATORS_MAX = 100, /* on one node */
    REPLICATOR_ID_MAX = 64,
    REPLICATOR_REASON_BYTES = 400,
    REPLICATOR_STATUS_EVERY_MS = 2000,
    REPLICATOR_STATUS_FRESH_MS = 15000,
};

/* The pointers are borrowed; after decoding, from the document. */
struct wanted_replicator {
    const char *id;             /* 1 to REPLICATOR_ID_MAX characters of [A-Za-z0-9-] */
    const json_t *spec;         /* the agent reads only its `generation` and `revision` */
    int64_t cpus, memory_bytes; /* 0: no limit */
    const char *routes;         /* the text of a routes file; may be NULL */
};

enum replicator_process_state {
    REPLICATOR_PROCESS_STARTING, /* it has written no status yet, or is waiting to be launched again */
    REPLICATOR_PROCESS_RUNNING,  /* it writes its status, whatever that says */
    REPLICATOR_PROCESS_FAILED,   /* several launches ended without a status; the agent keeps trying */
    REPLICATOR_PROCESS_STOPPING, /* it is no longer wanted */
    REPLICATOR_PROCESS_STATES,
};

struct seen_replicator {
    const char *id; /* borrowed */
    enum replicator_process_state state;
    char reason[REPLICATOR_REASON_BYTES]; /* why it is not running; may be empty */
    int64_t generation, revision;
    int64_t restarts;                  /* launches on this node after the first */
    struct isolation_report isolation; /* unknown unless a process is running */
    json_t *status;                    /* borrowed; NULL if this report has none */
};

/* Both return a new object. */
json_t *wanted_replicator_encode(const struct wanted_replicator *w);
json_t *seen_replicator_encode(const struct seen_replicator *s);
/* ERR_INVALID names the member. `o` must outlive `ret`. */
err_t wanted_replicator_decode(const json_t *o, struct wanted_replicator *ret, struct why *reterr);
/* The same. A `status` that fails replicator_status_check is treated as absent. */
err_t seen_replicator_decode(const json_t *o, struct seen_replicator *ret, struct why *reterr);

bool replicator_id_is_valid(const char *id);
/* Checks that `generation`, `revision`, `startedMs` and `atMs` are integers, that `state` is a string, that
 * each problem has a `code` and a `message`, and that each topic has a `name`. Other members can be absent
 * or of any type. */
err_t replicator_status_check(const json_t *status, struct why *reterr);

#endif
