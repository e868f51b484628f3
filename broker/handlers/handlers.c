#include "broker/handlers/handlers.h"

#include "broker/net/sasl_listener.h"
#include "broker/handlers/allow_rules.h"
#include "broker/handlers/group/handlers.h"
#include "broker/handlers/share/handlers.h"
#include "broker/handlers/shared/forward.h"
#include "broker/handlers/txn/handlers.h"
#include "broker/server/broker.h"

static const api_handler handlers[KF_API_KEYS_MAX] = {
    [KF_API_PRODUCE] = api_produce,
    [KF_API_FETCH] = api_fetch,
    [KF_API_LIST_OFFSETS] = api_list_offsets,
    [KF_API_METADATA] = api_metadata,
    [KF_API_FIND_COORDINATOR] = api_find_coordinator,
    [KF_API_JOIN_GROUP] = api_join_group,
    [KF_API_SYNC_GROUP] = api_sync_group,
    [KF_API_HEARTBEAT] = api_heartbeat,
    [KF_API_LEAVE_GROUP] = api_leave_group,
    [KF_API_OFFSET_COMMIT] = api_offset_commit,
    [KF_API_OFFSET_FETCH] = api_offset_fetch,
    [KF_API_OFFSET_DELETE] = api_offset_delete,
    [KF_API_LIST_GROUPS] = api_list_groups,
    [KF_API_DESCRIBE_GROUPS] = api_describe_groups,
    [KF_API_DELETE_GROUPS] = api_delete_groups,
    [KF_API_CONSUMER_GROUP_HEARTBEAT] = api_consumer_group_heartbeat,
    [KF_API_CONSUMER_GROUP_DESCRIBE] = api_consumer_group_describe,
    [KF_API_API_VERSIONS] = api_versions,
    [KF_API_SASL_HANDSHAKE] = api_sasl_handshake,
    [KF_API_SASL_AUTHENTICATE] = api_sasl_authenticate,
    [KF_API_DELETE_RECORDS] = api_delete_records,
    [KF_API_INIT_PRODUCER_ID] = api_init_producer_id,
    [KF_API_ADD_PARTITIONS_TO_TXN] = api_add_partitions_to_txn,
    [KF_API_ADD_OFFSETS_TO_TXN] = api_add_offsets_to_txn,
    [KF_API_END_TXN] = api_end_txn,
    [KF_API_TXN_OFFSET_COMMIT] = api_txn_offset_commit,
    [KF_API_WRITE_TXN_MARKERS] = api_write_txn_markers,
    [KF_API_DESCRIBE_TRANSACTIONS] = api_describe_transactions,
    [KF_API_LIST_TRANSACTIONS] = api_list_transactions,
    [KF_API_DESCRIBE_PRODUCERS] = api_describe_producers,
    [KF_API_OFFSET_FOR_LEADER_EPOCH] = api_offset_for_leader_epoch,
    [KF_API_DESCRIBE_CLIENT_QUOTAS] = api_describe_client_quotas,
    [KF_API_DESCRIBE_USER_SCRAM_CREDENTIALS] = api_describe_user_scram_credentials,
    [KF_API_DESCRIBE_ACLS] = api_describe_acls,
    [KF_API_CREATE_ACLS] = api_create_acls,
    [KF_API_DELETE_ACLS] = api_delete_acls,
    [KF_API_CREATE_DELEGATION_TOKEN] = api_create_delegation_token,
    [KF_API_RENEW_DELEGATION_TOKEN] = api_renew_delegation_token,
    [KF_API_EXPIRE_DELEGATION_TOKEN] = api_expire_delegation_token,
    [KF_API_DESCRIBE_DELEGATION_TOKEN] = api_describe_delegation_token,
    [KF_API_DESCRIBE_CONFIGS] = api_describe_configs,
    [KF_API_ALTER_REPLICA_LOG_DIRS] = api_alter_replica_log_dirs,
    [KF_API_DESCRIBE_LOG_DIRS] = api_describe_log_dirs,
    [KF_API_DESCRIBE_CLUSTER] = api_describe_cluster,
    [KF_API_LIST_CONFIG_RESOURCES] = api_list_config_resources,
    [KF_API_DESCRIBE_TOPIC_PARTITIONS] = api_describe_topic_partitions,
    [KF_API_ALTER_CONFIGS] = api_alter_configs,
    [KF_API_INCREMENTAL_ALTER_CONFIGS] = api_incremental_alter_configs,
    [KF_API_SHARE_FETCH] = api_share_fetch,
    [KF_API_SHARE_ACKNOWLEDGE] = api_share_acknowledge,
    [KF_API_STREAMS_GROUP_HEARTBEAT] = api_streams_group_heartbeat,
    [KF_API_STREAMS_GROUP_DESCRIBE] = api_streams_group_describe,
    [KF_API_GET_TELEMETRY_SUBSCRIPTIONS] = api_get_telemetry_subscriptions,
    [KF_API_PUSH_TELEMETRY] = api_push_telemetry,
    [KF_API_SHARE_GROUP_HEARTBEAT] = api_share_group_heartbeat,
    [KF_API_SHARE_GROUP_DESCRIBE] = api_share_group_describe,
    [KF_API_DESCRIBE_SHARE_GROUP_OFFSETS] = api_describe_share_group_offsets,
    [KF_API_ALTER_SHARE_GROUP_OFFSETS] = api_alter_share_group_offsets,
    [KF_API_DELETE_SHARE_GROUP_OFFSETS] = api_delete_share_group_offsets,
    [KF_API_INITIALIZE_SHARE_GROUP_STATE] = api_initialize_share_group_state,
    [KF_API_READ_SHARE_GROUP_STATE] = api_read_share_group_state,
    [KF_API_WRITE_SHARE_GROUP_STATE] = api_write_share_group_state,
    [KF_API_DELETE_SHARE_GROUP_STATE] = api_delete_share_group_state,
    [KF_API_READ_SHARE_GROUP_STATE_SUMMARY] = api_read_share_group_state_summary,
};

/* What only the controller decides is passed on to it. */
api_handler api_handler_of(int16_t api_key)
{
    const struct kf_api *api = kf_api(api_key);

    if (api_key >= 0 && api_key < KF_API_KEYS_MAX && handlers[api_key])
        return handlers[api_key];
    return api && api->forwardable && (api->listeners & KF_ON_BROKER) ? api_forward : NULL;
}

void broker_handle(struct request *r)
{
    struct broker *b = r->ctx;
    api_handler handler = api_handler_of(r->api_key);

    if (b->authorizer)
        allow_begin(b, r);
    if (handler)
        handler(b, r);
    else
        request_close(r, "this API is not supported");
}

void broker_versions(struct request *r)
{
    api_versions(r->ctx, r);
}

void broker_greet(struct request *r)
{
    struct broker *b = r->ctx;

    for (unsigned i = 0; i < b->listeners_n; i++)
        if (strcmp(b->listener_names[i], r->listener_name) == 0) {
            sasl_listener_greet(b->sasl[i], r);
            return;
        }
    request_close(r, "no such listener"); /* it is accepting, so it is there */
}
