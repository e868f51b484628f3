#include "api/kafka/request_limits.h"

#include "api/kafka/errors.h"
#include "api/kafka/fields.h"

enum { MIB = 1 << 20, DEFAULT_ENTRIES = 120000, DEFAULT_MIB = 8, NO_LIMIT = -1 };

/* APIs that differ from the default. 100,000 entries are 50,000 partitions, each in a topic of its own. */
static const struct {
    int32_t entries, mib;
} by_api[KF_API_KEYS_MAX] = {
    [KF_API_PRODUCE] = { 120000, NO_LIMIT },
    [KF_API_METADATA] = { 200000, 32 },
    [KF_API_DESCRIBE_CONFIGS] = { 150000, 16 },
    [KF_API_FETCH] = { 200000, 16 },
    [KF_API_OFFSET_FOR_LEADER_EPOCH] = { 200000, 16 },
    [KF_API_CONSUMER_GROUP_HEARTBEAT] = { 130000, 16 },
    [KF_API_LIST_OFFSETS] = { 120000, 16 },
    [KF_API_OFFSET_COMMIT] = { 60000, 16 }, /* one record batch holds about 15,000 offsets by default */
    [KF_API_TXN_OFFSET_COMMIT] = { 30000, 8 },
    [KF_API_OFFSET_FETCH] = { 120000, 16 },
    [KF_API_JOIN_GROUP] = { 120000, 16 },
    [KF_API_SYNC_GROUP] = { 120000, 16 },
    [KF_API_LIST_PARTITION_REASSIGNMENTS] = { 250000, 8 }, /* kafka-topics names every partition */
    [KF_API_DESCRIBE_USER_SCRAM_CREDENTIALS] = { 60000, 8 },
    [KF_API_DELETE_GROUPS] = { 60000, 8 },
    [KF_API_SHARE_GROUP_DESCRIBE] = { 60000, 8 },
    [KF_API_STREAMS_GROUP_DESCRIBE] = { 60000, 8 },
    [KF_API_DESCRIBE_SHARE_GROUP_OFFSETS] = { 60000, 8 },
    [KF_API_DELETE_SHARE_GROUP_OFFSETS] = { 60000, 8 },
    [KF_API_INITIALIZE_SHARE_GROUP_STATE] = { 60000, 8 },
    [KF_API_READ_SHARE_GROUP_STATE] = { 60000, 8 },
    [KF_API_WRITE_SHARE_GROUP_STATE] = { 60000, 8 },
    [KF_API_DELETE_SHARE_GROUP_STATE] = { 60000, 8 },
    [KF_API_READ_SHARE_GROUP_STATE_SUMMARY] = { 60000, 8 },
    /* The controller writes at most 10,000 records for one request. */
    [KF_API_CREATE_TOPICS] = { 60000, 8 },
    [KF_API_CREATE_PARTITIONS] = { 60000, 8 },
    [KF_API_ALTER_PARTITION_REASSIGNMENTS] = { 60000, 8 },
    [KF_API_ELECT_LEADERS] = { 60000, 8 },
    [KF_API_ALTER_CONFIGS] = { 60000, 8 },
    [KF_API_INCREMENTAL_ALTER_CONFIGS] = { 60000, 8 },
    [KF_API_ALTER_CLIENT_QUOTAS] = { 60000, 8 },
    [KF_API_DELETE_TOPICS] = { 20000, 8 },
    [KF_API_CREATE_ACLS] = { 20000, 8 },
    [KF_API_DELETE_ACLS] = { 20000, 8 },
    [KF_API_ALTER_USER_SCRAM_CREDENTIALS] = { 20000, 8 },
    [KF_API_CREATE_DELEGATION_TOKEN] = { 10000, 1 },
    [KF_API_RENEW_DELEGATION_TOKEN] = { 1000, 1 },
    [KF_API_EXPIRE_DELEGATION_TOKEN] = { 1000, 1 },
    [KF_API_UPDATE_FEATURES] = { 1000, 1 },
    [KF_API_DESCRIBE_QUORUM] = { 1000, 1 },
    [KF_API_UNREGISTER_BROKER] = { 1000, 1 },
    [KF_API_ADD_RAFT_VOTER] = { 1000, 1 },
    [KF_API_REMOVE_RAFT_VOTER] = { 1000, 1 },
};

struct kf_request_limits kf_request_limits(int16_t api_key)
{
    const struct kf_api *api = kf_api(api_key);

    /* Only nodes send these, and a refusal would stop the cluster. */
    if (!api || !(api->listeners & KF_ON_BROKER))
        return (struct kf_request_limits){ KF_REQUEST_ENTRIES_MAX, SIZE_MAX };
    if (!by_api[api_key].entries)
        return (struct kf_request_limits){ DEFAULT_ENTRIES, (size_t)DEFAULT_MIB * MIB };
    if (by_api[api_key].mib == NO_LIMIT)
        return (struct kf_request_limits){ by_api[api_key].entries, SIZE_MAX };
    return (struct kf_request_limits){ by_api[api_key].entries, (size_t)by_api[api_key].mib * MIB };
}

const char *kf_describe_limits(const struct kf_api *api, struct arena *a)
{
    struct kf_request_limits limits = kf_request_limits(api->key);

    return arena_printf(a, "%s requests are limited to %d entries%s", api->name, limits.entries,
                        limits.bytes == SIZE_MAX ? "" : arena_printf(a, " and %zu MiB", limits.bytes / MIB));
}

void *kf_make_limit_response(const struct kf_api *api, int16_t version, struct arena *a)
{
    uint8_t *m = message_new(a, api->response, api->response->size);
    bool has_error = false;

    for (const struct kf_field *f = api->response->fields()->v; f->name; f++) {
        if (version < f->since || version > f->until)
            continue;
        if (strcmp(f->name, "error_code") == 0) {
            *(int16_t *)(void *)(m + f->offset) = KF_ERR_INVALID_REQUEST;
            has_error = true;
        } else if (strcmp(f->name, "error_message") == 0) {
            *(struct str *)(void *)(m + f->offset) = str_of(kf_describe_limits(api, a));
        }
    }
    return has_error ? m : NULL;
}
