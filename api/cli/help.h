/* help - the text of `klamm --help`, `klamm NOUN --help` and `klamm COMMAND --help`.
 *
 * The format functions append to `out` and wrap the text to HELP_COLUMNS. */
#ifndef KLAMM_API_CLI_HELP_H
#define KLAMM_API_CLI_HELP_H

#include "api/cli/cli.h"

enum { HELP_COLUMNS = 80 };

/* Whether `word` is the first word of a two-word command, such as "cluster". */
bool help_is_noun(const char *word);

/* All commands by section, then the global options and the exit codes. */
void help_format_overview(struct buf *out);
/* The commands that start with `noun`, with their arguments. */
void help_format_noun(const char *noun, struct buf *out);
void help_format_command(const struct cli_command *command, struct buf *out);

#endif
