/* Versions of Apache Kafka: which there are, which follow on one, and a cluster's way to a newer one. */
#include "api/rest/kafka_version.h"
#include "controlplane/msk/configurations.h"
#include "controlplane/msk/msk_handlers.h"
#include "controlplane/msk/update.h"

void rest_list_kafka_versions(struct call *c)
{
    json_t *items = json_array();
    struct page page;

    c->answer = json_pack("{s:o}", "kafkaVersions", items);
    if (!call_page(c, &page))
        return;
    for (size_t i = 0; kafka_version_name(i); i++)
        if (page_take(&page, arena_printf(c->arena, "%zu", i)))
            json_array_append_new(items, json_pack("{s:s, s:s}", "version", kafka_version_name(i), "status",
                                                   "ACTIVE"));
    page_end(c, &page);
}

static json_t *list_targets(const char *version)
{
    json_t *ret = json_array();

    for (size_t i = 0; kafka_version_name(i); i++)
        if (kafka_version_is_offered(version, kafka_version_name(i)))
            json_array_append_new(ret, json_string(kafka_version_name(i)));
    return ret;
}

void rest_get_compatible_kafka_versions(struct call *c)
{
    struct str arn = call_query(c, "clusterArn", 0);
    json_t *items = json_array();
    const struct cluster *cluster = NULL;

    c->answer = json_pack("{s:o}", "compatibleKafkaVersions", items);
    if (arn.p) {
        c->parameters[0] = arn;
        cluster = call_cluster(c);
        if (!cluster)
            return;
    }
    for (size_t i = 0; kafka_version_name(i); i++) {
        const char *source = kafka_version_name(i);

        if (!cluster || strcmp(source, cluster_get_spec(cluster)->kafka_version) == 0)
            json_array_append_new(items, json_pack("{s:s, s:o}", "sourceVersion", source, "targetVersions",
                                                   list_targets(source)));
    }
}

static void refuse_target(struct call *c, const char *target, const char *now)
{
    bool needs_migration = kafka_version_is_zookeeper(now) && kafka_version_release(target) &&
                           !kafka_version_is_zookeeper(target);
    json_auto_t *targets = list_targets(now);
    OWNED_BUF all = { 0 };

    for (size_t i = 0; i < json_array_size(targets); i++)
        buf_printf(&all, "%s%s", i ? ", " : "", json_string_value(json_array_get(targets, i)));
    call_bad(c, "targetKafkaVersion",
             "Unsupported KafkaVersion [%.64s]. Valid values: [%s]. The cluster runs %s and can only be "
             "upgraded to a newer version.%s", target, buf_text(&all), now,
             needs_migration ? " As in MSK, the path to the KRaft versions and to Kafka 4 leads through "
                               "3.9.x and then 3.9.x.kraft." : "");
}

static void check_target(struct call *c, const char *target, const char *now)
{
    if (!target)
        call_bad(c, "targetKafkaVersion", "The request is missing a required parameter: targetKafkaVersion.");
    else if (strcmp(target, now) == 0)
        call_bad(c, "targetKafkaVersion", "targetKafkaVersion: the cluster already runs %s.", now);
    else if (!kafka_version_can_upgrade(now, target))
        refuse_target(c, target, now);
}

/* Every process is started anew, so that it runs what its node has installed; then features are raised. */
static void upgrade(struct call *c, struct cluster *cluster, const char *target, json_t *configuration)
{
    struct operation *o = update_begin(c, cluster, "UPDATE_CLUSTER_KAFKA_VERSION");

    json_object_set_new(o->source, "kafkaVersion", json_string(cluster_get_spec(cluster)->kafka_version));
    json_object_set_new(o->target, "kafkaVersion", json_string(target));
    json_object_set_new(o->plan, "release", json_string(target));
    if (configuration)
        configuration_set(cluster, o, configuration);
    update_touch(c, o, "restart", NULL, true);
    update_answer(c, cluster, o);
}

void rest_update_kafka_version(struct call *c)
{
    struct cluster *cluster = update_cluster(c, true);
    const char *target = json_string_value(json_object_get(c->body, "targetKafkaVersion"));
    const json_t *info = json_object_get(c->body, "configurationInfo");
    json_auto_t *configuration = NULL;

    if (!cluster)
        return;
    check_target(c, target, cluster_get_spec(cluster)->kafka_version);
    if (info && !json_is_null(info))
        configuration = configuration_wanted(c, cluster, info);
    if (!call_refused(c) && update_partitions_fit(c, cluster, NULL, "targetKafkaVersion"))
        upgrade(c, cluster, target, configuration);
}
