#include "controlplane/spec/validate_throughput.h"

#include "controlplane/spec/instances.h"

bool validate_throughput(const json_t *throughput, const char *instance_type, int64_t volume_gib,
                         struct refusal *r)
{
    const struct instance_type *t = instance_type_find(instance_type);
    const json_t *given = json_object_get(throughput, "volumeThroughput");
    long long mib = json_integer_value(given);

    if (!t || !json_is_true(json_object_get(throughput, "enabled")))
        return true;
    if (!t->throughput_mib_max)
        return refuse(r, "provisionedThroughput",
                      "provisionedThroughput: %s does not support provisioned throughput. It requires "
                      "kafka.m5.4xlarge, kafka.m7g.2xlarge or a larger instance type.", t->name);
    if (volume_gib < PROVISIONED_VOLUME_GIB_MIN)
        return refuse(r, "provisionedThroughput",
                      "provisionedThroughput: the volumes must have at least %d GiB, but have %lld GiB.",
                      PROVISIONED_VOLUME_GIB_MIN, (long long)volume_gib);
    if (!given)
        return refuse(r, "volumeThroughput",
                      "volumeThroughput: must be specified when provisionedThroughput is enabled.");
    return (mib >= PROVISIONED_MIB_MIN && mib <= t->throughput_mib_max) ||
           refuse(r, "volumeThroughput", "volumeThroughput: %lld must be from %d to %d MiB/s for %s.", mib,
                  PROVISIONED_MIB_MIN, t->throughput_mib_max, t->name);
}

bool validate_group_throughput(const json_t *group, struct refusal *r)
{
    const json_t *ebs = json_object_get(json_object_get(group, "storageInfo"), "ebsStorageInfo");
    const json_t *size = json_object_get(ebs, "volumeSize");

    return validate_throughput(json_object_get(ebs, "provisionedThroughput"),
                               json_string_value(json_object_get(group, "instanceType")),
                               size ? json_integer_value(size) : PROVISIONED_VOLUME_GIB_MIN, r);
}
