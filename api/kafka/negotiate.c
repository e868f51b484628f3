#include "api/kafka/negotiate.h"

#include "api/kafka/api_keys.h"

int16_t kf_negotiate_version(const struct kf_api_versions_response *node, int16_t api_key, int16_t max)
{
    const struct kf_api *api = kf_api(api_key);

    if (!api)
        return -1;
    if (max < 0 || max > api->max)
        max = api->max;
    for (int32_t i = 0; i < node->api_keys_n; i++) {
        const struct kf_api_versions_response_api_version *v = &node->api_keys[i];

        if (v->api_key != api_key)
            continue;
        if (v->max_version < max)
            max = v->max_version;
        return (int16_t)(max >= api->min && max >= v->min_version ? max : -1);
    }
    return -1;
}
