#include "controlplane/permissions/resources.h"

#include "common/json.h"
#include "common/text.h"
#include "controlplane/aws/ec2/ec2.h"
#include "controlplane/aws/iam/iam.h"
#include "controlplane/aws/secrets/secrets.h"
#include "controlplane/call/allow.h"
#include "controlplane/fleet/network/vpcs.h"
#include "controlplane/msk/vpc_connections.h"
#include "controlplane/store/replicator.h"

/* The trust policy of a role that does not exist. */
#define TRUSTS_NOBODY \
    "{\"Version\":\"2012-10-17\",\"Statement\":[{\"Effect\":\"Deny\",\"Principal\":\"*\",\"Action\":\"*\"}]}"

static void set_attribute(struct resource *r, const char *name, const char *value)
{
    if (value)
        json_object_set_new(r->attributes, name, json_string_nocheck(value));
}

static void use_document(struct call *c, const char *arn, struct resource *r)
{
    const json_t *document = document_find(c, arn);

    r->arn = arn;
    r->tags = json_object_get(document, "tags");
    r->policy = json_get_text(document, "policy");
}

/* --- MSK --- */

static void use_cluster(const struct cluster *cluster, struct resource *r)
{
    r->tags = cluster ? cluster->tags : NULL;
    r->policy = cluster ? cluster->policy : NULL;
}

static void find_kafka_arn(struct call *c, const char *id, struct resource *r)
{
    const struct cluster *cluster = store_cluster(c->store, str_of(id));
    const struct replicator *replicator = store_replicator(c->store, str_of(id));

    if (!id)
        return;
    r->arn = id;
    use_cluster(cluster, r);
    if (replicator)
        r->tags = replicator->tags;
    else if (!cluster)
        r->tags = json_object_get(vpc_connection_find(c, id), "tags");
}

/* A configuration has no tags or policy. When it is applied to a cluster, those of the cluster count. */
static void find_configuration(struct call *c, const char *id, struct resource *r)
{
    r->arn = id ? id : "*";
    use_cluster(store_cluster(c->store, c->parameters[0]), r);
}

static void find_operation_cluster(struct call *c, const char *id, struct resource *r)
{
    const struct operation *o = store_operation(c->store, str_of(id));

    find_kafka_arn(c, o ? o->cluster_arn : id, r);
}

/* The "*" stands for the UUID, which does not exist yet. */
static void find_new_kafka(struct call *c, const char *id, struct resource *r)
{
    const char *kind = r->type == RESOURCE_NEW_CLUSTER      ? "cluster"
                       : r->type == RESOURCE_NEW_REPLICATOR ? "replicator"
                                                            : "configuration";

    r->arn = allow_arn(c, "kafka", arena_printf(c->arena, "%s/%s/*", kind, id ? id : ""));
}

static void find_new_connection(struct call *c, const char *id, struct resource *r)
{
    const struct cluster *cluster = store_cluster(c->store, str_of(id));

    r->arn = allow_arn(c, "kafka", arena_printf(c->arena, "vpc-connection/%s/%s/*", c->config->account_id,
                                                cluster ? cluster->name : "*"));
}

/* A topic or a consumer group has the ARN that brokers use, and the tags and the policy of its cluster. */
static void find_in_cluster(struct call *c, const char *id, struct resource *r)
{
    static const char kind[] = ":cluster/";
    const char *cluster = arena_text(c->arena, c->parameters[0]), *at = strstr(cluster, kind);

    use_cluster(store_cluster(c->store, c->parameters[0]), r);
    r->arn = !at ? cluster
                 : arena_printf(c->arena, "%.*s:%s/%s/%s", (int)(at - cluster), cluster,
                                r->type == RESOURCE_TOPIC ? "topic" : "group", at + sizeof(kind) - 1,
                                id ? id : "*");
}

/* --- IAM --- */

static const struct entity_kind *entity_kind_of(enum resource_type type)
{
    static const struct entity_kind *const kinds[RESOURCE_TYPES] = {
        [RESOURCE_USER] = &entity_user,         [RESOURCE_NEW_USER] = &entity_user,
        [RESOURCE_RENAMED_USER] = &entity_user, [RESOURCE_GROUP] = &entity_group,
        [RESOURCE_NEW_GROUP] = &entity_group,   [RESOURCE_RENAMED_GROUP] = &entity_group,
        [RESOURCE_ROLE] = &entity_role,         [RESOURCE_NEW_ROLE] = &entity_role,
        [RESOURCE_PROFILE] = &entity_profile,   [RESOURCE_NEW_PROFILE] = &entity_profile,
        [RESOURCE_NEW_POLICY] = &entity_policy,
    };

    return kinds[type];
}

static const char *format_iam_arn(struct call *c, const char *kind, const char *path, const char *name)
{
    return arena_printf(c->arena, "arn:aws:iam::%s:%s%s%s", c->config->account_id, kind, path ? path : "/",
                        name ? name : "");
}

/* Names are case-insensitive, so the ARN has the stored name. */
static void find_entity(struct call *c, const char *id, struct resource *r)
{
    const struct entity_kind *k = entity_kind_of(r->type);
    const json_t *found = id ? access_find(c->store, k->key, id) : NULL;
    const char *name = found ? json_get_text(found, "name") : id;

    r->arn = format_iam_arn(c, k->key, json_get_text(found, "path"), name);
    r->label = arena_printf(c->arena, "%s %s", k == &entity_profile ? "instance profile" : k->key,
                            name ? name : "");
    r->tags = json_object_get(found, "tags");
    set_attribute(r, "boundary", json_get_text(found, "boundary"));
}

static void find_user_or_caller(struct call *c, const char *id, struct resource *r)
{
    r->type = RESOURCE_USER;
    find_entity(c, id ? id : json_get_text(c->caller->user, "name"), r);
}

/* AWS's refusal of iam:PassRole shows the ARN. */
static void find_passed_role(struct call *c, const char *id, struct resource *r)
{
    r->type = RESOURCE_ROLE;
    find_entity(c, id, r);
    r->label = NULL;
}

/* The role is found by its name, so another path or spelling in the ARN cannot evade a policy. */
static void find_passed_role_arn(struct call *c, const char *id, struct resource *r)
{
    const char *slash = id ? strrchr(id, '/') : NULL;

    if (slash && access_find(c->store, "role", slash + 1))
        find_passed_role(c, slash + 1, r);
    else if (id)
        r->arn = id;
}

static void find_key_owner(struct call *c, const char *id, struct resource *r)
{
    r->type = RESOURCE_USER;
    find_entity(c, id ? json_get_text(access_key(c->store, id), "user") : NULL, r);
    r->label = arena_printf(c->arena, "access key %s", id ? id : "");
}

static void find_new_entity(struct call *c, const char *id, struct resource *r)
{
    r->arn = format_iam_arn(c, entity_kind_of(r->type)->key, allow_member(c, "Path"), id);
}

static void find_renamed_entity(struct call *c, const char *id, struct resource *r)
{
    const struct entity_kind *k = entity_kind_of(r->type);
    const json_t *found = id ? access_find(c->store, k->key, id) : NULL;
    const char *name = allow_member(c, arena_printf(c->arena, "New%sName", k->element)),
               *path = allow_member(c, "NewPath");

    if (!name)
        name = found ? json_get_text(found, "name") : id;
    r->arn = format_iam_arn(c, k->key, path ? path : json_get_text(found, "path"), name);
    r->tags = json_object_get(found, "tags");
}

static void find_entity_list(struct call *c, const char *id, struct resource *r)
{
    r->arn = format_iam_arn(c, id, NULL, NULL);
}

static void find_policy(struct call *c, const char *id, struct resource *r)
{
    r->arn = id ? id : "*";
    r->label = arena_printf(c->arena, "policy %s", r->arn);
    r->tags = json_object_get(access_policy(c->store, c->config->account_id, r->arn), "tags");
}

static void find_assumed_role(struct call *c, const char *id, struct resource *r)
{
    const char *name = id ? strrchr(id, '/') : NULL;
    const json_t *role = name ? access_find(c->store, "role", name + 1) : NULL;

    if (role && strcmp(entity_arn(c, &entity_role, role), id) != 0)
        role = NULL;
    r->arn = id ? id : "*";
    r->tags = json_object_get(role, "tags");
    r->policy = role ? json_get_text(role, "trust") : TRUSTS_NOBODY;
    r->policy_required = true;
}

/* --- EC2 --- */

static const char *format_ec2_arn(struct call *c, const char *kind, const char *id)
{
    return allow_arn(c, "ec2", arena_printf(c->arena, "%s/%s", kind, id ? id : "*"));
}

static void find_ec2(struct call *c, const char *id, struct resource *r)
{
    static const char *const kinds[RESOURCE_TYPES] = { [RESOURCE_VPC] = "vpc",
                                                       [RESOURCE_SUBNET] = "subnet",
                                                       [RESOURCE_SECURITY_GROUP] = "security-group",
                                                       [RESOURCE_RULE] = "security-group-rule",
                                                       [RESOURCE_EC2_TAGGABLE] = "*" };
    struct vpc_subnet subnet;
    bool is_subnet = vpcs_find_subnet(c->store, c->config, id, &subnet);
    const char *vpc = is_subnet ? subnet.vpc_id : id ? vpcs_of_group(c->store, c->config, id) : NULL;

    r->arn = format_ec2_arn(c, kinds[r->type], id);
    if (!id)
        return;
    r->tags = r->type == RESOURCE_RULE ? json_object_get(ec2_rule(c, id), "tags") : ec2_tags_of(c, id);
    set_attribute(r, "id", id);
    set_attribute(r, "vpc", format_ec2_arn(c, "vpc", vpc ? vpc : c->config->vpc_id));
    set_attribute(r, "zone", is_subnet ? subnet.zone : NULL);
}

static void find_security_group(struct call *c, const char *id, struct resource *r)
{
    const char *name = allow_member(c, "GroupName");

    find_ec2(c, !id && name ? ec2_group_id(c, name) : id, r);
}

/* klammd.yaml may give its VPC, subnets and group IDs without the usual prefixes. */
static void find_ec2_taggable(struct call *c, const char *id, struct resource *r)
{
    const char *text = id ? id : "";

    if (ec2_group(c, text))
        r->type = RESOURCE_SECURITY_GROUP;
    else if (config_subnet(c->config, text))
        r->type = RESOURCE_SUBNET;
    else if (strcmp(text, c->config->vpc_id) == 0)
        r->type = RESOURCE_VPC;
    else
        r->type = text_has_prefix(text, "sgr-")      ? RESOURCE_RULE
                  : text_has_prefix(text, "sg-")     ? RESOURCE_SECURITY_GROUP
                  : text_has_prefix(text, "subnet-") ? RESOURCE_SUBNET
                  : text_has_prefix(text, "vpc-")    ? RESOURCE_VPC
                                                     : RESOURCE_EC2_TAGGABLE;
    find_ec2(c, id, r);
}

static void find_new_ec2(struct call *c, const char *id, struct resource *r)
{
    const char *vpc = allow_member(c, "VpcId");

    r->arn = format_ec2_arn(c, id, NULL);
    set_attribute(r, "vpc", vpc ? format_ec2_arn(c, "vpc", vpc) : NULL);
}

/* --- KMS, Secrets Manager, Private CA and Application Auto Scaling --- */

const char *resource_key_arn(struct call *c, const char *id)
{
    const char *found = kms_lookup(c, id);

    if (found || text_has_prefix(id, "arn:"))
        return found ? found : id;
    return allow_arn(c, "kms", text_has_prefix(id, "alias/") ? id : arena_printf(c->arena, "key/%s", id));
}

static void find_key(struct call *c, const char *id, struct resource *r)
{
    json_t *aliases;
    const char **arns;
    size_t n;

    if (!id)
        return;
    r->arn = resource_key_arn(c, id);
    if (!kms_lookup(c, id))
        return;
    use_document(c, r->arn, r);
    r->policy_required = r->policy != NULL;
    aliases = json_array();
    arns = document_list(c, DOCUMENT_KMS, allow_arn(c, "kms", "alias/"), &n);
    for (size_t i = 0; i < n; i++)
        if (strcmp(json_get_text(document_find(c, arns[i]), "target"), r->arn) == 0)
            json_array_append_new(aliases, json_string(strstr(arns[i], "alias/")));
    json_object_set_new(r->attributes, "aliases", aliases);
}

static void find_alias(struct call *c, const char *id, struct resource *r)
{
    r->arn = allow_arn(c, "kms", id ? id : "alias/");
}

/* If the secret does not exist, "??????" stands for the random suffix of its ARN. */
static void find_secret(struct call *c, const char *id, struct resource *r)
{
    const char *arn = id ? secret_named(c, id) : NULL;

    if (!id)
        return;
    r->has_request_tags = !arn && r->type == RESOURCE_NEW_SECRET;
    if (arn)
        use_document(c, arn, r);
    else if (text_has_prefix(id, "arn:") && r->type == RESOURCE_SECRET)
        r->arn = id;
    else
        r->arn = allow_arn(c, "secretsmanager", arena_printf(c->arena, "secret:%s-??????", id));
    r->label = id;
    set_attribute(r, "arn", r->arn);
}

static void find_new_tagged(struct call *c, const char *id, struct resource *r)
{
    (void)c;
    (void)id;
    r->has_request_tags = true;
}

static void find_authority(struct call *c, const char *id, struct resource *r)
{
    if (id)
        use_document(c, id, r);
}

static void find_scalable_target(struct call *c, const char *id, struct resource *r)
{
    r->arn = allow_arn(c, "application-autoscaling", "scalable-target/*");
    list_each (node, store_clusters(c->store)) {
        const struct cluster *cluster = list_item(node, struct cluster, node);
        const char *arn = json_get_text(json_object_get(cluster->scaling, "target"), "arn");

        if (id && arn && (strcmp(id, arn) == 0 || strcmp(id, cluster->arn) == 0)) {
            r->arn = arn;
            r->tags = json_object_get(cluster->scaling, "tags");
        }
    }
}

static const resource_finder finders[RESOURCE_TYPES] = {
    [RESOURCE_CLUSTER] = find_kafka_arn,
    [RESOURCE_NEW_CLUSTER] = find_new_kafka,
    [RESOURCE_CONFIGURATION] = find_configuration,
    [RESOURCE_NEW_CONFIGURATION] = find_new_kafka,
    [RESOURCE_CONNECTION] = find_kafka_arn,
    [RESOURCE_NEW_CONNECTION] = find_new_connection,
    [RESOURCE_REPLICATOR] = find_kafka_arn,
    [RESOURCE_NEW_REPLICATOR] = find_new_kafka,
    [RESOURCE_CLUSTER_OR_CONNECTION] = find_kafka_arn,
    [RESOURCE_OPERATION_CLUSTER] = find_operation_cluster,
    [RESOURCE_TOPIC] = find_in_cluster,
    [RESOURCE_CONSUMER_GROUP] = find_in_cluster,
    [RESOURCE_USER] = find_entity,
    [RESOURCE_USER_OR_CALLER] = find_user_or_caller,
    [RESOURCE_KEY_OWNER] = find_key_owner,
    [RESOURCE_GROUP] = find_entity,
    [RESOURCE_ROLE] = find_entity,
    [RESOURCE_PASSED_ROLE] = find_passed_role,
    [RESOURCE_PASSED_ROLE_ARN] = find_passed_role_arn,
    [RESOURCE_PROFILE] = find_entity,
    [RESOURCE_POLICY] = find_policy,
    [RESOURCE_NEW_USER] = find_new_entity,
    [RESOURCE_NEW_GROUP] = find_new_entity,
    [RESOURCE_NEW_ROLE] = find_new_entity,
    [RESOURCE_NEW_PROFILE] = find_new_entity,
    [RESOURCE_NEW_POLICY] = find_new_entity,
    [RESOURCE_RENAMED_USER] = find_renamed_entity,
    [RESOURCE_RENAMED_GROUP] = find_renamed_entity,
    [RESOURCE_ENTITY_LIST] = find_entity_list,
    [RESOURCE_ASSUMED_ROLE] = find_assumed_role,
    [RESOURCE_VPC] = find_ec2,
    [RESOURCE_SUBNET] = find_ec2,
    [RESOURCE_SECURITY_GROUP] = find_security_group,
    [RESOURCE_RULE] = find_ec2,
    [RESOURCE_EC2_TAGGABLE] = find_ec2_taggable,
    [RESOURCE_NEW_EC2] = find_new_ec2,
    [RESOURCE_KEY] = find_key,
    [RESOURCE_ALIAS] = find_alias,
    [RESOURCE_SECRET] = find_secret,
    [RESOURCE_NEW_SECRET] = find_secret,
    [RESOURCE_NEW_KEY] = find_new_tagged,
    [RESOURCE_NEW_AUTHORITY] = find_new_tagged,
    [RESOURCE_AUTHORITY] = find_authority,
    [RESOURCE_SCALABLE_TARGET] = find_scalable_target,
};

void resource_find(struct call *c, enum resource_type type, const char *id, struct resource *ret)
{
    *ret = (struct resource){ .type = type, .arn = "*", .attributes = json_object() };
    if (type != RESOURCE_NONE)
        finders[type](c, id, ret);
}
