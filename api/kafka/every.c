#include "api/kafka/every.h"

#include <pthread.h>
#include <stdlib.h>

#include "api/kafka/api_keys.h"
#include "api/kafka/msg/abort_transaction_record.h"
#include "api/kafka/msg/access_control_entry_record.h"
#include "api/kafka/msg/begin_transaction_record.h"
#include "api/kafka/msg/broker_registration_change_record.h"
#include "api/kafka/msg/clear_elr_record.h"
#include "api/kafka/msg/client_quota_record.h"
#include "api/kafka/msg/config_record.h"
#include "api/kafka/msg/consumer_group_current_member_assignment.h"
#include "api/kafka/msg/consumer_group_member_metadata.h"
#include "api/kafka/msg/consumer_group_metadata.h"
#include "api/kafka/msg/consumer_group_partition_metadata.h"
#include "api/kafka/msg/consumer_group_regular_expression.h"
#include "api/kafka/msg/consumer_group_target_assignment_member.h"
#include "api/kafka/msg/consumer_group_target_assignment_metadata.h"
#include "api/kafka/msg/consumer_protocol_assignment.h"
#include "api/kafka/msg/consumer_protocol_subscription.h"
#include "api/kafka/msg/control_record_type_schema.h"
#include "api/kafka/msg/default_principal_data.h"
#include "api/kafka/msg/delegation_token_record.h"
#include "api/kafka/msg/end_transaction_record.h"
#include "api/kafka/msg/end_txn_marker.h"
#include "api/kafka/msg/feature_level_record.h"
#include "api/kafka/msg/fence_broker_record.h"
#include "api/kafka/msg/group_metadata.h"
#include "api/kafka/msg/k_raft_version_record.h"
#include "api/kafka/msg/leader_change_message.h"
#include "api/kafka/msg/legacy_offset_commit.h"
#include "api/kafka/msg/no_op_record.h"
#include "api/kafka/msg/offset_commit.h"
#include "api/kafka/msg/partition_change_record.h"
#include "api/kafka/msg/partition_record.h"
#include "api/kafka/msg/producer_ids_record.h"
#include "api/kafka/msg/producer_snapshot.h"
#include "api/kafka/msg/quorum_state_data.h"
#include "api/kafka/msg/register_broker_record.h"
#include "api/kafka/msg/register_controller_record.h"
#include "api/kafka/msg/remove_access_control_entry_record.h"
#include "api/kafka/msg/remove_delegation_token_record.h"
#include "api/kafka/msg/remove_topic_record.h"
#include "api/kafka/msg/remove_user_scram_credential_record.h"
#include "api/kafka/msg/request_header.h"
#include "api/kafka/msg/response_header.h"
#include "api/kafka/msg/share_group_current_member_assignment.h"
#include "api/kafka/msg/share_group_member_metadata.h"
#include "api/kafka/msg/share_group_metadata.h"
#include "api/kafka/msg/share_group_state_partition_metadata.h"
#include "api/kafka/msg/share_group_target_assignment_member.h"
#include "api/kafka/msg/share_group_target_assignment_metadata.h"
#include "api/kafka/msg/share_snapshot.h"
#include "api/kafka/msg/share_update.h"
#include "api/kafka/msg/snapshot_footer_record.h"
#include "api/kafka/msg/snapshot_header_record.h"
#include "api/kafka/msg/streams_group_current_member_assignment.h"
#include "api/kafka/msg/streams_group_member_metadata.h"
#include "api/kafka/msg/streams_group_metadata.h"
#include "api/kafka/msg/streams_group_target_assignment_member.h"
#include "api/kafka/msg/streams_group_target_assignment_metadata.h"
#include "api/kafka/msg/streams_group_topology.h"
#include "api/kafka/msg/topic_record.h"
#include "api/kafka/msg/transaction_log.h"
#include "api/kafka/msg/unfence_broker_record.h"
#include "api/kafka/msg/unregister_broker_record.h"
#include "api/kafka/msg/user_scram_credential_record.h"
#include "api/kafka/msg/voters_record.h"
#include "api/kafka/msg/zk_migration_state_record.h"
#include "common/mem.h"

/* The messages that are neither a request nor a response. */
static const struct kf_schema *const others[] = {
    &kf_abort_transaction_record_schema,
    &kf_access_control_entry_record_schema,
    &kf_begin_transaction_record_schema,
    &kf_broker_registration_change_record_schema,
    &kf_clear_elr_record_schema,
    &kf_client_quota_record_schema,
    &kf_config_record_schema,
    &kf_consumer_group_current_member_assignment_key_schema,
    &kf_consumer_group_current_member_assignment_value_schema,
    &kf_consumer_group_member_metadata_key_schema,
    &kf_consumer_group_member_metadata_value_schema,
    &kf_consumer_group_metadata_key_schema,
    &kf_consumer_group_metadata_value_schema,
    &kf_consumer_group_partition_metadata_key_schema,
    &kf_consumer_group_partition_metadata_value_schema,
    &kf_consumer_group_regular_expression_key_schema,
    &kf_consumer_group_regular_expression_value_schema,
    &kf_consumer_group_target_assignment_member_key_schema,
    &kf_consumer_group_target_assignment_member_value_schema,
    &kf_consumer_group_target_assignment_metadata_key_schema,
    &kf_consumer_group_target_assignment_metadata_value_schema,
    &kf_consumer_protocol_assignment_schema,
    &kf_consumer_protocol_subscription_schema,
    &kf_control_record_type_schema_schema,
    &kf_default_principal_data_schema,
    &kf_delegation_token_record_schema,
    &kf_end_transaction_record_schema,
    &kf_end_txn_marker_schema,
    &kf_feature_level_record_schema,
    &kf_fence_broker_record_schema,
    &kf_group_metadata_key_schema,
    &kf_group_metadata_value_schema,
    &kf_k_raft_version_record_schema,
    &kf_leader_change_message_schema,
    &kf_legacy_offset_commit_key_schema,
    &kf_legacy_offset_commit_value_schema,
    &kf_no_op_record_schema,
    &kf_offset_commit_key_schema,
    &kf_offset_commit_value_schema,
    &kf_partition_change_record_schema,
    &kf_partition_record_schema,
    &kf_producer_ids_record_schema,
    &kf_producer_snapshot_schema,
    &kf_quorum_state_data_schema,
    &kf_register_broker_record_schema,
    &kf_register_controller_record_schema,
    &kf_remove_access_control_entry_record_schema,
    &kf_remove_delegation_token_record_schema,
    &kf_remove_topic_record_schema,
    &kf_remove_user_scram_credential_record_schema,
    &kf_request_header_schema,
    &kf_response_header_schema,
    &kf_share_group_current_member_assignment_key_schema,
    &kf_share_group_current_member_assignment_value_schema,
    &kf_share_group_member_metadata_key_schema,
    &kf_share_group_member_metadata_value_schema,
    &kf_share_group_metadata_key_schema,
    &kf_share_group_metadata_value_schema,
    &kf_share_group_state_partition_metadata_key_schema,
    &kf_share_group_state_partition_metadata_value_schema,
    &kf_share_group_target_assignment_member_key_schema,
    &kf_share_group_target_assignment_member_value_schema,
    &kf_share_group_target_assignment_metadata_key_schema,
    &kf_share_group_target_assignment_metadata_value_schema,
    &kf_share_snapshot_key_schema,
    &kf_share_snapshot_value_schema,
    &kf_share_update_key_schema,
    &kf_share_update_value_schema,
    &kf_snapshot_footer_record_schema,
    &kf_snapshot_header_record_schema,
    &kf_streams_group_current_member_assignment_key_schema,
    &kf_streams_group_current_member_assignment_value_schema,
    &kf_streams_group_member_metadata_key_schema,
    &kf_streams_group_member_metadata_value_schema,
    &kf_streams_group_metadata_key_schema,
    &kf_streams_group_metadata_value_schema,
    &kf_streams_group_target_assignment_member_key_schema,
    &kf_streams_group_target_assignment_member_value_schema,
    &kf_streams_group_target_assignment_metadata_key_schema,
    &kf_streams_group_target_assignment_metadata_value_schema,
    &kf_streams_group_topology_key_schema,
    &kf_streams_group_topology_value_schema,
    &kf_topic_record_schema,
    &kf_transaction_log_key_schema,
    &kf_transaction_log_value_schema,
    &kf_unfence_broker_record_schema,
    &kf_unregister_broker_record_schema,
    &kf_user_scram_credential_record_schema,
    &kf_voters_record_schema,
    &kf_zk_migration_state_record_schema,
};

static const struct kf_schema *every[ARRAY_LEN(others) + 2 * (size_t)KF_API_KEYS_MAX];
static size_t every_n;

static int compare_names(const void *a, const void *b)
{
    return strcmp((*(const struct kf_schema *const *)a)->name, (*(const struct kf_schema *const *)b)->name);
}

static void collect_schemas(void)
{
    const struct kf_api *api;

    for (size_t i = 0; i < ARRAY_LEN(others); i++)
        every[every_n++] = others[i];
    for (int at = 0; (api = kf_api_next(&at));) {
        every[every_n++] = api->request;
        every[every_n++] = api->response;
    }
    qsort(every, every_n, sizeof(*every), compare_names);
}

const struct kf_schema *kf_every_next(size_t *at)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    pthread_once(&once, collect_schemas);
    return *at < every_n ? every[(*at)++] : NULL;
}
