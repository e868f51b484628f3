/* dry_examples - a call of every operation that may change something, for dry_test.c and its cluster. */
#ifndef KLAMM_CONTROLPLANE_REST_DRY_EXAMPLES_H
#define KLAMM_CONTROLPLANE_REST_DRY_EXAMPLES_H

#include <stddef.h>

#define ARN_PREFIX "arn:aws:kafka:us-east-1:123456789012:"
#define CLUSTER ARN_PREFIX "cluster/one/1"
#define CONFIGURATION ARN_PREFIX "configuration/k/1"
#define REPLICATOR ARN_PREFIX "replicator/r/1"

struct example {
    const char *name;
    const char *first, *second; /* parameters of the path; NULL: the cluster */
    const char *query, *body;
    const char *refused;        /* a piece of what it always says; NULL: it succeeds */
};

#define VERSION "\"currentVersion\": \"K1\""

#define PROVISIONED                                                                                \
    "\"kafkaVersion\": \"4.3.0\", \"numberOfBrokerNodes\": 3, \"brokerNodeGroupInfo\":"             \
    " {\"instanceType\": \"kafka.m7g.large\", \"clientSubnets\": [\"s-a\", \"s-b\", \"s-c\"]},"    \
    " \"encryptionInfo\": {\"encryptionInTransit\": {\"clientBroker\": \"PLAINTEXT\","             \
    " \"inCluster\": false}}, \"clientAuthentication\": {\"unauthenticated\": {\"enabled\": true}}"

#define POLICY                                                                                     \
    "{\\\"Version\\\": \\\"2012-10-17\\\", \\\"Statement\\\": [{\\\"Effect\\\": \\\"Allow\\\","    \
    " \\\"Principal\\\": \\\"*\\\", \\\"Action\\\": \\\"kafka:*\\\", \\\"Resource\\\": \\\"*\\\"}]}"

/* One for every operation of MSK's API that may change something: a new one wants its own here. */
static const struct example examples[] = {
    { "CreateCluster", "", NULL, "", "{\"clusterName\": \"two\", " PROVISIONED "}", NULL },
    { "CreateClusterV2", "", NULL, "", "{\"clusterName\": \"two\", \"provisioned\": {" PROVISIONED "}}",
      NULL },
    { "CreateClusterV2", "", NULL, "",
      "{\"clusterName\": \"three\", \"serverless\": {\"vpcConfigs\": [{\"subnetIds\":"
      " [\"s-a\", \"s-b\"]}]}}",
      NULL },
    { "CreateConfiguration", "", NULL, "", "{\"name\": \"l\", \"serverProperties\": \"\"}", NULL },
    { "UpdateConfiguration", CONFIGURATION, NULL, "", "{\"serverProperties\": \"\"}", NULL },
    { "DeleteConfiguration", CONFIGURATION, NULL, "", "", NULL },
    { "DeleteCluster", NULL, NULL, "currentVersion=K1", "", NULL },
    { "RebootBroker", NULL, NULL, "", "{\"brokerIds\": [\"2\", \"1\"]}", NULL },
    { "TagResource", NULL, NULL, "", "{\"tags\": {\"x\": \"y\"}}", NULL },
    { "UntagResource", NULL, NULL, "tagKeys=a", "", NULL },
    { "UpdateBrokerCount", NULL, NULL, "", "{" VERSION ", \"targetNumberOfBrokerNodes\": 6}", NULL },
    { "UpdateBrokerStorage", NULL, NULL, "",
      "{" VERSION ", \"targetBrokerEBSVolumeInfo\":"
      " [{\"kafkaBrokerNodeId\": \"All\", \"volumeSizeGB\": 60}]}",
      NULL },
    { "UpdateStorage", NULL, NULL, "", "{" VERSION ", \"volumeSizeGB\": 60}", NULL },
    { "UpdateBrokerType", NULL, NULL, "", "{" VERSION ", \"targetInstanceType\": \"kafka.m5.large\"}", NULL },
    { "UpdateClusterConfiguration", NULL, NULL, "",
      "{" VERSION ", \"configurationInfo\": {\"arn\": \"" CONFIGURATION "\", \"revision\": 1}}", NULL },
    { "UpdateClusterKafkaVersion", NULL, NULL, "", "{" VERSION ", \"targetKafkaVersion\": \"4.0.0\"}",
      "Unsupported KafkaVersion" },
    { "UpdateMonitoring", NULL, NULL, "",
      "{" VERSION ", \"openMonitoring\": {\"prometheus\": {\"jmxExporter\": {\"enabledInBroker\": true}}}}",
      NULL },
    { "UpdateSecurity", NULL, NULL, "",
      "{" VERSION ", \"encryptionInfo\": {\"encryptionInTransit\": {\"clientBroker\": \"TLS_PLAINTEXT\"}}}",
      NULL },
    { "BatchAssociateScramSecret", NULL, NULL, "", "{\"secretArnList\": [\"a\"]}",
      "SCRAM authentication is not enabled" },
    { "BatchDisassociateScramSecret", NULL, NULL, "", "{\"secretArnList\": [\"a\"]}", NULL },
    { "UpdateConnectivity", NULL, NULL, "",
      "{" VERSION ", \"connectivityInfo\": {\"publicAccess\": {\"type\": \"DISABLED\"}}}", NULL },
    { "CreateVpcConnection", "", NULL, "",
      "{\"targetClusterArn\": \"" CLUSTER "\", \"authentication\": \"TLS\", \"vpcId\": \"v\","
      " \"clientSubnets\": [], \"securityGroups\": []}",
      "Enable it with UpdateConnectivity" },
    { "DeleteVpcConnection", "x", NULL, "", "", "doesn't identify an existing VPC connection" },
    { "RejectClientVpcConnection", NULL, NULL, "", "{\"vpcConnectionArn\": \"x\"}", "has no VPC connection" },
    { "CreateReplicator", "", NULL, "", "{\"replicatorName\": \"r\"}", "kafkaClusters" },
    { "UpdateReplicationInfo", REPLICATOR, NULL, "",
      "{" VERSION ", \"logDelivery\": {\"replicatorLogDelivery\": {}}}", NULL },
    { "DeleteReplicator", REPLICATOR, NULL, "", "", NULL },
    { "KlammResolveReplicatorProblems", REPLICATOR, NULL, "", "{\"topic\": \"t\"}", "has not reported" },
    { "KlammStartReplicatorCutover", REPLICATOR, NULL, "", "", NULL },
    { "KlammEndReplicatorCutover", REPLICATOR, NULL, "", "", NULL },
    { "KlammUnblockReplicatorTopics", REPLICATOR, NULL, "", "{\"topics\": [\"t\"]}", "No blocked topic" },
    { "KlammFinishReplicatorTopics", REPLICATOR, NULL, "", "", "has not reported" },
    { "UpdateRebalancing", NULL, NULL, "", "{" VERSION ", \"rebalancing\": {\"status\": \"PAUSED\"}}",
      "Express" },
    { "PutClusterPolicy", NULL, NULL, "", "{\"policy\": \"" POLICY "\"}", NULL },
    { "DeleteClusterPolicy", NULL, NULL, "", "", NULL },
    { "CreateTopic", NULL, NULL, "",
      "{\"topicName\": \"t\", \"partitionCount\": 1, \"replicationFactor\": 3}", NULL },
    { "UpdateTopic", NULL, "t", "", "{\"partitionCount\": 2}", NULL },
    { "DeleteTopic", NULL, "t", "", "", NULL },
    { "KlammSetReplicas", NULL, "t", "", "{\"replicationFactor\": 2}", NULL },
    { "KlammSearchRecords", NULL, "t", "", "{}", NULL },
    { "KlammProduceRecord", NULL, "t", "", "{\"value\": \"v\"}", NULL },
    { "KlammCreateAcls", NULL, NULL, "",
      "{\"acls\": [{\"resourceType\": \"TOPIC\", \"resourceName\": \"t\", \"principal\": \"User:a\","
      " \"operation\": \"READ\"}]}",
      NULL },
    { "KlammDeleteAcls", NULL, NULL, "principal=User%3Aa", "", NULL },
    { "KlammSetQuotas", NULL, NULL, "",
      "{\"entity\": {\"user\": \"a\"}, \"quotas\": {\"producer_byte_rate\": 1}}", NULL },
    { "KlammRemoveQuotas", NULL, NULL, "user=a", "", NULL },
    { "KlammResetGroup", NULL, "g", "", "{\"position\": \"earliest\"}", NULL },
    { "KlammDeleteGroup", NULL, "g", "", "", NULL },
    { "KlammPutUser", NULL, "a", "", "{\"password\": \"b\"}", "SCRAM authentication is not enabled" },
    { "KlammDeleteUser", NULL, "a", "", "", "no broker is running" },
    { "KlammImportAuthority", "", NULL, "", "{\"certificate\": \"none\"}", "PEM" },
    { "KlammCreateConsoleLink", "", NULL, "", "", "cannot load the encryption key" },
    { "KlammRemoveNode", "na", NULL, "dataIsLost=true", "", NULL },
    { "KlammCordonNode", "na", NULL, "", "", NULL },
    { "KlammUncordonNode", "none", NULL, "", "", "no node is named" },
    { "KlammStartNodeMaintenance", "na2", NULL, "", "", NULL },
    { "KlammEndNodeMaintenance", "none", NULL, "", "", "no node is named" },
    { "KlammCancelNodeMaintenance", "none", NULL, "", "", "no node is named" },
    { "KlammDrainNode", "na2", NULL, "", "", NULL },
    { "KlammCancelNodeDrain", "none", NULL, "", "", "no node is named" },
    { "KlammCreateMetricsToken", "", NULL, "", "{\"name\": \"a\"}", NULL },
    { "KlammDeleteMetricsToken", "none", NULL, "", "", "No metrics token is named" },
    { "KlammRotateCa", "", NULL, "", "", NULL },
    { "KlammRetireCa", "", NULL, "", "", "No CA rotation is in progress" },
    { "KlammHandOverLeadership", "", NULL, "", "", "This klammd runs alone" },
    { "KlammCreateNodeToken", NULL, NULL, "", "", NULL },
    { "KlammCancelOperation", "x", NULL, "", "", "doesn't identify an existing cluster operation" },
    { "KlammUpdateCluster", NULL, NULL, "",
      "{" VERSION ", \"targetInstanceType\": \"kafka.m5.large\","
      " \"configurationInfo\": {\"arn\": \"" CONFIGURATION "\", \"revision\": 1}}",
      NULL },
    { "KlammRestartCluster", NULL, NULL, "", "{}", NULL },
    { "KlammEncryptCluster", NULL, NULL, "", "{}", "too old to encrypt volumes" },
    { "KlammRestoreCluster", "", NULL, "", "{\"clusterName\": \"two\"}", "restorePointId" },
    { "KlammRestoreTopic", NULL, NULL, "", "{\"sourceTopicName\": \"t\", \"topicName\": \"u\"}",
      "no object store" },
    { "KlammRebalance", NULL, NULL, "", "{\"drainBrokerIds\": [2]}", NULL },
    { "KlammAllowIngress", "sg-1", NULL, "", "{\"source\": \"10.0.0.0/8\", \"ports\": \"9094\"}", NULL },
    { "KlammRevokeIngress", "sg-1", NULL, "source=10.0.0.1&ports=all", "", "has no rule" },
    { "KlammAddSecurityGroupMember", "sg-1", NULL, "", "{\"address\": \"10.0.0.1\"}", NULL },
    { "KlammRemoveSecurityGroupMember", "sg-1", NULL, "address=10.0.0.1", "", "is not a member" },
    { "KlammVerifyCluster", NULL, NULL, "", "", NULL },
    { "KlammCancelRebalance", NULL, NULL, "", "", NULL },
};

#endif
