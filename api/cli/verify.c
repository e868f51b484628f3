/* klamm cluster verify */
#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "api/cli/cli.h"
#include "api/cli/follow.h"
#include "api/cli/print.h"
#include "common/bar.h"
#include "common/clock.h"
#include "common/json.h"

#define PATH "/klamm/v1/clusters/{cluster}/verification"

enum { FOLLOW_MS = 200, AWAY_MS_MAX = 60000, LOG_STEPS = 20 };

static const struct cli_option verify_options[] = {
    { "status", NULL, "show the latest verification instead of starting one" },
    { "no-wait", NULL, "return immediately; use --status to check progress" },
    FOLLOW_WAIT_OPTION,
    { "timeout", "SECONDS", "maximum time to wait (default: no limit)" },
    { NULL, NULL, NULL },
};

static bool is_over(const json_t *verification)
{
    return json_is_true(json_object_get(verification, "over"));
}

static double to_mib(json_int_t bytes)
{
    return (double)bytes / (1 << 20);
}

/* Without a terminal each new text is a line, so it changes in steps there. */
static void show_progress(struct bar *bar, const json_t *o)
{
    json_int_t done = json_get_int(o, "bytesChecked"), total = json_get_int(o, "bytesTotal");
    json_int_t shown = bar->terminal || !total ? done : done * LOG_STEPS / total * total / LOG_STEPS;
    OWNED_MEM char *line = total ? mem_printf("checked %.1f of %.1f MiB. %s", to_mib(shown), to_mib(total),
                                              cli_text(o, "message"))
                                 : mem_strdup("starting the verification");

    bar_show(bar, (size_t)done, (size_t)total, line);
}

static void print_details(const json_t *broker)
{
    static const char *const counts[] = { "damagedReplicas",      "offlineReplicas",     "differingReplicas",
                                          "recoveringPartitions", "restoringPartitions", "lostObjects" };
    const json_t *problems = json_object_get(broker, "problems");
    json_int_t unlisted = -(json_int_t)json_array_size(problems);

    for (size_t i = 0; i < ARRAY_LEN(counts); i++)
        unlisted += json_get_int(broker, counts[i]);
    if (*cli_text(broker, "reason"))
        printf("broker %s: %s\n", cli_text(broker, "brokerId"), cli_text(broker, "reason"));
    for (size_t i = 0; i < json_array_size(problems); i++) {
        const json_t *p = json_array_get(problems, i);

        printf("broker %s: ", cli_text(broker, "brokerId"));
        if (*cli_text(p, "topic"))
            printf("%s-%s: ", cli_text(p, "topic"), cli_text(p, "partition"));
        printf("%s\n", cli_text(p, *cli_text(p, "reason") ? "reason" : "kind"));
    }
    if (unlisted > 0)
        printf("broker %s: and %lld more\n", cli_text(broker, "brokerId"), (long long)unlisted);
}

static void print_verification(const struct cli *c, const json_t *o)
{
    static const struct table_column columns[] = {
        { "BROKER", "brokerId" },         { "NODE", "node" },
        { "STATE", "state" },             { "MIB CHECKED", "mib" },
        { "REPAIRS", "repairs" },         { "DAMAGED", "damagedReplicas" },
        { "OFFLINE", "offlineReplicas" }, { "DIFFERENT", "differingReplicas" },
        { NULL, NULL },
    };
    json_t *brokers = json_object_get(o, "brokers"), *broker;
    size_t i;

    if (c->json) {
        cli_print_json(o);
        return;
    }
    json_array_foreach (brokers, i, broker)
        json_object_set_new(broker, "mib",
                            json_sprintf("%.1f", to_mib(json_get_int(broker, "bytesChecked"))));
    print_table(columns, brokers);
    json_array_foreach (brokers, i, broker)
        print_details(broker);
    if (args_get(c->args, "status") && is_over(o))
        printf("Ended at %s. ", cli_text(o, "endTime"));
    printf("%s\n", cli_text(o, "message"));
}

static int report_result(const struct cli *c, const json_t *o)
{
    const char *state = cli_text(o, "state");

    print_verification(c, o);
    (void)fflush(stdout);
    if (!is_over(o) || strcmp(state, "ok") == 0)
        return CLI_OK;
    return cli_fail(CLI_REFUSED, "%s; see `klamm doctor`",
                    strcmp(state, "problems") == 0 ? "the verification found problems"
                                                   : "the verification is incomplete");
}

/* Replaces `*verification` by newer answers until it is over. klammd may restart meanwhile. */
static int follow_verification(struct cli *c, int64_t seconds, json_t **verification)
{
    int64_t heard_ms = clock_mono_ms(), deadline = seconds < 0 ? INT64_MAX : heard_ms + seconds * 1000;
    struct rest_refusal refusal;
    struct bar bar;
    err_t e = ERR_OK;

    bar_init(&bar);
    while (!is_over(*verification) && clock_mono_ms() < deadline) {
        json_t *newer = NULL;

        show_progress(&bar, *verification);
        (void)poll(NULL, 0, FOLLOW_MS);
        e = cli_send(c, "GET", PATH, NULL, &newer, &refusal);
        if (e && (!cli_is_away(e) || clock_mono_ms() - heard_ms > AWAY_MS_MAX))
            break;
        if (e)
            continue;
        heard_ms = clock_mono_ms();
        json_decref(*verification);
        *verification = newer;
    }
    bar_done(&bar);
    if (e)
        return cli_fail(cli_exit_of(e), "%s", refusal.why.text);
    if (!is_over(*verification))
        return cli_fail(CLI_TIMEOUT, "the verification is still running after %lld s; run `klamm cluster "
                                     "verify %s --status` to keep waiting", (long long)seconds,
                        c->args->positional[0]);
    return CLI_OK;
}

static int verify_cluster(struct cli *c)
{
    json_auto_t *verification = NULL;
    int64_t seconds = -1;
    int code;

    if (cli_read_number(c->args, "timeout", 0, 1000000, &seconds))
        return CLI_USAGE;
    code = cli_call(c, args_get(c->args, "status") ? "GET" : "POST", PATH, NULL, &verification);
    if (!code && !args_get(c->args, "no-wait"))
        code = follow_verification(c, seconds, &verification);
    if (!code)
        code = report_result(c, verification);
    return code;
}

const struct cli_command cli_verify_commands[] = {
    { "cluster verify", "CLUSTER", "check and compare all replicas, and repair damage",
      "Every broker reads its segments from disk, verifies their checksums, compares them with another "
      "replica, and repairs what it can. The cluster keeps serving clients.\n"
      "The exit code is 0 only if every broker finished and no replica is damaged, offline or different from "
      "the others. A broker that is unreachable or restarts during the check is reported as unknown.\n"
      "Interrupting the command does not stop the verification.",
      1, 1, verify_options, CLI_CALLS, verify_cluster },
    { NULL, NULL, NULL, NULL, 0, 0, NULL, CLI_CALLS, NULL },
};
