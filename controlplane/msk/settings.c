/* Updates that restart no process. */
#include "controlplane/msk/logging.h"
#include "controlplane/msk/msk_handlers.h"
#include "controlplane/msk/update.h"
#include "controlplane/spec/validate.h"

/* Members of `change` as the cluster has them now. */
static json_t *before(const struct cluster *cluster, json_t *change)
{
    json_t *now = validate_monitoring_of(cluster->spec), *ret = json_object();
    const char *name;
    json_t *value;

    json_object_foreach (change, name, value)
        json_object_set(ret, name, json_object_get(now, name));
    json_decref(now);
    return ret;
}

static bool exports_any(const struct cluster *cluster)
{
    return cluster_get_spec(cluster)->exports_jmx || cluster_get_spec(cluster)->exports_node;
}

/* Agents are told, and none has to be where nothing is exported. */
void rest_update_monitoring(struct call *c)
{
    struct cluster *cluster = update_cluster(c, true);
    struct refusal refusal = { 0 };
    json_auto_t *change = NULL;
    struct operation *o;
    bool exported;

    if (!cluster)
        return;
    change = validate_monitoring(c->body, cluster->spec, &refusal);
    if (!change)
        call_bad(c, refusal.parameter, "%s", refusal.why.text);
    logging_check_destination(c, change, cluster);
    if (call_refused(c))
        return;
    o = update_begin(c, cluster, "UPDATE_MONITORING");
    json_object_update_new(o->source, before(cluster, change));
    json_object_update(o->target, change);
    exported = exports_any(cluster);
    store_replace_spec(cluster, cluster_spec_merge(cluster->spec, change));
    if (exported || exports_any(cluster))
        update_touch(c, o, "apply", NULL, true);
    update_answer(c, cluster, o);
}

static void set_rebalancing(struct call *c, struct cluster *cluster, const char *status)
{
    struct operation *o = update_begin(c, cluster, "UPDATE_REBALANCING");
    json_t *wanted = json_pack("{s:s}", "status", status);

    json_object_set(o->source, "rebalancing", json_object_get(cluster->spec, "rebalancing"));
    json_object_set(o->target, "rebalancing", wanted);
    store_set_spec(cluster, "rebalancing", wanted);
    /* Brokers may have been added during the pause. */
    if (cluster_get_spec(cluster)->is_rebalancing_active)
        json_object_set_new(o->plan, "fill", json_true());
    update_answer(c, cluster, o);
}

void rest_update_rebalancing(struct call *c)
{
    struct cluster *cluster = update_cluster(c, true);
    const char *status =
        json_string_value(json_object_get(json_object_get(c->body, "rebalancing"), "status"));
    struct refusal refusal = { 0 };

    if (!cluster)
        return;
    if (!members_check(members_rebalancing, c->body, &refusal))
        call_bad(c, refusal.parameter, "%s", refusal.why.text);
    else if (!cluster_get_spec(cluster)->is_express)
        call_bad(c, "rebalancing",
                 "rebalancing: this setting applies only to Express brokers, and this cluster uses %s. To "
                 "move partitions between brokers, run `klamm rebalance`.",
                 cluster_get_spec(cluster)->type_name);
    else if (!status)
        call_bad(c, "status", "The request is missing a required parameter: rebalancing.status.");
    else if ((strcmp(status, "ACTIVE") == 0) == cluster_get_spec(cluster)->is_rebalancing_active)
        call_bad(c, "rebalancing",
                 "The request does not include any updates to the rebalancing of the cluster. Verify the "
                 "request, then try again. rebalancing: the status is already %s.", status);
    else if (!call_refused(c))
        set_rebalancing(c, cluster, status);
}
