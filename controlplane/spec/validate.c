#include "controlplane/spec/validate.h"

#include <stdint.h>
#include <string.h>

#include "api/rest/kafka_version.h"
#include "api/rest/members.h"
#include "api/rest/security.h"
#include "common/buf.h"
#include "controlplane/spec/instances.h"
#include "controlplane/spec/storage_mode.h"
#include "controlplane/spec/validate_logs.h"
#include "controlplane/spec/validate_throughput.h"

enum {
    NAME_MAX_CHARACTERS = 64,
    TAGS_MAX = 50,
    TAG_KEY_MAX = 128,
    TAG_VALUE_MAX = 256,
    BROKERS_MAX = 60,
    SUBNETS_MIN = 2,
    SUBNETS_MAX = 3,
};

/* The member at a path of names that ends in NULL; null counts as absent. members_check has seen
 * the types. */
#define AT(o, ...) at(o, (const char *const[]){ __VA_ARGS__, NULL })
static json_t *at(const json_t *o, const char *const *names)
{
    while (o && *names)
        o = json_object_get(o, *names++);
    return o && !json_is_null(o) ? (json_t *)(uintptr_t)o : NULL;
}

const char *validate_cluster_name(const json_t *in, struct refusal *r)
{
    static const char letters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-";
    const json_t *v = AT(in, "clusterName");
    const char *name = json_string_value(v);

    if (!v)
        refuse(r, "clusterName", "The request is missing a required parameter: clusterName.");
    else if (!name)
        refuse(r, "clusterName", "The parameter clusterName must be a string.");
    else if (!*name || strlen(name) > NAME_MAX_CHARACTERS)
        refuse(r, "clusterName", "clusterName: '%.80s' must have 1 to %d characters.", name,
               NAME_MAX_CHARACTERS);
    else if (name[strspn(name, letters)] || *name == '-')
        refuse(r, "clusterName",
               "The parameter value contains one or more characters that are not valid. clusterName: '%s' "
               "must contain only letters, digits and hyphens, and must not begin with a hyphen.",
               name);
    else
        return name;
    return NULL;
}

bool validate_tag(const char *member, const char *key, const char *value, bool allows_reserved,
                  struct refusal *r)
{
    int shown = (int)strnlen(key, TAG_KEY_MAX);

    while (((unsigned char)key[shown] & 0xc0) == 0x80) /* the message must remain valid UTF-8 */
        shown--;
    if (!*key || members_count_characters(key) > TAG_KEY_MAX ||
        (!allows_reserved && strncmp(key, "aws:", 4) == 0))
        return refuse(r, member, "%s: key '%.*s' must have 1 to %d characters%s.", member, shown, key,
                      TAG_KEY_MAX, allows_reserved ? "" : " and must not begin with aws:");
    return (value && members_count_characters(value) <= TAG_VALUE_MAX) ||
           refuse(r, member, "%s: the value of '%.*s' must be a string of at most %d characters.", member,
                  shown, key, TAG_VALUE_MAX);
}

json_t *validate_tags(const json_t *tags, struct refusal *r)
{
    struct refusal all = { 0 }, one = { 0 };
    const char *key;
    json_t *value;

    if (!tags || json_is_null(tags))
        return json_object();
    if (!json_is_object(tags)) {
        refuse(r, "tags", "The parameter tags must be a map of strings.");
        return NULL;
    }
    if (json_object_size(tags) > TAGS_MAX) {
        refuse(r, "tags", "tags: the resource would have %zu tags, but at most %d are allowed.",
               json_object_size(tags), TAGS_MAX);
        return NULL;
    }
    json_object_foreach((json_t *)(uintptr_t)tags, key, value) {
        if (!validate_tag("tags", key, json_string_value(value), false, &one))
            refusal_add(&all, &one);
    }
    if (!all.parameter[0])
        return json_deep_copy(tags);
    *r = all;
    return NULL;
}

static bool check_version(const json_t *in, struct refusal *r)
{
    const char *version = json_string_value(AT(in, "kafkaVersion"));
    OWNED_BUF all = { 0 };

    if (!version || kafka_version_release(version))
        return true;
    for (size_t i = 0; kafka_version_name(i); i++)
        buf_printf(&all, "%s%s", all.n ? ", " : "", kafka_version_name(i));
    return refuse(r, "kafkaVersion", "Unsupported KafkaVersion [%.64s]. Valid values: [%s]", version,
                  buf_text(&all));
}

static bool check_instance_type(const json_t *group, struct refusal *r)
{
    const char *type = json_string_value(AT(group, "instanceType"));

    if (!type || instance_type_find(type))
        return true;
    return refuse(r, "instanceType", "Unsupported InstanceType [%s]. Valid values: " INSTANCE_TYPE_NAMES ".",
                  type);
}

static const char *zone_at(const json_t *subnets, const struct validate_vpc *vpc, size_t i)
{
    return vpc->zone_of_subnet(vpc->ctx, json_string_value(json_array_get(subnets, i)));
}

static bool count_good(const json_t *subnets)
{
    return json_array_size(subnets) >= SUBNETS_MIN && json_array_size(subnets) <= SUBNETS_MAX;
}

static bool check_subnets(const json_t *group, const struct validate_vpc *vpc, struct refusal *r)
{
    const json_t *subnets = AT(group, "clientSubnets");

    if (!subnets)
        return true;
    if (!count_good(subnets))
        return refuse(r, "clientSubnets",
                      "Specify either two or three client subnets: clientSubnets lists %zu.",
                      json_array_size(subnets));
    for (size_t i = 0; i < json_array_size(subnets); i++) {
        const char *id = json_string_value(json_array_get(subnets, i)), *zone = zone_at(subnets, vpc, i);

        if (!zone)
            return refuse(r, "clientSubnets", "clientSubnets: '%.64s' is not a subnet of this VPC.",
                          id);
        for (size_t j = 0; j < i; j++)
            if (strcmp(zone, zone_at(subnets, vpc, j)) == 0)
                return refuse(r, "clientSubnets",
                              "clientSubnets: '%.64s' is in zone %s, and so is another subnet in the list. "
                              "Each subnet must be in a different zone.",
                              id, zone);
    }
    return true;
}

static bool check_groups(const json_t *group, const struct validate_vpc *vpc, struct refusal *r)
{
    const json_t *groups = AT(group, "securityGroups");

    for (size_t i = 0; i < json_array_size(groups); i++) {
        const char *id = json_string_value(json_array_get(groups, i));

        if (!vpc->has_security_group(vpc->ctx, id))
            return refuse(r, "securityGroups",
                          "securityGroups: '%.64s' is not a security group of this VPC.", id);
    }
    return true;
}

static bool has_zone(const json_t *subnets, const struct validate_vpc *vpc, const char *zone)
{
    bool found = false;

    for (size_t i = 0; i < json_array_size(subnets); i++) {
        const char *its = zone_at(subnets, vpc, i);

        found |= its && strcmp(zone, its) == 0;
    }
    return found;
}

/* zoneIds follow from the subnets: who gives them must give the same. */
static bool check_zones(const json_t *group, const struct validate_vpc *vpc, struct refusal *r)
{
    const json_t *zones = AT(group, "zoneIds"), *subnets = AT(group, "clientSubnets");

    for (size_t i = 0; i < json_array_size(zones) && subnets; i++) {
        const char *zone = json_string_value(json_array_get(zones, i));

        if (!has_zone(subnets, vpc, zone))
            return refuse(r, "zoneIds",
                          "zoneIds: '%.64s' is not the zone of any subnet in clientSubnets.", zone);
    }
    return !zones || !subnets || json_array_size(zones) == json_array_size(subnets) ||
           refuse(r, "zoneIds",
                  "zoneIds: the list has %zu zones, but clientSubnets spans %zu. List all of the zones, or "
                  "omit zoneIds.", json_array_size(zones), json_array_size(subnets));
}

static bool check_brokers(const json_t *in, const json_t *group, struct refusal *r)
{
    json_int_t n = json_integer_value(AT(in, "numberOfBrokerNodes"));
    const json_t *subnets = AT(group, "clientSubnets");

    if (n > BROKERS_MAX)
        return refuse(r, "numberOfBrokerNodes", "numberOfBrokerNodes: %lld must be from 1 to %d.",
                      (long long)n, BROKERS_MAX);
    if (!count_good(subnets) || n % (json_int_t)json_array_size(subnets) == 0)
        return true;
    return refuse(r, "numberOfBrokerNodes",
                  "The number of broker nodes must be a multiple of Availability Zones in the "
                  "ClientSubnets parameter: numberOfBrokerNodes is %lld, but clientSubnets lists %zu.",
                  (long long)n, json_array_size(subnets));
}

/* The path of what is switched on below, "s3.enabled", appended; false: nothing is. */
static bool find_enabled(const json_t *o, struct buf *ret)
{
    const char *key;
    json_t *value;
    size_t n = ret->n;

    json_object_foreach((json_t *)(uintptr_t)o, key, value) {
        ret->n = n;
        buf_printf(ret, "%s%s", n ? "." : "", key);
        if ((strncmp(key, "enabled", 7) == 0 && json_is_true(value)) ||
            (json_is_object(value) && find_enabled(value, ret)))
            return true;
    }
    ret->n = n;
    return false;
}

static bool check_public_access(const json_t *group, struct refusal *r)
{
    const char *public = json_string_value(AT(group, "connectivityInfo", "publicAccess", "type"));

    return !public || strcmp(public, "DISABLED") == 0 ||
           refuse(r, "publicAccess",
                  "When creating a cluster, the only valid value for the Type parameter in PublicAccess is "
                  "DISABLED. The request set publicAccess to '%.64s'.", public);
}

static bool check_vpc_connectivity(const json_t *group, struct refusal *r)
{
    OWNED_BUF what = { 0 };

    return !find_enabled(AT(group, "connectivityInfo", "vpcConnectivity"), &what) ||
           refuse(r, "vpcConnectivity",
                  "When creating a cluster, all vpcConnectivity auth schemes must be "
                  "disabled ('enabled' : false). You can enable auth schemes after the cluster "
                  "is created");
}

static bool check_network_type(const json_t *group, struct refusal *r)
{
    const char *network = json_string_value(AT(group, "connectivityInfo", "networkType"));

    return !network || strcmp(network, "IPV4") == 0 ||
           refuse(r, "networkType", "networkType: '%s' is not supported by klamm. Use IPV4.",
                  network);
}

static bool check_logging(const json_t *in, struct refusal *r)
{
    json_auto_t *others = json_deep_copy(AT(in, "loggingInfo"));
    OWNED_BUF what = { 0 };
    bool is_unsupported;

    json_object_del(json_object_get(others, "brokerLogs"), "cloudWatchLogs");
    json_object_del(json_object_get(others, "brokerLogs"), "s3");
    is_unsupported = find_enabled(others, &what);
    if (is_unsupported)
        return refuse(r, "loggingInfo",
                      "loggingInfo: %s: this kind of log delivery is not supported by klamm. Only "
                      "brokerLogs.cloudWatchLogs and brokerLogs.s3 are.", buf_text(&what));
    return validate_log_group(AT(in, "loggingInfo", "brokerLogs"), &log_members_of_brokers, r);
}

static bool check_log_bucket(const json_t *in, struct refusal *r)
{
    return validate_log_bucket(AT(in, "loggingInfo", "brokerLogs"), &log_members_of_brokers, r);
}

/* Each rule is looked at, so that all refusals come at once. */
typedef bool (*rule_fn)(const json_t *in, struct refusal *r);

static void check_all(const rule_fn *rules, const json_t *in, struct refusal *all)
{
    for (; *rules; rules++) {
        struct refusal one = { 0 };

        if (!(*rules)(in, &one))
            refusal_add(all, &one);
    }
}

/* The three kinds of log delivery are always told of. */
static json_t *logging_of(const json_t *spec)
{
    static const char *const names[] = { "cloudWatchLogs", "firehose", "s3" };
    json_t *ret = json_deep_copy(AT(spec, "loggingInfo")), *logs;

    if (!ret)
        ret = json_pack("{s:{}}", "brokerLogs");
    logs = json_object_get(ret, "brokerLogs");
    for (unsigned i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        if (!AT(logs, names[i]))
            json_object_set_new(logs, names[i], json_pack("{s:b}", "enabled", 0));
    return ret;
}

static json_t *exporter(const json_t *in, const char *name)
{
    return json_pack("{s:b}", "enabledInBroker",
                     json_is_true(AT(in, "openMonitoring", "prometheus", name, "enabledInBroker")));
}

json_t *validate_monitoring_of(const json_t *spec)
{
    const char *level = json_string_value(AT(spec, "enhancedMonitoring"));

    return json_pack("{s:s, s:{s:{s:o, s:o}}, s:o}", "enhancedMonitoring", level ? level : "DEFAULT",
                     "openMonitoring", "prometheus", "jmxExporter", exporter(spec, "jmxExporter"),
                     "nodeExporter", exporter(spec, "nodeExporter"), "loggingInfo", logging_of(spec));
}

/* An exporter that the request does not name stays as it is; loggingInfo is replaced as a whole. */
static json_t *monitoring_over(const json_t *now, const json_t *in)
{
    json_t *ret = validate_monitoring_of(now);

    if (AT(in, "enhancedMonitoring"))
        json_object_set(ret, "enhancedMonitoring", AT(in, "enhancedMonitoring"));
    if (AT(in, "loggingInfo"))
        json_object_set_new(ret, "loggingInfo", logging_of(in));
    for (int i = 0; i < 2; i++) {
        const char *name = i ? "nodeExporter" : "jmxExporter";

        if (AT(in, "openMonitoring", "prometheus", name))
            json_object_set_new(AT(ret, "openMonitoring", "prometheus"), name, exporter(in, name));
    }
    return ret;
}

/* In MSK's words, and what was given in ours. */
static void refuse_same_monitoring(const json_t *given, struct refusal *r)
{
    OWNED_BUF names = { 0 };
    const char *name;
    json_t *value;

    json_object_foreach ((json_t *)(uintptr_t)given, name, value)
        buf_printf(&names, " %s: the cluster already has this setting.", name);
    refuse(r, "enhancedMonitoring",
           "The request does not include any updates to the monitoring setting of the cluster. "
           "Verify the request, then try again.%s", names.n ? buf_text(&names) : "");
}

json_t *validate_monitoring(const json_t *in, const json_t *now, struct refusal *r)
{
    static const char *const names[] = { "enhancedMonitoring", "openMonitoring", "loggingInfo" };
    static const rule_fn rules[] = { check_logging, check_log_bucket, NULL };
    struct refusal all = { 0 };
    json_auto_t *given = members_take(members_monitoring, in, &all), *before = NULL;
    json_t *change;

    check_all(rules, given, &all);
    before = validate_monitoring_of(now);
    change = monitoring_over(now, given);
    for (unsigned i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        if (json_equal(AT(before, names[i]), AT(change, names[i])))
            json_object_del(change, names[i]);
    if (!all.parameter[0] && !json_object_size(change))
        refuse_same_monitoring(given, &all);
    if (!all.parameter[0])
        return change;
    json_decref(change);
    *r = all;
    return NULL;
}

static bool check_at_rest_stays(const json_t *in, struct refusal *r)
{
    return !AT(in, "encryptionInfo", "encryptionAtRest") ||
           refuse(r, "encryptionAtRest",
                  "Updating encryption-at-rest settings on your cluster is not currently "
                  "supported. (encryptionAtRest: dataVolumeKMSKeyId)");
}

static bool check_in_cluster_stays(const json_t *given, const json_t *spec, struct refusal *r)
{
    const json_t *wanted = AT(given, "encryptionInfo", "encryptionInTransit", "inCluster");
    struct security now;

    security_of(spec, &now);
    return !wanted || json_is_true(wanted) == now.in_cluster ||
           refuse(r, "inCluster",
                  "Updating the inter-broker encryption setting on your cluster is not currently "
                  "supported. inCluster: the current value is %s.", now.in_cluster ? "true" : "false");
}

/* members_take drops an empty list, which here would leave the cluster's CAs trusted. */
static void keep_empty_authorities(const json_t *in, const json_t *spec, json_t *given)
{
    static const char name[] = "certificateAuthorityArnList";
    const json_t *list = AT(in, "clientAuthentication", "tls", name);

    if (json_is_array(list) && !json_array_size(list) && AT(spec, "clientAuthentication", "tls", name))
        json_object_set_new(AT(given, "clientAuthentication", "tls"), name, json_array());
}

/* A cluster without any authentication method is open unless `unauthenticated` says otherwise. */
static bool check_stays_closed(const json_t *given, const json_t *spec, const json_t *next, struct refusal *r)
{
    struct security before, after;

    security_of(spec, &before);
    security_of(next, &after);
    return before.open || !after.open || AT(given, "clientAuthentication", "unauthenticated", "enabled") ||
           refuse(r, "clientAuthentication",
                  "clientAuthentication: the request turns off the cluster's last authentication method. To "
                  "admit every client without authentication, also set unauthenticated to true.");
}

/* DescribeClusterV2 reports IAM as the only authentication method of a serverless cluster. */
static bool check_serverless_stays_iam(const json_t *spec, const json_t *next, struct refusal *r)
{
    struct security before, after;

    security_of(spec, &before);
    security_of(next, &after);
    return !AT(spec, "serverless") ||
           (after.open <= before.open && after.scram <= before.scram &&
            after.certificates <= before.certificates) ||
           refuse(r, "clientAuthentication",
                  "clientAuthentication: a serverless cluster supports only IAM authentication.");
}

json_t *validate_security(const json_t *in, const json_t *spec, struct refusal *r)
{
    static const rule_fn rules[] = { check_at_rest_stays, NULL }, of_all[] = { security_check, NULL };
    struct refusal all = { 0 }, one = { 0 };
    json_t *given = members_take(members_security, in, &all), *ret;

    check_all(rules, given, &all);
    if (!check_in_cluster_stays(given, spec, &one))
        refusal_add(&all, &one);
    keep_empty_authorities(in, spec, given);
    ret = security_update(spec, given);
    check_all(of_all, ret, &all);
    if (!check_stays_closed(given, spec, ret, &one))
        refusal_add(&all, &one);
    if (!check_serverless_stays_iam(spec, ret, &one))
        refusal_add(&all, &one);
    json_decref(given);
    if (!all.parameter[0])
        return ret;
    json_decref(ret);
    *r = all;
    return NULL;
}

static bool check_update_public_access(const json_t *in, struct refusal *r)
{
    const json_t *info = AT(in, "connectivityInfo");
    const char *public = json_string_value(AT(info, "publicAccess", "type"));

    return !public || strcmp(public, "DISABLED") == 0 || security_is_public(info) ||
           refuse(r, "publicAccess",
                  "publicAccess: '%.64s' must be DISABLED or SERVICE_PROVIDED_EIPS.", public);
}

static bool check_zookeeper(const json_t *in, struct refusal *r)
{
    return !json_is_true(AT(in, "zookeeperAccess", "enabled")) ||
           refuse(r, "zookeeperAccess",
                  "zookeeperAccess: the cluster uses KRaft controllers and has no ZooKeeper.");
}

json_t *validate_connectivity(const json_t *in, struct refusal *r)
{
    static const rule_fn rules[] = { check_update_public_access, check_network_type,
                                     check_zookeeper, NULL };
    struct refusal all = { 0 };
    json_t *given = members_take(members_connectivity, in, &all);

    check_all(rules, given, &all);
    if (!all.parameter[0] && !json_object_size(given))
        refuse(&all, "connectivityInfo",
               "The request does not include any updates to the connectivity of the cluster. Verify the"
               " request, then try again.");
    if (!all.parameter[0])
        return given;
    json_decref(given);
    *r = all;
    return NULL;
}

/* The rules that ask for the VPC. */
static void check_vpc(const json_t *in, const struct validate_vpc *vpc, struct refusal *all)
{
    static bool (*const rules[])(const json_t *group, const struct validate_vpc *vpc, struct refusal *r) = {
        check_subnets, check_groups, check_zones
    };
    const json_t *group = AT(in, "brokerNodeGroupInfo");
    struct refusal one = { 0 };

    for (unsigned i = 0; i < sizeof(rules) / sizeof(rules[0]); i++)
        if (!rules[i](group, vpc, &one))
            refusal_add(all, &one);
    if (!check_brokers(in, group, &one))
        refusal_add(all, &one);
}

/* What is told of a cluster though nobody gave it. */
static void complete(json_t *spec)
{
    json_t *group = AT(spec, "brokerNodeGroupInfo");

    storage_mode_complete(spec);
    json_object_set_new(group, "brokerAZDistribution", json_string("DEFAULT"));
    json_object_del(group, "zoneIds"); /* of the subnets */
    json_object_update_new(spec, validate_monitoring_of(spec));
}

json_t *validate_provisioned(const json_t *in, const struct validate_vpc *vpc, struct refusal *r)
{
    static const rule_fn of_group[] = { check_instance_type, check_public_access, check_vpc_connectivity,
                                        check_network_type, validate_group_throughput, NULL };
    static const rule_fn rules[] = { storage_mode_check, security_check, check_logging, check_log_bucket,
                                     NULL };
    static const rule_fn of_version[] = { check_version, NULL };
    struct refusal all = { 0 };
    json_t *spec = members_take(members_provisioned, in, &all);

    security_complete(spec);
    check_all(of_version, spec, &all);
    check_vpc(spec, vpc, &all);
    check_all(of_group, AT(spec, "brokerNodeGroupInfo"), &all);
    check_all(rules, spec, &all);
    if (!all.parameter[0]) {
        complete(spec);
        return spec;
    }
    json_decref(spec);
    *r = all;
    return NULL;
}
