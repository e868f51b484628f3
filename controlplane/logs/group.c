#include "controlplane/logs/group.h"

bool log_group_is_valid_name(const char *name)
{
    size_t n = strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_/#");

    return n > 0 && n <= LOG_GROUP_NAME_BYTES_MAX && !name[n];
}

char *log_group_arn(const struct config *config, const char *name)
{
    return mem_printf("arn:aws:logs:%s:%s:log-group:%s", config->region, config->account_id, name);
}

struct str log_group_name_in(const struct config *config, const char *identifier)
{
    OWNED_MEM char *prefix = log_group_arn(config, "");
    struct str name = str_of(identifier);

    if (strncmp(identifier, prefix, strlen(prefix)) != 0)
        return name;
    name = str_of(identifier + strlen(prefix));
    if (name.n >= 2 && strcmp(name.p + name.n - 2, ":*") == 0)
        name.n -= 2;
    return name;
}

const json_t *log_group_find(struct store *s, const struct config *config, const char *name)
{
    OWNED_MEM char *arn = log_group_arn(config, name);

    return store_document(s, DOCUMENT_LOG_GROUP, arn);
}

const char *log_group_id(const json_t *group)
{
    const char *id = json_string_value(json_object_get(group, "id"));

    return id ? id : "";
}

int64_t log_group_oldest_ms(const json_t *group, int64_t now_ms)
{
    int64_t days = json_integer_value(json_object_get(group, "retention_days"));

    return days ? now_ms - days * 86400 * 1000 : 0;
}

const char *log_group_of_destinations(const json_t *destinations)
{
    const json_t *destination = json_object_get(destinations, "cloudWatchLogs");

    if (!json_is_true(json_object_get(destination, "enabled")))
        return NULL;
    return json_string_value(json_object_get(destination, "logGroup"));
}

const char *log_group_of_spec(const json_t *spec)
{
    return log_group_of_destinations(json_object_get(json_object_get(spec, "loggingInfo"), "brokerLogs"));
}
