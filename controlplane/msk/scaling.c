#include "controlplane/msk/scaling.h"

#include "common/log.h"
#include "controlplane/call/tags.h"
#include "controlplane/fleet/grow.h"

enum { NAME_MAX_BYTES = 256 };

/* The limit applies to each request, not to the target. */
static const struct tag_rules tag_rules = {
    .member = "Tags", .max = 200, .invalid = "ValidationException", .allows_reserved = true
};

static void check_enum(struct call *c, const char *member, const char *wanted)
{
    const char *text = target_text(c, member, true);

    if (text && strcmp(text, wanted) != 0)
        target_bad(c,
                    "1 validation error detected: Value '%.64s' at '%s' failed to satisfy "
                    "constraint: Member"
                    " must satisfy enum value set: [%s]",
                    text, member, wanted);
}

struct cluster *scaling_cluster(struct call *c)
{
    const char *id = target_text(c, "ResourceId", true);
    struct cluster *cluster;

    check_enum(c, "ServiceNamespace", "kafka");
    check_enum(c, "ScalableDimension", SCALING_DIMENSION);
    if (call_refused(c))
        return NULL;
    cluster = store_cluster(c->store, str_of(id));
    if (!cluster)
        target_bad(c, "ResourceId: '%.200s' is not the ARN of an existing MSK cluster.", id);
    return cluster;
}

static void store_settings(struct call *c, const struct cluster *cluster)
{
    store_put_scaling(c->store, cluster);
    call_commit(c);
    fleet_wake(c->fleet);
}

/* --- targets --- */

/* 0: neither given nor there. */
static void capacity(struct call *c, const json_t *target, const char *member, const char *kept,
                     int64_t *ret)
{
    const json_t *o = json_object_get(c->body, member), *old = json_object_get(target, kept);

    if (o && !json_is_integer(o))
        target_refuse(c, "SerializationException", "%s must be an integer.", member);
    else if (o && (json_integer_value(o) < 1 || json_integer_value(o) > STORAGE_GIB_MAX))
        target_bad(c, "%s: %lld must be from 1 to %d (the volume size per broker, in GiB).", member,
                    (long long)json_integer_value(o), STORAGE_GIB_MAX);
    else if (!o && !old)
        target_bad(c, "%s is required to register a new scalable target.", member);
    *ret = json_integer_value(o ? o : old);
}

static json_t *suspended_state(struct call *c, const json_t *old)
{
    static const char *const names[] = { "DynamicScalingInSuspended", "DynamicScalingOutSuspended",
                                         "ScheduledScalingSuspended" };
    const json_t *in = json_object_get(c->body, "SuspendedState");
    json_t *ret = json_object();

    if (in && !json_is_object(in))
        target_refuse(c, "SerializationException", "SuspendedState must be an object.");
    for (unsigned i = 0; i < ARRAY_LEN(names); i++) {
        const json_t *value = json_object_get(in, names[i]);

        if (value && !json_is_boolean(value))
            target_refuse(c, "SerializationException", "%s must be true or false.", names[i]);
        else if (!value)
            value = json_object_get(old, names[i]);
        json_object_set_new(ret, names[i], json_boolean(json_is_true(value)));
    }
    return ret;
}

static const char *service_linked_role(struct call *c)
{
    return arena_printf(c->arena,
                        "arn:aws:iam::%s:role/aws-service-role/kafka.application-autoscaling.amazonaws.com/"
                        "AWSServiceRoleForApplicationAutoScaling_KafkaCluster",
                        c->config->account_id);
}

static json_t *new_target(struct call *c)
{
    const char *arn =
        arena_printf(c->arena, "arn:aws:application-autoscaling:%s:%s:scalable-target/%s",
                     c->config->region, c->config->account_id, rest_new_uuid(c->arena));

    return json_pack("{s:s, s:s, s:I}", "arn", arn, "roleArn", service_linked_role(c), "createdMs",
                     (json_int_t)c->now_ms);
}

static bool check_tags(struct call *c)
{
    json_decref(tags_add(c, &tag_rules, NULL));
    return !call_refused(c);
}

static void put_tags(struct call *c, struct cluster *cluster)
{
    json_object_update_missing_new(cluster->scaling, json_pack("{s:{}}", "tags"));
    json_object_update(json_object_get(cluster->scaling, "tags"), json_object_get(c->body, "Tags"));
}

static void put_target(struct call *c, struct cluster *cluster, int64_t min, int64_t max,
                       json_t *suspended)
{
    json_t *target = json_object_get(cluster->scaling, "target");

    store_begin(c->store);
    if (!target)
        json_object_set_new(cluster->scaling, "target", target = new_target(c));
    json_object_set_new(target, "min", json_integer(min));
    json_object_set_new(target, "max", json_integer(max));
    json_object_set_new(target, "suspended", suspended);
    if (json_object_get(c->body, "Tags"))
        put_tags(c, cluster);
    store_settings(c, cluster);
    log_event(LOG_INFO, "scalable_target", "name=%s min_gib=%lld max_gib=%lld", cluster->name,
              (long long)min, (long long)max);
    c->answer = json_pack("{s:O}", "ScalableTargetARN", json_object_get(target, "arn"));
}

/* RoleARN is as good as AWS's, which uses the service-linked role whatever is given. */
static void register_target(struct call *c)
{
    struct cluster *cluster = scaling_cluster(c);
    const json_t *old = cluster ? json_object_get(cluster->scaling, "target") : NULL;
    json_t *suspended = suspended_state(c, json_object_get(old, "suspended"));
    int64_t min, max;

    if (cluster && cluster_get_spec(cluster)->is_express)
        target_bad(c, "ResourceId: storage auto scaling does not apply to Express brokers, which keep their "
                      "records in the object store.");
    capacity(c, old, "MinCapacity", "min", &min);
    capacity(c, old, "MaxCapacity", "max", &max);
    if (max && min > max)
        target_bad(c, "Maximum capacity cannot be less than minimum capacity");
    if (check_tags(c))
        put_target(c, cluster, min, max, suspended);
    else
        json_decref(suspended);
}

static void no_target(struct call *c, const struct cluster *cluster, const char *how)
{
    target_refuse(
        c, "ObjectNotFoundException",
        "No scalable target %s for service namespace: kafka, resource ID: %s, scalable dimension:"
        " " SCALING_DIMENSION,
        how, cluster->arn);
}

/* Its policy goes with it. */
static void deregister_target(struct call *c)
{
    struct cluster *cluster = scaling_cluster(c);

    if (!cluster)
        return;
    if (!json_object_get(cluster->scaling, "target")) {
        no_target(c, cluster, "found");
        return;
    }
    store_begin(c->store);
    json_object_clear(cluster->scaling);
    store_settings(c, cluster);
    c->answer = json_object();
}

/* --- policies --- */

static bool check_policy_type(struct call *c, bool is_new)
{
    const char *type = target_text(c, "PolicyType", is_new);

    if (type && strcmp(type, "TargetTrackingScaling") != 0)
        target_bad(
            c, "PolicyType: '%.64s' is not supported for the kafka namespace. Use TargetTrackingScaling.",
            type);
    return !call_refused(c);
}

static void check_metric(struct call *c, const json_t *in)
{
    const json_t *metric = json_object_get(in, "PredefinedMetricSpecification");
    const char *type = json_string_value(json_object_get(metric, "PredefinedMetricType"));

    if (json_object_get(in, "CustomizedMetricSpecification"))
        target_bad(c,
                    "CustomizedMetricSpecification: custom metrics are not supported by klamm. Use the "
                    "predefined metric " SCALING_METRIC
                    " instead.");
    else if (!type)
        target_bad(c, "PredefinedMetricSpecification: PredefinedMetricType is required.");
    else if (strcmp(type, SCALING_METRIC) != 0)
        target_bad(c,
                   "PredefinedMetricType: '%.64s' is not valid for the kafka namespace. Valid values: ["
                   SCALING_METRIC "]",
                    type);
}

/* A whole number of seconds, and of no effect, as at MSK: klamm waits for no cool-down. */
static void check_cooldown(struct call *c, const json_t *in, const char *member)
{
    const json_t *seconds = json_object_get(in, member);

    if (seconds && (!json_is_integer(seconds) || json_integer_value(seconds) < 0))
        target_bad(c, "%s must be a non-negative integer number of seconds.", member);
}

static bool check_settings(struct call *c, const json_t *in, double *ret_percent)
{
    const json_t *value = json_object_get(in, "TargetValue"),
                 *no_in = json_object_get(in, "DisableScaleIn");

    *ret_percent = json_number_value(value);
    if (!json_is_object(in))
        target_bad(c, "TargetTrackingScalingPolicyConfiguration is required.");
    else if (!json_is_number(value) || *ret_percent < STORAGE_TARGET_MIN ||
             *ret_percent > STORAGE_TARGET_MAX)
        target_bad(c, "TargetValue: must be a number from %d to %d (volume utilization, in percent).",
                    STORAGE_TARGET_MIN, STORAGE_TARGET_MAX);
    if (no_in && !json_is_boolean(no_in))
        target_refuse(c, "SerializationException", "DisableScaleIn must be true or false.");
    if (json_is_object(in))
        check_metric(c, in);
    check_cooldown(c, in, "ScaleOutCooldown");
    check_cooldown(c, in, "ScaleInCooldown");
    return !call_refused(c);
}

/* The members that the service knows, as they were given. */
static json_t *kept_settings(const json_t *in)
{
    static const char *const names[] = { "ScaleOutCooldown", "ScaleInCooldown", "DisableScaleIn" };
    json_t *ret = json_pack(
        "{s:f, s:{s:s}}", "TargetValue", json_number_value(json_object_get(in, "TargetValue")),
        "PredefinedMetricSpecification", "PredefinedMetricType", SCALING_METRIC);

    for (unsigned i = 0; i < ARRAY_LEN(names); i++) {
        json_t *value = json_object_get(in, names[i]);

        if (value && !json_is_null(value))
            json_object_set(ret, names[i], value);
    }
    return ret;
}

static json_t *new_policy(struct call *c, const struct cluster *cluster, const char *name)
{
    const char *arn = arena_printf(
        c->arena, "arn:aws:autoscaling:%s:%s:scalingPolicy:%s:resource/kafka/%s:policyName/%s",
        c->config->region, c->config->account_id, rest_new_uuid(c->arena), cluster->arn, name);

    return json_pack("{s:s, s:s, s:I}", "arn", arn, "name", name, "createdMs",
                     (json_int_t)c->now_ms);
}

/* klamm has no CloudWatch, so there are no alarms to tell of. */
static void put_policy(struct call *c, struct cluster *cluster, const char *name, double percent)
{
    json_t *policy = json_object_get(cluster->scaling, "policy");
    const json_t *in = json_object_get(c->body, "TargetTrackingScalingPolicyConfiguration");

    store_begin(c->store);
    if (!policy)
        json_object_set_new(cluster->scaling, "policy", policy = new_policy(c, cluster, name));
    json_object_set_new(policy, "percent", json_real(percent));
    json_object_set_new(policy, "settings", kept_settings(in));
    store_settings(c, cluster);
    log_event(LOG_INFO, "scaling_policy", "name=%s policy=%s target=%.1f", cluster->name, name,
              percent);
    c->answer = json_pack("{s:O, s:[]}", "PolicyARN", json_object_get(policy, "arn"), "Alarms");
}

static void check_policy_name(struct call *c, const char *name)
{
    if (name && (!*name || strlen(name) > NAME_MAX_BYTES))
        target_bad(c, "PolicyName: must have 1 to %d characters.", NAME_MAX_BYTES);
    for (; name && *name; name++)
        if ((unsigned char)*name < ' ' || *name == 0x7f)
            target_bad(c, "PolicyName: must not contain control characters.");
}

static void check_other_settings(struct call *c, const char *member)
{
    if (json_object_size(json_object_get(c->body, member)))
        target_bad(c, "%s is not supported for the kafka namespace.", member);
}

static void put_scaling_policy(struct call *c)
{
    struct cluster *cluster = scaling_cluster(c);
    const char *name = target_text(c, "PolicyName", true), *old;
    double percent = 0;

    if (!cluster)
        return;
    old = json_string_value(json_object_get(json_object_get(cluster->scaling, "policy"), "name"));
    check_policy_name(c, name);
    if (!call_refused(c) && !json_object_get(cluster->scaling, "target"))
        no_target(c, cluster, "registered");
    else if (old && name && strcmp(old, name) != 0)
        target_bad(
            c,
            "Only one TargetTrackingScaling policy for a given metric specification is allowed.");
    (void)check_policy_type(c, !old);
    check_other_settings(c, "StepScalingPolicyConfiguration");
    check_other_settings(c, "PredictiveScalingPolicyConfiguration");
    if (check_settings(c, json_object_get(c->body, "TargetTrackingScalingPolicyConfiguration"), &percent))
        put_policy(c, cluster, name, percent);
}

void scaling_begin(struct call *c, struct cluster *cluster)
{
    json_t *target = new_target(c), *policy = new_policy(c, cluster, "storage");
    json_auto_t *in = json_pack("{s:i}", "TargetValue", SCALING_STANDARD);

    json_object_update_new(target, json_pack("{s:i, s:i, s:{s:b, s:b, s:b}}", "min", 1, "max",
                                             STORAGE_GIB_MAX, "suspended", "DynamicScalingInSuspended", 0,
                                             "DynamicScalingOutSuspended", 0,
                                             "ScheduledScalingSuspended", 0));
    json_object_update_new(policy, json_pack("{s:f, s:o}", "percent", (double)SCALING_STANDARD,
                                             "settings", kept_settings(in)));
    json_object_set_new(cluster->scaling, "target", target);
    json_object_set_new(cluster->scaling, "policy", policy);
    store_put_scaling(c->store, cluster);
}

static void delete_scaling_policy(struct call *c)
{
    struct cluster *cluster = scaling_cluster(c);
    const char *name = target_text(c, "PolicyName", true), *old;

    if (!cluster || !name)
        return;
    old = json_string_value(json_object_get(json_object_get(cluster->scaling, "policy"), "name"));
    if (!old || strcmp(old, name) != 0) {
        target_refuse(
            c, "ObjectNotFoundException",
            "No scaling policy found for service namespace: kafka, resource ID: %s, scalable"
            " dimension: " SCALING_DIMENSION ", policy name: %.64s",
            cluster->arn, name);
        return;
    }
    store_begin(c->store);
    json_object_del(cluster->scaling, "policy");
    store_set_text(&cluster->scaling_refusal, NULL);
    store_settings(c, cluster);
    c->answer = json_object();
}

/* --- tags --- */

static struct cluster *tagged(struct call *c)
{
    const char *arn = target_text(c, "ResourceARN", true);

    list_each (node, store_clusters(c->store)) {
        struct cluster *cluster = list_item(node, struct cluster, node);
        const char *its =
            json_string_value(json_object_get(json_object_get(cluster->scaling, "target"), "arn"));

        if (arn && its && strcmp(its, arn) == 0)
            return cluster;
    }
    if (arn)
        target_refuse(c, "ResourceNotFoundException", "The scalable target %.200s does not exist.",
                       arn);
    return NULL;
}

static void list_tags(struct call *c)
{
    const struct cluster *cluster = tagged(c);
    json_t *tags = cluster ? json_object_get(cluster->scaling, "tags") : NULL;

    if (cluster)
        c->answer = json_pack("{s:o}", "Tags", tags ? json_incref(tags) : json_object());
}

static void tag_resource(struct call *c)
{
    struct cluster *cluster = tagged(c);

    if (!cluster || !check_tags(c))
        return;
    store_begin(c->store);
    put_tags(c, cluster);
    store_settings(c, cluster);
    c->answer = json_object();
}

static void untag_resource(struct call *c)
{
    struct cluster *cluster = tagged(c);
    const json_t *keys = json_object_get(c->body, "TagKeys");

    if (!cluster)
        return;
    store_begin(c->store);
    json_object_set_new(cluster->scaling, "tags",
                        tags_remove_keys(&tag_rules, json_object_get(cluster->scaling, "tags"), keys));
    store_settings(c, cluster);
    c->answer = json_object();
}

/* --- which is asked for --- */

static void not_here(struct call *c)
{
    target_bad(c, "Scheduled actions and predictive scaling are not supported for the kafka namespace.");
}

const struct aws_operation scaling_operations[] = {
    CHANGES("RegisterScalableTarget", register_target),
    CHANGES("DeregisterScalableTarget", deregister_target),
    READS("DescribeScalableTargets", scaling_describe_targets),
    CHANGES("PutScalingPolicy", put_scaling_policy),
    CHANGES("DeleteScalingPolicy", delete_scaling_policy),
    READS("DescribeScalingPolicies", scaling_describe_policies),
    READS("DescribeScalingActivities", scaling_describe_activities),
    READS("ListTagsForResource", list_tags),
    CHANGES("TagResource", tag_resource),
    CHANGES("UntagResource", untag_resource),
    CHANGES("PutScheduledAction", not_here),
    CHANGES("DeleteScheduledAction", not_here),
    READS("DescribeScheduledActions", not_here),
    READS("GetPredictiveScalingForecast", not_here),
    { .name = NULL },
};
