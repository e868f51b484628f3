/* Topics through the control plane, as MSK has them: a broker of the cluster is asked each time, so
 * what is told is as fresh as its metadata. Kafka's own topics are not listed. */
#include <stdlib.h>

#include "api/config/config_keys.h"
#include "api/config/config_removed.h"
#include "api/rest/configuration.h"
#include "api/rest/restore.h"
#include "api/rest/topic_spelling.h"
#include "common/properties.h"
#include "common/text.h"
#include "controlplane/msk/msk_handlers.h"
#include "controlplane/msk/topic_values.h"
#include "controlplane/store/event.h"

/* --- what Kafka refuses, by MSK's names --- */

static const struct {
    const char *error, *type;
    int status;
} refusals[] = {
    { "TOPIC_ALREADY_EXISTS", "TopicExistsException", 409 },
    { "UNKNOWN_TOPIC_OR_PARTITION", "UnknownTopicOrPartitionException", 404 },
    { "UNKNOWN_TOPIC_ID", "UnknownTopicOrPartitionException", 404 },
    { "NOT_CONTROLLER", "NotControllerException", 409 },
    { "REASSIGNMENT_IN_PROGRESS", "ReassignmentInProgressException", 409 },
    { "GROUP_SUBSCRIBED_TO_TOPIC", "GroupSubscribedToTopicException", 409 },
    { "REQUEST_TIMED_OUT", "KafkaTimeoutException", 409 },
    { ASK_UNREACHABLE, "ClusterConnectivityException", 409 },
};

/* Calls that read have names of their own for the same (the model lists no others for them). */
static void refuse_read(struct call *c, const char *error, const char *message)
{
    if (strcmp(error, "UNKNOWN_TOPIC_OR_PARTITION") == 0)
        call_not_found(c, "topicName", "The topic doesn't exist in the cluster.");
    else if (strcmp(error, "INVALID_TOPIC_EXCEPTION") == 0)
        call_bad(c, "topicName", "%s", message);
    else
        call_refuse(c, 500, "InternalServerErrorException", "", "%s: %s", error, message);
}

static void refuse_write(struct call *c, const char *error, const char *message)
{
    for (unsigned i = 0; i < ARRAY_LEN(refusals); i++)
        if (strcmp(error, refusals[i].error) == 0) {
            call_refuse(c, refusals[i].status, refusals[i].type, "", "%s", message);
            return;
        }
    call_refuse(c, 400, "KafkaRequestException", "", "%s: %s", error, message);
}

/* False: the broker said no, and so has the call. */
static bool is_good(struct call *c, const json_t *answer, bool write)
{
    const char *error = json_string_value(json_object_get(answer, "error"));
    const char *message = json_string_value(json_object_get(answer, "message"));

    if (!error)
        return true;
    if (write)
        refuse_write(c, error, message ? message : error);
    else
        refuse_read(c, error, message ? message : error);
    return false;
}

/* --- asking --- */

/* The topic of the path or of the body; NULL: refused. */
static const char *topic_name(struct call *c)
{
    const json_t *in = json_object_get(c->body, "topicName");
    const char *name =
        c->parameters[1].p ? arena_text(c->arena, c->parameters[1]) : json_string_value(in);

    if (!name || !*name)
        call_bad(c, "topicName", "The request is missing a required parameter: topicName.");
    else if (strlen(name) > ASK_TOPIC_MAX)
        call_bad(c, "topicName", "topicName: must have at most %d characters.", ASK_TOPIC_MAX);
    return call_refused(c) ? NULL : name;
}

/* As MSK: of an ACTIVE cluster. klamm serves topics while a cluster is updated or healed too. */
static bool begin(struct call *c, enum ask_action action)
{
    struct cluster *cluster = call_cluster(c);

    if (!cluster)
        return false;
    if (cluster->state == CLUSTER_CREATING || cluster->state == CLUSTER_FAILED ||
        cluster->state == CLUSTER_DELETING)
        call_bad(c, "clusterArn", "You can't manage topics of a cluster in %s state.",
                 store_cluster_state_name(cluster->state));
    c->asked = cluster;
    c->arn_prefix = topic_values_arn(c, cluster);
    c->ask = (struct ask){ .action = action };
    c->asked_for = action;
    return !call_refused(c);
}

static bool begin_topic(struct call *c, enum ask_action action)
{
    const char *name = begin(c, action) ? topic_name(c) : NULL;

    if (name)
        c->ask.topic = mem_strdup(name);
    return name != NULL;
}

static const char *topic_arn(struct call *c, const char *topic)
{
    return arena_printf(c->arena, "%s%s", c->arn_prefix, topic);
}

/* --- changes --- */

/* In its cluster's history; a klammd that dies before does not know whether it has happened. */
static void put_change(struct call *c, const char *topic)
{
    static const struct {
        const char *type, *done;
    } events[ASK_ACTIONS] = { [ASK_CREATE] = { "TOPIC_CREATED", "was created" },
                              [ASK_UPDATE] = { "TOPIC_UPDATED", "was updated" },
                              [ASK_DELETE] = { "TOPIC_DELETED", "was deleted" } };
    const struct cluster *cluster = store_cluster(c->store, c->parameters[0]);

    if (!cluster || !events[c->asked_for].type || !store_has_room(c->store)) /* it has filled up meanwhile */
        return;
    store_begin(c->store);
    store_put_event(c->store, cluster->arn, events[c->asked_for].type, json_pack("{s:s}", "topicName", topic),
                    "Topic %s %s.", topic, events[c->asked_for].done);
    if (cluster->state != CLUSTER_DELETING) /* DeleteCluster has already removed the spellings */
        topic_values_keep(c->store, c->arn_prefix, topic, c->given, c->asked_for != ASK_UPDATE, c->now_ms);
    call_commit(c);
}

static void finish_change(struct call *c, const json_t *answer, const char *status)
{
    const char *name = topic_name(c);

    if (name && is_good(c, answer, true))
        put_change(c, name);
    if (name && !call_refused(c))
        c->answer = json_pack("{s:s, s:s, s:s}", "topicArn", topic_arn(c, name), "topicName", name,
                              "status", status);
}

void rest_finish_topic_change(struct call *c, const json_t *answer)
{
    finish_change(c, answer, "ACTIVE");
}

static void finish_delete(struct call *c, const json_t *answer)
{
    finish_change(c, answer, "DELETING");
}

static bool whole_number(struct call *c, const char *member, bool required, json_int_t max,
                         int32_t *ret)
{
    const json_t *in = json_object_get(c->body, member);

    if (!in || json_is_null(in)) {
        if (required)
            call_bad(c, member, "The request is missing a required parameter: %s.", member);
    } else if (!json_is_integer(in) || json_integer_value(in) < 1 || json_integer_value(in) > max) {
        call_bad(c, member, "%s: must be an integer from 1 to %lld.", member, (long long)max);
    }
    *ret = (int32_t)json_integer_value(in);
    return !call_refused(c);
}

/* Whether `key` has an end: what is given without a value is more likely a slip than an empty one. */
static bool is_ended(const char *text, const char *key)
{
    for (const char *at = text; (at = strstr(at, key)); at++) {
        const char *end = at + strlen(key);

        end += strspn(end, " \t\f");
        if (*end == '=' || *end == ':')
            return true;
    }
    return false;
}

/* Records the spelling in c->given, and returns Kafka's text. In an update, null restores the default. */
static json_t *config_value(struct call *c, const char *name, const char *spelling)
{
    const char *text = topic_spelling_for_kafka(name, spelling, c->arena);

    json_object_set_new(c->given, name, json_string(spelling));
    if (text)
        return json_string(text);
    if (strcmp(spelling, "null") == 0 && c->asked_for == ASK_UPDATE)
        return json_null();
    call_bad(c, "configs",
             "configs: the value of '%.100s' must be a string, a number or a boolean. A list property also "
             "accepts an array of strings.", name);
    return NULL;
}

/* {"retention.ms": "604800000"} */
static json_t *configs_of_json(struct call *c, const char *text)
{
    json_error_t error;
    json_t *in = topic_spellings_parse(text, &error), *ret = json_object(), *spelling;
    const char *name;

    if (!in)
        call_bad(c, "configs", "configs: invalid JSON at line %d, column %d: %s", error.line, error.column,
                 error.text);
    json_object_foreach (in, name, spelling)
        json_object_set_new(ret, name, config_value(c, name, json_string_value(spelling)));
    json_decref(in);
    return ret;
}

/* The same grammar as that of a configuration's text. */
static json_t *configs_of_lines(struct call *c, const char *text)
{
    OWNED(properties) p = NULL;
    json_t *ret = json_object();
    struct why why;

    if (properties_parse(str_of(text), &p, &why)) {
        call_bad(c, "configs", "configs: %s.", why.text);
        return ret;
    }
    for (size_t i = 0; i < properties_n(p); i++) {
        const char *key = properties_key(p, i);
        struct str value = config_trim(str_of(properties_value(p, i)));

        if (!value.n && !is_ended(text, key))
            call_bad(c, "configs", "configs: '%.100s' must have the form NAME=VALUE.", key);
        else if (json_object_set_new(ret, key, json_stringn(value.p, value.n)))
            call_bad(c, "configs", "configs: a line is not valid UTF-8.");
        else
            json_object_set_new(c->given, key,
                                json_string(topic_spelling_quote(arena_text(c->arena, value), c->arena)));
    }
    return ret;
}

/* With or without a BOM, and blanks around it. */
static json_t *configs_of(struct call *c, const char *text)
{
    json_t *ret;

    c->given = json_object();
    text += strncmp(text, "\xef\xbb\xbf", 3) == 0 ? 3 : 0;
    ret = text[strspn(text, " \t\r\n")] == '{' ? configs_of_json(c, text) : configs_of_lines(c, text);
    if (json_object_size(ret) > ASK_CONFIGS_MAX)
        call_bad(c, "configs", "configs: a request can set at most %d properties.", ASK_CONFIGS_MAX);
    return ret;
}

/* Those that are null stand apart: an agent that does not know of them leaves them as they are. */
static void part_defaults(struct ask *a)
{
    json_t *names = json_array(), *value;
    const char *name;
    void *next;

    json_object_foreach_safe (a->configs, next, name, value) {
        if (!json_is_null(value))
            continue;
        json_array_append_new(names, json_string(name));
        json_object_del(a->configs, name);
    }
    if (json_array_size(names))
        a->with = json_pack("{s:O}", ASK_DEFAULTS, names);
    json_decref(names);
}

static void refuse_removed_configs(struct call *c)
{
    const char *name;
    struct why why;
    json_t *value;

    json_object_foreach (c->ask.configs, name, value)
        if (config_removed_check_topic_key(name, &why))
            call_bad(c, "configs", "configs: %s", why.text);
        else if (strcmp(name, RESTORE_FROM_PROPERTY) == 0)
            call_bad(c, "configs", "configs: %s cannot be set. Use `klamm topic restore`.", name);
}

/* `configs` is the base64 of a JSON object; lines `name=value` are as good. */
static bool take_configs(struct call *c)
{
    const json_t *in = json_object_get(c->body, "configs");
    struct refusal refusal = { 0 };
    OWNED_MEM char *text = NULL;

    if (!in || json_is_null(in))
        return true;
    text = json_is_string(in) ? configuration_text(json_string_value(in), &refusal) : NULL;
    if (!text)
        call_bad(c, "configs",
                 "configs: must be a base64-encoded JSON object or base64-encoded NAME=VALUE lines.");
    else
        c->ask.configs = configs_of(c, text);
    part_defaults(&c->ask);
    refuse_removed_configs(c);
    return !call_refused(c);
}

void rest_create_topic(struct call *c)
{
    (void)begin_topic(c, ASK_CREATE);
    if (!c->asked)
        return;
    (void)whole_number(c, "partitionCount", true, INT32_MAX, &c->ask.partitions);
    (void)whole_number(c, "replicationFactor", true, INT16_MAX, &c->ask.replicas);
    if (take_configs(c))
        c->finish = rest_finish_topic_change;
}

/* An empty object of configs is what Terraform sends when there shall be none: it sets none, and the topic
 * must be there. */
void rest_update_topic(struct call *c)
{
    (void)begin_topic(c, ASK_UPDATE);
    if (!c->asked)
        return;
    (void)whole_number(c, "partitionCount", false, INT32_MAX, &c->ask.partitions);
    if (!take_configs(c))
        return;
    if (!c->ask.partitions && !c->ask.configs)
        call_bad(c, "configs", "The request contains no changes. Specify partitionCount or configs.");
    else if (!c->ask.partitions && !json_object_size(c->ask.configs) && !c->ask.with)
        c->ask.action = c->asked_for = ASK_DESCRIBE;
    if (!call_refused(c))
        c->finish = rest_finish_topic_change;
}

void rest_delete_topic(struct call *c)
{
    if (begin_topic(c, ASK_DELETE))
        c->finish = finish_delete;
}

/* --- descriptions --- */

/* Removes the spellings of topics that Kafka clients have deleted. Takes over `arns`. */
static void forget_topics(struct call *c, json_t *arns)
{
    if (json_array_size(arns) && store_has_room(c->store)) {
        store_begin(c->store);
        for (size_t i = 0; i < json_array_size(arns); i++)
            store_put_document(c->store, DOCUMENT_TOPIC_VALUES, json_string_value(json_array_get(arns, i)),
                               NULL);
        call_commit(c);
    }
    json_decref(arns);
}

static void finish_describe(struct call *c, const json_t *answer)
{
    const char *name = topic_name(c);
    OWNED_MEM char *text = NULL, *base64 = NULL;

    if (!name)
        return;
    if (!is_good(c, answer, false)) {
        if (c->status == 404 && topic_values_is_removable(c->store, topic_arn(c, name), c->now_ms))
            forget_topics(c, json_pack("[s]", topic_arn(c, name)));
        return;
    }
    text = topic_values_print(c->store, topic_arn(c, name), json_object_get(answer, "configs"),
                              json_is_true(json_object_get(c->given, "arrays")));
    base64 = configuration_base64(text);
    c->answer = json_pack("{s:s, s:s, s:s, s:s}", "topicArn", topic_arn(c, name), "topicName", name,
                          "status", "ACTIVE", "configs", base64);
    json_object_set(c->answer, "partitionCount", json_object_get(answer, "partitions"));
    json_object_set(c->answer, "replicationFactor", json_object_get(answer, "replicas"));
}

/* Released versions of klamm's Terraform provider misread an array as "[a b]". They send Go's default user
 * agent, which no AWS SDK does. */
static bool accepts_arrays(const struct call *c)
{
    return !c->user_agent || !text_has_prefix(c->user_agent, "Go-http-client/");
}

void rest_describe_topic(struct call *c)
{
    c->given = json_pack("{s:b}", "arrays", accepts_arrays(c));
    if (begin_topic(c, ASK_DESCRIBE))
        c->finish = finish_describe;
}

/* Page tokens hold the last name, or the index of the last partition. */
static bool take_page(struct call *c, struct page *ret)
{
    if (!call_page(c, ret))
        return false;
    c->ask.max = ret->max;
    return true;
}

static void finish_partitions(struct call *c, const json_t *answer)
{
    const json_t *items = json_object_get(answer, "items");
    size_t n = json_array_size(items);

    if (!is_good(c, answer, false))
        return;
    c->answer = json_pack("{s:O}", "partitions", items);
    if (n && json_is_true(json_object_get(answer, "more")))
        json_object_set_new(
            c->answer, "nextToken",
            page_token_print(arena_printf(c->arena, "%lld",
                                          (long long)json_integer_value(json_object_get(
                                              json_array_get(items, n - 1), "partition")))));
}

void rest_describe_topic_partitions(struct call *c)
{
    struct page page;
    long after = -1;

    if (!begin_topic(c, ASK_PARTITIONS) || !take_page(c, &page))
        return;
    if (page.after.p)
        after = strtol(arena_text(c->arena, page.after), NULL, 10);
    c->ask.from = after < 0 || after >= INT32_MAX ? 0 : (int32_t)after + 1;
    c->finish = finish_partitions;
}

static json_t *topic_item(struct call *c, const json_t *in)
{
    const char *name = json_string_value(json_object_get(in, "name"));
    json_t *item = json_pack("{s:s, s:s}", "topicArn", topic_arn(c, name ? name : ""), "topicName",
                             name ? name : "");

    json_object_set(item, "partitionCount", json_object_get(in, "partitions"));
    json_object_set(item, "replicationFactor", json_object_get(in, "replicas"));
    json_object_set(item, "outOfSyncReplicaCount", json_object_get(in, "outOfSync"));
    return item;
}

static void forget_unlisted(struct call *c, const json_t *answer)
{
    struct topic_listing listing = { .prefix = json_string_value(json_object_get(c->given, "prefix")),
                                     .after = json_string_value(json_object_get(c->given, "after")),
                                     .topics = json_object_get(answer, "topics"),
                                     .more = json_is_true(json_object_get(answer, "more")) };

    if (c->given && json_is_array(listing.topics))
        forget_topics(c, topic_values_find_deleted(c->store, c->arn_prefix, &listing, c->now_ms));
}

static void finish_list(struct call *c, const json_t *answer)
{
    const json_t *topics = json_object_get(answer, "topics"), *last;
    json_t *items = json_array();
    size_t n = json_array_size(topics);

    c->answer = json_pack("{s:o}", "topics", items);
    if (!is_good(c, answer, false))
        return;
    forget_unlisted(c, answer);
    for (size_t i = 0; i < n; i++)
        json_array_append_new(items, topic_item(c, json_array_get(topics, i)));
    last = n ? json_object_get(json_array_get(topics, n - 1), "name") : NULL;
    if (last && json_is_true(json_object_get(answer, "more")))
        json_object_set_new(c->answer, "nextToken", page_token_print(json_string_value(last)));
}

void rest_list_topics(struct call *c)
{
    struct str prefix = call_query(c, "topicNameFilter", 0);
    struct page page;

    if (prefix.n > ASK_TOPIC_MAX)
        call_bad(c, "topicNameFilter", "topicNameFilter: must have at most %d characters.",
                 ASK_TOPIC_MAX);
    if (call_refused(c) || !begin(c, ASK_LIST) || !take_page(c, &page))
        return;
    if (prefix.n)
        c->ask.prefix = mem_strndup(prefix.p, prefix.n);
    if (page.after.n && page.after.n <= ASK_TOPIC_MAX)
        c->ask.after = mem_strndup(page.after.p, page.after.n);
    c->given = json_pack("{s:s, s:s}", "prefix", c->ask.prefix ? c->ask.prefix : "", "after",
                         c->ask.after ? c->ask.after : ""); /* NULL if either is not UTF-8 */
    c->finish = finish_list;
}
