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
    json_auto_t *answer = cli_try_get(c, "/klamm/v1/health?clusterArn=%s", arn);
    json_t *cluster = json_array_get(json_object_get(answer, "clusters"), 0);

    if (!answer)
        return json_string("unknown (run `klamm health` for the reason)");
    add_text(cluster);
    return json_sprintf("%s: %s", cli_text(cluster, "severity"), cli_text(cluster, "text"));
}

static int health(struct cli *c)
{
    static const struct table_column columns[] = { { "CLUSTER", "clusterName" }, { "HEALTH", "severity" },
                                                   { "", "text" }, { NULL, NULL } };
    const char *target = c->args->positional_n ? "/klamm/v1/health?clusterArn={cluster}" : "/klamm/v1/health";
    int code = cli_list_with(c, target, "clusters", columns, add_text);

    if (!code && !c->json && !c->args->positional_n)
        cli_print_control_summary(c);
    return code;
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

static void print_figures(const json_t *answer)
{
    static const struct table_column columns[] = {
        { "BROKER", "brokerId" },    { "IN MIB/S", "in" },   { "OUT MIB/S", "out" },
        { "MESSAGES/S", "messages" }, { "CPU CORES", "cpu" }, { "MEMORY MIB", "memory" },
        { "UNDER-REPLICATED", "behind" }, { NULL, NULL },
    };
    const json_t *brokers = json_object_get(answer, "brokers");

    for (size_t i = 0; i < json_array_size(brokers); i++)
        add_newest(json_array_get(brokers, i));
    print_table(columns, brokers);
}

static int figures(struct cli *c)
{
    return cli_show(c, "GET", "/klamm/v1/clusters/{cluster}/figures", NULL, print_figures);
}

const struct cli_command cli_health_commands[] = {
    { "health", "[CLUSTER]", "summarize the health of one or all clusters", NULL, 0, 1, NULL, false, health },
    { "figures", "CLUSTER", "show broker metrics: throughput, CPU and memory",
      "The table shows the latest sample. Use -o json to get the samples of the last hour.",
      1, 1, NULL, false, figures },
    { NULL, NULL, NULL, NULL, 0, 0, NULL, false, NULL },
};
