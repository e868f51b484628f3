/* klamm completion, klamm man */
#include <stdio.h>
#include <string.h>

#include "api/cli/commands.h"

static int print(const struct buf *b)
{
    return fwrite(b->p, 1, b->n, stdout) == b->n
               ? CLI_OK
               : cli_fail(CLI_REFUSED, "cannot write to standard output");
}

static int completion(struct cli *c)
{
    const char *shell = c->args->positional[0];
    OWNED_BUF text = { 0 };

    if (strcmp(shell, "bash") == 0)
        cli_completion_bash(&text);
    else if (strcmp(shell, "zsh") == 0)
        cli_completion_zsh(&text);
    else
        return cli_fail(CLI_USAGE, "unsupported shell '%s': specify bash or zsh", shell);
    return print(&text);
}

static int man(struct cli *c)
{
    OWNED_BUF text = { 0 };

    (void)c;
    cli_man(&text);
    return print(&text);
}

static const struct cli_option shell_options[] = {
    { "help", NULL, "show this help; short form -h" },
    { NULL, NULL, NULL },
};

const struct cli_command cli_shell_commands[] = {
    { "completion", "SHELL", "print the completion script for bash or zsh",
      "To enable completion in bash:\n"
      "  . <(klamm completion bash)\n"
      "To enable completion in zsh:\n"
      "  klamm completion zsh >\"${fpath[1]}/_klamm\"",
      1, 1, shell_options, true, completion },
    { "man", "", "print the manual page (view with: klamm man | man -l -)", NULL, 0, 0, shell_options,
      true, man },
    { NULL, NULL, NULL, NULL, 0, 0, NULL, false, NULL },
};
