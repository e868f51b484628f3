#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>

#include "api/config/config_keys.h"
#include "api/kafka/errors.h"
#include "api/kafka/msg/create_partitions.h"
#include "api/kafka/msg/create_topics.h"
#include "api/kafka/msg/delete_topics.h"
#include "broker/tools/commands.h"
#include "broker/tools/describe.h"
#include "common/clock.h"
#include "common/regex/regex.h"

/* Scripts rely on the seconds that Apache's tool needs to start. In that time, the other brokers register
 * and the previous command takes effect. This tool waits for both instead, for at most this long. */
enum { SETTLE_MS = 5000 };

enum { LIST = 'L', CREATE = 'C', DESCRIBE = 'D', ALTER = 'A', DELETE = 'X', HELP = 'h' };

struct command {
    struct tool_connection connection;
    int action;
    const char *topic;
    int32_t partitions, replication_factor; /* -1 if not given */
    struct kf_create_topics_request_creatable_topic_config *configs;
    int32_t configs_n;
    unsigned filters;
    bool if_exists, if_not_exists, excludes_internal;
};

static const char usage[] =
    "usage: klamm-broker topics --bootstrap-server HOST:PORT,... [--command-config FILE] ACTION\n"
    "  --list [--topic REGEX] [--exclude-internal]\n"
    "  --create --topic NAME [--partitions N] [--replication-factor N] [--config NAME=VALUE]...\n"
    "      [--if-not-exists]\n"
    "  --describe [--topic REGEX] [--if-exists] [--exclude-internal] [--unavailable-partitions]\n"
    "      [--under-replicated-partitions] [--under-min-isr-partitions] [--at-min-isr-partitions]\n"
    "  --alter --topic REGEX --partitions N [--if-exists]\n"
    "  --delete --topic REGEX [--if-exists]\n";

static const struct option options[] = {
    { "list", no_argument, NULL, LIST },
    { "create", no_argument, NULL, CREATE },
    { "describe", no_argument, NULL, DESCRIBE },
    { "alter", no_argument, NULL, ALTER },
    { "delete", no_argument, NULL, DELETE },
    { "help", no_argument, NULL, HELP },
    { "bootstrap-server", required_argument, NULL, 'b' },
    { "command-config", required_argument, NULL, 'f' },
    { "topic", required_argument, NULL, 't' },
    { "partitions", required_argument, NULL, 'p' },
    { "replication-factor", required_argument, NULL, 'r' },
    { "config", required_argument, NULL, 'c' },
    { "if-exists", no_argument, NULL, 'e' },
    { "if-not-exists", no_argument, NULL, 'n' },
    { "exclude-internal", no_argument, NULL, 'i' },
    { "unavailable-partitions", no_argument, NULL, ONLY_UNAVAILABLE },
    { "under-replicated-partitions", no_argument, NULL, ONLY_UNDER_REPLICATED },
    { "under-min-isr-partitions", no_argument, NULL, ONLY_UNDER_MIN_ISR },
    { "at-min-isr-partitions", no_argument, NULL, ONLY_AT_MIN_ISR },
    { NULL, 0, NULL, 0 },
};

static err_t parse_count(const char *option, const char *text, int32_t max, int32_t *ret, struct why *reterr)
{
    int64_t n = 0;

    if (!config_parse_int64(text, &n) || n < 1 || n > max)
        return why(reterr, ERR_INVALID, "%s must be between 1 and %d", option, max);
    *ret = (int32_t)n;
    return ERR_OK;
}

static err_t add_config(struct command *c, const char *text, struct why *reterr)
{
    const char *equals = strchr(text, '=');

    if (!equals)
        return why(reterr, ERR_INVALID, "--config must have the form NAME=VALUE");
    c->configs[c->configs_n].name = config_trim(str_make(text, (size_t)(equals - text)));
    c->configs[c->configs_n++].value = config_trim(str_of(equals + 1));
    return ERR_OK;
}

static err_t apply_option(struct command *c, int option, const char *value, struct why *reterr)
{
    switch (option) {
    case 'b': c->connection.servers = value; break;
    case 'f': c->connection.config_path = value; break;
    case 'p': return parse_count("--partitions", value, INT32_MAX, &c->partitions, reterr);
    case 'r': return parse_count("--replication-factor", value, INT16_MAX, &c->replication_factor, reterr);
    case 'c': return add_config(c, value, reterr);
    case 'e': c->if_exists = true; break;
    case 'n': c->if_not_exists = true; break;
    case 'i': c->excludes_internal = true; break;
    case '?': return why(reterr, ERR_INVALID, "This substitute for kafka-topics.sh has only these options.");
    case 't':
        if (c->topic)
            return why(reterr, ERR_INVALID, "--topic can be specified only once");
        c->topic = value;
        break;
    case LIST: case CREATE: case DESCRIBE: case ALTER: case DELETE: case HELP:
        if (c->action && c->action != option)
            return why(reterr, ERR_INVALID, "Command must include exactly one action");
        c->action = option;
        break;
    default: c->filters |= (unsigned)option;
    }
    return ERR_OK;
}

static err_t parse_options(struct command *c, int argc, char **argv, struct why *reterr)
{
    int option;

    c->configs = arena_array(&c->connection.arena, (size_t)argc, sizeof(*c->configs));
    while ((option = getopt_long_only(argc, argv, "", options, NULL)) != -1)
        if (apply_option(c, option, optarg, reterr))
            return ERR_INVALID;
    for (int i = optind; i < argc; i++) /* Apache's tool accepts them too */
        fprintf(stderr, "Ignoring the argument '%s'.\n", argv[i]);
    if (!c->action)
        return why(reterr, ERR_INVALID, "Command must include exactly one action");
    if (!c->topic && (c->action == CREATE || c->action == ALTER || c->action == DELETE))
        return why(reterr, ERR_INVALID, "Missing required argument \"[topic]\"");
    if (c->action == ALTER && c->partitions < 0)
        return why(reterr, ERR_INVALID, "Missing required argument \"[partitions]\"");
    if (c->action != CREATE && (c->configs_n || c->replication_factor > 0))
        return why(reterr, ERR_INVALID, "--config and --replication-factor require --create");
    if (c->action != CREATE && c->action != ALTER && c->partitions > 0)
        return why(reterr, ERR_INVALID, "--partitions requires --create or --alter");
    if (c->action != DESCRIBE && c->filters)
        return why(reterr, ERR_INVALID, "The options that select partitions require --describe");
    return ERR_OK;
}

/* The change is already committed, so a failure here is not the command's. */
static void await_partitions(struct command *c, struct str name, int32_t count)
{
    struct kf_metadata_request_metadata_request_topic topic = { .name = name };
    struct kf_metadata_request request = { .topics = &topic, .topics_n = 1 };
    const struct kf_metadata_response *m;
    int64_t deadline_ms = clock_mono_ms() + SETTLE_MS;

    while (!tool_call(&c->connection, KF_API_METADATA, &request, &m, NULL) && m->topics_n == 1)
        if (m->topics->partitions_n == count || (count < 0 && m->topics->partitions_n) ||
            m->topics->error_code == KF_ERR_TOPIC_AUTHORIZATION_FAILED || !tool_pause(deadline_ms))
            return;
}

static err_t report_missing_result(struct why *reterr)
{
    return why(reterr, ERR_MALFORMED, "the response does not contain the topic");
}

static err_t create_topic(struct command *c, struct why *reterr)
{
    struct kf_create_topics_request_creatable_topic topic = {
        .name = str_of(c->topic), .num_partitions = c->partitions,
        .replication_factor = (int16_t)c->replication_factor,
        .configs = c->configs, .configs_n = c->configs_n,
    };
    struct kf_create_topics_request request = { .topics = &topic, .topics_n = 1,
                                                .timeout_ms = c->connection.timeout_ms };
    const struct kf_create_topics_response *r;
    int64_t deadline_ms = clock_mono_ms() + SETTLE_MS;

    if (c->topic && strpbrk(c->topic, "._"))
        puts("WARNING: Due to limitations in metric names, topics with a period ('.') or underscore ('_') "
             "could collide. To avoid issues it is best to use either, but not both.");
    do {
        err_t e = tool_call(&c->connection, KF_API_CREATE_TOPICS, &request, &r, reterr);

        if (e || r->topics_n != 1)
            return e ? e : report_missing_result(reterr);
    } while (r->topics->error_code == KF_ERR_INVALID_REPLICATION_FACTOR && tool_pause(deadline_ms));
    if (r->topics->error_code == KF_ERR_TOPIC_ALREADY_EXISTS && c->if_not_exists)
        return ERR_OK;
    if (!r->topics->error_code) {
        await_partitions(c, topic.name, c->partitions);
        printf("Created topic %.*s.\n", STR_ARG(topic.name));
    }
    return tool_check_code(r->topics->error_code, r->topics->error_message, reterr);
}

static err_t add_partitions(struct command *c, struct str name, struct why *reterr)
{
    struct kf_create_partitions_request_create_partitions_topic topic = {
        .name = name, .count = c->partitions, .assignments_n = -1,
    };
    struct kf_create_partitions_request request = { .topics = &topic, .topics_n = 1,
                                                    .timeout_ms = c->connection.timeout_ms };
    const struct kf_create_partitions_response *r;
    err_t e = tool_call(&c->connection, KF_API_CREATE_PARTITIONS, &request, &r, reterr);

    if (e || r->results_n != 1)
        return e ? e : report_missing_result(reterr);
    if (!r->results->error_code)
        await_partitions(c, name, c->partitions);
    return tool_check_code(r->results->error_code, r->results->error_message, reterr);
}

static err_t delete_topic(struct command *c, struct str name, struct why *reterr)
{
    struct kf_delete_topics_request_delete_topic_state topic = { .name = name };
    struct kf_delete_topics_request request = { .topics = &topic, .topics_n = 1,
                                                .timeout_ms = c->connection.timeout_ms };
    const struct kf_delete_topics_response *r;
    err_t e = tool_call(&c->connection, KF_API_DELETE_TOPICS, &request, &r, reterr);

    if (e || r->responses_n != 1)
        return e ? e : report_missing_result(reterr);
    if (!r->responses->error_code)
        await_partitions(c, name, 0);
    return tool_check_code(r->responses->error_code, r->responses->error_message, reterr);
}

static err_t act_on_topic(struct command *c, const tool_topic *topic, struct why *reterr)
{
    switch (c->action) {
    case DESCRIBE: return tool_describe_topic(&c->connection, topic, c->filters, reterr);
    case ALTER: return add_partitions(c, topic->name, reterr);
    case DELETE: return delete_topic(c, topic->name, reterr);
    default: printf("%.*s\n", STR_ARG(topic->name)); return ERR_OK;
    }
}

/* In --topic, commas separate alternatives, and spaces and quotes are dropped. */
static err_t compile_pattern(const char *text, struct regex **ret, struct why *reterr)
{
    OWNED_MEM char *pattern = mem_strdup(text);
    size_t n = 0;

    for (; *text; text++)
        if (!strchr(" \r\"'", *text))
            pattern[n++] = (char)(*text == ',' ? '|' : *text);
    return regex_new_java(str_make(pattern, n), ret, reterr);
}

static int compare_topics(const void *a, const void *b)
{
    return str_cmp(((const tool_topic *)a)->name, ((const tool_topic *)b)->name);
}

static err_t act_on_matches(struct command *c, struct why *reterr)
{
    struct kf_metadata_request request = { .topics_n = -1 };
    const struct kf_metadata_response *m;
    OWNED(regex) pattern = NULL;
    bool has_match = false;
    err_t e = compile_pattern(c->topic ? c->topic : ".*", &pattern, reterr);

    if (!e)
        e = tool_call(&c->connection, KF_API_METADATA, &request, &m, reterr);
    if (e)
        return e;
    if (m->topics_n > 1)
        qsort(m->topics, (size_t)m->topics_n, sizeof(*m->topics), compare_topics);
    for (int32_t i = 0; i < m->topics_n && !e; i++) {
        if ((c->excludes_internal && m->topics[i].is_internal) || !regex_matches(pattern, m->topics[i].name))
            continue;
        has_match = true;
        e = act_on_topic(c, &m->topics[i], reterr);
    }
    if (!has_match && c->action == LIST)
        putchar('\n');
    else if (!has_match && c->topic && !c->if_exists)
        return why(reterr, ERR_NOT_FOUND, "Topic '%s' does not exist as expected", c->topic);
    return e;
}

int tool_run_topics(int argc, char **argv)
{
    struct command c = { .partitions = -1, .replication_factor = -1 };
    struct why reason = { "" };
    err_t e = parse_options(&c, argc, argv, &reason);

    if (e) {
        fprintf(stderr, "%s\n%s", reason.text, usage);
    } else if (c.action == HELP) {
        fputs(usage, stdout);
    } else {
        e = tool_connect(&c.connection, &reason);
        if (!e)
            e = c.action == CREATE ? create_topic(&c, &reason) : act_on_matches(&c, &reason);
        if (e)
            printf("Error while executing topic command : %s\n", reason.text);
    }
    tool_disconnect(&c.connection);
    return e ? 1 : 0;
}
