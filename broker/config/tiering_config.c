#include "broker/config/tiering_config.h"

#include "api/kafka/resource.h"

static bool has_endpoint(const struct config *c)
{
    const char *endpoint = config_text(c, "klamm.remote.endpoint");

    return endpoint && *endpoint;
}

bool tiering_is_configured(const struct config *c)
{
    return config_bool(c, "remote.log.storage.system.enable") && has_endpoint(c);
}

struct object_store_options tiering_read_options(const struct config *c)
{
    return (struct object_store_options){
        .endpoint = config_text(c, "klamm.remote.endpoint"),
        .bucket = config_text(c, "klamm.remote.bucket"),
        .prefix = config_text(c, "klamm.remote.prefix"),
        .region = config_text(c, "klamm.remote.region"),
        .credentials_file = config_text(c, "klamm.remote.credentials.file"),
        .ca_file = config_text(c, "klamm.remote.ca.file"),
        .virtual_hosted = config_bool(c, "klamm.remote.virtual.hosted"),
        .timeout_ms = config_int(c, "klamm.remote.timeout.ms"),
    };
}

err_t tiering_check_config(const struct config *c, struct why *reterr)
{
    struct object_store_options o = tiering_read_options(c);
    struct why reason;

    if (!has_endpoint(c))
        return ERR_OK;
    if (!tiering_is_configured(c))
        return why(reterr, ERR_INVALID,
                   "klamm.remote.endpoint requires remote.log.storage.system.enable=true");
    if (object_store_check(&o, &reason))
        return why(reterr, ERR_INVALID, "invalid klamm.remote.* property: %s", reason.text);
    return ERR_OK;
}

static int64_t find_number(const struct image *i, struct str topic, const char *key)
{
    const char *text = image_config(i, RESOURCE_TOPIC, topic, key);
    int64_t number;

    return text && config_parse_int64(text, &number) && number > 0 ? number : 0;
}

int64_t tiering_find_generation(const struct image *i, struct str topic)
{
    return find_number(i, topic, TIERING_GENERATION);
}

int64_t tiering_find_generation_base(const struct image *i)
{
    return find_number(i, str_of(TIERING_STORE_ID_TOPIC), TIERING_GENERATION_BASE);
}

int64_t tiering_find_restored_point(const struct image *i)
{
    return find_number(i, str_of(TIERING_STORE_ID_TOPIC), TIERING_RESTORED_POINT);
}

bool tiering_has_topics(const struct image *i)
{
    const char *topic;

    for (size_t at = 0; (topic = image_config_resource_next(i, RESOURCE_TOPIC, &at));)
        if (tiering_find_generation(i, str_of(topic)))
            return true;
    return false;
}

bool tiering_find_store_id(const struct image *i, struct uuid *ret)
{
    const char *text = image_config(i, RESOURCE_TOPIC, str_of(TIERING_STORE_ID_TOPIC), TIERING_STORE_ID);

    return text && uuid_parse(str_of(text), ret);
}
