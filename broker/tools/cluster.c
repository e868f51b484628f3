#include <getopt.h>
#include <stdio.h>

#include "api/kafka/msg/api_versions.h"
#include "broker/tools/commands.h"
#include "broker/tools/connection.h"

typedef void (*print_fn)(struct tool_connection *c, const struct kf_metadata_response *m);

static void print_api(const struct kf_client *client, const struct kf_api *api,
                      const struct kf_api_versions_response *versions)
{
    printf("\t%s(%d): ", api->name, api->key);
    for (int32_t i = 0; i < versions->api_keys_n; i++) {
        const struct kf_api_versions_response_api_version *v = &versions->api_keys[i];

        if (v->api_key != api->key)
            continue;
        if (v->min_version != v->max_version)
            printf("%d to ", v->min_version);
        printf("%d [usable: %d]", v->max_version, kf_client_version(client, api->key));
        return;
    }
    printf("UNSUPPORTED");
}

/* As with Apache's tool, a broker that is unreachable at its advertised address does not fail the command. */
static void print_broker(struct tool_connection *c,
                         const struct kf_metadata_response_metadata_response_broker *b)
{
    enum { TIMEOUT_MS = 5000 };
    const char *host = arena_text(&c->arena, b->host), *separator = "(";
    OWNED(kf_client) client = NULL;
    const struct kf_api *api;
    struct why reason = { "" };

    printf("%s:%d (id: %d rack: %s isFenced: false) -> ", host, b->port, b->node_id,
           b->rack.p ? arena_text(&c->arena, b->rack) : "null");
    if (kf_client_new_secure(host, (uint16_t)b->port, c->security, TIMEOUT_MS, &client, &reason)) {
        printf("ERROR: %s\n", reason.text);
        return;
    }
    for (int at = 0; (api = kf_api_next(&at));) {
        if (!(api->listeners & KF_ON_BROKER))
            continue;
        puts(separator);
        print_api(client, api, kf_client_get_api_versions(client));
        separator = ",";
    }
    puts("\n)");
}

static void print_brokers(struct tool_connection *c, const struct kf_metadata_response *m)
{
    for (int32_t i = 0; i < m->brokers_n; i++)
        print_broker(c, &m->brokers[i]);
}

static void print_cluster_id(struct tool_connection *c, const struct kf_metadata_response *m)
{
    (void)c;
    printf("Cluster ID: %.*s\n", STR_ARG(m->cluster_id));
}

static int run_command(int argc, char **argv, print_fn print)
{
    static const struct option options[] = {
        { "bootstrap-server", required_argument, NULL, 'b' },
        { "command-config", required_argument, NULL, 'c' },
        { "config", required_argument, NULL, 'c' },
        { "help", no_argument, NULL, 'h' },
        { NULL, 0, NULL, 0 },
    };
    struct tool_connection c = { 0 };
    struct kf_metadata_request request = { 0 };
    const struct kf_metadata_response *m;
    struct why reason = { "" };
    int option;
    err_t e;

    while ((option = getopt_long(argc, argv, "b:c:h", options, NULL)) == 'b' || option == 'c')
        *(option == 'b' ? &c.servers : &c.config_path) = optarg;
    if (option != -1) {
        fprintf(option == 'h' ? stdout : stderr,
                "usage: klamm-broker %s --bootstrap-server HOST:PORT,... [--command-config FILE]\n", argv[0]);
        return option != 'h';
    }
    e = tool_connect(&c, &reason);
    if (!e)
        e = tool_call(&c, KF_API_METADATA, &request, &m, &reason);
    if (e)
        fprintf(stderr, "%s\n", reason.text);
    else
        print(&c, m);
    tool_disconnect(&c);
    return e ? 1 : 0;
}

int tool_run_api_versions(int argc, char **argv)
{
    return run_command(argc, argv, print_brokers);
}

int tool_run_cluster_id(int argc, char **argv)
{
    return run_command(argc, argv, print_cluster_id);
}
