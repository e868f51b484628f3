/* confine - the restrictions that a child applies to itself between fork and exec.
 *
 * The parent builds a confinement, because the child of a process with threads cannot allocate memory. */
#ifndef KLAMM_AGENT_SUPERVISE_CONFINE_H
#define KLAMM_AGENT_SUPERVISE_CONFINE_H

#include <sys/types.h>

#include "api/agent/isolation.h"
#include "common/err.h"

enum {
    /* Version 1 forbids every rename between directories, which a broker needs. */
    CONFINEMENT_LANDLOCK_ABI_MIN = 2,
    /* Where the child puts `ruleset_fd` before confinement_enter. `ruleset_fd` is higher. */
    CONFINEMENT_RULESET_FD = 4,
};

struct confinement {
    const char *dir;   /* of the process; becomes its working directory */
    uid_t uid;         /* the agent's, unless has_own_user */
    bool has_own_user; /* switch to `uid`, and to the group of the same number */
    int landlock_abi;  /* 0: no Landlock */
    bool has_children; /* it may start processes (syscall_filter.h) */
    /* Set by confinement_build. */
    int ruleset_fd;
    char **environment;
    gid_t shared_group; /* set by confinement_share_folder; 0: none */
};

/* Returns the kernel's Landlock ABI version, or 0 with errno set. */
int confinement_probe_landlock(void);

/* Completes `c` for running `program`. Call confinement_done afterwards, also after a failure. */
err_t confinement_build(struct confinement *c, const char *program, struct why *reterr);
/* After confinement_build: also allows storing files below `fd`, as a member of `group`. */
err_t confinement_share_folder(struct confinement *c, int fd, gid_t group, struct why *reterr);
/* After confinement_build: also allows listing, reading and running the files below `path`. */
err_t confinement_allow_programs(const struct confinement *c, const char *path, struct why *reterr);
/* A zeroed confinement is fine. */
void confinement_done(struct confinement *c);

/* Async-signal-safe. Returns NULL, or the name of the step that failed with errno set. The caller must exec
 * or exit next: one capability remains until the exec, so that the program can be in any directory. */
const char *confinement_enter(const struct confinement *c);

/* `c` may be NULL, for a process that is not confined. */
struct isolation_report confinement_describe(const struct confinement *c);

#endif
