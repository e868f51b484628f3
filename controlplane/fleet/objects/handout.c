#include "controlplane/fleet/objects/handout.h"

#include <string.h>

#include "api/agent/objects.h"
#include "common/json.h"
#include "common/log.h"
#include "controlplane/fleet/objects/claims.h"
#include "controlplane/fleet/objects/restores.h"
#include "controlplane/objects/folder.h"
#include "controlplane/reconcile/plan.h"

static bool needs_store(struct store *s, const struct process *p, const json_t *claim)
{
    if (p->kind == PROCESS_CONTROLLER)
        return json_object_get(claim, "restore") != NULL;
    return plan_get_spec(store_active_operation(s, p->cluster), p).is_tiered;
}

/* Older brokers restore only the newest point, and all of it. */
static bool has_restore_options(const json_t *claim)
{
    const json_t *restore = json_object_get(claim, "restore"), *newest = json_object_get(restore, "newest");

    return json_object_get(restore, "topics") || json_object_get(restore, "partial") ||
           (newest && !json_equal(newest, json_object_get(restore, "name")));
}

/* Returns NULL if the process can have its store. */
static const char *find_obstacle(const struct objects_config *config, const json_t *poll, const json_t *claim)
{
    bool has_new_agent = json_is_true(json_object_get(poll, OBJECTS_RESTORE_OPTIONS));
    enum folder_phase phase = claim_get_phase(claim);

    if (!json_is_true(json_object_get(poll, "objectStore")))
        return "the node's agent is too old for the object store; upgrade it";
    if ((config->proxy || config->encryption || config->storage_class) &&
        !json_is_true(json_object_get(poll, OBJECTS_S3_OPTIONS)))
        return "the node's agent is too old for object_store.proxy, server_side_encryption and "
               "storage_class; upgrade it";
    if (!claim)
        return "waiting for klammd to create the data key of the object store";
    if (!has_new_agent && has_restore_options(claim))
        return "the node's agent is too old for the options of this restore; upgrade it";
    if (phase == FOLDER_WATCHING)
        return "waiting for klammd to confirm that the source has stopped";
    if (phase == FOLDER_COPYING)
        return "waiting for klammd to copy the restore point";
    if (folder_is_pending(phase))
        return has_new_agent ? NULL : RESTORES_AWAITING_TAKEOVER;
    return folder_is_usable(phase) ? NULL : "waiting for klammd to prepare the object store";
}

static json_t *list_brokers(const struct cluster *c)
{
    OWNED_BUF text = { 0 };

    list_each (node, &c->processes) {
        const struct process *p = list_item(node, struct process, node);

        if (p->kind == PROCESS_BROKER)
            buf_printf(&text, "%s%d:%s", text.n ? "," : "", p->node_id, p->zone);
    }
    return json_string(buf_text(&text));
}

static void add_file(json_t *to, const char *member, bool is_used, const struct store_file *f)
{
    if (is_used)
        json_object_set_new(to, member, f->text ? json_incref(f->text) : json_string(""));
}

static json_t *describe_store(const struct object_keeper *k, const struct cluster *c, const json_t *claim)
{
    const struct objects_config *config = &k->o.config->objects;
    const json_t *point = json_object_get(claim, "restore");
    json_t *prefix = json_sprintf("%s%s" FOLDER_ROOT "%s", config->prefix ? config->prefix : "",
                                  config->prefix ? "/" : "", json_get_text_or_empty(claim, "folder"));
    json_t *o = json_pack("{s:s, s:s*, s:o, s:s*, s:b, s:b}", "endpoint", config->endpoint, "bucket",
                          config->bucket, "prefix", prefix, "region", config->region, "virtualHosted",
                          config->virtual_hosted, "encrypted", json_object_get(claim, "key") != NULL);

    json_object_update_new(o, json_pack("{s:s*, s:s*, s:s*, s:s*}", "proxy", config->proxy,
                                        "serverSideEncryption", config->encryption, "kmsKeyId",
                                        config->kms_key_id, "storageClass", config->storage_class));
    add_file(o, "credentials", config->credentials_file || config->temporary_credentials,
             &k->files.credentials);
    add_file(o, "ca", config->ca_file != NULL, &k->files.ca);
    if (point) {
        json_object_set_new(o, "restorePoint",
                            json_sprintf("%s/%s", json_get_text_or_empty(point, "storeId"),
                                         json_get_text_or_empty(point, "name")));
        json_object_set_new(o, "restoreBrokers", list_brokers(c));
        json_object_set(o, "restoreTopics", json_object_get(point, "topics"));
        json_object_set(o, "restorePartial", json_object_get(point, "partial"));
        if (folder_is_pending(claim_get_phase(claim)))
            json_object_set_new(o, "restoreHold", json_true());
    }
    return o;
}

static void add_key(const struct object_keeper *k, const char *id, const json_t *claim, json_t *keys)
{
    const json_t *entry = json_object_get(claim, "key");
    uint8_t key[VOLUME_KEY_BYTES];

    if (entry && !object_keeper_unwrap_key(k, entry, key, NULL))
        volume_keys_add(keys, id, OBJECTS_KEY_ID, key);
    explicit_bzero(key, sizeof(key));
}

void object_handout_add_key(const struct object_keeper *k, const struct node *n, const char *id, json_t *keys)
{
    const struct process *p = store_process(k->o.store, str_of(id));
    const json_t *claim = p ? claims_find(k->o.store, p->cluster->uuid) : NULL;

    if (claim && strcmp(p->host, n->name) == 0 && needs_store(k->o.store, p, claim) &&
        folder_is_usable(claim_get_phase(claim)))
        add_key(k, id, claim, keys);
}

/* Returns false if the process must be left out. */
static bool complete_process(const struct object_keeper *k, const struct node *n, const json_t *poll,
                             json_t *wanted, json_t *keys)
{
    const char *id = json_get_text_or_empty(wanted, "id"), *obstacle;
    struct process *p = store_process(k->o.store, str_of(id));
    const json_t *claim = p ? claims_find(k->o.store, p->cluster->uuid) : NULL;

    if (!p || json_is_true(json_object_get(wanted, "gone")))
        return true;
    if (claim && claim_get_phase(claim) == FOLDER_SUPERSEDED)
        json_object_set_new(wanted, "stopped", json_true());
    if (!needs_store(k->o.store, p, claim))
        return true;
    obstacle = find_obstacle(&k->o.config->objects, poll, claim);
    if (!obstacle) {
        json_object_set_new(wanted, "objectStore", describe_store(k, p->cluster, claim));
        if (strcmp(p->host, n->name) == 0)
            add_key(k, id, claim, keys);
    }
    if (!obstacle || json_is_true(json_object_get(wanted, "stopped")))
        return true;
    if (!p->reason || strcmp(p->reason, obstacle) != 0)
        log_event(LOG_INFO, "process_withheld", "id=%s node=%s reason=\"%s\"", id, n->name, obstacle);
    store_set_text(&p->reason, obstacle);
    return false;
}

void object_handout_answer_poll(const struct object_keeper *k, const struct node *n, const json_t *poll,
                                json_t *response)
{
    json_t *processes = json_object_get(response, "processes"), *keys = json_array();
    json_t *superseded = claims_list_superseded(k->o.store);

    for (size_t i = 0; i < json_array_size(processes);) {
        if (complete_process(k, n, poll, json_array_get(processes, i), keys))
            i++;
        else
            json_array_remove(processes, i);
    }
    if (json_array_size(keys))
        json_object_set(response, "objectKeys", keys);
    if (json_array_size(superseded))
        json_object_set(response, "superseded", superseded);
    json_decref(keys);
    json_decref(superseded);
}
