/* The VPC of klammd.yaml as EC2 tells of it: subnets, zones, attributes. These calls only read. */
#include "controlplane/aws/ec2/ec2.h"

enum { RESERVED_ADDRESSES = 5 }; /* of every subnet, as at AWS */

static unsigned addresses_used(struct call *c, const struct subnet *s)
{
    unsigned n = 0;

    list_each (at, store_clusters(c->store)) {
        struct cluster *cluster = list_item(at, struct cluster, node);

        list_each (node, &cluster->processes)
            n += strcmp(list_item(node, struct process, node)->subnet_id, s->id) == 0;
    }
    return n;
}

/* Whether a subnet before the i-th is in its zone. */
static bool zone_told(const struct config *config, unsigned i)
{
    for (unsigned j = 0; j < i; j++)
        if (strcmp(config->subnets[j].zone, config->subnets[i].zone) == 0)
            return true;
    return false;
}

/* A zone has one name in klamm: it is its id too. Its first subnet is its default, as each zone has one in
 * AWS's default VPC. */
static void subnet_item(struct call *c, struct ec2_question *q, unsigned at)
{
    const struct subnet *s = &c->config->subnets[at];
    unsigned taken = addresses_used(c, s) + RESERVED_ADDRESSES, all = ~s->mask + 1;
    const struct ec2_attribute a[] = {
        { "subnetId", "subnet-id", s->id },
        { "subnetArn", "subnet-arn",
          arena_printf(c->arena, "arn:aws:ec2:%s:%s:subnet/%s", c->config->region,
                       c->config->account_id, s->id) },
        { "state", "state", "available" },
        { "ownerId", "owner-id", c->config->account_id },
        { "vpcId", "vpc-id", c->config->vpc_id },
        { "cidrBlock", "cidr-block", s->cidr },
        { "", "cidr", s->cidr },
        { "availableIpAddressCount", "available-ip-address-count",
          arena_printf(c->arena, "%u", all > taken ? all - taken : 0) },
        { "availabilityZone", "availability-zone", s->zone },
        { "availabilityZoneId", "availability-zone-id", s->zone },
        { "defaultForAz", "default-for-az", zone_told(c->config, at) ? "false" : "true" },
        { "mapPublicIpOnLaunch", "map-public-ip-on-launch", "false" },
        { "mapCustomerOwnedIpOnLaunch", "map-customer-owned-ip-on-launch", "false" },
        { "assignIpv6AddressOnCreation", NULL, "false" },
        { "enableDns64", "enable-dns64", "false" },
        { "ipv6Native", "ipv6-native", "false" },
        { NULL, NULL, NULL },
    };

    ec2_item(c, q, a, ec2_tags_of(c, s->id), arena_printf(c->arena, "%04u", at), NULL);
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
    struct ec2_question q = { .id_parameter = "SubnetId",
                              .missing = "InvalidSubnetID.NotFound",
                              .filters = filters,
                              .paged = true };

    ec2_begin(c, &q);
    buf_put_text(&c->xml, "<subnetSet>");
    for (unsigned i = 0; i < c->config->subnets_n; i++)
        subnet_item(c, &q, i);
    buf_put_text(&c->xml, "</subnetSet>");
    ec2_end(c, &q);
}

static void put_cidr(struct call *c, struct buf *b)
{
    buf_put_text(b, "<cidrBlockAssociationSet><item>");
    ec2_put(b, "associationId", arena_printf(c->arena, "vpc-cidr-assoc-%s", c->config->vpc_id));
    ec2_put(b, "cidrBlock", c->config->vpc_cidr);
    buf_put_text(b, "<cidrBlockState><state>associated</state></cidrBlockState></item>"
                    "</cidrBlockAssociationSet>");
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
    struct ec2_question q = { .id_parameter = "VpcId",
                              .missing = "InvalidVpcID.NotFound",
                              .filters = filters,
                              .paged = true };
    const struct ec2_attribute a[] = {
        { "vpcId", "vpc-id", c->config->vpc_id },
        { "state", "state", "available" },
        { "ownerId", "owner-id", c->config->account_id },
        { "cidrBlock", "cidr-block", c->config->vpc_cidr },
        { "", "cidr", c->config->vpc_cidr },
        { "", "cidr-block-association.cidr-block", c->config->vpc_cidr },
        { "", "cidr-block-association.state", "associated" },
        { "dhcpOptionsId", "dhcp-options-id", "default" },
        { "instanceTenancy", NULL, "default" },
        { "isDefault", "is-default", "true" },
        { NULL, NULL, NULL },
    };
    OWNED_BUF cidr = { 0 };

    ec2_begin(c, &q);
    put_cidr(c, &cidr);
    buf_put_text(&c->xml, "<vpcSet>");
    ec2_item(c, &q, a, ec2_tags_of(c, c->config->vpc_id), "0", &cidr);
    buf_put_text(&c->xml, "</vpcSet>");
    ec2_end(c, &q);
}

/* As AWS's default VPC has them. */
void ec2_describe_vpc_attribute(struct call *c)
{
    static const struct {
        const char *name, *value;
    } attributes[] = { { "enableDnsSupport", "true" },
                       { "enableDnsHostnames", "true" },
                       { "enableNetworkAddressUsageMetrics", "false" } };
    const char *id = ec2_text(c, "VpcId"), *name = ec2_text(c, "Attribute");

    if (!id || !name)
        call_refuse(c, 400, "MissingParameter", "", "The request must contain the parameter %s",
                    id ? "attribute" : "vpcId");
    else if (strcmp(id, c->config->vpc_id) != 0)
        call_refuse(c, 400, "InvalidVpcID.NotFound", "", "The vpc ID '%.80s' does not exist", id);
    for (unsigned i = 0; !call_refused(c) && i < ARRAY_LEN(attributes); i++)
        if (strcmp(name, attributes[i].name) == 0) {
            ec2_put(&c->xml, "vpcId", id);
            buf_printf(&c->xml, "<%s><value>%s</value></%s>", name, attributes[i].value, name);
            return;
        }
    call_refuse(c, 400, "InvalidParameterValue", "",
                "Value (%.80s) for parameter attribute is invalid.", name ? name : "");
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
    struct ec2_question q = { .id_parameter =
                                  call_query(c, "ZoneId.1", 0).p ? "ZoneId" : "ZoneName",
                              .missing = "InvalidParameterValue",
                              .filters = filters };

    ec2_begin(c, &q);
    buf_put_text(&c->xml, "<availabilityZoneInfo>");
    for (unsigned i = 0; i < c->config->subnets_n; i++)
        if (!zone_told(c->config, i))
            zone_item(c, &q, c->config->subnets[i].zone);
    buf_put_text(&c->xml, "</availabilityZoneInfo>");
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
