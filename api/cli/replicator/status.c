/* klamm replicator status */
#include <stdio.h>

#include "api/cli/print.h"
#include "api/cli/replicator/commands.h"
#include "api/cli/replicator/handover.h"
#include "api/cli/replicator/lookup.h"
#include "api/cli/replicator/problems.h"

static json_t *summarize_side(const json_t *side, const json_t *status)
{
    OWNED_MEM char *name = lookup_side_name(side);
    const json_t *reachable = json_object_get(status, "reachable");
    OWNED_BUF text = { 0 };

    buf_printf(&text, "%s: %s", name,
               json_is_true(reachable)    ? "reachable"
               : json_is_false(reachable) ? "NOT REACHABLE"
                                          : "unknown");
    if (*cli_text(status, "clusterId"))
        buf_printf(&text, ", cluster ID %s", cli_text(status, "clusterId"));
    if (json_integer_value(json_object_get(status, "authErrors")))
        buf_printf(&text, ", %s failed logins", cli_text(status, "authErrors"));
    if (json_integer_value(json_object_get(status, "throttleMs")))
        buf_printf(&text, ", throttled for %s ms", cli_text(status, "throttleMs"));
    return json_string(buf_text(&text));
}

static json_t *format_metric(const json_t *metrics, const char *member, const char *unit, const char *absent)
{
    const char *value = cli_text(metrics, member);

    return *value ? json_sprintf("%s%s", value, unit) : json_string(absent);
}

static void add_metrics(json_t *view, const json_t *status)
{
    const json_t *totals = json_object_get(status, "totals"), *groups = json_object_get(status, "groups");
    json_int_t synced_ms = json_integer_value(json_object_get(groups, "syncedAtMs"));
    json_int_t age_ms = json_integer_value(json_object_get(status, "atMs")) - synced_ms;

    json_object_set_new(view, "lag", format_metric(totals, "messageLag", " offsets", "unknown"));
    json_object_set_new(view, "latency",
                        format_metric(totals, "latencyMs", " ms", "nothing was copied in the last minute"));
    if (totals)
        json_object_set_new(view, "copied",
                            json_sprintf("%s records, %s bytes since the process started",
                                         cli_text(totals, "records"), cli_text(totals, "bytes")));
    if (synced_ms)
        json_object_set_new(view, "groups",
                            json_sprintf("%s, synchronized %lld s ago", cli_text(groups, "count"),
                                         age_ms > 0 ? (long long)age_ms / 1000 : 0));
    else
        json_object_set_new(view, "groups", json_string("not synchronized"));
    if (json_object_get(status, "cutover"))
        json_object_set_new(view, "cutover",
                            json_sprintf("%s: %s", cli_text(status, "cutover.phase"),
                                         cli_text(status, "cutover.message")));
}

static void print_summary(const json_t *description, const json_t *status, bool is_fresh)
{
    static const struct table_column fields[] = {
        { "name", "replicatorName" }, { "state", "replicatorState" }, { "node", "node" },
        { "process", "process" },     { "source", "source" },         { "target", "target" },
        { "lag", "lag" },             { "latency", "latency" },       { "copied", "copied" },
        { "groups", "groups" },       { "cutover", "cutover" },       { NULL, NULL },
    };
    const json_t *current = is_fresh ? status : NULL;
    const char *reported = cli_text(status, "reportedAt");
    json_auto_t *view = json_deep_copy(description);

    json_object_set_new(view, "node", format_metric(status, "node", "", "none"));
    json_object_set_new(view, "source", summarize_side(lookup_side(description, REPLICATOR_SOURCE),
                                                       json_object_get(current, "source")));
    json_object_set_new(view, "target", summarize_side(lookup_side(description, REPLICATOR_TARGET),
                                                       json_object_get(current, "target")));
    if (is_fresh) {
        json_object_set(view, "process", json_object_get(status, "state"));
        add_metrics(view, status);
    } else {
        json_object_set_new(view, "process",
                            json_sprintf("unknown: no report%s%s", *reported ? " since " : "", reported));
        json_object_set_new(view, "lag", json_string("unknown"));
    }
    print_fields(fields, view);
}

static void print_topics(json_t *topics)
{
    static const struct table_column columns[] = {
        { "TOPIC", "name" },         { "AT THE TARGET", "targetName" }, { "PARTITIONS", "partitions" },
        { "LAG", "lag" },            { "LATENCY MS", "latency" },       { "RECORDS", "records" },
        { NULL, NULL },
    };
    json_t *topic;
    size_t i;

    if (!json_array_size(topics)) {
        printf("\nNo topic is being copied.\n");
        return;
    }
    json_array_foreach (topics, i, topic) {
        json_object_set_new(topic, "lag", format_metric(topic, "messageLag", "", "unknown"));
        json_object_set_new(topic, "latency", format_metric(topic, "latencyMs", "", "-"));
    }
    putchar('\n');
    print_table(columns, topics);
}

/* stateInfo can hold a problem that only klammd knows, such as an unreadable secret or a lost node. */
static void print_problems(const json_t *description, const json_t *status)
{
    const json_t *listed = json_object_get(status, "problems"), *problem;
    json_t *info = json_object_get(description, "stateInfo");
    json_auto_t *problems = listed ? json_deep_copy(listed) : json_array();
    json_int_t more = json_integer_value(json_object_get(status, "problemCount"));
    bool is_listed = !*cli_text(info, "code");
    size_t i;

    more -= (json_int_t)json_array_size(listed);
    json_array_foreach (problems, i, problem)
        is_listed = is_listed || strcmp(cli_text(problem, "code"), cli_text(info, "code")) == 0;
    if (!is_listed)
        json_array_insert(problems, 0, info);
    if (status && !json_array_size(problems))
        printf("\nNo problems.\n");
    json_array_foreach (problems, i, problem) {
        putchar('\n');
        problem_print(stdout, problem);
        problem_print_remedy(stdout, problem, cli_text(description, "replicatorName"));
    }
    if (more > 0)
        printf("\n%lld more problems are not shown.\n", (long long)more);
}

int cli_replicator_status(struct cli *c)
{
    json_auto_t *description = NULL;
    json_auto_t *status = NULL;
    OWNED_MEM char *target = NULL;
    bool is_fresh;
    int code = lookup_description(c, &description);

    if (code)
        return code;
    target = lookup_route(description, "status");
    code = cli_call(c, "GET", target, NULL, &status);
    if (code)
        return code;
    if (c->json) {
        cli_print_json(status);
        return CLI_OK;
    }
    lookup_make_printable(description);
    lookup_make_printable(status);
    is_fresh = json_is_true(json_object_get(status, "fresh"));
    print_summary(description, status, is_fresh);
    if (is_fresh)
        print_topics(json_object_get(status, "topics"));
    blocks_print(stdout, status, cli_text(description, "replicatorName"));
    print_problems(description, is_fresh ? status : NULL);
    return CLI_OK;
}
