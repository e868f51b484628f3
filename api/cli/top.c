/* klamm top */
#include <poll.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

#include "api/agent/top.h"
#include "api/cli/cli.h"
#include "api/cli/print.h"

#define PATH "/klamm/v1/clusters/{cluster}/top?limit=%lld"

enum {
    LIMIT_DEFAULT = 10,
    REFRESH_MS = 2500, /* half the interval at which brokers compute their rates */
    FIXED_LINES = 12,  /* of a screen: the heading, each table's titles and blank line, and some spare */
};

static const struct cli_option top_options[] = {
    { "limit", "N", "rows in each table, 1 to 100 (default: 10, or what fits the terminal)" },
    { "once", NULL, "print the tables once, even on a terminal" },
    { NULL, NULL, NULL },
};

static const struct table_column columns[TOP_TABLES][TOP_NAMES_MAX + TOP_NUMBERS_MAX + 1] = {
    [TOP_TOPICS] = { { "IN/S", "bytesInPerSecond" }, { "OUT/S", "bytesOutPerSecond" },
                     { "MESSAGES/S", "messagesInPerSecond" }, { "TOPIC", "topicName" } },
    [TOP_CLIENTS] = { { "IN/S", "bytesInPerSecond" }, { "OUT/S", "bytesOutPerSecond" },
                      { "REQUESTS/S", "requestsPerSecond" }, { "CLIENT ID", "clientId" },
                      { "PRINCIPAL", "principal" } },
    [TOP_PRINCIPALS] = { { "IN/S", "bytesInPerSecond" }, { "OUT/S", "bytesOutPerSecond" },
                         { "REQUESTS/S", "requestsPerSecond" }, { "PRINCIPAL", "principal" } },
    [TOP_GROUPS] = { { "MESSAGES/S", "messagesPerSecond" }, { "LAG", "lag" }, { "GROUP", "groupId" } },
};

static json_t *format_number(const char *member, const json_t *number)
{
    static const char *const units[] = { "B", "KiB", "MiB", "GiB", "TiB" };
    double n = json_number_value(number);
    size_t unit = 0;

    if (!number)
        return json_string("unknown");
    if (strncmp(member, "bytes", strlen("bytes")) != 0)
        return json_sprintf("%.*f", json_is_real(number) ? 1 : 0, n);
    for (; n >= 1024 && unit + 1 < ARRAY_LEN(units); unit++)
        n /= 1024;
    return json_sprintf("%.*f %s", unit ? 1 : 0, n, units[unit]);
}

static void print_rows(enum top_table_id id, json_t *rows)
{
    json_t *row;
    size_t i;

    json_array_foreach(rows, i, row)
        for (const char *const *member = top_tables[id].numbers; *member; member++)
            json_object_set_new(row, *member, format_number(*member, json_object_get(row, *member)));
    putchar('\n');
    if (json_array_size(rows))
        print_table(columns[id], rows);
    else
        printf("No active %s.\n", top_tables[id].member);
}

static void print_top(const json_t *answer)
{
    const json_t *brokers = json_object_get(answer, "brokers");
    json_t *broker;
    size_t i;

    json_array_foreach(json_object_get(answer, "missingBrokers"), i, broker)
        printf("Broker %s is not included: %s.\n", cli_text(broker, "brokerId"), cli_text(broker, "reason"));
    if (!json_array_size(brokers))
        return;
    printf("Reactor utilization:");
    json_array_foreach(brokers, i, broker)
        printf("%s broker %s: %.0f%%", i ? "," : "", cli_text(broker, "brokerId"),
               100 * json_number_value(json_object_get(broker, "utilization")));
    putchar('\n');
    for (int id = 0; id < TOP_TABLES; id++)
        print_rows((enum top_table_id)id, json_object_get(answer, top_tables[id].member));
}

static int64_t fit_terminal(void)
{
    struct winsize size;

    if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) || !size.ws_row)
        return LIMIT_DEFAULT;
    if (size.ws_row >= FIXED_LINES + TOP_TABLES * TOP_ROWS_MAX)
        return TOP_ROWS_MAX;
    return size.ws_row >= FIXED_LINES + TOP_TABLES ? (size.ws_row - FIXED_LINES) / TOP_TABLES : 1;
}

/* Runs until it is interrupted, and waits for a klammd that restarts. `limit` 0 fits the terminal. */
static int show_live(struct cli *c, int64_t limit)
{
    for (;;) {
        long long rows = limit ? limit : fit_terminal();
        OWNED_MEM char *target = mem_printf(PATH, rows);
        struct rest_refusal refusal;
        json_auto_t *answer = NULL;
        err_t e = cli_send(c, "GET", target, NULL, &answer, &refusal);
        time_t now = time(NULL);
        char clock[16] = "";
        struct tm local;

        if (e && !cli_is_away(e))
            return cli_fail(cli_exit_of(e), "%s", refusal.why.text);
        (void)strftime(clock, sizeof(clock), "%T", localtime_r(&now, &local));
        printf("\033[H\033[J%s at %s. Press Ctrl-C to quit.\n", c->args->positional[0], clock);
        if (e)
            printf("No data: %s\n", refusal.why.text);
        else
            print_top(answer);
        (void)fflush(stdout);
        (void)poll(NULL, 0, REFRESH_MS);
    }
}

static int show_top(struct cli *c)
{
    OWNED_MEM char *target = NULL;
    json_auto_t *answer = NULL;
    int64_t limit = 0;
    int code;

    if (cli_read_number(c->args, "limit", 1, TOP_ROWS_MAX, &limit))
        return CLI_USAGE;
    code = cli_resolve_cluster(c);
    if (code)
        return code;
    if (!c->json && !args_get(c->args, "once") && isatty(STDOUT_FILENO))
        return show_live(c, limit);
    target = mem_printf(PATH, (long long)(limit ? limit : LIMIT_DEFAULT));
    code = cli_call(c, "GET", target, NULL, &answer);
    if (code)
        return code;
    if (c->json)
        cli_print_json(answer);
    else
        print_top(answer);
    if (!json_array_size(json_object_get(answer, "brokers")))
        code = cli_fail(CLI_REFUSED, "no broker reported its rates");
    return code;
}

const struct cli_command cli_top_commands[] = {
    { "top", "CLUSTER", "show the busiest topics, clients and consumer groups",
      "Rates cover the last 5 seconds and are summed over the brokers. On a terminal, the tables are "
      "refreshed until you press Ctrl-C. Otherwise, and with -o json or -o yaml, they are printed once. "
      "Brokers that do not respond are listed, and are not part of the sums.",
      1, 1, top_options, false, show_top },
    { NULL, NULL, NULL, NULL, 0, 0, NULL, false, NULL },
};
