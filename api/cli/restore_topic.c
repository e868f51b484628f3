/* klamm topic restore */
#include "api/cli/restore.h"

#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "api/cli/follow.h"
#include "api/rest/restore.h"
#include "common/clock.h"

#define CLUSTER "/klamm/v1/clusters/{cluster}"

enum {
    POLL_MS = 500,
    CONFIRM_MS = 5000, /* health and lagging brokers can be this outdated */
    EVENTS_MS = 15000, /* for events to travel from the brokers to klammd */
};

static const struct cli_option options[] = {
    { "at", "TIME", "use the newest restore point up to TIME, such as 2026-01-31T09:30:00Z" },
    { "point", "ID", "use this restore point (see `klamm cluster restorable CLUSTER --history`)" },
    { "partial", NULL, "if objects are missing or damaged, restore the records that can be read" },
    { "config", "NAME=VALUE", "replace a configuration property of the source topic; can be repeated" },
    FOLLOW_OPTIONS,
    { NULL, NULL, NULL },
};

/* A partition has no offsets until it has been filled. CLI_TIMEOUT: the cluster does not answer now. `id`
 * gets the topic's ID at first, and a topic with another ID counts as not found. */
static int count_restored(struct cli *c, int64_t partitions_n, struct buf *id, int64_t *ret)
{
    *ret = 0;
    for (int64_t first = 0; first < partitions_n;) {
        OWNED_MEM char *target = mem_printf(CLUSTER "/topics/{3}?firstPartition=%lld", (long long)first);
        struct rest_refusal refusal;
        json_auto_t *answer = NULL;
        err_t e = cli_send(c, "GET", target, NULL, &answer, &refusal);
        const json_t *partitions = json_object_get(answer, "partitions");
        size_t n = json_array_size(partitions);

        for (size_t i = 0; i < n; i++)
            *ret += json_is_integer(json_object_get(json_array_get(partitions, i), "endOffset"));
        if (!id->n)
            buf_put_text(id, cli_text(answer, "topicId"));
        if (*cli_text(answer, "topicId") && strcmp(buf_text(id), cli_text(answer, "topicId")) != 0)
            e = ERR_NOT_FOUND;
        if (e == ERR_NOT_FOUND)
            return CLI_NOT_FOUND;
        if (e && !cli_is_away(e))
            return cli_fail(cli_exit_of(e), "the restore continues, but cannot be followed: %s",
                            refusal.why.text);
        if (!n)
            return CLI_TIMEOUT;
        first += (int64_t)n;
    }
    return CLI_OK;
}

/* Whether a message of `klamm health` has "(TOPIC-N)" or "(such as TOPIC-N)". */
static bool names_topic(const char *message, const char *topic)
{
    const char *at = strchr(message, '(');

    if (!at)
        return false;
    at += strncmp(at, "(such as ", strlen("(such as ")) == 0 ? strlen("(such as ") : 1;
    if (strncmp(at, topic, strlen(topic)) != 0 || at[strlen(topic)] != '-')
        return false;
    at += strlen(topic) + 1;
    return at[strspn(at, "0123456789")] == ')';
}

/* Brokers keep retrying a partition that they cannot fill, and report the reason in the cluster's health. */
static void find_obstacle(struct cli *c, struct buf *ret)
{
    json_auto_t *health = cli_try_get(c, "/klamm/v1/health?clusterArn=%s", c->cluster_arn);
    const json_t *causes = json_object_get(json_array_get(json_object_get(health, "clusters"), 0), "causes");

    for (size_t i = 0; !ret->n && i < json_array_size(causes); i++) {
        const json_t *cause = json_array_get(causes, i);

        if (strcmp(cli_text(cause, "code"), "PartitionsRecovering") == 0 &&
            names_topic(cli_text(cause, "message"), c->args->positional[2]))
            buf_put_text(ret, cli_text(cause, "message"));
    }
}

/* A broker gives advice only if retrying cannot help. */
static bool needs_operator(const char *obstacle)
{
    return strstr(obstacle, "klamm.recovery.accept.loss") || strstr(obstacle, "delete the topic");
}

static void show_progress(struct bar *bar, int64_t restored_n, int64_t partitions_n, const char *obstacle)
{
    OWNED_MEM char *line = mem_printf("%lld of %lld partitions restored%s%s", (long long)restored_n,
                                      (long long)partitions_n, *obstacle ? "; " : "", obstacle);

    bar_show(bar, (size_t)restored_n, (size_t)partitions_n, line);
}

static int wait_for_topic(struct cli *c, int64_t partitions_n, int64_t deadline_ms)
{
    int64_t seen_ms = clock_mono_ms(), hopeful_ms = seen_ms, restored_n = 0;
    OWNED_BUF obstacle = { 0 };
    OWNED_BUF id = { 0 };
    struct bar bar;
    int code;

    bar_init(&bar);
    for (;; (void)poll(NULL, 0, POLL_MS)) {
        buf_clear(&obstacle);
        code = count_restored(c, partitions_n, &id, &restored_n);
        if (code != CLI_NOT_FOUND)
            seen_ms = clock_mono_ms();
        else if (clock_mono_ms() - seen_ms < (id.n ? CONFIRM_MS : REST_TIMEOUT_MS))
            code = CLI_TIMEOUT; /* a broker can lag behind the controller */
        if (!code && restored_n < partitions_n)
            find_obstacle(c,  &obstacle);
        if (!code)
            show_progress(&bar, restored_n, partitions_n, buf_text(&obstacle));
        if (!code && restored_n < partitions_n)
            code = CLI_TIMEOUT;
        if (!needs_operator(buf_text(&obstacle)))
            hopeful_ms = clock_mono_ms();
        if (code != CLI_TIMEOUT || clock_mono_ms() >= deadline_ms ||
            clock_mono_ms() - hopeful_ms > CONFIRM_MS)
            break;
    }
    bar_done(&bar);
    if (code == CLI_TIMEOUT && clock_mono_ms() - hopeful_ms > CONFIRM_MS)
        return cli_fail(CLI_REFUSED,
                        "the restore cannot finish: %s\nThe topic stays unavailable until the cause is "
                        "fixed. Otherwise, delete it, and restore it from another point or with --partial.",
                        buf_text(&obstacle));
    if (code == CLI_NOT_FOUND)
        return cli_fail(code, "the topic was deleted while it was being restored");
    if (code == CLI_TIMEOUT)
        return cli_fail(code, "the restore is still running; see `klamm health %s`, or delete the topic to "
                              "cancel it", c->args->positional[0]);
    return code;
}

/* Collects the messages of the topic's PARTITION_RESTORED events by partition. */
static void read_events(struct cli *c, int64_t *last, json_t *messages)
{
    OWNED_MEM char *target = mem_printf(CLUSTER "/events?after=%lld", (long long)*last);
    json_auto_t *events = NULL;

    (void)cli_call_pages(c, target, "events", &events);
    for (size_t i = 0; i < json_array_size(events); i++) {
        const json_t *e = json_array_get(events, i);
        OWNED_MEM char *partition = mem_printf("%lld", json_integer_value(json_object_get(e, "partition")));

        *last = json_integer_value(json_object_get(e, "number"));
        if (strcmp(cli_text(e, "topicName"), c->args->positional[2]) != 0)
            continue;
        if (strcmp(cli_text(e, "type"), "TOPIC_RESTORE_STARTED") == 0)
            json_object_clear(messages);
        /* After a change of leader, a second event does not repeat the offsets. */
        if (strcmp(cli_text(e, "type"), "PARTITION_RESTORED") == 0 && !json_object_get(messages, partition))
            json_object_set(messages, partition, json_object_get(e, "message"));
    }
}

/* klammd's check does not read tiered objects, so only the brokers know everything that was left out. */
static void report_unreadable(struct cli *c, json_t *answer)
{
    size_t partitions_n = (size_t)json_integer_value(json_object_get(answer, "partitionCount"));
    json_auto_t *messages = json_object(), *found = json_pack("{s:[]}", "warnings");
    json_t *message;
    json_t *warnings = json_object_get(found, "warnings");
    int64_t deadline_ms = clock_mono_ms() + EVENTS_MS, last = 0;
    const char *partition;

    for (;; (void)poll(NULL, 0, POLL_MS)) {
        read_events(c,  &last, messages);
        if (json_object_size(messages) >= partitions_n || clock_mono_ms() >= deadline_ms)
            break;
    }
    json_object_foreach (messages, partition, message)
        if (json_is_string(message) && strstr(json_string_value(message), "cannot be read"))
            json_array_append(warnings, message);
    if (json_object_size(messages) < partitions_n)
        json_array_append_new(warnings,
                              json_sprintf("For %zu partitions, it is unknown whether records were left out. "
                                           "See `klamm events` and the brokers' logs.",
                                           partitions_n - json_object_size(messages)));
    restore_print_warnings(found);
    json_array_extend(json_object_get(answer, "warnings"), warnings);
}

static int follow_restore(struct cli *c, json_t *answer, int64_t deadline_ms)
{
    bool waits = !args_get(c->args, "no-wait");
    int code = CLI_OK;

    restore_print_warnings(answer);
    if (waits) {
        code = wait_for_topic(c, json_integer_value(json_object_get(answer, "partitionCount")),
                              deadline_ms);
        json_object_set_new(answer, "status", json_string("ACTIVE"));
    }
    if (!code && waits && args_get(c->args, "partial"))
        report_unreadable(c, answer);
    if (!code && c->json)
        cli_print_json(answer);
    else if (!code)
        printf("topic %s %s restored from %s as of %s\n", c->args->positional[2], waits ? "was" : "is being",
               c->args->positional[1], cli_text(answer, "restorePointTime"));
    return code;
}

static int restore_topic(struct cli *c)
{
    json_auto_t *answer = NULL;
    json_auto_t *request = json_pack("{s:s, s:s, s:s*, s:b}", "sourceTopicName", c->args->positional[1],
                                "topicName", c->args->positional[2], "restorePointId",
                                args_get(c->args, "point"), "partial", args_get(c->args, "partial") != NULL);
    OWNED_BUF time = { 0 };
    int64_t at_ms;
    struct restore_wait wait;
    int code =
        request ? restore_begin_wait(c, &wait) : cli_fail(CLI_USAGE, "the arguments are not valid UTF-8");

    if (!code)
        code = restore_read_time(c, &at_ms, &time);
    if (!code && time.n)
        json_object_set_new(request, "time", json_string(buf_text(&time)));
    if (!code)
        code = cli_add_topic_configs(c, request);
    if (!code) {
        OWNED_MEM char *target = rest_query(CLUSTER "/topic-restores", RESTORE_CHECK_TOKEN, wait.token.text);

        do
            code = cli_call(c, "POST", target, request, &answer);
        while (restore_should_repeat(&wait, &code));
    }
    if (!code)
        code = follow_restore(c, answer, wait.deadline_ms);
    return code;
}

const struct cli_command cli_topic_restore_commands[] = {
    { "topic restore", "CLUSTER TOPIC NEW_NAME", "restore a topic of an Express cluster from a restore point",
      "Creates the topic NEW_NAME with the partitions, configuration and records that TOPIC had at a restore "
      "point of the same cluster, by default the newest one that has TOPIC. NEW_NAME can be TOPIC if that "
      "has been deleted. The cluster keeps running. Each partition refuses clients until it has been filled.",
      3, 3, options, CLI_CALLS, restore_topic },
    { NULL, NULL, NULL, NULL, 0, 0, NULL, CLI_CALLS, NULL },
};
