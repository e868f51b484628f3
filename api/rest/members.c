#include "api/rest/members.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "api/rest/member_tables.h"
#include "common/buf.h"

enum { TEXT_MAX = 2048, VOLUME_GIB_MAX = 16384 };

static const char *const distributions[] = { "DEFAULT", NULL };
static const char *const client_brokers[] = { "TLS", "TLS_PLAINTEXT", "PLAINTEXT", NULL };
static const char *const monitorings[] = { "DEFAULT", "PER_BROKER", "PER_TOPIC_PER_BROKER",
                                           "PER_TOPIC_PER_PARTITION", NULL };
static const char *const storage_modes[] = { "LOCAL", "TIERED", NULL };
static const char *const rebalancings[] = { "PAUSED", "ACTIVE", NULL };
static const char *const network_types[] = { "IPV4", "DUAL", NULL };

static const struct member switched[] = { BOOLEAN("enabled", false), END };
static const struct member throughput[] = { BOOLEAN("enabled", false),
                                            INTEGER("volumeThroughput", false, 0, 0), END };
static const struct member ebs[] = { OBJECT("provisionedThroughput", false, throughput),
                                     INTEGER("volumeSize", false, 1, VOLUME_GIB_MAX), END };
static const struct member storage[] = { OBJECT("ebsStorageInfo", false, ebs), END };
static const struct member public_access[] = { TEXT("type", false, 0, 0), END };
static const struct member sasl[] = { OBJECT("scram", false, switched),
                                      OBJECT("iam", false, switched), END };
static const struct member vpc_authentication[] = { OBJECT("sasl", false, sasl),
                                                    OBJECT("tls", false, switched), END };
static const struct member vpc_connectivity[] = {
    OBJECT("clientAuthentication", false, vpc_authentication), END
};
static const struct member connectivity[] = { OBJECT("publicAccess", false, public_access),
                                              OBJECT("vpcConnectivity", false, vpc_connectivity),
                                              ENUM("networkType", network_types), END };
static const struct member group[] = {
    ENUM("brokerAZDistribution", distributions),
    TEXTS("clientSubnets", true),
    TEXT("instanceType", true, 5, 32),
    TEXTS("securityGroups", false),
    OBJECT("storageInfo", false, storage),
    OBJECT("connectivityInfo", false, connectivity),
    TEXTS("zoneIds", false),
    END,
};

static const struct member tls[] = { TEXTS("certificateAuthorityArnList", false),
                                     BOOLEAN("enabled", false), END };
static const struct member authentication[] = { OBJECT("sasl", false, sasl),
                                                OBJECT("tls", false, tls),
                                                OBJECT("unauthenticated", false, switched), END };
static const struct member at_rest[] = { TEXT("dataVolumeKMSKeyId", true, 0, 0), END };
static const struct member in_transit[] = { ENUM("clientBroker", client_brokers),
                                            BOOLEAN("inCluster", false), END };
static const struct member encryption[] = { OBJECT("encryptionAtRest", false, at_rest),
                                            OBJECT("encryptionInTransit", false, in_transit), END };
static const struct member configuration[] = { TEXT("arn", true, 0, 0),
                                               INTEGER("revision", true, 1, 0), END };
static const struct member exporter[] = { BOOLEAN("enabledInBroker", true), END };
static const struct member prometheus[] = { OBJECT("jmxExporter", false, exporter),
                                            OBJECT("nodeExporter", false, exporter), END };
static const struct member open_monitoring[] = { OBJECT("prometheus", true, prometheus), END };
static const struct member cloud_watch[] = { BOOLEAN("enabled", true),
                                             TEXT("logGroup", false, 0, 0), END };
static const struct member firehose[] = { TEXT("deliveryStream", false, 0, 0),
                                          BOOLEAN("enabled", true), END };
static const struct member s3[] = { TEXT("bucket", false, 0, 0), BOOLEAN("enabled", true),
                                    TEXT("prefix", false, 0, 0), END };
const struct member members_logs[] = { OBJECT("cloudWatchLogs", false, cloud_watch),
                                       OBJECT("firehose", false, firehose), OBJECT("s3", false, s3), END };
static const struct member logging[] = { OBJECT("brokerLogs", true, members_logs),
                                         OBJECT("authorizerLogs", false, members_logs), END };
static const struct member rebalancing[] = { ENUM("status", rebalancings), END };

const struct member members_provisioned[] = {
    OBJECT("brokerNodeGroupInfo", true, group),
    OBJECT("rebalancing", false, rebalancing),
    OBJECT("clientAuthentication", false, authentication),
    OBJECT("configurationInfo", false, configuration),
    OBJECT("encryptionInfo", false, encryption),
    ENUM("enhancedMonitoring", monitorings),
    TEXT("kafkaVersion", true, 1, 128),
    OBJECT("loggingInfo", false, logging),
    INTEGER("numberOfBrokerNodes", true, 1, 0),
    OBJECT("openMonitoring", false, open_monitoring),
    ENUM("storageMode", storage_modes),
    END,
};

static const struct member zookeeper[] = { BOOLEAN("enabled", false), END };

const struct member members_connectivity[] = {
    OBJECT("connectivityInfo", false, connectivity),
    OBJECT("zookeeperAccess", false, zookeeper),
    END,
};

static const char *const vpc_authentications[] = { "SASL_IAM", "SASL_SCRAM", "TLS", NULL };

const struct member members_vpc_connection[] = {
    TEXT("targetClusterArn", true, 0, 0),
    { .name = "authentication",
      .kind = MEMBER_TEXT,
      .required = true,
      .values = vpc_authentications },
    TEXT("vpcId", true, 1, 128),
    TEXTS("clientSubnets", true),
    TEXTS("securityGroups", true),
    END,
};

static const struct member serverless_sasl[] = { OBJECT("iam", false, switched), END };
static const struct member serverless_authentication[] = { OBJECT("sasl", false, serverless_sasl),
                                                           END };

const struct member members_serverless[] = {
    OBJECT("clientAuthentication", false, serverless_authentication), END
};
const struct member members_vpc_config[] = { TEXTS("subnetIds", true),
                                             TEXTS("securityGroupIds", false), END };

const struct member members_volume[] = {
    TEXT("kafkaBrokerNodeId", true, 0, 0),
    OBJECT("provisionedThroughput", false, throughput),
    INTEGER("volumeSizeGB", false, 0, 0),
    END,
};

const struct member members_storage[] = {
    OBJECT("provisionedThroughput", false, throughput),
    ENUM("storageMode", storage_modes),
    INTEGER("volumeSizeGB", false, 0, 0),
    END,
};

const struct member members_monitoring[] = {
    ENUM("enhancedMonitoring", monitorings),
    OBJECT("openMonitoring", false, open_monitoring),
    OBJECT("loggingInfo", false, logging),
    END,
};

const struct member members_security[] = {
    OBJECT("clientAuthentication", false, authentication),
    OBJECT("encryptionInfo", false, encryption),
    END,
};

const struct member members_secrets[] = { TEXTS("secretArnList", true), END };

const struct member members_rebalancing[] = { OBJECT("rebalancing", true, rebalancing), END };

const struct member members_policy[] = { TEXT("policy", true, 1, POLICY_BYTES_MAX),
                                         TEXT("currentVersion", false, 0, 0), END };

void reasons_add(char text[REASONS_BYTES], const char *sentence)
{
    size_t n = strlen(text);

    if (strstr(text, sentence))
        return;
    (void)snprintf(text + n, REASONS_BYTES - n, "%s%s", n ? " " : "", sentence);
}

void refusal_add(struct refusal *all, const struct refusal *one)
{
    if (!all->parameter[0])
        memcpy(all->parameter, one->parameter, sizeof(all->parameter));
    reasons_add(all->why.text, one->why.text);
}

bool refuse(struct refusal *r, const char *parameter, const char *format, ...)
{
    va_list args;

    snprintf(r->parameter, sizeof(r->parameter), "%s", parameter);
    va_start(args, format);
    vsnprintf(r->why.text, sizeof(r->why.text), format, args);
    va_end(args);
    return false;
}

static bool check_enum(const struct member *m, const char *text, struct refusal *r)
{
    OWNED_BUF all = { 0 };

    for (const char *const *v = m->values; *v; v++) {
        if (strcmp(*v, text) == 0)
            return true;
        buf_printf(&all, "%s%s", all.n ? ", " : "", *v);
    }
    return refuse(r, m->name, "%s: '%.64s' must be one of: %s.", m->name, text, buf_text(&all));
}

static bool check_text(const struct member *m, const json_t *v, struct refusal *r)
{
    json_int_t n = (json_int_t)json_string_length(v), max = m->max ? m->max : TEXT_MAX;
    const char *text = json_string_value(v);

    if (m->values)
        return check_enum(m, text, r);
    return (n >= m->min && n <= max) ||
           refuse(r, m->name, "%s: '%.64s' must have %lld to %lld characters.", m->name, text,
                  (long long)m->min, (long long)max);
}

static bool check_integer(const struct member *m, const json_t *v, struct refusal *r)
{
    json_int_t n = json_integer_value(v);

    if (n >= m->min && (n <= m->max || !m->max))
        return true;
    if (!m->max)
        return refuse(r, m->name, "%s: %lld must be at least %lld.", m->name, (long long)n,
                      (long long)m->min);
    return refuse(r, m->name, "%s: %lld must be from %lld to %lld.", m->name, (long long)n,
                  (long long)m->min, (long long)m->max);
}

static bool check_texts(const struct member *m, const json_t *v, struct refusal *r)
{
    if ((json_int_t)json_array_size(v) > m->max)
        return refuse(r, m->name, "%s: the list has %zu items, but at most %lld are allowed.", m->name,
                      json_array_size(v), (long long)m->max);
    for (size_t i = 0; i < json_array_size(v); i++)
        if (!json_is_string(json_array_get(v, i)))
            return refuse(r, m->name, "%s: the item at index %zu must be a string.", m->name, i);
    return true;
}

static bool has_type(enum member_kind kind, const json_t *v)
{
    switch (kind) {
    case MEMBER_TEXT:
        return json_is_string(v);
    case MEMBER_INTEGER:
        return json_is_integer(v);
    case MEMBER_BOOLEAN:
        return json_is_boolean(v);
    case MEMBER_OBJECT:
        return json_is_object(v);
    case MEMBER_TEXT_LIST:
        return json_is_array(v);
    }
    return false;
}

static bool check_scalar(const struct member *m, const json_t *v, struct refusal *r)
{
    static const char *const names[] = { [MEMBER_TEXT] = "a string",
                                         [MEMBER_INTEGER] = "an integer",
                                         [MEMBER_BOOLEAN] = "true or false",
                                         [MEMBER_OBJECT] = "an object",
                                         [MEMBER_TEXT_LIST] = "a list of strings" };

    if (!has_type(m->kind, v))
        return refuse(r, m->name, "The parameter %s must be %s.", m->name, names[m->kind]);
    switch (m->kind) {
    case MEMBER_TEXT:
        return check_text(m, v, r);
    case MEMBER_INTEGER:
        return check_integer(m, v, r);
    case MEMBER_TEXT_LIST:
        return check_texts(m, v, r);
    case MEMBER_BOOLEAN:
    case MEMBER_OBJECT:
        break;
    }
    return true;
}

/* What is kept of one member that is there; NULL: nothing. */
static json_t *take_value(const struct member *m, json_t *v, struct refusal *all)
{
    struct refusal one = { 0 };

    if (!check_scalar(m, v, &one)) {
        refusal_add(all, &one);
        return NULL;
    }
    if (m->kind == MEMBER_OBJECT)
        return members_take(m->members, v, all);
    return m->kind == MEMBER_TEXT_LIST && !json_array_size(v) && !m->required ? NULL : json_deep_copy(v);
}

json_t *members_take(const struct member *table, const json_t *in, struct refusal *all)
{
    json_t *ret = json_object();

    for (const struct member *m = table; m->name; m++) {
        json_t *v = json_object_get(in, m->name);
        struct refusal one = { 0 };

        if (v && !json_is_null(v)) {
            json_t *kept = take_value(m, v, all);

            if (kept)
                json_object_set_new(ret, m->name, kept);
        } else if (m->required) {
            refuse(&one, m->name, "The request is missing a required parameter: %s.", m->name);
            refusal_add(all, &one);
        }
    }
    return ret;
}

bool members_check(const struct member *table, const json_t *in, struct refusal *r)
{
    struct refusal all = { 0 };

    json_decref(members_take(table, in, &all));
    if (all.parameter[0])
        *r = all;
    return !all.parameter[0];
}

size_t members_count_characters(const char *text)
{
    size_t n = 0;

    for (; text && *text; text++)
        n += (*text & 0xc0) != 0x80;
    return n;
}

bool members_list_has(const json_t *list, const char *text)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (str_is(str_of(json_string_value(json_array_get(list, i))), text))
            return true;
    return false;
}
