/* klamm's own call that ends an operation under way (docs/guides/operations.md). MSK has none for it. */
#include "common/log.h"
#include "controlplane/admin/admin_handlers.h"

/* Beyond this point what was done cannot be taken back; NULL: it can. */
static const char *why_not(const struct operation *o)
{
    if (o->state > OPERATION_IN_PROGRESS)
        return "it has already finished";
    if (strcmp(o->type, "CREATE_CLUSTER") == 0)
        return "to stop the creation of a cluster, delete the cluster";
    if (strcmp(o->type, "DELETE_CLUSTER") == 0)
        return "deleting a cluster is irreversible";
    if (json_object_get(o->plan, "farewell"))
        return "the removed brokers are already being unregistered from the cluster";
    if (json_object_get(o->plan, "raise"))
        return "the upgrade has started to raise the Kafka feature levels, which cannot be lowered again";
    return NULL;
}

void rest_klamm_cancel_operation(struct call *c)
{
    struct operation *o = store_operation(c->store, c->parameters[0]);
    const char *reason = o ? why_not(o) : NULL;

    if (!o) {
        call_not_found(c, "clusterOperationArn",
                       "The ARN that you supplied doesn't identify an existing cluster operation: %.*s",
                       STR_ARG(c->parameters[0]));
        return;
    }
    if (reason) {
        call_bad(c, "clusterOperationArn", "The %s operation can't be cancelled: %s.", o->type, reason);
        return;
    }
    store_begin(c->store);
    json_object_set_new(o->plan, "cancel", json_true());
    store_put_operation(c->store, o);
    call_commit(c);
    log_event(LOG_INFO, "operation_cancelled", "type=%s arn=%s", o->type, o->arn);
    fleet_wake(c->fleet);
    c->answer = json_pack("{s:s, s:s}", "clusterArn", o->cluster_arn, "clusterOperationArn", o->arn);
}
