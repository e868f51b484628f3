/* klamm replicator cutover */
#include <poll.h>
#include <stdio.h>

#include "api/cli/replicator/commands.h"
#include "api/cli/replicator/handover.h"
#include "api/cli/replicator/lookup.h"
#include "api/cli/replicator/problems.h"
#include "common/clock.h"
#include "common/json.h"

enum { QUIET_S_MAX = 3600, END_MS = 60000, REPEAT_MS = 5000, STUCK_MS = 20000 };

struct cutover {
    struct cli *cli;
    json_t *description, *request;
    char *path, *status_path;
    int64_t deadline_ms;
    json_int_t id;
    bool is_replaced;
    json_t *status; /* the latest fresh one that has this check, or NULL */
    char *phase, *message;
    int64_t printed_ms;
    int64_t moving_ms; /* when the check was last not stuck */
};

static volatile sig_atomic_t is_interrupted;

static void note_signal(int number)
{
    (void)number;
    is_interrupted = 1;
}

/* The first signal ends the check in an orderly way, and a second one ends the program. */
static void catch_signals(void)
{
    struct sigaction action = { .sa_handler = note_signal, .sa_flags = (int)SA_RESETHAND };

    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
    sigaction(SIGHUP, &action, NULL);
    (void)signal(SIGPIPE, SIG_IGN);
}

/* A new phase is printed at once. Messages contain changing numbers, so they are printed less often. */
static void report_progress(struct cutover *k, const char *phase, const char *message)
{
    OWNED_MEM char *line = mem_printf("%s%s%s", phase, *message ? ": " : "", message);
    bool is_same_phase = k->phase && strcmp(k->phase, phase) == 0;

    if (is_same_phase && (strcmp(k->message, line) == 0 || clock_mono_ms() - k->printed_ms < REPEAT_MS))
        return;
    mem_free(k->phase);
    mem_free(k->message);
    k->phase = mem_strdup(phase);
    k->message = cli_copy_printable(line);
    k->printed_ms = clock_mono_ms();
    fprintf(stderr, "%s\n", k->message);
}

/* Retries while klammd is unavailable. Returns CLI_TIMEOUT at the deadline or after a signal. */
static int call_patiently(struct cutover *k, const char *method, const char *path, const json_t *body,
                          json_t **ret)
{
    for (;; (void)poll(NULL, 0, REPLICATOR_POLL_MS)) {
        struct rest_refusal refusal;
        err_t e = cli_send(k->cli, method, path, body, ret, &refusal);

        if (!e)
            return CLI_OK;
        if (!lookup_can_retry(e))
            return cli_fail(cli_exit_of(e), "%s", refusal.why.text);
        report_progress(k, "waiting for klammd", refusal.why.text);
        if (is_interrupted || clock_mono_ms() >= k->deadline_ms)
            return CLI_TIMEOUT;
    }
}

static bool is_in_phase(const struct cutover *k, const char *phase)
{
    return strcmp(cli_text(k->status, "cutover.phase"), phase) == 0;
}

/* A stopped partition would otherwise look like a lag that needs more time. */
static void report_phase(struct cutover *k)
{
    const char *code = cli_text(json_array_get(json_object_get(k->status, "problems"), 0), "code");
    OWNED_BUF message = { 0 };

    buf_put_text(&message, cli_text(k->status, "cutover.message"));
    if (*code)
        buf_printf(&message, " The replicator reports %s; see `klamm replicator status %s`.", code,
                   cli_text(k->description, "replicatorName"));
    report_progress(k, cli_text(k->status, "cutover.phase"), buf_text(&message));
}

static int read_progress(struct cutover *k)
{
    json_auto_t *status = NULL;
    int code = call_patiently(k, "GET", k->status_path, NULL, &status);

    json_decref(k->status);
    k->status = NULL;
    if (code)
        return code;
    k->is_replaced = json_integer_value(json_object_get(status, "cutoverId")) != k->id;
    if (k->is_replaced)
        return cli_fail(CLI_REFUSED, "another request has ended or replaced this check");
    if (strcmp(cli_text(status, "replicatorState"), "DELETING") == 0)
        return cli_fail(CLI_NOT_FOUND, "the replicator is being deleted");
    if (!json_is_true(json_object_get(status, "fresh"))) {
        report_progress(k, "waiting for the replicator", "its node has not reported recently");
    } else if (json_integer_value(cli_at(status, "cutover.id")) != k->id) {
        report_progress(k, "waiting for the replicator", "it has not started the check yet");
    } else {
        k->status = json_incref(status);
        report_phase(k);
    }
    return CLI_OK;
}

/* Release 0.3.0 ignores every parameter but the quiet period, and its report lacks `full`. */
static int check_release(const struct cutover *k)
{
    if (cli_at(k->status, "cutover.full"))
        return CLI_OK;
    if (json_object_size(k->request) > (json_object_get(k->request, "quietSeconds") ? 1U : 0U))
        return cli_fail(CLI_REFUSED, "the replicator's process is too old for --topics, --groups, --full, "
                                     "--accept and --block-writes; upgrade its node");
    return cli_fail(CLI_OK, "warning: the replicator's process is of an older release, which compares only "
                            "the last records; upgrade its node for a complete check");
}

static int await_verdict(struct cutover *k)
{
    for (;; (void)poll(NULL, 0, REPLICATOR_POLL_MS)) {
        int code = read_progress(k);

        if (code || is_in_phase(k, "READY"))
            return code ? code : check_release(k);
        if (!k->moving_ms || !json_is_true(cli_at(k->status, "cutover.stuck")))
            k->moving_ms = clock_mono_ms();
        if (is_in_phase(k, "FAILED") || clock_mono_ms() - k->moving_ms >= STUCK_MS)
            return CLI_REFUSED;
        if (is_interrupted || clock_mono_ms() >= k->deadline_ms)
            return CLI_TIMEOUT;
    }
}

static void end_check(struct cutover *k)
{
    k->deadline_ms = clock_mono_ms() + END_MS;
    if (call_patiently(k, "DELETE", k->path, NULL, NULL))
        cli_fail(CLI_OK, "warning: the check was not ended; it does not affect copying, and the next "
                         "`klamm replicator cutover` replaces it");
}

/* In the form of GetBootstrapBrokers; NULL if the caller may not read it. */
static json_t *fetch_bootstrap(struct cli *c, const json_t *target)
{
    const char *arn = cli_text(target, "amazonMskCluster.mskClusterArn");

    if (!*arn)
        return json_pack("{s:s}", "bootstrapBrokerString",
                         cli_text(target, "apacheKafkaCluster.bootstrapBrokerString"));
    return cli_try_get(c, "/v1/clusters/%s/bootstrap-brokers", arn);
}

static void print_list(const char *label, const json_t *list)
{
    const json_t *item;
    size_t i;

    json_array_foreach (list, i, item) {
        OWNED_MEM char *text = cli_copy_printable(json_is_string(item) ? json_string_value(item) : "");

        printf("%s%s%s", i ? ", " : label, text, i + 1 == json_array_size(list) ? "\n" : "");
    }
}

static void print_selection(const struct cutover *k, const char *target)
{
    const json_t *groups = json_object_get(k->request, "groups");

    if (!groups && !json_object_get(k->request, "topics")) {
        printf("Clients can switch to %s now.\n", target);
        return;
    }
    printf("These clients can switch to %s now:\n", target);
    print_list("- the producers of ", cli_at(k->status, "cutover.topics"));
    print_list("- the consumer groups that match ", groups);
    if (!groups)
        printf("- the consumer groups that read these topics\n");
}

static void print_ready(const struct cutover *k, const json_t *target, const json_t *bootstrap)
{
    const json_t *flow = lookup_flow(k->description), *check = json_object_get(k->status, "cutover");
    OWNED_MEM char *name = lookup_side_name(target);

    print_selection(k, name);
    printf("Verified partitions: %s, consumer groups: %s, records compared: %s.\n\n",
           cli_text(check, "partitions"), cli_text(check, "groups"), cli_text(check, "recordsCompared"));
    if (!json_object_get(target, "amazonMskCluster")) {
        printf("Set bootstrap.servers to %s.\n", name);
    } else if (bootstrap) {
        printf("Set bootstrap.servers to the listener that the clients use:\n");
        cli_print_bootstrap(bootstrap);
    } else {
        printf("Set bootstrap.servers to an address from `klamm bootstrap %s`.\n", name);
    }
    printf("Consumers must set isolation.level=read_committed.\n");
    if (strcmp(cli_text(flow, "topicReplication.topicNameConfiguration.type"), "IDENTICAL") != 0)
        printf("The topics are named %s.TOPIC at the target.\n", cli_text(flow, "sourceKafkaClusterAlias"));
    if (json_is_false(cli_at(flow, "consumerGroupReplication.synchroniseConsumerGroupOffsets")))
        printf("Group offsets were not copied, because --sync-offsets is off.\n");
    if (strcmp(cli_text(flow, "topicReplication.startingPosition.type"), "EARLIEST") != 0)
        printf("Records older than the replicator were not copied, because it has --start latest.\n");
    if (json_get_bool(k->request, "blockWrites"))
        printf("The source's topics reject all writes, including those of a way back, until you run "
               "`klamm replicator unblock %s`.\n",
               cli_text(k->description, "replicatorName"));
}

static void print_obstacles(const json_t *status, const char *replicator)
{
    json_auto_t *copy = json_deep_copy(status);
    const json_t *item;
    size_t i;

    lookup_make_printable(copy);
    json_array_foreach (cli_at(copy, "cutover.warnings"), i, item)
        fprintf(stderr, "warning: %s\n", json_is_string(item) ? json_string_value(item) : "");
    json_array_foreach (cli_at(copy, "cutover.findings"), i, item)
        fprintf(stderr, "- %s\n", json_is_string(item) ? json_string_value(item) : "");
    json_array_foreach (json_object_get(copy, "problems"), i, item) {
        problem_print(stderr, item);
        problem_print_remedy(stderr, item, replicator);
    }
}

static int report_verdict(const struct cutover *k, int code)
{
    const json_t *target = lookup_side(k->description, REPLICATOR_TARGET);
    json_auto_t *bootstrap = code ? NULL : fetch_bootstrap(k->cli, target);
    json_auto_t *result = json_pack("{s:s, s:b, s:O*, s:O*}", "replicatorArn",
                                    cli_text(k->description, "replicatorArn"), "ready", !code, "cutover",
                                    json_object_get(k->status, "cutover"), "bootstrapBrokers", bootstrap);

    if (k->cli->json)
        cli_print_json(result);
    else if (!code)
        print_ready(k, target, bootstrap);
    print_obstacles(k->status, cli_text(k->description, "replicatorName"));
    if (!code)
        return CLI_OK;
    if (is_interrupted)
        return cli_fail(CLI_REFUSED, "interrupted; do not switch the clients");
    if (code == CLI_TIMEOUT)
        return cli_fail(code, "timed out; do not switch the clients");
    return cli_fail(code, "the cutover check failed; do not switch the clients");
}

static int run_check(struct cutover *k)
{
    json_auto_t *answer = NULL;
    int code;

    if (k->cli->dry)
        return cli_call(k->cli, "POST", k->path, k->request, NULL);
    catch_signals();
    code = call_patiently(k, "POST", k->path, k->request, &answer);
    if (code)
        return code == CLI_TIMEOUT ? report_verdict(k, code) : code;
    k->id = json_integer_value(json_object_get(answer, "id"));
    code = report_verdict(k, await_verdict(k));
    (void)fflush(stdout);
    if (k->is_replaced || code == CLI_NOT_FOUND)
        return code;
    end_check(k);
    if (code && json_get_bool(k->request, "blockWrites")) {
        fprintf(stderr, "Lifting the write blocks of this check.\n");
        (void)blocks_await_lifting(k->cli, k->description, k->deadline_ms);
    }
    return code;
}

static int build_request(const struct cli *c, json_t *request)
{
    static const char *const lists[] = { "topics", "groups", "accept" };
    int64_t quiet_s = 0;
    int code = cli_read_number(c->args, "quiet-period", 1, QUIET_S_MAX, &quiet_s);

    for (size_t i = 0; !code && i < ARRAY_LEN(lists); i++)
        code = cli_add_list(c, lists[i], request);
    if (quiet_s)
        json_object_set_new(request, "quietSeconds", json_integer(quiet_s));
    if (args_get(c->args, "full"))
        json_object_set_new(request, "full", json_true());
    if (args_get(c->args, "block-writes"))
        json_object_set_new(request, "blockWrites", json_true());
    return code;
}

int cli_replicator_cutover(struct cli *c)
{
    json_auto_t *request = json_object();
    struct cutover k = { .cli = c, .request = request, .deadline_ms = INT64_MAX };
    int code = build_request(c, request);

    if (!code && (args_get(c->args, "timeout") || !args_get(c->args, "full")))
        code = lookup_deadline(c, &k.deadline_ms);
    if (!code)
        code = lookup_description(c, &k.description);
    if (code)
        return code;
    k.path = lookup_route(k.description, "cutover");
    k.status_path = lookup_route(k.description, "status");
    code = run_check(&k);
    json_decref(k.description);
    json_decref(k.status);
    mem_free(k.path);
    mem_free(k.status_path);
    mem_free(k.phase);
    mem_free(k.message);
    return code;
}

static const struct cli_option cutover_options[] = {
    { "topics", "REGEX",
      "only these topics' producers switch, and by default their groups; can be repeated" },
    { "groups", "REGEX", "only these consumer groups switch; can be repeated; '' selects none" },
    { "full", NULL, "compare every record" },
    { "accept", "KIND",
      "only warn about foreign-records, missing-records, group-offsets or partitions; can be repeated" },
    { "block-writes", NULL, "first make the source's topics reject writes; undone unless the check passes" },
    { "quiet-period", "SECONDS", "how long the source must receive no records (default: 10)" },
    { "timeout", "SECONDS", "maximum time to wait (default: 3600, or no limit with --full)" },
    { NULL, NULL, NULL },
};

static const struct cli_option unblock_options[] = {
    { "topics", "REGEX", "only the topics whose whole name matches; can be repeated" },
    { "forget", NULL, "leave the blocks in place, and print the settings that would lift them" },
    { "timeout", "SECONDS", "maximum time to wait (default: 120)" },
    { NULL, NULL, NULL },
};

static const struct cli_option finish_options[] = {
    { "topics", "REGEX", "only the topics whose whole name at the source matches; can be repeated" },
    { "timeout", "SECONDS", "maximum time to wait (default: 120)" },
    { NULL, NULL, NULL },
};

const struct cli_command cli_cutover_commands[] = {
    { "replicator cutover", "REPLICATOR", "check that clients can switch to the target",
      "Stop the producers and consumers at the source first. The command waits until the source is quiet and "
      "the lag is zero, synchronizes the group offsets a last time, and verifies both clusters. It exits "
      "with 0 only if clients can switch. The replicator keeps running.",
      1, 1, cutover_options, CLI_CALLS, cli_replicator_cutover },
    { "replicator unblock", "REPLICATOR", "allow writes to the source's topics again",
      "Restores the settings that `klamm replicator cutover --block-writes` replaced. A replicator can be "
      "deleted only after its blocks are lifted or forgotten.",
      1, 1, unblock_options, CLI_CALLS, cli_replicator_unblock },
    { "replicator finish", "REPLICATOR", "give moved topics the source's timestamp settings",
      "Copying needs CreateTime and unlimited timestamp bounds at the target. Run this command after the "
      "cutover check, before the producers start there. It also lists the source's overrides that the target "
      "lacks. It is refused while records remain to be copied.",
      1, 1, finish_options, CLI_CALLS, cli_replicator_finish },
    { NULL, NULL, NULL, NULL, 0, 0, NULL, CLI_CALLS, NULL },
};
