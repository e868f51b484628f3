/* Application Auto Scaling. */
#include "controlplane/msk/scaling.h"
#include "controlplane/permissions/rows.h"
#include "controlplane/rest/protocols.h"
#include "controlplane/rest/services/scaling_models.h"

static const struct permission permissions[] = {
    ROW("RegisterScalableTarget", ON(SCALABLE_TARGET, MEMBER("ResourceId")), TAGS(MAP, MEMBER("Tags")),
        KEYS(KEY("application-autoscaling:service-namespace", MEMBER("ServiceNamespace")),
        KEY("application-autoscaling:scalable-dimension", MEMBER("ScalableDimension")))),
    ROW("RegisterScalableTarget", ACTION("application-autoscaling:TagResource"),
        ON(SCALABLE_TARGET, MEMBER("ResourceId")), TAGS(MAP, MEMBER("Tags")), IF(MEMBER("Tags")), STRICT),
    /* Otherwise scaling would grow the volumes for a caller who may not. */
    ROW("RegisterScalableTarget", ACTION("kafka:UpdateBrokerStorage"), ON(CLUSTER, MEMBER("ResourceId")),
        STRICT),
    ROW("DeregisterScalableTarget", ON(SCALABLE_TARGET, MEMBER("ResourceId")),
        KEYS(KEY("application-autoscaling:service-namespace", MEMBER("ServiceNamespace")),
        KEY("application-autoscaling:scalable-dimension", MEMBER("ScalableDimension")))),
    ROW("PutScalingPolicy", ON(SCALABLE_TARGET, MEMBER("ResourceId")),
        KEYS(KEY("application-autoscaling:service-namespace", MEMBER("ServiceNamespace")),
        KEY("application-autoscaling:scalable-dimension", MEMBER("ScalableDimension")))),
    ROW("DeleteScalingPolicy", ON(SCALABLE_TARGET, MEMBER("ResourceId")),
        KEYS(KEY("application-autoscaling:service-namespace", MEMBER("ServiceNamespace")),
        KEY("application-autoscaling:scalable-dimension", MEMBER("ScalableDimension")))),
    ROW("PutScheduledAction", ON(SCALABLE_TARGET, MEMBER("ResourceId")),
        KEYS(KEY("application-autoscaling:service-namespace", MEMBER("ServiceNamespace")),
        KEY("application-autoscaling:scalable-dimension", MEMBER("ScalableDimension")))),
    ROW("DeleteScheduledAction", ON(SCALABLE_TARGET, MEMBER("ResourceId")),
        KEYS(KEY("application-autoscaling:service-namespace", MEMBER("ServiceNamespace")),
        KEY("application-autoscaling:scalable-dimension", MEMBER("ScalableDimension")))),
    ROW("DescribeScalableTargets"),
    ROW("DescribeScalingPolicies"),
    ROW("DescribeScalingActivities"),
    ROW("DescribeScheduledActions"),
    ROW("GetPredictiveScalingForecast"),
    ROW("ListTagsForResource", ON(SCALABLE_TARGET, MEMBER("ResourceARN"))),
    ROW("TagResource", ON(SCALABLE_TARGET, MEMBER("ResourceARN")), TAGS(MAP, MEMBER("Tags"))),
    ROW("UntagResource", ON(SCALABLE_TARGET, MEMBER("ResourceARN")), TAGS(KEYS, MEMBER("TagKeys[]"))),
    { .operation = NULL },
};

const struct aws_service scaling_service = {
    .id = 3, .signing_name = "application-autoscaling", .title = "Application Auto Scaling",
    .protocol = &target_protocol, .target_prefix = "AnyScaleFrontendService.", .message_member = "Message",
    .operations = scaling_operations, .permissions = permissions, .models = scaling_models,
    .has_dry_runs = true, .unsigned_dry_run = "InvalidSignatureException",
};
