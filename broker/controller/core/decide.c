/* Which function decides about a request: on top of all that decide. */
#include "broker/controller/core/core.h"

#include "api/kafka/api_keys.h"

decide_fn core_decide(int16_t api_key)
{
    switch (api_key) {
    case KF_API_BROKER_REGISTRATION: return decide_broker_registration;
    case KF_API_BROKER_HEARTBEAT: return decide_broker_heartbeat;
    case KF_API_UNREGISTER_BROKER: return decide_unregister_broker;
    case KF_API_CONTROLLER_REGISTRATION: return decide_controller_registration;
    case KF_API_CREATE_TOPICS: return decide_create_topics;
    case KF_API_DELETE_TOPICS: return decide_delete_topics;
    case KF_API_CREATE_PARTITIONS: return decide_create_partitions;
    case KF_API_ALTER_PARTITION: return decide_alter_partition;
    case KF_API_ELECT_LEADERS: return decide_elect_leaders;
    case KF_API_ASSIGN_REPLICAS_TO_DIRS: return decide_assign_replicas_to_dirs;
    case KF_API_INCREMENTAL_ALTER_CONFIGS: return decide_incremental_alter_configs;
    case KF_API_ALTER_CONFIGS: return decide_alter_configs;
    case KF_API_DESCRIBE_CONFIGS: return decide_describe_configs;
    case KF_API_ALLOCATE_PRODUCER_IDS: return decide_allocate_producer_ids;
    case KF_API_UPDATE_FEATURES: return decide_update_features;
    case KF_API_DESCRIBE_CLUSTER: return decide_describe_cluster;
    case KF_API_ALTER_CLIENT_QUOTAS: return decide_alter_client_quotas;
    case KF_API_ALTER_USER_SCRAM_CREDENTIALS: return decide_alter_user_scram_credentials;
    case KF_API_CREATE_DELEGATION_TOKEN: return decide_create_delegation_token;
    case KF_API_RENEW_DELEGATION_TOKEN: return decide_renew_delegation_token;
    case KF_API_EXPIRE_DELEGATION_TOKEN: return decide_expire_delegation_token;
    case KF_API_DESCRIBE_ACLS: return decide_describe_acls;
    case KF_API_CREATE_ACLS: return decide_create_acls;
    case KF_API_DELETE_ACLS: return decide_delete_acls;
    case KF_API_LIST_PARTITION_REASSIGNMENTS: return decide_list_partition_reassignments;
    case KF_API_ALTER_PARTITION_REASSIGNMENTS: return decide_alter_partition_reassignments;
    default: return NULL;
    }
}
