/* files - carries out one step of api/agent/transfer.h in a directory.
 *
 * The directory belongs to an unprivileged process, so symbolic links are never followed and only regular
 * files are read or written. */
#ifndef KLAMM_AGENT_TRANSFER_FILES_H
#define KLAMM_AGENT_TRANSFER_FILES_H

#include <jansson.h>

#include "common/err.h"

/* Adds the members of the result to `answer`. `dir` is a borrowed descriptor. */
err_t transfer_files_step(int dir, const json_t *with, json_t *answer, struct why *reterr);

#endif
