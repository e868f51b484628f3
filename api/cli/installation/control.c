/* klamm control status, handover: replicated klammds. */
#include "api/cli/installation/control.h"

#include <stdio.h>
#include <time.h>

#include "api/cli/print.h"
#include "common/clock.h"
#include "common/json.h"
#include "common/version.h"

#define STATUS_PATH "/klamm/v1/control-plane"

enum { POLL_MS = 50, WAIT_MS = 30000 };

static bool is_replicated(const json_t *status)
{
    return strcmp(cli_text(status, "mode"), "REPLICATED") == 0;
}

static const char *describe_endpoint(const json_t *endpoint)
{
    if (!json_is_true(json_object_get(endpoint, "healthy")))
        return json_object_get(endpoint, "version") ? "UNHEALTHY" : "UNREACHABLE";
    return json_is_true(json_object_get(endpoint, "leader")) ? "LEADER" : "FOLLOWER";
}

static void print_status(const json_t *status)
{
    static const struct table_column members[] = {
        { "KLAMMD", "name" },
        { "STATE", "state" },
        { "ENDPOINT", "endpoint" },
        { "VERSION", "version" },
        { "BEHIND", "commitsBehind" },
        { "POSITION", "at" },
        { "", "reason" },
        { NULL, NULL },
    };
    static const struct table_column endpoints[] = {
        { "ETCD", "url" },      { "STATE", "state" }, { "VERSION", "version" },
        { "SIZE MIB", "size" }, { "", "problem" },    { NULL, NULL },
    };
    json_t *list = json_object_get(json_object_get(status, "etcd"), "endpoints"), *endpoint, *member;
    size_t i;

    if (!is_replicated(status)) {
        const char *version = cli_text(status, "version");

        printf("klammd runs alone (version %s). To add standbys, see `klammd etcd --help`.\n",
               *version ? version : VERSION_UNKNOWN);
        return;
    }
    json_array_foreach (list, i, endpoint) {
        const json_t *bytes = json_object_get(endpoint, "databaseBytes");

        json_object_set_new(endpoint, "state", json_string(describe_endpoint(endpoint)));
        if (bytes)
            json_object_set_new(endpoint, "size", json_sprintf("%.1f", json_number_value(bytes) / (1 << 20)));
    }
    json_array_foreach(json_object_get(status, "members"), i, member)
    {
        const json_t *p = json_object_get(member, "position");

        if (p)
            json_object_set_new(member, "at",
                                json_sprintf("%lld/%lld/%lld", (long long)json_get_int(p, "generation"),
                                             (long long)json_get_int(p, "term"),
                                             (long long)json_get_int(p, "commit")));
    }
    print_table(members, json_object_get(status, "members"));
    putchar('\n');
    print_table(endpoints, list);
    if (json_object_get(status, "reason"))
        printf("\n%s Only reads are possible.\n", cli_text(status, "reason"));
}

static int show_status(struct cli *c)
{
    return cli_show(c, "GET", STATUS_PATH, NULL, print_status);
}

static size_t count_matches(const json_t *list, const char *member, const json_t *value)
{
    size_t n = 0;

    for (size_t i = 0; i < json_array_size(list); i++)
        n += (size_t)json_equal(json_object_get(json_array_get(list, i), member), value);
    return n;
}

/* An older klammd lacks the operation, and the caller may lack the permission. */
void cli_print_control_summary(struct cli *c)
{
    json_auto_t *status = NULL, *standby = json_string("STANDBY");
    const json_t *members, *endpoints;
    struct rest_refusal ignored;

    if (cli_send(c, "GET", STATUS_PATH, NULL, &status, &ignored) || !is_replicated(status))
        return;
    members = json_object_get(status, "members");
    endpoints = json_object_get(json_object_get(status, "etcd"), "endpoints");
    if (json_object_get(status, "reason")) {
        printf("\nControl plane: only reads are possible. %s\n", cli_text(status, "reason"));
        return;
    }
    printf("\nControl plane: %s leads; %zu of %zu standbys are ready; %zu of %zu etcd members are healthy.\n",
           cli_text(status, "leader"), count_matches(members, "state", standby),
           json_array_size(members) ? json_array_size(members) - 1 : 0,
           count_matches(endpoints, "healthy", json_true()), json_array_size(endpoints));
}

/* The former leader restarts, so a call may fail meanwhile. */
static bool has_leader(struct cli *c, const char *name)
{
    json_auto_t *status = NULL;
    struct rest_refusal ignored;

    return !cli_send(c, "GET", STATUS_PATH, NULL, &status, &ignored) &&
           strcmp(cli_text(status, "leader"), name) == 0;
}

static int hand_over(struct cli *c)
{
    static const struct timespec pause = { 0, POLL_MS * 1000000L };
    json_auto_t *body = json_pack("{s:s*}", "to", c->args->positional_n ? c->args->positional[0] : NULL);
    json_auto_t *answer = NULL;
    int64_t deadline_ms = clock_mono_ms() + WAIT_MS;
    int code = body ? cli_call(c, "POST", STATUS_PATH "/handover", body, &answer)
                    : cli_fail(CLI_USAGE, "the name is not valid UTF-8");
    const char *to = json_string_value(json_object_get(answer, "to"));

    if (code || !to)
        return code;
    while (!has_leader(c, to)) {
        if (clock_mono_ms() >= deadline_ms)
            return cli_fail(CLI_TIMEOUT, "klammd %s has not taken over; see `klamm control status`", to);
        (void)nanosleep(&pause, NULL);
    }
    if (c->json)
        cli_print_json(answer);
    else
        printf("klammd %s is the leader\n", to);
    return CLI_OK;
}

const struct cli_command cli_control_commands[] = {
    { "control status", "", "show the leading klammd, its standbys and etcd", NULL, 0, 0, NULL, CLI_CALLS,
      show_status },
    { "control handover", "[NAME]", "make a standby klammd the leader",
      "Without a name, the most current standby takes over. Use this before you work on the leader's "
      "machine.",
      0, 1, NULL, CLI_CALLS, hand_over },
    { NULL, NULL, NULL, NULL, 0, 0, NULL, CLI_CALLS, NULL },
};
