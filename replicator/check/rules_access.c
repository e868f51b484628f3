/* The rules about permissions and ACLs. */
#include "api/doctor/finding.h"
#include "api/kafka/acl_names.h"
#include "api/kafka/errors.h"
#include "api/kafka/operations.h"
#include "api/replicator/names.h"
#include "replicator/check/rules.h"
#include "replicator/topics/acl_rules.h"

typedef struct kf_describe_acls_response_describe_acls_resource acl_resource;

static void require_access(enum access access, const char *operations, enum replicator_side side,
                           const char *subject, json_t *out)
{
    if (access == ACCESS_DENIED)
        finding_add(out, FINDING_ERROR, "permission", subject,
                    "The %s denies %s.\nAllow that for the replicator, in an ACL or in its role's policy.",
                    rules_name_side(side), operations);
    else if (access == ACCESS_UNKNOWN)
        finding_add(out, FINDING_UNKNOWN, "permission", subject,
                    "The %s did not say whether it allows %s.\n"
                    "Check the replicator's ACLs or its role's policy.",
                    rules_name_side(side), operations);
}

static void require_operations(int32_t allowed, int32_t needed, enum replicator_side side,
                               const char *subject, json_t *out)
{
    OWNED_BUF names = { 0 };

    for (int8_t operation = 0; needed >> operation; operation++)
        if (needed & ~allowed & 1 << operation)
            buf_printf(&names, "%s%s", names.n ? ", " : "", acl_part_name(ACL_PART_OPERATION, operation));
    if (names.n)
        require_access(allowed == OPERATIONS_UNKNOWN ? ACCESS_UNKNOWN : ACCESS_DENIED, buf_text(&names), side,
                       subject, out);
}

/* Create can also be allowed on the cluster, which reports no operations unless Describe is allowed. */
static void require_at_target(const struct facts *f, int32_t allowed, int32_t more, const char *subject,
                              json_t *out)
{
    int32_t cluster = f->clusters[REPLICATOR_TARGET].operations;

    if (cluster <= 0 && more & ~allowed & OPERATION_CREATE)
        require_access(ACCESS_UNKNOWN, "CREATE", REPLICATOR_TARGET, subject, out);
    if (cluster <= 0 || cluster & OPERATION_CREATE)
        more &= ~OPERATION_CREATE;
    require_operations(allowed, OPERATION_READ | OPERATION_WRITE | OPERATION_DESCRIBE_CONFIGS | more,
                       REPLICATOR_TARGET, subject, out);
}

static void judge_permissions(const struct facts *f, json_t *out)
{
    facts_each_topic (t, f) {
        const struct topic_side *source = &t->sides[REPLICATOR_SOURCE],
                                *target = &t->sides[REPLICATOR_TARGET];
        int32_t more = f->spec->copies_configs ? OPERATION_ALTER_CONFIGS : 0;

        require_operations(source->operations, OPERATION_READ | (more ? OPERATION_DESCRIBE_CONFIGS : 0),
                           REPLICATOR_SOURCE, t->subject, out);
        if (!f->spec->is_way_back && target->partitions < source->partitions)
            more |= target->partitions ? OPERATION_ALTER : OPERATION_CREATE;
        require_at_target(f, target->operations, more, t->subject, out);
    }
    require_at_target(f, f->state_operations, f->spec->expects_state ? 0 : OPERATION_CREATE,
                      "topic " REPLICATOR_STATE_TOPIC_PREFIX "*", out);
    require_access(f->transactions, "WRITE", REPLICATOR_TARGET,
                   "transactional ID " REPLICATOR_TRANSACTIONAL_ID_PREFIX "*", out);
    for (const struct group_facts *g = f->groups; g < f->groups + f->groups_n; g++) {
        if (g->listed.kind == GROUP_SHARE)
            continue;
        require_access(g->access[REPLICATOR_SOURCE], "DESCRIBE", REPLICATOR_SOURCE, g->subject, out);
        require_access(g->access[REPLICATOR_TARGET], "READ", REPLICATOR_TARGET, g->subject, out);
    }
}

static void judge_visibility(const struct cluster_facts *c, enum replicator_side side, json_t *out)
{
    const char *name;
    json_t *value;

    if (!c->has_listed_logs)
        finding_add(
            out, FINDING_UNKNOWN, "hidden", rules_name_side(side),
            "It may have topics or groups that the login cannot see.\n"
            "Allow Describe on the cluster, or compare the topics and groups of both clusters yourself.");
    json_object_foreach (c->hidden_topics, name, value) {
        OWNED_MEM char *subject = mem_printf("topic %s", name);

        if (replicator_topic_is_internal(str_of(name)))
            finding_add(out, FINDING_UNKNOWN, "hidden", subject,
                        "The login cannot see this state of another replicator.\nAllow Read on it at the %s.",
                        rules_name_side(side));
        else
            finding_add(out, FINDING_ERROR, "hidden", subject,
                        "The login cannot see it, so it is not copied.\n"
                        "Allow Read and DescribeConfigs on it at the source, or exclude it.");
    }
}

static bool covers_topic(const acl_resource *r, const char *topic)
{
    if (r->resource_type != TOPIC_ACL_RESOURCE)
        return false;
    if (r->pattern_type == TOPIC_ACL_LITERAL)
        return str_is(r->resource_name, "*") || str_is(r->resource_name, topic);
    return strlen(topic) >= r->resource_name.n &&
           str_eq(str_make(topic, r->resource_name.n), r->resource_name);
}

static bool denies_replicator(const struct replicator_cluster *login,
                              const struct kf_create_acls_request_acl_creation *acl)
{
    const int needed = 1 << TOPIC_ACL_ALL | OPERATION_READ | OPERATION_WRITE | OPERATION_DESCRIBE |
                       OPERATION_DESCRIBE_CONFIGS;
    OWNED_MEM char *principal = mem_printf("User:%s", login->username ? login->username : "ANONYMOUS");
    bool is_named = login->username || (!login->mechanism && !login->certificate_pem);

    return acl->permission_type == TOPIC_ACL_DENY && needed >> (acl->operation & 31) & 1 &&
           (str_is(acl->principal, "User:*") || (is_named && str_is(acl->principal, principal)));
}

/* Returns whether any ACL of the topic is copied. */
static bool judge_lockout(const struct facts *f, const struct seen_topic *t, json_t *out)
{
    const struct replicator_cluster *login = &f->spec->clusters[REPLICATOR_TARGET];
    const struct kf_describe_acls_response *target = f->clusters[REPLICATOR_TARGET].acls;
    const char *name = t->sides[REPLICATOR_SOURCE].name;
    OWNED_MEM char *target_name = mem_strdup(t->sides[REPLICATOR_TARGET].name);
    struct kf_create_acls_request copied;
    bool is_open = true, is_denied = false;
    struct map names = { 0 };
    OWNED_ARENA a = { 0 };

    (void)map_set(&names, name, strlen(name), target_name);
    copied = acl_translate(f->clusters[REPLICATOR_SOURCE].acls, &names, &a);
    map_done(&names);
    if (!copied.creations_n || !target || target->error_code || login->access_key_id)
        return copied.creations_n > 0;
    /* Where ACLs apply already, the authorized operations show whether they admit the replicator. */
    for (int32_t i = 0; i < target->resources_n; i++)
        is_open &= !covers_topic(&target->resources[i], target_name);
    for (int32_t i = 0; i < copied.creations_n; i++)
        is_denied |= denies_replicator(login, &copied.creations[i]);
    if (is_open || is_denied)
        finding_add(
            out, FINDING_ERROR, "acl-lockout", t->subject,
            "Its copied ACLs lock the replicator out of the target topic, unless it is a super user.\n"
            "%s, use IAM at the target, or specify --copy-acls off.",
            is_denied ? "Narrow the Deny ACL" : "Give the replicator its own ACLs there");
    return true;
}

static bool has_acl(const struct kf_describe_acls_response *all, const acl_resource *r, struct str name,
                    const struct kf_describe_acls_response_acl_description *acl)
{
    for (int32_t i = 0; all && i < all->resources_n; i++) {
        const acl_resource *o = &all->resources[i];

        if (o->resource_type != r->resource_type || o->pattern_type != r->pattern_type ||
            !str_eq(o->resource_name, name))
            continue;
        for (int32_t k = 0; k < o->acls_n; k++)
            if (str_eq(o->acls[k].principal, acl->principal) && o->acls[k].operation == acl->operation &&
                o->acls[k].permission_type == acl->permission_type)
                return true;
    }
    return false;
}

static void judge_uncopied(const struct facts *f, const acl_resource *r, json_t *out)
{
    const char *user = f->spec->clusters[REPLICATOR_SOURCE].username;
    bool is_relevant = r->resource_type != TOPIC_ACL_RESOURCE, is_copied = false;
    OWNED_MEM char *own = mem_printf("User:%s", user ? user : "");
    struct str name = r->resource_name;

    facts_each_topic (t, f) {
        if (!covers_topic(r, t->sides[REPLICATOR_SOURCE].name))
            continue;
        is_relevant = true;
        if (r->pattern_type == TOPIC_ACL_LITERAL && !str_is(r->resource_name, "*")) {
            is_copied = f->spec->copies_acls;
            name = str_of(t->sides[REPLICATOR_TARGET].name);
        }
    }
    for (int32_t i = 0; is_relevant && i < r->acls_n; i++) {
        const struct kf_describe_acls_response_acl_description *acl = &r->acls[i];
        bool allows_write = acl->permission_type == TOPIC_ACL_ALLOW &&
                            (acl->operation == TOPIC_ACL_WRITE || acl->operation == TOPIC_ACL_ALL);
        OWNED_MEM char *subject = NULL;

        if ((is_copied && !allows_write) || str_is(acl->principal, own) ||
            has_acl(f->clusters[REPLICATOR_TARGET].acls, r, name, acl))
            continue;
        subject =
            mem_printf("%s %.*s %s on %s %.*s%s", acl_part_name(ACL_PART_PERMISSION, acl->permission_type),
                       STR_ARG(acl->principal), acl_part_name(ACL_PART_OPERATION, acl->operation),
                       acl_part_name(ACL_PART_RESOURCE, r->resource_type), STR_ARG(r->resource_name),
                       r->pattern_type == TOPIC_ACL_LITERAL ? "" : "*");
        finding_add(out, FINDING_WARNING, "acl", subject,
                    "%s\nGive clients the same access at the target before they switch.",
                    is_copied && acl->operation == TOPIC_ACL_ALL ? "This ACL is copied only as READ."
                                                                 : "This ACL is not copied.");
    }
}

/* Returns whether the side has ACLs that could be read. */
static bool require_acls(const struct facts *f, enum replicator_side side, json_t *out)
{
    const struct kf_describe_acls_response *acls = f->clusters[side].acls;
    int error = acls ? acls->error_code : KF_ERR_UNKNOWN_SERVER_ERROR;

    if (error == KF_ERR_CLUSTER_AUTHORIZATION_FAILED && f->spec->copies_acls)
        require_access(ACCESS_DENIED, "DESCRIBE, which --copy-acls needs", side, "cluster", out);
    if (error == KF_ERR_SECURITY_DISABLED && side == REPLICATOR_TARGET)
        finding_add(out, FINDING_ERROR, "acl", "target",
                    "It does not support the topics' ACLs.\n"
                    "Enable its authorizer, or specify --copy-acls off.");
    else if (error && error != KF_ERR_SECURITY_DISABLED)
        finding_add(out, FINDING_UNKNOWN, "acl", rules_name_side(side),
                    "Its ACLs cannot be read.\nAllow Describe on the cluster, or compare the ACLs yourself.");
    return !error;
}

void rules_judge_access(const struct facts *f, json_t *out)
{
    const struct kf_describe_acls_response *acls = f->clusters[REPLICATOR_SOURCE].acls;
    bool copies_any = false;

    judge_permissions(f, out);
    for (enum replicator_side side = 0; side < REPLICATOR_SIDES; side++)
        judge_visibility(&f->clusters[side], side, out);
    if ((f->spec->is_way_back && !f->spec->copies_acls) || !require_acls(f, REPLICATOR_SOURCE, out))
        return;
    for (int32_t i = 0; i < acls->resources_n; i++)
        judge_uncopied(f, &acls->resources[i], out);
    facts_each_topic (t, f)
        copies_any |= f->spec->copies_acls && judge_lockout(f, t, out);
    if (copies_any && require_acls(f, REPLICATOR_TARGET, out))
        require_operations(f->clusters[REPLICATOR_TARGET].operations, OPERATION_ALTER, REPLICATOR_TARGET,
                           "cluster", out);
}
