#include "controlplane/fleet/replicators/replicators.h"

#include "api/replicator/status.h"
#include "common/clock.h"
#include "common/invariant.h"
#include "common/json.h"
#include "common/map.h"
#include "controlplane/fleet/replicators/client.h"
#include "controlplane/fleet/replicators/desired.h"
#include "controlplane/fleet/replicators/handover.h"
#include "controlplane/fleet/security/ca.h"
#include "controlplane/fleet/tasks/history.h"

static struct role_use use_role(const struct task_environment *e, const char *role_arn, const char *arn)
{
    INVARIANT(e->role_functions);
    return (struct role_use){ e->role_functions, e->store, e->config, role_arn, arn, clock_wall_ms(), NULL };
}

void replicators_build_spec(const struct task_environment *e, const struct task_owner *o, struct desired *ret)
{
    const struct role_use use = use_role(e, store_replicator_of(o)->role_arn, o->arn);
    struct why cause;

    desired_build(ret, &use, e->seal_key, ca_bundle(e->ca), store_replicator_of(o));
    cause = ret->trouble.why;
    (void)why(&ret->trouble.why, ERR_AGAIN, "Replication is stopped. %s", cause.text);
}

void replicators_build_check(struct fleet *f, const struct replicator *r, const struct call *call,
                             struct desired *ret)
{
    const struct task_environment *e = tasks_get_environment(f);
    struct role_use use = use_role(e, r->role_arn, r->owner.arn);

    use.call = call;
    desired_build(ret, &use, e->seal_key, ca_bundle(e->ca), r);
    json_object_update_new(ret->spec, json_pack("{s:i, s:i}", "generation", 1, "revision", 1));
}

int64_t replicators_hash_inputs(const struct task_environment *e, const struct task_owner *o)
{
    const char *ca_pem = ca_bundle(e->ca);
    int64_t changes[REPLICATOR_SIDES + 1];

    for (enum replicator_side side = 0; side < REPLICATOR_SIDES; side++) {
        const char *arn = store_replicator_cluster_arn(store_replicator_of(o), side);
        const struct cluster *c = arn ? store_cluster(e->store, str_of(arn)) : NULL;

        changes[side] = c ? c->changes : -1;
    }
    changes[REPLICATOR_SIDES] = store_replicator_of(o)->handover_changes;
    return (int64_t)(map_hash(map_hash(0, ca_pem, strlen(ca_pem)), changes, sizeof(changes)) >> 1);
}

const json_t *replicators_find_wrong_cluster(const json_t *status)
{
    const json_t *problems = json_object_get(status, "problems");

    for (size_t i = 0; i < json_array_size(problems); i++) {
        enum replicator_problem kind =
            replicator_problem_find(json_get_text_or_empty(json_array_get(problems, i), "code"));

        if (kind == PROBLEM_SOURCE_CLUSTER_ID || kind == PROBLEM_TARGET_CLUSTER_ID)
            return json_array_get(problems, i);
    }
    return NULL;
}

void replicators_note_cutover(const struct task *t, const json_t *status, int64_t now_ms, json_t *events)
{
    struct replicator *r = container_of(t->owner, struct replicator, owner);
    const json_t *cutover = json_object_get(status, "cutover");
    const char *phase = json_get_text_or_empty(cutover, "phase"),
               *message = json_get_text_or_empty(cutover, "message");
    bool is_result = strcmp(phase, "READY") == 0 || strcmp(phase, "FAILED") == 0;
    json_t *id = json_object_get(cutover, "id"), *current;

    handover_note_status(r, status, events);
    if (!*phase || !json_equal(id, json_object_get(r->cutover, "id")) ||
        (!is_result && r->phase_recorded_ms && now_ms - r->phase_recorded_ms < HISTORY_SETTLE_MS))
        return;
    current = json_pack("{s:O, s:s}", "id", id, "phase", phase);
    if (!json_equal(current, json_object_get(r->owner.fleet, "cutover"))) {
        task_history_append_event(
            events, "CUTOVER_PHASE", current,
            json_sprintf("The cutover check is in phase %s.%s%s", phase, *message ? " " : "", message));
        json_object_set(r->owner.fleet, "cutover", current);
        r->phase_recorded_ms = now_ms;
    }
    json_decref(current);
}

err_t replicators_check_cluster(struct fleet *f, const char *arn, const char *role_arn, const json_t *cluster,
                                struct why *reterr)
{
    const struct task_environment *environment = tasks_get_environment(f);
    const struct role_use use = use_role(environment, role_arn, arn);
    OWNED_BUF routes = { 0 };
    struct trouble trouble;
    const char *role_id;
    err_t e = use.functions->assume(&use, &role_id, reterr);

    if (e)
        return e;
    json_decref(client_build(&use, ca_bundle(environment->ca), cluster, &routes, &trouble));
    return trouble.code ? why(reterr, ERR_INVALID, "%s", trouble.why.text) : ERR_OK;
}
