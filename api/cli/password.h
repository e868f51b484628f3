/* password - reads a password. None is accepted on the command line, where every process can see it. */
#ifndef KLAMM_API_CLI_PASSWORD_H
#define KLAMM_API_CLI_PASSWORD_H

#include "api/cli/cli.h"

/* Reads the first line of --password-file, or of standard input. `*ret` points into `line`. Returns an exit
 * code. */
int cli_read_password(struct cli *c, struct buf *line, const char **ret);

#endif
