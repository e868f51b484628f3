#include "api/config/config_keys.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "api/config/config_security_rules.h"
#include "common/mem.h"
#include "common/slice.h"
#include "common/text.h"

enum { CHOICES_MAX = 256, RESET_MAX = 128 };

static int compare_name(const void *name, const void *key)
{
    return strcmp(name, ((const struct config_key *)key)->name);
}

const struct config_key *config_broker_key(const char *name)
{
    return bsearch(name, config_broker_keys, config_broker_keys_n, sizeof(struct config_key),
                   compare_name);
}

const struct config_key *config_topic_key(const char *name)
{
    return bsearch(name, config_topic_keys, config_topic_keys_n, sizeof(struct config_key),
                   compare_name);
}

const struct config_key *config_group_key(const char *name)
{
    return bsearch(name, config_group_keys, config_group_keys_n, sizeof(struct config_key),
                   compare_name);
}

const struct config_key *config_client_metrics_key(const char *name)
{
    return bsearch(name, config_client_metrics_keys, config_client_metrics_keys_n,
                   sizeof(struct config_key), compare_name);
}

const struct config_key *config_broker_key_of(const char *name, const char **ret_base)
{
    static const char prefix[] = "listener.name.";
    static const char *const of_mechanisms[] = {
        "sasl.jaas.config",          "sasl.login.callback.handler.class",
        "sasl.login.class",          "sasl.server.callback.handler.class",
        "connections.max.reauth.ms",
    };
    const char *dot = NULL;

    if (strncmp(name, prefix, sizeof(prefix) - 1) == 0)
        dot = strchr(name + sizeof(prefix) - 1, '.');
    if (dot)
        name = dot + 1;
    for (size_t i = 0; dot && i < ARRAY_LEN(of_mechanisms); i++)
        if (str_has_suffix(str_of(name), of_mechanisms[i]))
            name = of_mechanisms[i];
    if (dot && strstr(name, ".sasl.oauthbearer."))
        name = strstr(name, ".sasl.oauthbearer.") + 1;
    if (ret_base)
        *ret_base = name;
    return config_broker_key(name);
}

bool config_is_listener_threads(const char *name)
{
    const char *base;

    return config_broker_key_of(name, &base) && base != name && strcmp(base, "num.network.threads") == 0;
}

bool config_listener_key_is_clusters(const char *base)
{
    return strcmp(base, "max.connections") == 0 ||
           strcmp(base, "max.connection.creation.rate") == 0 ||
           strcmp(base, "num.network.threads") == 0;
}

static bool is_choice(const struct config_key *k, struct str item)
{
    int (*same)(const char *, const char *, size_t) =
        k->flags & CONFIG_ANY_CASE ? strncasecmp : strncmp;

    for (const char *at = k->choices; at;) {
        const char *comma = strchr(at, ',');
        size_t n = comma ? (size_t)(comma - at) : strlen(at);

        if (n == item.n && same(at, item.p, n) == 0)
            return true;
        at = comma ? comma + 1 : NULL;
    }
    return false;
}

static void integer_bounds(const struct config_key *k, int64_t *low, int64_t *high)
{
    static const int64_t lowest[] = {
        [CONFIG_INT] = INT32_MIN, [CONFIG_SHORT] = INT16_MIN, [CONFIG_LONG] = INT64_MIN
    };
    static const int64_t highest[] = {
        [CONFIG_INT] = INT32_MAX, [CONFIG_SHORT] = INT16_MAX, [CONFIG_LONG] = INT64_MAX
    };

    *low = k->low > lowest[k->type] ? k->low : lowest[k->type];
    *high = k->high < highest[k->type] ? k->high : highest[k->type];
}

static err_t check_integer(const struct config_key *k, const char *text, struct why *reterr)
{
    int64_t v, low, high;

    integer_bounds(k, &low, &high);
    if (!config_parse_int64(text, &v))
        return why(reterr, ERR_INVALID,
                   "Invalid value %s for configuration %s: Not a number of "
                   "type %s",
                   text, k->name,
                   k->type == CONFIG_LONG  ? "LONG"
                   : k->type == CONFIG_INT ? "INT"
                                           : "SHORT");
    if (v < low || (!v && k->flags & CONFIG_NOT_ZERO))
        return why(reterr, ERR_INVALID,
                   "Invalid value %s for configuration %s: Value must be at "
                   "least %" PRId64,
                   text, k->name, k->flags & CONFIG_NOT_ZERO ? 1 : low);
    if (v > high)
        return why(reterr, ERR_INVALID,
                   "Invalid value %s for configuration %s: Value must be no "
                   "more than %" PRId64,
                   text, k->name, high);
    return ERR_OK;
}

static err_t check_double(const struct config_key *k, const char *text, struct why *reterr)
{
    double v;

    if (!config_parse_double(text, &v))
        return why(reterr, ERR_INVALID,
                   "Invalid value %s for configuration %s: Not a number of "
                   "type DOUBLE",
                   text, k->name);
    if (k->low != INT64_MIN && v < (double)k->low)
        return why(reterr, ERR_INVALID,
                   "Invalid value %s for configuration %s: Value must be at "
                   "least %" PRId64,
                   text, k->name, k->low);
    if (k->high != INT64_MAX && v > (double)k->high)
        return why(reterr, ERR_INVALID,
                   "Invalid value %s for configuration %s: Value must be no "
                   "more than %" PRId64,
                   text, k->name, k->high);
    return ERR_OK;
}

/* "a,b" as "a, b". */
static const char *spaced(const char *choices, char *ret, size_t size)
{
    size_t n = 0;

    for (const char *p = choices; *p && n + 3 < size; p++) {
        ret[n++] = *p;
        if (*p == ',')
            ret[n++] = ' ';
    }
    ret[n] = '\0';
    return ret;
}

/* earliest, latest or by_duration:PnDTnHnMn.nS */
static bool is_offset_reset(const char *text)
{
    static const char by[] = "by_duration:";
    struct str s = config_trim(str_of(text));
    int64_t ms;
    char word[RESET_MAX];

    if (s.n >= sizeof(word))
        return false;
    memcpy(word, s.p, s.n);
    word[s.n] = '\0';
    return strcmp(word, "latest") == 0 || strcmp(word, "earliest") == 0 ||
           (strncmp(word, by, sizeof(by) - 1) == 0 &&
            config_parse_duration(word + sizeof(by) - 1, &ms));
}

static err_t check_text(const struct config_key *k, const char *text, struct why *reterr)
{
    char choices[CHOICES_MAX];

    if (k->flags & CONFIG_NON_EMPTY && !config_trim(str_of(text)).n)
        return why(reterr, ERR_INVALID,
                   "Invalid value %s for configuration %s: String must be non-empty", text,
                   k->name);
    if (k->flags & CONFIG_RESET && !is_offset_reset(text))
        return why(
            reterr, ERR_INVALID,
            "Invalid value %s for configuration %s: Invalid value `%s` for "
            "configuration %s. The value must be either 'earliest', 'latest' or of the format "
            "'by_duration:<PnDTnHnMn.nS>'.",
            text, k->name, text, k->name);
    if (!k->choices || is_choice(k, config_trim(str_of(text))))
        return ERR_OK;
    return why(reterr, ERR_INVALID,
               "Invalid value %s for configuration %s: String must be one of%s: %s",
               text, k->name, k->flags & CONFIG_ANY_CASE ? " (case insensitive)" : "",
               spaced(k->choices, choices, sizeof(choices)));
}

/* partition:broker, or nothing. */
static bool is_replica(struct str item)
{
    const char *colon = item.n ? memchr(item.p, ':', item.n) : NULL;
    size_t digits = 0;

    for (size_t i = 0; i < item.n; i++)
        digits += item.p[i] >= '0' && item.p[i] <= '9';
    return !item.n ||
           (colon && colon != item.p && colon + 1 != item.p + item.n && digits == item.n - 1);
}

static err_t check_item(const struct config_key *k, const char *text, struct str item,
                        struct why *reterr)
{
    char choices[CHOICES_MAX];

    if (!item.n && (k->choices || k->flags & CONFIG_DISTINCT))
        return why(reterr, ERR_INVALID, "Configuration '%s' values must not be empty.", k->name);
    if (k->flags & CONFIG_PLUG_IN && !is_choice(k, item))
        return why(reterr, ERR_INVALID,
                   "Invalid value %s for configuration %s: Class %.*s could not be found.", text,
                   k->name, STR_ARG(item));
    if (k->choices && !is_choice(k, item))
        return why(reterr, ERR_INVALID,
                   "Invalid value %.*s for configuration %s: String must "
                   "be one of: %s",
                   STR_ARG(item), k->name, spaced(k->choices, choices, sizeof(choices)));
    if (k->flags & CONFIG_REPLICAS && !is_replica(item))
        return why(reterr, ERR_INVALID,
                   "Invalid value %s for configuration %s: %s must be the literal '*' or a "
                   "list of replicas in the following format: "
                   "[partitionId]:[brokerId],[partitionId]:[brokerId],...",
                   text, k->name, k->name);
    return ERR_OK;
}

/* Recognizes the usual form of a list of replicas in one pass, because it can have thousands of items. */
static bool is_plain_replica_list(struct str list)
{
    char separator = ':';
    bool has_digit = false;

    for (size_t i = 0; i < list.n; i++) {
        bool is_digit = list.p[i] >= '0' && list.p[i] <= '9';

        if (!is_digit && (!has_digit || list.p[i] != separator))
            return false;
        if (!is_digit)
            separator = separator == ':' ? ',' : ':';
        has_digit = is_digit;
    }
    return has_digit && separator == ',';
}

/* Items that are given twice count once. */
static err_t check_list(const struct config_key *k, const char *text, struct why *reterr)
{
    struct str all = config_list(text), item;
    err_t e = ERR_OK;

    if (!all.n && k->flags & CONFIG_NON_EMPTY)
        return why(reterr, ERR_INVALID, "Configuration '%s' must not be empty.", k->name);
    if (k->flags & CONFIG_REPLICAS && (str_is(all, "*") || is_plain_replica_list(all)))
        return ERR_OK;
    while (!e && config_cut_item(&all, &item))
        e = check_item(k, text, item, reterr);
    return e;
}

/* Java classes cannot be loaded here. Apache Kafka's own say how something is done that klamm does
 * its own way; others would decide or forbid, and nothing may pass for decided. */
static err_t check_class(const struct config_key *k, const char *text, struct why *reterr)
{
    static const char kafkas[] = "org.apache.kafka.";
    struct str name = config_trim(str_of(text));
    bool is_zookeeper_authorizer = str_is(name, "kafka.security.auth.SimpleAclAuthorizer") ||
                                   str_is(name, "kafka.security.authorizer.AclAuthorizer");

    if (k->flags & CONFIG_PLUG_IN ? k->choices && is_choice(k, name)
                                  : name.n > sizeof(kafkas) &&
                                        !memcmp(name.p, kafkas, sizeof(kafkas) - 1))
        return ERR_OK;
    return why(reterr, ERR_INVALID,
               "Invalid value %s for configuration %s: Class %.*s could not be found.%s", text,
               k->name, STR_ARG(name),
               is_zookeeper_authorizer ? " Use org.apache.kafka.metadata.authorizer.StandardAuthorizer, and "
                                         "create the ACLs again." : "");
}

err_t config_key_check(const struct config_key *k, const char *text, struct why *reterr)
{
    bool flag;

    switch (k->type) {
    case CONFIG_BOOLEAN:
        return config_parse_bool(text, &flag)
                   ? ERR_OK
                   : why(reterr, ERR_INVALID,
                         "Invalid value %s for configuration %s: Expected "
                         "value to be either true or false",
                         text, k->name);
    case CONFIG_INT:
    case CONFIG_SHORT:
    case CONFIG_LONG:
        return check_integer(k, text, reterr);
    case CONFIG_DOUBLE:
        return check_double(k, text, reterr);
    case CONFIG_STRING:
        if (k->flags & CONFIG_PLUG_IN)
            return config_trim(str_of(text)).n ? check_class(k, text, reterr) : ERR_OK;
        return check_text(k, text, reterr);
    case CONFIG_LIST:
        return check_list(k, text, reterr);
    case CONFIG_CLASS:
        return check_class(k, text, reterr);
    case CONFIG_UNKNOWN:
    case CONFIG_PASSWORD:
        return ERR_OK;
    }
    return ERR_OK;
}

err_t config_change_check(const char *name, const char *text, struct why *reterr)
{
    static const struct {
        const char *name;
        bool below;
    } zeros[] = { { "log.retention.ms", false },
                  { "max.connections", true },
                  { "max.connection.creation.rate", true } };
    const char *base;
    const struct config_key *k = config_broker_key_of(name, &base);
    err_t e = k ? config_key_check(k, text, reterr) : ERR_OK;
    int64_t v;

    for (size_t i = 0; i < ARRAY_LEN(zeros) && !e; i++)
        if (strcmp(zeros[i].name, base) == 0 && config_parse_int64(text, &v) &&
            (!v || (v < 0 && zeros[i].below)))
            return zeros[i].below
                       ? why(reterr, ERR_INVALID, "Invalid %s %" PRId64, base, v)
                       : why(reterr, ERR_INVALID,
                             "Invalid value %s for configuration %s: Value must not be %" PRId64, text,
                             name, v);
    return e ? e : config_security_check_change(name, text, reterr);
}

/* Whether a record of one broker, or of the cluster, may set it (KIP-226). */
static bool may_change(const char *name, bool per_broker)
{
    const char *base;
    const struct config_key *k = config_broker_key_of(name, &base);

    if (!k)
        return true;
    if (base != name)
        return per_broker || config_listener_key_is_clusters(base);
    return k->update == CONFIG_CLUSTER_WIDE || (per_broker && k->update == CONFIG_PER_BROKER);
}

const char *config_record_text(int8_t type, struct str resource, const char *name, const char *text,
                               struct arena *a)
{
    enum { TOPIC = 2, BROKER = 4, CLIENT_METRICS = 16, GROUP = 32 };
    const struct config_key *k = type == TOPIC            ? config_topic_key(name)
                                 : type == BROKER         ? config_broker_key_of(name, NULL)
                                 : type == CLIENT_METRICS ? config_client_metrics_key(name)
                                 : type == GROUP          ? config_group_key(name)
                                                          : NULL;
    struct why why;

    if (type == BROKER && (!may_change(name, resource.n) || config_change_check(name, text, &why)))
        return NULL;
    if (!k)
        return text;
    return config_key_check(k, text, &why) ? NULL : config_key_text(k, text, a);
}
