/* Creates, modifies and deletes VPCs and subnets. */
#include <strings.h>

#include "common/log.h"
#include "controlplane/aws/ec2/ec2.h"
#include "controlplane/aws/ec2/ec2_networks.h"

enum { PREFIX_MIN = 16, PREFIX_MAX = 28 };

struct unsupported {
    const char *parameter, *feature;
    const char *neutral; /* the value that does not ask for the feature, if there is one */
};

/* Parameters of all actions in this file. A request holds only those of its own action. */
static const struct unsupported unsupported[] = {
    { "AmazonProvidedIpv6CidrBlock", "IPv6 in VPCs", "false" },
    { "AssignIpv6AddressOnCreation.Value", "IPv6 in VPCs", "false" },
    { "EnableDns64.Value", "IPv6 in VPCs", "false" },
    { "EnableResourceNameDnsAAAARecordOnLaunch.Value", "IPv6 in VPCs", "false" },
    { "Ipv6CidrBlock", "IPv6 in VPCs", NULL },
    { "Ipv6CidrBlockNetworkBorderGroup", "IPv6 in VPCs", NULL },
    { "Ipv6Native", "IPv6 in VPCs", "false" },
    { "Ipv6Pool", "IPv6 in VPCs", NULL },
    { "Ipv4IpamPoolId", "IPAM", NULL },
    { "Ipv4NetmaskLength", "IPAM", NULL },
    { "Ipv6IpamPoolId", "IPAM", NULL },
    { "Ipv6NetmaskLength", "IPAM", NULL },
    { "CustomerOwnedIpv4Pool", "Outposts", NULL },
    { "DisableLniAtDeviceIndex.Value", "Outposts", "false" },
    { "EnableLniAtDeviceIndex", "Outposts", NULL },
    { "MapCustomerOwnedIpOnLaunch.Value", "Outposts", "false" },
    { "OutpostArn", "Outposts", NULL },
    { "InstanceTenancy", "dedicated tenancy", "default" },
};

static void check_supported(struct call *c)
{
    for (size_t i = 0; i < ARRAY_LEN(unsupported); i++) {
        const struct unsupported *u = &unsupported[i];
        const char *value = ec2_text(c, u->parameter);

        if (value && *value && (!u->neutral || strcasecmp(value, u->neutral) != 0))
            call_refuse(c, 400, "UnsupportedOperation", "",
                        "%s: klamm does not support %s. Remove this parameter.", u->parameter, u->feature);
    }
    if (json_object_get(c->body, "VpcEncryptionControl"))
        call_refuse(c, 400, "UnsupportedOperation", "",
                    "VpcEncryptionControl: klamm does not support VPC encryption controls. Remove this "
                    "parameter, and set the encryption of each cluster.");
}

/* Returns CidrBlock without host bits, as EC2 stores it, or NULL if the call is refused. */
static const char *read_cidr(struct call *c, const char *range_error, struct cidr *ret)
{
    const char *text = ec2_text(c, "CidrBlock");
    uint32_t a;

    if (!text || !*text) {
        ec2_refuse_missing(c, "cidrBlock");
        return NULL;
    }
    if (!cidr_parse(str_of(text), ret)) {
        ec2_refuse_value(c, "CidrBlock: '%.80s' must be an IPv4 CIDR block, such as 10.0.0.0/16.", text);
        return NULL;
    }
    if (ret->bits < PREFIX_MIN || ret->bits > PREFIX_MAX)
        call_refuse(c, 400, range_error, "", "The CIDR '%s' is invalid: its prefix must be from /%d to /%d.",
                    text, PREFIX_MIN, PREFIX_MAX);
    a = ret->network &= ret->mask;
    return call_refused(c) ? NULL
                           : arena_printf(c->arena, "%u.%u.%u.%u/%u", a >> 24, (a >> 16) & 0xff,
                                          (a >> 8) & 0xff, a & 0xff, ret->bits);
}

/* As on AWS, it accepts its own members and allows all outbound traffic. */
static json_t *make_default_group(struct call *c, const char *id, const char *vpc)
{
    return json_pack("{s:s, s:s, s:s, s:{}, s:{s:o, s:o}}", "name", "default", "description",
                     "default VPC security group", "vpc", vpc, "tags", "rules", ec2_new_id(c, "sgr-"),
                     ec2_rule_new(false, "-1", -1, -1, "group", id), ec2_new_id(c, "sgr-"),
                     ec2_rule_new(true, "-1", -1, -1, "cidrIpv4", "0.0.0.0/0"));
}

void ec2_create_vpc(struct call *c)
{
    const char *id = ec2_new_id(c, "vpc-"), *group = ec2_new_id(c, "sg-"), *cidr;
    json_auto_t *tags = ec2_specified_tags(c);
    struct cidr range;
    size_t n;

    check_supported(c);
    cidr = read_cidr(c, "InvalidVpc.Range", &range);
    (void)ec2_list_vpcs(c, &n);
    if (n > EC2_VPCS_MAX)
        call_refuse(c, 400, "VpcLimitExceeded", "", "The maximum number of VPCs has been reached: %d.",
                    EC2_VPCS_MAX);
    if (call_refused(c))
        return;
    store_begin(c->store);
    store_put_document(c->store, DOCUMENT_EC2, id,
                       json_pack("{s:s, s:s, s:s, s:O}", VPCS_TYPE, "vpc", "cidr", cidr, "defaultGroup",
                                 group, "tags", tags));
    store_put_document(c->store, DOCUMENT_EC2, group, make_default_group(c, group, id));
    call_commit(c);
    log_event(LOG_INFO, "vpc_create", "id=%s cidr=%s", id, cidr);
    ec2_put_vpc(c, id);
}

/* Returns the zone with the fewest subnets of the VPC, so that subnets without a zone suit a cluster. */
static const char *choose_zone(struct call *c, const char *vpc, const struct vpc_subnet *all, size_t n)
{
    const char *best = NULL;
    size_t fewest = SIZE_MAX;

    for (unsigned z = 0; z < c->config->subnets_n; z++) {
        const char *zone = c->config->subnets[z].zone;
        size_t count = 0;

        for (size_t i = 0; i < n; i++)
            count += strcmp(all[i].vpc_id, vpc) == 0 && strcmp(all[i].zone, zone) == 0;
        if (count < fewest) {
            best = zone;
            fewest = count;
        }
    }
    return best;
}

/* Returns the zone that the request names, or NULL. A zone's ID is its name. */
static const char *read_zone(struct call *c)
{
    const char *name = ec2_text(c, "AvailabilityZone"), *id = ec2_text(c, "AvailabilityZoneId");
    bool has_name = name && *name, has_id = id && *id;
    const char *zone = has_name ? name : has_id ? id : NULL;
    OWNED_BUF zones = { 0 };

    vpcs_list_zones(c->config, &zones);
    if (has_name && has_id)
        call_refuse(c, 400, "InvalidParameterCombination", "",
                    "Specify either AvailabilityZone or AvailabilityZoneId, not both.");
    else if (zone && !vpcs_find_zone(c->config, zone))
        ec2_refuse_value(c,
                    "Value (%.64s) for parameter %s is invalid. Subnets can be created only in these zones: "
                    "%s.",
                    zone, has_name ? "availabilityZone" : "availabilityZoneId", buf_text(&zones));
    return zone;
}

static void check_range(struct call *c, const struct vpc *vpc, const char *cidr, const struct cidr *range,
                        const struct vpc_subnet *all, size_t n)
{
    struct cidr outer;

    if (!cidr_parse(str_of(vpc->cidr), &outer) || !vpcs_range_contains(&outer, range))
        call_refuse(c, 400, "InvalidSubnet.Range", "",
                    "The CIDR '%s' is invalid: it is not within %s, the CIDR of the VPC %s.", cidr, vpc->cidr,
                    vpc->id);
    for (size_t i = 0; i < n; i++)
        if (strcmp(all[i].vpc_id, vpc->id) == 0 &&
            (vpcs_range_contains(&all[i].range, range) || vpcs_range_contains(range, &all[i].range)))
            call_refuse(c, 400, "InvalidSubnet.Conflict", "",
                        "The CIDR '%s' conflicts with another subnet: %s has %s.", cidr, all[i].id,
                        all[i].cidr);
}

void ec2_create_subnet(struct call *c)
{
    const char *id = ec2_new_id(c, "subnet-"), *cidr, *zone;
    const struct vpc_subnet *all;
    struct cidr range;
    json_auto_t *document = NULL;
    struct vpc vpc;
    size_t n;

    check_supported(c);
    if (!ec2_find_named_vpc(c, &vpc))
        return;
    cidr = read_cidr(c, "InvalidSubnet.Range", &range);
    if (!cidr)
        return;
    all = ec2_list_subnets(c, &n);
    zone = read_zone(c);
    check_range(c, &vpc, cidr, &range, all, n);
    if (n - c->config->subnets_n >= EC2_SUBNETS_MAX)
        call_refuse(c, 400, "SubnetLimitExceeded", "", "The maximum number of subnets has been reached: %d.",
                    EC2_SUBNETS_MAX);
    document = json_pack("{s:s, s:s, s:s, s:s*, s:o}", VPCS_TYPE, "subnet", "cidr", cidr, "zone",
                         zone ? zone : choose_zone(c, vpc.id, all, n), "vpc", vpc.is_default ? NULL : vpc.id,
                         "tags", ec2_specified_tags(c));
    if (call_refused(c))
        return;
    ec2_keep(c, id, json_incref(document));
    log_event(LOG_INFO, "subnet_create", "id=%s vpc=%s cidr=%s", id, vpc.id, cidr);
    ec2_put_subnet(c, id);
}

struct search {
    const struct vpc *vpc;
    const char *found;
};

static void match_other_group(struct call *c, const char *id, json_t *group, void *ctx)
{
    struct search *search = ctx;

    (void)group;
    if (strcmp(vpcs_of_group(c->store, c->config, id), search->vpc->id) == 0 &&
        strcmp(id, search->vpc->default_group) != 0)
        search->found = arena_printf(c->arena, "security group %s", id);
}

static const char *find_vpc_dependency(struct call *c, const struct vpc *vpc)
{
    struct search search = { vpc, ec2_find_user(c, vpc->id) };
    size_t n;
    const struct vpc_subnet *all = ec2_list_subnets(c, &n);

    for (size_t i = 0; !search.found && i < n; i++)
        if (strcmp(all[i].vpc_id, vpc->id) == 0)
            search.found = arena_printf(c->arena, "subnet %s", all[i].id);
    if (!search.found)
        ec2_each_group(c, match_other_group, &search);
    return search.found;
}

/* `group` is deleted too, unless it is NULL. Clients retry DependencyViolation, so it is only for what can
 * change. */
static void delete_unused(struct call *c, const char *type, const char *id, const char *group,
                          bool is_configured, const char *dependency)
{
    if (is_configured)
        call_refuse(c, 400, "OperationNotPermitted", "",
                    "The %s '%s' is defined in klammd.yaml and cannot be deleted through the API.", type, id);
    else if (dependency)
        call_refuse(c, 400, "DependencyViolation", "",
                    "The %s '%s' has dependencies and cannot be deleted. First delete the %s.", type, id,
                    dependency);
    if (call_refused(c))
        return;
    id = arena_printf(c->arena, "%s", id); /* the original is freed with the document */
    store_begin(c->store);
    if (group)
        store_put_document(c->store, DOCUMENT_EC2, group, NULL);
    store_put_document(c->store, DOCUMENT_EC2, id, NULL);
    call_commit(c);
    log_event(LOG_INFO, group ? "vpc_delete" : "subnet_delete", "id=%s", id);
    buf_put_text(&c->xml, "<return>true</return>");
}

void ec2_delete_vpc(struct call *c)
{
    struct vpc vpc;

    if (ec2_find_named_vpc(c, &vpc))
        delete_unused(c, "vpc", vpc.id, vpc.default_group, vpc.is_default, find_vpc_dependency(c, &vpc));
}

void ec2_delete_subnet(struct call *c)
{
    struct vpc_subnet subnet;

    if (ec2_find_named_subnet(c, &subnet))
        delete_unused(c, "subnet", subnet.id, NULL, subnet.is_configured, ec2_find_user(c, subnet.id));
}

/* An attribute that is stored and returned, but has no effect. */
struct attribute {
    const char *parameter, *name;
    const char *values[2];
};

/* Stores the attribute that the request sets. As on EC2, a request sets exactly one. */
static void store_attribute(struct call *c, const char *id, const struct attribute *all, size_t n)
{
    const char *name = NULL, *value = NULL;
    json_t *document;
    unsigned given = 0;

    check_supported(c);
    for (size_t i = 0; i < ARRAY_LEN(unsupported); i++)
        given += ec2_text(c, unsupported[i].parameter) != NULL;
    for (const struct attribute *a = all; a < all + n; a++) {
        const char *text = ec2_text(c, a->parameter);

        if (!text)
            continue;
        given++;
        name = a->name;
        value = a->values[strcasecmp(text, a->values[1]) == 0];
        if (strcasecmp(text, value) != 0)
            ec2_refuse_value(c, "%s: '%.32s' must be %s or %s.", a->parameter, text, a->values[0],
                             a->values[1]);
    }
    if (given != 1)
        call_refuse(c, 400, "InvalidParameterCombination", "", "Specify exactly one attribute to modify.");
    if (call_refused(c))
        return;
    if (name) {
        document = json_deep_copy(store_document(c->store, DOCUMENT_EC2, id));
        document = document ? document : json_pack("{s:{}}", "tags");
        if (!json_object_get(document, "attributes"))
            json_object_set_new(document, "attributes", json_object());
        json_object_set_new(json_object_get(document, "attributes"), name, json_string(value));
        ec2_keep(c, id, document);
    }
    buf_put_text(&c->xml, "<return>true</return>");
}

void ec2_modify_vpc_attribute(struct call *c)
{
    static const struct attribute all[] = {
        { "EnableDnsSupport.Value", "enableDnsSupport", { "true", "false" } },
        { "EnableDnsHostnames.Value", "enableDnsHostnames", { "true", "false" } },
        { "EnableNetworkAddressUsageMetrics.Value", "enableNetworkAddressUsageMetrics", { "true", "false" } },
    };
    struct vpc vpc;

    if (ec2_find_named_vpc(c, &vpc))
        store_attribute(c, vpc.id, all, ARRAY_LEN(all));
}

void ec2_modify_subnet_attribute(struct call *c)
{
    static const struct attribute all[] = {
        { "MapPublicIpOnLaunch.Value", "mapPublicIpOnLaunch", { "true", "false" } },
        { "EnableResourceNameDnsARecordOnLaunch.Value", "enableResourceNameDnsARecord", { "true", "false" } },
        { "PrivateDnsHostnameTypeOnLaunch", "hostnameType", { "ip-name", "resource-name" } },
    };
    struct vpc_subnet subnet;

    if (ec2_find_named_subnet(c, &subnet))
        store_attribute(c, subnet.id, all, ARRAY_LEN(all));
}
