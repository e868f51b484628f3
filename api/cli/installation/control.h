/* control - the state of replicated klammds in other commands. */
#ifndef KLAMM_API_CLI_INSTALLATION_CONTROL_H
#define KLAMM_API_CLI_INSTALLATION_CONTROL_H

#include "api/cli/cli.h"

/* Prints a paragraph of one line, or nothing for a single klammd. */
void cli_print_control_summary(struct cli *c);

#endif
