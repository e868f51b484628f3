#include "controlplane/msk/shape.h"

#include "controlplane/fleet/act.h"
#include "controlplane/fleet/encryption/status.h"
#include "controlplane/fleet/network/listeners.h"
#include "controlplane/fleet/network/vpcs.h"
#include "controlplane/fleet/objects/claims.h"
#include "controlplane/fleet/objects/restores.h"
#include "controlplane/msk/encryption.h"
#include "controlplane/msk/serverless.h"
#include "controlplane/msk/serverless_view.h"
#include "controlplane/reconcile/plan.h"
#include "controlplane/spec/validate.h"
#include "controlplane/store/event.h"
#include "controlplane/store/node_state.h"

const char *shape_cluster_type(const struct cluster *cluster)
{
    return cluster && json_object_get(cluster->spec, SERVERLESS) ? "SERVERLESS" : "PROVISIONED";
}

/* Public access is always told of, all else of it when it was given. */
json_t *shape_connectivity(const struct cluster *cluster)
{
    json_t *ret = json_deep_copy(cluster_get_spec(cluster)->connectivity), *access;

    if (!ret)
        ret = json_object();
    access = json_object_get(ret, "publicAccess");
    if (!access)
        json_object_set_new(ret, "publicAccess", access = json_object());
    if (!json_object_get(access, "type"))
        json_object_set_new(access, "type", json_string("DISABLED"));
    return ret;
}

static json_t *broker_group(struct call *c, const struct cluster *cluster)
{
    json_t *group = json_deep_copy(json_object_get(cluster->spec, "brokerNodeGroupInfo"));
    json_t *subnets = json_object_get(group, "clientSubnets"), *zones = json_array();

    if (!json_array_size(json_object_get(group, "securityGroups")))
        json_object_set_new(group, "securityGroups", json_pack("[s]", c->config->security_group));
    for (size_t i = 0; i < json_array_size(subnets); i++) {
        struct vpc_subnet s;

        if (vpcs_find_subnet(c->store, c->config, json_string_value(json_array_get(subnets, i)), &s))
            json_array_append_new(zones, json_string(s.zone));
    }
    json_object_set_new(group, "zoneIds", zones);
    json_object_set_new(group, "connectivityInfo", shape_connectivity(cluster));
    return group;
}

/* `cluster` is NULL if it is gone. */
static const char *explain_retry(struct store *s, const struct cluster *cluster)
{
    return cluster && json_object_get(claims_find(s, cluster->uuid), "restore")
               ? " To retry, run `klamm cluster restore` again."
               : " To retry, delete the cluster and create it again.";
}

/* Why something failed, and what to do about it. */
static json_t *with_advice(const char *reason, const char *code, const char *retry)
{
    const char *advice = store_advice(code ? code : "");
    size_t n = strlen(reason);

    return json_sprintf("%s%s%s%s", reason, n && reason[n - 1] == '.' ? " " : ". ", advice, retry);
}

static json_t *state_info(struct store *s, const struct cluster *cluster)
{
    const char *retry = explain_retry(s, cluster);
    const char *code = cluster->state_code;

    return json_pack("{s:s, s:o}", "code", code ? code : "", "message",
                     cluster->state == CLUSTER_FAILED ? with_advice(cluster->state_message, code, retry)
                                                      : json_string(cluster->state_message));
}

/* A key problem comes first, since it is the likely cause of any wait or failure. */
static void set_key_problem(struct call *c, const struct cluster *cluster, json_t *o)
{
    const char *other = json_string_value(json_object_get(json_object_get(o, "stateInfo"), "message"));
    struct encryption_problem problem;

    if (encryption_find_problem(c->store, cluster, c->now_ms, &problem))
        json_object_set_new(o, "stateInfo",
                            json_pack("{s:s, s:s++}", "code", problem.code, "message", problem.message,
                                      other ? " " : "", other ? other : ""));
}

static void set_common(struct call *c, const struct cluster *cluster, json_t *o)
{
    const struct operation *active = store_active_operation(c->store, cluster);

    json_object_set_new(o, "clusterArn", json_string(cluster->arn));
    json_object_set_new(o, "clusterName", json_string(cluster->name));
    json_object_set_new(o, "creationTime", json_time(cluster->created_ms));
    json_object_set_new(o, "currentVersion", json_string(cluster->current_version));
    json_object_set_new(o, "state", json_string(node_state_cluster_state(c->store, cluster)));
    json_object_set_new(o, "tags", json_deep_copy(cluster->tags));
    if (active)
        json_object_set_new(o, "activeOperationArn", json_string(active->arn));
    if (cluster->state_message)
        json_object_set_new(o, "stateInfo", state_info(c->store, cluster));
    else
        json_object_set_new(o, "stateInfo", restores_describe_progress(c->store, cluster));
    set_key_problem(c, cluster, o);
}

/* `configuration`: {arn, revision}, or none. */
static json_t *software(const struct cluster *cluster, const json_t *configuration)
{
    json_t *o = json_pack("{s:O}", "kafkaVersion", json_object_get(cluster->spec, "kafkaVersion"));

    if (json_is_object(configuration)) {
        json_object_set(o, "configurationArn", json_object_get(configuration, "arn"));
        json_object_set(o, "configurationRevision", json_object_get(configuration, "revision"));
    }
    return o;
}

/* Encryption and authentication are told as they were given, and not at all when they were not: whoever
 * compares what is told with what was asked for (Terraform) takes everything else for a change. */
static void set_provisioned(struct call *c, const struct cluster *cluster, json_t *o)
{
    static const char *const as_given[] = { "clientAuthentication", "encryptionInfo", "rebalancing" };

    for (unsigned i = 0; i < ARRAY_LEN(as_given); i++)
        if (json_object_get(cluster->spec, as_given[i]))
            json_object_set_new(o, as_given[i],
                                json_deep_copy(json_object_get(cluster->spec, as_given[i])));
    encryption_describe_key(c, cluster, o);
    json_object_set_new(o, "brokerNodeGroupInfo", broker_group(c, cluster));
    json_object_set_new(o, "currentBrokerSoftwareInfo",
                        software(cluster, json_object_get(cluster->spec, "configurationInfo")));
    json_object_update_new(o, validate_monitoring_of(cluster->spec));
    json_object_set_new(o, "numberOfBrokerNodes", json_integer(cluster->brokers_n));
    json_object_set_new(o, "storageMode",
                        json_string(cluster_get_spec(cluster)->is_tiered ? "TIERED" : "LOCAL"));
    json_object_set_new(o, "customerActionStatus", json_string("NONE"));
}

json_t *shape_cluster_v1(struct call *c, const struct cluster *cluster)
{
    json_t *o = json_object();

    set_common(c, cluster, o);
    set_provisioned(c, cluster, o);
    return o;
}

json_t *shape_cluster_v2(struct call *c, const struct cluster *cluster)
{
    json_t *o = json_object(), *provisioned = json_object(),
           *serverless = json_object_get(cluster->spec, SERVERLESS);

    set_common(c, cluster, o);
    json_object_set_new(o, "clusterType", json_string(shape_cluster_type(cluster)));
    if (serverless)
        json_object_set_new(o, SERVERLESS, json_deep_copy(serverless));
    set_provisioned(c, cluster, provisioned);
    json_object_set_new(o, "provisioned", provisioned);
    serverless_filter_cluster(c, cluster, o);
    return o;
}

static void set_operation(const struct operation *o, json_t *ret)
{
    json_object_set_new(ret, "clusterArn", json_string(o->cluster_arn));
    json_object_set_new(ret, "operationArn", json_string(o->arn));
    json_object_set_new(ret, "operationState", json_string(store_operation_state_name(o)));
    json_object_set_new(ret, "operationType", json_string(o->type));
}

/* It ended with its cluster: there is nothing to be done. */
static bool is_deleted(const struct operation *o)
{
    return o->error_code && strcmp(o->error_code, "Deleted") == 0;
}

static json_t *error_info(struct store *s, const struct operation *o)
{
    bool creation = strcmp(o->type, "CREATE_CLUSTER") == 0 && !is_deleted(o);
    const char *retry = creation ? explain_retry(s, store_cluster(s, str_of(o->cluster_arn))) : "";

    return json_pack("{s:s, s:o}", "errorCode", o->error_code ? o->error_code : "Failed", "errorString",
                     is_deleted(o) ? json_string(o->error_message)
                                   : with_advice(o->error_message, o->error_code, retry));
}

static json_t *step(const char *name, const char *status)
{
    return json_pack("{s:s, s:{s:s}}", "stepName", name, "stepInfo", "stepStatus", status);
}

/* What comes before the step under way is done, what comes behind it is not. */
static json_t *steps(const struct operation *o)
{
    const json_t *names = json_object_get(o->plan, "steps");
    const char *before = o->state == OPERATION_PENDING ? "PENDING" : "COMPLETED";
    const char *at = o->state == OPERATION_FAILED ? "FAILED" : "IN_PROGRESS";
    bool reached = o->state == OPERATION_PENDING || o->state == OPERATION_COMPLETE;
    json_t *ret = json_array();

    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *name = json_string_value(json_array_get(names, i));
        bool here = !reached && (!o->step || strcmp(o->step, name) == 0);

        json_array_append_new(ret, step(name, here ? at : before));
        if (here)
            before = "PENDING";
        reached |= here;
    }
    if (!names && o->step)
        json_array_append_new(ret, step(o->step, at));
    return ret;
}

static void set_change(const struct operation *o, json_t *ret)
{
    json_object_set_new(ret, "operationSteps", steps(o));
    json_object_set_new(ret, "sourceClusterInfo", json_deep_copy(o->source));
    json_object_set_new(ret, "targetClusterInfo", json_deep_copy(o->target));
}

json_t *shape_operation_v1(struct store *s, const struct operation *o)
{
    json_t *ret = json_object();

    set_operation(o, ret);
    json_object_set_new(ret, "creationTime", json_time(o->created_ms));
    if (o->ended_ms)
        json_object_set_new(ret, "endTime", json_time(o->ended_ms));
    if (o->error_message)
        json_object_set_new(ret, "errorInfo", error_info(s, o));
    set_change(o, ret);
    return ret;
}

json_t *shape_operation_v2(struct store *s, const struct operation *o, const char *type, bool full)
{
    json_t *ret = json_object(), *provisioned;

    set_operation(o, ret);
    json_object_set_new(ret, "clusterType", json_string(type));
    json_object_set_new(ret, "startTime", json_time(o->created_ms));
    if (o->ended_ms)
        json_object_set_new(ret, "endTime", json_time(o->ended_ms));
    if (!full)
        return ret;
    if (o->error_message)
        json_object_set_new(ret, "errorInfo", error_info(s, o));
    provisioned = json_object();
    set_change(o, provisioned);
    json_object_set_new(ret, "provisioned", provisioned);
    return ret;
}

/* ListNodes says m5.large where all other answers say kafka.m5.large. */
static const char *node_type(const json_t *instance_type)
{
    const char *type = json_string_value(instance_type);

    return type && strncmp(type, "kafka.", 6) == 0 ? type + 6 : type;
}

/* A member of the cluster's spec as `p` has it: one that the update has not reached yet has what was there
 * before. */
static const json_t *spec_of(const struct operation *o, const struct process *p, const char *member)
{
    const json_t *undo = o ? json_object_get(o->plan, "undo") : NULL;
    const json_t *old = json_object_get(undo, member);
    bool before = old && !json_object_get(o->plan, "undoing") && !plan_has_touched(o, p);

    return before ? old : json_object_get(p->cluster->spec, member);
}

json_t *shape_node(struct store *s, const struct process *p, const char *domain)
{
    const struct cluster *cluster = p->cluster;
    const struct operation *active = act_operation(s, cluster);
    OWNED_BUF name = { 0 };
    struct seat seat;
    bool known = seats_find(s, p, &seat);
    const char *address = known ? seat.host : p->address;
    OWNED_MEM char *arn =
        mem_printf("%s/%s-%d", cluster->arn, store_process_kind_name(p->kind), p->node_id);
    const json_t *group = spec_of(active, p, "brokerNodeGroupInfo");
    json_t *o =
        json_pack("{s:s, s:o}", "nodeARN", arn, "addedToClusterTime", json_time(p->added_ms));

    if (p->kind == PROCESS_CONTROLLER) { /* MSK's model knows no nodeType but BROKER */
        json_object_set_new(o, "controllerNodeInfo", json_pack("{s:[s]}", "endpoints", address));
        return o;
    }
    if (known || domain)
        listeners_host(p, &seat, domain, &name);
    json_object_set_new(o, "nodeType", json_string("BROKER"));
    json_object_set_new(o, "instanceType",
                        json_string(node_type(json_object_get(group, "instanceType"))));
    json_object_set_new(o, "brokerNodeInfo",
                        json_pack("{s:i, s:s, s:s, s:[s], s:o}", "brokerId", p->node_id,
                                  "clientSubnet", p->subnet_id, "clientVpcIpAddress", address,
                                  "endpoints", buf_text(&name), "currentBrokerSoftwareInfo",
                                  software(cluster, spec_of(active, p, "configurationInfo"))));
    return o;
}
