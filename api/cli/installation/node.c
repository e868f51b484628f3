/* klamm node list, token, remove */
#include <stdio.h>
#include <string.h>

#include "api/agent/task_kinds.h"
#include "api/cli/cli.h"
#include "api/cli/print.h"
#include "common/version.h"

static const struct cli_option remove_options[] = {
    { "data-is-lost", NULL, "confirm that the node's data is lost; its brokers restart with empty volumes on "
                            "other nodes and copy data from other replicas" },
    { NULL, NULL, NULL },
};

/* A process keeps its version until it restarts, so it can differ from the agent's. */
static void put_other_version(const json_t *node, const json_t *process, struct buf *ret)
{
    const char *version = cli_text(process, "version");

    if (*version && strcmp(version, cli_text(node, "version")) != 0)
        buf_printf(ret, " (version %s)", version);
}

/* "broker 1 of dev, controller 10001 of dev" in a member of its own. */
static void add_text(json_t *node)
{
    OWNED_BUF text = { 0 };
    json_t *p;
    size_t i;

    json_array_foreach (json_object_get(node, "processes"), i, p) {
        buf_printf(&text, "%s%s %s of %s", i ? ", " : "", cli_text(p, "kind"), cli_text(p, "id"),
                   cli_text(p, "clusterName"));
        put_other_version(node, p, &text);
    }
    task_kinds_each(kind) {
        OWNED_MEM char *name = mem_printf("%sName", kind->name);

        json_array_foreach (json_object_get(node, kind->plural), i, p) {
            buf_printf(&text, "%s%s %s", text.n ? ", " : "", kind->name, cli_text(p, name));
            put_other_version(node, p, &text);
        }
    }
    json_array_foreach (json_object_get(node, "unknownProcesses"), i, p) {
        const char *slash = strchr(cli_text(p, "id"), '/');

        buf_printf(&text, "%sunknown: %s of %s (%s)", text.n ? ", " : "",
                   slash ? slash + 1 : cli_text(p, "id"), cli_text(p, "cluster"), cli_text(p, "state"));
    }
    json_object_set_new(node, "text", json_string(buf_text(&text)));
}

/* "2 of 8" in a member of its own. */
static void add_use(json_t *node, const char *resource)
{
    OWNED_MEM char *taken = mem_printf("taken.%s", resource);
    OWNED_MEM char *has = mem_printf("capacity.%s", resource);
    const json_t *of = cli_at(node, has), *in = cli_at(node, taken);
    OWNED_MEM char *text =
        of && in ? mem_printf("%.6g of %.6g", json_number_value(in), json_number_value(of)) : mem_strdup("-");

    json_object_set_new(node, resource, json_string(text));
}

/* "CONNECTED,CORDONED": the administrative state is shown only if it says something more. */
static void add_admin_state(json_t *node)
{
    const char *state = cli_text(node, "state"), *admin = cli_text(node, "adminState");

    if (*admin && strcmp(admin, "IN_SERVICE") != 0 && strcmp(admin, state) != 0)
        json_object_set_new(node, "state", json_sprintf("%s,%s", state, admin));
}

static void complete_row(json_t *node)
{
    if (!json_object_get(node, "version") && !json_object_get(node, "removedTime"))
        json_object_set_new(node, "version", json_string(VERSION_UNKNOWN)); /* klammd before 0.4.0 */
    add_text(node);
    add_admin_state(node);
    add_use(node, "vcpus");
    add_use(node, "memoryGiB");
    add_use(node, "storageGiB");
    add_use(node, "storageThroughputMiB");
}

static int list(struct cli *c)
{
    static const struct table_column columns[] = {
        { "NODE", "name" },           { "ZONE", "zone" },
        { "STATE", "state" },         { "VCPUS", "vcpus" },
        { "MEMORY GIB", "memoryGiB" }, { "STORAGE GIB", "storageGiB" },
        { "STORAGE MIB/S", "storageThroughputMiB" },
        { "VERSION", "version" },     { "PROCESSES", "text" },
        { NULL, NULL },
    };

    return cli_list_with(c, "/klamm/v1/nodes", "nodes", columns, complete_row);
}

/* The word alone: scripts hand it on. */
static int token(struct cli *c)
{
    return cli_show_member(c, "POST", "/klamm/v1/nodes/token", NULL, "token");
}

static int remove_node(struct cli *c)
{
    const char *target =
        args_get(c->args, "data-is-lost") ? "/klamm/v1/nodes/{1}?dataIsLost=true" : "/klamm/v1/nodes/{1}";

    return cli_show_line(c, "DELETE", target, NULL,
                         "node %s was removed; any brokers and controllers that it hosted will be recreated "
                         "on other nodes (check with `klamm cluster list`)\n",
                         c->args->positional[0]);
}

const struct cli_command cli_node_commands[] = {
    { "node list", "", "list nodes with their capacity, version and processes",
      "VERSION is the version of the node's agent. A process shows its own version if that differs.",
      0, 0, NULL, false, list },
    { "node token", "", "create a token that lets one machine join as a node",
      "The token works once and expires after one hour. Install the klamm-agent package on the new machine, "
      "then run:\n"
      "  klamm-agent join TOKEN --zone ZONE\n"
      "The token contains klammd's address and the fingerprint of its certificate authority. Keep it secret, "
      "like a password.",
      0, 0, NULL, false, token },
    { "node remove", "NODE", "remove a node that is empty or permanently lost",
      "To retire a working node without losing data, first run `klamm node drain`. For a lost node, use "
      "--data-is-lost; with --dry-run, the plan names the partitions that would be lost.\n"
      "A lost node's brokers are recreated on other nodes in the same zone, keep their IDs, and copy their "
      "data from other replicas. An Express partition without another replica recovers from the newest "
      "restore point. If the node returns, klammd rejects its agent, and the agent stops its "
      "processes. The data on its disks is not deleted.\n"
      "The command fails if the agent is connected and the node still hosts processes, or if the node hosts "
      "a cluster's only controller.",
      1, 1, remove_options, false, remove_node },
    { NULL, NULL, NULL, NULL, 0, 0, NULL, false, NULL },
};
