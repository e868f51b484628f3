#include "api/cli/replicator/role.h"

#include <stdlib.h>

#include "api/replicator/check.h"
#include "api/replicator/names.h"
#include "common/rng.h"

#define POLICY_NAME "replicator"

enum { NAME_PART_MAX = 44 }; /* a role's name has at most 64 characters */

static const char trust_policy[] =
    "{\"Version\":\"2012-10-17\",\"Statement\":[{\"Effect\":\"Allow\","
    "\"Principal\":{\"Service\":\"kafka.amazonaws.com\"},\"Action\":\"sts:AssumeRole\"}]}";

/* As in docs/reference/replicator.md. */
static const struct {
    const char *type, *suffix;
    const char *actions[REPLICATOR_SIDES];
} grants[] = {
    { "cluster", "", { "Connect,DescribeCluster", "Connect,DescribeCluster,AlterCluster" } },
    { "topic",
      "/*",
      { "DescribeTopic,ReadData,DescribeTopicDynamicConfiguration",
        "DescribeTopic,ReadData,WriteData,CreateTopic,AlterTopic,DescribeTopicDynamicConfiguration,"
        "AlterTopicDynamicConfiguration" } },
    { "group", "/*", { "DescribeGroup", "DescribeGroup,AlterGroup" } },
    { "transactional-id",
      "/" REPLICATOR_TRANSACTIONAL_ID_PREFIX "*",
      { NULL, "DescribeTransactionalId,AlterTransactionalId" } },
};

static json_t *allow_actions(json_t *statements, const char *service, const char *actions, json_t *resource)
{
    json_t *names = cli_split_list(actions), *name, *statement;
    size_t i;

    json_array_foreach (names, i, name)
        json_array_set_new(names, i, json_sprintf("%s:%s", service, json_string_value(name)));
    statement = json_pack("{s:s, s:o, s:o}", "Effect", "Allow", "Action", names, "Resource", resource);
    json_array_append_new(statements, statement);
    return statement;
}

static void allow_cluster(json_t *statements, const char *arn, enum replicator_side side)
{
    const char *type = strstr(arn, ":cluster/");

    for (size_t i = 0; type && i < ARRAY_LEN(grants); i++)
        if (grants[i].actions[side])
            allow_actions(statements, "kafka-cluster", grants[i].actions[side],
                          json_sprintf("%.*s:%s%s%s", (int)(type - arn), arn, grants[i].type,
                                       type + strlen(":cluster"), grants[i].suffix));
}

static void allow_secret(json_t *statements, const char *arn)
{
    json_t *decrypt;

    if (!*arn)
        return;
    allow_actions(statements, "secretsmanager", "GetSecretValue", json_string(arn));
    decrypt = allow_actions(statements, "kms", "Decrypt", json_string("*"));
    json_object_set_new(decrypt, "Condition",
                        json_pack("{s:{s:s}}", "StringEquals", "kms:EncryptionContext:SecretARN", arn));
}

static json_t *build_policy(const json_t *request)
{
    static const char *const secrets[] = {
        "clientAuthentication.saslScram.secretArn",
        "clientAuthentication.saslPlain.secretArn",
        "clientAuthentication.saslOAuthBearer.clientCredentials.tokenRequestSecretArn",
        "clientAuthentication.saslOAuthBearer.tokenEndpointTlsCertificateArn",
        "clientAuthentication.mTLS.secretArn",
        "clientAuthentication.iam.secretArn",
        "encryptionInTransit.rootCaCertificate",
    };
    const json_t *flow = json_array_get(json_object_get(request, "replicationInfoList"), 0), *side;
    json_t *statements = json_array();
    size_t i;

    json_array_foreach (json_object_get(request, "kafkaClusters"), i, side) {
        const char *arn = cli_text(side, "amazonMskCluster.mskClusterArn");
        bool is_source = strcmp(arn, cli_text(flow, "sourceKafkaClusterArn")) == 0;

        if (!json_object_get(side, "clientAuthentication"))
            allow_cluster(statements, arn, is_source ? REPLICATOR_SOURCE : REPLICATOR_TARGET);
        for (size_t k = 0; k < ARRAY_LEN(secrets); k++)
            allow_secret(statements, cli_text(side, secrets[k]));
    }
    return json_pack("{s:s, s:o}", "Version", "2012-10-17", "Statement", statements);
}

/* `parameters` is moved. */
static err_t call_iam(struct cli *c, const char *action, json_t *parameters, json_t **ret,
                      struct rest_refusal *reterr)
{
    err_t e = rest_client_iam(c->client, action, parameters, ret, reterr);

    json_decref(parameters);
    return e;
}

int role_find_arn(struct cli *c, const char *name_or_arn, char **ret)
{
    json_auto_t *answer = NULL;
    struct rest_refusal refusal;
    err_t e;

    if (strncmp(name_or_arn, "arn:", 4) == 0) {
        *ret = mem_strdup(name_or_arn);
        return CLI_OK;
    }
    e = call_iam(c, "GetRole", json_pack("{s:s}", "RoleName", name_or_arn), &answer, &refusal);
    if (e)
        return cli_fail(cli_exit_of(e), "--role: %s", refusal.why.text);
    *ret = mem_strdup(cli_text(answer, "Arn"));
    return CLI_OK;
}

/* klammd judges the replicator's name later, so characters that a role's name cannot have are left out. */
static char *new_role_name(const char *replicator)
{
    size_t n = strspn(replicator, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-");
    uint32_t suffix;

    rng_system(&suffix, sizeof(suffix));
    return mem_printf("replicator-%.*s-%08x", n < NAME_PART_MAX ? (int)n : NAME_PART_MAX, replicator, suffix);
}

static err_t put_policy(struct cli *c, const char *role, const json_t *policy, struct rest_refusal *reterr)
{
    char *text = json_dumps(policy, JSON_COMPACT);
    json_t *parameters =
        json_pack("{s:s, s:s, s:s}", "RoleName", role, "PolicyName", POLICY_NAME, "PolicyDocument", text);

    free(text);
    return call_iam(c, "PutRolePolicy", parameters, NULL, reterr);
}

/* IAM has no dry runs, so this plan does not come from klammd. */
static int print_plan(struct cli *c, json_t *policy)
{
    cli_fail(CLI_OK, "this plan covers only the new role; add --role to see the replicator's plan");
    return cli_planned(c, json_pack("{s:b, s:s, s:[], s:O}", "dryRun", true, "operation", "CreateRole",
                                    "steps", "policy", policy));
}

int role_create(struct cli *c, const json_t *request, char **ret)
{
    OWNED_MEM char *name = new_role_name(cli_text(request, "replicatorName"));
    json_auto_t *policy = build_policy(request);
    json_auto_t *role = NULL;
    struct rest_refusal refusal;
    err_t e;

    if (c->dry)
        return print_plan(c, policy);
    e = call_iam(c, "CreateRole",
                 json_pack("{s:s, s:s, s:s}", "RoleName", name, "Path", REPLICATOR_ROLE_PATH,
                           "AssumeRolePolicyDocument", trust_policy),
                 &role, &refusal);
    if (!e && json_array_size(json_object_get(policy, "Statement")))
        e = put_policy(c, name, policy, &refusal);
    if (e && role)
        role_delete(c, cli_text(role, "Arn"));
    if (e)
        return cli_fail(cli_exit_of(e), "cannot create a role for the replicator: %s%s", refusal.why.text,
                        e == ERR_FORBIDDEN ? "; name an existing role with --role" : "");
    *ret = mem_strdup(cli_text(role, "Arn"));
    return CLI_OK;
}

bool role_is_generated(const char *arn)
{
    return strstr(arn, ":role" REPLICATOR_ROLE_PATH);
}

void role_delete(struct cli *c, const char *arn)
{
    const char *slash = strrchr(arn, '/'), *name = slash ? slash + 1 : arn;
    struct rest_refusal refusal;
    err_t e = call_iam(c, "DeleteRolePolicy",
                       json_pack("{s:s, s:s}", "RoleName", name, "PolicyName", POLICY_NAME), NULL, &refusal);

    if (!e || e == ERR_NOT_FOUND)
        e = call_iam(c, "DeleteRole", json_pack("{s:s}", "RoleName", name), NULL, &refusal);
    if (e && e != ERR_NOT_FOUND)
        cli_fail(CLI_OK, "warning: the role %s was not deleted: %s", name, refusal.why.text);
}
