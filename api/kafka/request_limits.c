#include "api/kafka/request_limits.h"

#include "api/kafka/errors.h"
#include "api/kafka/fields.h"

enum { MIB = 1 << 20 };

struct kf_request_limits kf_request_limits(int16_t api_key)
{
    const struct kf_api *api = kf_api(api_key);

    /* Only nodes send these, and a refusal would stop the cluster. */
    if (!api || !(api->listeners & KF_ON_BROKER))
        return (struct kf_request_limits){ KF_REQUEST_ENTRIES_MAX, SIZE_MAX };
    switch (api_key) {
    case KF_API_PRODUCE:
        return (struct kf_request_limits){ 120000, SIZE_MAX };
    case KF_API_FETCH:
    case KF_API_OFFSET_FOR_LEADER_EPOCH:
    case KF_API_METADATA:
    case KF_API_DESCRIBE_CONFIGS:
    case KF_API_CONSUMER_GROUP_HEARTBEAT:
        return (struct kf_request_limits){ 200000, (size_t)32 * MIB };
    case KF_API_SYNC_GROUP:
        return (struct kf_request_limits){ 120000, (size_t)32 * MIB };
    default:
        return (struct kf_request_limits){ 120000, (size_t)16 * MIB };
    }
}

const char *kf_describe_limits(const struct kf_api *api, struct arena *a)
{
    struct kf_request_limits limits = kf_request_limits(api->key);

    return arena_printf(a, "%s requests may have at most %d entries%s", api->name, limits.entries,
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
