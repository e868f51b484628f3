/* isolation - how a process is isolated, or how a node isolates the processes that it starts.
 *
 * An agent reports the member `isolation` in `node` and in each running process. Older agents omit it.
 *
 *   {state, ownUser, dropsPrivileges, landlockAbi, uid, reason}
 *
 * `state` is derived from the other members. A node has no `uid`, and a process has no `reason`. Pure. */
#ifndef KLAMM_API_AGENT_ISOLATION_H
#define KLAMM_API_AGENT_ISOLATION_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

enum { ISOLATION_REASON_BYTES = 240, ISOLATION_NO_UID = -1 };

/* Zero means unknown. */
struct isolation_report {
    bool is_known;
    bool has_own_user;     /* the cluster's own user and group, without supplementary groups */
    bool drops_privileges; /* no capabilities, and no_new_privs */
    int landlock_abi;      /* 0: no Landlock */
    int64_t uid;
    char reason[ISOLATION_REASON_BYTES]; /* why the state is not "full" */
};

/* Returns "full", "partial", "none" or "unknown". */
const char *isolation_report_state(const struct isolation_report *r);
/* Returns a new object. If `r` is unknown, it has only `state`. */
json_t *isolation_report_encode(const struct isolation_report *r);
/* An absent or malformed object is unknown. */
struct isolation_report isolation_report_decode(const json_t *o);

#endif
