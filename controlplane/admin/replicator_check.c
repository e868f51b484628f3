#include "controlplane/admin/replicator_check.h"

#include "api/agent/tasks.h"
#include "api/doctor/finding.h"
#include "api/replicator/check.h"
#include "common/json.h"
#include "controlplane/admin/admin.h"
#include "controlplane/call/allow.h"
#include "controlplane/fleet/nodes/asking.h"
#include "controlplane/fleet/replicators/replicators.h"
#include "controlplane/msk/replicators.h"
#include "controlplane/permissions/permissions.h"
#include "controlplane/spec/validate_replicator_side.h"
#include "controlplane/store/node_state.h"

enum { MEMORY_BYTES = 512 << 20 };

static struct cluster *find_cluster(struct call *c, const struct replicator *r, enum replicator_side side)
{
    const char *arn = store_replicator_cluster_arn(r, side);

    return arn ? store_cluster(c->store, str_of(arn)) : NULL;
}

static struct str get_kafka_id(struct call *c, const struct replicator *r, enum replicator_side side)
{
    const struct cluster *cluster = find_cluster(c, r, side);

    return str_of(cluster ? cluster->kafka_id : replicator_side_get_kafka_id(store_replicator_side(r, side)));
}

static json_t *list_others(struct call *c, const struct replicator *r)
{
    const json_t *naming =
        json_object_get(json_object_get(r->flow, "topicReplication"), "topicNameConfiguration");
    json_t *others = json_array();

    list_each_item (o, store_replicators(c->store), const struct replicator, node) {
        json_t *topics = json_object_get(o->flow, "topicReplication");

        if (strcmp(o->owner.id, r->owner.id) != 0 && store_owner_is_active(&o->owner) &&
            str_eq(get_kafka_id(c, o, REPLICATOR_SOURCE), get_kafka_id(c, r, REPLICATOR_SOURCE)) &&
            str_eq(get_kafka_id(c, o, REPLICATOR_TARGET), get_kafka_id(c, r, REPLICATOR_TARGET)) &&
            json_equal(json_object_get(topics, "topicNameConfiguration"), naming))
            json_array_append_new(others,
                                  json_pack("{s:s, s:O}", "name", o->owner.name, "topicReplication", topics));
    }
    return others;
}

static bool has_process_on(struct cluster *cluster, const char *host)
{
    if (cluster)
        list_each_item (p, &cluster->processes, const struct process, node)
            if (str_is(str_of(p->host), host))
                return true;
    return false;
}

/* Prefers the replicator's own node, and then those that the clusters' security groups always admit. */
static struct node *choose_node(struct call *c, const struct replicator *r)
{
    struct node *best = NULL;
    int best_score = -1;

    list_each_item (n, store_nodes(c->store), struct node, node) {
        int score = 8 * (r->owner.tasks_n && str_is(str_of(r->owner.tasks[0]->host), n->name)) +
                    !node_state_closed_reason(c->store, n->name);

        for (enum replicator_side side = 0; side < REPLICATOR_SIDES; side++)
            score += 2 * has_process_on(find_cluster(c, r, side), n->name);
        if (score > best_score && !n->removed_ms && n->examines && asking_can_reach(n)) {
            best = n;
            best_score = score;
        }
    }
    return best;
}

static void report_failure(struct call *c, const char *reason)
{
    finding_add(json_object_get(c->answer, "findings"), FINDING_UNKNOWN, REPLICATOR_CHECK_INCOMPLETE,
                "clusters", "The check could not run: %s.\nRun `klamm doctor`, and check again.", reason);
}

static void finish_check(struct call *c, const json_t *answer)
{
    const json_t *findings = json_object_get(json_object_get(answer, "status"), "findings");

    findings_take(json_object_get(c->answer, "findings"), findings);
    if (!json_is_array(findings) || json_get_text(answer, "message"))
        report_failure(c, json_get_text_or(answer, "message", "the node's agent is too old"));
}

static void ask_node(struct call *c, const struct replicator *r, const struct desired *d,
                     json_int_t timeout_ms)
{
    const struct cluster *target = find_cluster(c, r, REPLICATOR_TARGET);
    json_auto_t *spec =
        json_pack("{s:O, s:I, s:b, s:b, s:o}", "check", d->spec, "timeoutMs", timeout_ms, "onlyFilters",
                  str_is(call_query(c, "onlyFilters", 0), "true"), "isTargetTiered",
                  target && cluster_get_spec(target)->is_express, "others", list_others(c, r));
    const struct wanted_task task = { .id = rest_new_uuid(c->arena),
                                      .spec = spec,
                                      .cpus = 1,
                                      .memory_bytes = MEMORY_BYTES,
                                      .routes = d->routes };

    c->ask = (struct ask){ .action = ASK_EXAMINE, .with = wanted_task_encode(&task) };
    json_object_update_new(c->ask.with,
                           json_pack("{s:s, s:I}", "kind", "replicator", "timeoutMs", timeout_ms));
    c->finish = finish_check;
}

static void start_check(struct call *c, const struct replicator *r)
{
    struct str timeout = call_query(c, "timeoutSeconds", 0);
    json_int_t seconds = REPLICATOR_CHECK_SECONDS_MAX;
    struct desired d = { 0 };
    json_t *findings;

    if (timeout.p &&
        (!admin_number(timeout, &seconds) || seconds < 2 || seconds > REPLICATOR_CHECK_SECONDS_MAX))
        call_bad(c, "timeoutSeconds", "timeoutSeconds: must be an integer from 2 to %d.",
                 REPLICATOR_CHECK_SECONDS_MAX);
    if (call_refused(c))
        return;
    findings = json_array();
    c->asked_node = choose_node(c, r);
    c->answer =
        json_pack("{s:s*, s:o}", "node", c->asked_node ? c->asked_node->name : NULL, "findings", findings);
    replicators_build_check(c->fleet, r, r->role_arn ? NULL : c, &d);
    if (!d.spec)
        finding_add(findings, FINDING_ERROR, "configuration", "replicator",
                    "%s\nCorrect that, so that the clusters can be examined.", d.trouble.why.text);
    else if (!c->asked_node)
        report_failure(c, "no node is connected");
    else
        ask_node(c, r, &d, seconds * 1000);
    if (d.session && !r->role_arn && !c->caller->administrator)
        finding_add(findings, FINDING_UNKNOWN, "permission", "role",
                    "The check used your own IAM permissions.\nTo check those of a role, specify --role.");
    if (c->config->enforce_security_groups && !r->owner.tasks_n)
        finding_add(findings, FINDING_UNKNOWN, "connection", "security groups",
                    "The check is not a member of the replicator's groups.\n"
                    "Make sure that the clusters' groups admit them.");
    desired_done(&d);
}

static bool allow_role_creation(struct call *c, const char *arn)
{
    return allow(c, &(struct deed){ .action = "iam:CreateRole", .resource = arn }) &&
           allow(c, &(struct deed){ .action = "iam:PutRolePolicy", .resource = arn });
}

void rest_klamm_check_new_replicator(struct call *c)
{
    bool has_role = json_object_get(c->body, "serviceExecutionRoleArn");
    const char *generated = arena_printf(
        c->arena, "arn:aws:iam::%s:role" REPLICATOR_ROLE_PATH "replicator-%.44s-%.8s", c->config->account_id,
        json_get_text_or_empty(c->body, "replicatorName"), rest_new_uuid(c->arena));
    struct replicator draft = { 0 };
    json_auto_t *request = NULL;
    json_auto_t *none = json_array();

    if (!has_role)
        json_object_set_new(c->body, "serviceExecutionRoleArn", json_string(generated));
    if (!permissions_check(c, "CreateReplicator") || (!has_role && !allow_role_creation(c, generated)))
        return;
    request = rest_validate_replicator(c, has_role);
    if (!request)
        return;
    draft.owner.arn = arena_text(c->arena, json_get_str(request, "arn"));
    draft.owner.name = arena_text(c->arena, json_get_str(request, "replicatorName"));
    draft.owner.id = strrchr(draft.owner.arn, '/') + 1;
    draft.role_arn = has_role ? arena_text(c->arena, json_get_str(request, "serviceExecutionRoleArn")) : NULL;
    draft.clusters = json_object_get(request, "kafkaClusters");
    draft.flow = json_object_get(request, "flow");
    draft.resolutions = none;
    start_check(c, &draft);
}

/* The findings reveal more than the replicator's status does. */
static bool allow_creation_of(struct call *c, const struct replicator *r)
{
    json_t *body = c->body;
    json_auto_t *creation =
        json_pack("{s:s, s:s, s:O, s:O}", "replicatorName", r->owner.name, "serviceExecutionRoleArn",
                  r->role_arn, "kafkaClusters", r->clusters, "tags", r->tags);
    bool is_allowed;

    c->body = creation;
    is_allowed = permissions_check(c, "CreateReplicator");
    c->body = body;
    return is_allowed;
}

void rest_klamm_check_replicator(struct call *c)
{
    const struct replicator *r = rest_find_replicator(c);
    json_auto_t *update = NULL;
    struct replicator draft;

    if (!r || !allow_creation_of(c, r))
        return;
    draft = *r;
    if (r->owner.state == OWNER_FAILED) /* it has never copied anything */
        draft.owner.state = OWNER_CREATING;
    if (json_object_size(c->body)) {
        update = rest_validate_replicator_update(c, r);
        draft.flow = json_object_get(update, "flow");
    }
    start_check(c, &draft);
}
