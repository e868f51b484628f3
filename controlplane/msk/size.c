/* How large a cluster is: brokers, their volumes, their type. */
#include <strings.h>

#include "controlplane/fleet/capacity.h"
#include "controlplane/fleet/capacity/throughput.h"
#include "controlplane/fleet/encryption/status.h"
#include "controlplane/fleet/grow.h"
#include "controlplane/fleet/rebalance.h"
#include "controlplane/msk/msk_handlers.h"
#include "controlplane/msk/update.h"
#include "controlplane/reconcile/plan.h"
#include "controlplane/reconcile/resize.h"
#include "controlplane/scaling/storage.h"
#include "controlplane/spec/storage_mode.h"
#include "controlplane/spec/validate_throughput.h"
#include "controlplane/store/elastic.h"

enum { BROKERS_MAX = 60 };

/* Whether every node has room for what its brokers of the cluster are to take more. */
static bool has_room(struct call *c, const struct cluster *cluster, const char *parameter,
                     const struct placement_amount *more)
{
    struct why reason;

    if (capacity_has_room(c->store, c->config, cluster, more, &reason))
        call_bad(c, parameter, "%s", reason.text);
    return !call_refused(c);
}

/* MSK's rules: volumes only grow, by 10 GiB at least. klamm asks for no pause between two growths.
 */
static bool check_growth(struct call *c, const char *parameter, json_int_t now, json_int_t wanted)
{
    if (wanted == now && call_refused(c))
        return false; /* what it asks for is refused already */
    if (wanted == now)
        call_bad(
            c, parameter,
            "The request does not include any updates to the EBS volumes of the cluster. Verify"
            " the request, then try again.");
    else if (wanted < now + STORAGE_STEP_GIB)
        call_bad(c, parameter,
                 "To update storage, you must increase it by at least %d GiB. The current size is %lld "
                 "GiB, and the requested size is %lld GiB.",
                 STORAGE_STEP_GIB, (long long)now, (long long)wanted);
    else if (wanted > STORAGE_GIB_MAX)
        call_bad(c, parameter, "volumeSizeGB: %lld must be at most %d.", (long long)wanted,
                 STORAGE_GIB_MAX);
    return !call_refused(c);
}

/* What an operation shows of the volumes. */
static json_t *volumes_of(json_t *shown)
{
    json_t *all = json_object_get(shown, "brokerEBSVolumeInfo");

    if (!all)
        json_object_set_new(shown, "brokerEBSVolumeInfo",
                            all = json_pack("[{s:s}]", "kafkaBrokerNodeId", "All"));
    return json_array_get(all, 0);
}

/* The setting is stored and reported exactly as it was given. */
static void set_throughput(struct cluster *cluster, struct operation *o, json_t *throughput)
{
    const json_t *before = cluster_get_spec(cluster)->provisioned_throughput;
    json_t *source = volumes_of(o->source);

    if (before)
        json_object_set_new(source, "provisionedThroughput", json_deep_copy(before));
    json_object_set(volumes_of(o->target), "provisionedThroughput", throughput);
    store_set_spec(cluster, SPEC_EBS ".provisionedThroughput", json_incref(throughput));
}

/* `gib` is the size that the volumes will have. */
static void check_throughput(struct call *c, const struct cluster *cluster, const json_t *throughput,
                             json_int_t gib)
{
    const json_t *enabled = json_object_get(throughput, "enabled");
    int64_t before = cluster_get_spec(cluster)->throughput_mib;
    struct placement_amount more = {
        .throughput_mib = json_integer_value(json_object_get(throughput, "volumeThroughput")),
    };
    struct refusal refusal = { 0 };
    struct why reason;

    if (before && !enabled)
        call_bad(c, "provisionedThroughput", "provisionedThroughput: enabled must be true or false.");
    if (!json_is_true(enabled))
        return;
    if (!validate_throughput(throughput, cluster_get_spec(cluster)->type_name, gib, &refusal)) {
        call_bad(c, refusal.parameter, "%s", refusal.why.text);
        return;
    }
    more.throughput_mib -= before;
    if (has_room(c, cluster, "provisionedThroughput", &more) && capacity_can_limit_brokers(cluster, &reason))
        call_bad(c, "provisionedThroughput", "provisionedThroughput: %s", reason.text);
}

static void grow(struct call *c, struct cluster *cluster, json_int_t wanted, json_t *throughput)
{
    struct act a = { c->store, c->config, c->now_ms };
    json_int_t now = cluster_get_spec(cluster)->volume_gib;
    struct placement_amount more = { 0 };
    struct operation *o;

    if (!check_growth(c, "volumeSizeGB", now, wanted))
        return;
    more.storage_bytes = (wanted - now) << 30;
    if (!has_room(c, cluster, "volumeSizeGB", &more))
        return;
    store_begin(c->store);
    o = grow_begin(&a, cluster, wanted);
    if (throughput)
        set_throughput(cluster, o, throughput);
    update_answer(c, cluster, o);
}

/* `in`: volumeSizeGB and provisionedThroughput, of the right types; what is not there stays as it is. */
static void set_storage(struct call *c, struct cluster *cluster, const json_t *in)
{
    const json_t *size = json_object_get(in, "volumeSizeGB");
    json_t *throughput = json_object_get(in, "provisionedThroughput");
    const struct cluster_spec *spec = cluster_get_spec(cluster);
    int64_t before = spec->throughput_mib, gib = size ? json_integer_value(size) : spec->volume_gib;
    struct operation *o;

    if (json_equal(throughput, spec->provisioned_throughput))
        throughput = NULL;
    if (throughput)
        check_throughput(c, cluster, throughput, gib);
    if (!throughput || gib != spec->volume_gib) {
        grow(c, cluster, gib, throughput);
    } else if (!call_refused(c)) {
        o = update_begin(c, cluster, "UPDATE_BROKER_STORAGE");
        set_throughput(cluster, o, throughput);
        if (cluster_get_spec(cluster)->throughput_mib != before)
            update_touch(c, o, "apply", NULL, false);
        update_answer(c, cluster, o);
    }
}

static bool check_has_ebs(struct call *c, const struct cluster *cluster)
{
    if (!cluster_get_spec(cluster)->is_express)
        return true;
    call_bad(c, "clusterArn",
             "The storage of Express brokers cannot be updated: they keep their records in the object store, "
             "and the instance type determines the size of their local cache.");
    return false;
}

void rest_update_broker_storage(struct call *c)
{
    struct cluster *cluster = update_cluster(c, true);
    const json_t *infos = json_object_get(c->body, "targetBrokerEBSVolumeInfo");
    struct refusal refusal = { 0 };
    const char *id;
    json_auto_t *info = NULL;

    if (!cluster || !check_has_ebs(c, cluster))
        return;
    if (!json_is_array(infos) || !json_array_size(infos)) {
        call_bad(c, "targetBrokerEBSVolumeInfo",
                 "The request is missing a required parameter: targetBrokerEBSVolumeInfo.");
        return;
    }
    info = members_take(members_volume, json_array_get(infos, 0), &refusal);
    id = json_string_value(json_object_get(info, "kafkaBrokerNodeId"));
    if (refusal.parameter[0])
        call_bad(c, refusal.parameter, "%s", refusal.why.text);
    if (json_array_size(infos) > 1 || (id && strcasecmp(id, "All") != 0))
        call_bad(c, "kafkaBrokerNodeId",
                 "kafkaBrokerNodeId: '%.32s' must be All, because all broker volumes are expanded together.",
                 id ? id : "");
    set_storage(c, cluster, info);
}

/* Clients of MSK repeat the current volume settings next to a new storage mode. */
static bool changes_volumes(const struct cluster *cluster, const json_t *in)
{
    const json_t *size = json_object_get(in, "volumeSizeGB");
    const json_t *throughput = json_object_get(in, "provisionedThroughput");
    int64_t mib = json_integer_value(json_object_get(throughput, "volumeThroughput"));

    if (size && json_integer_value(size) != cluster_get_spec(cluster)->volume_gib)
        return true;
    if (json_is_true(json_object_get(throughput, "enabled")))
        return !mib || mib != cluster_get_spec(cluster)->throughput_mib;
    return throughput && cluster_get_spec(cluster)->throughput_mib;
}

/* Dedicated controllers do not use the store, so only the brokers restart. */
static void enable_tiering(struct call *c, struct cluster *cluster, const json_t *in)
{
    struct refusal refusal = { 0 };
    struct operation *o;

    if (!storage_mode_check_tiered_type(cluster_get_spec(cluster)->type_name, "storageMode", &refusal))
        call_bad(c, refusal.parameter, "%s", refusal.why.text);
    if (changes_volumes(cluster, in))
        call_bad(c, "storageMode",
                 "storageMode: change the storage mode in a separate request from volumeSizeGB and "
                 "provisionedThroughput. A failed change is rolled back, but volumes cannot shrink.");
    update_check_object_store(c, "storageMode");
    if (call_refused(c))
        return;
    o = update_begin(c, cluster, "UPDATE_STORAGE");
    json_object_set_new(o->source, "storageMode", json_string("LOCAL"));
    json_object_set_new(o->target, "storageMode", json_string("TIERED"));
    json_object_set_new(o->plan, "undo", json_deep_copy(o->source));
    json_object_set_new(o->plan, PLAN_ONE_WAY, json_true());
    store_set_spec(cluster, "storageMode", json_string("TIERED"));
    update_touch(c, o, "restart", NULL, false);
    update_answer(c, cluster, o);
}

void rest_update_storage(struct call *c)
{
    struct cluster *cluster = update_cluster(c, true);
    struct refusal refusal = { 0 };
    const char *mode;
    json_auto_t *in = NULL;

    if (!cluster || !check_has_ebs(c, cluster))
        return;
    in = members_take(members_storage, c->body, &refusal);
    mode = json_string_value(json_object_get(in, "storageMode"));
    if (refusal.parameter[0])
        call_bad(c, refusal.parameter, "%s", refusal.why.text);
    if (mode && strcmp(mode, "LOCAL") == 0 && cluster_get_spec(cluster)->is_tiered)
        call_bad(c, "storageMode",
                 "storageMode: a cluster cannot change from TIERED back to LOCAL. To stop tiering a topic, "
                 "change its remote.storage.enable property.");
    else if (mode && strcmp(mode, "TIERED") == 0 && !cluster_get_spec(cluster)->is_tiered)
        enable_tiering(c, cluster, in);
    else if (!mode || json_object_size(in) > 1 || call_refused(c))
        set_storage(c, cluster, in);
    else
        call_bad(c, "storageMode",
                 "The request does not include any updates to the EBS volumes of the cluster. Verify the "
                 "request, then try again. storageMode: the cluster already uses %s.", mode);
}

static bool check_count(struct call *c, const struct cluster *cluster, const json_t *wanted)
{
    const json_t *fill = json_object_get(c->body, "klammRebalance");
    const json_t *rate = json_object_get(c->body, "klammRateMiB");
    json_int_t n = json_integer_value(wanted);
    json_int_t zones = cluster_count_zones(cluster);

    if (!wanted)
        call_bad(c, "targetNumberOfBrokerNodes",
                 "The request is missing a required parameter: targetNumberOfBrokerNodes.");
    else if (!json_is_integer(wanted) || n < 1 || n > BROKERS_MAX)
        call_bad(c, "targetNumberOfBrokerNodes",
                 "targetNumberOfBrokerNodes: must be an integer from 1 to %d.", BROKERS_MAX);
    else if (n % zones != 0)
        call_bad(c, "targetNumberOfBrokerNodes",
                 "The number of broker nodes must be a multiple of Availability Zones in the ClientSubnets "
                 "parameter: targetNumberOfBrokerNodes is %lld, but clientSubnets lists %lld.",
                 (long long)n, (long long)zones);
    else if (n == cluster->brokers_n)
        call_bad(c, "targetNumberOfBrokerNodes",
                 "targetNumberOfBrokerNodes: the cluster already has %lld brokers.", (long long)n);
    else if (cluster->brokers_n - n > zones)
        call_bad(c, "targetNumberOfBrokerNodes",
                 "targetNumberOfBrokerNodes: at most one broker per Availability Zone can be removed at a "
                 "time. With %d brokers in %lld zones, the target must be at least %lld.",
                 cluster->brokers_n, (long long)zones, (long long)(cluster->brokers_n - zones));
    if (fill && !json_is_boolean(fill))
        call_bad(c, "klammRebalance", "klammRebalance: must be true or false.");
    if (rate && (!json_is_integer(rate) || json_integer_value(rate) < 1 ||
                 json_integer_value(rate) > REBALANCE_RATE_MIB_MAX))
        call_bad(c, "klammRateMiB", "klammRateMiB: must be an integer from 1 to %d.", REBALANCE_RATE_MIB_MAX);
    return !call_refused(c);
}

/* MSK's rule: brokers that stay must be able to hold what all of them hold. */
static bool check_rest(struct call *c, const struct cluster *cluster, json_int_t n)
{
    struct why reason;

    if (n < cluster->brokers_n && capacity_partitions_fit_on(cluster, n, &reason))
        call_bad(c, "targetNumberOfBrokerNodes", "targetNumberOfBrokerNodes: %s", reason.text);
    if (n > cluster->brokers_n &&
        encryption_check_new_volumes(c->store, c->config, cluster, c->now_ms, &reason))
        call_bad(c, "targetNumberOfBrokerNodes", "targetNumberOfBrokerNodes: %s.", reason.text);
    return !call_refused(c);
}

void rest_update_broker_count(struct call *c)
{
    struct cluster *cluster = update_cluster(c, true);
    const json_t *wanted = json_object_get(c->body, "targetNumberOfBrokerNodes");
    const json_t *rate = json_object_get(c->body, "klammRateMiB");
    const json_t *asked = json_object_get(c->body, "klammRebalance");
    bool is_paused = cluster && cluster_get_spec(cluster)->is_rebalancing_paused;
    bool fill = asked ? json_is_true(asked) : !is_paused;
    json_int_t n = json_integer_value(wanted);
    struct operation *o;

    if (cluster_is_elastic(cluster)) {
        call_bad(c, "clusterArn",
                 "This operation cannot be performed on serverless clusters. They scale automatically, "
                 "within the limits in the serverless section of klammd.yaml.");
        return;
    }
    if (!cluster || !check_count(c, cluster, wanted) || !check_rest(c, cluster, n))
        return;
    o = update_begin(c, cluster, resize_operation_type(cluster, (int32_t)n));
    resize_plan(cluster, o, (int32_t)n, fill, store_next_revision(c->store));
    if (n < cluster->brokers_n && !fill && is_paused)
        json_object_set_new(o->plan, PLAN_EMPTY, json_true());
    if (rate)
        json_object_set_new(o->plan, "rate", json_integer(json_integer_value(rate) << 20));
    update_answer(c, cluster, o);
}

/* Without "kafka.", as MSK shows types in operations. */
static json_t *short_type(const char *type)
{
    return json_string(strncmp(type, "kafka.", 6) == 0 ? type + 6 : type);
}

static void set_type(struct call *c, struct cluster *cluster, const char *type)
{
    const struct cluster_spec *spec = cluster_get_spec(cluster);
    const struct instance_type *from = spec->type, *to = instance_type_find(type);
    int64_t cache_growth = to->cache_gib > spec->volume_gib ? to->cache_gib - spec->volume_gib : 0;
    struct placement_amount more = { to->vcpus - from->vcpus,
                                     (int64_t)(to->memory_gib - from->memory_gib) * (1 << 30),
                                     cache_growth << 30, 0 };
    struct refusal refusal = { 0 };
    struct operation *o;

    if (!storage_mode_check_type_change(spec, type, &refusal)) {
        call_bad(c, refusal.parameter, "%s", refusal.why.text);
        return;
    }
    if (!validate_throughput(spec->provisioned_throughput, type, spec->volume_gib, &refusal))
        call_bad(c, "targetInstanceType", "%s Lower or disable the provisioned throughput first.",
                 refusal.why.text);
    if (!update_partitions_fit(c, cluster, type, "targetInstanceType") ||
        !has_room(c, cluster, "targetInstanceType", &more))
        return;
    o = update_begin(c, cluster, "UPDATE_BROKER_TYPE");
    json_object_set_new(o->source, "instanceType", short_type(from->name));
    json_object_set_new(o->target, "instanceType", short_type(type));
    json_object_set_new(o->plan, "undo",
                        json_pack("{s:O}", SPEC_GROUP, json_object_get(cluster->spec, SPEC_GROUP)));
    store_set_spec(cluster, SPEC_GROUP ".instanceType", json_string(type));
    if (cache_growth) /* not part of the rollback, because volumes cannot shrink */
        store_set_spec(cluster, SPEC_CACHE_GIB, json_integer(to->cache_gib));
    update_touch(c, o, "restart", NULL, false);
    update_answer(c, cluster, o);
}

#define NO_MIXED_BROKERS                                                                                     \
    "is not supported by klamm, because a cluster cannot have both Standard and Express brokers. Create an " \
    "Express cluster, and copy the topics with a replicator."

void rest_update_broker_type(struct call *c)
{
    struct cluster *cluster = update_cluster(c, true);
    const json_t *reassignment = json_object_get(c->body, "topicReassignment");
    const char *type = json_string_value(json_object_get(c->body, "targetInstanceType"));

    if (!cluster)
        return;
    if (!type)
        call_bad(c, "targetInstanceType",
                 "The request is missing a required parameter: targetInstanceType.");
    else if (strstr(type, "kafka.") && strstr(type, "express."))
        call_bad(c, "targetInstanceType", "A composite targetInstanceType " NO_MIXED_BROKERS);
    else if (reassignment && !json_is_null(reassignment))
        call_bad(c, "topicReassignment", "topicReassignment " NO_MIXED_BROKERS);
    else if (!instance_type_find(type))
        call_bad(c, "targetInstanceType",
                 "Unsupported InstanceType [%.32s]. Valid values: " INSTANCE_TYPE_NAMES ".", type);
    else if (strcmp(type, cluster_get_spec(cluster)->type_name) == 0)
        call_bad(c, "targetInstanceType", "targetInstanceType: the brokers already use %s.", type);
    if (!call_refused(c))
        set_type(c, cluster, type);
}
