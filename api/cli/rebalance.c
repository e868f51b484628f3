/* klamm rebalance */
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>

#include "api/cli/cli.h"
#include "common/bar.h"
#include "common/clock.h"

#define PATH "/klamm/v1/clusters/{cluster}/rebalance"

enum { FOLLOW_MS = 100, AWAY_MS_MAX = 60000 };

static const struct cli_option rebalance_options[] = {
    { "drain", "ID", "move all replicas off this broker; can be repeated" },
    { "rate-mib", "N",
      "limit copying to N MiB/s into and out of each broker (default: 512 MiB/s minus the broker's current "
      "traffic, but at least 8 MiB/s)" },
    { "cancel", NULL, "cancel the rebalance and roll back the moves in progress" },
    { "status", NULL, "show the latest rebalance instead of starting one" },
    { "no-wait", NULL, "return immediately; use --status to check progress" },
    { "no-follow", NULL, "same as --no-wait" },
    { "timeout", "SECONDS", "maximum time to wait (default: no limit)" },
    { NULL, NULL, NULL },
};

static void print_ids(const json_t *ids)
{
    const json_t *id;
    size_t i;

    json_array_foreach ((json_t *)(uintptr_t)ids, i, id)
        printf("%s%lld", i ? "," : "", (long long)json_integer_value(id));
}

static void print_plan(const json_t *o)
{
    json_t *m;
    size_t i;

    json_array_foreach (json_object_get(o, "moves"), i, m) {
        printf("%s-%s: ", cli_text(m, "topic"), cli_text(m, "partition"));
        print_ids(json_object_get(m, "replicas"));
        printf(" -> ");
        print_ids(json_object_get(m, "wanted"));
        printf("  %s (%s bytes): %s\n", cli_text(m, "reason"), cli_text(m, "bytes"), cli_text(m, "text"));
    }
    json_array_foreach (json_object_get(o, "stuck"), i, m)
        printf("%s-%s stays on broker %s: %s\n", cli_text(m, "topic"), cli_text(m, "partition"),
               cli_text(m, "broker"), cli_text(m, "text"));
    json_array_foreach (json_object_get(o, "brokers"), i, m) {
        printf("broker %s (%s%s%s): ", cli_text(m, "id"), cli_text(m, "state"),
               *cli_text(m, "zone") ? ", zone " : "", cli_text(m, "zone"));
        printf("%s -> %s replicas, ", cli_text(m, "before.replicas"), cli_text(m, "after.replicas"));
        printf("%s -> %s leaders, ", cli_text(m, "before.leaders"), cli_text(m, "after.leaders"));
        printf("%s -> %s bytes\n", cli_text(m, "before.bytes"), cli_text(m, "after.bytes"));
    }
    printf("%s moves, %s bytes to copy\n", cli_text(o, "movesTotal"), cli_text(o, "bytesTotal"));
}

/* The plan when it comes, then how far it is: "[3/10] moving: ...". */
static void say(const struct cli *c, const json_t *o, struct bar *bar, bool *planned)
{
    json_int_t done = json_integer_value(json_object_get(o, "movesDone")),
               all = json_integer_value(json_object_get(o, "movesTotal"));
    OWNED_MEM char *count = all > 0 ? mem_printf("[%lld/%lld] ", (long long)done, (long long)all) : NULL;
    OWNED_MEM char *line =
        mem_printf("%s%s: %s", count ? count : "", cli_text(o, "state"), cli_text(o, "reason"));

    if (!*planned && json_object_get(o, "moves")) {
        *planned = true;
        bar_done(bar);
        if (!c->json)
            print_plan(o);
        fflush(stdout);
    }
    if (!json_is_true(json_object_get(o, "over")))
        bar_show(bar, (size_t)done, (size_t)all, line);
}

static int finish(const struct cli *c, const json_t *o)
{
    if (c->json)
        cli_print_json(o);
    else if (json_is_true(json_object_get(o, "dryRun")) && strcmp(cli_text(o, "state"), "done") == 0)
        printf("dry run: nothing was moved\n");
    else
        printf("%s: %s\n", cli_text(o, "state"), cli_text(o, "reason"));
    return strcmp(cli_text(o, "state"), "failed") == 0
               ? cli_fail(CLI_REFUSED, "the rebalance failed: %s", cli_text(o, "reason"))
               : CLI_OK;
}

/* Until it is over, `ret` being the caller's. klammd may start anew meanwhile: it is waited for. */
static int follow_until(struct cli *c, int64_t deadline, struct bar *bar, json_t **ret)
{
    bool planned = false;
    int64_t heard_ms = clock_mono_ms();

    for (;; (void)poll(NULL, 0, FOLLOW_MS)) {
        struct rest_refusal refusal;
        json_t *o = NULL;
        err_t e = cli_send(c, "GET", PATH, NULL, &o, &refusal);

        if (!e)
            heard_ms = clock_mono_ms();
        else if (!cli_is_away(e) || clock_mono_ms() - heard_ms > AWAY_MS_MAX) {
            bar_done(bar);
            return cli_fail(cli_exit_of(e), "%s", refusal.why.text);
        }
        if (!e)
            say(c, o, bar, &planned);
        if (!e && json_is_true(json_object_get(o, "over"))) {
            *ret = o;
            return CLI_OK;
        }
        if (!e)
            json_decref(o);
        if (clock_mono_ms() >= deadline)
            return CLI_TIMEOUT;
    }
}

static int follow(struct cli *c, int64_t seconds)
{
    int64_t deadline = seconds < 0 ? INT64_MAX : clock_mono_ms() + seconds * 1000;
    struct bar bar;
    json_auto_t *o = NULL;
    int code;

    bar_init(&bar);
    code = follow_until(c, deadline, &bar, &o);
    bar_done(&bar);
    if (code == CLI_TIMEOUT)
        return cli_fail(code, "the rebalance is still running after %lld s; run `klamm rebalance %s "
                              "--status` to keep waiting",
                        (long long)seconds, c->args->positional[0]);
    if (code)
        return code;
    return finish(c, o);
}

static int body_of(struct cli *c, bool dry, json_t **ret)
{
    json_auto_t *drain = json_array();
    int64_t rate = 0;
    const char *id;

    for (unsigned i = 0; (id = args_nth(c->args, "drain", i)); i++) {
        char *end;
        long long n = strtoll(id, &end, 10);

        if (!*id || *end || n < 0)
            return cli_fail(CLI_USAGE, "--drain: '%s' must be a broker ID", id);
        json_array_append_new(drain, json_integer(n));
    }
    if (cli_read_number(c->args, "rate-mib", 1, 1 << 20, &rate))
        return CLI_USAGE;
    *ret = json_pack("{s:b, s:O}", "dryRun", dry, "drainBrokerIds", drain);
    if (rate)
        json_object_set_new(*ret, "rateMiB", json_integer(rate));
    return CLI_OK;
}

static bool returns_at_once(const struct cli *c)
{
    return args_get(c->args, "no-wait") || args_get(c->args, "no-follow");
}

static int begin(struct cli *c, bool dry)
{
    bool status = args_get(c->args, "status") != NULL, cancel = args_get(c->args, "cancel") != NULL;
    json_auto_t *body = NULL, *answer = NULL;
    int code = status || cancel ? CLI_OK : body_of(c, dry, &body);

    if (code)
        return code;
    code = cli_call(c, status ? "GET" : cancel ? "DELETE" : "POST", PATH, body, &answer);
    if (!code && c->json && returns_at_once(c))
        cli_print_json(answer);
    return code;
}

static int rebalance(struct cli *c)
{
    bool planned = false;
    int64_t seconds = -1;
    int code;

    if (cli_read_number(c->args, "timeout", 0, 1000000, &seconds))
        return CLI_USAGE;
    code = cli_resolve_cluster(c);
    if (code)
        return code;
    if (c->dry && !args_get(c->args, "cancel") && !args_get(c->args, "status")) {
        c->dry = false; /* an agent makes the plan, move by move */
        rest_client_dry(c->client, false);
        planned = true;
    }
    code = begin(c, planned);
    return code || returns_at_once(c) ? code : follow(c, seconds);
}

const struct cli_command cli_rebalance_commands[] = {
    { "rebalance", "CLUSTER", "spread partitions across brokers, or drain brokers",
      "Spreads each partition's replicas across zones, then balances disk usage, traffic and leadership. "
      "Copying is throttled. The command prints each planned move with its reason, then shows progress. With "
      "--dry-run, it prints only the plan.\n"
      "Interrupting the command does not stop the rebalance; use --cancel to stop it.",
      1, 1, rebalance_options, false, rebalance },
    { NULL, NULL, NULL, NULL, 0, 0, NULL, false, NULL },
};
