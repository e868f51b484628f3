/* access - hands a process its access files (handed.h), and finds out which revision of them is in effect.
 *
 *   <dir>/files/revision      written after the other files: the revision that they have
 *   <dir>/files/iam.journal   a hard link to the node's journal of identities, if iam.json names it
 *   <dir>/applied             written by the process: the revision that it enforces, also on open connections
 *
 * A process that an older agent launched writes no `applied` and cannot read the journal. */
#ifndef KLAMM_AGENT_SUPERVISE_ACCESS_H
#define KLAMM_AGENT_SUPERVISE_ACCESS_H

#include "api/agent/messages.h"
#include "common/loop.h"

struct access {
    bool is_legacy; /* the running process was launched by an older agent */
    /* Private. */
    struct loop *loop;
    const char *dir, *data_dir; /* of the process and of the agent */
    void (*changed)(void *ctx);
    void *ctx;
    bool is_running;
    int64_t written, applied, written_ms;
    int64_t outdated; /* the revision in wanted.json at startup, if the files on disk were newer; else 0 */
    struct loop_timer timer, journal_timer;
};

/* `changed` is called when the process has confirmed a revision. All arguments are kept. */
void access_begin(struct access *a, struct loop *loop, const char *dir, const char *data_dir,
                  void (*changed)(void *ctx), void *ctx);
void access_end(struct access *a);

/* Writes the files of `w`, then their revision. Newer files from before the agent's start are kept. */
err_t access_write(struct access *a, const struct wanted_process *w, struct why *reterr);
/* Whether the files of `offered` are to replace those of `held`, which is the same process. */
bool access_is_update(const struct wanted_process *held, const struct wanted_process *offered);

/* A process was launched after access_write succeeded, so it starts with those files. */
void access_launched(struct access *a);
/* A running process was found. */
void access_adopted(struct access *a);
/* No process is running. */
void access_stopped(struct access *a);

/* Returns the revision that is in effect, or 0 if it is unknown. If no process is running, that is the
 * revision on disk, because the next one starts with it. */
int64_t access_applied(const struct access *a);

#endif
