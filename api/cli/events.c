/* klamm events */
#include <poll.h>
#include <stdio.h>

#include "api/cli/cli.h"
#include "common/clock.h"

enum { FOLLOW_MS = 200 };

const struct cli_option cli_event_options[] = {
    { "follow", NULL, "keep printing new events until interrupted; short form -f" },
    { "last", "N", "show only the last N events (default: all retained events)" },
    { NULL, NULL, NULL },
};

static void print_event(struct cli *c, const json_t *e)
{
    OWNED_MEM char *message = cli_copy_printable(cli_text(e, "message"));
    OWNED_MEM char *advice = cli_copy_printable(cli_text(e, "whatToDo"));

    if (c->json) {
        cli_print_line(e);
        return;
    }
    printf("%s  %-18s  %s\n", cli_text(e, "time"), cli_text(e, "type"), message);
    if (*advice)
        printf("%*s%s\n", 46, "", advice);
}

/* The newest `most` of them. `last` is the number of the newest there is. */
static void print_events(struct cli *c, const json_t *events, int64_t most, int64_t *last)
{
    size_t n = json_array_size(events);

    for (size_t i = 0; i < n; i++) {
        const json_t *e = json_array_get(events, i);

        if ((int64_t)(n - i) <= most)
            print_event(c, e);
        *last = json_integer_value(json_object_get(e, "number"));
    }
    fflush(stdout);
}

/* Page by page what is newer. klammd may start anew meanwhile: it is waited for. */
static int go_on(struct cli *c, const char *path, int64_t *last)
{
    for (;;) {
        OWNED_MEM char *target = mem_printf("%s?after=%lld", path, (long long)*last);
        struct rest_refusal refusal;
        json_auto_t *answer = NULL;
        err_t e = cli_send(c, "GET", target, NULL, &answer, &refusal);

        if (e && !cli_is_away(e))
            return cli_fail(cli_exit_of(e), "%s", refusal.why.text);
        if (!e)
            print_events(c, json_object_get(answer, "events"), INT64_MAX, last);
        if (e || !json_object_get(answer, "nextToken"))
            (void)poll(NULL, 0, FOLLOW_MS);
    }
}

int cli_show_events(struct cli *c, const char *path)
{
    int64_t most = INT64_MAX, last = 0;
    json_auto_t *all = NULL;
    int code;

    if (cli_read_number(c->args, "last", 0, 1000000, &most))
        return CLI_USAGE;
    code = cli_call_pages(c, path, "events", &all);
    print_events(c, all, most, &last);
    if (code || !args_get(c->args, "follow"))
        return code;
    return go_on(c, path, &last);
}

static int events(struct cli *c)
{
    int code = cli_resolve_cluster(c);

    return code ? code : cli_show_events(c, "/klamm/v1/clusters/{cluster}/events");
}

const struct cli_command cli_event_commands[] = {
    { "events", "CLUSTER", "show a cluster's events, oldest first",
      "The last 1,000 events are retained. To see the events of a recently deleted cluster, specify its ARN. "
      "With -o json or -o yaml, each event is printed on one line.",
      1, 1, cli_event_options, false, events },
    { NULL, NULL, NULL, NULL, 0, 0, NULL, false, NULL },
};
