/* klamm - the command line of the MSK API, and `klamm dev`. */
#include <stdio.h>
#include <string.h>

#include "api/cli/commands.h"
#include "api/cli/dev/dev.h"
#include "api/cli/help.h"
#include "common/version.h"

/* Prints the help of a command, of a noun, or with neither, the overview. */
static int print_help(const struct cli_command *k, const char *noun)
{
    OWNED_BUF text = { 0 };

    if (k)
        help_format_command(k, &text);
    else if (noun)
        help_format_noun(noun, &text);
    else
        help_format_overview(&text);
    fputs(buf_text(&text), stdout);
    return CLI_OK;
}

static bool is_help(const char *word)
{
    return strcmp(word, "--help") == 0 || strcmp(word, "-h") == 0 || strcmp(word, "help") == 0;
}

/* How many of argv's words the command's own words take; 0: it is another command. */
static int words_taken(const struct cli_command *k, int argc, char **argv)
{
    const char *space = strchr(k->words, ' ');
    size_t first = space ? (size_t)(space - k->words) : strlen(k->words);

    if (argc < 1 || strlen(argv[0]) != first || memcmp(argv[0], k->words, first) != 0)
        return 0;
    if (!space)
        return 1;
    return argc > 1 && strcmp(argv[1], space + 1) == 0 ? 2 : 0;
}

/* How the program ends: a plan is a success, and to ask for one of what changes nothing is a mistake. */
static int exit_of(const struct cli *c, const struct cli_command *k, int code)
{
    if (code == CLI_PLANNED)
        return CLI_OK;
    if (code == CLI_OK && c->dry)
        return cli_fail(CLI_USAGE,
                        "`klamm %s` changes nothing, so it does not support --dry-run or `klamm plan`",
                        k->words);
    return code;
}

static int run(const struct cli_command *k, int argc, char **argv, bool dry)
{
    const struct cli_option *tables[] = { k->local == CLI_LOCAL ? k->options : cli_common_options,
                                          k->local == CLI_LOCAL ? NULL : k->options, NULL };
    struct args args;
    struct cli c = { .args = &args };
    struct why reason;
    int code;

    if (args_parse(argc, argv, tables, &args, &reason))
        return cli_fail(CLI_USAGE, "%s; run `klamm %s --help` to see the options", reason.text,
                        k->words);
    if (args_get(&args, "help"))
        return print_help(k, NULL);
    if (args.positional_n < k->least || args.positional_n > k->most)
        return cli_fail(CLI_USAGE, "usage: klamm %s %s; add --help for details", k->words,
                        k->arguments);
    if (!cli_set_output(&c, args_get(&args, "output")))
        return cli_fail(CLI_USAGE, "--output: '%s' must be table, json or yaml", args_get(&args, "output"));
    c.dry = dry || args_get(&args, "dry-run");
    if (c.dry && k->local == CLI_LOCAL)
        return cli_fail(CLI_USAGE, "`klamm %s` does not support --dry-run or `klamm plan`", k->words);
    if (k->local != CLI_LOCAL && !cli_get_endpoint(&c))
        dev_set_client_defaults();
    code = k->local == CLI_CALLS ? cli_connect(&c) : CLI_OK;
    if (!code)
        code = k->run(&c);
    rest_client_free(c.client);
    mem_free(c.cluster_arn);
    return exit_of(&c, k, code);
}

int main(int argc, char **argv)
{
    bool dry = argc > 1 && strcmp(argv[1], "plan") == 0;
    const struct cli_command *k;

    argc -= dry;
    argv += dry;
    if (argc < 2)
        return cli_fail(CLI_USAGE, "no command specified; run `klamm --help` to list the commands");
    if (strcmp(argv[1], "--version") == 0)
        return version_print("klamm");
    if (is_help(argv[1]))
        return print_help(NULL, argc > 2 && help_is_noun(argv[2]) ? argv[2] : NULL);
    for (unsigned i = 0; (k = cli_command_at(i)); i++) {
        int taken = words_taken(k, argc - 1, argv + 1);

        if (taken)
            return run(k, argc - 1 - taken, argv + 1 + taken, dry);
    }
    if (argc > 2 && is_help(argv[2]) && help_is_noun(argv[1]))
        return print_help(NULL, argv[1]);
    if (argc == 2 && help_is_noun(argv[1]))
        return cli_fail(CLI_USAGE, "'%s' requires a subcommand; run `klamm %s --help` to list them",
                        argv[1], argv[1]);
    return cli_fail(CLI_USAGE, "unknown command '%s%s%s'; run `klamm --help` to list the commands", argv[1],
                    argc > 2 ? " " : "", argc > 2 ? argv[2] : "");
}
