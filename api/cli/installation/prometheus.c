/* klamm metrics: the tokens with which Prometheus scrapes klammd, and the addresses of the exporters. */
#include <stdio.h>
#include <string.h>

#include "api/cli/cli.h"
#include "api/cli/print.h"

#define TOKENS "/klamm/v1/metrics-tokens"

static int add_token(struct cli *c)
{
    json_auto_t *body = json_pack("{s:s}", "name", c->args->positional[0]);

    return body ? cli_show_member(c, "POST", TOKENS, body, "token")
                : cli_fail(CLI_USAGE, "the token's name is not valid UTF-8");
}

static int list_tokens(struct cli *c)
{
    static const struct table_column columns[] = { { "NAME", "name" },
                                                   { "CREATED", "creationTime" },
                                                   { NULL, NULL } };

    return cli_list(c, TOKENS, "tokens", columns);
}

static int remove_token(struct cli *c)
{
    return cli_show_line(c, "DELETE", TOKENS "/{1}", NULL, "removed metrics token %s\n",
                         c->args->positional[0]);
}

static void add_rows(const json_t *node, json_t *rows)
{
    json_t *process;
    size_t i;

    json_array_foreach (json_object_get(node, "processes"), i, process) {
        json_t *row = json_pack("{s:O?, s:O?, s:O?, s:O?, s:O?, s:O?}", "clusterName",
                                json_object_get(process, "clusterName"), "kind",
                                json_object_get(process, "kind"), "id", json_object_get(process, "id"),
                                "node", json_object_get(node, "name"), "jmxExporter",
                                json_object_get(process, "jmxExporter"), "nodeExporter",
                                json_object_get(process, "nodeExporter"));

        json_array_append_new(rows, row);
    }
}

static int list_targets(struct cli *c)
{
    static const struct table_column columns[] = {
        { "CLUSTER", "clusterName" },       { "TYPE", "kind" }, { "ID", "id" }, { "NODE", "node" },
        { "KAFKA METRICS", "jmxExporter" }, { "MACHINE METRICS", "nodeExporter" }, { NULL, NULL },
    };
    json_auto_t *nodes = NULL, *rows = NULL;
    json_t *node;
    size_t i;
    int code = cli_call_pages(c, "/klamm/v1/nodes", "nodes", &nodes);

    if (code)
        return code;
    rows = json_array();
    json_array_foreach (nodes, i, node)
        add_rows(node, rows);
    if (c->json)
        cli_print_json(rows);
    else
        print_table(columns, rows);
    return CLI_OK;
}

const struct cli_command cli_prometheus_commands[] = {
    { "metrics add-token", "NAME", "create a token with which Prometheus scrapes klammd",
      "The token is printed once and does not expire. It permits reading klammd's metrics and the list of "
      "exporters, for all clusters, and nothing else.",
      1, 1, NULL, CLI_CALLS, add_token },
    { "metrics tokens", "", "list the names of the tokens", NULL, 0, 0, NULL, CLI_CALLS,
      list_tokens },
    { "metrics revoke", "NAME", "revoke a token", NULL, 1, 1, NULL, CLI_CALLS, remove_token },
    { "metrics targets", "", "list the exporters of all brokers and controllers",
      "An exporter that is disabled has no address. Enable exporters with `klamm cluster monitor`.", 0, 0,
      NULL, CLI_CALLS, list_targets },
    { NULL, NULL, NULL, NULL, 0, 0, NULL, CLI_CALLS, NULL },
};
