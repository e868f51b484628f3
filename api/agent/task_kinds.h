/* task_kinds - the kinds of supervised tasks (tasks.h). controlplane/fleet/tasks/README.md explains how to
 * add one. */
#ifndef KLAMM_API_AGENT_TASK_KINDS_H
#define KLAMM_API_AGENT_TASK_KINDS_H

#include <stdbool.h>
#include <stdint.h>

enum { TASK_ARGUMENTS_MAX = 12, TASK_PATHS_MAX = 4 };

struct task_kind {
    /* Lowercase letters. They name the task's owner in messages, directories, metrics and JSON members. */
    const char *name, *plural;
    const char *title;        /* `name` with a capital; also its log stream */
    const char *event_prefix; /* controlplane/store/event_types.c */
    const char *log_folder;   /* controlplane/logs/bucket.h */

    const char *program; /* installed beside klamm-broker */
    /* "./PATH" is a path of agent/tasks/folder.h. "{address}" and "{port}" say where the process listens. */
    const char *arguments[TASK_ARGUMENTS_MAX];
    int port;           /* the number that security group rules use for its port; 0: it does not listen */
    int64_t silence_ms; /* a process that writes no status for this long is killed */
    int64_t stop_ms;    /* from SIGTERM to SIGKILL */

    bool has_children;                 /* it may start processes, which are killed when it exits */
    const char *paths[TASK_PATHS_MAX]; /* it may also read and run the files below these */

    /* Optional members of the status: a list of objects with a `name`, which the agent may shorten; the
     * member to which the agent writes its full length; and a member whose changes are reported at once. */
    const char *status_list, *status_count, *status_news;
};

/* Ends with a zeroed entry. Its file defines nothing else, so a test can link a table of its own. */
extern const struct task_kind task_kinds[];

#define task_kinds_each(kind) for (const struct task_kind *(kind) = task_kinds; (kind)->name; (kind)++)

#endif
