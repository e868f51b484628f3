/* klamm topic list, create, describe, update, delete */
#include <stdio.h>

#include "api/cli/cli.h"
#include "api/cli/print.h"
#include "api/rest/configuration.h"
#include "api/rest/topic_spelling.h"

#define TOPICS "/v1/clusters/{cluster}/topics"
#define TOPIC TOPICS "/{2}"

static const struct cli_option list_options[] = {
    { "prefix", "TEXT", "only topics whose name starts with TEXT" },
    { NULL, NULL, NULL },
};

static const struct cli_option create_options[] = {
    { "partitions", "N", "number of partitions (default: 1)" },
    { "replicas", "N", "replication factor (default: 3)" },
    { "config", "NAME=VALUE", "set a topic configuration property; can be repeated" },
    { NULL, NULL, NULL },
};

static const struct cli_option update_options[] = {
    { "partitions", "N", "new total number of partitions; can only be increased" },
    { "replicas", "N", "new replication factor; cannot be combined with --partitions or --config" },
    { "rate-mib", "N", "with --replicas: copy at most N MiB/s per broker (default: as for a rebalance)" },
    { "config", "NAME=VALUE", "set a topic configuration property; can be repeated" },
    { NULL, NULL, NULL },
};

static int list(struct cli *c)
{
    static const struct table_column columns[] = {
        { "TOPIC", "topicName" },
        { "PARTITIONS", "partitionCount" },
        { "REPLICAS", "replicationFactor" },
        { "OUT OF SYNC", "outOfSyncReplicaCount" },
        { NULL, NULL },
    };
    OWNED_MEM char *target = rest_query(TOPICS, "topicNameFilter", args_get(c->args, "prefix"));

    return cli_list(c, target, "topics", columns);
}

int cli_add_topic_configs(struct cli *c, json_t *body)
{
    OWNED_BUF lines = { 0 };
    OWNED_MEM char *base64 = NULL;
    const char *one;

    for (unsigned i = 0; (one = args_nth(c->args, "config", i)); i++) {
        if (!strchr(one, '=') || *one == '=')
            return cli_fail(CLI_USAGE, "--config: '%s' must be NAME=VALUE", one);
        buf_printf(&lines, "%s\n", one);
    }
    if (!lines.n)
        return CLI_OK;
    base64 = configuration_base64(buf_text(&lines));
    json_object_set_new(body, "configs", json_string(base64));
    return CLI_OK;
}

/* Sends the body, and says what became of it. */
static int change(struct cli *c, const char *method, const char *target, const json_t *body, const char *done)
{
    return cli_show_line(c, method, target, body, "topic %s was %s\n", c->args->positional[1], done);
}

static int create(struct cli *c)
{
    int64_t partitions = 1, replicas = 3;
    json_auto_t *body = NULL;
    int code;

    if (cli_read_number(c->args, "partitions", 1, 1000000, &partitions) ||
        cli_read_number(c->args, "replicas", 1, 1000, &replicas))
        return CLI_USAGE;
    code = cli_resolve_cluster(c);
    if (code)
        return code;
    body = json_pack("{s:s, s:I, s:I}", "topicName", c->args->positional[1], "partitionCount",
                     (json_int_t)partitions, "replicationFactor", (json_int_t)replicas);
    code = cli_add_topic_configs(c, body);
    return code ? code : change(c, "POST", TOPICS, body, "created");
}

/* klamm's own call, for MSK has none. */
static int set_replicas(struct cli *c, int64_t replicas, int64_t rate)
{
    json_auto_t *body = json_pack("{s:I, s:o*}", "replicationFactor", (json_int_t)replicas, "rateMiB",
                                  rate ? json_integer(rate) : NULL);

    if (args_get(c->args, "partitions") || args_get(c->args, "config"))
        return cli_fail(CLI_USAGE,
                        "--replicas cannot be combined with --partitions or --config; run two separate "
                        "commands");
    return change(c, "PUT", "/klamm/v1/clusters/{cluster}/topics/{2}/replicas", body, "updated");
}

static int update(struct cli *c)
{
    int64_t partitions = 0, replicas = 0, rate = 0;
    json_auto_t *body = json_object();
    int code;

    if (cli_read_number(c->args, "partitions", 1, 1000000, &partitions) ||
        cli_read_number(c->args, "replicas", 1, 1000, &replicas) ||
        cli_read_number(c->args, "rate-mib", 1, 1 << 20, &rate))
        return CLI_USAGE;
    if (replicas)
        return set_replicas(c, replicas, rate);
    if (rate)
        return cli_fail(CLI_USAGE, "--rate-mib requires --replicas");
    code = cli_resolve_cluster(c);
    if (code)
        return code;
    if (partitions)
        json_object_set_new(body, "partitionCount", json_integer(partitions));
    code = cli_add_topic_configs(c, body);
    return code ? code : change(c, "PUT", TOPIC, body, "updated");
}

static int delete_topic(struct cli *c)
{
    return change(c, "DELETE", TOPIC, NULL, "deleted");
}

/* --- describe --- */

static void join(json_t *partition, const char *member)
{
    const json_t *nodes = json_object_get(partition, member);
    OWNED_BUF text = { 0 };

    for (size_t i = 0; i < json_array_size(nodes); i++)
        buf_printf(&text, "%s%lld", i ? "," : "",
                   (long long)json_integer_value(json_array_get(nodes, i)));
    json_object_set_new(partition, member, json_string(text.n ? buf_text(&text) : ""));
}

static bool has_control_character(const char *text)
{
    for (; *text; text++)
        if ((unsigned char)*text < ' ')
            return true;
    return false;
}

/* Prints NAME=VALUE lines. Kafka ignores control characters around a value, but a terminal does not, so
 * such a value is printed as a JSON string. */
static void print_configs(const json_t *topic)
{
    struct refusal refusal = { 0 };
    OWNED_MEM char *text = configuration_text(cli_text(topic, "configs"), &refusal);
    OWNED_ARENA a = { 0 };
    json_error_t error;
    json_t *spellings = text ? topic_spellings_parse(text, &error) : NULL, *spelling;
    const char *name;

    json_object_foreach (spellings, name, spelling) {
        const char *value = topic_spelling_text(json_string_value(spelling), &a);

        if (!value)
            value = json_string_value(spelling);
        printf("%s=%s\n", name, has_control_character(value) ? topic_spelling_quote(value, &a) : value);
    }
    json_decref(spellings);
}

static void print_topic(const json_t *topic, json_t *partitions)
{
    static const struct table_column columns[] = {
        { "PARTITION", "partition" },
        { "LEADER", "leader" },
        { "REPLICAS", "replicas" },
        { "ISR", "isr" },
        { NULL, NULL },
    };
    json_t *partition;
    size_t i;

    printf("%s partitions, replication factor %s\n", cli_text(topic, "partitionCount"),
           cli_text(topic, "replicationFactor"));
    print_configs(topic);
    json_array_foreach(partitions, i, partition)
    {
        join(partition, "replicas");
        join(partition, "isr");
    }
    print_table(columns, partitions);
}

static int describe(struct cli *c)
{
    json_auto_t *topic = NULL, *partitions = NULL;
    int code = cli_call(c, "GET", TOPIC, NULL, &topic);

    if (!code)
        code = cli_call_pages(c, TOPIC "/partitions", "partitions", &partitions);
    if (!code && c->json) {
        json_object_set(topic, "partitions", partitions);
        cli_print_json(topic);
    } else if (!code) {
        print_topic(topic, partitions);
    }
    return code;
}

const struct cli_command cli_topic_commands[] = {
    { "topic list", "CLUSTER", "list a cluster's topics", NULL, 1, 1, list_options, false, list },
    { "topic create", "CLUSTER TOPIC", "create a topic", NULL, 2, 2, create_options, false,
      create },
    { "topic describe", "CLUSTER TOPIC", "show a topic's configuration and partitions", NULL, 2, 2, NULL,
      false, describe },
    { "topic update", "CLUSTER TOPIC", "change a topic's partitions, replicas or configuration",
      NULL, 2, 2, update_options, false, update },
    { "topic delete", "CLUSTER TOPIC", "delete a topic and its records", NULL, 2, 2, NULL, false,
      delete_topic },
    { NULL, NULL, NULL, NULL, 0, 0, NULL, false, NULL },
};
