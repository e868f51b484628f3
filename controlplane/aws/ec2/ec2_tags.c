/* Tags of security groups, their rules, subnets and VPCs. */
#include "controlplane/aws/ec2/ec2.h"
#include "controlplane/aws/ec2/ec2_networks.h"
#include "controlplane/call/tags.h"

/* The limit applies to each request, not to the resource. */
static const struct tag_rules tag_rules = {
    "Tag", "Key", "Value", 50, .invalid = "InvalidParameterValue", .too_many = "TagLimitExceeded"
};

/* ec2_check_request allows only one specification, of the operation's resource type. */
json_t *ec2_specified_tags(struct call *c)
{
    const json_t *specification = json_array_get(json_object_get(c->body, "TagSpecification"), 0);

    return tags_merge(c, &tag_rules, NULL, json_object_get(specification, "Tag"));
}

struct owner {
    const char *rule, *group;
};

static void look_for_rule(struct call *c, const char *id, json_t *group, void *ctx)
{
    struct owner *o = ctx;

    (void)c;
    if (json_object_get(json_object_get(group, "rules"), o->rule))
        o->group = id;
}

const json_t *ec2_rule(struct call *c, const char *id)
{
    struct owner owner = { .rule = id };

    ec2_each_group(c, look_for_rule, &owner);
    return owner.group ? json_object_get(json_object_get(ec2_group(c, owner.group), "rules"), id) : NULL;
}

/* A copy of the document that has the tags of `id`: where it is kept, and the tags in it. NULL:
 * nothing has that id. */
static json_t *copy_of(struct call *c, const char *id, const char **ret_kept, json_t **ret_tags)
{
    struct owner owner = { .rule = id };
    struct vpc_subnet subnet;
    json_t *document;
    struct vpc vpc;

    *ret_kept = id;
    document = json_deep_copy(ec2_group(c, id));
    if (!document &&
        (vpcs_find_subnet(c->store, c->config, id, &subnet) || vpcs_find(c->store, c->config, id, &vpc))) {
        document = json_deep_copy(store_document(c->store, DOCUMENT_EC2, id));
        document = document ? document : json_pack("{s:{}}", "tags");
    }
    if (document) {
        *ret_tags = json_object_get(document, "tags");
        return document;
    }
    ec2_each_group(c, look_for_rule, &owner);
    if (!owner.group)
        return NULL;
    *ret_kept = owner.group;
    document = json_deep_copy(ec2_group(c, owner.group));
    *ret_tags = json_object_get(json_object_get(json_object_get(document, "rules"), id), "tags");
    return document;
}

static void check_ids(struct call *c)
{
    const char *kept;
    unsigned n = 0;
    json_t *tags;
    struct str id;

    for (; (id = ec2_numbered(c, "ResourceId", n)).p && n < QUERY_VALUES_MAX; n++) {
        json_auto_t *document = copy_of(c, arena_text(c->arena, id), &kept, &tags);

        if (!document)
            call_refuse(c, 400, "InvalidID", "", "The ID '%.80s' is not valid",
                        arena_text(c->arena, id));
    }
    if (!n)
        ec2_refuse_missing(c, "resourceIdSet");
}

/* `change` is called with the tags of each resource that is named, and what it makes of them is
 * kept. */
static void change_all(struct call *c, const json_t *wanted,
                       void (*change)(json_t *tags, const json_t *wanted))
{
    const char *kept;
    json_t *tags;
    struct str id;

    check_ids(c);
    for (unsigned n = 0; !call_refused(c) && (id = ec2_numbered(c, "ResourceId", n)).p; n++) {
        json_t *document = copy_of(c, arena_text(c->arena, id), &kept, &tags);

        change(tags, wanted);
        ec2_keep(c, kept, document);
    }
    if (!call_refused(c))
        buf_put_text(&c->xml, "<return>true</return>");
}

static void set(json_t *tags, const json_t *wanted)
{
    json_object_update(tags, (json_t *)(uintptr_t)wanted);
}

void ec2_create_tags(struct call *c)
{
    json_auto_t *wanted = tags_add(c, &tag_rules, NULL);

    if (!json_object_size(wanted))
        ec2_refuse_missing(c, "tagSet");
    change_all(c, wanted, set);
}

/* All of them when none is named. */
static void unset(json_t *tags, const json_t *wanted)
{
    json_t *left = json_array_size(wanted) ? tags_remove_matching(&tag_rules, tags, wanted) : json_object();

    json_object_clear(tags);
    json_object_update_new(tags, left);
}

void ec2_delete_tags(struct call *c)
{
    change_all(c, json_object_get(c->body, "Tag"), unset);
}

static void tell(struct call *c, struct ec2_question *q, const char *id, const char *type,
                 const json_t *tags)
{
    const char *key;
    json_t *value;

    json_object_foreach ((json_t *)(uintptr_t)tags, key, value) {
        const struct ec2_attribute a[] = {
            { "resourceId", "resource-id", id },
            { "resourceType", "resource-type", type },
            { "key", "key", key },
            { "value", "value", json_string_value(value) },
            { NULL, NULL, NULL },
        };

        ec2_item(c, q, a, NULL, arena_printf(c->arena, "%s %s", id, key), NULL);
    }
}

static void tell_group(struct call *c, const char *id, json_t *group, void *q)
{
    const char *rule_id;
    json_t *rule;

    tell(c, q, id, "security-group", json_object_get(group, "tags"));
    json_object_foreach (json_object_get(group, "rules"), rule_id, rule)
        tell(c, q, rule_id, "security-group-rule", json_object_get(rule, "tags"));
}

void ec2_describe_tags(struct call *c)
{
    static const char *const filters[] = { "resource-id", "resource-type", "key", "value", NULL };
    struct ec2_question q = { .set = "tagSet", .filters = filters };
    size_t subnets_n, vpcs_n;
    const struct vpc_subnet *subnets = ec2_list_subnets(c, &subnets_n);
    const struct vpc *vpcs = ec2_list_vpcs(c, &vpcs_n);

    ec2_begin(c, &q);
    q.max = UINT32_MAX; /* in one page */
    ec2_each_group(c, tell_group, &q);
    for (size_t i = 0; i < subnets_n; i++)
        tell(c, &q, subnets[i].id, "subnet", ec2_tags_of(c, subnets[i].id));
    for (size_t i = 0; i < vpcs_n; i++)
        tell(c, &q, vpcs[i].id, "vpc", ec2_tags_of(c, vpcs[i].id));
    ec2_end(c, &q);
}
