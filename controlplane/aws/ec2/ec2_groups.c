/* Security groups: created, described and deleted. */
#include "common/json.h"
#include "controlplane/aws/ec2/ec2.h"

#include "common/log.h"
#include "common/text.h"
#include "controlplane/aws/ec2/ec2_networks.h"

enum { GROUPS_MAX = 500, TEXT_MAX = 255 };

/* That of klammd.yaml, which is in the store only when somebody has changed it. */
static json_t *default_group(struct call *c)
{
    json_t *made = store_document(c->store, DOCUMENT_EC2, c->config->security_group);

    if (made)
        return made;
    if (!c->default_group)
        c->default_group = json_pack("{s:s, s:s, s:{}, s:{}}", "name", "default", "description",
                                     "default VPC security group", "tags", "rules");
    return c->default_group;
}

json_t *ec2_group(struct call *c, const char *id)
{
    json_t *found = store_document(c->store, DOCUMENT_EC2, id);

    if (strcmp(id, c->config->security_group) == 0)
        return default_group(c);
    return json_object_get(found, "rules") ? found : NULL;
}

void ec2_each_group(struct call *c,
                    void (*take)(struct call *c, const char *id, json_t *group, void *ctx),
                    void *ctx)
{
    json_t *all = store_documents(c->store, DOCUMENT_EC2), *value;
    const char **ids = arena_alloc(c->arena, (json_object_size(all) + 1) * sizeof(*ids)), *id;
    size_t n = 0;

    ids[n++] = c->config->security_group;
    json_object_foreach (all, id, value)
        if (strcmp(id, c->config->security_group) != 0 && json_object_get(value, "rules"))
            ids[n++] = id;
    qsort(ids, n, sizeof(*ids), text_compare);
    for (size_t i = 0; i < n; i++)
        take(c, ids[i], ec2_group(c, ids[i]), ctx);
}

struct search {
    const char *name, *vpc, *id;
    unsigned n;
};

static void look_at_name(struct call *c, const char *id, json_t *group, void *ctx)
{
    struct search *s = ctx;

    s->n++;
    if (strcmp(json_get_text(group, "name"), s->name) == 0 &&
        strcmp(vpcs_of_group(c->store, c->config, id), s->vpc) == 0)
        s->id = id;
}

const char *ec2_group_id(struct call *c, const char *name)
{
    struct search search = { .name = name, .vpc = c->config->vpc_id };

    ec2_each_group(c, look_at_name, &search);
    return search.id;
}

json_t *ec2_named_group(struct call *c, const char **ret_id)
{
    const char *id = ec2_text(c, "GroupId"), *name = ec2_text(c, "GroupName");
    json_t *group;

    if (!id && name)
        id = ec2_group_id(c, name);
    group = id ? ec2_group(c, id) : NULL;
    if (!id && !name)
        call_refuse(c, 400, "MissingParameter", "",
                    "The request must contain the parameter groupName or groupId");
    else if (!group)
        call_refuse(c, 400, "InvalidGroup.NotFound", "",
                    "The security group '%.80s' does not exist", id ? id : name);
    *ret_id = id;
    return call_refused(c) ? NULL : group;
}

enum { GROUP_ATTRIBUTES = 7, RULE_ATTRIBUTES = 4 };

/* What filters look at in a rule: "ip-permission.cidr", "egress.ip-permission.group-id". */
static void rule_attributes(struct call *c, const json_t *is, struct ec2_attribute *ret)
{
    const char *kind = json_get_text(is, "kind");
    const char *prefix = json_get_bool(is, "egress") ? "egress." : "";
    const char *source = strcmp(kind, "cidrIpv4") == 0       ? "cidr"
                         : strcmp(kind, "cidrIpv6") == 0     ? "ipv6-cidr"
                         : strcmp(kind, "prefixListId") == 0 ? "prefix-list-id"
                                                             : "group-id";
    const struct {
        const char *name, *value;
    } all[RULE_ATTRIBUTES] = {
        { source, json_get_text(is, "source") },
        { "protocol", json_get_text(is, "protocol") },
        { "from-port", arena_printf(c->arena, "%d", (int)json_get_int(is, "from")) },
        { "to-port", arena_printf(c->arena, "%d", (int)json_get_int(is, "to")) },
    };

    for (unsigned i = 0; i < RULE_ATTRIBUTES; i++)
        ret[i] = (struct ec2_attribute){
            "", arena_printf(c->arena, "%sip-permission.%s", prefix, all[i].name), all[i].value
        };
}

static void group_item(struct call *c, const char *id, json_t *group, void *q)
{
    json_t *rules = json_object_get(group, "rules"), *rule;
    const char *vpc = vpcs_of_group(c->store, c->config, id);
    const char *name = json_get_text(group, "name");
    const struct ec2_attribute own[GROUP_ATTRIBUTES] = {
        { "groupId", "group-id", id },
        { "", NULL, strcmp(vpc, c->config->vpc_id) == 0 ? name : id }, /* GroupName is for the default VPC */
        { "groupName", "group-name", name },
        { "groupDescription", "description", json_get_text(group, "description") },
        { "vpcId", "vpc-id", vpc },
        { "ownerId", "owner-id", c->config->account_id },
        { "securityGroupArn", NULL,
          arena_printf(c->arena, "arn:aws:ec2:%s:%s:security-group/%s", c->config->region,
                       c->config->account_id, id) },
    };
    size_t n = GROUP_ATTRIBUTES;
    struct ec2_attribute *a =
        arena_array(c->arena, n + RULE_ATTRIBUTES * json_object_size(rules) + 1, sizeof(*a));
    const char *rule_id;
    OWNED_BUF permissions = { 0 };

    memcpy(a, own, sizeof(own));
    json_object_foreach (rules, rule_id, rule) {
        rule_attributes(c, json_object_get(rule, "is"), a + n);
        n += RULE_ATTRIBUTES;
    }
    ec2_put_permissions(c, group, false, &permissions);
    ec2_put_permissions(c, group, true, &permissions);
    ec2_item(c, q, a, json_object_get(group, "tags"), id, &permissions);
}

void ec2_describe_security_groups(struct call *c)
{
#define OF_RULES(prefix)                                                                           \
    prefix "ip-permission.cidr", prefix "ip-permission.ipv6-cidr",                                 \
        prefix "ip-permission.from-port", prefix "ip-permission.to-port",                          \
        prefix "ip-permission.protocol", prefix "ip-permission.group-id",                          \
        prefix "ip-permission.group-name", prefix "ip-permission.prefix-list-id",                  \
        prefix "ip-permission.user-id"
    static const char *const filters[] = { "group-id", "group-name", "description",       "vpc-id",
                                           "owner-id", OF_RULES(""), OF_RULES("egress."), NULL };
    bool by_name = call_query(c, "GroupName.1", 0).p && !call_query(c, "GroupId.1", 0).p;
    struct ec2_question q = { .set = "securityGroupInfo", .id_parameter = by_name ? "GroupName" : "GroupId",
                              .id_at = by_name, .missing = "InvalidGroup.NotFound", .filters = filters,
                              .paged = true };

    ec2_begin(c, &q);
    ec2_each_group(c, group_item, &q);
    ec2_end(c, &q);
}

static void check_new(struct call *c, const char *name, const char *description, const char *vpc)
{
    struct search search = { .name = name ? name : "", .vpc = vpc };
    struct vpc found;

    if (!name || !*name)
        ec2_refuse_missing(c, "groupName");
    if (!description || !*description)
        ec2_refuse_missing(c, "groupDescription");
    if ((name && strlen(name) > TEXT_MAX) || (description && strlen(description) > TEXT_MAX) ||
        (name && strncmp(name, "sg-", 3) == 0))
        ec2_refuse_value(c,
            "groupName and groupDescription must have at most %d characters, and groupName must not begin "
            "with sg-.",
            TEXT_MAX);
    if (!vpcs_find(c->store, c->config, vpc, &found))
        call_refuse(c, 400, "InvalidVpcID.NotFound", "", "The vpc ID '%.80s' does not exist", vpc);
    ec2_each_group(c, look_at_name, &search);
    if (search.id)
        call_refuse(c, 400, "InvalidGroup.Duplicate", "",
                    "The security group '%.255s' already exists for VPC '%s'", name, vpc);
    if (search.n > GROUPS_MAX)
        call_refuse(c, 400, "SecurityGroupLimitExceeded", "",
                    "The maximum number of security groups has been reached: %d.", GROUPS_MAX);
}

/* It begins as at AWS, with a rule that lets everything out. */
void ec2_create_security_group(struct call *c)
{
    const char *name = ec2_text(c, "GroupName"), *description = ec2_text(c, "GroupDescription");
    json_t *tags = ec2_specified_tags(c), *group;
    const char *id = ec2_new_id(c, "sg-"), *vpc = ec2_text(c, "VpcId");

    check_new(c, name, description, vpc ? vpc : c->config->vpc_id);
    if (call_refused(c)) {
        json_decref(tags);
        return;
    }
    group = json_pack("{s:s, s:s, s:o, s:{s:o}}", "name", name, "description", description, "tags",
                      tags, "rules", ec2_new_id(c, "sgr-"),
                      ec2_rule_new(true, "-1", -1, -1, "cidrIpv4", "0.0.0.0/0"));
    if (vpc && strcmp(vpc, c->config->vpc_id) != 0)
        json_object_set_new(group, "vpc", json_string(vpc));
    ec2_keep(c, id, group);
    log_event(LOG_INFO, "security_group_create", "id=%s", id);
    ec2_put(&c->xml, "groupId", id);
    ec2_put_tags(&c->xml, tags);
}

struct use {
    const char *group, *user;
};

static void look_at_rules(struct call *c, const char *id, json_t *group, void *ctx)
{
    struct use *use = ctx;
    const char *rule_id;
    json_t *rule;

    (void)c;
    json_object_foreach (json_object_get(group, "rules"), rule_id, rule) {
        const json_t *is = json_object_get(rule, "is");

        if (strcmp(id, use->group) != 0 && strcmp(json_get_text(is, "kind"), "group") == 0 &&
            strcmp(json_get_text(is, "source"), use->group) == 0)
            use->user = id;
    }
}

/* A cluster, a VPC connection or another group's rule that names it; NULL: nothing does. */
static const char *user_of(struct call *c, const char *id)
{
    struct use use = { .group = id, .user = ec2_find_user(c, id) };

    if (!use.user)
        ec2_each_group(c, look_at_rules, &use);
    return use.user;
}

void ec2_delete_security_group(struct call *c)
{
    const char *id, *user;
    struct vpc vpc;

    if (!ec2_named_group(c, &id))
        return;
    user = user_of(c, id);
    if (vpcs_find(c->store, c->config, vpcs_of_group(c->store, c->config, id), &vpc) &&
        strcmp(id, vpc.default_group) == 0)
        call_refuse(c, 400, "CannotDelete", "",
                    "the specified group: \"%s\" name: \"default\" cannot be deleted by a user",
                    id);
    else if (user)
        call_refuse(c, 400, "DependencyViolation", "", "resource %s has a dependent object: %s", id,
                    user);
    if (call_refused(c))
        return;
    ec2_keep(c, id, NULL);
    log_event(LOG_INFO, "security_group_delete", "id=%s", id);
    buf_put_text(&c->xml, "<return>true</return>");
    ec2_put(&c->xml, "groupId", id);
}
