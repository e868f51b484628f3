/* engine - how a wanted process becomes files and command lines of klamm-broker. */
#ifndef KLAMM_AGENT_SUPERVISE_ENGINE_H
#define KLAMM_AGENT_SUPERVISE_ENGINE_H

#include "api/agent/messages.h"
#include "common/buf.h"

/* server.properties for `w` with its data below `dir`, appended. */
void engine_properties(const struct wanted_process *w, const char *dir, struct buf *ret);
/* Whether `running` differs from that text by more than a default that an earlier klammd did not set. An
 * upgrade of klammd alone is no reason for a restart. */
bool engine_is_outdated(const struct wanted_process *w, const char *dir, struct slice running);

enum { ENGINE_ARGS_MAX = 17, ENGINE_PROPERTIES_BYTES_MAX = 1 << 20, ENGINE_HOST_BYTES = 64 };
/* argv of formatting and of running; the texts are new, the caller frees each (engine_args_done). */
void engine_format_args(const char *program, const struct wanted_process *w, const char *dir,
                        char *ret[ENGINE_ARGS_MAX]);
void engine_run_args(const char *program, const char *dir, char *ret[ENGINE_ARGS_MAX]);
void engine_args_done(char *args[ENGINE_ARGS_MAX]);

/* Writes <dir>/server.properties, unless it has the right content: such a restart waits for no disk. */
err_t engine_write_properties(const struct wanted_process *w, const char *dir, struct why *reterr);
/* Whether <dir>/server.properties was written by an agent that did not set klamm.managed.directory. */
bool engine_is_unmanaged(const char *dir);
/* Reads the address of the first listener from <dir>/server.properties; "" if there is none. */
void engine_read_host(const char *dir, char ret[ENGINE_HOST_BYTES]);

#endif
