#include "controlplane/fleet/objects/claims.h"

#include "common/clock.h"
#include "common/json.h"
#include "common/log.h"
#include "controlplane/objects/folder.h"
#include "controlplane/store/marks.h"
#include "controlplane/store/scram_users.h"
#include "controlplane/store/touch.h"

/* A connected agent reports at least this often. */
enum { REPORT_AGE_MS_MAX = 10000 };

json_t *claims_get_all(struct store *s)
{
    return store_document(s, DOCUMENT_OBJECT_CLAIMS, "");
}

const json_t *claims_find(struct store *s, const char *uuid)
{
    return json_object_get(claims_get_all(s), uuid);
}

enum folder_phase claim_get_phase(const json_t *claim)
{
    return folder_phase_parse(json_get_text_or_empty(claim, "phase"));
}

bool claim_has_folder(const json_t *claim, const char *folder)
{
    return strcmp(json_get_text_or_empty(claim, "folder"), folder) == 0 &&
           claim_get_phase(claim) != FOLDER_SUPERSEDED;
}

const json_t *claim_get_copy(const json_t *claim)
{
    return json_object_get(json_object_get(claim, "restore"), "copy");
}

struct cluster *claim_find_cluster(struct store *s, const json_t *claim)
{
    return store_cluster(s, str_of(json_get_text_or_empty(claim, "arn")));
}

json_t *claim_new(const struct config *config, const struct cluster *c, const char *folder,
                  enum folder_phase phase)
{
    OWNED_MEM char *location = objects_config_format_location(&config->objects);

    return json_pack("{s:s, s:s, s:s, s:s, s:s, s:i, s:[]}", "name", c->name, "arn", c->arn, "phase",
                     folder_phase_name(phase), "location", location, "folder", folder, "epoch", 1, "sources");
}

/* Takes `claim` over; NULL removes it. */
static void replace_claim(struct store *s, const char *uuid, json_t *claim)
{
    json_t *all = claims_get_all(s) ? json_copy(claims_get_all(s)) : json_object();
    const struct cluster *c = store_cluster_by_uuid(s, str_of(uuid));

    marks_note_cluster_change(c);
    store_marks(s)->has_orphans |= !c;
    if (claim && claim_get_phase(claim) == FOLDER_SUPERSEDED) /* any node may run a stray of the cluster */
        agenda_mark_all(&store_marks(s)->nodes);
    if (claim)
        json_object_set_new(all, uuid, claim);
    else
        json_object_del(all, uuid);
    store_put_document(s, DOCUMENT_OBJECT_CLAIMS, "", all);
}

void claims_update(struct store *s, const char *uuid, json_t *changes)
{
    json_t *claim = claims_find(s, uuid) ? json_deep_copy(claims_find(s, uuid)) : json_object(), *value;
    struct cluster *c;
    const char *key;

    json_object_foreach (changes, key, value) {
        if (json_is_null(value))
            json_object_del(claim, key);
        else
            json_object_set(claim, key, value);
    }
    json_decref(changes);
    c = claim_find_cluster(s, claim);
    replace_claim(s, uuid, claim);
    if (!c)
        return;
    list_each (node, &c->processes)
        (void)store_touch_node(s, store_node(s, str_of(list_item(node, struct process, node)->host)));
}

void claims_set_phase(struct store *s, const char *uuid, enum folder_phase phase)
{
    if (phase == FOLDER_FORGOTTEN)
        replace_claim(s, uuid, NULL);
    else
        claims_update(s, uuid, json_pack("{s:s}", "phase", folder_phase_name(phase)));
}

void claims_stop_cluster(struct store *s, struct cluster *c, const char *code, const char *message,
                         int64_t now_ms)
{
    struct operation *o = store_active_operation(s, c);

    list_each (node, &c->processes) {
        struct process *p = list_item(node, struct process, node);

        if (p->wanted != WANTED_RUN)
            continue;
        p->wanted = WANTED_STOPPED;
        store_touch_process(s, p);
    }
    if (o) {
        o->state = OPERATION_FAILED;
        o->ended_ms = now_ms;
        store_set_text(&o->error_code, code);
        store_set_text(&o->error_message, message);
        store_put_operation(s, o);
    }
    c->state = CLUSTER_FAILED;
    store_set_text(&c->state_code, code);
    store_set_text(&c->state_message, message);
    store_put_cluster(s, c);
}

enum folder_use claim_get_use(const json_t *claim)
{
    if (json_object_get(claim, "isSource"))
        return FOLDER_USE_SOURCE;
    return claim_get_copy(claim) ? FOLDER_USE_COPY : FOLDER_USE_ORDINARY;
}

bool claim_deletes_objects(const json_t *claim)
{
    return claim && folder_choose_phase(claim_get_phase(claim), FOLDER_CLUSTER_GONE, claim_get_use(claim)) ==
                        FOLDER_DELETING;
}

const char *claims_explain_deletion(struct store *s, const struct cluster *c)
{
    const json_t *claim = claims_find(s, c->uuid);

    if (claim_deletes_objects(claim))
        return " Its objects in the object store are also deleted, including any restore points.";
    return claim ? " No objects are deleted from the object store." : "";
}

const struct cluster *claims_find_copier(struct store *s, const struct cluster *source)
{
    const json_t *own = claims_find(s, source->uuid);
    const char *uuid;
    json_t *claim;

    if (!claim_deletes_objects(own))
        return NULL;
    json_object_foreach (claims_get_all(s), uuid, claim) {
        const struct cluster *c = claim_find_cluster(s, claim);

        if (c && c->state == CLUSTER_CREATING &&
            claim_has_folder(own, json_get_text_or_empty(claim_get_copy(claim), "folder")))
            return c;
    }
    return NULL;
}

void claims_supersede(struct store *s, const char *uuid, const char *successor_arn, int64_t now_ms)
{
    struct cluster *c = claim_find_cluster(s, claims_find(s, uuid));
    OWNED_MEM char *message =
        mem_printf("The cluster %s has taken over this cluster's objects, so this cluster cannot run again. "
                   "Deleting it does not delete the objects.",
                   successor_arn);

    log_event(LOG_WARN, "cluster_superseded", "name=%s by=%s",
              json_get_text_or_empty(claims_find(s, uuid), "name"), successor_arn);
    if (c && c->state != CLUSTER_DELETING)
        claims_stop_cluster(s, c, CLAIM_SUPERSEDED, message, now_ms);
    claims_set_phase(s, uuid, FOLDER_SUPERSEDED);
}

json_t *claims_list_superseded(struct store *s)
{
    json_t *list = json_array(), *claim;
    const char *uuid;

    json_object_foreach (claims_get_all(s), uuid, claim) {
        if (!folder_is_pending(claim_get_phase(claim)))
            json_array_extend(list, json_object_get(claim, "sources"));
        if (claim_get_phase(claim) == FOLDER_SUPERSEDED)
            json_array_append_new(list, json_string(uuid));
    }
    return list;
}

const struct process *claims_find_running_process(struct store *s, struct cluster *c)
{
    list_each (node, &c->processes) {
        const struct process *p = list_item(node, struct process, node);
        const struct node *n = store_node(s, str_of(p->host));

        if (n && n->reported_ms && !n->has_hung_up && clock_mono_ms() - n->reported_ms < REPORT_AGE_MS_MAX &&
            p->seen == SEEN_RUNNING)
            return p;
    }
    return NULL;
}

const char *claims_find_stray_node(struct store *s, const char *uuid)
{
    const char *node;
    json_t *list;

    json_object_foreach (store_strays(s), node, list)
        for (size_t i = 0; i < json_array_size(list); i++)
            if (strncmp(json_get_text_or_empty(json_array_get(list, i), "id"), uuid, strlen(uuid)) == 0)
                return node;
    return NULL;
}

static json_t *describe_configuration(struct store *s, const struct cluster *c)
{
    const struct configuration *k = store_configuration(s, str_of(cluster_get_spec(c)->configuration_arn));
    long number = cluster_get_spec(c)->configuration_revision;
    const struct configuration_revision *r = k ? store_configuration_revision(k, number) : NULL;

    return r ? json_pack("{s:s, s:s, s:i, s:s}", "arn", k->arn, "name", k->name, "revision", r->number,
                         "properties", r->properties)
             : NULL;
}

json_t *claim_describe(struct store *s, const struct cluster *c, const json_t *claim)
{
    json_t *o = json_pack("{s:i, s:s, s:O, s:O, s:s, s:s, s:O*}", "version", FOLDER_DESCRIPTION_VERSION,
                          "owner", c->uuid, "epoch", json_object_get(claim, "epoch"), "sources",
                          json_object_get(claim, "sources"), "name", c->name, "arn", c->arn, "key",
                          json_object_get(claim, "key"));
    json_t *copy;

    if (!claim_get_copy(claim))
        json_object_set(o, "restoredFrom", json_object_get(json_object_get(claim, "restore"), "source"));
    if (cluster_get_spec(c)->is_express)
        json_object_update_new(o, json_pack("{s:O, s:O, s:s*, s:O*, s:o*}", "spec", c->spec, "tags", c->tags,
                                            "policy", c->policy, "users", scram_users_stored(s, c),
                                            "configuration", describe_configuration(s, c)));
    copy = json_deep_copy(o);
    json_decref(o);
    return copy;
}
