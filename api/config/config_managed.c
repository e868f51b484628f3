#include "api/config/config_managed.h"

#include <string.h>

#include "common/mem.h"
#include "common/text.h"
#include "common/utf8.h"

enum { USER_BYTES_MAX = 1024, REPLACEMENT_CHARACTER = 0xfffd };

/* MSK's read-only properties, as far as a configuration can contain them, and those that would contradict
 * the replication factor or the upload schedule of an Express cluster. */
static const char *const express_read_only[] = {
    "default.replication.factor",
    "min.insync.replicas",
    "num.io.threads",
    "num.network.threads",
    "offsets.topic.replication.factor",
    "remote.log.manager.copy.max.bytes.per.second",
    "remote.log.manager.task.interval.ms",
    "replica.fetch.response.max.bytes",
    "transaction.state.log.min.isr",
    "transaction.state.log.replication.factor",
    "unclean.leader.election.enable",
};

static bool is_listener_limit(const char *listener_and_key)
{
    static const char *const limits[] = { ".max.connections", ".max.connection.creation.rate",
                                          ".num.network.threads" };
    const char *key = strchr(listener_and_key, '.');

    for (size_t i = 0; key && i < ARRAY_LEN(limits); i++)
        if (strcmp(key, limits[i]) == 0)
            return true;
    return false;
}

bool config_managed_owns(const char *name)
{
    static const char per_listener[] = "listener.name.";
    static const char *const prefixes[] = {
        "advertised.listeners",
        "config.providers",
        "listener.",
        "listeners",
        "principal.builder.",
        "sasl.",
        "ssl.",
    };

    if (text_has_prefix(name, per_listener))
        return !is_listener_limit(name + strlen(per_listener));
    for (size_t i = 0; i < ARRAY_LEN(prefixes); i++)
        if (text_has_prefix(name, prefixes[i]))
            return true;
    return text_has_prefix(name, "klamm.") &&
           (str_has_suffix(str_of(name), ".file") || str_has_suffix(str_of(name), ".directory"));
}

bool config_managed_is_fixed_on_express(const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(express_read_only); i++)
        if (strcmp(name, express_read_only[i]) == 0)
            return true;
    return false;
}

const char *config_managed_user_problem(struct str name)
{
    if (str_is(name, CONFIG_MANAGED_PRINCIPAL))
        return "The user name " CONFIG_MANAGED_PRINCIPAL " is reserved for klamm";
    if (name.n > USER_BYTES_MAX)
        return "The user name must not be longer than 1024 bytes";
    for (size_t at = 0; at < name.n;) {
        uint32_t c = utf8_next(name, &at);

        if (!c || c == REPLACEMENT_CHARACTER)
            return "The user name must be valid UTF-8, without U+0000 or U+FFFD";
    }
    return NULL;
}
