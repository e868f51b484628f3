#include "broker/tools/describe.h"

#include <stdio.h>

#include "api/config/config_keys.h"
#include "api/kafka/msg/describe_configs.h"
#include "api/kafka/msg/describe_topic_partitions.h"
#include "api/kafka/resource.h"
#include "common/uuid.h"

enum { SOURCE_IS_DEFAULT = 5, PARTITIONS_PER_PAGE = 2000 };

typedef struct kf_describe_topic_partitions_response_describe_topic_partitions_response_partition partition;

struct settings {
    const char *overrides; /* "name=value,..." */
    int64_t min_isr;
};

static err_t read_settings(struct tool_connection *c, struct str topic, struct settings *ret,
                           struct why *reterr)
{
    struct kf_describe_configs_request_describe_configs_resource resource = {
        .resource_type = RESOURCE_TOPIC, .resource_name = topic, .configuration_keys_n = -1,
    };
    struct kf_describe_configs_request request = { .resources = &resource, .resources_n = 1 };
    const struct kf_describe_configs_response *r;
    err_t e = tool_call(c, KF_API_DESCRIBE_CONFIGS, &request, &r, reterr);

    if (e)
        return e;
    if (r->results_n != 1)
        return why(reterr, ERR_MALFORMED, "the DescribeConfigs response does not contain the topic");
    for (int32_t i = 0; i < r->results->configs_n; i++) {
        struct str name = r->results->configs[i].name, value = r->results->configs[i].value;

        if (str_is(name, "min.insync.replicas"))
            (void)config_parse_int64(arena_text(&c->arena, value), &ret->min_isr);
        if (r->results->configs[i].config_source != SOURCE_IS_DEFAULT)
            ret->overrides = arena_printf(&c->arena, "%s%s%.*s=%.*s", ret->overrides,
                                          *ret->overrides ? "," : "", STR_ARG(name), STR_ARG(value));
    }
    return tool_check_code(r->results->error_code, r->results->error_message, reterr);
}

static void print_ids(const char *label, const int32_t *ids, int32_t n)
{
    printf("\t%s: ", label);
    for (int32_t i = 0; i < n; i++)
        printf("%s%d", i ? "," : "", ids[i]);
}

static void print_partition(struct str topic, const partition *p)
{
    printf("\tTopic: %.*s\tPartition: %d", STR_ARG(topic), p->partition_index);
    if (p->leader_id < 0)
        printf("\tLeader: none");
    else
        print_ids("Leader", &p->leader_id, 1);
    print_ids("Replicas", p->replica_nodes, p->replica_nodes_n);
    print_ids("Isr", p->isr_nodes, p->isr_nodes_n);
    print_ids("Elr", p->eligible_leader_replicas, p->eligible_leader_replicas_n);
    print_ids("LastKnownElr", p->last_known_elr, p->last_known_elr_n);
    putchar('\n');
}

static bool matches_filters(const partition *p, unsigned filters, int64_t min_isr)
{
    return !filters || (filters & ONLY_UNAVAILABLE && p->leader_id < 0) ||
           (filters & ONLY_UNDER_REPLICATED && p->isr_nodes_n < p->replica_nodes_n) ||
           (filters & ONLY_UNDER_MIN_ISR && (p->leader_id < 0 || p->isr_nodes_n < min_isr)) ||
           (filters & ONLY_AT_MIN_ISR && p->isr_nodes_n == min_isr);
}

err_t tool_describe_topic(struct tool_connection *c, const tool_topic *topic, unsigned filters,
                          struct why *reterr)
{
    struct kf_describe_topic_partitions_request_topic_request name = { .name = topic->name };
    struct kf_describe_topic_partitions_request_cursor cursor = { .topic_name = topic->name };
    struct kf_describe_topic_partitions_request request = {
        .topics = &name, .topics_n = 1, .response_partition_limit = PARTITIONS_PER_PAGE, .cursor = &cursor,
    };
    const struct kf_describe_topic_partitions_response *r;
    struct settings settings = { .overrides = "" };
    err_t e = read_settings(c, topic->name, &settings, reterr);

    if (e)
        return e;
    if (!filters)
        printf("Topic: %.*s\tTopicId: %s\tPartitionCount: %d\tReplicationFactor: %d\tConfigs: %s\n",
               STR_ARG(topic->name), uuid_print(&topic->topic_id).text, topic->partitions_n,
               topic->partitions_n ? topic->partitions->replica_nodes_n : 0, settings.overrides);
    for (;;) {
        e = tool_call(c, KF_API_DESCRIBE_TOPIC_PARTITIONS, &request, &r, reterr);
        if (e)
            return e;
        if (r->topics_n != 1)
            return why(reterr, ERR_MALFORMED, "the response does not contain the topic");
        for (int32_t i = 0; i < r->topics->partitions_n; i++)
            if (matches_filters(&r->topics->partitions[i], filters, settings.min_isr))
                print_partition(topic->name, &r->topics->partitions[i]);
        if (!r->next_cursor)
            return tool_check_code(r->topics->error_code, str_of(NULL), reterr);
        cursor.partition_index = r->next_cursor->partition_index;
    }
}
