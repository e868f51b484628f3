#include "api/cli/replicator/request.h"

#include "api/cli/log_delivery.h"
#include "api/cli/replicator/lookup.h"
#include "api/cli/replicator/role.h"
#include "api/cli/replicator/sides.h"
#include "common/fs.h"
#include "common/word.h"

enum { REQUEST_BYTES_MAX = 1 << 20 };

static const char *const sections[] = { "topicReplication", "consumerGroupReplication" };

/* The members that an update can change. */
static const struct setting {
    const char *option;
    unsigned section;
    const char *member;
    enum { INCLUDED, EXCLUDED, SWITCH } kind;
} settings[] = {
    { "topics", 0, "topicsToReplicate", INCLUDED },
    { "exclude-topics", 0, "topicsToExclude", EXCLUDED },
    { "new-topics", 0, "detectAndCopyNewTopics", SWITCH },
    { "copy-configs", 0, "copyTopicConfigurations", SWITCH },
    { "copy-acls", 0, "copyAccessControlListsForTopics", SWITCH },
    { "groups", 1, "consumerGroupsToReplicate", INCLUDED },
    { "exclude-groups", 1, "consumerGroupsToExclude", EXCLUDED },
    { "sync-offsets", 1, "synchroniseConsumerGroupOffsets", SWITCH },
    { "new-groups", 1, "detectAndCopyNewConsumerGroups", SWITCH },
};

/* The first value is the default. */
struct choice {
    const char *option, *expected;
    const char *values[7];
};

static const struct choice start_choice = { "start", "latest or earliest", { "LATEST", "EARLIEST" } };
static const struct choice sync_choice = { "offset-sync", "legacy or enhanced", { "LEGACY", "ENHANCED" } };
static const struct choice names_choice = { "topic-names",
                                            "prefixed or identical",
                                            { "PREFIXED_WITH_SOURCE_CLUSTER_ALIAS", "IDENTICAL" } };
static const struct choice codec_choice = { "compression",
                                            "source, none, gzip, snappy, lz4 or zstd",
                                            { "SOURCE", "NONE", "GZIP", "SNAPPY", "LZ4", "ZSTD" } };

/* Jansson would drop such a value silently. */
static int check_encoding(const struct args *args)
{
    json_auto_t *name = json_string(args->positional[0]);

    if (!name)
        return cli_fail(CLI_USAGE, "the name is not valid UTF-8");
    for (unsigned i = 0; i < args->options_n; i++) {
        json_auto_t *value = json_string(args->options[i].value);

        if (!value)
            return cli_fail(CLI_USAGE, "--%s: the value is not valid UTF-8", args->options[i].name);
    }
    return CLI_OK;
}

/* Returns NULL after printing the reason. */
static const char *choose_value(const struct cli *c, const struct choice *choice)
{
    const char *text = args_get(c->args, choice->option);

    if (!text || (choice == &names_choice && word_is(str_of(text), "prefixed")))
        return choice->values[0];
    for (const char *const *value = choice->values; *value; value++)
        if (word_is(str_of(text), *value))
            return *value;
    cli_fail(CLI_USAGE, "--%s: '%s' must be %s", choice->option, text, choice->expected);
    return NULL;
}

static json_t *new_default(const struct setting *s)
{
    return s->kind == SWITCH ? json_true() : s->kind == INCLUDED ? json_pack("[s]", ".*") : json_array();
}

static int apply_setting(struct cli *c, const struct setting *s, json_t *section)
{
    json_auto_t *value = s->kind == SWITCH ? json_object() : json_array();
    const char *expression;

    if (!args_get(c->args, s->option))
        return CLI_OK;
    if (s->kind == SWITCH) {
        int code = cli_add_switch(c, s->option, value, "switch");

        if (!code)
            json_object_set(section, s->member, json_object_get(json_object_get(value, "switch"), "enabled"));
        return code;
    }
    for (unsigned i = 0; (expression = args_nth(c->args, s->option, i)); i++)
        if (*expression)
            json_array_append_new(value, json_string(expression));
    if (s->kind == INCLUDED && !json_array_size(value))
        return cli_fail(CLI_USAGE, "--%s must not be empty", s->option);
    json_object_set(section, s->member, value);
    return CLI_OK;
}

/* Returns the changeable members of `flow`, which may be NULL, with defaults for those that it lacks. */
static json_t *copy_settings(const json_t *flow)
{
    json_t *copy = json_pack("{s:{}, s:{}}", sections[0], sections[1]);

    for (const struct setting *s = settings; s < settings + ARRAY_LEN(settings); s++) {
        const json_t *value = json_object_get(json_object_get(flow, sections[s->section]), s->member);

        json_object_set_new(json_object_get(copy, sections[s->section]), s->member,
                            value ? json_deep_copy(value) : new_default(s));
    }
    return copy;
}

static int apply_settings(struct cli *c, json_t *flow)
{
    int code = CLI_OK;

    for (size_t i = 0; i < ARRAY_LEN(settings) && !code; i++)
        code = apply_setting(c, &settings[i], json_object_get(flow, sections[settings[i].section]));
    return code;
}

static int add_choices(const struct cli *c, json_t *flow)
{
    const char *start = choose_value(c, &start_choice), *names = choose_value(c, &names_choice);
    const char *codec = choose_value(c, &codec_choice), *sync = choose_value(c, &sync_choice);
    json_t *topics = json_object_get(flow, sections[0]);

    if (!start || !names || !codec || !sync)
        return CLI_USAGE;
    json_object_set_new(topics, "startingPosition", json_pack("{s:s}", "type", start));
    json_object_set_new(topics, "topicNameConfiguration", json_pack("{s:s}", "type", names));
    if (codec == codec_choice.values[0]) {
        json_object_set_new(flow, "keepSourceCompression", json_true());
        codec = "NONE";
    }
    json_object_set_new(flow, "targetCompressionType", json_string(codec));
    json_object_set_new(json_object_get(flow, sections[1]), "consumerGroupOffsetSyncMode", json_string(sync));
    return CLI_OK;
}

/* Keeps the destinations of `current`, which may be NULL, that the options do not name. */
static int add_log_delivery(const struct cli *c, const json_t *current, json_t *request)
{
    json_auto_t *as_cluster = json_object();
    json_auto_t *others = json_deep_copy(current);
    int code = log_delivery_add(c, as_cluster);
    json_t *logs = json_object_get(json_object_get(as_cluster, "loggingInfo"), "brokerLogs");

    if (code || !logs)
        return code;
    json_object_update_missing(logs, others);
    if (!json_equal(logs, current))
        json_object_set_new(request, "logDelivery", json_pack("{s:O}", "replicatorLogDelivery", logs));
    return CLI_OK;
}

static bool is_in_list(const char *name, const char *const *list)
{
    while (*list && strcmp(*list, name) != 0)
        list++;
    return *list;
}

/* The first option that describes the replicator, or NULL. */
static const char *find_setting_option(const struct args *args)
{
    static const char *const others[] = { "request", "wait", "no-wait", "timeout", NULL };

    for (unsigned i = 0; i < args->options_n; i++) {
        const char *name = args->options[i].name;
        bool is_other = is_in_list(name, others);

        for (const struct cli_option *o = cli_common_options; o->name; o++)
            is_other = is_other || strcmp(o->name, name) == 0;
        if (!is_other)
            return name;
    }
    return NULL;
}

bool request_has_settings(const struct cli *c)
{
    return args_get(c->args, "request") || find_setting_option(c->args);
}

static int read_request(const struct cli *c, const char *path, json_t **ret)
{
    const char *option = find_setting_option(c->args);
    OWNED_BUF text = { 0 };
    json_error_t error;
    err_t e;

    if (option)
        return cli_fail(CLI_USAGE, "--%s cannot be combined with --request", option);
    e = fs_read_all(fs_posix(), path, REQUEST_BYTES_MAX, &text);
    if (e)
        return cli_fail(CLI_USAGE, "--request: %s: %s", path, fs_error_text(e));
    if (strncmp(buf_text(&text), "\xef\xbb\xbf", 3) == 0)
        buf_consume(&text, 3);
    *ret = json_loadb(buf_text(&text), text.n, 0, &error);
    if (!*ret)
        return cli_fail(CLI_USAGE, "--request: %s: line %d: %s", path, error.line, error.text);
    if (json_object_set_new(*ret, "replicatorName", json_string(c->args->positional[0])))
        return cli_fail(CLI_USAGE, "--request: %s must contain a JSON object", path);
    return CLI_OK;
}

static bool has_identical_names(const json_t *flow)
{
    return strcmp(cli_text(flow, "topicReplication.topicNameConfiguration.type"), "IDENTICAL") == 0;
}

static bool is_same_cluster(const json_t *a, const json_t *b)
{
    const char *path = json_object_get(a, "amazonMskCluster") ? "amazonMskCluster.mskClusterArn"
                                                              : "apacheKafkaCluster.apacheKafkaClusterId";

    return json_equal(cli_at(a, path), cli_at(b, path));
}

/* Creating a replicator does not require the permission to read others, so a failure is only a warning. */
static bool detect_way_back(struct cli *c, const json_t *source, const json_t *target)
{
    json_auto_t *page = cli_try_get(c, REPLICATORS_PATH "%s", ""); /* one page holds all replicators */
    bool is_known = page != NULL;
    json_t *one;
    size_t i;

    json_array_foreach (json_object_get(page, "replicators"), i, one) {
        json_auto_t *other = NULL;

        if (!is_same_cluster(source, lookup_side(one, REPLICATOR_TARGET)) ||
            !is_same_cluster(target, lookup_side(one, REPLICATOR_SOURCE)))
            continue;
        other = cli_try_get(c, REPLICATORS_PATH "/%s", cli_text(one, "replicatorArn"));
        is_known = is_known && other;
        if (!has_identical_names(lookup_flow(other)) || json_object_get(lookup_flow(other), "wayBack"))
            continue;
        cli_fail(CLI_OK,
                 "creating a way back, because %s copies in the opposite direction: the target's topics, "
                 "configurations and ACLs change only on request; --way-back on also withholds the records "
                 "of trials, and --way-back off suits a second site",
                 cli_text(one, "replicatorName"));
        return true;
    }
    if (!is_known)
        cli_fail(CLI_OK, "warning: cannot read the other replicators; if clients are moving away from the "
                         "target, specify --way-back on");
    return false;
}

static int add_way_back(struct cli *c, const json_t *clusters, json_t *flow)
{
    const json_t *target = json_array_get(clusters, REPLICATOR_TARGET);
    json_t *topics = json_object_get(flow, sections[0]);
    json_auto_t *given = json_object();
    int code = cli_add_switch(c, "way-back", given, "switch");
    bool is_on = json_is_true(cli_at(given, "switch.enabled"));

    if (!args_get(c->args, "way-back"))
        is_on = has_identical_names(flow) && json_object_get(target, "apacheKafkaCluster") &&
                detect_way_back(c, json_array_get(clusters, REPLICATOR_SOURCE), target);
    if (!is_on)
        return code;
    if (!has_identical_names(flow))
        return cli_fail(CLI_USAGE, "--way-back on requires --topic-names identical");
    json_object_set_new(flow, "wayBack", json_true());
    /* A script for two active sites runs no cutover check, and its records must keep flowing. */
    if (!args_get(c->args, "way-back"))
        json_object_set_new(flow, "copyEarlyRecords", json_true());
    if (!args_get(c->args, "copy-configs"))
        json_object_set_new(topics, "copyTopicConfigurations", json_false());
    if (!args_get(c->args, "copy-acls"))
        json_object_set_new(topics, "copyAccessControlListsForTopics", json_false());
    return CLI_OK;
}

int request_build_create(struct cli *c, json_t **ret)
{
    OWNED_MEM char *role = NULL;
    json_t *clusters, *flow, *tags;
    int code = check_encoding(c->args);

    if (code)
        return code;
    if (args_get(c->args, "request"))
        return read_request(c, args_get(c->args, "request"), ret);
    code = cli_parse_tags(c, &tags);
    if (code)
        return code;
    clusters = json_array();
    flow = copy_settings(NULL);
    *ret = json_pack("{s:s, s:s*, s:o, s:[o], s:o}", "replicatorName", c->args->positional[0], "description",
                     args_get(c->args, "description"), "kafkaClusters", clusters, "replicationInfoList", flow,
                     "tags", tags);
    code = apply_settings(c, flow);
    if (!code)
        code = add_choices(c, flow);
    if (!code)
        code = add_log_delivery(c, NULL, *ret);
    if (!code)
        code = sides_add(c, "source", clusters, flow);
    if (!code)
        code = sides_add(c, "target", clusters, flow);
    if (!code && args_get(c->args, "role"))
        code = role_find_arn(c, args_get(c->args, "role"), &role);
    if (role)
        json_object_set_new(*ret, "serviceExecutionRoleArn", json_string(role));
    return code ? code : add_way_back(c, clusters, flow);
}

static void name_side(json_t *request, const char *name, const json_t *side)
{
    const char *arn = cli_text(side, "amazonMskCluster.mskClusterArn");
    OWNED_MEM char *member = mem_printf("%sKafkaCluster%s", name, *arn ? "Arn" : "Id");

    json_object_set_new(request, member,
                        json_string(*arn ? arn : cli_text(side, "apacheKafkaCluster.apacheKafkaClusterId")));
}

int request_build_update(struct cli *c, const json_t *description, json_t **ret)
{
    json_auto_t *current = copy_settings(lookup_flow(description));
    json_auto_t *request = json_deep_copy(current);
    int code = check_encoding(c->args);

    if (!code && !find_setting_option(c->args))
        code = cli_fail(CLI_USAGE, "specify a setting to change; see `klamm replicator update --help`");
    if (!code)
        code = apply_settings(c, request);
    if (!code)
        code = add_log_delivery(c, cli_at(description, "logDelivery.replicatorLogDelivery"), request);
    for (size_t i = 0; i < ARRAY_LEN(sections); i++)
        if (json_equal(json_object_get(request, sections[i]), json_object_get(current, sections[i])))
            json_object_del(request, sections[i]);
    *ret = NULL;
    if (code || !json_object_size(request))
        return code;
    json_object_set(request, "currentVersion", json_object_get(description, "currentVersion"));
    name_side(request, "source", lookup_side(description, REPLICATOR_SOURCE));
    name_side(request, "target", lookup_side(description, REPLICATOR_TARGET));
    *ret = json_incref(request);
    return CLI_OK;
}
