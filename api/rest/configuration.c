#include "api/rest/configuration.h"

#include <stdint.h>
#include <string.h>

#include <openssl/evp.h>

#include "api/config/config_keys.h"
#include "api/config/config_removed.h"
#include "api/config/config_rules.h"
#include "api/rest/configuration_removed.h"
#include "common/mem.h"

enum { NAME_MAX_CHARACTERS = 128, DESCRIPTION_MAX = 1024 };

/* In order of names. Type, choices and bounds are those of Kafka's table
 * (api/config/config_keys.h). */
static const char *const allowed[] = {
    "allow.everyone.if.no.acl.found",
    "auto.create.topics.enable",
    "compression.type",
    "connections.max.idle.ms",
    "default.replication.factor",
    "delete.topic.enable",
    "group.initial.rebalance.delay.ms",
    "group.max.session.timeout.ms",
    "group.min.session.timeout.ms",
    "klamm.durable.acks",
    "klamm.express.history.interval.ms",
    "klamm.express.history.retention.ms",
    "log.cleaner.delete.retention.ms",
    "log.cleaner.min.cleanable.ratio",
    "log.cleanup.policy",
    "log.flush.interval.messages",
    "log.flush.interval.ms",
    "log.local.retention.bytes",
    "log.local.retention.ms",
    "log.message.timestamp.after.max.ms",
    "log.message.timestamp.before.max.ms",
    "log.message.timestamp.type",
    "log.retention.bytes",
    "log.retention.hours",
    "log.retention.minutes",
    "log.retention.ms",
    "log.roll.ms",
    "log.segment.bytes",
    "max.connections.per.ip",
    "max.incremental.fetch.session.cache.slots",
    "message.max.bytes",
    "min.insync.replicas",
    "num.io.threads",
    "num.network.threads",
    "num.partitions",
    "num.recovery.threads.per.data.dir",
    "num.replica.fetchers",
    "offsets.retention.minutes",
    "offsets.topic.replication.factor",
    "remote.fetch.max.wait.ms",
    "remote.list.offsets.request.timeout.ms",
    "remote.log.manager.copy.max.bytes.per.second",
    "remote.log.manager.fetch.max.bytes.per.second",
    "remote.log.manager.task.interval.ms",
    "remote.log.reader.threads",
    "replica.fetch.max.bytes",
    "replica.fetch.response.max.bytes",
    "replica.lag.time.max.ms",
    "replica.selector.class",
    "replica.socket.receive.buffer.bytes",
    "socket.receive.buffer.bytes",
    "socket.request.max.bytes",
    "socket.send.buffer.bytes",
    "transaction.max.timeout.ms",
    "transaction.state.log.min.isr",
    "transaction.state.log.replication.factor",
    "transactional.id.expiration.ms",
    "unclean.leader.election.enable",
};

/* Where MSK's bounds, or a cluster's sense, are narrower. */
static const struct {
    const char *name;
    int64_t low, high;
} narrower[] = {
    { "default.replication.factor", 1, INT16_MAX },
    { "replica.lag.time.max.ms", 10000, 30000 },
    { "replica.socket.receive.buffer.bytes", -1, INT32_MAX },
    { "socket.receive.buffer.bytes", -1, INT32_MAX },
    { "socket.send.buffer.bytes", -1, INT32_MAX },
};

const struct member members_configuration[] = {
    { .name = "name", .kind = MEMBER_TEXT, .required = true, .min = 1, .max = NAME_MAX_CHARACTERS },
    { .name = "description", .kind = MEMBER_TEXT, .max = DESCRIPTION_MAX },
    { .name = "kafkaVersions", .kind = MEMBER_TEXT_LIST, .max = 100 },
    { .name = "serverProperties",
      .kind = MEMBER_TEXT,
      .required = true,
      .max = 2 * CONFIGURATION_BYTES_MAX },
    { .name = NULL },
};

const struct member members_configuration_revision[] = {
    { .name = "description", .kind = MEMBER_TEXT, .max = DESCRIPTION_MAX },
    { .name = "serverProperties",
      .kind = MEMBER_TEXT,
      .required = true,
      .max = 2 * CONFIGURATION_BYTES_MAX },
    { .name = NULL },
};

const struct member members_configuration_info[] = {
    { .name = "arn", .kind = MEMBER_TEXT, .required = true, .min = 1, .max = 2048 },
    { .name = "revision", .kind = MEMBER_INTEGER, .required = true, .min = 1 },
    { .name = NULL },
};

const char *configuration_name(const json_t *in, struct refusal *r)
{
    static const char letters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-";
    const char *name = json_string_value(json_object_get(in, "name"));

    if (!name[strspn(name, letters)] && *name != '-')
        return name;
    refuse(
        r, "name",
        "The parameter value contains one or more characters that are not valid. name: '%s' must contain "
        "only letters, digits and hyphens, and must not begin with a hyphen.",
        name);
    return NULL;
}

char *configuration_text(const char *base64, struct refusal *r)
{
    size_t n = strlen(base64), padding = 0;
    char *text = mem_resize_array(NULL, n + 4, 1);
    int length = n % 4 == 0
                     ? EVP_DecodeBlock((unsigned char *)text, (const unsigned char *)base64, (int)n)
                     : -1;

    while (padding < 2 && padding < n && base64[n - 1 - padding] == '=')
        padding++;
    text[length < 0 ? 0 : (size_t)length - padding] = '\0';
    if (length < 0 || strlen(text) != (size_t)length - padding)
        refuse(r, "serverProperties",
               "serverProperties: must be base64-encoded text without NUL characters. If the file is "
               "encoded in UTF-16, save it as UTF-8.");
    else if (strlen(text) > CONFIGURATION_BYTES_MAX)
        refuse(r, "serverProperties", "serverProperties: the size is %zu bytes, but at most %d are allowed.",
               strlen(text),
               CONFIGURATION_BYTES_MAX);
    else
        return text;
    mem_free(text);
    return NULL;
}

char *configuration_base64_of(struct str text)
{
    char *ret = mem_resize_array(NULL, text.n / 3 * 4 + 8, 1);

    (void)EVP_EncodeBlock((unsigned char *)ret, (const unsigned char *)text.p, (int)text.n);
    return ret;
}

char *configuration_base64(const char *text)
{
    return configuration_base64_of(str_of(text));
}

/* The authorizer's own property is not in Kafka's table. */
static const struct config_key *key_of(const char *name)
{
    static const struct config_key allow_everyone = { .name = "allow.everyone.if.no.acl.found",
                                                      .type = CONFIG_BOOLEAN };

    return strcmp(name, allow_everyone.name) == 0 ? &allow_everyone : config_broker_key(name);
}

const char *configuration_allowed_at(size_t index)
{
    return index < ARRAY_LEN(allowed) ? allowed[index] : NULL;
}

static bool is_allowed(const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(allowed); i++)
        if (strcmp(allowed[i], name) == 0)
            return true;
    return false;
}

static bool is_within(const char *name, const char *value, struct refusal *r)
{
    int64_t n = 0;

    for (size_t i = 0; i < ARRAY_LEN(narrower); i++)
        if (strcmp(narrower[i].name, name) == 0 && config_parse_int64(value, &n) &&
            (n < narrower[i].low || n > narrower[i].high))
            return refuse(r, "serverProperties",
                          "serverProperties: %s: '%.64s' must be an integer from %lld to %lld.",
                          name, value, (long long)narrower[i].low, (long long)narrower[i].high);
    return true;
}

/* A removed property's value as its successors read it. Without successors, it is dropped later. */
static const char *removed_value(const struct config_removed *removed, const char *value, struct arena *a)
{
    return removed->successors[0] ? config_key_text(key_of(removed->successors[0]), value, a) : "";
}

/* The value as brokers read it, in `a`; NULL when refused. */
static const char *read_value(const char *name, const char *value, struct arena *a,
                              struct refusal *r)
{
    const struct config_key *k = key_of(name);
    const struct config_removed *removed = config_removed_broker_key(name);
    struct why why;

    if (removed) {
        if (!config_removed_check(removed, name, value, &why))
            return removed_value(removed, value, a);
        refuse(r, "serverProperties", "serverProperties: %s", why.text);
        return NULL;
    }
    if (!is_allowed(name)) {
        refuse(r, "serverProperties",
               "serverProperties: '%.100s' is not a property that can be set in a configuration.", name);
        return NULL;
    }
    if (config_key_check(k, value, &why)) {
        refuse(r, "serverProperties", "serverProperties: %s", why.text);
        return NULL;
    }
    return is_within(name, value, r) ? config_key_text(k, value, a) : NULL;
}

static json_t *json_of(const struct properties *p)
{
    json_t *ret = json_object();

    for (size_t i = 0; i < properties_n(p); i++)
        json_object_set_new(ret, properties_key(p, i), json_string(properties_value(p, i)));
    configuration_translate_removed(ret);
    return ret;
}

json_t *configuration_properties(struct str text, struct refusal *r)
{
    OWNED(properties) parsed = NULL;
    OWNED(properties) read = properties_new();
    OWNED_ARENA a = { 0 };
    struct refusal all = { 0 };
    struct why why;

    if (properties_parse(text, &parsed, &why)) {
        refuse(r, "serverProperties", "serverProperties: %s.", why.text);
        return NULL;
    }
    for (size_t i = 0; i < properties_n(parsed); i++) {
        const char *value =
            read_value(properties_key(parsed, i), properties_value(parsed, i), &a, r);

        if (value)
            properties_set(read, properties_key(parsed, i), value);
        else
            refusal_add(&all, r);
    }
    if (all.parameter[0]) {
        *r = all;
        return NULL;
    }
    if (!config_rules_check(read, &why))
        return json_of(read);
    refuse(r, "serverProperties", "serverProperties: %s", why.text);
    return NULL;
}

json_t *configuration_stored(struct str text)
{
    OWNED(properties) p = NULL;
    OWNED_ARENA a = { 0 };
    struct why why;

    if (properties_parse(text, &p, &why))
        return NULL;
    for (size_t i = 0; i < properties_n(p); i++) {
        const char *name = properties_key(p, i), *value = properties_value(p, i);
        const struct config_removed *removed = config_removed_broker_key(name);
        const char *successor = removed ? removed->successors[0] : NULL;
        const struct config_key *k = key_of(successor ? successor : name);

        if (k && !config_key_check(k, value, &why))
            properties_set(p, name, config_key_text(k, value, &a));
    }
    return json_of(p);
}
