/* klamm health, klamm figures */
#include "api/cli/health.h"

#include <stdio.h>

#include "api/cli/installation/control.h"
#include "api/cli/print.h"

/* All sentences in a member of its own. */
static void add_text(json_t *cluster)
{
    OWNED_BUF text = { 0 };
    json_t *s;
    size_t i;

    json_array_foreach (json_object_get(cluster, "sentences"), i, s)
        buf_printf(&text, "%s%s", i ? " " : "", json_string_value(s));
    json_object_set_new(cluster, "text", json_string(buf_text(&text)));
}

json_t *cli_health_text(struct cli *c, const char *arn)
{
    OWNED_MEM char *target = rest_query("/klamm/v1/health", "clusterArn", arn);
    struct rest_refusal refusal;
    json_t *answer = NULL, *cluster, *text;

    if (rest_client_call(c->client, "GET", target, NULL, &answer, &refusal))
        return json_string("unknown (run `klamm health` for the reason)");
    cluster = json_array_get(json_object_get(answer, "clusters"), 0);
    add_text(cluster);
    text = json_sprintf("%s: %s", cli_text(cluster, "severity"), cli_text(cluster, "text"));
    json_decref(answer);
    return text;
}

static int health(struct cli *c)
{
    static const struct table_column columns[] = { { "CLUSTER", "clusterName" }, { "HEALTH", "severity" },
                                                   { "", "text" }, { NULL, NULL } };
    OWNED_MEM char *arn = NULL;
    OWNED_MEM char *target = NULL;
    json_t *clusters, *cluster;
    size_t i;
    int code = c->args->positional_n ? cli_cluster_arn(c, c->args->positional[0], &arn) : CLI_OK;

    if (code)
        return code;
    target = arn ? rest_query("/klamm/v1/health", "clusterArn", arn) : mem_strdup("/klamm/v1/health");
    code = cli_call_pages(c, target, "clusters", &clusters);
    if (code)
        return code;
    json_array_foreach (clusters, i, cluster)
        if (!c->json)
            add_text(cluster);
    if (c->json)
        cli_print_json(clusters);
    else
        print_table(columns, clusters);
    if (!c->json && !arn)
        cli_print_control_summary(c);
    json_decref(clusters);
    return CLI_OK;
}

static const char *const members[] = { "time", "in", "out", "messages", "cpu", "memory", "behind" };

/* The newest sample by its members' names, as text. */
static void add_newest(json_t *broker)
{
    const json_t *samples = json_object_get(broker, "samples"),
                 *s = json_array_get(samples, json_array_size(samples) - 1);

    if (json_is_true(json_object_get(broker, "stale")))
        return;
    for (size_t i = 1; s && i < ARRAY_LEN(members); i++) {
        double n = json_number_value(json_array_get(s, i)), mib = 1 << 20;
        OWNED_MEM char *text = i == 3 || i == 6 ? mem_printf("%.0f", n)
                               : i == 4         ? mem_printf("%.2f", n)
                                                : mem_printf("%.2f", n / mib);

        json_object_set_new(broker, members[i], json_string(text));
    }
}

static int figures(struct cli *c)
{
    static const struct table_column columns[] = {
        { "BROKER", "brokerId" },    { "IN MIB/S", "in" },   { "OUT MIB/S", "out" },
        { "MESSAGES/S", "messages" }, { "CPU CORES", "cpu" }, { "MEMORY MIB", "memory" },
        { "UNDER-REPLICATED", "behind" }, { NULL, NULL },
    };
    OWNED_MEM char *arn = NULL;
    OWNED_MEM char *target = NULL;
    json_t *answer = NULL, *broker;
    size_t i;
    int code = cli_cluster_arn(c, c->args->positional[0], &arn);

    if (code)
        return code;
    target = rest_path("/klamm/v1/clusters/%s/figures", arn);
    code = cli_call(c, "GET", target, NULL, &answer);
    if (!code && c->json) {
        cli_print_json(answer);
    } else if (!code) {
        json_array_foreach (json_object_get(answer, "brokers"), i, broker)
            add_newest(broker);
        print_table(columns, json_object_get(answer, "brokers"));
    }
    json_decref(answer);
    return code;
}

const struct cli_command cli_health_commands[] = {
    { "health", "[CLUSTER]", "summarize the health of one or all clusters", NULL, 0, 1, NULL, false, health },
    { "figures", "CLUSTER", "show broker metrics: throughput, CPU and memory",
      "The table shows the latest sample. Use -o json to get the samples of the last hour.",
      1, 1, NULL, false, figures },
    { NULL, NULL, NULL, NULL, 0, 0, NULL, false, NULL },
};
