#include "controlplane/spec/validate_replicator_side.h"

#include <stdint.h>
#include <string.h>

#include "api/replicator/bootstrap.h"
#include "api/replicator/oauth_settings.h"
#include "api/rest/member_tables.h"
#include "common/json.h"
#include "common/mem.h"
#include "common/text.h"

#define SECRET_ARN_PREFIX "arn:aws:secretsmanager:"
/* The length of a secret's ARN is not checked by the tables, whose refusals quote the value. */
#define SECRET(name, required) TEXT(name, required, 0, INT32_MAX)

enum { KAFKA_ID_BYTES_MAX = 255, SECRET_ARN_BYTES_MAX = 2048, PEM_BYTES_MAX = 65536 };
enum { BOOTSTRAP_BYTES_MAX = 16384, REGION_BYTES_MAX = 64, SCOPE_BYTES_MAX = 2048 };

static const char *const mechanisms[] = { "SHA256", "SHA512", NULL };
static const char *const encryption_types[] = { "TLS", "PLAINTEXT", NULL };
static const char *const endpoint_methods[] = { "POST", "BASIC", "NONE", NULL };

static const struct member managed[] = { TEXT("mskClusterArn", true, 1, 0), END };
static const struct member external[] = { TEXT("apacheKafkaClusterId", true, 1, KAFKA_ID_BYTES_MAX),
                                          TEXT("bootstrapBrokerString", true, 1, BOOTSTRAP_BYTES_MAX), END };
static const struct member only_secret[] = { SECRET("secretArn", true), END };
static const struct member scram[] = {
    { .name = "mechanism", .kind = MEMBER_TEXT, .required = true, .values = mechanisms },
    SECRET("secretArn", true),
    END,
};
static const struct member iam[] = { SECRET("secretArn", true), TEXT("region", true, 1, REGION_BYTES_MAX),
                                     END };
static const struct member client_credentials[] = { SECRET("tokenRequestSecretArn", true), END };
static const struct member oauth[] = {
    SECRET("tokenEndpointUrl", true),
    OBJECT("clientCredentials", false, client_credentials),
    { .name = "tokenEndpointAuthenticationMethod", .kind = MEMBER_TEXT, .required = true,
      .values = endpoint_methods },
    TEXT("scope", false, 0, SCOPE_BYTES_MAX),
    SECRET("tokenEndpointTlsCertificateArn", false),
    END,
};
static const struct member authentication[] = {
    OBJECT("mTLS", false, only_secret),
    OBJECT("saslScram", false, scram),
    OBJECT("saslPlain", false, only_secret),
    OBJECT("saslOAuthBearer", false, oauth),
    OBJECT("iam", false, iam),
    END,
};
static const struct member encryption[] = {
    { .name = "encryptionType", .kind = MEMBER_TEXT, .required = true, .values = encryption_types },
    SECRET("rootCaCertificate", false),
    END,
};
static const struct member side_members[] = {
    OBJECT("amazonMskCluster", false, managed),
    OBJECT("apacheKafkaCluster", false, external),
    OBJECT("clientAuthentication", false, authentication),
    OBJECT("encryptionInTransit", false, encryption),
    OBJECT("vpcConfig", false, members_vpc_config),
    END,
};

static const char *get_text(const json_t *o, const char *parent, const char *name)
{
    return json_string_value(json_object_get(json_object_get(o, parent), name));
}

const char *replicator_side_get_arn(const json_t *side)
{
    return get_text(side, "amazonMskCluster", "mskClusterArn");
}

const char *replicator_side_get_kafka_id(const json_t *side)
{
    return get_text(side, "apacheKafkaCluster", "apacheKafkaClusterId");
}

static bool check_identity(const json_t *side, struct refusal *r)
{
    const char *id = replicator_side_get_kafka_id(side);

    if (!id == !replicator_side_get_arn(side))
        return refuse(r, "kafkaClusters", "Specify exactly one of amazonMskCluster and apacheKafkaCluster.");
    for (; id && *id; id++)
        if ((unsigned char)*id <= ' ' || (unsigned char)*id > '~')
            return refuse(r, "apacheKafkaClusterId",
                          "apacheKafkaClusterId must be the id that `kafka-cluster.sh cluster-id` prints, "
                          "without spaces, line breaks or characters outside ASCII.");
    return true;
}

static bool check_bootstrap(const json_t *side, struct refusal *r)
{
    const char *brokers = get_text(side, "apacheKafkaCluster", "bootstrapBrokerString");
    struct why reason;

    return !brokers || !replicator_bootstrap_check(brokers, &reason) ||
           refuse(r, "bootstrapBrokerString", "bootstrapBrokerString: %s.", reason.text);
}

static bool check_authentication(const json_t *side, struct refusal *r)
{
    static const char *const external_only[] = { "iam", "saslPlain", "saslOAuthBearer" };
    const json_t *methods = json_object_get(side, "clientAuthentication");
    const char *region = get_text(methods, "iam", "region");

    if (methods && json_object_size(methods) != 1)
        return refuse(r, "clientAuthentication",
                      "clientAuthentication must have exactly one of saslScram, saslPlain, saslOAuthBearer, "
                      "mTLS and iam.");
    for (size_t i = 0; i < ARRAY_LEN(external_only); i++)
        if (json_object_get(methods, external_only[i]) && replicator_side_get_arn(side))
            return refuse(r, "clientAuthentication",
                          "clientAuthentication.%s is only supported for apacheKafkaCluster. Omit it to "
                          "connect to an amazonMskCluster as the service execution role.",
                          external_only[i]);
    if (region && region[strspn(region, "abcdefghijklmnopqrstuvwxyz0123456789-")])
        return refuse(r, "region", "region must contain only lowercase letters, digits and hyphens.");
    return true;
}

static bool is_secret_arn(const char *text)
{
    return strncmp(text, SECRET_ARN_PREFIX, strlen(SECRET_ARN_PREFIX)) == 0 &&
           strlen(text) <= SECRET_ARN_BYTES_MAX;
}

static bool check_credentials(const json_t *side, struct refusal *r)
{
    const json_t *methods = json_object_get(side, "clientAuthentication");

    for (const struct member *m = authentication; m->name; m++) {
        const char *arn = get_text(methods, m->name, "secretArn");

        if (arn && !is_secret_arn(arn))
            return refuse(r, "secretArn", "%s.secretArn must be the ARN of a secret in Secrets Manager.",
                          m->name);
    }
    return true;
}

static const json_t *get_oauth(const json_t *side)
{
    return json_object_get(json_object_get(side, "clientAuthentication"), "saslOAuthBearer");
}

static bool check_grant(const json_t *in, struct refusal *r)
{
    static const char *const unsupported[] = { "iamJwtBearer", "clientCredentialsAssertion" };

    for (size_t i = 0; i < ARRAY_LEN(unsupported); i++) {
        const json_t *grant = json_object_get(get_oauth(in), unsupported[i]);

        if (grant && !json_is_null(grant))
            return refuse(r, unsupported[i],
                          "saslOAuthBearer.%s is not supported by klamm. Use clientCredentials.",
                          unsupported[i]);
    }
    return true;
}

static bool check_oauth(const json_t *side, struct refusal *r)
{
    const json_t *o = get_oauth(side);
    const char *url = json_get_text_or_empty(o, "tokenEndpointUrl");
    const char *client = get_text(o, "clientCredentials", "tokenRequestSecretArn");
    const char *ca = json_get_text(o, "tokenEndpointTlsCertificateArn");

    if (!o)
        return true;
    if (!oauth_is_valid_url(url))
        return refuse(r, "tokenEndpointUrl", "tokenEndpointUrl " OAUTH_URL_RULE ".");
    if (!client || !is_secret_arn(client))
        return refuse(r, "tokenRequestSecretArn",
                      "saslOAuthBearer.clientCredentials.tokenRequestSecretArn must be the ARN of a secret "
                      "in Secrets Manager.");
    if (json_has_text(o, "tokenEndpointAuthenticationMethod", "NONE"))
        return refuse(r, "tokenEndpointAuthenticationMethod",
                      "tokenEndpointAuthenticationMethod must be POST or BASIC with clientCredentials.");
    if (ca && !is_secret_arn(ca))
        return refuse(r, "tokenEndpointTlsCertificateArn",
                      "tokenEndpointTlsCertificateArn must be the ARN of a secret in Secrets Manager.");
    return !ca || text_has_prefix(url, "https://") ||
           refuse(r, "tokenEndpointTlsCertificateArn",
                  "tokenEndpointTlsCertificateArn requires a tokenEndpointUrl with https://.");
}

static bool check_plaintext(const json_t *side, struct refusal *r)
{
    const json_t *transit = json_object_get(side, "encryptionInTransit");
    const json_t *methods = json_object_get(side, "clientAuthentication");
    const struct {
        const json_t *parent;
        const char *name;
    } conflicts[] = {
        { side, "amazonMskCluster" }, { transit, "rootCaCertificate" }, { methods, "mTLS" },
        { methods, "iam" },
    };

    for (size_t i = 0; json_has_text(transit, "encryptionType", "PLAINTEXT") && i < ARRAY_LEN(conflicts); i++)
        if (json_object_get(conflicts[i].parent, conflicts[i].name))
            return refuse(r, "encryptionType", "encryptionType PLAINTEXT cannot be combined with %s.",
                          conflicts[i].name);
    return true;
}

/* DescribeReplicator returns the value, so it must not contain a key. */
static bool check_root_ca(const json_t *side, struct refusal *r)
{
    const char *root = get_text(side, "encryptionInTransit", "rootCaCertificate");

    if (!root || is_secret_arn(root))
        return true;
    if (strstr(root, "PRIVATE KEY"))
        return refuse(r, "rootCaCertificate", "rootCaCertificate must not contain a private key.");
    return (strstr(root, "-----BEGIN ") && strlen(root) <= PEM_BYTES_MAX) ||
           refuse(r, "rootCaCertificate",
                  "rootCaCertificate must be the ARN of a secret in Secrets Manager, or at most %d bytes of "
                  "PEM certificates.",
                  PEM_BYTES_MAX);
}

static bool check_subnets(const json_t *side, struct refusal *r)
{
    const json_t *config = json_object_get(side, "vpcConfig");

    return !config || json_array_size(json_object_get(config, "subnetIds")) ||
           refuse(r, "subnetIds", "vpcConfig.subnetIds must have at least one subnet.");
}

json_t *validate_replicator_side(const json_t *in, struct refusal *reterr)
{
    static bool (*const rules[])(const json_t *side, struct refusal *r) = {
        check_identity, check_bootstrap, check_authentication, check_credentials,
        check_oauth,    check_plaintext, check_root_ca,        check_subnets,
    };
    struct refusal shape = { 0 }, one = { 0 };
    json_t *side = members_take(side_members, in, &shape);

    if (!json_is_object(in))
        refuse(&shape, "kafkaClusters", "Each cluster must be an object.");
    (void)check_grant(in, &shape);
    if (shape.parameter[0]) {
        refusal_add(reterr, &shape);
        return side;
    }
    for (size_t i = 0; i < ARRAY_LEN(rules); i++)
        if (!rules[i](side, &one))
            refusal_add(reterr, &one);
    return side;
}
