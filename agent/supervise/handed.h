/* handed - the files that klammd hands to a process: its certificate, whom it trusts, who may log in.
 *
 *   <process' directory>/files/<name>     0640; properties name them by WANTED_FILES_HERE
 *
 * A running process looks at them again and again, so what is in them changes without a restart. They are
 * not synced: what a power cut takes is written again when the agent starts. */
#ifndef KLAMM_AGENT_SUPERVISE_HANDED_H
#define KLAMM_AGENT_SUPERVISE_HANDED_H

#include <jansson.h>

#include "api/kafka/security.h"
#include "common/err.h"

/* `files` as in struct wanted_process. What a file says already is not written again; each is old or new,
 * never a mix. `dir` is there, or the error is ERR_NOT_FOUND. */
err_t handed_write(const char *dir, const json_t *files, struct why *reterr);

/* How klamm's own tools speak to the process and to its cluster: by TLS, with the process' own certificate,
 * when `files` has one, else in plain text. A certificate that cannot be used is ERR_INVALID, and `s` stays
 * as it was. */
err_t handed_security(const json_t *files, struct kf_security *s, struct why *reterr);

#endif
