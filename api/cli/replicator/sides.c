#include "api/cli/replicator/sides.h"

#include "api/cli/replicator/secret.h"
#include "api/replicator/oauth_settings.h"
#include "common/word.h"

struct side {
    struct cli *cli;
    const char *name;
    json_t *entry;
};

static const char *get_option(const struct side *s, const char *suffix)
{
    OWNED_MEM char *option = mem_printf("%s-%s", s->name, suffix);

    return args_get(s->cli->args, option);
}

static int check_needs(const struct side *s, const char *option, const char *needed)
{
    if (!get_option(s, option) || get_option(s, needed))
        return CLI_OK;
    return cli_fail(CLI_USAGE, "--%s-%s requires --%s-%s", s->name, option, s->name, needed);
}

/* `options` ends with NULL. */
static int check_excludes(const struct side *s, const char *option, const char *const *options)
{
    for (; get_option(s, option) && *options; options++)
        if (get_option(s, *options))
            return cli_fail(CLI_USAGE, "specify only one of --%s-%s and --%s-%s", s->name, option, s->name,
                            *options);
    return CLI_OK;
}

static int check_options(const struct side *s)
{
    static const char *const logins[] = { "scram", "plain", "oauth", "mtls", "iam", NULL };
    static const char *const with_tls[] = { "tls", "ca", "mtls", "iam", NULL };
    static const char *const needs[][2] = {
        { "brokers", "id" },       { "id", "brokers" },     { "mechanism", "scram" },
        { "iam", "brokers" },      { "iam", "region" },     { "region", "iam" },
        { "ca", "brokers" },       { "tls", "brokers" },    { "plaintext", "brokers" },
        { "plain", "brokers" },    { "oauth", "brokers" },  { "oauth", "token-url" },
        { "token-url", "oauth" },  { "token-ca", "oauth" }, { "scope", "oauth" },
        { "token-auth", "oauth" },
    };
    const char *name = s->name;
    int code;

    if (!args_get(s->cli->args, name) == !get_option(s, "brokers"))
        return cli_fail(CLI_USAGE, "specify either --%s CLUSTER, or --%s-brokers LIST with --%s-id ID", name,
                        name, name);
    code = check_excludes(s, "plaintext", with_tls);
    for (size_t i = 0; logins[i] && !code; i++)
        code = check_excludes(s, logins[i], logins + i + 1);
    for (size_t i = 0; i < ARRAY_LEN(needs) && !code; i++)
        code = check_needs(s, needs[i][0], needs[i][1]);
    return code || !get_option(s, "brokers") ? code : check_needs(s, "firewall", "subnets");
}

/* `cluster` is NULL for an external side. */
static void add_network(const struct side *s, const json_t *cluster)
{
    const json_t *group = cli_at(cluster, "provisioned.brokerNodeGroupInfo");
    const json_t *serverless = json_array_get(cli_at(cluster, "serverless.vpcConfigs"), 0);
    json_t *subnets =
        group ? json_object_get(group, "clientSubnets") : json_object_get(serverless, "subnetIds");
    json_t *firewall =
        group ? json_object_get(group, "securityGroups") : json_object_get(serverless, "securityGroupIds");
    const char *subnet_list = get_option(s, "subnets"), *firewall_list = get_option(s, "firewall");

    if (!subnets && !subnet_list)
        return;
    json_object_set_new(s->entry, "vpcConfig",
                        json_pack("{s:o, s:o*}", "subnetIds",
                                  subnet_list ? cli_split_list(subnet_list) : json_incref(subnets),
                                  "securityGroupIds",
                                  firewall_list ? cli_split_list(firewall_list) : json_incref(firewall)));
}

static int add_own_cluster(const struct side *s, json_t *flow)
{
    OWNED_MEM char *member = mem_printf("%sKafkaClusterArn", s->name);
    OWNED_MEM char *arn = NULL;
    json_auto_t *cluster = NULL;
    int code = cli_cluster_arn(s->cli, args_get(s->cli->args, s->name), &arn);

    if (!code)
        code = cli_describe(s->cli, arn, &cluster);
    if (code)
        return code;
    json_object_set_new(s->entry, "amazonMskCluster", json_pack("{s:s}", "mskClusterArn", arn));
    json_object_set_new(flow, member, json_string(arn));
    add_network(s, cluster);
    return CLI_OK;
}

static int add_external_cluster(const struct side *s, json_t *flow)
{
    OWNED_MEM char *member = mem_printf("%sKafkaClusterId", s->name);
    OWNED_MEM char *ca_arn = NULL;
    const char *id = get_option(s, "id"), *ca = get_option(s, "ca");
    int code = ca ? secret_find_arn(s->cli, ca, &ca_arn) : CLI_OK;

    if (code)
        return code;
    json_object_set_new(s->entry, "apacheKafkaCluster",
                        json_pack("{s:s, s:s}", "apacheKafkaClusterId", id, "bootstrapBrokerString",
                                  get_option(s, "brokers")));
    json_object_set_new(flow, member, json_string(id));
    if (get_option(s, "plaintext"))
        json_object_set_new(s->entry, "encryptionInTransit",
                            json_pack("{s:s}", "encryptionType", "PLAINTEXT"));
    else if (ca || get_option(s, "tls") || json_object_get(s->entry, "clientAuthentication"))
        json_object_set_new(s->entry, "encryptionInTransit",
                            json_pack("{s:s, s:s*}", "encryptionType", "TLS", "rootCaCertificate", ca_arn));
    add_network(s, NULL);
    return CLI_OK;
}

/* Also accepts Kafka's names, such as SCRAM-SHA-512. */
static const char *parse_mechanism(const char *text)
{
    if (!text || word_is(str_of(text), "SHA512") || word_is(str_of(text), "SCRAM-SHA-512"))
        return "SHA512";
    return word_is(str_of(text), "SHA256") || word_is(str_of(text), "SCRAM-SHA-256") ? "SHA256" : NULL;
}

static int add_authentication(const struct side *s)
{
    const char *scram = get_option(s, "scram"), *mtls = get_option(s, "mtls"), *iam = get_option(s, "iam");
    const char *secret = scram ? scram : mtls ? mtls : iam ? iam : get_option(s, "plain");
    const char *method = scram ? "saslScram" : mtls ? "mTLS" : iam ? "iam" : "saslPlain";
    const char *mechanism = parse_mechanism(get_option(s, "mechanism"));
    OWNED_MEM char *arn = NULL;
    int code;

    if (!secret)
        return CLI_OK;
    if (!mechanism)
        return cli_fail(CLI_USAGE, "--%s-mechanism: '%s' must be SHA512 or SHA256", s->name,
                        get_option(s, "mechanism"));
    code = secret_find_arn(s->cli, secret, &arn);
    if (!code)
        json_object_set_new(s->entry, "clientAuthentication",
                            json_pack("{s:{s:s, s:s*, s:s*}}", method, "secretArn", arn, "mechanism",
                                      scram ? mechanism : NULL, "region", get_option(s, "region")));
    return code;
}

static int add_oauth(const struct side *s)
{
    const char *method = get_option(s, "token-auth"), *ca = get_option(s, "token-ca");
    bool is_basic = !method || word_is(str_of(method), "BASIC");
    OWNED_MEM char *arn = NULL;
    OWNED_MEM char *ca_arn = NULL;
    json_t *login;
    int code;

    if (!is_basic && !word_is(str_of(method), "POST"))
        return cli_fail(CLI_USAGE, "--%s-token-auth must be basic or post", s->name);
    if (!oauth_is_valid_url(get_option(s, "token-url")))
        return cli_fail(CLI_USAGE, "--%s-token-url " OAUTH_URL_RULE, s->name);
    code = secret_find_arn(s->cli, get_option(s, "oauth"), &arn);
    if (!code && ca)
        code = secret_find_arn(s->cli, ca, &ca_arn);
    if (code)
        return code;
    login = json_pack("{s:{s:s, s:{s:s}, s:s, s:s*, s:s*}}", "saslOAuthBearer", "tokenEndpointUrl",
                      get_option(s, "token-url"), "clientCredentials", "tokenRequestSecretArn", arn,
                      "tokenEndpointAuthenticationMethod", is_basic ? "BASIC" : "POST", "scope",
                      get_option(s, "scope"), "tokenEndpointTlsCertificateArn", ca_arn);
    if (json_object_set_new(s->entry, "clientAuthentication", login))
        return cli_fail(CLI_USAGE, "the OAuth options of the %s are not valid UTF-8", s->name);
    return CLI_OK;
}

int sides_add(struct cli *c, const char *side, json_t *clusters, json_t *flow)
{
    struct side s = { c, side, json_object() };
    int code = check_options(&s);

    json_array_append_new(clusters, s.entry);
    if (!code)
        code = get_option(&s, "oauth") ? add_oauth(&s) : add_authentication(&s);
    if (code)
        return code;
    return args_get(c->args, side) ? add_own_cluster(&s, flow) : add_external_cluster(&s, flow);
}
