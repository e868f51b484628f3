#include "api/cli/replicator/lookup.h"

#include <poll.h>

#include "common/bar.h"
#include "common/clock.h"

int lookup_arn(struct cli *c, char **ret)
{
    const char *name = c->args->positional[0];
    OWNED_MEM char *target = rest_query(REPLICATORS_PATH, "replicatorNameFilter", name);
    json_auto_t *all = NULL;
    json_t *one;
    size_t i;
    int code;

    if (strncmp(name, "arn:", 4) == 0) {
        *ret = mem_strdup(name);
        return CLI_OK;
    }
    code = cli_call_pages(c, target, "replicators", &all);
    if (code)
        return code;
    json_array_foreach (all, i, one)
        if (strcmp(cli_text(one, "replicatorName"), name) == 0) {
            *ret = mem_strdup(cli_text(one, "replicatorArn"));
            return CLI_OK;
        }
    return cli_fail(CLI_NOT_FOUND,
                    "no replicator is named '%s'; run `klamm replicator list` to see all replicators", name);
}

int lookup_description(struct cli *c, json_t **ret)
{
    OWNED_MEM char *arn = NULL;
    OWNED_MEM char *target = NULL;
    int code = lookup_arn(c, &arn);

    if (code)
        return code;
    target = rest_path(REPLICATORS_PATH "/%s", arn);
    return cli_call(c, "GET", target, NULL, ret);
}

char *lookup_route(const json_t *description, const char *route)
{
    OWNED_MEM char *path = rest_path("/klamm/v1/replicators/%s", cli_text(description, "replicatorArn"));

    return mem_printf("%s/%s", path, route);
}

const json_t *lookup_flow(const json_t *description)
{
    const json_t *flows = json_object_get(description, "replicationInfoList");

    return json_array_get(flows ? flows : json_object_get(description, "replicationInfoSummaryList"), 0);
}

const json_t *lookup_side(const json_t *description, enum replicator_side side)
{
    const char *member = side == REPLICATOR_SOURCE ? "sourceKafkaClusterAlias" : "targetKafkaClusterAlias";
    const char *alias = cli_text(lookup_flow(description), member);
    const json_t *sides = json_object_get(description, "kafkaClusters"), *one;
    size_t i;

    if (!sides)
        sides = json_object_get(description, "kafkaClustersSummary");
    json_array_foreach (sides, i, one)
        if (strcmp(cli_text(one, "kafkaClusterAlias"), alias) == 0)
            return one;
    return NULL;
}

char *lookup_side_name(const json_t *side)
{
    const char *name = strchr(cli_text(side, "amazonMskCluster.mskClusterArn"), '/');

    if (name)
        return mem_strndup(name + 1, strcspn(name + 1, "/"));
    return cli_copy_printable(cli_text(side, "apacheKafkaCluster.bootstrapBrokerString"));
}

bool lookup_can_retry(err_t e)
{
    return cli_is_away(e) || e == ERR_IO; /* a load balancer answers 502 while it has no klammd */
}

int lookup_deadline(const struct cli *c, int64_t *ret)
{
    int64_t seconds = REPLICATOR_TIMEOUT_S;
    int code = cli_read_number(c->args, "timeout", 0, 1000000, &seconds);

    *ret = clock_mono_ms() + seconds * 1000;
    return code;
}

static void show_state(struct bar *bar, const json_t *description)
{
    OWNED_MEM char *message = cli_copy_printable(cli_text(description, "stateInfo.message"));
    OWNED_MEM char *line =
        mem_printf("%s%s%s", cli_text(description, "replicatorState"), *message ? ": " : "", message);

    bar_show(bar, 0, 0, line);
}

int lookup_wait(struct cli *c, const char *arn, const char *state, int64_t deadline_ms, json_t **ret)
{
    OWNED_MEM char *target = rest_path(REPLICATORS_PATH "/%s", arn);
    struct rest_refusal refusal;
    struct bar bar;

    for (bar_init(&bar);; (void)poll(NULL, 0, REPLICATOR_POLL_MS)) {
        json_auto_t *description = NULL;
        err_t e = cli_send(c, "GET", target, NULL, &description, &refusal);

        if (e ? !lookup_can_retry(e) : strcmp(cli_text(description, "replicatorState"), state) != 0) {
            bar_done(&bar);
            *ret = json_incref(description);
            return !e || e == ERR_NOT_FOUND ? cli_exit_of(e)
                                            : cli_fail(cli_exit_of(e), "%s", refusal.why.text);
        }
        if (!e)
            show_state(&bar, description);
        if (clock_mono_ms() < deadline_ms)
            continue;
        bar_done(&bar);
        if (e)
            return cli_fail(CLI_TIMEOUT, "timed out, and the replicator's state is unknown: %s",
                            refusal.why.text);
        return cli_fail(CLI_TIMEOUT, "timed out while the replicator is %s; see `klamm replicator status %s`",
                        state, c->args->positional[0]);
    }
}

void lookup_make_printable(json_t *document)
{
    const char *key;
    json_t *value;
    size_t i;

    if (json_is_string(document)) {
        OWNED_MEM char *text = cli_copy_printable(json_string_value(document));

        json_string_set(document, text);
    }
    json_object_foreach (document, key, value)
        lookup_make_printable(value);
    json_array_foreach (document, i, value)
        lookup_make_printable(value);
}
