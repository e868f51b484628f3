/* restore - `klamm cluster restore`, `klamm cluster restorable` and `klamm topic restore`. */
#ifndef KLAMM_API_CLI_RESTORE_H
#define KLAMM_API_CLI_RESTORE_H

#include "api/cli/cli.h"
#include "common/uuid.h"

extern const struct cli_command cli_restore_commands[];
extern const struct cli_command cli_topic_restore_commands[];

/* The wait for klammd's check of a restore point. */
struct restore_wait {
    int64_t deadline_ms;
    struct uuid_text token; /* RESTORE_CHECK_TOKEN */
    bool was_announced;
};

/* Reads --timeout. Returns an exit code. */
int restore_begin_wait(const struct cli *c, struct restore_wait *ret);
/* Whether `*code` is CLI_CHECKING and time is left. After the deadline, it sets CLI_TIMEOUT. */
bool restore_should_repeat(struct restore_wait *w, int *code);
/* Reads --at, and returns an exit code. Without the option, `*ret_ms` is INT64_MAX. Otherwise, `ret_text`
 * gets the time in the form that klammd accepts. */
int restore_read_time(const struct cli *c, int64_t *ret_ms, struct buf *ret_text);
void restore_print_warnings(const json_t *answer);

#endif
