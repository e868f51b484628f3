/* status_file - combines the threads' reports into the status (api/replicator/status.h), and logs each
 * problem when it appears and when it ends. */
#ifndef KLAMM_REPLICATOR_STATUS_FILE_H
#define KLAMM_REPLICATOR_STATUS_FILE_H

#include "replicator/shared/board.h"

/* The zero struct is a fresh one. */
struct status_history {
    json_t *problems; /* those reported last, by their identity */
};

/* Returns a new document. `config_error` says why the configuration file was not reloaded, or is NULL. */
json_t *status_compose(struct status_history *h, struct board *board, const char *config_error);
/* Replaces the file atomically. */
err_t status_write(const char *path, const json_t *status);

#endif
