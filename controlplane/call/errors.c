#include "controlplane/call/errors.h"

#include "controlplane/call/service.h"

/* Errors that some operations have and others have not: the letter that says so below, and what
 * stands for one where it is not listed. BadRequestException and InternalServerErrorException are
 * of all. */
static const struct {
    const char *type;
    char letter;
    const char *instead;
    int status;
} some[] = {
    { "NotFoundException", 'N', "BadRequestException", 400 },
    { "ConflictException", 'C', "BadRequestException", 400 },
    { "ServiceUnavailableException", 'S', "InternalServerErrorException", 500 },
    { "TopicExistsException", 'T', "BadRequestException", 400 },
    { "UnknownTopicOrPartitionException", 'K', "NotFoundException", 404 },
    { "NotControllerException", 'K', "InternalServerErrorException", 500 },
    { "ReassignmentInProgressException", 'K', "BadRequestException", 400 },
    { "GroupSubscribedToTopicException", 'K', "BadRequestException", 400 },
    { "KafkaTimeoutException", 'K', "InternalServerErrorException", 500 },
    { "ClusterConnectivityException", 'K', "InternalServerErrorException", 500 },
    { "KafkaRequestException", 'K', "BadRequestException", 400 },
};

static const struct {
    const char *operation, *errors;
} listed[] = {
    { "BatchAssociateScramSecret", "NS" },
    { "BatchDisassociateScramSecret", "NS" },
    { "CreateAssessment", "NCS" },
    { "CreateChannel", "NCS" },
    { "CreateCluster", "CS" },
    { "CreateClusterV2", "CS" },
    { "CreateConfiguration", "CS" },
    { "CreateReplicator", "NCS" },
    { "CreateTopic", "CSTK" },
    { "CreateVpcConnection", "S" },
    { "DeleteAssessment", "NCS" },
    { "DeleteChannel", "NS" },
    { "DeleteCluster", "N" },
    { "DeleteClusterPolicy", "N" },
    { "DeleteConfiguration", "N" },
    { "DeleteReplicator", "NS" },
    { "DeleteTopic", "NK" },
    { "DeleteVpcConnection", "N" },
    { "DescribeAssessment", "NS" },
    { "DescribeChannel", "NS" },
    { "DescribeCluster", "N" },
    { "DescribeClusterOperation", "N" },
    { "DescribeClusterOperationV2", "NS" },
    { "DescribeClusterV2", "N" },
    { "DescribeConfiguration", "NS" },
    { "DescribeConfigurationRevision", "NS" },
    { "DescribeReplicator", "NS" },
    { "DescribeTopic", "N" },
    { "DescribeTopicPartitions", "N" },
    { "DescribeTopicReassignment", "NS" },
    { "DescribeVpcConnection", "NS" },
    { "GetBootstrapBrokers", "C" },
    { "GetClusterPolicy", "N" },
    { "GetCompatibleKafkaVersions", "NS" },
    { "ListAssessmentFindings", "NCS" },
    { "ListAssessments", "NS" },
    { "ListChannels", "NS" },
    { "ListClientVpcConnections", "S" },
    { "ListClusterOperations", "" },
    { "ListClusterOperationsV2", "NS" },
    { "ListClusters", "" },
    { "ListClustersV2", "" },
    { "ListConfigurationRevisions", "NS" },
    { "ListConfigurations", "S" },
    { "ListKafkaVersions", "" },
    { "ListNodes", "N" },
    { "ListReplicators", "NS" },
    { "ListScramSecrets", "NS" },
    { "ListTagsForResource", "N" },
    { "ListTopicReassignments", "NS" },
    { "ListTopics", "S" },
    { "ListVpcConnections", "S" },
    { "PutClusterPolicy", "" },
    { "RebootBroker", "NS" },
    { "RejectClientVpcConnection", "S" },
    { "StartTopicReassignment", "NCS" },
    { "StopTopicReassignment", "NS" },
    { "TagResource", "N" },
    { "UntagResource", "N" },
    { "UpdateBrokerCount", "S" },
    { "UpdateBrokerStorage", "S" },
    { "UpdateBrokerType", "NS" },
    { "UpdateChannel", "NS" },
    { "UpdateClusterConfiguration", "NS" },
    { "UpdateClusterKafkaVersion", "NS" },
    { "UpdateConfiguration", "NS" },
    { "UpdateConnectivity", "NS" },
    { "UpdateMonitoring", "S" },
    { "UpdateRebalancing", "NS" },
    { "UpdateReplicationInfo", "NS" },
    { "UpdateSecurity", "NS" },
    { "UpdateStorage", "NS" },
    { "UpdateTopic", "NSK" },
};

/* NULL: one of klamm's own calls, which may have any. */
static const char *errors_of(const char *operation)
{
    for (unsigned i = 0; i < ARRAY_LEN(listed); i++)
        if (strcmp(listed[i].operation, operation) == 0)
            return listed[i].errors;
    return NULL;
}

static bool is_configuration_gone(const struct call *c)
{
    return strncmp(c->operation->pattern, "/v1/configurations/{}", 21) == 0 && c->status == 404 &&
           strcmp(c->invalid_parameter, "arn") == 0;
}

void errors_fit(struct call *c)
{
    const char *errors = c->operation ? errors_of(c->operation->name) : NULL;

    if (!errors)
        return;
    if (is_configuration_gone(c)) {
        OWNED_MEM char *sentence = mem_strdup(c->why.text);

        c->status = 400;
        c->error_type = "BadRequestException";
        c->why.text[0] = 0;
        reasons_add(c->why.text, "Configuration ARN does not exist.");
        reasons_add(c->why.text, sentence);
    }
    for (unsigned i = 0; i < ARRAY_LEN(some); i++)
        if (strcmp(c->error_type, some[i].type) == 0 && !strchr(errors, some[i].letter)) {
            c->status = some[i].status;
            c->error_type = some[i].instead;
            return;
        }
}
