/* status_file - follows the status file of one task (api/agent/tasks.h).
 *
 * A confined process writes the file, so nothing about it is trusted. */
#ifndef KLAMM_AGENT_TASKS_STATUS_FILE_H
#define KLAMM_AGENT_TASKS_STATUS_FILE_H

#include <jansson.h>
#include <sys/stat.h>

#include "api/agent/tasks.h"

/* The room for all statuses in a report, which klammd limits to 1 MiB. One status always fits. */
enum { STATUS_REPORT_BYTES = 400 << 10 };

/* Starts zeroed. */
struct status_file {
    json_t *status; /* the last valid one, which is never modified; may be NULL */
    size_t bytes;   /* of `status` in a report */
    struct stat seen;
};

/* Reads `path` if it has changed. Sets `ret_is_news` if the status differs from the previous one in more than
 * its figures. ERR_AGAIN: there is no newer status. After any error, `status` is unchanged. */
err_t status_file_read(struct status_file *f, const struct task_kind *kind, const char *path,
                       bool *ret_is_news, struct why *reterr);
/* Leaves `f` zeroed. */
void status_file_done(struct status_file *f);

#endif
