#include "controlplane/admin/replicators.h"

#include "api/replicator/names.h"
#include "api/replicator/status.h"
#include "api/rest/member_tables.h"
#include "common/json.h"
#include "common/log.h"
#include "controlplane/fleet/replicators/handover.h"
#include "controlplane/fleet/tasks/tasks.h"
#include "controlplane/msk/replicators.h"
#include "controlplane/store/event.h"

enum { QUIET_SECONDS_DEFAULT = 10, QUIET_SECONDS_MAX = 3600, TOPIC_BYTES_MAX = 249 };

/* Each is also a member of a problem. */
static const struct member resolve_members[] = { TEXT("topic", true, 1, TOPIC_BYTES_MAX),
                                                 INTEGER("partition", false, 0, INT32_MAX),
                                                 TEXT("code", false, 1, 0), TEXT("token", false, 1, 0), END };
static const struct member cutover_members[] = { INTEGER("quietSeconds", false, 1, QUIET_SECONDS_MAX),
                                                 TEXTS("topics", false), TEXTS("groups", false),
                                                 BOOLEAN("full", false), TEXTS("accept", false),
                                                 BOOLEAN("blockWrites", false), END };
static const struct member unblock_members[] = { TEXTS("topics", false), BOOLEAN("forget", false), END };
static const struct member finish_members[] = { TEXTS("topics", false), END };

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
        else if (m->kind == MEMBER_TEXT_LIST && json_is_array(value) && !json_array_size(value))
            json_object_set(given, name, value); /* it selects nothing, unlike an absent list */
    }
    return given;
}

void rest_klamm_describe_replicator_status(struct call *c)
{
    const struct replicator *r = rest_find_replicator(c);
    struct task_observation seen;

    if (!r)
        return;
    seen = tasks_observe(c->fleet, r->owner.tasks[0]);
    c->answer = seen.is_fresh && seen.status ? json_deep_copy(seen.status) : json_object();
    handover_shape_status(r, c->answer);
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
                 "The problem %s cannot be resolved by a decision. It ends when you fix its cause.",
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

static void record_decision(struct call *c, const struct replicator *r, const char *type, const char *text,
                            json_t *topic, json_t *problems)
{
    size_t n = json_array_size(problems);

    if (n)
        store_put_event(c->store, r->owner.arn, type,
                        json_pack("{s:O, s:O}", "topic", topic, "problems", problems),
                        "%s for %zu problem%s of topic %s.", text, n, n == 1 ? "" : "s",
                        json_string_value(topic));
}

/* Earlier resolutions are kept only while a problem has their token, which bounds the list. */
static void store_resolutions(struct call *c, struct replicator *r, const json_t *problems,
                              const json_t *selected)
{
    json_auto_t *kept = json_object(), *losses = json_array(), *changes = json_array();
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
        if (replicator_problem_find(json_get_text(item, "code")) == PROBLEM_CHANGE_WITHHELD)
            json_array_append(changes, item);
        else
            json_array_append_new(losses, json_pack("{s:O, s:O*}", "code", json_object_get(item, "code"),
                                                    "partition", json_object_get(item, "partition")));
    }
    if (!json_array_size(losses) && !json_array_size(changes)) {
        json_decref(tokens);
        return;
    }
    item = json_object_get(json_array_get(selected, 0), "topic");
    store_begin(c->store);
    store_set_json(&r->resolutions, tokens);
    record_decision(c, r, "REPLICATOR_LOSS_ACCEPTED", "The loss of records was accepted", item, losses);
    record_decision(c, r, "REPLICATOR_CHANGE_APPROVED", "The withheld change was approved", item, changes);
    rest_commit_replicator(c, r);
    log_event(LOG_INFO, "replicator_resolve", "name=%s problems=%zu", r->owner.name,
              json_array_size(losses) + json_array_size(changes));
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

/* Returns a new object with the members of `all` that the list of expressions `name` selects. An absent list
 * selects all. Refuses the call if an expression is invalid. */
static json_t *select_members(struct call *c, const json_t *given, const char *name, json_t *all)
{
    const json_t *expressions = json_object_get(given, name);
    json_t *selected = json_object(), *value;
    struct replicator_filter *filter = NULL;
    struct why reason;
    const char *key;

    if (replicator_filter_new(expressions, NULL, &filter, &reason)) {
        call_bad(c, name, "The parameter %s is invalid: %s.", name, reason.text);
        return selected;
    }
    json_object_foreach (all, key, value)
        if (!expressions || replicator_filter_selects(filter, str_of(key)))
            json_object_set(selected, key, value);
    replicator_filter_free(filter);
    return selected;
}

/* Returns the selected `topics` of the status by name, or refuses the call. */
static json_t *select_topics(struct call *c, const struct replicator *r, const json_t *given)
{
    struct task_observation seen = tasks_observe(c->fleet, r->owner.tasks[0]);
    json_auto_t *all = json_object();
    json_t *selected, *topic;
    size_t i;

    json_array_foreach (json_object_get(seen.status, "topics"), i, topic)
        json_object_set(all, json_get_text_or_empty(topic, "name"), topic);
    selected = select_members(c, given, "topics", all);
    if (!seen.is_fresh || !seen.status)
        call_bad(c, "replicatorArn", "The replicator has not reported recently, so its topics are unknown.");
    else if (!json_object_get(seen.status, "blocks"))
        call_bad(c, "replicatorArn",
                 "The replicator's process is too old to block writes or finish topics. Upgrade its node.");
    else if (json_get_int(seen.status, "topicCount") > (json_int_t)json_object_size(all))
        call_bad(c, "replicatorArn", "The replicator's status is too large to list all of its topics.");
    else if (!json_object_size(selected) && !call_refused(c))
        call_bad(c, "topics", "No topic of the replicator matches the request.");
    return selected;
}

static void check_cutover(struct call *c, const json_t *given)
{
    static const char *const risks[RISKS] = { CUTOVER_RISK_NAMES };
    const json_t *topics = json_object_get(given, "topics"), *groups = json_object_get(given, "groups");
    const json_t *kind;
    OWNED_BUF known = { 0 };
    size_t i;

    json_decref(select_members(c, given, "topics", NULL));
    json_decref(select_members(c, given, "groups", NULL));
    if ((topics || groups) && !json_array_size(topics) && !json_array_size(groups))
        call_bad(c, "topics", "The request selects neither topics nor groups.");
    else if (groups && !json_array_size(topics) && json_get_bool(given, "blockWrites"))
        call_bad(c, "blockWrites", "Writes cannot be blocked, because the request selects only groups.");
    for (int k = 0; k < RISKS; k++)
        buf_printf(&known, "%s%s", k ? ", " : "", risks[k]);
    json_array_foreach (json_object_get(given, "accept"), i, kind) {
        int k = 0;

        while (k < RISKS && strcmp(risks[k], json_string_value(kind)) != 0)
            k++;
        if (k == RISKS)
            call_bad(c, "accept", "The parameter accept has the unknown value '%s'. The values are: %s.",
                     json_string_value(kind), buf_text(&known));
    }
}

void rest_klamm_start_replicator_cutover(struct call *c)
{
    struct replicator *r = rest_find_replicator(c);
    json_auto_t *given = r ? take_body(c, cutover_members) : NULL;
    json_auto_t *blocked = NULL;
    json_int_t id, seconds = json_get_int_or(given, "quietSeconds", QUIET_SECONDS_DEFAULT);
    const char *name;
    json_t *topic;

    if (!r || !rest_check_replicator_runs(c, r, "start a cutover of"))
        return;
    check_cutover(c, given);
    if (!call_refused(c) && json_get_bool(given, "blockWrites"))
        blocked = select_topics(c, r, given);
    if (call_refused(c))
        return;
    store_begin(c->store);
    id = store_next_revision(c->store);
    handover_end_check(r);
    store_set_json(&r->cutover, json_pack("{s:I, s:I}", "id", id, "quietMs", seconds * 1000));
    json_object_del(given, "quietSeconds");
    json_object_update(r->cutover, given);
    json_object_foreach (blocked, name, topic)
        handover_block_topic(r, name);
    json_object_update_new(given, json_pack("{s:I, s:I}", "cutoverId", id, "quietSeconds", seconds));
    store_put_event(c->store, r->owner.arn, "REPLICATOR_CUTOVER_STARTED", json_incref(given),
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
    handover_end_check(r);
    store_set_json(&r->cutover, json_object());
    rest_commit_replicator(c, r);
    log_event(LOG_INFO, "replicator_cutover_end", "name=%s", r->owner.name);
}

/* `answer` is moved. A dry run includes it only if the call has notes. */
static void set_result(struct call *c, json_t *answer)
{
    c->answer = answer;
    if (c->fork && !c->plan_notes)
        c->plan_notes = json_pack("{s:[]}", "risks");
}

void rest_klamm_unblock_replicator_topics(struct call *c)
{
    struct replicator *r = rest_find_replicator(c);
    json_auto_t *given = r ? take_body(c, unblock_members) : NULL;
    json_auto_t *selected = r ? select_members(c, given, "topics", handover_get_blocks(r)) : NULL;
    bool forgets = json_get_bool(given, "forget");
    const char *name;
    json_t *block;
    int64_t id;

    if (!call_refused(c) && json_object_get(given, "topics") && !json_object_size(selected))
        call_bad(c, "topics", "No blocked topic of the replicator matches the request.");
    if (!r || call_refused(c))
        return;
    set_result(c, json_pack("{s:{}}", "saved"));
    if (!json_object_size(selected))
        return;
    store_begin(c->store);
    id = store_next_revision(c->store);
    json_object_foreach (selected, name, block) {
        json_object_set(json_object_get(c->answer, "saved"), name, json_object_get(block, "saved"));
        handover_unblock_topic(r, name, id, forgets);
    }
    store_put_event(c->store, r->owner.arn,
                    forgets ? "REPLICATOR_BLOCKS_FORGOTTEN" : "REPLICATOR_WRITES_UNBLOCKING",
                    json_deep_copy(c->answer), "Write blocks at the source %s.",
                    forgets ? "were left in place and forgotten" : "are being lifted");
    rest_commit_replicator(c, r);
}

void rest_klamm_finish_replicator_topics(struct call *c)
{
    struct replicator *r = rest_find_replicator(c);
    json_auto_t *given = r ? take_body(c, finish_members) : NULL;
    json_auto_t *selected = NULL, *names = json_array(), *expected = json_object();
    json_t *topic, *request;
    const char *name;

    if (!r || !rest_check_replicator_runs(c, r, "finish the topics of") || call_refused(c))
        return;
    selected = select_topics(c, r, given);
    json_object_foreach (selected, name, topic) {
        json_t *result = json_deep_copy(json_object_get(topic, "finish"));

        if (json_get_int_or(topic, "messageLag", -1) && !call_refused(c))
            call_bad(c, "topics", "Topic %s has records that are not copied yet, or its lag is unknown.",
                     name);
        json_array_append_new(names, json_string(name));
        json_object_set_new(expected, name,
                            result ? result : json_pack("{s:s}", "error", "Its settings are not known yet."));
    }
    if (call_refused(c))
        return;
    store_begin(c->store);
    request = json_pack("{s:I, s:O}", "id", (json_int_t)store_next_revision(c->store), "topics", names);
    set_result(c, c->fork ? json_pack("{s:O}", "results", expected)
                          : json_pack("{s:I}", "id", json_get_int(request, "id")));
    json_object_set_new(r->owner.fleet, "finish", json_deep_copy(request));
    store_put_event(c->store, r->owner.arn, "REPLICATOR_FINISH_STARTED", request,
                    "Target topics are getting the source's timestamp settings.");
    rest_commit_replicator(c, r);
}

void rest_delete_unblocked_replicator(struct call *c)
{
    const struct replicator *r = rest_find_replicator(c);

    if (r && json_object_size(handover_get_blocks(r)))
        call_bad(c, "replicatorArn",
                 "The replicator blocks writes at its source. Run `klamm replicator unblock %s` first, with "
                 "--forget if the topics should stay blocked.",
                 r->owner.name);
    else if (r)
        rest_delete_replicator(c);
}
