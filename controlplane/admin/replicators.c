#include "controlplane/admin/replicators.h"

#include "api/replicator/status.h"
#include "api/rest/member_tables.h"
#include "common/log.h"
#include "controlplane/fleet/tasks/tasks.h"
#include "controlplane/msk/replicators.h"
#include "controlplane/store/event.h"

enum { QUIET_SECONDS_DEFAULT = 10, QUIET_SECONDS_MAX = 3600, TOPIC_BYTES_MAX = 249 };

/* Each is also a member of a problem. */
static const struct member resolve_members[] = { TEXT("topic", true, 1, TOPIC_BYTES_MAX),
                                                 INTEGER("partition", false, 0, INT32_MAX),
                                                 TEXT("code", false, 1, 0), TEXT("token", false, 1, 0), END };
static const struct member cutover_members[] = { INTEGER("quietSeconds", false, 1, QUIET_SECONDS_MAX), END };

/* Returns the valid members of the body as a new object. Unknown members are refused, because a misspelled
 * one would widen a resolution or shorten a wait. */
static json_t *take_body(struct call *c, const struct member *table)
{
    struct refusal refusal = { 0 };
    json_t *given = members_take(table, c->body, &refusal), *value;
    const char *name;

    if (refusal.parameter[0])
        call_bad(c, refusal.parameter, "%s", refusal.why.text);
    json_object_foreach (c->body, name, value) {
        const struct member *m = table;

        while (m->name && strcmp(m->name, name) != 0)
            m++;
        if (!m->name)
            call_bad(c, "", "The request has an unknown parameter: %s.", name);
    }
    return given;
}

void rest_klamm_describe_replicator_status(struct call *c)
{
    const struct replicator *r = rest_find_replicator(c);
    struct task_observation seen;
    const json_t *checked_id;

    if (!r)
        return;
    seen = tasks_observe(c->fleet, r->owner.tasks[0]);
    c->answer = seen.is_fresh && seen.status ? json_deep_copy(seen.status) : json_object();
    /* The result of an earlier check must not be taken for that of the requested one. */
    checked_id = json_object_get(json_object_get(c->answer, "cutover"), "id");
    if (!json_equal(checked_id, json_object_get(r->cutover, "id")))
        json_object_del(c->answer, "cutover");
    json_object_update_new(
        c->answer,
        json_pack("{s:s, s:s, s:s, s:o*, s:s*, s:o*, s:b, s:O*}", "replicatorArn", r->owner.arn,
                  "replicatorName", r->owner.name, "replicatorState", store_owner_state_name(r->owner.state),
                  "stateInfo", rest_shape_replicator_state_info(r), "node", r->owner.tasks[0]->host,
                  "reportedAt", seen.reported_ms ? json_time(seen.reported_ms) : NULL, "fresh",
                  seen.is_fresh && seen.status, "cutoverId", json_object_get(r->cutover, "id")));
}

static bool is_selected(const json_t *problem, json_t *selector)
{
    const char *name;
    json_t *value;

    json_object_foreach (selector, name, value)
        if (!json_equal(json_object_get(problem, name), value))
            return false;
    return true;
}

/* Returns a new array of the selected problems that can be resolved, or refuses the call. */
static json_t *select_problems(struct call *c, const json_t *problems, json_t *selector)
{
    json_t *selected = json_array();
    const char *unresolvable = NULL;

    for (size_t i = 0; i < json_array_size(problems) && i < REPLICATOR_PROBLEMS_MAX; i++) {
        const json_t *problem = json_array_get(problems, i);

        if (!is_selected(problem, selector))
            continue;
        if (json_is_string(json_object_get(problem, "token")))
            json_array_append_new(selected, json_deep_copy(problem));
        else
            unresolvable = json_string_value(json_object_get(problem, "code"));
    }
    if (!json_array_size(selected) && unresolvable)
        call_bad(c, "topic",
                 "The problem %s cannot be resolved by accepting a loss. It ends when you fix its cause.",
                 unresolvable);
    else if (!json_array_size(selected))
        call_bad(c, "topic", "No current problem of the replicator matches the request for topic '%s'.",
                 json_string_value(json_object_get(selector, "topic")));
    return selected;
}

static bool has_token(const json_t *problems, const json_t *token)
{
    for (size_t i = 0; i < json_array_size(problems) && i < REPLICATOR_PROBLEMS_MAX; i++)
        if (json_equal(json_object_get(json_array_get(problems, i), "token"), token))
            return true;
    return false;
}

/* Earlier resolutions are kept only while a problem has their token, which bounds the list. */
static void store_resolutions(struct call *c, struct replicator *r, const json_t *problems,
                              const json_t *selected)
{
    json_auto_t *kept = json_object(), *added = json_array();
    json_t *tokens = json_array(), *item;
    size_t i;

    json_array_foreach (r->resolutions, i, item)
        if (has_token(problems, item)) {
            json_object_set(kept, json_string_value(item), item);
            json_array_append(tokens, item);
        }
    json_array_foreach (selected, i, item) {
        json_t *token = json_object_get(item, "token");

        if (json_object_get(kept, json_string_value(token)))
            continue;
        json_array_append(tokens, token);
        json_array_append_new(added, json_pack("{s:O, s:O*}", "code", json_object_get(item, "code"),
                                               "partition", json_object_get(item, "partition")));
    }
    if (!json_array_size(added)) {
        json_decref(tokens);
        return;
    }
    item = json_object_get(json_array_get(selected, 0), "topic");
    store_begin(c->store);
    store_set_json(&r->resolutions, tokens);
    store_put_event(c->store, r->owner.arn, "REPLICATOR_LOSS_ACCEPTED",
                    json_pack("{s:O, s:O}", "topic", item, "problems", added),
                    "The loss of records was accepted for %zu problem%s of topic %s.", json_array_size(added),
                    json_array_size(added) == 1 ? "" : "s", json_string_value(item));
    rest_commit_replicator(c, r);
    log_event(LOG_INFO, "replicator_resolve", "name=%s problems=%zu", r->owner.name,
              json_array_size(added));
}

void rest_klamm_resolve_replicator_problems(struct call *c)
{
    struct replicator *r = rest_find_replicator(c);
    json_auto_t *selector = r ? take_body(c, resolve_members) : NULL;
    json_auto_t *selected = NULL;
    struct task_observation seen;
    const json_t *problems;

    if (!r || !rest_check_replicator_runs(c, r, "resolve the problems of") || call_refused(c))
        return;
    seen = tasks_observe(c->fleet, r->owner.tasks[0]);
    if (!seen.is_fresh) {
        call_bad(c, "replicatorArn",
                 "The replicator has not reported recently, so its current problems are unknown.");
        return;
    }
    problems = json_object_get(seen.status, "problems");
    selected = select_problems(c, problems, selector);
    if (call_refused(c))
        return;
    store_resolutions(c, r, problems, selected);
    c->answer = json_pack("{s:O}", "resolved", selected);
}

void rest_klamm_start_replicator_cutover(struct call *c)
{
    struct replicator *r = rest_find_replicator(c);
    json_auto_t *given = r ? take_body(c, cutover_members) : NULL;
    const json_t *quiet = json_object_get(given, "quietSeconds");
    json_int_t id, seconds = quiet ? json_integer_value(quiet) : QUIET_SECONDS_DEFAULT;

    if (!r || !rest_check_replicator_runs(c, r, "start a cutover of") || call_refused(c))
        return;
    store_begin(c->store);
    id = store_next_revision(c->store);
    store_set_json(&r->cutover, json_pack("{s:I, s:I}", "id", id, "quietMs", seconds * 1000));
    store_put_event(c->store, r->owner.arn, "REPLICATOR_CUTOVER_STARTED",
                    json_pack("{s:I, s:I}", "cutoverId", id, "quietSeconds", seconds),
                    "A cutover check was started.");
    rest_commit_replicator(c, r);
    log_event(LOG_INFO, "replicator_cutover_start", "name=%s", r->owner.name);
    c->answer = json_pack("{s:I}", "id", id);
}

void rest_klamm_end_replicator_cutover(struct call *c)
{
    struct replicator *r = rest_find_replicator(c);

    if (!r)
        return;
    c->answer = json_pack("{s:O*}", "id", json_object_get(r->cutover, "id"));
    if (!json_object_size(r->cutover))
        return;
    store_begin(c->store);
    store_put_event(c->store, r->owner.arn, "REPLICATOR_CUTOVER_ENDED",
                    json_pack("{s:O}", "cutoverId", json_object_get(r->cutover, "id")),
                    "The cutover check was ended.");
    store_set_json(&r->cutover, json_object());
    rest_commit_replicator(c, r);
    log_event(LOG_INFO, "replicator_cutover_end", "name=%s", r->owner.name);
}
