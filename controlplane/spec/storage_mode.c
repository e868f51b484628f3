#include "controlplane/spec/storage_mode.h"

#include <string.h>

#include "api/config/config_managed.h"
#include "api/rest/members.h"
#include "controlplane/spec/instances.h"

enum { VOLUME_GIB_DEFAULT = 1000 };

static bool is_text(const json_t *value, const char *text)
{
    return json_is_string(value) && strcmp(json_string_value(value), text) == 0;
}

static json_t *get_group(const json_t *spec)
{
    return json_object_get(spec, "brokerNodeGroupInfo");
}

static const char *get_type_name(const json_t *spec)
{
    return json_string_value(json_object_get(get_group(spec), "instanceType"));
}

static const json_t *get_rebalancing_status(const json_t *spec)
{
    return json_object_get(json_object_get(spec, "rebalancing"), "status");
}

bool spec_is_express(const json_t *spec)
{
    return instance_type_is_express(instance_type_find(get_type_name(spec)));
}

bool spec_is_tiered(const json_t *spec)
{
    return is_text(json_object_get(spec, "storageMode"), "TIERED");
}

int64_t spec_get_volume_gib(const json_t *spec)
{
    const json_t *ebs = json_object_get(json_object_get(get_group(spec), "storageInfo"), "ebsStorageInfo");

    return json_integer_value(ebs ? json_object_get(ebs, "volumeSize")
                                  : json_object_get(spec, SPEC_CACHE_GIB));
}

bool spec_is_rebalancing_active(const json_t *spec)
{
    return is_text(get_rebalancing_status(spec), "ACTIVE");
}

bool spec_is_rebalancing_paused(const json_t *spec)
{
    return is_text(get_rebalancing_status(spec), "PAUSED");
}

bool storage_mode_check_tiered_type(const char *instance_type, const char *parameter, struct refusal *r)
{
    return !instance_type || strcmp(instance_type, "kafka.t3.small") != 0 ||
           refuse(r, parameter,
                  "%s: kafka.t3.small does not support the storage mode TIERED. Choose a larger instance "
                  "type.", parameter);
}

static void check_express(const json_t *spec, struct refusal *all)
{
    const json_t *subnets = json_object_get(get_group(spec), "clientSubnets");
    struct refusal one = { 0 };

    if (json_object_get(get_group(spec), "storageInfo")) {
        refuse(&one, "storageInfo", "The storageInfo parameter is not supported for Express instance types.");
        refusal_add(all, &one);
    }
    if (subnets && json_array_size(subnets) != EXPRESS_ZONES) {
        refuse(&one, "clientSubnets",
               "clientSubnets: Express brokers require subnets in exactly %d zones, but the list has %zu.",
               EXPRESS_ZONES, json_array_size(subnets));
        refusal_add(all, &one);
    }
    if (is_text(json_object_get(spec, "storageMode"), "LOCAL")) {
        refuse(&one, "storageMode",
               "storageMode: Express brokers always keep their records in the object store. Omit "
               "storageMode, or set it to TIERED.");
        refusal_add(all, &one);
    }
}

static void check_standard(const json_t *spec, struct refusal *all)
{
    struct refusal one = { 0 };

    if (spec_is_tiered(spec) && !storage_mode_check_tiered_type(get_type_name(spec), "storageMode", &one))
        refusal_add(all, &one);
    if (json_object_get(spec, "rebalancing")) {
        refuse(&one, "rebalancing", "rebalancing: this setting applies only to Express brokers.");
        refusal_add(all, &one);
    }
}

bool storage_mode_check(const json_t *spec, struct refusal *r)
{
    *r = (struct refusal){ 0 };
    if (spec_is_express(spec))
        check_express(spec, r);
    else
        check_standard(spec, r);
    return !r->parameter[0];
}

bool storage_mode_check_type_change(const json_t *spec, const char *target, struct refusal *r)
{
    if (spec_is_express(spec) != instance_type_is_express(instance_type_find(target)))
        return refuse(r, "targetInstanceType",
                      "targetInstanceType: a cluster cannot change between Standard and Express brokers (%s "
                      "to %s), because they store their topics differently. Create a new cluster and copy "
                      "the topics to it.", get_type_name(spec), target);
    return !spec_is_tiered(spec) || storage_mode_check_tiered_type(target, "targetInstanceType", r);
}

static bool is_tiering_property(const char *name)
{
    return strncmp(name, "remote.", strlen("remote.")) == 0 ||
           strncmp(name, "log.local.", strlen("log.local.")) == 0;
}

static bool check_property(const json_t *spec, const char *name, struct refusal *r)
{
    if (!spec_is_tiered(spec) && is_tiering_property(name))
        return refuse(r, "configurationInfo",
                      "configurationInfo: the property %s requires a cluster with the storage mode TIERED.",
                      name);
    if (!spec_is_express(spec) && strncmp(name, "klamm.express.", strlen("klamm.express.")) == 0)
        return refuse(r, "configurationInfo", "configurationInfo: the property %s requires Express brokers.",
                      name);
    if (spec_is_express(spec) && config_managed_is_fixed_on_express(name))
        return refuse(r, "configurationInfo",
                      "configurationInfo: the property %s is read-only on Express brokers.", name);
    return true;
}

bool storage_mode_check_properties(const json_t *spec, const json_t *properties, struct refusal *r)
{
    struct refusal one = { 0 };
    const char *name;
    json_t *value;

    *r = (struct refusal){ 0 };
    json_object_foreach ((json_t *)(uintptr_t)properties, name, value)
        if (!check_property(spec, name, &one))
            refusal_add(r, &one);
    return !r->parameter[0];
}

/* Returns the member `name` of `parent`, which is added as an empty object if it is missing. */
static json_t *ensure_object(json_t *parent, const char *name)
{
    if (!json_object_get(parent, name))
        json_object_set_new(parent, name, json_object());
    return json_object_get(parent, name);
}

void storage_mode_complete(json_t *spec)
{
    const struct instance_type *t = instance_type_find(get_type_name(spec));
    json_t *ebs;

    if (instance_type_is_express(t)) {
        json_object_set_new(spec, "storageMode", json_string("TIERED"));
        json_object_set_new(spec, SPEC_CACHE_GIB, json_integer(t->cache_gib));
        if (!get_rebalancing_status(spec))
            json_object_set_new(spec, "rebalancing", json_pack("{s:s}", "status", "ACTIVE"));
        return;
    }
    if (!spec_is_tiered(spec))
        json_object_set_new(spec, "storageMode", json_string("LOCAL"));
    ebs = ensure_object(ensure_object(get_group(spec), "storageInfo"), "ebsStorageInfo");
    if (!json_object_get(ebs, "volumeSize"))
        json_object_set_new(ebs, "volumeSize", json_integer(VOLUME_GIB_DEFAULT));
}
