/* cgroup_internal - for agent/supervise/cgroup*.c alone. */
#ifndef KLAMM_AGENT_SUPERVISE_CGROUP_INTERNAL_H
#define KLAMM_AGENT_SUPERVISE_CGROUP_INTERNAL_H

#include "agent/supervise/cgroup.h"

/* The leaf that the agent itself is in, with version 2. */
#define CGROUP_OWN "/klamm-agent"

/* Whether `word` is in the list `words`, whose items end with `end`. */
bool cgroup_has_word(const char *words, const char *word, char end);

/* Writes `text` to the file `name` of a cgroup. */
err_t cgroup_put(const char *dir, const char *name, const char *text, struct why *reterr);
/* Creates the cgroup `group`, and records it for cgroup_remove in the process's directory `dir`. */
err_t cgroup_add_directory(const char *dir, const char *group, struct why *reterr);

#endif
