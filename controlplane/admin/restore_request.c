#include "controlplane/admin/restore_request.h"

#include <string.h>

#include "api/config/config_keys.h"
#include "common/base64.h"
#include "common/json.h"
#include "controlplane/fleet/encryption/data_keys.h"
#include "controlplane/fleet/network/listeners.h"
#include "controlplane/msk/msk_handlers.h"

static json_t *find_revision(const struct configuration *k, const char *properties)
{
    for (int32_t number = k ? store_configuration_latest(k)->number : 0; number > 0; number--)
        if (strcmp(store_configuration_revision(k, number)->properties, properties) == 0)
            return json_pack("{s:s, s:i}", "arn", k->arn, "revision", number);
    return NULL;
}

static struct configuration *create_configuration(struct call *c, const char *name, const char *properties)
{
    json_t *body = c->body;
    OWNED_BUF encoded = { 0 };

    base64_put(&encoded, slice_make(properties, strlen(properties)));
    c->body = json_pack("{s:s, s:s}", "name", name, "serverProperties", buf_text(&encoded));
    rest_create_configuration(c);
    store_set_json(&c->body, body);
    store_set_json(&c->answer, NULL);
    return call_refused(c) ? NULL : store_configuration_named(c->store, name);
}

/* A revision is recognized by its text, because a restored klammd can have reused its number. */
static void resolve_configuration(struct call *c, const json_t *stored, struct restore_request *r)
{
    const char *name = json_get_text_or_empty(stored, "name"),
               *properties = json_get_text_or_empty(stored, "properties");
    const struct configuration *k = store_configuration_named(c->store, name);
    json_t *info = find_revision(k, properties);

    if (!info) {
        if (k)
            name = arena_printf(c->arena, "%.50s-%.8s", name, rest_new_uuid(c->arena));
        r->created = create_configuration(c, name, properties);
        info = r->created ? json_pack("{s:s, s:i}", "arn", r->created->arn, "revision", 1) : NULL;
    }
    json_object_set_new(r->body, "configurationInfo", info);
}

/* These listeners can be enabled only on an existing cluster. */
static void drop_connectivity(json_t *body, json_t *warnings)
{
    bool has_listener = false;
    struct cluster_spec spec;

    cluster_spec_parse(body, &spec);
    for (int way = 0; way < LISTENERS_OUTER_WAYS; way++)
        has_listener |= listeners_outer_has(&spec, way);
    if (has_listener)
        json_array_append_new(warnings, json_string("Public access and VPC connectivity are not restored. "
                                                    "Enable them with UpdateConnectivity."));
    json_object_del(json_object_get(body, "brokerNodeGroupInfo"), "connectivityInfo");
}

static void name_kms_key(json_t *body)
{
    json_auto_t *info = json_pack("{s:{s:{s:O}}}", "encryptionInfo", "encryptionAtRest", "dataVolumeKMSKeyId",
                                  json_object_get(body, SPEC_VOLUME_KMS_KEY));

    if (info)
        json_object_update_recursive(body, info);
}

static void apply_overrides(struct call *c, json_t *body)
{
    json_t *group = json_object_get(body, "brokerNodeGroupInfo"), *value;
    const char *key;

    json_object_foreach (c->body, key, value) {
        if (strcmp(key, "clusterName") == 0 || strcmp(key, "numberOfBrokerNodes") == 0 ||
            strcmp(key, "clientAuthentication") == 0 || strcmp(key, "loggingInfo") == 0)
            json_object_set_new(body, key, json_deep_copy(value));
        else if (strcmp(key, "clientSubnets") == 0 || strcmp(key, "securityGroups") == 0)
            json_object_set_new(group, key, json_deep_copy(value));
        else if (!config_list_has("restorePointId,rehearse,topics,partial", key))
            call_bad(c, "", "%.64s: a restore has no such parameter.", key);
    }
}

void restore_request_build(struct call *c, const json_t *source, json_t *warnings,
                           struct restore_request *ret)
{
    *ret = (struct restore_request){ .body = json_deep_copy(json_object_get(source, "spec")) };
    json_object_set(ret->body, "tags", json_object_get(source, "tags"));
    drop_connectivity(ret->body, warnings);
    name_kms_key(ret->body);
    apply_overrides(c, ret->body);
    if (!call_refused(c) && json_object_get(source, "configuration"))
        resolve_configuration(c, json_object_get(source, "configuration"), ret);
}

void restore_request_done(struct call *c, struct restore_request *r)
{
    json_decref(r->body);
    if (!r->created || !call_refused(c))
        return;
    store_begin(c->store);
    store_remove_configuration(c->store, r->created);
    call_commit(c);
}
