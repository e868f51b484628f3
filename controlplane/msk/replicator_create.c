/* CreateReplicator: the checks that need the store, and the new replicator. */
#include "api/replicator/names.h"
#include "common/json.h"
#include "common/log.h"
#include "controlplane/aws/ec2/ec2_networks.h"
#include "controlplane/aws/iam/iam.h"
#include "controlplane/call/allow.h"
#include "controlplane/fleet/act.h"
#include "controlplane/fleet/replicators/replicators.h"
#include "controlplane/msk/logging.h"
#include "controlplane/msk/replicators.h"
#include "controlplane/spec/validate_replicator.h"
#include "controlplane/spec/validate_replicator_side.h"
#include "controlplane/store/event.h"

static bool check_role(struct call *c, const char *arn)
{
    if (entity_find_role(c, arn))
        return true;
    call_bad(c, "serviceExecutionRoleArn",
             "serviceExecutionRoleArn: '%s' is not the ARN of an existing IAM role. Create a role that "
             "trusts kafka.amazonaws.com.",
             arn);
    return false;
}

static const struct cluster *find_usable_cluster(struct call *c, const char *arn)
{
    const struct cluster *cluster = store_cluster(c->store, str_of(arn));

    if (!cluster)
        call_bad(c, "mskClusterArn",
                 "mskClusterArn: '%s' doesn't identify a cluster of this installation. Specify any other "
                 "cluster as an apacheKafkaCluster.",
                 arn);
    else if (cluster->state == CLUSTER_CREATING || cluster->state == CLUSTER_DELETING ||
             cluster->state == CLUSTER_FAILED)
        call_bad(c, "mskClusterArn", "You can't create a replicator for cluster %s in %s state.",
                 cluster->name, store_cluster_state_name(cluster->state));
    else
        return cluster;
    return NULL;
}

/* Sets the side's alias. Returns Kafka's cluster id, or NULL if the cluster is refused. */
static const char *identify_side(struct call *c, json_t *side)
{
    const char *arn = replicator_side_get_arn(side);
    const struct cluster *cluster = arn ? find_usable_cluster(c, arn) : NULL;
    const char *id = cluster ? cluster->kafka_id : replicator_side_get_kafka_id(side);
    OWNED_MEM char *alias = id ? replicator_alias(cluster ? cluster->name : NULL, id) : NULL;

    if (alias)
        json_object_set_new(side, "kafkaClusterAlias", json_string(alias));
    return id;
}

static void check_sides(struct call *c, const char *arn, json_t *request, bool needs_role)
{
    const char *role_arn = json_get_text(request, "serviceExecutionRoleArn");
    const char *ids[REPLICATOR_SIDES], *aliases[REPLICATOR_SIDES];
    bool has_role = needs_role && check_role(c, role_arn);

    for (size_t i = 0; i < REPLICATOR_SIDES; i++) {
        json_t *side = json_array_get(json_object_get(request, "kafkaClusters"), i);
        struct why reason;

        ids[i] = identify_side(c, side);
        aliases[i] = json_get_text(side, "kafkaClusterAlias");
        ec2_check_vpc_config(c, json_object_get(side, "vpcConfig"));
        if (has_role && ids[i] && replicators_check_cluster(c->fleet, arn, role_arn, side, &reason))
            call_bad(c, "kafkaClusters", "kafkaClusters[%zu]: %s", i, reason.text);
    }
    if (ids[0] && ids[1] && (strcmp(ids[0], ids[1]) == 0 || strcmp(aliases[0], aliases[1]) == 0))
        call_bad(c, "kafkaClusters", "The source and the target must be different clusters.");
}

static void check_name_and_quota(struct call *c, const char *name)
{
    unsigned count = 0;

    list_each(link, store_replicators(c->store))
        count++;
    if (store_replicator_named(c->store, str_of(name)))
        call_conflict(c, "replicatorName", "A replicator with the name %s already exists.", name);
    else if (count >= REPLICATORS_MAX)
        call_bad(c, "", "The installation has reached its limit of %d replicators. Delete one first.",
                 REPLICATORS_MAX);
}

/* Later than all others, because lists are paged in this order. */
static int64_t choose_creation_time(struct call *c)
{
    const struct list *all = store_replicators(c->store);
    int64_t last_ms = list_empty(all) ? 0 : list_item(all->prev, struct replicator, node)->created_ms;

    return c->now_ms > last_ms ? c->now_ms : last_ms + 1;
}

static struct replicator *add_replicator(struct call *c, const char *arn, const json_t *request)
{
    int64_t created_ms = choose_creation_time(c);
    struct replicator *r = store_replicator_new(c->store, arn, json_get_text(request, "replicatorName"));
    char version[15];

    act_new_version(version);
    r->created_ms = created_ms;
    store_set_text(&r->current_version, version);
    store_set_text(&r->description, json_get_text(request, "description"));
    store_set_text(&r->role_arn, json_get_text(request, "serviceExecutionRoleArn"));
    store_set_json(&r->clusters, json_incref(json_object_get(request, "kafkaClusters")));
    store_set_json(&r->flow, json_incref(json_object_get(request, "flow")));
    store_set_json(&r->tags, json_incref(json_object_get(request, "tags")));
    json_object_update(r->log_delivery, json_object_get(request, "logDelivery"));
    return r;
}

static void store_new_replicator(struct call *c, const json_t *request)
{
    const char *source = json_get_text(json_object_get(request, "flow"), "sourceKafkaClusterAlias");
    const char *target = json_get_text(json_object_get(request, "flow"), "targetKafkaClusterAlias");
    json_t *aliases =
        json_pack("{s:s, s:s}", "sourceKafkaClusterAlias", source, "targetKafkaClusterAlias", target);
    struct replicator *r;

    store_begin(c->store);
    r = add_replicator(c, json_get_text(request, "arn"), request);
    store_put_event(c->store, r->owner.arn, "REPLICATOR_CREATED", aliases,
                    "Replicator %s was created to copy from %s to %s.", r->owner.name, source, target);
    rest_commit_replicator(c, r);
    log_event(LOG_INFO, "replicator_create", "name=%s source=%s target=%s", r->owner.name, source, target);
    c->answer = json_pack("{s:s, s:s, s:s}", "replicatorArn", r->owner.arn, "replicatorName", r->owner.name,
                          "replicatorState", store_owner_state_name(r->owner.state));
}

json_t *rest_validate_replicator(struct call *c, bool has_role)
{
    struct refusal refusal = { 0 };
    size_t indexes[REPLICATOR_SIDES] = { 0 };
    json_auto_t *request = validate_replicator(c->body, indexes, &refusal);
    const char *name = json_get_text(request, "replicatorName"), *arn;

    if (!request) {
        call_bad(c, refusal.parameter, "%s", refusal.why.text);
        return NULL;
    }
    arn = allow_arn(c, "kafka", arena_printf(c->arena, "replicator/%s/%s", name, rest_new_uuid(c->arena)));
    check_name_and_quota(c, name);
    check_sides(c, arn, request, has_role);
    logging_check_replicator(c, json_object_get(request, "logDelivery"), NULL);
    if (call_refused(c))
        return NULL;
    for (enum replicator_side side = 0; side < REPLICATOR_SIDES; side++) {
        const json_t *cluster = json_array_get(json_object_get(request, "kafkaClusters"), indexes[side]);

        json_object_set(json_object_get(request, "flow"),
                        side == REPLICATOR_SOURCE ? "sourceKafkaClusterAlias" : "targetKafkaClusterAlias",
                        json_object_get(cluster, "kafkaClusterAlias"));
    }
    json_object_set_new(request, "arn", json_string(arn));
    return json_incref(request);
}

void rest_create_replicator(struct call *c)
{
    json_auto_t *request = rest_validate_replicator(c, true);

    if (request)
        store_new_replicator(c, request);
}
