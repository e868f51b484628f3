/* klamm replicator list and describe */
#include "api/cli/log_delivery.h"
#include "api/cli/print.h"
#include "api/cli/replicator/commands.h"
#include "api/cli/replicator/lookup.h"

static void add_side_name(json_t *row, const char *member, enum replicator_side side)
{
    OWNED_MEM char *name = lookup_side_name(lookup_side(row, side));

    json_object_set_new(row, member, json_string(name));
}

static void add_side_names(json_t *row)
{
    add_side_name(row, "source", REPLICATOR_SOURCE);
    add_side_name(row, "target", REPLICATOR_TARGET);
}

int cli_replicator_list(struct cli *c)
{
    static const struct table_column columns[] = {
        { "NAME", "replicatorName" }, { "STATE", "replicatorState" }, { "SOURCE", "source" },
        { "TARGET", "target" },       { "CREATED", "creationTime" },  { NULL, NULL },
    };
    const char *prefix = args_get(c->args, "prefix");
    OWNED_MEM char *target = rest_query(REPLICATORS_PATH, "replicatorNameFilter", prefix);

    return cli_list_with(c, target, "replicators", columns, add_side_names);
}

static bool has_encryption_type(const json_t *side, const char *type)
{
    return strcmp(cli_text(side, "encryptionInTransit.encryptionType"), type) == 0;
}

static json_t *summarize_login(const json_t *side)
{
    const json_t *methods = json_object_get(side, "clientAuthentication");

    if (json_object_get(methods, "saslScram"))
        return json_sprintf("SCRAM %s, %s", cli_text(methods, "saslScram.mechanism"),
                            cli_text(methods, "saslScram.secretArn"));
    if (json_object_get(methods, "saslPlain"))
        return json_sprintf("PLAIN, %s", cli_text(methods, "saslPlain.secretArn"));
    if (json_object_get(methods, "saslOAuthBearer"))
        return json_sprintf("OAuth %s, %s",
                            cli_text(methods, "saslOAuthBearer.tokenEndpointAuthenticationMethod"),
                            cli_text(methods, "saslOAuthBearer.clientCredentials.tokenRequestSecretArn"));
    if (json_object_get(methods, "mTLS"))
        return json_sprintf("mutual TLS, %s", cli_text(methods, "mTLS.secretArn"));
    if (json_object_get(methods, "iam"))
        return json_sprintf("IAM in %s, %s", cli_text(methods, "iam.region"),
                            cli_text(methods, "iam.secretArn"));
    if (json_object_get(side, "amazonMskCluster"))
        return json_string("the role if the cluster has IAM authentication, otherwise none");
    return json_string(has_encryption_type(side, "TLS") ? "none, with TLS" : "none, in plain text");
}

static json_t *summarize_side(const json_t *side)
{
    OWNED_MEM char *name = lookup_side_name(side);
    json_t *summary = json_deep_copy(side);

    json_object_set_new(summary, "name", json_string(name));
    json_object_set_new(summary, "login", summarize_login(side));
    if (json_object_get(side, "clientAuthentication") && has_encryption_type(side, "PLAINTEXT"))
        json_object_set_new(summary, "login", json_sprintf("%s, in plain text", cli_text(summary, "login")));
    return summary;
}

/* Replaces each array in `section` with its items, separated by spaces, and each boolean with on or off. */
static json_t *summarize_settings(const json_t *section)
{
    json_t *summary = json_deep_copy(section), *value, *item;
    const char *key;
    size_t i;

    json_object_foreach (summary, key, value) {
        OWNED_BUF text = { 0 };

        json_array_foreach (value, i, item)
            buf_printf(&text, "%s%s", i ? " " : "", json_string_value(item));
        if (json_is_boolean(value))
            buf_put_text(&text, json_is_true(value) ? "on" : "off");
        if (text.n)
            json_object_set_new(summary, key, json_string(buf_text(&text)));
    }
    return summary;
}

static const struct table_column description_fields[] = {
    { "name", "replicatorName" },
    { "arn", "replicatorArn" },
    { "description", "replicatorDescription" },
    { "state", "replicatorState" },
    { "state code", "stateInfo.code" },
    { "state message", "stateInfo.message" },
    { "version", "currentVersion" },
    { "created", "creationTime" },
    { "role", "serviceExecutionRoleArn" },
    { "source", "source.name" },
    { "source ID", "source.apacheKafkaCluster.apacheKafkaClusterId" },
    { "source alias", "source.kafkaClusterAlias" },
    { "source login", "source.login" },
    { "source token URL", "source.clientAuthentication.saslOAuthBearer.tokenEndpointUrl" },
    { "source token CA", "source.clientAuthentication.saslOAuthBearer.tokenEndpointTlsCertificateArn" },
    { "source scope", "source.clientAuthentication.saslOAuthBearer.scope" },
    { "source CA", "source.encryptionInTransit.rootCaCertificate" },
    { "target", "target.name" },
    { "target ID", "target.apacheKafkaCluster.apacheKafkaClusterId" },
    { "target alias", "target.kafkaClusterAlias" },
    { "target login", "target.login" },
    { "target token URL", "target.clientAuthentication.saslOAuthBearer.tokenEndpointUrl" },
    { "target token CA", "target.clientAuthentication.saslOAuthBearer.tokenEndpointTlsCertificateArn" },
    { "target scope", "target.clientAuthentication.saslOAuthBearer.scope" },
    { "target CA", "target.encryptionInTransit.rootCaCertificate" },
    { "topics", "topics.topicsToReplicate" },
    { "excluded topics", "topics.topicsToExclude" },
    { "new topics", "topics.detectAndCopyNewTopics" },
    { "topic names", "topics.topicNameConfiguration.type" },
    { "start", "topics.startingPosition.type" },
    { "compression", "compression" },
    { "way back", "wayBack" },
    { "copy configs", "topics.copyTopicConfigurations" },
    { "copy ACLs", "topics.copyAccessControlListsForTopics" },
    { "groups", "groups.consumerGroupsToReplicate" },
    { "excluded groups", "groups.consumerGroupsToExclude" },
    { "new groups", "groups.detectAndCopyNewConsumerGroups" },
    { "sync offsets", "groups.synchroniseConsumerGroupOffsets" },
    { "offset sync", "groups.consumerGroupOffsetSyncMode" },
    { "logs", "logs" },
    { NULL, NULL },
};

int cli_replicator_describe(struct cli *c)
{
    json_auto_t *d = NULL;
    const json_t *flow;
    int code = lookup_description(c, &d);

    if (code)
        return code;
    if (c->json) {
        cli_print_json(d);
        return CLI_OK;
    }
    flow = lookup_flow(d);
    json_object_set_new(d, "source", summarize_side(lookup_side(d, REPLICATOR_SOURCE)));
    json_object_set_new(d, "target", summarize_side(lookup_side(d, REPLICATOR_TARGET)));
    json_object_set_new(d, "topics", summarize_settings(json_object_get(flow, "topicReplication")));
    json_object_set_new(d, "groups", summarize_settings(json_object_get(flow, "consumerGroupReplication")));
    json_object_set(d, "compression", json_object_get(flow, "targetCompressionType"));
    if (json_is_true(json_object_get(flow, "keepSourceCompression")))
        json_object_set_new(d, "compression", json_string("same as the source"));
    if (json_is_true(json_object_get(flow, "wayBack")))
        json_object_set_new(d, "wayBack", json_string("yes"));
    json_object_set_new(d, "logs", log_delivery_describe(cli_at(d, "logDelivery.replicatorLogDelivery")));
    lookup_make_printable(d);
    print_fields(description_fields, d);
    return CLI_OK;
}
