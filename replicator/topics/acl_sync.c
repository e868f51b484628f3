#include "replicator/topics/acl_sync.h"

#include "api/kafka/acl_names.h"
#include "api/kafka/api_keys.h"
#include "api/kafka/errors.h"
#include "common/log.h"
#include "replicator/topics/acl_rules.h"
#include "replicator/topics/guard.h"

enum { BATCH_ACLS_MAX = 1000 };

static void clear_problems(struct topic_table *t)
{
    problem_clear(&t->acl_problem);
    for (size_t i = 0; i < t->topics_n; i++)
        problem_clear(&t->topics[i]->problems[STEP_ACLS]);
}

static void report_cluster_error(struct topic_table *t, enum replicator_side side, const char *operation,
                                 int16_t error, struct str message, struct arena *a)
{
    const char *cluster = side == REPLICATOR_SOURCE ? "source" : "target";

    if (error == KF_ERR_CLUSTER_AUTHORIZATION_FAILED)
        problem_set(
            &t->acl_problem,
            side == REPLICATOR_SOURCE ? PROBLEM_SOURCE_AUTHORIZATION : PROBLEM_TARGET_AUTHORIZATION, NULL,
            "The %s cluster denies the operation %s on the cluster, which is needed to copy ACLs. Allow "
            "it, or turn off copyAccessControlListsForTopics.",
            cluster, operation);
    else if (error == KF_ERR_SECURITY_DISABLED)
        problem_set(&t->acl_problem, PROBLEM_TOPIC_ACLS, NULL,
                    "The source's topics have ACLs, but the target cluster does not support ACLs. Enable its "
                    "authorizer, or turn off copyAccessControlListsForTopics.");
    else
        problem_set(&t->acl_problem, PROBLEM_TOPIC_ACLS, NULL,
                    "The ACLs of the %s cluster cannot be read: %s.", cluster,
                    describe_broker_error(error, message, a));
}

/* NULL if the cluster did not answer. */
static const struct kf_describe_acls_response *describe_acls(struct topic_table *t, enum replicator_side side,
                                                             struct arena *a)
{
    static const struct kf_describe_acls_response unsupported = { .error_code = KF_ERR_SECURITY_DISABLED };
    struct kf_describe_acls_request request = { .resource_type_filter = TOPIC_ACL_RESOURCE,
                                                .pattern_type_filter = ACL_PART_ANY,
                                                .operation = ACL_PART_ANY,
                                                .permission_type = ACL_PART_ANY };
    const void *response;
    err_t e = kf_cluster_call(t->sessions[side], KF_ANY_BROKER, KF_API_DESCRIBE_ACLS, -1, &request, a,
                              &response, NULL);

    if (e == ERR_UNSUPPORTED)
        return &unsupported;
    return e ? NULL : response;
}

static const char *describe_acl(const struct kf_create_acls_request_acl_creation *acl, struct arena *a)
{
    return arena_printf(a, "%s %s for %.*s from host %.*s",
                        acl_part_name(ACL_PART_PERMISSION, acl->permission_type),
                        acl_part_name(ACL_PART_OPERATION, acl->operation), STR_ARG(acl->principal),
                        STR_ARG(acl->host));
}

static void report_refused_acl(struct synced_topic *topic,
                               const struct kf_create_acls_request_acl_creation *acl, const char *reason)
{
    OWNED_ARENA a = { 0 };

    if (!topic->problems[STEP_ACLS])
        problem_set(&topic->problems[STEP_ACLS], PROBLEM_TOPIC_ACLS, topic->name,
                    "The target cluster refuses the ACL %s on topic %s: %s.", describe_acl(acl, &a),
                    topic->target_name, reason);
}

/* Returns false if the target did not answer. */
static bool create_batch(struct topic_table *t, const struct kf_create_acls_request *request,
                         const struct map *by_target_name)
{
    OWNED_ARENA a = { 0 };
    const struct kf_create_acls_response *response;
    int created = 0;

    if (kf_cluster_call(t->sessions[REPLICATOR_TARGET], KF_ANY_BROKER, KF_API_CREATE_ACLS, -1, request, &a,
                        (const void **)&response, NULL))
        return false;
    for (int32_t i = 0; i < response->results_n && i < request->creations_n; i++) {
        const struct kf_create_acls_response_acl_creation_result *r = &response->results[i];

        if (!r->error_code)
            created++;
        else if (r->error_code == KF_ERR_CLUSTER_AUTHORIZATION_FAILED ||
                 r->error_code == KF_ERR_SECURITY_DISABLED)
            report_cluster_error(t, REPLICATOR_TARGET, "Alter", r->error_code, r->error_message, &a);
        else
            report_refused_acl(map_get_str(by_target_name, request->creations[i].resource_name),
                               &request->creations[i],
                               describe_broker_error(r->error_code, r->error_message, &a));
    }
    if (created)
        log_event(LOG_INFO, "acls_copied", "count=%d", created);
    return true;
}

static bool create_acls(struct topic_table *t, const struct kf_create_acls_request *missing)
{
    struct map by_target_name = { 0 };
    bool is_answered = true;

    for (size_t i = 0; i < t->topics_n; i++)
        (void)map_set(&by_target_name, t->topics[i]->target_name, strlen(t->topics[i]->target_name),
                      t->topics[i]);
    for (int32_t at = 0; is_answered && at < missing->creations_n; at += BATCH_ACLS_MAX) {
        int32_t left = missing->creations_n - at;
        struct kf_create_acls_request batch = { .creations = missing->creations + at,
                                                .creations_n =
                                                    left < BATCH_ACLS_MAX ? left : BATCH_ACLS_MAX };

        is_answered = create_batch(t, &batch, &by_target_name);
    }
    map_done(&by_target_name);
    return is_answered;
}

static struct kf_create_acls_request translate_acls(const struct topic_table *t,
                                                    const struct kf_describe_acls_response *source,
                                                    struct arena *a)
{
    struct map target_names = { 0 };
    struct kf_create_acls_request wanted;

    for (size_t i = 0; i < t->topics_n; i++)
        if (t->topics[i]->partitions)
            (void)map_set(&target_names, t->topics[i]->name, strlen(t->topics[i]->name),
                          t->topics[i]->target_name);
    wanted = acl_translate(source, &target_names, a);
    map_done(&target_names);
    return wanted;
}

/* A topic's ACLs are withheld together, because an Allow without its Deny would grant too much. */
static void add_permitted_acls(struct topic_table *t, struct synced_topic *topic,
                               const struct kf_create_acls_request *missing,
                               const struct kf_describe_acls_response *target,
                               struct kf_create_acls_request *permitted)
{
    int32_t first = permitted->creations_n;
    bool is_risky = false;
    OWNED_ARENA a = { 0 };
    OWNED_BUF text = { 0 };

    for (int32_t i = 0; i < missing->creations_n; i++) {
        const struct kf_create_acls_request_acl_creation *acl = &missing->creations[i];

        if (!str_is(acl->resource_name, topic->target_name))
            continue;
        is_risky = is_risky || acl_is_risky(acl, target);
        buf_printf(&text, "%s %s", text.n ? ";" : "add ACLs that can lock out clients:",
                   describe_acl(acl, &a));
        permitted->creations[permitted->creations_n++] = *acl;
    }
    if (!is_risky)
        hold_clear(&topic->holds[STEP_ACLS]);
    else if (!guard_permit_change(t, topic, STEP_ACLS, CHANGE_RISKY_ACLS, buf_text(&text)))
        permitted->creations_n = first;
}

static void clear_holds(struct topic_table *t)
{
    for (size_t i = 0; i < t->topics_n; i++)
        hold_clear(&t->topics[i]->holds[STEP_ACLS]);
}

/* Returns false if a cluster did not answer. */
static bool copy_acls(struct topic_table *t)
{
    static const struct kf_describe_acls_response none;
    OWNED_ARENA a = { 0 };
    const struct kf_describe_acls_response *source = describe_acls(t, REPLICATOR_SOURCE, &a), *target;
    struct kf_create_acls_request wanted, permitted = { 0 };

    if (!source)
        return false;
    wanted = translate_acls(t, source, &a);
    target = wanted.creations_n ? describe_acls(t, REPLICATOR_TARGET, &a) : &none;
    if (!target)
        return false;
    clear_problems(t);
    if (source->error_code || target->error_code)
        clear_holds(t);
    if (source->error_code && source->error_code != KF_ERR_SECURITY_DISABLED) {
        report_cluster_error(t, REPLICATOR_SOURCE, "Describe", source->error_code, source->error_message, &a);
        return true;
    }
    if (target->error_code) {
        report_cluster_error(t, REPLICATOR_TARGET, "Describe", target->error_code, target->error_message, &a);
        return true;
    }
    acl_keep_missing(&wanted, target, t->context.has_identical_names ? &t->seen_acls : NULL);
    permitted.creations = arena_array(&a, (size_t)wanted.creations_n + 1, sizeof(*permitted.creations));
    for (size_t i = 0; i < t->topics_n; i++)
        add_permitted_acls(t, t->topics[i], &wanted, target, &permitted);
    return create_acls(t, &permitted);
}

void sync_acls(struct topic_table *t, bool is_due)
{
    bool is_enabled = t->settings->spec.copies_acls, has_topics = false;

    for (size_t i = 0; i < t->topics_n; i++) {
        has_topics |= t->topics[i]->partitions > 0;
        is_due |= t->topics[i]->partitions && !t->topics[i]->has_synced_acls;
        is_due |= guard_is_due(t, t->topics[i], STEP_ACLS);
    }
    if (!is_enabled || !has_topics) {
        clear_problems(t);
        clear_holds(t);
    } else if (!is_due || !t->is_source_reachable || !copy_acls(t)) {
        return;
    }
    for (size_t i = 0; i < t->topics_n; i++)
        t->topics[i]->has_synced_acls =
            is_enabled && t->topics[i]->partitions && !t->topics[i]->holds[STEP_ACLS].is_waiting;
}
