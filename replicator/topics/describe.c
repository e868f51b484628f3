#include "replicator/topics/describe.h"

#include "api/kafka/api_keys.h"
#include "api/kafka/errors.h"
#include "api/kafka/msg/describe_configs.h"
#include "api/kafka/resource.h"

enum { DYNAMIC_TOPIC_CONFIG = 1 };

static struct description read_result(const struct kf_describe_configs_response_describe_configs_result *r,
                                      struct arena *a)
{
    struct description d = { .error = r->error_code };

    for (int32_t i = 0; i < r->configs_n; i++) {
        const struct kf_describe_configs_response_describe_configs_resource_result *c = &r->configs[i];

        if (c->value.p)
            topic_config_add(&d.config,
                             (struct topic_setting){ arena_text(a, c->name), arena_text(a, c->value),
                                                     c->config_source == DYNAMIC_TOPIC_CONFIG },
                             a);
    }
    return d;
}

static struct kf_describe_configs_request_describe_configs_resource build_resource(const char *const *keys,
                                                                                   struct arena *a)
{
    struct kf_describe_configs_request_describe_configs_resource r = { .resource_type = RESOURCE_TOPIC };
    size_t n = 0;

    while (keys && keys[n])
        n++;
    r.configuration_keys = keys ? arena_array(a, n, sizeof(struct str)) : NULL;
    r.configuration_keys_n = keys ? (int32_t)n : -1;
    for (size_t i = 0; i < n; i++)
        r.configuration_keys[i] = str_of(keys[i]);
    return r;
}

struct description *describe_topics(struct topic_table *t, enum replicator_side side,
                                    struct synced_topic *const *topics, size_t n, const char *const *keys,
                                    struct arena *a)
{
    return describe_topics_at(t, side, KF_ANY_BROKER, topics, n, keys, a);
}

struct description *describe_topics_at(struct topic_table *t, enum replicator_side side, int32_t broker,
                                       struct synced_topic *const *topics, size_t n, const char *const *keys,
                                       struct arena *a)
{
    struct kf_describe_configs_request_describe_configs_resource resource = build_resource(keys, a);
    struct kf_describe_configs_request request = { .resources_n = (int32_t)n };
    struct description *descriptions = arena_array(a, n + 1, sizeof(*descriptions));
    const struct kf_describe_configs_response *response;

    request.resources = arena_array(a, n + 1, sizeof(resource));
    for (size_t i = 0; i < n; i++) {
        resource.resource_name = str_of(side == REPLICATOR_SOURCE ? topics[i]->name : topics[i]->target_name);
        request.resources[i] = resource;
        descriptions[i].error = KF_ERR_UNKNOWN_SERVER_ERROR; /* unless the response mentions the topic */
    }
    if (!n)
        return descriptions;
    if (kf_cluster_call(t->sessions[side], broker, KF_API_DESCRIBE_CONFIGS, -1, &request, a,
                        (const void **)&response, NULL))
        return NULL;
    for (int32_t r = 0; r < response->results_n; r++)
        for (size_t i = 0; i < n; i++)
            if (str_eq(response->results[r].resource_name, request.resources[i].resource_name))
                descriptions[i] = read_result(&response->results[r], a);
    return descriptions;
}

void report_description_error(struct synced_topic *topic, enum topic_step step, enum replicator_side side,
                              int16_t error)
{
    bool is_source = side == REPLICATOR_SOURCE;

    if (error == KF_ERR_TOPIC_AUTHORIZATION_FAILED)
        topic_report_denial(topic, step, side, "DescribeConfigs");
    else if (error == KF_ERR_UNKNOWN_TOPIC_OR_PARTITION)
        problem_clear(&topic->problems[step]);
    else
        problem_set(&topic->problems[step],
                    topic->name ? PROBLEM_TOPIC_CONFIGURATION : PROBLEM_STATE_UNUSABLE, topic->name,
                    "The configuration of topic %s cannot be read from the %s cluster: %s.",
                    is_source ? topic->name : topic->target_name, is_source ? "source" : "target",
                    kf_error_name(error));
}
