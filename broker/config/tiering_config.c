#include "broker/config/tiering_config.h"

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
        .proxy = config_text(c, "klamm.remote.proxy"),
        .encryption = config_text(c, "klamm.remote.server.side.encryption"),
        .kms_key_id = config_text(c, "klamm.remote.kms.key.id"),
        .storage_class = config_text(c, "klamm.remote.storage.class"),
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
