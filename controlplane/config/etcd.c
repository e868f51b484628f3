#include "controlplane/config/etcd.h"

#include <arpa/inet.h>
#include <stdlib.h>

#include "controlplane/config/config.h"
#include "controlplane/config/names.h"
#include "controlplane/config/settings.h"

#define WORD_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

enum { PREFIX_MAX = 128, LEASE_S_MIN = 2, LEASE_S_MAX = 60 };

static char *copy_without_final_slashes(const char *text)
{
    size_t n = strlen(text);

    while (n && text[n - 1] == '/')
        n--;
    return mem_strndup(text, n);
}

static bool is_loopback(const char *host)
{
    struct in_addr a;

    return strcmp(host, "localhost") == 0 || strcmp(host, "[::1]") == 0 ||
           (inet_pton(AF_INET, host, &a) == 1 && ntohl(a.s_addr) >> 24 == IN_LOOPBACKNET);
}

static err_t check_endpoint(const char *url, struct why *reterr)
{
    bool is_plain = strncmp(url, "http://", 7) == 0, is_tls = strncmp(url, "https://", 8) == 0;
    const char *start = url + (is_tls ? 8 : is_plain ? 7 : 0), *colon = strrchr(start, ':');
    OWNED_MEM char *host = mem_strndup(start, colon ? (size_t)(colon - start) : 0);
    char *end = NULL;
    long port = colon ? strtol(colon + 1, &end, 10) : 0;

    if (!(is_plain || is_tls) || !*host || host[strspn(host, WORD_CHARACTERS "[:]")] || port < 1 ||
        port > UINT16_MAX || *end)
        return why(reterr, ERR_INVALID, "etcd.endpoints: '%.200s' must be https://HOST:PORT", url);
    if (is_plain && !is_loopback(host))
        return why(reterr, ERR_INVALID, "etcd.endpoints: '%.200s' must use https, or be a loopback address",
                   url);
    return ERR_OK;
}

static err_t read_endpoints(struct etcd_config *c, const json_t *value, struct why *reterr)
{
    size_t n = json_is_string(value) ? 1 : json_array_size(value);
    err_t e = ERR_OK;

    if (!n || n > ETCD_ENDPOINTS_MAX)
        return why(reterr, ERR_INVALID, "etcd.endpoints: must be a list of 1 to %d URLs", ETCD_ENDPOINTS_MAX);
    for (size_t i = 0; !e && i < n; i++) {
        const char *url = json_string_value(json_is_string(value) ? value : json_array_get(value, i));

        c->endpoints[c->endpoints_n] = copy_without_final_slashes(url ? url : "");
        e = check_endpoint(c->endpoints[c->endpoints_n++], reterr);
    }
    return e;
}

static err_t read_lease(struct etcd_config *c, const char *text, struct why *reterr)
{
    char *end;

    c->lease_s = strtol(text, &end, 10);
    if (strcmp(end, "s") != 0 || c->lease_s < LEASE_S_MIN || c->lease_s > LEASE_S_MAX)
        return why(reterr, ERR_INVALID, "etcd.lease: '%.40s' must be a duration from %ds to %ds", text,
                   LEASE_S_MIN, LEASE_S_MAX);
    return ERR_OK;
}

static err_t read_texts(struct etcd_config *c, const json_t *section, const char *config_path,
                        struct why *reterr)
{
    const struct {
        const char *key;
        char **member;
    } settings[] = {
        { "ca_file", &c->ca_file }, { "cert_file", &c->cert_file }, { "key_file", &c->key_file },
        { "prefix", &c->prefix },   { "name", &c->name },           { "address", &c->address },
    };

    for (size_t i = 0; i < ARRAY_LEN(settings); i++) {
        const char *key = settings[i].key, *text = json_string_value(json_object_get(section, key));

        if (!json_object_get(section, key))
            continue;
        if (!text || !*text)
            return why(reterr, ERR_INVALID, "etcd.%s: must be a non-empty string", key);
        if (strstr(key, "_file"))
            *settings[i].member = config_path_from(config_path, text);
        else
            *settings[i].member = copy_without_final_slashes(text);
    }
    if (!c->prefix)
        c->prefix = mem_strdup(settings_get_value(section, "etcd.", "prefix"));
    return ERR_OK;
}

static bool is_word(const char *text, const char *characters, size_t most)
{
    return *text && strlen(text) <= most && !text[strspn(text, characters)];
}

static err_t check_settings(const struct etcd_config *c, struct why *reterr)
{
    if (!c->name || !is_word(c->name, WORD_CHARACTERS, ETCD_NAME_MAX))
        return why(reterr, ERR_INVALID,
                   "etcd.name: is required, and must have 1 to %d letters, digits, '.', '_' or '-'",
                   ETCD_NAME_MAX);
    if (!is_word(c->prefix, WORD_CHARACTERS "/", PREFIX_MAX))
        return why(reterr, ERR_INVALID,
                   "etcd.prefix: must have 1 to %d letters, digits, '/', '.', '_' or '-'", PREFIX_MAX);
    if (c->address && (!name_is_good(c->address) || strchr(c->address, '*')))
        return why(reterr, ERR_INVALID,
                   "etcd.address: '%.200s' must be a DNS name or an IP address, without a port", c->address);
    if (!c->cert_file != !c->key_file)
        return why(reterr, ERR_INVALID, "etcd: cert_file and key_file must be set together");
    return ERR_OK;
}

err_t etcd_config_read(struct etcd_config *ret, const json_t *section, const char *config_path,
                       struct why *reterr)
{
    err_t e = settings_check_keys(section, "etcd.", reterr);

    *ret = (struct etcd_config){ 0 };
    if (!e)
        e = read_lease(ret, settings_get_value(section, "etcd.", "lease"), reterr);
    if (!e)
        e = settings_get_flag(section, "etcd.", "strict_unlock", &ret->has_strict_unlock, reterr);
    if (e || !section)
        return e;
    e = read_texts(ret, section, config_path, reterr);
    if (!e)
        e = read_endpoints(ret, json_object_get(section, "endpoints"), reterr);
    return e ? e : check_settings(ret, reterr);
}

void etcd_config_done(struct etcd_config *c)
{
    for (unsigned i = 0; i < c->endpoints_n; i++)
        mem_free(c->endpoints[i]);
    mem_free(c->ca_file);
    mem_free(c->cert_file);
    mem_free(c->key_file);
    mem_free(c->prefix);
    mem_free(c->name);
    mem_free(c->address);
    *c = (struct etcd_config){ 0 };
}

char *etcd_config_print_shared(const json_t *root)
{
    static const char *const own[] = { "data_dir", "rest", "names", "audit_log", "metrics", "logs", "etcd" };
    json_auto_t *shared = json_deep_copy(root);

    for (size_t i = 0; i < ARRAY_LEN(own); i++)
        json_object_del(shared, own[i]);
    json_object_del(json_object_get(shared, "agents"), "listen");
    json_object_del(json_object_get(shared, "brokers"), "names_dir");
    return json_dumps(shared, JSON_COMPACT | JSON_SORT_KEYS);
}
