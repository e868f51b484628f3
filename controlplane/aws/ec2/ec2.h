/* ec2 - how EC2's calls are asked and answered: ids, filters, pages, tags. For the files ec2*.c
 * alone.
 *
 *   struct ec2_question q = { ... };
 *   ec2_begin(c, &q);
 *   ... <set> ec2_item(c, &q, attributes, ...) for each there is, keys ascending ... </set>
 *   ec2_end(c, &q);
 *
 * A filter is known by the name that EC2's reference has ("is-default") and by the one of the
 * answer's member ("isDefault"), which Terraform sends. What is not of klammd.yaml is in the store
 * as one document each (store/documents.h):
 *
 *   a security group    name, description, tags {key: value}, rules {id: rule}, optional members [range]
 *                       and vpc
 *   a rule in it        is {egress, protocol, from, to, kind, source}, description, tags
 *   a VPC or subnet     see controlplane/fleet/network/vpcs.h
 *
 * controlplane/fleet/firewall/policy.h describes how security groups filter traffic.
 */
#ifndef KLAMM_CONTROLPLANE_AWS_EC2_EC2_H
#define KLAMM_CONTROLPLANE_AWS_EC2_EC2_H

#include "controlplane/call/documents.h"
#include "controlplane/call/service.h"

enum { QUERY_VALUES_MAX = 200, QUERY_FILTERS_MAX = 20, EC2_ITEMS_MAX = 100, EC2_RULES_MAX = 200 };

/* One thing in an answer: its elements, each with the filter that looks at it (NULL: none does). An
 * element "" is not told, only looked at. */
struct ec2_attribute {
    const char *element, *filter, *value;
};

/* What a call asks for: the ids it names, filters, a page. */
struct ec2_question {
    const char *set;            /* the element around the items; NULL: the caller writes it */
    const char *id_parameter;   /* "SubnetId"; NULL: the call names none */
    unsigned id_at;             /* which attribute that is: 0, the id, unless it is another one */
    const char *missing;        /* error code for an id that is not there */
    const char *const *filters; /* known names, NULL ends; NULL: all are */
    bool paged;                 /* takes MaxResults and NextToken */
    bool id_seen[QUERY_VALUES_MAX];
    unsigned ids, taken, max;
    struct str after; /* key of the last item of the page before */
    const char *last;
    bool more;
};

void ec2_begin(struct call *c, struct ec2_question *q);
/* `a[0]` is the id, a NULL element ends; `tags` may be NULL; `xml` stands behind the elements,
 * NULL: nothing. `key` is larger than that of the item before. */
void ec2_item(struct call *c, struct ec2_question *q, const struct ec2_attribute *a,
              const json_t *tags, const char *key, const struct buf *xml);
void ec2_end(struct call *c, struct ec2_question *q);
/* Appends the contents of an item, for a response that holds a single resource. */
void ec2_put_elements(struct buf *b, const struct ec2_attribute *a, const json_t *tags,
                      const struct buf *xml);

#define ec2_refuse_value(c, ...) target_refuse(c, "InvalidParameterValue", __VA_ARGS__)
#define ec2_refuse_missing(c, name) \
    target_refuse(c, "MissingParameter", "The request must contain the parameter " name)

/* Name.1, Name.2, ...; the i-th from 0 on, null when there is none. */
struct str ec2_numbered(struct call *c, const char *name, unsigned i);
/* A parameter as text in the arena, or NULL; refuses what is not UTF-8. */
const char *ec2_text(struct call *c, const char *name);

/* `<name>text</name>`, appended. */
void ec2_put(struct buf *b, const char *name, const char *text);
void ec2_put_tags(struct buf *b, const json_t *tags);
/* The tags of TagSpecification, a new object; refuses what cannot be a tag. */
json_t *ec2_specified_tags(struct call *c);
/* The tags of a resource, borrowed, or NULL. */
const json_t *ec2_tags_of(struct call *c, const char *id);

/* A prefix such as "sg-" and 17 digits, in the arena. */
const char *ec2_new_id(struct call *c, const char *prefix);

/* The document of a security group, borrowed; NULL: there is none of that id. */
json_t *ec2_group(struct call *c, const char *id);
/* The group that GroupId (or GroupName) names: `ret_id`. NULL: refused. */
json_t *ec2_named_group(struct call *c, const char **ret_id);
/* Calls `take` for every group, ids ascending. */
void ec2_each_group(struct call *c,
                    void (*take)(struct call *c, const char *id, json_t *group, void *ctx),
                    void *ctx);
/* A new rule {is, tags}. */
json_t *ec2_rule_new(bool egress, const char *protocol, int from, int to, const char *kind,
                     const char *source);
/* ipPermissions or ipPermissionsEgress of a group, appended. */
void ec2_put_permissions(struct call *c, const json_t *group, bool egress, struct buf *b);
/* Keeps it, in a transaction of its own. */
void ec2_keep(struct call *c, const char *id, json_t *document);

/* Returns the ID of the default VPC's group with that name, or NULL. */
const char *ec2_group_id(struct call *c, const char *name);
/* Returns the rule with that ID, borrowed, or NULL. */
const json_t *ec2_rule(struct call *c, const char *id);

/* Their handlers need the same request in c->body and c->query (controlplane/permissions/models.h). */
extern const struct aws_operation ec2_operations[];
/* Refuses an action that klamm does not have, with advice. SDKs do not retry the error. */
void ec2_refuse_action(struct call *c, const char *action);
/* Refuses the parts of a request that a handler would skip, and answers DryRun. Returns false if the call was
 * refused. */
bool ec2_check_request(struct call *c);

/* The actions of ec2*.c; each fills c->xml or refuses. */
void ec2_describe_subnets(struct call *c);
void ec2_describe_vpcs(struct call *c);
void ec2_describe_zones(struct call *c);
void ec2_describe_vpc_attribute(struct call *c);
void ec2_describe_network_interfaces(struct call *c);
void ec2_describe_route_tables(struct call *c);
void ec2_describe_security_groups(struct call *c);
void ec2_describe_security_group_rules(struct call *c);
void ec2_describe_tags(struct call *c);
void ec2_update_rule_descriptions(struct call *c);
void ec2_create_security_group(struct call *c);
void ec2_delete_security_group(struct call *c);
void ec2_authorize_rules(struct call *c);
void ec2_revoke_rules(struct call *c);
void ec2_modify_rules(struct call *c);
void ec2_create_tags(struct call *c);
void ec2_delete_tags(struct call *c);

#endif
