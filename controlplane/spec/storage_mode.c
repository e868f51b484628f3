#include "controlplane/spec/storage_mode.h"

#include <string.h>

#include "api/config/config_managed.h"
#include "api/rest/members.h"
#include "common/json.h"

enum { VOLUME_GIB_DEFAULT = 1000 };

bool storage_mode_check_tiered_type(const char *instance_type, const char *parameter, struct refusal *r)
{
    return !instance_type || strcmp(instance_type, "kafka.t3.small") != 0 ||
           refuse(r, parameter,
                  "%s: kafka.t3.small does not support the storage mode TIERED. Choose a larger instance "
                  "type.", parameter);
}

static void check_express(const json_t *json, const json_t *subnets, struct refusal *all)
{
    struct refusal one = { 0 };

    if (json_object_get(json_object_get(json, SPEC_GROUP), "storageInfo")) {
        refuse(&one, "storageInfo", "The storageInfo parameter is not supported for Express instance types.");
        refusal_add(all, &one);
    }
    if (subnets && json_array_size(subnets) != EXPRESS_ZONES) {
        refuse(&one, "clientSubnets",
               "clientSubnets: Express brokers require subnets in exactly %d zones, but the list has %zu.",
               EXPRESS_ZONES, json_array_size(subnets));
        refusal_add(all, &one);
    }
    if (json_has_text(json, "storageMode", "LOCAL")) {
        refuse(&one, "storageMode",
               "storageMode: Express brokers always keep their records in the object store. Omit "
               "storageMode, or set it to TIERED.");
        refusal_add(all, &one);
    }
}

static void check_standard(const json_t *json, const struct cluster_spec *spec, struct refusal *all)
{
    struct refusal one = { 0 };

    if (spec->is_tiered && !storage_mode_check_tiered_type(spec->type_name, "storageMode", &one))
        refusal_add(all, &one);
    if (json_object_get(json, "rebalancing")) {
        refuse(&one, "rebalancing", "rebalancing: this setting applies only to Express brokers.");
        refusal_add(all, &one);
    }
}

bool storage_mode_check(const json_t *json, struct refusal *r)
{
    struct cluster_spec spec;

    *r = (struct refusal){ 0 };
    cluster_spec_parse(json, &spec);
    if (spec.is_express)
        check_express(json, spec.subnets, r);
    else
        check_standard(json, &spec, r);
    return !r->parameter[0];
}

bool storage_mode_check_type_change(const struct cluster_spec *spec, const char *target, struct refusal *r)
{
    if (spec->is_express != instance_type_is_express(instance_type_find(target)))
        return refuse(r, "targetInstanceType",
                      "targetInstanceType: a cluster cannot change between Standard and Express brokers (%s "
                      "to %s), because they store their topics differently. Create a new cluster and copy "
                      "the topics to it.", spec->type_name, target);
    return !spec->is_tiered || storage_mode_check_tiered_type(target, "targetInstanceType", r);
}

static bool is_tiering_property(const char *name)
{
    return strncmp(name, "remote.", strlen("remote.")) == 0 ||
           strncmp(name, "log.local.", strlen("log.local.")) == 0;
}

static bool check_property(const struct cluster_spec *spec, const char *name, struct refusal *r)
{
    if (!spec->is_tiered && is_tiering_property(name))
        return refuse(r, "configurationInfo",
                      "configurationInfo: the property %s requires a cluster with the storage mode TIERED.",
                      name);
    if (!spec->is_express && strncmp(name, "klamm.express.", strlen("klamm.express.")) == 0)
        return refuse(r, "configurationInfo", "configurationInfo: the property %s requires Express brokers.",
                      name);
    if (spec->is_express && config_managed_is_fixed_on_express(name))
        return refuse(r, "configurationInfo",
                      "configurationInfo: the property %s is read-only on Express brokers.", name);
    return true;
}

bool storage_mode_check_properties(const struct cluster_spec *spec, const json_t *properties,
                                   struct refusal *r)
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
    json_t *group = json_object_get(spec, SPEC_GROUP), *ebs;
    const struct instance_type *t = instance_type_find(json_get_text(group, "instanceType"));

    if (instance_type_is_express(t)) {
        json_object_set_new(spec, "storageMode", json_string("TIERED"));
        json_object_set_new(spec, SPEC_CACHE_GIB, json_integer(t->cache_gib));
        if (!json_object_get(json_object_get(spec, "rebalancing"), "status"))
            json_object_set_new(spec, "rebalancing", json_pack("{s:s}", "status", "ACTIVE"));
        return;
    }
    if (!json_has_text(spec, "storageMode", "TIERED"))
        json_object_set_new(spec, "storageMode", json_string("LOCAL"));
    ebs = ensure_object(ensure_object(group, "storageInfo"), "ebsStorageInfo");
    if (!json_object_get(ebs, "volumeSize"))
        json_object_set_new(ebs, "volumeSize", json_integer(VOLUME_GIB_DEFAULT));
}
