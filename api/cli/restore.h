/* restore - `klamm cluster restore` and `klamm cluster restorable`. */
#ifndef KLAMM_API_CLI_RESTORE_H
#define KLAMM_API_CLI_RESTORE_H

#include "api/cli/cli.h"

extern const struct cli_command cli_restore_commands[];

#endif
