/* klamm logs */
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "api/cli/cli.h"
#include "common/clock.h"

enum { FOLLOW_MS = 500, DEFAULT_LAST = 100, LAST_MAX = 100000, PAGE_EVENTS = 2000 };

#define FOLLOW_OPTION { "follow", NULL, "keep printing new lines until interrupted; short form -f" }
#define RANGE_OPTIONS                                                                                        \
    { "since", "TIME",                                                                                       \
      "start at an age such as 30s, 15m, 2h or 1d, or at a time such as 2026-12-24T18:00:00Z" },             \
    { "last", "N", "show only the last N lines (default: 100, or all lines with --since)" },                 \
    { "filter", "PATTERN", "CloudWatch Logs filter pattern, such as ERROR or '?WARN ?ERROR'" }

const struct cli_option cli_log_options[] = { FOLLOW_OPTION, RANGE_OPTIONS, { NULL, NULL, NULL } };

static const struct cli_option logs_options[] = {
    FOLLOW_OPTION,
    { "broker", "ID", "show only this broker; can be repeated" },
    { "controller", "ID", "show only this controller; can be repeated" },
    RANGE_OPTIONS,
    { NULL, NULL, NULL },
};

struct reader {
    struct cli *cli;
    char *target;       /* without the parameters for paging */
    char *follow_token; /* of the latest response */
    json_t *warnings;   /* of the latest response */
};

static void add_number(char **target, const char *name, int64_t value)
{
    OWNED_MEM char *text = mem_printf("%lld", (long long)value);

    rest_extend_query(target, name, text);
}

/* Returns -1 if the text is neither an age nor a time. */
static int64_t parse_since(const char *text, int64_t now_ms)
{
    static const char units[] = "smhd";
    static const int64_t unit_s[] = { 1, 60, 3600, 86400 };
    size_t digits = strspn(text, "0123456789");
    const char *unit = text[digits] ? strchr(units, text[digits]) : NULL, *end;
    struct tm tm = { 0 };
    int64_t ms, offset_s;

    if (digits > 0 && digits < 10 && unit && !text[digits + 1]) {
        ms = now_ms - strtoll(text, NULL, 10) * unit_s[unit - units] * 1000;
        return ms > 0 ? ms : 0;
    }
    end = strptime(text, "%Y-%m-%dT%H:%M:%S", &tm);
    ms = 0;
    if (end && *end == '.' && strspn(end + 1, "0123456789") == 3) {
        ms = strtol(end + 1, NULL, 10);
        end += 4;
    }
    end = end ? strptime(end, "%z", &tm) : NULL;
    offset_s = tm.tm_gmtoff;
    return end && !*end ? (timegm(&tm) - offset_s) * 1000 + ms : -1;
}

static int add_processes(const struct args *args, const char *kind, char **target)
{
    const char *id;

    for (unsigned i = 0; (id = args_nth(args, kind, i)); i++) {
        OWNED_MEM char *process = mem_printf("%s-%s", kind, id);

        if (!*id || id[strspn(id, "0123456789")])
            return cli_fail(CLI_USAGE, "--%s: '%s' must be a %s ID", kind, id, kind);
        rest_extend_query(target, "process", process);
    }
    return CLI_OK;
}

static int build_target(struct reader *r, const char *path, int (*find_arn)(struct cli *, char **))
{
    const struct args *args = r->cli->args;
    const char *since = args_get(args, "since");
    int64_t start_ms = since ? parse_since(since, clock_wall_ms()) : 0;
    OWNED_MEM char *arn = NULL;
    int code;

    if (start_ms < 0)
        return cli_fail(CLI_USAGE, "--since: '%s' must be an age such as 15m or a time such as "
                                   "2026-12-24T18:00:00Z", since);
    code = find_arn(r->cli, &arn);
    if (code)
        return code;
    r->target = rest_path(path, arn);
    if (since)
        add_number(&r->target, "startTime", start_ms);
    rest_extend_query(&r->target, "filterPattern", args_get(args, "filter"));
    code = add_processes(args, "broker", &r->target);
    return code ? code : add_processes(args, "controller", &r->target);
}

static char *build_page_target(const struct reader *r, const char *token, int64_t limit)
{
    char *target = mem_strdup(r->target);

    add_number(&target, "limit", limit < PAGE_EVENTS ? limit : PAGE_EVENTS);
    rest_extend_query(&target, "nextToken", token);
    return target;
}

static void print_events(const struct reader *r, const json_t *page)
{
    const json_t *events = json_object_get(page, "events");

    for (size_t i = 0; i < json_array_size(events); i++) {
        const json_t *e = json_array_get(events, i);

        if (r->cli->json)
            cli_print_line(e);
        else
            printf("%-15s %s\n", cli_text(e, "process"), cli_text(e, "message"));
    }
    (void)fflush(stdout);
}

/* Keeps the token, and prints the warnings that the previous response did not have. */
static void note_page(struct reader *r, const json_t *page)
{
    const json_t *warnings = json_object_get(page, "warnings");
    json_t *current = json_object();

    for (size_t i = 0; i < json_array_size(warnings); i++) {
        const char *text = json_string_value(json_array_get(warnings, i));

        if (text && !json_object_get(r->warnings, text))
            (void)cli_fail(CLI_OK, "warning: %s", text);
        json_object_set_new(current, text, json_true());
    }
    json_decref(r->warnings);
    r->warnings = current;
    mem_free(r->follow_token);
    r->follow_token = mem_strdup(cli_text(page, "followToken"));
}

/* Prints the last `last` events, or all of them if it is negative. */
static int print_stored(struct reader *r, int64_t last)
{
    int64_t left = last < 0 ? INT64_MAX : last;
    json_auto_t *pages = json_array(); /* newest first */
    OWNED_MEM char *token = NULL;
    int code;

    do {
        OWNED_MEM char *target = build_page_target(r, token, left ? left : 1);
        json_t *page = NULL;

        if (last < 0)
            rest_extend_query(&target, "startFromHead", "true");
        code = cli_call(r->cli, "GET", target, NULL, &page);
        if (code)
            break;
        note_page(r, page);
        mem_free(token);
        token = mem_strdup(cli_text(page, "nextToken"));
        left -= (int64_t)json_array_size(json_object_get(page, "events"));
        if (last < 0)
            print_events(r, page);
        else if (last > 0)
            json_array_append(pages, page);
        json_decref(page);
    } while (*token && left > 0);
    for (size_t i = json_array_size(pages); !code && i > 0; i--)
        print_events(r, json_array_get(pages, i - 1));
    return code;
}

/* Waits for klammd if it restarts. */
static int follow_logs(struct reader *r)
{
    bool was_unavailable = false;

    for (;;) {
        OWNED_MEM char *target = build_page_target(r, r->follow_token, PAGE_EVENTS);
        struct rest_refusal refusal;
        json_auto_t *page = NULL;
        err_t e = cli_send(r->cli, "GET", target, NULL, &page, &refusal);

        if (e && !cli_is_away(e))
            return cli_fail(cli_exit_of(e), "%s", refusal.why.text);
        if (e && !was_unavailable)
            (void)cli_fail(CLI_OK, "warning: retrying after this error: %s", refusal.why.text);
        was_unavailable = e != ERR_OK;
        if (!e) {
            note_page(r, page);
            print_events(r, page);
        }
        if (e || !json_object_get(page, "nextToken"))
            (void)poll(NULL, 0, FOLLOW_MS);
    }
}

int cli_show_logs(struct cli *c, const char *path, int (*find_arn)(struct cli *, char **))
{
    struct reader r = { .cli = c };
    int64_t last = args_get(c->args, "since") ? -1 : DEFAULT_LAST;
    int code;

    if (cli_read_number(c->args, "last", 0, LAST_MAX, &last))
        return CLI_USAGE;
    code = build_target(&r, path, find_arn);
    if (!code)
        code = print_stored(&r, last);
    if (!code && args_get(c->args, "follow"))
        code = follow_logs(&r);
    mem_free(r.target);
    mem_free(r.follow_token);
    json_decref(r.warnings);
    return code;
}

static int find_cluster_arn(struct cli *c, char **ret)
{
    return cli_cluster_arn(c, c->args->positional[0], ret);
}

static int show_logs(struct cli *c)
{
    return cli_show_logs(c, "/klamm/v1/clusters/%s/logs", find_cluster_arn);
}

const struct cli_command cli_log_commands[] = {
    { "logs", "CLUSTER", "show the logs of a cluster's brokers and controllers",
      "The cluster does not need a log group. Lines are kept for up to 15 days. With -o json or -o yaml, "
      "each "
      "log line is printed as one line.",
      1, 1, logs_options, false, show_logs },
    { NULL, NULL, NULL, NULL, 0, 0, NULL, false, NULL },
};
