#include "controlplane/spec/cluster_spec.h"

#include "common/json.h"

static void parse_group(const json_t *json, struct cluster_spec *ret)
{
    const json_t *group = json_object_get(json, SPEC_GROUP);
    const json_t *ebs = json_object_get(json_object_get(group, "storageInfo"), "ebsStorageInfo");

    ret->type_name = json_get_text_or_empty(group, "instanceType");
    ret->type = instance_type_find(ret->type_name);
    ret->is_express = instance_type_is_express(ret->type);
    ret->subnets = json_object_get(group, "clientSubnets");
    ret->security_groups = json_object_get(group, "securityGroups");
    ret->connectivity = json_object_get(group, "connectivityInfo");
    ret->is_public = security_is_public(ret->connectivity);
    security_of_vpc(ret->connectivity, &ret->vpc);
    ret->volume_gib = ebs ? json_get_int(ebs, "volumeSize") : json_get_int(json, SPEC_CACHE_GIB);
    ret->provisioned_throughput = json_object_get(ebs, "provisionedThroughput");
    if (json_get_bool(ret->provisioned_throughput, "enabled"))
        ret->throughput_mib = json_get_int(ret->provisioned_throughput, "volumeThroughput");
}

void cluster_spec_parse(const json_t *json, struct cluster_spec *ret)
{
    const json_t *prometheus = json_object_get(json_object_get(json, "openMonitoring"), "prometheus");
    const json_t *configuration = json_object_get(json, "configurationInfo");
    const json_t *rebalancing = json_object_get(json, "rebalancing");

    memset(ret, 0, sizeof(*ret));
    parse_group(json, ret);
    security_of(json, &ret->security);
    ret->listeners_before = json_object_get(json, LISTENERS_BEFORE);
    ret->has_listeners_apart = json_object_get(json, LISTENERS_APART) != NULL;
    ret->kafka_version = json_get_text(json, "kafkaVersion");
    ret->configuration_arn = json_get_text_or_empty(configuration, "arn");
    ret->configuration_revision = (long)json_get_int(configuration, "revision");
    ret->is_tiered = json_has_text(json, "storageMode", "TIERED");
    ret->is_rebalancing_active = json_has_text(rebalancing, "status", "ACTIVE");
    ret->is_rebalancing_paused = json_has_text(rebalancing, "status", "PAUSED");
    ret->monitoring_level = json_get_text(json, "enhancedMonitoring");
    ret->exports_jmx = json_get_bool(json_object_get(prometheus, "jmxExporter"), "enabledInBroker");
    ret->exports_node = json_get_bool(json_object_get(prometheus, "nodeExporter"), "enabledInBroker");
}

static void set_member(json_t *object, const char *name, size_t name_n, json_t *value)
{
    if (value && !json_is_null(value))
        json_object_setn_new(object, name, name_n, value);
    else
        json_object_deln(object, name, name_n);
}

json_t *cluster_spec_copy_with(const json_t *json, const char *path, json_t *value)
{
    json_t *copy = json_copy((json_t *)(uintptr_t)json);
    size_t n = strcspn(path, ".");

    if (path[n])
        value = cluster_spec_copy_with(json_object_getn(json, path, n), path + n + 1, value);
    set_member(copy, path, n, value);
    return copy;
}

json_t *cluster_spec_merge(const json_t *json, const json_t *members)
{
    json_t *copy = json_copy((json_t *)(uintptr_t)json), *value;
    const char *name;

    json_object_foreach ((json_t *)(uintptr_t)members, name, value)
        set_member(copy, name, strlen(name), json_incref(value));
    return copy;
}
