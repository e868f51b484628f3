#include "controlplane/admin/restore.h"

#include <string.h>

#include "api/agent/fields.h"
#include "api/rest/storage_mode.h"
#include "controlplane/admin/restore_request.h"
#include "controlplane/call/later.h"
#include "controlplane/fleet/act.h"
#include "controlplane/fleet/objects/claims.h"
#include "controlplane/fleet/objects/survey.h"
#include "controlplane/msk/msk_handlers.h"
#include "controlplane/msk/scram.h"
#include "controlplane/objects/objects.h"
#include "controlplane/store/event.h"
#include "controlplane/store/scram_users.h"

struct restore {
    const json_t *entry; /* of the survey */
    json_t *source;      /* its description */
    json_t *warnings;
};

static bool check_configured(struct call *c)
{
    if (!objects_are_configured(c->config))
        call_bad(c, "", "klammd has no object store. Set object_store in klammd.yaml.");
    return !call_refused(c);
}

static json_t *get_point_time(const json_t *entry)
{
    return json_time(json_integer_value(json_object_get(json_object_get(entry, "point"), "timeMs")));
}

static json_t *describe_point(struct call *c, const json_t *entry)
{
    json_t *source = survey_describe_source(c->store, entry), *o;
    struct why reason;
    err_t e = survey_check(fleet_objects(c->fleet), c->store, entry, &reason);

    o = json_pack("{s:s, s:o, s:s, s:s, s:b, s:s*}", "restorePointId", field_text(entry, "id"), "time",
                  get_point_time(entry), "clusterName", field_text(source, "name"), "clusterArn",
                  field_text(source, "arn"), "restorable", !e, "reason", e ? reason.text : NULL);
    json_decref(source);
    return o;
}

static void answer_listing(void *ctx, const json_t *entries, const char *reason)
{
    struct call *c = later_call(ctx);

    if (entries)
        c->answer = json_pack("{s:[]}", "restorePoints");
    else
        call_refuse(c, 503, "ServiceUnavailableException", "", "The object store cannot be read: %s.",
                    reason);
    for (size_t i = 0; i < json_array_size(entries); i++)
        json_array_append_new(json_object_get(c->answer, "restorePoints"),
                              describe_point(c, json_array_get(entries, i)));
    later_finish(ctx);
}

void rest_klamm_list_restore_points(struct call *c)
{
    if (check_configured(c))
        survey_start(fleet_objects(c->fleet), answer_listing, call_later(c));
}

/* --- the transaction that creates the cluster --- */

static void add_source(json_t *sources, const char *uuid)
{
    json_t *text = json_string(uuid);
    bool is_listed = false;

    for (size_t i = 0; i < json_array_size(sources); i++)
        is_listed |= json_equal(json_array_get(sources, i), text);
    if (!is_listed)
        json_array_append(sources, text);
    json_decref(text);
}

/* `earlier` is a description or a claim. */
static void succeed_owner(json_t *claim, const json_t *earlier, const char *owner)
{
    const json_t *sources = json_object_get(earlier, "sources");
    json_int_t epoch = json_integer_value(json_object_get(earlier, "epoch")) + 1;

    for (size_t i = 0; i < json_array_size(sources); i++)
        if (json_is_string(json_array_get(sources, i)))
            add_source(json_object_get(claim, "sources"), json_string_value(json_array_get(sources, i)));
    add_source(json_object_get(claim, "sources"), owner);
    if (epoch > json_integer_value(json_object_get(claim, "epoch")))
        json_object_set_new(claim, "epoch", json_integer(epoch));
}

static void take_folder_over(struct call *c, const struct cluster *cluster, const struct restore *r)
{
    json_t *claim = claim_new(c->config, cluster, field_text(r->entry, "folder"), FOLDER_CLAIMING);
    const char *claimant = survey_find_claimant(c->store, r->entry);

    json_object_set(claim, "key", json_object_get(r->source, "key"));
    json_object_set(claim, "restore", json_object_get(r->entry, "point"));
    succeed_owner(claim, r->source, field_text(r->source, "owner"));
    if (claimant) {
        claimant = arena_text(c->arena, str_of(claimant));
        succeed_owner(claim, claims_find(c->store, claimant), claimant);
        claims_supersede(c->store, claimant, cluster->arn, c->now_ms);
    }
    claims_update(c->store, cluster->uuid, claim);
    if (json_object_get(cluster->spec, SPEC_VOLUME_KMS_KEY) && !json_object_get(r->source, "key"))
        json_array_append_new(r->warnings, json_string("The volumes are encrypted, but the objects are not, "
                                                       "because the source did not encrypt them."));
}

static void copy_users(struct call *c, const struct cluster *cluster, const struct restore *r)
{
    json_t *stored = json_object_get(r->source, "users"), *users;

    if (!json_object_size(stored))
        return;
    users = scram_users_copy(c->config->data_dir, field_text(r->source, "owner"), stored, cluster);
    if (json_object_size(users) < json_object_size(stored))
        json_array_append_new(r->warnings,
                              json_sprintf("%zu SCRAM users are not restored, because another installation "
                                           "of klammd encrypted their credentials.",
                                           json_object_size(stored) - json_object_size(users)));
    store_put_resource(c->store, arena_printf(c->arena, SCRAM_USERS_PREFIX "%s", cluster->uuid), users);
}

/* The ARNs of a cluster, its topics and its groups all contain "/NAME/UUID". */
static void copy_policy(struct cluster *cluster, const struct restore *r)
{
    const char *rest = field_text(r->source, "policy"), *old = strchr(field_text(r->source, "arn"), '/'), *at;
    OWNED_BUF text = { 0 };
    char version[15];

    if (!*rest)
        return;
    for (; old && (at = strstr(rest, old)); rest = at + strlen(old))
        buf_printf(&text, "%.*s%s", (int)(at - rest), rest, strchr(cluster->arn, '/'));
    buf_put_text(&text, rest);
    act_new_version(version);
    store_set_text(&cluster->policy, buf_text(&text));
    store_set_text(&cluster->policy_version, version);
}

static void complete_cluster(struct call *c, struct cluster *cluster, void *ctx)
{
    const struct restore *r = ctx;
    int64_t cache_gib = spec_get_volume_gib(json_object_get(r->source, "spec"));
    json_t *time = get_point_time(r->entry);

    if (cache_gib > spec_get_volume_gib(cluster->spec))
        json_object_set_new(cluster->spec, SPEC_CACHE_GIB, json_integer(cache_gib));
    copy_policy(cluster, r);
    store_put_cluster(c->store, cluster);
    copy_users(c, cluster, r);
    take_folder_over(c, cluster, r);
    store_put_event(c->store, cluster->arn, "RESTORE_STARTED",
                    json_pack("{s:s, s:s, s:O}", "sourceClusterArn", field_text(r->source, "arn"),
                              "restorePointId", field_text(r->entry, "id"), "warnings", r->warnings),
                    "The cluster is being restored from the objects of cluster %s, as of %s.",
                    field_text(r->source, "name"), json_string_value(time));
    json_decref(time);
}

/* --- the call --- */

static const json_t *find_restorable_entry(struct call *c)
{
    const char *id = field_text(c->body, "restorePointId");
    const json_t *entry = survey_find(fleet_objects(c->fleet), id);
    struct why reason;

    if (!entry)
        call_bad(c, "restorePointId",
                 "restorePointId: must be an ID that KlammListRestorePoints has returned in its latest "
                 "response, at most %d minutes ago.",
                 SURVEY_VALID_MS / 60000);
    else if (survey_check(fleet_objects(c->fleet), c->store, entry, &reason))
        call_refuse(c, 409, "ConflictException", "restorePointId", "%s", reason.text);
    return call_refused(c) ? NULL : entry;
}

void rest_klamm_restore_cluster(struct call *c)
{
    struct restore r = { .entry = find_restorable_entry(c) };
    struct restore_request request;
    json_t *body = c->body;

    if (!r.entry)
        return;
    r.source = survey_describe_source(c->store, r.entry);
    r.warnings = json_array();
    restore_request_build(c, r.source, r.warnings, &request);
    if (!call_refused(c)) {
        c->body = request.body;
        rest_create_cluster_with(c, complete_cluster, &r);
        c->body = body;
    }
    restore_request_done(c, &request);
    if (!call_refused(c)) {
        scram_follow(c); /* a secret can have changed since the description was written */
        json_object_update_new(c->answer, json_pack("{s:s, s:o, s:O}", "sourceClusterArn",
                                                    field_text(r.source, "arn"), "restorePointTime",
                                                    get_point_time(r.entry), "warnings", r.warnings));
    }
    json_decref(r.source);
    json_decref(r.warnings);
}
