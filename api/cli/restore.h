/* restore - `klamm cluster restore`, `klamm cluster restorable` and `klamm topic restore`. */
#ifndef KLAMM_API_CLI_RESTORE_H
#define KLAMM_API_CLI_RESTORE_H

#include "api/cli/cli.h"

extern const struct cli_command cli_restore_commands[];
extern const struct cli_command cli_topic_restore_commands[];

/* The wait for klammd's check of a restore point. */
struct restore_wait {
    int64_t deadline_ms;
    bool was_announced;
};

/* Reads --timeout. Returns an exit code. */
int restore_begin_wait(const struct cli *c, struct restore_wait *ret);
/* Whether `*code` is CLI_CHECKING and time is left. After the deadline, it sets CLI_TIMEOUT. */
bool restore_should_repeat(struct restore_wait *w, int *code);
void restore_print_warnings(const json_t *answer);

#endif
