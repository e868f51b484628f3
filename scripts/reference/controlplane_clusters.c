/* Prints the instance types, the Kafka versions and the properties of a configuration as JSON, for
 * clusters.py. */
#include <jansson.h>
#include <stdio.h>

#include "api/config/config_managed.h"
#include "api/config/config_removed.h"
#include "api/rest/configuration.h"
#include "api/rest/kafka_version.h"
#include "controlplane/spec/instances.h"

static json_t *list_types(void)
{
    json_t *ret = json_array();

    for (unsigned i = 0; instance_type_at(i); i++) {
        const struct instance_type *t = instance_type_at(i);

        json_array_append_new(
            ret, json_pack("{s:s, s:b, s:i, s:i, s:i, s:i, s:i, s:i, s:i, s:i, s:i}", "name", t->name,
                           "express", instance_type_is_express(t), "vcpus", t->vcpus, "memory_gib",
                           t->memory_gib, "network_mbps", t->network_mbps, "partitions_recommended",
                           t->partitions_recommended, "partitions_max", t->partitions_max,
                           "throughput_mib_max", t->throughput_mib_max, "cache_gib", t->cache_gib,
                           "ingress_kb_per_s", t->ingress_kb_per_s, "egress_kb_per_s", t->egress_kb_per_s));
    }
    return ret;
}

static json_t *list_versions(void)
{
    json_t *ret = json_array();

    for (size_t i = 0; kafka_version_name(i); i++) {
        const char *name = kafka_version_name(i);
        const char *kind = kafka_version_is_zookeeper(name) ? "ZooKeeper"
                           : kafka_version_is_legacy(name)  ? "KRaft 3"
                                                            : "Kafka 4";

        json_array_append_new(ret, json_pack("{s:s, s:s, s:s}", "name", name, "kind", kind, "release",
                                             kafka_version_release(name)));
    }
    return ret;
}

static json_t *list_allowed(void)
{
    json_t *ret = json_array();

    for (size_t i = 0; configuration_allowed_at(i); i++) {
        const char *name = configuration_allowed_at(i);

        json_array_append_new(ret, json_pack("{s:s, s:b}", "name", name, "fixed_on_express",
                                             config_managed_is_fixed_on_express(name)));
    }
    return ret;
}

static json_t *list_removed(void)
{
    json_t *ret = json_array();

    for (size_t i = 0; config_removed_broker_key_at(i); i++) {
        const struct config_removed *key = config_removed_broker_key_at(i);
        json_t *successors = json_array();

        for (const char *const *successor = key->successors; *successor; successor++)
            json_array_append_new(successors, json_string(*successor));
        json_array_append_new(ret, json_pack("{s:s, s:s?, s:o}", "name", key->name, "reason", key->reason,
                                             "successors", successors));
    }
    return ret;
}

int main(void)
{
    json_t *tables = json_pack("{s:o, s:o, s:o, s:o}", "types", list_types(), "versions", list_versions(),
                               "allowed", list_allowed(), "removed", list_removed());
    int failed = json_dumpf(tables, stdout, 0);

    json_decref(tables);
    return failed ? 1 : 0;
}
