/* commands - every `klamm` command, in one table: help, completion and the man page are made of it. */
#ifndef KLAMM_API_CLI_COMMANDS_H
#define KLAMM_API_CLI_COMMANDS_H

#include "api/cli/cli.h"

enum { CLI_SECTION_COMMANDS_MAX = 16 };

/* A heading of the help and the manual page. Every command is in exactly one section. */
struct cli_section {
    const char *title;                              /* NULL ends the table */
    const char *commands[CLI_SECTION_COMMANDS_MAX]; /* command names, followed by NULL */
};

extern const struct cli_section cli_sections[];

/* NULL behind the last. */
const struct cli_command *cli_command_at(unsigned i);
/* The command with this name, such as "cluster create", or NULL. */
const struct cli_command *cli_find_command(const char *words);

/* The meaning of each exit code, indexed by code and followed by NULL. */
extern const char *const cli_exit_codes[];
/* "--name VALUE", the caller frees. */
char *cli_option_head(const struct cli_option *o);

/* The script that a shell sources, and klamm(1) in roff, appended. */
void cli_completion_bash(struct buf *ret);
void cli_completion_zsh(struct buf *ret);
void cli_man(struct buf *ret);

#endif
