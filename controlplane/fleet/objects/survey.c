#include "controlplane/fleet/objects/survey.h"

#include <string.h>

#include "api/agent/fields.h"
#include "common/clock.h"
#include "controlplane/fleet/encryption/key_wrap.h"
#include "controlplane/fleet/objects/claims.h"
#include "controlplane/objects/folder.h"

/* A connected agent reports at least this often. */
enum { REPORT_AGE_MS_MAX = 10000 };

struct survey {
    struct object_keeper *keeper;
    json_t *entries;
    void (*done)(void *ctx, const json_t *entries, const char *reason);
    void *ctx;
};

static json_t *make_entry(const char *folder, json_t *point, json_t *description, const char *problem)
{
    json_t *id = json_sprintf("%s/%s/%s", folder, field_text(point, "storeId"), field_text(point, "name"));
    json_int_t age_ms = clock_wall_ms() - json_integer_value(json_object_get(point, "timeMs"));

    return json_pack("{s:o, s:s, s:O, s:I, s:O*, s:s*}", "id", id, "folder", folder, "point", point, "ageMs",
                     age_ms, "description", description, "problem", description ? NULL : problem);
}

static err_t survey_folder(struct object_store *store, const char *folder, json_t *to, struct why *reterr)
{
    json_t *points = json_array(), *description = NULL;
    err_t e = folder_list_points(store, folder, points, reterr);

    if (!e && json_array_size(points)) {
        e = folder_read_description(store, folder, &description, reterr);
        if (e == ERR_NOT_FOUND || e == ERR_CORRUPT || e == ERR_UNSUPPORTED)
            e = ERR_OK;
    }
    for (size_t i = 0; !e && i < json_array_size(points); i++)
        json_array_append_new(to, make_entry(folder, json_array_get(points, i), description, reterr->text));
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
    for (size_t i = 0; i < json_array_size(k->survey); i++)
        if (strcmp(field_text(json_array_get(k->survey, i), "id"), id) == 0)
            return json_array_get(k->survey, i);
    return NULL;
}

const char *survey_find_claimant(struct store *s, const json_t *entry)
{
    const char *uuid;
    json_t *claim;

    json_object_foreach (claims_get_all(s), uuid, claim)
        if (strcmp(field_text(claim, "folder"), field_text(entry, "folder")) == 0 &&
            claim_get_phase(claim) != FOLDER_SUPERSEDED)
            return uuid;
    return NULL;
}

static const json_t *find_claim(struct store *s, const json_t *entry)
{
    const char *uuid = survey_find_claimant(s, entry);

    return uuid ? claims_find(s, uuid) : NULL;
}

json_t *survey_describe_source(struct store *s, const json_t *entry)
{
    const json_t *claim = find_claim(s, entry), *stored = json_object_get(entry, "description");
    const struct cluster *c = claim_find_cluster(s, claim);
    bool is_current = json_integer_value(json_object_get(claim, "epoch")) >=
                      json_integer_value(json_object_get(stored, "epoch"));

    return c && is_current ? claim_describe(s, c, claim) : json_deep_copy(stored);
}

/* A process that is only starting, such as a replacement that finds no controller, is simply stopped. */
static err_t check_processes(struct store *s, struct cluster *c, struct why *reterr)
{
    list_each (node, &c->processes) {
        const struct process *p = list_item(node, struct process, node);
        const struct node *n = store_node(s, str_of(p->host));

        if (n && n->reported_ms && !n->has_hung_up && clock_mono_ms() - n->reported_ms < REPORT_AGE_MS_MAX &&
            p->seen == SEEN_RUNNING)
            return why(reterr, ERR_CONFLICT, "The cluster is still running: node %s reports its %s %d.",
                       p->host, store_process_kind_name(p->kind), p->node_id);
    }
    return ERR_OK;
}

static err_t check_source(struct store *s, const json_t *entry, const json_t *source, struct why *reterr)
{
    const json_t *claim = find_claim(s, entry);
    struct cluster *c = claim_find_cluster(s, claim);
    const char *node = claims_find_stray_node(s, field_text(source, "owner"));
    json_int_t age_ms = json_integer_value(json_object_get(entry, "ageMs"));

    if (claim && !c && claim_get_phase(claim) != FOLDER_KEPT)
        return why(reterr, ERR_CONFLICT, "The cluster was deleted, and its objects are being deleted.");
    if (c && c->state == CLUSTER_CREATING)
        return why(reterr, ERR_CONFLICT, "The cluster %s is being created with these objects.", c->name);
    if (c && check_processes(s, c, reterr))
        return ERR_CONFLICT;
    if (node)
        return why(reterr, ERR_CONFLICT, "The cluster is still running on node %s.", node);
    if (age_ms < SURVEY_QUIET_MS)
        return why(reterr, ERR_CONFLICT,
                   "The newest restore point is less than %d s old, so the cluster may still be running. If "
                   "it has stopped, try again in %lld s.",
                   SURVEY_QUIET_MS / 1000, (long long)(SURVEY_QUIET_MS - age_ms) / 1000 + 1);
    return ERR_OK;
}

static err_t check_key(const struct object_keeper *k, struct store *s, const json_t *wrapped,
                       struct why *reterr)
{
    const char *kms_key = field_text(wrapped, "kmsKey");
    uint8_t key[VOLUME_KEY_BYTES];
    bool is_readable;

    if (key_wrap_state(s, kms_key, clock_wall_ms()) != WRAPPING_ENABLED)
        return why(reterr, ERR_CONFLICT,
                   "The objects are encrypted, and their KMS key %s is not enabled or does not exist. Enable "
                   "it, or restore klammd from a backup that has it.",
                   kms_key);
    is_readable = k->o.sealing && key_unwrap(s, k->o.sealing, wrapped, key);
    explicit_bzero(key, sizeof(key));
    return is_readable ? ERR_OK
                       : why(reterr, ERR_CONFLICT,
                             "The objects are encrypted, and this klammd cannot decrypt their data key. "
                             "Restore klammd from a backup of the installation that created the cluster.");
}

err_t survey_check(const struct object_keeper *k, struct store *s, const json_t *entry, struct why *reterr)
{
    json_t *source = survey_describe_source(s, entry);
    err_t e;

    if (!json_is_object(json_object_get(source, "spec")))
        e = why(reterr, ERR_CONFLICT, "The cluster's description cannot be used: %s.",
                source ? "it has no settings" : field_text(entry, "problem"));
    else
        e = check_source(s, entry, source, reterr);
    if (!e && json_object_get(source, "key"))
        e = check_key(k, s, json_object_get(source, "key"), reterr);
    json_decref(source);
    return e;
}
