#include "common/json.h"
#include "controlplane/fleet/grow.h"
#include "controlplane/msk/msk_handlers.h"
#include "controlplane/msk/scaling.h"
#include "controlplane/store/operations.h"

enum { PAGE_ITEMS_MAX = 50, RESOURCES_MAX = 50 };

/* What every describing call may narrow its answer by. */
struct filter {
    const char *resource, *dimension; /* NULL: any */
    const json_t *resources, *names;  /* lists of texts; NULL: any */
};

static const json_t *list_of(struct call *c, const char *member)
{
    const json_t *list = json_object_get(c->body, member);

    if (json_is_null(list))
        list = NULL;
    if (list && (!json_is_array(list) || json_array_size(list) > RESOURCES_MAX))
        target_bad(c, "%s must be a list of at most %d strings.", member, RESOURCES_MAX);
    return list && json_array_size(list) ? list : NULL;
}

static bool begin(struct call *c, const char *answer, struct filter *ret, struct page *ret_page)
{
    const char *space = target_text(c, "ServiceNamespace", true),
               *token = target_text(c, "NextToken", false);
    const json_t *max = json_object_get(c->body, "MaxResults");

    *ret = (struct filter){ target_text(c, "ResourceId", false),
                            target_text(c, "ScalableDimension", false), list_of(c, "ResourceIds"),
                            list_of(c, "PolicyNames") };
    *ret_page = (struct page){ .max = PAGE_ITEMS_MAX, .token = "NextToken" };
    if (max && (!json_is_integer(max) || json_integer_value(max) < 1 ||
                json_integer_value(max) > PAGE_ITEMS_MAX))
        target_bad(c, "MaxResults: must be an integer from 1 to %d.", PAGE_ITEMS_MAX);
    else if (max)
        ret_page->max = (int)json_integer_value(max);
    if (token && !page_token_parse(c, str_of(token), &ret_page->after))
        target_refuse(c, "InvalidNextTokenException",
                       "The pagination token is not valid. Use the token from the previous response.");
    c->answer = json_pack("{s:[]}", answer);
    if (!call_refused(c) &&
        strcmp(space, "kafka") != 0) /* another service: klamm has none of its */
        ret->dimension = "";
    return !call_refused(c);
}

static bool is_among(const json_t *list, const char *text)
{
    return !list || members_list_has(list, text);
}

static bool fits(const struct filter *f, const struct cluster *cluster)
{
    return (!f->resource || strcmp(f->resource, cluster->arn) == 0) &&
           (!f->dimension || strcmp(f->dimension, SCALING_DIMENSION) == 0) &&
           is_among(f->resources, cluster->arn);
}

/* The members that are the same in every item. */
static json_t *item_of(const struct cluster *cluster)
{
    return json_pack("{s:s, s:s, s:s}", "ServiceNamespace", "kafka", "ResourceId", cluster->arn,
                     "ScalableDimension", SCALING_DIMENSION);
}

static json_t *target_item(const struct cluster *cluster)
{
    const json_t *target = json_object_get(cluster->scaling, "target");
    json_t *item = item_of(cluster);

    json_object_set(item, "ScalableTargetARN", json_object_get(target, "arn"));
    json_object_set(item, "MinCapacity", json_object_get(target, "min"));
    json_object_set(item, "MaxCapacity", json_object_get(target, "max"));
    json_object_set(item, "RoleARN", json_object_get(target, "roleArn"));
    json_object_set(item, "SuspendedState", json_object_get(target, "suspended"));
    json_object_set_new(item, "CreationTime", target_seconds(json_get_int(target, "createdMs")));
    return item;
}

void scaling_describe_targets(struct call *c)
{
    struct filter f;
    struct page page;

    if (!begin(c, "ScalableTargets", &f, &page))
        return;
    list_each (node, store_clusters(c->store)) {
        const struct cluster *cluster = list_item(node, struct cluster, node);

        if (json_object_get(cluster->scaling, "target") && fits(&f, cluster) &&
            page_take(&page, rest_cluster_key(c, cluster)))
            json_array_append_new(json_object_get(c->answer, "ScalableTargets"),
                                  target_item(cluster));
    }
    page_end(c, &page);
}

static json_t *policy_item(const struct cluster *cluster)
{
    const json_t *policy = json_object_get(cluster->scaling, "policy");
    json_t *item = item_of(cluster);

    json_object_set(item, "PolicyARN", json_object_get(policy, "arn"));
    json_object_set(item, "PolicyName", json_object_get(policy, "name"));
    json_object_set_new(item, "PolicyType", json_string("TargetTrackingScaling"));
    json_object_set(item, "TargetTrackingScalingPolicyConfiguration",
                    json_object_get(policy, "settings"));
    json_object_set_new(item, "Alarms", json_array());
    json_object_set_new(item, "CreationTime", target_seconds(json_get_int(policy, "createdMs")));
    return item;
}

void scaling_describe_policies(struct call *c)
{
    struct filter f;
    struct page page;

    if (!begin(c, "ScalingPolicies", &f, &page))
        return;
    list_each (node, store_clusters(c->store)) {
        const struct cluster *cluster = list_item(node, struct cluster, node);
        const json_t *policy = json_object_get(cluster->scaling, "policy");

        if (policy && is_among(f.names, json_string_value(json_object_get(policy, "name"))) &&
            fits(&f, cluster) && page_take(&page, rest_cluster_key(c, cluster)))
            json_array_append_new(json_object_get(c->answer, "ScalingPolicies"),
                                  policy_item(cluster));
    }
    page_end(c, &page);
}

/* --- activities: the operations that a policy began --- */

static const char *status_of(const struct operation *o)
{
    static const char *const names[] = { [OPERATION_PENDING] = "Pending",
                                         [OPERATION_IN_PROGRESS] = "InProgress",
                                         [OPERATION_COMPLETE] = "Successful",
                                         [OPERATION_FAILED] = "Failed" };

    return names[o->state];
}

static json_t *activity_item(struct call *c, const struct cluster *cluster,
                             const struct operation *o)
{
    const json_t *info = json_array_get(json_object_get(o->target, "brokerEBSVolumeInfo"), 0);
    long long gib = json_integer_value(json_object_get(info, "volumeSizeGB"));
    const char *message = o->error_message ? o->error_message
                          : o->ended_ms    ? "Successfully set volume size."
                                           : "The broker volumes are being expanded.";
    json_t *item = item_of(cluster);

    json_object_set_new(item, "ActivityId", json_string(strrchr(o->arn, '/') + 1));
    json_object_set_new(item, "Description",
                        json_string(arena_printf(c->arena, "Setting volume size to %lld.", gib)));
    json_object_set(item, "Cause", json_object_get(o->plan, "cause"));
    json_object_set_new(item, "StartTime", target_seconds(o->created_ms));
    if (o->ended_ms)
        json_object_set_new(item, "EndTime", target_seconds(o->ended_ms));
    json_object_set_new(item, "StatusCode", json_string(status_of(o)));
    json_object_set_new(item, "StatusMessage", json_string(message));
    return item;
}

/* What should have been, and could not be. */
static json_t *not_scaled_item(struct call *c, const struct cluster *cluster)
{
    const json_t *target = json_object_get(cluster->scaling, "target");
    int64_t max = json_get_int(target, "max"), now = cluster_get_spec(cluster)->volume_gib;
    const char *code =
        now + STORAGE_STEP_GIB > max ? "AlreadyAtMaxCapacity" : "ResourceNotScalable";
    json_t *item = item_of(cluster);

    json_object_set_new(item, "ActivityId",
                        json_string(arena_printf(c->arena, "%s-%lld", cluster->uuid,
                                                 (long long)cluster->scaling_refused_ms)));
    json_object_set_new(item, "Description", json_string("Attempting to scale out."));
    json_object_set_new(item, "Cause", json_string(cluster->scaling_refusal));
    json_object_set_new(item, "StartTime", target_seconds(cluster->scaling_refused_ms));
    json_object_set_new(item, "StatusCode", json_string("Unfulfilled"));
    json_object_set_new(item, "StatusMessage", json_string(cluster->scaling_refusal));
    json_object_set_new(item, "NotScaledReasons",
                        json_pack("[{s:s, s:I, s:I}]", "Code", code, "MaxCapacity", (json_int_t)max,
                                  "CurrentCapacity", (json_int_t)now));
    return item;
}

static void put_not_scaled(struct call *c, const struct filter *f)
{
    json_t *items = json_object_get(c->answer, "ScalingActivities");

    list_each (node, store_clusters(c->store)) {
        const struct cluster *cluster = list_item(node, struct cluster, node);

        if (cluster->scaling_refusal && fits(f, cluster))
            json_array_append_new(items, not_scaled_item(c, cluster));
    }
}

void scaling_describe_activities(struct call *c)
{
    OWNED(operation_cursor) cursor = NULL;
    json_t *items;
    struct filter f;
    struct page page;

    if (!begin(c, "ScalingActivities", &f, &page))
        return;
    items = json_object_get(c->answer, "ScalingActivities");
    if (!page.after.p && json_is_true(json_object_get(c->body, "IncludeNotScaledActivities")))
        put_not_scaled(c, &f);
    cursor = operation_cursor_new(c->store, f.resource, "cause");
    while (!page.more && operation_cursor_next(cursor)) {
        const struct cluster *cluster = store_cluster(c->store, str_of(cursor->cluster_arn));

        if (cluster && fits(&f, cluster) && page_take(&page, page_key_newest(c, cursor->number)))
            json_array_append_new(items, activity_item(c, cluster, operation_cursor_read(cursor)));
    }
    if (operations_check_read(c))
        page_end(c, &page);
}
