/* Describes VPCs, subnets and zones. */
#include <stdlib.h>

#include "controlplane/aws/ec2/ec2.h"
#include "controlplane/aws/ec2/ec2_networks.h"

enum { RESERVED_ADDRESSES = 5 }; /* of every subnet, as at AWS */

static int compare_vpcs(const void *a, const void *b)
{
    return strcmp(((const struct vpc *)a)->id, ((const struct vpc *)b)->id);
}

struct vpc *ec2_list_vpcs(struct call *c, size_t *ret_n)
{
    json_t *documents = store_documents(c->store, DOCUMENT_EC2), *document;
    struct vpc *all = arena_array(c->arena, json_object_size(documents) + 2, sizeof(*all));
    size_t n = vpcs_find(c->store, c->config, c->config->vpc_id, all);
    const char *id;

    json_object_foreach (documents, id, document)
        n += vpcs_find(c->store, c->config, id, &all[n]) && !all[n].is_default;
    qsort(all + 1, n - 1, sizeof(*all), compare_vpcs);
    *ret_n = n;
    return all;
}

static int compare_subnets(const void *a, const void *b)
{
    return strcmp(((const struct vpc_subnet *)a)->id, ((const struct vpc_subnet *)b)->id);
}

struct vpc_subnet *ec2_list_subnets(struct call *c, size_t *ret_n)
{
    json_t *documents = store_documents(c->store, DOCUMENT_EC2), *document;
    size_t configured = c->config->subnets_n, n = 0;
    struct vpc_subnet *all = arena_array(c->arena, configured + json_object_size(documents), sizeof(*all));
    const char *id;

    for (size_t i = 0; i < configured; i++)
        n += vpcs_find_subnet(c->store, c->config, c->config->subnets[i].id, &all[n]);
    json_object_foreach (documents, id, document)
        if (json_object_get(document, VPCS_TYPE))
            n += vpcs_find_subnet(c->store, c->config, id, &all[n]) && !all[n].is_configured;
    qsort(all + configured, n - configured, sizeof(*all), compare_subnets);
    *ret_n = n;
    return all;
}

bool ec2_find_named_vpc(struct call *c, struct vpc *ret)
{
    const char *id = ec2_text(c, "VpcId");

    if (vpcs_find(c->store, c->config, id, ret))
        return !call_refused(c);
    if (id)
        call_refuse(c, 400, "InvalidVpcID.NotFound", "", "The vpc ID '%.80s' does not exist", id);
    else
        ec2_refuse_missing(c, "vpcId");
    return false;
}

bool ec2_find_named_subnet(struct call *c, struct vpc_subnet *ret)
{
    const char *id = ec2_text(c, "SubnetId");

    if (vpcs_find_subnet(c->store, c->config, id, ret))
        return !call_refused(c);
    if (id)
        call_refuse(c, 400, "InvalidSubnetID.NotFound", "", "The subnet ID '%.80s' does not exist", id);
    else
        ec2_refuse_missing(c, "subnetId");
    return false;
}

static const char *get_attribute(struct call *c, const char *id, const char *name, const char *initial)
{
    const json_t *stored = json_object_get(store_document(c->store, DOCUMENT_EC2, id), "attributes");
    const char *value = json_string_value(json_object_get(stored, name));

    return value ? value : initial;
}

/* Returns a new object with the number of brokers and controllers in each subnet that has any. */
static json_t *count_processes(struct call *c)
{
    json_t *counts = json_object();

    list_each (at, store_clusters(c->store)) {
        struct cluster *cluster = list_item(at, struct cluster, node);

        list_each (node, &cluster->processes) {
            const char *id = list_item(node, struct process, node)->subnet_id;

            json_object_set_new(counts, id,
                                json_integer(json_integer_value(json_object_get(counts, id)) + 1));
        }
    }
    return counts;
}

/* Writes an item of a list, or without a question, the elements alone. */
static void put_resource(struct call *c, struct ec2_question *q, const struct ec2_attribute *a,
                         const char *key, const struct buf *xml)
{
    if (q)
        ec2_item(c, q, a, ec2_tags_of(c, a->value), key, xml);
    else
        ec2_put_elements(&c->xml, a, ec2_tags_of(c, a->value), xml);
}

/* A zone has one name in klamm: it is its id too. Its first subnet in klammd.yaml is its default, as each
 * zone has one in AWS's default VPC. */
static void subnet_item(struct call *c, struct ec2_question *q, const struct vpc_subnet *s, const char *key,
                        const json_t *counts)
{
    unsigned taken = (unsigned)json_integer_value(json_object_get(counts, s->id)) + RESERVED_ADDRESSES;
    unsigned all = ~s->range.mask + 1;
    bool is_default = s->is_configured && strcmp(vpcs_find_zone(c->config, s->zone)->id, s->id) == 0;
    const char *hostnames = get_attribute(c, s->id, "hostnameType", "ip-name");
    const char *records = get_attribute(c, s->id, "enableResourceNameDnsARecord", "false");
    const struct ec2_attribute a[] = {
        { "subnetId", "subnet-id", s->id },
        { "subnetArn", "subnet-arn",
          arena_printf(c->arena, "arn:aws:ec2:%s:%s:subnet/%s", c->config->region,
                       c->config->account_id, s->id) },
        { "state", "state", "available" },
        { "ownerId", "owner-id", c->config->account_id },
        { "vpcId", "vpc-id", s->vpc_id },
        { "cidrBlock", "cidr-block", s->cidr },
        { "", "cidr", s->cidr },
        { "availableIpAddressCount", "available-ip-address-count",
          arena_printf(c->arena, "%u", all > taken ? all - taken : 0) },
        { "availabilityZone", "availability-zone", s->zone },
        { "availabilityZoneId", "availability-zone-id", s->zone },
        { "defaultForAz", "default-for-az", is_default ? "true" : "false" },
        { "mapPublicIpOnLaunch", "map-public-ip-on-launch",
          get_attribute(c, s->id, "mapPublicIpOnLaunch", "false") },
        { "mapCustomerOwnedIpOnLaunch", "map-customer-owned-ip-on-launch", "false" },
        { "assignIpv6AddressOnCreation", NULL, "false" },
        { "enableDns64", "enable-dns64", "false" },
        { "ipv6Native", "ipv6-native", "false" },
        { NULL, NULL, NULL },
    };
    OWNED_BUF names = { 0 };

    buf_put_text(&names, "<privateDnsNameOptionsOnLaunch>");
    ec2_put(&names, "hostnameType", hostnames);
    ec2_put(&names, "enableResourceNameDnsARecord", records);
    ec2_put(&names, "enableResourceNameDnsAAAARecord", "false");
    buf_put_text(&names, "</privateDnsNameOptionsOnLaunch>");
    put_resource(c, q, a, key, &names);
}

void ec2_put_subnet(struct call *c, const char *id)
{
    struct vpc_subnet subnet;

    buf_put_text(&c->xml, "<subnet>");
    if (vpcs_find_subnet(c->store, c->config, id, &subnet))
        subnet_item(c, NULL, &subnet, NULL, NULL);
    buf_put_text(&c->xml, "</subnet>");
}

void ec2_describe_subnets(struct call *c)
{
    static const char *const filters[] = { "subnet-id",
                                           "subnet-arn",
                                           "state",
                                           "owner-id",
                                           "vpc-id",
                                           "cidr-block",
                                           "cidr",
                                           "available-ip-address-count",
                                           "availability-zone",
                                           "availability-zone-id",
                                           "default-for-az",
                                           "map-public-ip-on-launch",
                                           "map-customer-owned-ip-on-launch",
                                           "enable-dns64",
                                           "ipv6-native",
                                           "outpost-arn",
                                           "customer-owned-ipv4-pool",
                                           "ipv6-cidr-block-association.ipv6-cidr-block",
                                           "ipv6-cidr-block-association.association-id",
                                           "ipv6-cidr-block-association.state",
                                           NULL };
    struct ec2_question q = { .set = "subnetSet", .id_parameter = "SubnetId",
                              .missing = "InvalidSubnetID.NotFound", .filters = filters, .paged = true };
    json_auto_t *counts = count_processes(c);
    size_t n;
    const struct vpc_subnet *all = ec2_list_subnets(c, &n);

    ec2_begin(c, &q);
    for (size_t i = 0; i < n; i++)
        subnet_item(c, &q, &all[i], all[i].is_configured ? arena_printf(c->arena, "%04zu", i) : all[i].id,
                    counts);
    ec2_end(c, &q);
}

static void vpc_item(struct call *c, struct ec2_question *q, const struct vpc *vpc)
{
    const char *association = arena_printf(c->arena, "vpc-cidr-assoc-%s", vpc->id);
    const struct ec2_attribute a[] = {
        { "vpcId", "vpc-id", vpc->id },
        { "state", "state", "available" },
        { "ownerId", "owner-id", c->config->account_id },
        { "cidrBlock", "cidr-block", vpc->cidr },
        { "", "cidr", vpc->cidr },
        { "", "cidr-block-association.cidr-block", vpc->cidr },
        { "", "cidr-block-association.association-id", association },
        { "", "cidr-block-association.state", "associated" },
        { "dhcpOptionsId", "dhcp-options-id", "default" },
        { "instanceTenancy", NULL, "default" },
        { "isDefault", "is-default", vpc->is_default ? "true" : "false" },
        { NULL, NULL, NULL },
    };
    OWNED_BUF cidr = { 0 };

    buf_put_text(&cidr, "<cidrBlockAssociationSet><item>");
    ec2_put(&cidr, "associationId", association);
    ec2_put(&cidr, "cidrBlock", vpc->cidr);
    buf_put_text(&cidr, "<cidrBlockState><state>associated</state></cidrBlockState></item>"
                        "</cidrBlockAssociationSet>");
    put_resource(c, q, a, vpc->is_default ? "0" : vpc->id, &cidr);
}

void ec2_put_vpc(struct call *c, const char *id)
{
    struct vpc vpc;

    buf_put_text(&c->xml, "<vpc>");
    if (vpcs_find(c->store, c->config, id, &vpc))
        vpc_item(c, NULL, &vpc);
    buf_put_text(&c->xml, "</vpc>");
}

void ec2_describe_vpcs(struct call *c)
{
    static const char *const filters[] = { "vpc-id",
                                           "state",
                                           "owner-id",
                                           "cidr",
                                           "cidr-block",
                                           "is-default",
                                           "dhcp-options-id",
                                           "cidr-block-association.cidr-block",
                                           "cidr-block-association.association-id",
                                           "cidr-block-association.state",
                                           "ipv6-cidr-block-association.ipv6-cidr-block",
                                           "ipv6-cidr-block-association.ipv6-pool",
                                           "ipv6-cidr-block-association.association-id",
                                           "ipv6-cidr-block-association.state",
                                           NULL };
    struct ec2_question q = { .set = "vpcSet", .id_parameter = "VpcId", .missing = "InvalidVpcID.NotFound",
                              .filters = filters, .paged = true };
    size_t n;
    const struct vpc *all = ec2_list_vpcs(c, &n);

    ec2_begin(c, &q);
    for (size_t i = 0; i < n; i++)
        vpc_item(c, &q, &all[i]);
    ec2_end(c, &q);
}

/* The initial values are AWS's. */
void ec2_describe_vpc_attribute(struct call *c)
{
    static const struct {
        const char *name, *of_default_vpc, *of_others;
    } attributes[] = { { "enableDnsSupport", "true", "true" },
                       { "enableDnsHostnames", "true", "false" },
                       { "enableNetworkAddressUsageMetrics", "false", "false" } };
    const char *name = ec2_text(c, "Attribute");
    struct vpc vpc;

    if (!ec2_find_named_vpc(c, &vpc))
        return;
    if (!name) {
        ec2_refuse_missing(c, "attribute");
        return;
    }
    for (unsigned i = 0; i < ARRAY_LEN(attributes); i++)
        if (strcmp(name, attributes[i].name) == 0) {
            const char *initial = vpc.is_default ? attributes[i].of_default_vpc : attributes[i].of_others;

            ec2_put(&c->xml, "vpcId", vpc.id);
            buf_printf(&c->xml, "<%s><value>%s</value></%s>", name, get_attribute(c, vpc.id, name, initial),
                       name);
            return;
        }
    ec2_refuse_value(c, "Value (%.80s) for parameter attribute is invalid.", name);
}

static void zone_item(struct call *c, struct ec2_question *q, const char *zone)
{
    const struct ec2_attribute a[] = {
        { "zoneName", "zone-name", zone },
        { "zoneId", "zone-id", zone },
        { "zoneState", "state", "available" },
        { "", "zone-state", "available" },
        { "regionName", "region-name", c->config->region },
        { "groupName", "group-name", c->config->region },
        { "networkBorderGroup", NULL, c->config->region },
        { "zoneType", "zone-type", "availability-zone" },
        { "optInStatus", "opt-in-status", "opt-in-not-required" },
        { NULL, NULL, NULL },
    };

    ec2_item(c, q, a, NULL, zone, NULL);
}

void ec2_describe_zones(struct call *c)
{
    static const char *const filters[] = { "zone-name",  "zone-id",        "state",
                                           "zone-state", "region-name",    "group-name",
                                           "zone-type",  "opt-in-status",  "group-long-name",
                                           "message",    "parent-zone-id", "parent-zone-name",
                                           NULL };
    struct ec2_question q = { .set = "availabilityZoneInfo",
                              .id_parameter = call_query(c, "ZoneId.1", 0).p ? "ZoneId" : "ZoneName",
                              .missing = "InvalidParameterValue", .filters = filters };

    ec2_begin(c, &q);
    for (unsigned i = 0; i < c->config->subnets_n; i++)
        if (vpcs_find_zone(c->config, c->config->subnets[i].zone) == &c->config->subnets[i])
            zone_item(c, &q, c->config->subnets[i].zone);
    ec2_end(c, &q);
}

/* Brokers have loopback addresses and no interfaces of their own; nothing is routed. */
void ec2_describe_network_interfaces(struct call *c)
{
    struct ec2_question q = { .id_parameter = "NetworkInterfaceId",
                              .missing = "InvalidNetworkInterfaceID.NotFound",
                              .paged = true };

    ec2_begin(c, &q);
    buf_put_text(&c->xml, "<networkInterfaceSet/>");
    ec2_end(c, &q);
}

void ec2_describe_route_tables(struct call *c)
{
    struct ec2_question q = { .id_parameter = "RouteTableId",
                              .missing = "InvalidRouteTableID.NotFound",
                              .paged = true };

    ec2_begin(c, &q);
    buf_put_text(&c->xml, "<routeTableSet/>");
    ec2_end(c, &q);
}
