#include "api/cli/help.h"

#include <ctype.h>
#include <string.h>

#include "api/cli/commands.h"

enum { NAME_WIDTH = 19, OPTION_WIDTH = 24 };

/* Appends `text` and a newline. The output is at column `indent`, and wrapped lines start there too.
 * Newlines in `text` are kept. */
static void put_wrapped(struct buf *out, int indent, const char *text)
{
    size_t width = (size_t)(HELP_COLUMNS - indent);

    while (*text) {
        size_t length = strcspn(text, "\n");
        const char *space = length > width ? memrchr(text, ' ', width + 1) : NULL;

        if (space)
            length = (size_t)(space - text);
        buf_printf(out, "%.*s\n", (int)length, text);
        text += length;
        if (*text && *++text)
            buf_printf(out, "%*s", indent, "");
    }
}

static void put_row(struct buf *out, int width, const char *name, const char *description)
{
    buf_printf(out, "  %-*s ", width, name);
    put_wrapped(out, width + 3, description);
}

static void put_options(struct buf *out, const char *title, const struct cli_option *options)
{
    if (!options || !options->name)
        return;
    buf_printf(out, "\n%s:\n", title);
    for (const struct cli_option *option = options; option->name; option++) {
        OWNED_MEM char *head = cli_option_head(option);

        put_row(out, OPTION_WIDTH, head, option->help);
    }
}

static void put_exit_codes(struct buf *out)
{
    buf_printf(out, "\nExit codes:\n");
    for (int code = 0; cli_exit_codes[code]; code++)
        buf_printf(out, "  %d  %s\n", code, cli_exit_codes[code]);
}

static bool starts_with_noun(const char *words, const char *noun)
{
    size_t length = strlen(noun);

    return strncmp(words, noun, length) == 0 && words[length] == ' ';
}

bool help_is_noun(const char *word)
{
    const struct cli_command *command;

    for (unsigned i = 0; (command = cli_command_at(i)); i++)
        if (starts_with_noun(command->words, word))
            return true;
    return false;
}

void help_format_overview(struct buf *out)
{
    buf_printf(out, "usage: klamm COMMAND [ARGUMENT...] [OPTION...]\n\n"
                    "Create and manage Kafka clusters on your own machines.\n\n"
                    "Examples:\n"
                    "  klamm dev                            try klamm on this machine\n"
                    "  klamm cluster create orders          create a cluster named orders\n"
                    "  klamm bootstrap orders               show its bootstrap brokers\n"
                    "  klamm topic create orders payments   create a topic in it\n"
                    "  klamm plan cluster delete orders     preview a change (same as --dry-run)\n"
                    "  klamm doctor                         find problems\n");
    for (const struct cli_section *section = cli_sections; section->title; section++) {
        buf_printf(out, "\n%s:\n", section->title);
        for (const char *const *name = section->commands; *name; name++)
            put_row(out, NAME_WIDTH, *name, cli_find_command(*name)->summary);
    }
    put_options(out, "Global options (for all commands except the local tools)", cli_common_options);
    put_exit_codes(out);
    buf_printf(out, "\nRun `klamm COMMAND --help` to see a command's arguments and options.\n");
}

static void put_synopsis(struct buf *out, const struct cli_command *command)
{
    buf_printf(out, "%s%s%s", command->words, *command->arguments ? " " : "", command->arguments);
}

void help_format_noun(const char *noun, struct buf *out)
{
    buf_printf(out, "usage: klamm %s COMMAND [ARGUMENT...] [OPTION...]\n\nCommands:\n", noun);
    for (const struct cli_section *section = cli_sections; section->title; section++)
        for (const char *const *name = section->commands; *name; name++) {
            const struct cli_command *command = cli_find_command(*name);

            if (!starts_with_noun(*name, noun))
                continue;
            buf_printf(out, "  ");
            put_synopsis(out, command);
            buf_printf(out, "\n      %s\n", command->summary);
        }
    buf_printf(out, "\nRun `klamm %s COMMAND --help` to see a command's options.\n", noun);
}

void help_format_command(const struct cli_command *command, struct buf *out)
{
    buf_printf(out, "usage: klamm ");
    put_synopsis(out, command);
    buf_printf(out, " [OPTION...]\n\n%c%s.\n", toupper((unsigned char)command->summary[0]),
               command->summary + 1);
    if (command->help) {
        buf_printf(out, "\n");
        put_wrapped(out, 0, command->help);
    }
    if (strstr(command->arguments, "CLUSTER"))
        buf_printf(out, "\nCLUSTER is a cluster name or ARN.\n");
    if (strstr(command->arguments, "REPLICATOR"))
        buf_printf(out, "\nREPLICATOR is a replicator name or ARN.\n");
    put_options(out, "Options", command->options);
    if (command->local != CLI_LOCAL)
        put_options(out, "Global options", cli_common_options);
    put_exit_codes(out);
}
