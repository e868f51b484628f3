/* KlammListRestorePoints. */
#include "controlplane/admin/restore.h"

#include <string.h>

#include "common/json.h"
#include "controlplane/admin/restore_verdict.h"
#include "controlplane/call/documents.h"
#include "controlplane/call/later.h"
#include "controlplane/fleet/objects/survey.h"
#include "controlplane/objects/points.h"

struct listing {
    struct later *later;
    struct str cluster; /* null: all */
    bool has_history;
    enum { CHECK_DEFAULT, CHECK_ALL, CHECK_NONE } check;
    json_t *entries; /* of the survey, those that are listed */
    json_t *queries; /* of the checks that the listing waits for */
};

/* A cluster whose restore has not completed is also known by the name of its source. */
static bool is_named(const json_t *source, struct str name)
{
    const json_t *earlier = json_object_get(source, "restoredFrom");

    return str_is(name, json_get_text_or_empty(source, "name")) ||
           str_is(name, json_get_text_or_empty(source, "arn")) ||
           str_is(name, json_get_text_or_empty(earlier, "name")) ||
           str_is(name, json_get_text_or_empty(earlier, "arn"));
}

/* A running cluster replaces its newest point while the caller repeats the request, so a repeatable check
 * selects the newest point itself. */
static json_t *make_query(struct call *c, const struct listing *l, const json_t *entry)
{
    json_t *query = survey_make_query(entry);

    if (l->check == CHECK_ALL && restore_add_token(c, query) && survey_is_newest(entry))
        json_object_del(query, "name");
    return query;
}

/* Adds the verdict to `to`. Returns why it does not permit a restore, or NULL. */
static const char *describe_verdict(struct call *c, const struct listing *l, const json_t *query, json_t *to)
{
    const struct verdicts *all = fleet_objects(c->fleet)->verdicts;
    const json_t *verdict = verdicts_find(all, query, !document_list_has(l->queries, query));
    const json_t *alternative = json_object_get(verdict, "alternative");
    const json_t *point = json_object_get(verdict, "point");
    bool is_checking = verdicts_is_checking(all, query);
    const char *name = is_checking ? "CHECKING" : "UNCHECKED";

    if (point)
        json_object_update_new(to, json_pack("{s:s, s:o}", "restorePointId",
                                             restore_format_id(c, query, point), "time",
                                             restore_format_time(point)));
    if (verdict && !json_object_get(verdict, "error"))
        name = points_is_complete(verdict) ? "COMPLETE" : "INCOMPLETE";
    json_object_set_new(to, "verdict", json_string(name));
    if (!verdict)
        return is_checking ? "The objects are being checked."
                           : "The objects have not been checked. Use --check, or restore the point.";
    if (points_is_complete(verdict))
        return NULL;
    json_object_set(to, "unreadableCount", json_object_get(verdict, "gapCount"));
    json_object_set(to, "unreadable", json_object_get(verdict, "gaps"));
    if (alternative)
        json_object_set_new(to, "newestCompleteRestorePointId",
                            json_string(restore_format_id(c, query, alternative)));
    return restore_explain_verdict(c, query, verdict);
}

static json_t *describe_point(struct call *c, const struct listing *l, const json_t *entry)
{
    json_auto_t *source = survey_describe_source(c->store, entry), *query = make_query(c, l, entry);
    json_auto_t *failed = restore_list_failed(c->store, json_get_text_or_empty(entry, "folder"));
    json_t *earlier = json_object_get(source, "restoredFrom");
    json_t *o = json_pack(
        "{s:s, s:o, s:s, s:s, s:b, s:O*, s:O*, s:O*}", "restorePointId", json_get_text_or_empty(entry, "id"),
        "time", restore_format_time(json_object_get(entry, "point")), "clusterName",
        json_get_text_or_empty(source, "name"), "clusterArn", json_get_text_or_empty(source, "arn"), "newest",
        survey_is_newest(entry), "sourceClusterName", json_object_get(earlier, "name"), "sourceClusterArn",
        json_object_get(earlier, "arn"), "failedRestores", json_array_size(failed) ? failed : NULL);
    const char *reason = describe_verdict(c, l, query, o);
    struct why obstacle;

    if (strcmp(json_get_text_or_empty(o, "verdict"), "INCOMPLETE") != 0 &&
        survey_check(fleet_objects(c->fleet), c->store, entry, false, &obstacle))
        reason = obstacle.text;
    json_object_update_new(o, json_pack("{s:b, s:s*}", "restorable", !reason, "reason", reason));
    return o;
}

static void finish_listing(struct listing *l)
{
    later_finish(l->later);
    json_decref(l->entries);
    json_decref(l->queries);
    mem_free(l);
}

static void answer_listing(void *ctx)
{
    struct listing *l = ctx;
    struct call *c = later_call(l->later);

    c->answer = json_pack("{s:[]}", "restorePoints");
    for (size_t i = 0; i < json_array_size(l->entries); i++)
        json_array_append_new(json_object_get(c->answer, "restorePoints"),
                              describe_point(c, l, json_array_get(l->entries, i)));
    finish_listing(l);
}

/* By default, only the newest point of a stopped cluster is checked, so running clusters cost nothing. */
static bool needs_check(struct call *c, const struct listing *l, const json_t *entry)
{
    return (l->check == CHECK_ALL || (l->check == CHECK_DEFAULT && survey_is_newest(entry))) &&
           !survey_check(fleet_objects(c->fleet), c->store, entry, l->check == CHECK_ALL, NULL);
}

static void add_entry(struct call *c, struct listing *l, json_t *entry)
{
    json_auto_t *source = survey_describe_source(c->store, entry);

    if (!l->cluster.p || is_named(source, l->cluster)) {
        json_array_append(l->entries, entry);
        if (needs_check(c, l, entry)) {
            json_t *query = make_query(c, l, entry);

            restore_request_verdict(c, query, json_object_get(source, "key"));
            json_array_append_new(l->queries, query);
        }
    }
}

static void check_entries(void *ctx, const json_t *entries, const char *reason)
{
    struct listing *l = ctx;
    struct call *c = later_call(l->later);

    if (!entries) {
        call_refuse(c, 503, "ServiceUnavailableException", "", "The object store cannot be read: %s.",
                    reason);
        finish_listing(l);
        return;
    }
    for (size_t i = 0; i < json_array_size(entries); i++)
        if (l->has_history || survey_is_newest(json_array_get(entries, i)))
            add_entry(c, l, json_array_get(entries, i));
    (void)verdicts_wait(fleet_objects(c->fleet)->verdicts, l->queries, answer_listing, l);
}

/* Returns false if the parameter is absent. */
static bool read_switch(struct call *c, const char *name, bool *ret)
{
    struct str value = call_query(c, name, 0);

    *ret = value.p && str_is(value, "true");
    if (value.p && !*ret && !str_is(value, "false"))
        call_bad(c, name, "%s: must be true or false.", name);
    return value.p != NULL;
}

void rest_klamm_list_restore_points(struct call *c)
{
    struct listing options = { .cluster = call_query(c, "cluster", 0) }, *l;
    json_auto_t *scratch = json_object();
    bool checks;

    (void)restore_add_token(c, scratch); /* only to refuse a bad one before the survey */
    (void)read_switch(c, "history", &options.has_history);
    if (read_switch(c, "check", &checks))
        options.check = checks ? CHECK_ALL : CHECK_NONE;
    if (!restore_require_store(c))
        return;
    l = mem_new(struct listing);
    *l = options;
    l->later = call_later(c);
    l->entries = json_array();
    l->queries = json_array();
    survey_start(fleet_objects(c->fleet), check_entries, l);
}
