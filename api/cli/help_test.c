#include "tests/lib/test.h"

#include <string.h>

#include "api/cli/commands.h"
#include "api/cli/help.h"

static void assert_fits_terminal(const char *text)
{
    while (*text) {
        size_t length = strcspn(text, "\n");

        if (length > HELP_COLUMNS)
            fail_msg("line is too long: %.*s", (int)length, text);
        assert_int_equal(text[length], '\n');
        text += length + 1;
    }
}

static void overview_shows_each_command_on_one_line(void **state)
{
    const struct cli_command *command;
    OWNED_BUF text = { 0 };

    (void)state;
    help_format_overview(&text);
    assert_fits_terminal(buf_text(&text));
    for (unsigned i = 0; (command = cli_command_at(i)); i++) {
        OWNED_MEM char *line = mem_printf("\n  %-19s %s\n", command->words, command->summary);

        if (!strstr(buf_text(&text), line))
            fail_msg("the overview lacks the line:%s", line);
    }
}

static void noun_help_lists_only_that_noun(void **state)
{
    OWNED_BUF text = { 0 };

    (void)state;
    assert_true(help_is_noun("cluster"));
    assert_false(help_is_noun("clus"));
    assert_false(help_is_noun("nodes"));
    help_format_noun("cluster", &text);
    assert_fits_terminal(buf_text(&text));
    assert_non_null(strstr(buf_text(&text), "\n  cluster create NAME\n"));
    assert_non_null(strstr(buf_text(&text), "\n  cluster secure CLUSTER\n"));
    assert_null(strstr(buf_text(&text), "\n  bootstrap"));
}

static void command_help_fits_a_terminal(void **state)
{
    const struct cli_command *command;

    (void)state;
    for (unsigned i = 0; (command = cli_command_at(i)); i++) {
        OWNED_BUF text = { 0 };

        help_format_command(command, &text);
        assert_fits_terminal(buf_text(&text));
    }
}

static void wrapping_keeps_words_and_line_breaks(void **state)
{
    static const struct cli_option options[] = {
        { "size", "N", "one two three four five six seven eight nine ten eleven twelve" },
        { NULL, NULL, NULL },
    };
    const struct cli_command command = { .words = "demo",
                                         .arguments = "",
                                         .summary = "run a demo",
                                         .help = "For example:\n  klamm demo",
                                         .options = options,
                                         .local = CLI_LOCAL };
    OWNED_BUF text = { 0 };

    (void)state;
    help_format_command(&command, &text);
    assert_non_null(strstr(buf_text(&text),
                           "usage: klamm demo [OPTION...]\n\nRun a demo.\n\nFor example:\n  klamm demo\n\n"
                           "Options:\n"
                           "  --size N                 one two three four five six seven eight nine ten\n"
                           "                           eleven twelve\n\nExit codes:\n"));
}

TEST_MAIN(TEST(overview_shows_each_command_on_one_line), TEST(noun_help_lists_only_that_noun),
          TEST(command_help_fits_a_terminal), TEST(wrapping_keeps_words_and_line_breaks))
