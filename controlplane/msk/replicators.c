#include "controlplane/msk/replicators.h"

#include "common/log.h"
#include "controlplane/fleet/act.h"
#include "controlplane/fleet/tasks/tasks.h"
#include "controlplane/msk/logging.h"
#include "controlplane/spec/validate_replicator.h"
#include "controlplane/store/event.h"

bool rest_is_replicator_arn(const char *text)
{
    return document_arn_matches(text, "kafka replicator/");
}

struct replicator *rest_find_replicator(struct call *c)
{
    struct replicator *r = store_replicator(c->store, c->parameters[0]);
    const char *arn = arena_text(c->arena, c->parameters[0]);

    if (!r && !rest_is_replicator_arn(arn))
        call_bad(c, "replicatorArn",
                 "One or more of the parameters are not valid: replicatorArn '%s' is not a replicator ARN.",
                 arn);
    else if (!r)
        call_not_found(c, "replicatorArn",
                       "The ARN that you supplied doesn't identify an existing replicator: %s", arn);
    return r;
}

bool rest_check_replicator_runs(struct call *c, const struct replicator *r, const char *action)
{
    if (r->owner.state == OWNER_RUNNING || r->owner.state == OWNER_UPDATING)
        return true;
    call_bad(c, "replicatorArn", "You can't %s a replicator in %s state.%s", action,
             store_owner_state_name(r->owner.state),
             r->owner.state == OWNER_FAILED ? " Delete it and create a new one." : "");
    return false;
}

void rest_commit_replicator(struct call *c, struct replicator *r)
{
    store_put_owner(c->store, &r->owner);
    call_commit(c);
    if (!c->fork)
        tasks_notify_change(c->fleet, &r->owner);
}

json_t *rest_shape_replicator_state_info(const struct replicator *r)
{
    if (!r->owner.state_code && !r->owner.state_message)
        return NULL;
    return json_pack("{s:s*, s:s*}", "code", r->owner.state_code, "message", r->owner.state_message);
}

static json_t *shape_state(const struct replicator *r)
{
    return json_pack("{s:s, s:s}", "replicatorArn", r->owner.arn, "replicatorState",
                     store_owner_state_name(r->owner.state));
}

/* Returns the members that a description and a summary share, with `more`, which is taken over. */
static json_t *shape_replicator(const struct replicator *r, json_t *more)
{
    json_t *o = shape_state(r);

    json_object_update_new(o, json_pack("{s:s, s:s, s:b, s:s, s:o}", "replicatorName", r->owner.name,
                                        "replicatorResourceArn", r->owner.arn, "isReplicatorReference", false,
                                        "currentVersion", r->current_version, "creationTime",
                                        json_time(r->created_ms)));
    json_object_update_new(o, more);
    return o;
}

void rest_describe_replicator(struct call *c)
{
    const struct replicator *r = rest_find_replicator(c);

    if (!r)
        return;
    c->answer = shape_replicator(
        r,
        json_pack("{s:s*, s:s, s:o, s:[o], s:o, s:o*, s:o*}", "replicatorDescription", r->description,
                  "serviceExecutionRoleArn", r->role_arn, "kafkaClusters", json_deep_copy(r->clusters),
                  "replicationInfoList", json_deep_copy(r->flow), "tags", json_deep_copy(r->tags),
                  "logDelivery", json_object_size(r->log_delivery) ? json_deep_copy(r->log_delivery) : NULL,
                  "stateInfo", rest_shape_replicator_state_info(r)));
}

static json_t *shape_summary(const struct replicator *r)
{
    json_t *clusters = json_array();

    for (size_t i = 0; i < json_array_size(r->clusters); i++) {
        const json_t *side = json_array_get(r->clusters, i);

        json_array_append_new(
            clusters, json_pack("{s:O*, s:O*, s:O}", "amazonMskCluster",
                                json_object_get(side, "amazonMskCluster"), "apacheKafkaCluster",
                                json_object_get(side, "apacheKafkaCluster"), "kafkaClusterAlias",
                                json_object_get(side, "kafkaClusterAlias")));
    }
    return shape_replicator(
        r, json_pack("{s:o, s:[{s:O, s:O}]}", "kafkaClustersSummary", clusters, "replicationInfoSummaryList",
                     "sourceKafkaClusterAlias", json_object_get(r->flow, "sourceKafkaClusterAlias"),
                     "targetKafkaClusterAlias", json_object_get(r->flow, "targetKafkaClusterAlias")));
}

void rest_list_replicators(struct call *c)
{
    struct str prefix = call_query(c, "replicatorNameFilter", 0);
    json_t *items = json_array();
    struct page page;

    c->answer = json_pack("{s:o}", "replicators", items);
    if (!call_page(c, &page))
        return;
    list_each(link, store_replicators(c->store)) {
        const struct replicator *r = list_item(link, struct replicator, node);

        if (prefix.n && (strlen(r->owner.name) < prefix.n || memcmp(r->owner.name, prefix.p, prefix.n) != 0))
            continue;
        if (page_take(&page,
                      arena_printf(c->arena, "%016llx %s", (unsigned long long)r->created_ms, r->owner.id)))
            json_array_append_new(items, shape_summary(r));
    }
    page_end(c, &page);
}

/* `version` may be a null string. */
static void check_version(struct call *c, const struct replicator *r, struct str version)
{
    if (version.p && !str_is(version, r->current_version))
        call_bad(c, "currentVersion",
                 "The version of the replicator isn't current. Check the current version and try again.");
}

/* Returns the new array of the members that differ. */
static json_t *list_changes(const struct replicator *r, const json_t *flow, const json_t *log_delivery)
{
    static const char *const members[] = { "topicReplication", "consumerGroupReplication" };
    json_t *changed = json_array();

    for (size_t i = 0; i < ARRAY_LEN(members); i++)
        if (!json_equal(json_object_get(flow, members[i]), json_object_get(r->flow, members[i])))
            json_array_append_new(changed, json_string(members[i]));
    if (log_delivery && !json_equal(log_delivery, r->log_delivery))
        json_array_append_new(changed, json_string("logDelivery"));
    return changed;
}

static void apply_update(struct call *c, struct replicator *r, json_t *flow, json_t *log_delivery)
{
    json_auto_t *changed = list_changes(r, flow, log_delivery);
    char version[15];

    if (!json_array_size(changed))
        call_bad(c, "",
                 "The specified replication info is identical to the current value. Specify a different "
                 "value, then try again. Only topicReplication, consumerGroupReplication and logDelivery "
                 "can be changed.");
    logging_check_replicator(c, log_delivery, r->log_delivery);
    if (call_refused(c))
        return;
    act_new_version(version);
    store_begin(c->store);
    store_set_json(&r->flow, json_incref(flow));
    if (log_delivery)
        store_set_json(&r->log_delivery, json_incref(log_delivery));
    store_set_text(&r->current_version, version);
    r->owner.state = OWNER_UPDATING;
    store_put_event(c->store, r->owner.arn, "REPLICATOR_UPDATED", json_pack("{s:O}", "changed", changed),
                    "The settings of replicator %s were changed.", r->owner.name);
    rest_commit_replicator(c, r);
    log_event(LOG_INFO, "replicator_update", "name=%s", r->owner.name);
    c->answer = shape_state(r);
}

json_t *rest_validate_replicator_update(struct call *c, const struct replicator *r)
{
    const json_t *sides[] = { store_replicator_side(r, REPLICATOR_SOURCE),
                              store_replicator_side(r, REPLICATOR_TARGET) };
    struct refusal refusal = { 0 };
    json_t *update = validate_replication_update(c->body, r->flow, sides, &refusal);

    if (!update)
        call_bad(c, refusal.parameter, "%s", refusal.why.text);
    return update;
}

/* An UPDATING replicator accepts another update, so that one which cannot finish can be corrected. */
void rest_update_replication_info(struct call *c)
{
    struct replicator *r = rest_find_replicator(c);
    json_auto_t *update = NULL;

    if (!r)
        return;
    (void)rest_check_replicator_runs(c, r, "update");
    check_version(c, r, str_of(json_string_value(json_object_get(c->body, "currentVersion"))));
    update = rest_validate_replicator_update(c, r);
    if (!call_refused(c))
        apply_update(c, r, json_object_get(update, "flow"), json_object_get(update, "logDelivery"));
}

void rest_delete_replicator(struct call *c)
{
    struct replicator *r = rest_find_replicator(c);

    if (r)
        check_version(c, r, call_query(c, "currentVersion", 0));
    if (!r || call_refused(c))
        return;
    if (r->owner.state != OWNER_DELETING) {
        store_begin(c->store);
        r->owner.state = OWNER_DELETING;
        store_set_text(&r->owner.state_code, NULL);
        store_set_text(&r->owner.state_message, NULL);
        store_put_event(c->store, r->owner.arn, "REPLICATOR_DELETING", NULL,
                        "Replicator %s is being deleted.", r->owner.name);
        rest_commit_replicator(c, r);
        log_event(LOG_INFO, "replicator_delete", "name=%s", r->owner.name);
    }
    c->answer = shape_state(r);
}
