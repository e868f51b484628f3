/* klamm node cordon, uncordon, maintenance, drain and events */
#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "api/cli/cli.h"
#include "api/cli/follow.h"
#include "api/cli/print.h"
#include "common/bar.h"
#include "common/clock.h"

enum { FOLLOW_MS = 100, AWAY_MS_MAX = 60000, TIMEOUT_S = 3600, TIMEOUT_S_MAX = 1000000 };

/* An operation that the command follows. */
struct watch {
    const char *node;
    const char *member;      /* of the node: "maintenance" or "drain" */
    const char *done, *total; /* its members that count progress */
    bool expects_cancel;
    int64_t timeout_s; /* negative: no limit */
};

static const struct cli_option maintenance_options[] = {
    { "accept-unavailable", "NAME",
      "with start: accept that the topic CLUSTER/TOPIC, the whole cluster CLUSTER, or klammd's etcd (@etcd) "
      "may be unavailable; can be repeated" },
    FOLLOW_OPTIONS,
    { NULL, NULL, NULL },
};

static const struct cli_option drain_options[] = {
    { "rate-mib", "N", "limit copying to N MiB/s into and out of each broker (default: as for a rebalance)" },
    { "cancel", NULL, "cancel the drain; brokers and controllers that have already moved stay there" },
    { "status", NULL, "show the latest drain instead of starting one" },
    { "no-wait", NULL, "return immediately; use --status to check progress" },
    { "timeout", "SECONDS", "maximum time to wait (default: no limit)" },
    { NULL, NULL, NULL },
};

static void print_node(const struct cli *c, const json_t *node, const char *member)
{
    const json_t *operation = member ? json_object_get(node, member) : NULL;

    if (c->json) {
        cli_print_json(node);
        return;
    }
    printf("node %s is %s\n", cli_text(node, "name"), cli_text(node, "adminState"));
    if (operation)
        printf("%s%s%s %s: %s\n", member, *cli_text(operation, "action") ? " " : "",
               cli_text(operation, "action"), cli_text(operation, "state"), cli_text(operation, "reason"));
}

static bool is_in_progress(const json_t *operation)
{
    const char *state = cli_text(operation, "state");

    return strcmp(state, "running") == 0 || strcmp(state, "cancelling") == 0;
}

static void show_progress(const struct watch *w, const json_t *operation, struct bar *bar)
{
    json_int_t done = json_integer_value(json_object_get(operation, w->done));
    json_int_t total = json_integer_value(json_object_get(operation, w->total));
    OWNED_MEM char *line =
        mem_printf("[%lld/%lld] %s", (long long)done, (long long)total, cli_text(operation, "reason"));

    bar_show(bar, (size_t)done, (size_t)total, line);
}

/* Replaces `*node` with newer descriptions until the operation has ended. klammd may restart meanwhile. */
static int await_end(struct cli *c, const struct watch *w, json_t **node, struct bar *bar)
{
    OWNED_MEM char *target = rest_path("/klamm/v1/nodes/%s", w->node);
    int64_t heard_ms = clock_mono_ms();
    int64_t deadline_ms = w->timeout_s < 0 ? INT64_MAX : heard_ms + w->timeout_s * 1000;

    while (is_in_progress(json_object_get(*node, w->member))) {
        struct rest_refusal refusal;
        json_t *newer = NULL;
        err_t e;

        show_progress(w, json_object_get(*node, w->member), bar);
        if (clock_mono_ms() >= deadline_ms)
            return CLI_TIMEOUT;
        (void)poll(NULL, 0, FOLLOW_MS);
        e = cli_send(c, "GET", target, NULL, &newer, &refusal);
        if (!e) {
            heard_ms = clock_mono_ms();
            json_decref(*node);
            *node = newer;
        } else if (!cli_is_away(e) || clock_mono_ms() - heard_ms > AWAY_MS_MAX) {
            bar_done(bar);
            return cli_fail(cli_exit_of(e), "%s", refusal.why.text);
        }
    }
    return CLI_OK;
}

/* A script reboots the machine when `start` succeeds, so another caller's `end` must not pass for success. */
static int check_outcome(const struct watch *w, const json_t *node, const char *action)
{
    const json_t *operation = json_object_get(node, w->member);
    const char *state = cli_text(operation, "state");

    if (strcmp(state, "failed") == 0)
        return cli_fail(CLI_REFUSED, "the %s failed: %s", w->member, cli_text(operation, "reason"));
    if ((strcmp(state, "cancelled") == 0 && !w->expects_cancel) ||
        strcmp(action, cli_text(operation, "action")) != 0)
        return cli_fail(CLI_REFUSED, "the %s was cancelled by another request", w->member);
    return CLI_OK;
}

/* Takes ownership of `body`. */
static int call_and_follow(struct cli *c, struct watch *w, const char *method, const char *path, json_t *body)
{
    OWNED_MEM char *target = rest_path(path, w->node);
    OWNED_MEM char *action = NULL;
    json_auto_t *node = NULL;
    struct bar bar;
    bool follows;
    int code;

    code = cli_read_number(c->args, "timeout", 0, TIMEOUT_S_MAX, &w->timeout_s);
    if (!code)
        code = cli_call(c, method, target, body, &node);
    json_decref(body);
    if (code)
        return code;
    follows = !args_get(c->args, "no-wait") && is_in_progress(json_object_get(node, w->member));
    action = mem_strdup(cli_text(json_object_get(node, w->member), "action"));
    if (strcmp(method, "DELETE") == 0 && strcmp(action, "end") == 0) /* rather than undoing a start */
        w->expects_cancel = false;
    bar_init(&bar);
    code = follows ? await_end(c, w, &node, &bar) : CLI_OK;
    bar_done(&bar);
    if (code == CLI_TIMEOUT)
        code = cli_fail(code, "the %s is still in progress after %lld s: %s", w->member,
                        (long long)w->timeout_s, cli_text(json_object_get(node, w->member), "reason"));
    if (!code)
        print_node(c, node, w->member);
    /* A status that was too late to follow the operation reports the same outcome. */
    if (!code && (follows || (strcmp(method, "GET") == 0 && !args_get(c->args, "no-wait"))))
        code = check_outcome(w, node, action);
    return code;
}

static int start_maintenance(struct cli *c, struct watch *w)
{
    json_t *accepted = json_array();
    const char *name;

    for (unsigned i = 0; (name = args_nth(c->args, "accept-unavailable", i)); i++)
        if (json_array_append_new(accepted, json_string(name))) {
            json_decref(accepted);
            return cli_fail(CLI_USAGE, "--accept-unavailable: the name must be valid UTF-8");
        }
    return call_and_follow(c, w, "POST", "/klamm/v1/nodes/%s/maintenance",
                           json_pack("{s:o}", "acceptUnavailable", accepted));
}

static int run_maintenance(struct cli *c)
{
    const char *action = c->args->positional[0];
    struct watch w = { c->args->positional[1], "maintenance", "processesDone", "processesTotal", true,
                       TIMEOUT_S };

    if (strcmp(action, "start") == 0) {
        w.expects_cancel = false;
        return start_maintenance(c, &w);
    }
    if (args_get(c->args, "accept-unavailable"))
        return cli_fail(CLI_USAGE, "--accept-unavailable applies only to `klamm node maintenance start`");
    if (strcmp(action, "end") == 0)
        return call_and_follow(c, &w, "DELETE", "/klamm/v1/nodes/%s/maintenance", NULL);
    if (strcmp(action, "cancel") == 0)
        return call_and_follow(c, &w, "POST", "/klamm/v1/nodes/%s/maintenance/cancel", NULL);
    if (strcmp(action, "status") == 0)
        return call_and_follow(c, &w, "GET", "/klamm/v1/nodes/%s", NULL);
    return cli_fail(CLI_USAGE, "'%s' must be start, end, cancel or status", action);
}

static int run_drain(struct cli *c)
{
    bool cancel = args_get(c->args, "cancel") != NULL, status = args_get(c->args, "status") != NULL;
    struct watch w = { c->args->positional[0], "drain", "movesDone", "movesTotal", cancel || status, -1 };
    int64_t rate = 0;

    if (cli_read_number(c->args, "rate-mib", 1, 1 << 20, &rate))
        return CLI_USAGE;
    if (cancel + status + (rate != 0) > 1)
        return cli_fail(CLI_USAGE, "use only one of --rate-mib, --cancel and --status");
    if (status)
        return call_and_follow(c, &w, "GET", "/klamm/v1/nodes/%s", NULL);
    if (cancel)
        return call_and_follow(c, &w, "DELETE", "/klamm/v1/nodes/%s/drain", NULL);
    return call_and_follow(c, &w, "POST", "/klamm/v1/nodes/%s/drain",
                           rate ? json_pack("{s:I}", "rateMiB", (json_int_t)rate) : json_object());
}

static int change_cordon(struct cli *c, const char *method)
{
    json_auto_t *node = NULL;
    int code = cli_call(c, method, "/klamm/v1/nodes/{1}/cordon", NULL, &node);

    if (!code)
        print_node(c, node, NULL);
    return code;
}

static int run_cordon(struct cli *c)
{
    return change_cordon(c, "PUT");
}

static int run_uncordon(struct cli *c)
{
    return change_cordon(c, "DELETE");
}

static int run_events(struct cli *c)
{
    static const struct table_column columns[] = {
        { "TIME", "time" }, { "TYPE", "type" }, { "MESSAGE", "message" }, { NULL, NULL }
    };

    return cli_list(c, "/klamm/v1/nodes/{1}/events", "events", columns);
}

const struct cli_command cli_node_operation_commands[] = {
    { "node cordon", "NODE", "place no new brokers or controllers on a node",
      "The node's brokers and controllers keep running.", 1, 1, NULL, CLI_CALLS, run_cordon },
    { "node uncordon", "NODE", "allow new brokers and controllers on a node again", NULL, 1, 1, NULL,
      CLI_CALLS, run_uncordon },
    { "node maintenance", "ACTION NODE", "start or end the maintenance of a node",
      "ACTION is one of:\n"
      "  start   move leaders away, then stop the brokers and controllers\n"
      "  end     start them, wait until they are in sync, move leaders back\n"
      "  cancel  undo a start in progress, or stop waiting for an end\n"
      "  status  show the latest start or end, and follow it if it is running\n"
      "A start is refused if a partition would fall below min.insync.replicas, or a metadata quorum or "
      "etcd would lose its majority. A node in maintenance may reboot or stay offline, and is never replaced "
      "automatically.\n"
      "Interrupting the command does not stop the operation.",
      2, 2, maintenance_options, CLI_CALLS, run_maintenance },
    { "node drain", "NODE", "move a node's brokers and controllers to other nodes",
      "Cordons the node, then moves each broker and controller with its data to another node in the same "
      "zone. Afterwards, `klamm node remove` needs no option.\n"
      "Interrupting the command does not stop the drain; use --cancel to stop it.",
      1, 1, drain_options, CLI_CALLS, run_drain },
    { "node events", "NODE", "show a node's cordon, maintenance and drain events", NULL, 1, 1, NULL,
      CLI_CALLS, run_events },
    { NULL, NULL, NULL, NULL, 0, 0, NULL, CLI_CALLS, NULL },
};
