#include "controlplane/fleet/objects/survey.h"

#include <string.h>

#include "common/clock.h"
#include "common/json.h"
#include "controlplane/fleet/objects/claims.h"
#include "controlplane/objects/folder.h"
#include "controlplane/objects/points.h"

struct survey {
    struct object_keeper *keeper;
    json_t *entries;
    void (*done)(void *ctx, const json_t *entries, const char *reason);
    void *ctx;
};

static json_t *make_entry(const char *folder, json_t *point, const json_t *newest, json_t *description,
                          const char *problem)
{
    json_t *id = json_sprintf("%s/%s/%s", folder, json_get_text_or_empty(point, "storeId"),
                              json_get_text_or_empty(point, "name"));
    json_int_t age_ms = clock_wall_ms() - json_integer_value(json_object_get(newest, "timeMs"));

    return json_pack("{s:o, s:s, s:O, s:s, s:I, s:O*, s:s*}", "id", id, "folder", folder, "point", point,
                     "newest", json_get_text_or_empty(newest, "name"), "ageMs", age_ms, "description",
                     description, "problem", description ? NULL : problem);
}

static err_t survey_folder(struct object_store *store, const char *folder, json_t *to, struct why *reterr)
{
    json_t *points = json_array(), *description = NULL;
    err_t e = points_list(store, folder, points, reterr);

    if (!e && json_array_size(points)) {
        e = folder_read_description(store, folder, &description, reterr);
        if (e == ERR_NOT_FOUND || e == ERR_CORRUPT || e == ERR_UNSUPPORTED)
            e = ERR_OK;
    }
    for (size_t i = 0; !e && i < json_array_size(points); i++) {
        const json_t *history = json_array_get(points, i);

        for (size_t k = 0; k < json_array_size(history); k++)
            json_array_append_new(to, make_entry(folder, json_array_get(history, k),
                                                 json_array_get(history, 0), description, reterr->text));
    }
    json_decref(description);
    json_decref(points);
    return e;
}

static err_t run_survey(void *ctx, struct object_store *store, struct why *reterr)
{
    struct survey *s = ctx;
    json_t *folders = json_array();
    err_t e = folder_list(store, folders, reterr);

    for (size_t i = 0; !e && i < json_array_size(folders); i++) {
        const char *folder = json_string_value(json_array_get(folders, i));

        if (folder_is_name(folder))
            e = survey_folder(store, folder, s->entries, reterr);
    }
    json_decref(folders);
    return e;
}

static void finish_survey(void *ctx, err_t e, const char *reason)
{
    struct survey *s = ctx;

    if (!e) {
        store_set_json(&s->keeper->survey, json_incref(s->entries));
        s->keeper->surveyed_ms = clock_mono_ms();
    }
    s->done(s->ctx, e ? NULL : s->entries, reason);
    json_decref(s->entries);
    mem_free(s);
}

void survey_start(struct object_keeper *k, void (*done)(void *ctx, const json_t *entries, const char *reason),
                  void *ctx)
{
    struct survey *s = mem_new(struct survey);

    *s = (struct survey){ k, json_array(), done, ctx };
    object_jobs_submit(k->calls, &(struct object_job){ .run = run_survey, .done = finish_survey, .ctx = s });
}

const json_t *survey_find(const struct object_keeper *k, const char *id)
{
    if (clock_mono_ms() - k->surveyed_ms > SURVEY_VALID_MS)
        return NULL;
    for (size_t i = 0; i < json_array_size(k->survey); i++) {
        const char *listed = json_get_text_or_empty(json_array_get(k->survey, i), "id");

        if (strcmp(listed, id) == 0 || str_is(str_make(listed, (size_t)(strrchr(listed, '/') - listed)), id))
            return json_array_get(k->survey, i);
    }
    return NULL;
}

bool survey_is_newest(const json_t *entry)
{
    return strcmp(json_get_text_or_empty(json_object_get(entry, "point"), "name"),
                  json_get_text_or_empty(entry, "newest")) == 0;
}

json_t *survey_make_query(const json_t *entry)
{
    const json_t *point = json_object_get(entry, "point");

    return json_pack("{s:s, s:s, s:s}", "folder", json_get_text_or_empty(entry, "folder"), "storeId",
                     json_get_text_or_empty(point, "storeId"), "name", json_get_text_or_empty(point, "name"));
}

/* Returns the claim of the folder's latest owner, or NULL. */
static const json_t *find_claim(struct store *s, const json_t *entry)
{
    const json_t *latest = NULL;
    const char *uuid;
    json_t *claim;

    json_object_foreach (claims_get_all(s), uuid, claim)
        if (claim_has_folder(claim, json_get_text_or_empty(entry, "folder")) &&
            !folder_is_pending(claim_get_phase(claim)) &&
            json_integer_value(json_object_get(claim, "epoch")) >=
                json_integer_value(json_object_get(latest, "epoch")))
            latest = claim;
    return latest;
}

json_t *survey_describe_source(struct store *s, const json_t *entry)
{
    const json_t *claim = find_claim(s, entry), *stored = json_object_get(entry, "description");
    const struct cluster *c = claim_find_cluster(s, claim);
    bool is_current = json_get_int(claim, "epoch") >= json_get_int(stored, "epoch");

    return c && is_current ? claim_describe(s, c, claim) : json_deep_copy(stored);
}

static err_t check_claims(struct store *s, const json_t *entry, bool is_copy, struct why *reterr)
{
    const char *uuid;
    json_t *claim;

    json_object_foreach (claims_get_all(s), uuid, claim) {
        const struct cluster *c = claim_find_cluster(s, claim);

        if (!claim_has_folder(claim, json_get_text_or_empty(entry, "folder")))
            continue;
        if (!c && claim_get_phase(claim) == FOLDER_DELETING)
            return why(reterr, ERR_CONFLICT, "The cluster was deleted, and its objects are being deleted.");
        /* A takeover keeps the objects, but a copy would lose them halfway. */
        if (is_copy && c && c->state == CLUSTER_DELETING && claim_deletes_objects(claim))
            return why(reterr, ERR_CONFLICT, "The cluster is being deleted with its objects.");
        if (c && c->state == CLUSTER_CREATING)
            return why(reterr, ERR_CONFLICT, "The cluster %s is being created with these objects.", c->name);
    }
    return ERR_OK;
}

/* A process that is only starting, such as a replacement that finds no controller, is simply stopped. */
static err_t check_stopped(struct store *s, const json_t *entry, const json_t *source, struct why *reterr)
{
    struct cluster *c = claim_find_cluster(s, find_claim(s, entry));
    const struct process *p = c ? claims_find_running_process(s, c) : NULL;
    const char *node = claims_find_stray_node(s, json_get_text_or_empty(source, "owner"));
    json_int_t age_ms = json_integer_value(json_object_get(entry, "ageMs"));

    if (p)
        return why(reterr, ERR_CONFLICT,
                   "The cluster is still running: node %s reports its %s %d. Partitions that lost all "
                   "replicas recover by themselves once their nodes are removed. `klamm topic restore` and "
                   "--rehearse can use the point now.",
                   p->host, store_process_kind_name(p->kind), p->node_id);
    if (node)
        return why(reterr, ERR_CONFLICT, "The cluster is still running on node %s.", node);
    if (age_ms < SURVEY_QUIET_MS)
        return why(reterr, ERR_CONFLICT,
                   "The newest restore point is less than %d s old, so the cluster may still be running. If "
                   "it has stopped, try again in %lld s.",
                   SURVEY_QUIET_MS / 1000, (long long)(SURVEY_QUIET_MS - age_ms) / 1000 + 1);
    return ERR_OK;
}

err_t survey_check(const struct object_keeper *k, struct store *s, const json_t *entry, bool is_copy,
                   struct why *reterr)
{
    json_t *source = survey_describe_source(s, entry);
    uint8_t key[VOLUME_KEY_BYTES];
    err_t e;

    if (!json_is_object(json_object_get(source, "spec")))
        e = why(reterr, ERR_CONFLICT, "The cluster's description cannot be used: %s.",
                source ? "it has no settings" : json_get_text_or_empty(entry, "problem"));
    else
        e = check_claims(s, entry, is_copy, reterr);
    if (!e && !is_copy)
        e = check_stopped(s, entry, source, reterr);
    if (!e && json_object_get(source, "key"))
        e = object_keeper_unwrap_key(k, json_object_get(source, "key"), key, reterr);
    explicit_bzero(key, sizeof(key));
    json_decref(source);
    return e;
}
