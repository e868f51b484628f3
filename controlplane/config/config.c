#include "controlplane/config/config.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "common/cidr.h"
#include "common/fs.h"
#include "common/log.h"
#include "common/utf8.h"
#include "common/yaml.h"
#include "controlplane/config/names.h"
#include "controlplane/config/settings.h"

enum {
    SECRET_BYTES_MIN = 16,
    SECRET_BYTES_MAX = 256,
    SECRET_FILE_BYTES_MAX = 4096,
    SUBNET_BITS_MAX = 28,
    NETWORK_BITS_MAX = 32,
};

/* A required text that is not empty, copied. */
static err_t get_text(const json_t *o, const char *where, const char *key, char **ret, struct why *reterr)
{
    const char *text = json_string_value(json_object_get(o, key));

    if (!text || !*text)
        return why(reterr, ERR_INVALID, "%s%s: is required and must be a non-empty string", where, key);
    *ret = mem_strdup(text);
    return ERR_OK;
}

/* A text that others name in ARNs, headers and command lines. */
static err_t get_word(const json_t *o, const char *where, const char *key, char **ret,
                      struct why *reterr)
{
    err_t e = get_text(o, where, key, ret, reterr);

    if (!e && (*ret)[strspn(*ret, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-")])
        e = why(reterr, ERR_INVALID, "%s%s: '%s' may contain only letters, digits, '.', '_' and '-'", where,
                key, *ret);
    return e;
}

/* "10.0.0.5:8443" or "[fd00::5]:8443"; absent is fine when not `required`. */
static err_t get_address(const json_t *o, const char *where, const char *key, bool required,
                         struct address *ret, struct why *reterr)
{
    const char *text = json_string_value(json_object_get(o, key));
    const char *colon = text ? strrchr(text, ':') : NULL;
    bool brackets = text && *text == '[' && colon && colon[-1] == ']';
    size_t n = colon ? (size_t)(colon - text) - (brackets ? 2 : 0) : 0;
    uint8_t a[sizeof(struct in6_addr)];
    char *end;
    long port;

    /* Refusing an optional address that is not a string would stop an installation that runs with one. */
    if (!text && !required && json_object_get(o, key))
        log_event(LOG_ERROR, "setting_ignored", "key=%s%s reason=\"must be ADDRESS:PORT\"", where, key);
    if (!text && !required)
        return ERR_OK;
    if (!colon || n >= sizeof(ret->host))
        return why(reterr, ERR_INVALID, "%s%s: '%s' must be ADDRESS:PORT", where, key, text ? text : "");
    memcpy(ret->host, text + brackets, n);
    ret->host[n] = '\0';
    port = strtol(colon + 1, &end, 10);
    if (*end || port < 1 || port > 65535 || inet_pton(brackets ? AF_INET6 : AF_INET, ret->host, a) != 1)
        return why(reterr, ERR_INVALID,
                   "%s%s: '%s' must be an IP address (IPv6 in brackets) and a port from 1 to 65535", where,
                   key, text);
    ret->port = (uint16_t)port;
    return ERR_OK;
}

static err_t read_rest(struct config *c, const json_t *root, struct why *reterr)
{
    const json_t *o = json_object_get(root, "rest");
    err_t e = settings_check_keys(o, "rest.", reterr);

    if (!e)
        e = get_address(o, "rest.", "listen", true, &c->rest, reterr);
    if (!e)
        e = get_address(o, "rest.", "loopback_http", false, &c->rest_http, reterr);
    /* This listener serves metrics without a token. */
    if (!e && c->rest_http.port && strncmp(c->rest_http.host, "127.", 4) != 0)
        e = why(reterr, ERR_INVALID, "rest.loopback_http: '%s' must be a loopback address (127.x.y.z)",
                c->rest_http.host);
    if (!e && json_object_get(o, "insecure_http"))
        e = get_address(o, "rest.", "insecure_http", true, &c->rest_insecure, reterr);
    return e;
}

/* "365d": a whole number of seconds, minutes, hours or days. */
static err_t get_duration(const json_t *o, const char *where, const char *key, int64_t low_s, int64_t high_s,
                          int64_t *ret, struct why *reterr)
{
    const char *text = settings_get_value(o, where, key);
    char *end;
    long long n = strtoll(text, &end, 10);
    int64_t unit = 0;

    if (*end && !end[1])
        unit = *end == 's' ? 1 : *end == 'm' ? 60 : *end == 'h' ? 3600 : *end == 'd' ? 86400 : 0;
    if (!unit || n < 0 || n > high_s / unit || n * unit < low_s)
        return why(reterr, ERR_INVALID,
                   "%s%s: '%s' must be a duration from %llds to %lldd, written as a whole number followed by "
                   "s, m, h or d",
                   where, key, text, (long long)low_s, (long long)high_s / 86400);
    *ret = n * unit;
    return ERR_OK;
}

/* "https://HOST:PORT", without the slash that may end it. */
static bool take_url(struct config *c, const char *text)
{
    size_t n = strlen(text), host_n;
    const char *port;
    char *end;
    long number;

    while (n && text[n - 1] == '/')
        n--;
    c->urls[c->urls_n] = mem_strndup(text, n);
    text = c->urls[c->urls_n++];
    port = strrchr(text, ':');
    if (strncmp(text, "https://", 8) != 0 || !port || port < text + 9)
        return false;
    host_n = (size_t)(port - text - 8);
    number = strtol(port + 1, &end, 10);
    return port[1] >= '0' && port[1] <= '9' && !*end && number >= 1 && number <= 65535 &&
           strspn(text + 8, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-") == host_n;
}

/* A list, or one text. */
static err_t read_urls(struct config *c, const json_t *o, struct why *reterr)
{
    json_t *urls = json_object_get(o, "urls");
    size_t n = json_is_string(urls) ? 1 : json_array_size(urls);

    if (urls && (!n || n > CONFIG_URLS_MAX))
        return why(reterr, ERR_INVALID, "agents.urls: must be a list of 1 to %d URLs", CONFIG_URLS_MAX);
    for (size_t i = 0; i < n; i++) {
        const char *url = json_string_value(json_is_string(urls) ? urls : json_array_get(urls, i));

        if (!url || !take_url(c, url))
            return why(reterr, ERR_INVALID, "agents.urls: '%s' must be https://HOST:PORT", url ? url : "");
    }
    return ERR_OK;
}

static err_t read_accepted_names(struct config *c, const json_t *o, struct why *reterr)
{
    enum { ACCEPTED_MAX = 1000 };
    json_t *names = json_object_get(o, "accept_unavailable");
    bool is_valid = !names || (json_is_array(names) && json_array_size(names) <= ACCEPTED_MAX);

    for (size_t i = 0; is_valid && i < json_array_size(names); i++)
        is_valid = json_string_length(json_array_get(names, i)) > 0;
    if (!is_valid)
        return why(reterr, ERR_INVALID, "agents.accept_unavailable: must be a list of up to %d names",
                   ACCEPTED_MAX);
    c->accept_unavailable = json_incref(names);
    return ERR_OK;
}

static err_t read_agents(struct config *c, const json_t *root, struct why *reterr)
{
    const json_t *o = json_object_get(root, "agents");
    const char *lost_after = json_string_value(json_object_get(o, "lost_after"));
    bool never = lost_after && strcmp(lost_after, "never") == 0;
    err_t e = settings_check_keys(o, "agents.", reterr);

    if (!e && !never)
        e = get_duration(o, "agents.", "lost_after", CONFIG_LOST_S_MIN, CONFIG_LOST_S_MAX, &c->lost_after_s,
                         reterr);
    if (!e)
        e = get_duration(o, "agents.", "certificate_lifetime", CONFIG_CERTIFICATE_S_MIN,
                         CONFIG_CERTIFICATE_S_MAX, &c->certificate_lifetime_s, reterr);
    if (!e)
        e = read_urls(c, o, reterr);
    if (!e)
        e = read_accepted_names(c, o, reterr);
    return e ? e : get_address(o, "agents.", "listen", true, &c->agents, reterr);
}

/* "10.0.0.0/16", all of it, of /8 to /`most` and without bits behind its mask. */
static err_t parse_cidr(const char *key, const char *text, unsigned most, struct cidr *ret,
                        struct why *reterr)
{
    if (!cidr_parse(str_of(text), ret) || ret->bits < 8 || ret->bits > most)
        return why(reterr, ERR_INVALID, "%s: '%s' must be an IPv4 CIDR block with a prefix from /8 to /%u",
                   key, text, most);
    if (!cidr_is_exact(ret))
        return why(reterr, ERR_INVALID, "%s: '%s' has host bits set; use the network address", key, text);
    return ERR_OK;
}

/* In the VPC, and sharing no address with a subnet before it: two clusters' brokers would clash. */
static err_t check_subnet(const struct config *c, const struct subnet *s, struct why *reterr)
{
    struct cidr vpc;
    err_t e = parse_cidr("vpc.cidr", c->vpc_cidr, SUBNET_BITS_MAX, &vpc, reterr);

    if (!e && (s->mask < vpc.mask || !cidr_has(&vpc, s->network)))
        return why(reterr, ERR_INVALID, "vpc.subnets.cidr: '%s' is not within vpc.cidr '%s'", s->cidr,
                   c->vpc_cidr);
    for (const struct subnet *o = c->subnets; !e && o != s; o++) {
        uint32_t wider = s->mask & o->mask;

        if ((s->network & wider) == (o->network & wider))
            return why(reterr, ERR_INVALID, "vpc.subnets.cidr: '%s' overlaps '%s' of subnet %s",
                       s->cidr, o->cidr, o->id);
    }
    return e;
}

static err_t read_subnet(struct config *c, const json_t *o, struct why *reterr)
{
    struct subnet *s = &c->subnets[c->subnets_n];
    struct cidr cidr = { 0 };
    err_t e;

    if (c->subnets_n == CONFIG_SUBNETS_MAX)
        return why(reterr, ERR_TOO_LARGE, "vpc.subnets: at most %d subnets are allowed", CONFIG_SUBNETS_MAX);
    e = settings_check_keys(o, "vpc.subnets.", reterr);
    if (!e)
        e = get_text(o, "vpc.subnets.", "id", &s->id, reterr);
    if (!e)
        e = get_word(o, "vpc.subnets.", "zone", &s->zone, reterr);
    if (!e)
        e = get_text(o, "vpc.subnets.", "cidr", &s->cidr, reterr);
    if (!e && config_subnet(c, s->id) && config_subnet(c, s->id) != s)
        e = why(reterr, ERR_INVALID, "vpc.subnets.id: '%s' is listed twice", s->id);
    if (!e)
        e = parse_cidr("vpc.subnets.cidr", s->cidr, SUBNET_BITS_MAX, &cidr, reterr);
    s->network = cidr.network;
    s->mask = cidr.mask;
    if (!e)
        e = check_subnet(c, s, reterr);
    c->subnets_n++;
    return e;
}

static err_t read_vpc(struct config *c, const json_t *root, struct why *reterr)
{
    const json_t *o = json_object_get(root, "vpc"), *subnets = json_object_get(o, "subnets");
    err_t e = settings_check_keys(o, "vpc.", reterr);

    if (!e)
        e = get_text(o, "vpc.", "id", &c->vpc_id, reterr);
    if (!e)
        e = get_text(o, "vpc.", "cidr", &c->vpc_cidr, reterr);
    if (!e)
        e = get_text(o, "vpc.", "security_group", &c->security_group, reterr);
    if (!e && !json_array_size(subnets))
        e = why(reterr, ERR_INVALID, "vpc.subnets: must list at least one subnet with id, zone and cidr");
    for (size_t i = 0; !e && i < json_array_size(subnets); i++)
        e = read_subnet(c, json_array_get(subnets, i), reterr);
    return e;
}

static err_t read_network(struct config *c, const json_t *o, struct why *reterr)
{
    struct network *n = &c->networks[c->networks_n];
    struct cidr cidr;
    err_t e;

    if (c->networks_n == CONFIG_NETWORKS_MAX)
        return why(reterr, ERR_TOO_LARGE, "networks: at most %d networks are allowed", CONFIG_NETWORKS_MAX);
    c->networks_n++;
    e = settings_check_keys(o, "networks.", reterr);
    if (!e)
        e = get_text(o, "networks.", "id", &n->id, reterr);
    if (!e)
        e = get_text(o, "networks.", "cidr", &n->cidr, reterr);
    return e ? e : parse_cidr("networks.cidr", n->cidr, NETWORK_BITS_MAX, &cidr, reterr);
}

/* A path of the file: from the file's own directory unless it is absolute. */
char *config_path_from(const char *file, const char *path)
{
    const char *slash = strrchr(file, '/');

    if (*path == '/' || !slash)
        return mem_strdup(path);
    return mem_printf("%.*s/%s", (int)(slash - file), file, path);
}

static err_t get_domain(const json_t *o, const char *where, const char *key, char **ret, struct why *reterr)
{
    err_t e = json_object_get(o, key) ? get_text(o, where, key, ret, reterr) : ERR_OK;

    if (!e && *ret && (!name_is_good(*ret) || strpbrk(*ret, ":*") || strlen(*ret) > CONFIG_DOMAIN_BYTES_MAX))
        e = why(reterr, ERR_INVALID, "%s%s: '%.160s' must be a DNS name of at most %d characters", where, key,
                *ret, CONFIG_DOMAIN_BYTES_MAX);
    return e;
}

/* Without a word the VPC's addresses say it. */
static err_t read_network_of_brokers(struct config *c, const json_t *o, struct why *reterr)
{
    bool loopback = strncmp(c->vpc_cidr, "127.", 4) == 0;
    const char *own = loopback ? "loopback" : "addresses";
    OWNED_MEM char *network = NULL;
    err_t e = json_object_get(o, "network") ? get_text(o, "brokers.", "network", &network, reterr) : ERR_OK;

    c->network = loopback ? CONFIG_LOOPBACK : CONFIG_ADDRESSES;
    if (!e && network && strcmp(network, "host") == 0)
        c->network = CONFIG_HOST;
    else if (!e && network && strcmp(network, own) != 0)
        e = why(reterr, ERR_INVALID,
                "brokers.network: '%.40s' cannot be used with vpc.cidr '%s'; use '%s' or 'host'", network,
                c->vpc_cidr, own);
    return e;
}

/* "20000-29999". */
static err_t read_ports(struct config *c, const json_t *o, struct why *reterr)
{
    const char *text = settings_get_value(o, "brokers.", "ports");
    char rest;

    if (sscanf(text, "%5d-%5d%c", &c->ports_first, &c->ports_last, &rest) != 2 || c->ports_first < 1024 ||
        c->ports_last > UINT16_MAX || c->ports_last - c->ports_first + 1 < CONFIG_PORTS_MIN)
        return why(
            reterr, ERR_INVALID,
            "brokers.ports: '%.40s' must be a range FIRST-LAST of at least %d ports between 1024 and 65535",
            text, CONFIG_PORTS_MIN);
    return ERR_OK;
}

static err_t read_exposure(struct config *c, const json_t *o, struct why *reterr)
{
    static const char *const modes[] = { "off", "advertised", "direct" };
    const char *text = settings_get_value(o, "brokers.", "expose");
    size_t i = 0;

    while (i < ARRAY_LEN(modes) && strcmp(text, modes[i]) != 0)
        i++;
    if (i == ARRAY_LEN(modes))
        return why(reterr, ERR_INVALID, "brokers.expose: must be off, advertised or direct");
    c->exposure = (enum config_exposure)i;
    if (c->exposure && (c->network != CONFIG_HOST || c->enforce_security_groups))
        return why(reterr, ERR_INVALID,
                   "brokers.expose: requires `network: host`, and cannot be used with "
                   "enforce_security_groups");
    return ERR_OK;
}

/* How brokers are reached. */
static err_t read_brokers(struct config *c, const char *config_path, const json_t *root,
                          struct why *reterr)
{
    const json_t *o = json_object_get(root, "brokers");
    OWNED_MEM char *names_dir = NULL;
    err_t e = settings_check_keys(o, "brokers.", reterr);

    if (!e)
        e = read_network_of_brokers(c, o, reterr);
    if (!e)
        e = read_ports(c, o, reterr);
    if (!e)
        e = read_exposure(c, o, reterr);
    if (!e)
        e = address_ranges_read(json_object_get(o, "address_ranges"), c->network == CONFIG_ADDRESSES,
                                &c->address_ranges, reterr);
    if (!e)
        e = get_domain(o, "brokers.", "domain", &c->domain, reterr);
    if (!e && json_object_get(o, "names_dir"))
        e = get_text(o, "brokers.", "names_dir", &names_dir, reterr);
    c->names_dir = names_dir ? config_path_from(config_path, names_dir) : mem_printf("%s/names", c->data_dir);
    return e;
}

/* What clients of other networks need. */
static err_t read_networks(struct config *c, const json_t *root, struct why *reterr)
{
    const json_t *networks = json_object_get(root, "networks");
    err_t e = ERR_OK;

    if (networks && !json_array_size(networks))
        return why(reterr, ERR_INVALID, "networks: must be a list of networks with id and cidr");
    for (size_t i = 0; !e && i < json_array_size(networks); i++)
        e = read_network(c, json_array_get(networks, i), reterr);
    return e ? e : get_domain(root, "", "client_domain", &c->client_domain, reterr);
}

static err_t get_number(const json_t *o, const char *where, const char *key, int64_t low, int64_t high,
                        int64_t *ret, struct why *reterr)
{
    const char *text = settings_get_value(o, where, key);
    char *end;
    long long n = strtoll(text, &end, 10);

    if (!*text || *end || n < low || n > high)
        return why(reterr, ERR_INVALID, "%s%s: '%s' must be a whole number from %lld to %lld", where, key,
                   text, (long long)low, (long long)high);
    *ret = n;
    return ERR_OK;
}

static err_t read_placement(struct config *c, const json_t *root, struct why *reterr)
{
    static const char *const keys[] = { "cpu_overcommit", "memory_overcommit", "storage_overcommit" };
    int64_t *const to[] = { &c->cpu_overcommit, &c->memory_overcommit, &c->storage_overcommit };
    const json_t *o = json_object_get(root, "placement");
    err_t e = settings_check_keys(o, "placement.", reterr);

    for (size_t i = 0; !e && i < ARRAY_LEN(keys); i++)
        e = get_number(o, "placement.", keys[i], 1, CONFIG_OVERCOMMIT_MAX, to[i], reterr);
    return e;
}

static err_t take_secret(const struct buf *text, const char *path, char **ret, struct why *reterr)
{
    struct str secret = utf8_trim(str_make((const char *)text->p, text->n));

    if (secret.n < SECRET_BYTES_MIN || secret.n > SECRET_BYTES_MAX)
        return why(reterr, ERR_INVALID,
                   "credentials.secret_file: the secret in %s has %zu characters, but must have %d to %d",
                   path, secret.n, SECRET_BYTES_MIN, SECRET_BYTES_MAX);
    for (size_t i = 0; i < secret.n; i++)
        if ((uint8_t)secret.p[i] < ' ')
            return why(reterr, ERR_INVALID,
                       "credentials.secret_file: %s must contain only the secret, on one line", path);
    *ret = mem_strndup(secret.p, secret.n);
    return ERR_OK;
}

static err_t read_key(struct config *c, const char *config_file, const json_t *o, struct why *reterr)
{
    OWNED_MEM char *file = NULL;
    OWNED_MEM char *path = NULL;
    OWNED_BUF secret = { 0 };
    struct access_key *k = &c->keys[c->keys_n];
    err_t e;

    if (c->keys_n == CONFIG_KEYS_MAX)
        return why(reterr, ERR_TOO_LARGE, "credentials: at most %d access keys are allowed", CONFIG_KEYS_MAX);
    e = settings_check_keys(o, "credentials.", reterr);
    if (!e)
        e = get_word(o, "credentials.", "access_key_id", &k->id, reterr);
    if (!e)
        e = get_text(o, "credentials.", "secret_file", &file, reterr);
    if (!e && config_secret(c, str_of(k->id)))
        e = why(reterr, ERR_INVALID, "credentials.access_key_id: '%s' is listed twice", k->id);
    c->keys_n++;
    if (e)
        return e;
    path = config_path_from(config_file, file);
    e = fs_read_all(fs_posix(), path, SECRET_FILE_BYTES_MAX, &secret);
    if (e)
        return why(reterr, e, "credentials.secret_file: %s: %s", path, fs_error_text(e));
    return take_secret(&secret, path, &k->secret, reterr);
}

/* More names by which this klammd is called: a list, or one text. */
static err_t read_names(struct config *c, const json_t *root, struct why *reterr)
{
    json_t *names = json_object_get(root, "names");
    size_t n = json_is_string(names) ? 1 : json_array_size(names);

    if (names && (!n || n > CONFIG_NAMES_MAX))
        return why(reterr, ERR_INVALID, "names: must be a list of 1 to %d names or addresses",
                   CONFIG_NAMES_MAX);
    for (size_t i = 0; i < n; i++) {
        const char *name =
            json_string_value(json_is_string(names) ? names : json_array_get(names, i));

        if (!name || !name_is_good(name))
            return why(reterr, ERR_INVALID,
                       "names: '%s' must be a DNS name or an IP address, without a port",
                       name ? name : "");
        c->names[c->names_n++] = mem_strdup(name);
    }
    return ERR_OK;
}

static err_t read_default_client_broker(struct config *c, const json_t *root, struct why *reterr)
{
    static const char *const modes[] = { "TLS", "TLS_PLAINTEXT", "PLAINTEXT" };
    const json_t *value = json_object_get(root, "default_client_broker");

    for (size_t i = 0; json_is_string(value) && i < ARRAY_LEN(modes); i++)
        if (strcasecmp(json_string_value(value), modes[i]) == 0)
            c->default_client_broker = modes[i];
    if (value && !c->default_client_broker)
        return why(reterr, ERR_INVALID, "default_client_broker: must be TLS, TLS_PLAINTEXT or PLAINTEXT");
    return ERR_OK;
}

static err_t read_encryption_at_rest(struct config *c, const json_t *root, struct why *reterr)
{
    static const char *const modes[] = { "off", "on", "required" };
    const char *text = settings_get_value(root, "", "encryption_at_rest");

    for (size_t i = 0; i < ARRAY_LEN(modes); i++) {
        if (strcmp(text, modes[i]) == 0) {
            c->encryption_at_rest = (enum config_encryption)i;
            return ERR_OK;
        }
    }
    return why(reterr, ERR_INVALID, "encryption_at_rest: must be off, on or required");
}

/* "4GiB": a whole number of MiB or GiB, from 16 MiB to 1 TiB. */
static err_t get_size(const json_t *o, const char *where, const char *key, int64_t *ret, struct why *reterr)
{
    const char *text = settings_get_value(o, where, key);
    char *end;
    long long n = strtoll(text, &end, 10);
    int64_t unit_mib = strcmp(end, "MiB") == 0 ? 1 : strcmp(end, "GiB") == 0 ? 1024 : 0;

    if (!unit_mib || n < 0 || n > (1 << 20) / unit_mib || n * unit_mib < 16)
        return why(reterr, ERR_INVALID,
                   "%s%s: '%s' must be a size from 16MiB to 1024GiB, written as a whole number followed by "
                   "MiB or GiB",
                   where, key, text);
    *ret = n * unit_mib << 20;
    return ERR_OK;
}

static err_t read_metrics(struct config *c, const json_t *root, struct why *reterr)
{
    const json_t *o = json_object_get(root, "metrics");
    err_t e = settings_check_keys(o, "metrics.", reterr);

    return e ? e : get_size(o, "metrics.", "max_size", &c->metrics_bytes_max, reterr);
}

static err_t read_logs(struct config *c, const json_t *root, struct why *reterr)
{
    const json_t *o = json_object_get(root, "logs");
    err_t e = settings_check_keys(o, "logs.", reterr);

    return e ? e : get_size(o, "logs.", "max_size", &c->logs_bytes_max, reterr);
}

static err_t read_all(struct config *c, const char *path, const json_t *root, struct why *reterr)
{
    const json_t *credentials = json_object_get(root, "credentials");
    OWNED_MEM char *data_dir = NULL;
    OWNED_MEM char *audit_log = NULL;
    err_t e = settings_check_keys(root, "", reterr);

    if (!e)
        e = get_text(root, "", "data_dir", &data_dir, reterr);
    if (!e)
        c->data_dir = config_path_from(path, data_dir);
    if (!e && json_object_get(root, "audit_log"))
        e = get_text(root, "", "audit_log", &audit_log, reterr);
    if (!e && audit_log)
        c->audit_log = config_path_from(path, audit_log);
    if (!e)
        e = get_word(root, "", "region", &c->region, reterr);
    if (!e)
        e = get_text(root, "", "account_id", &c->account_id, reterr);
    if (!e && (strlen(c->account_id) != 12 || strspn(c->account_id, "0123456789") != 12))
        e = why(reterr, ERR_INVALID, "account_id: '%s' must have 12 digits", c->account_id);
    if (!e)
        e = settings_get_flag(root, "", "read_records", &c->read_records, reterr);
    if (!e)
        e = settings_get_flag(root, "", "produce_records", &c->produce_records, reterr);
    if (!e)
        e = settings_get_flag(root, "", "strict_permissions", &c->strict_permissions, reterr);
    if (!e)
        e = settings_get_flag(root, "", "enforce_security_groups", &c->enforce_security_groups, reterr);
    if (!e)
        e = read_default_client_broker(c, root, reterr);
    if (!e)
        e = read_encryption_at_rest(c, root, reterr);
    if (!e)
        e = read_rest(c, root, reterr);
    if (!e)
        e = read_agents(c, root, reterr);
    if (!e)
        e = read_vpc(c, root, reterr);
    if (!e)
        e = read_brokers(c, path, root, reterr);
    if (!e)
        e = read_placement(c, root, reterr);
    if (!e)
        e = read_metrics(c, root, reterr);
    if (!e)
        e = read_logs(c, root, reterr);
    if (!e)
        e = read_names(c, root, reterr);
    if (!e)
        e = read_networks(c, root, reterr);
    if (!e && !json_array_size(credentials))
        e = why(reterr, ERR_INVALID,
                "credentials: must list at least one access_key_id with its secret_file");
    for (size_t i = 0; !e && i < json_array_size(credentials); i++)
        e = read_key(c, path, json_array_get(credentials, i), reterr);
    return e;
}

err_t config_load(const char *path, struct config **ret, struct why *reterr)
{
    OWNED(config) c = mem_new(struct config);
    struct why reason;
    json_auto_t *root = NULL;
    err_t e = yaml_load(path, &root, reterr);

    if (e)
        return e;
    if (json_is_object(root) && !json_object_size(root))
        e = why(&reason, ERR_INVALID, "the file has no settings; see klammd.yaml(5) for the required ones");
    else
        e = read_all(c, path, root, &reason);
    if (!e)
        e = webhooks_read(&c->webhooks, json_object_get(root, "webhooks"), path, c->region, c->account_id,
                          &reason);
    if (!e)
        e = serverless_policy_read(json_object_get(root, "serverless"), &c->serverless, &reason);
    if (!e)
        e = objects_config_read(&c->objects, json_object_get(root, "object_store"), path, &reason);
    if (!e)
        e = etcd_config_read(&c->etcd, json_object_get(root, "etcd"), path, &reason);
    if (!e)
        c->shared_settings = etcd_config_print_shared(root);
    if (e)
        return why(reterr, e, "%s: %s", path, reason.text);
    *ret = c;
    c = NULL;
    return ERR_OK;
}

struct config *config_free(struct config *c)
{
    if (!c)
        return NULL;
    for (unsigned i = 0; i < c->subnets_n; i++) {
        mem_free(c->subnets[i].id);
        mem_free(c->subnets[i].zone);
        mem_free(c->subnets[i].cidr);
    }
    for (unsigned i = 0; i < c->keys_n; i++) {
        mem_free(c->keys[i].id);
        mem_free(c->keys[i].secret);
    }
    for (unsigned i = 0; i < c->names_n; i++)
        mem_free(c->names[i]);
    for (unsigned i = 0; i < c->urls_n; i++)
        mem_free(c->urls[i]);
    for (unsigned i = 0; i < c->networks_n; i++) {
        mem_free(c->networks[i].id);
        mem_free(c->networks[i].cidr);
    }
    json_decref(c->accept_unavailable);
    webhooks_done(&c->webhooks);
    objects_config_done(&c->objects);
    etcd_config_done(&c->etcd);
    mem_free(c->shared_settings);
    mem_free(c->domain);
    mem_free(c->names_dir);
    mem_free(c->client_domain);
    mem_free(c->data_dir);
    mem_free(c->audit_log);
    mem_free(c->region);
    mem_free(c->account_id);
    mem_free(c->vpc_id);
    mem_free(c->vpc_cidr);
    mem_free(c->security_group);
    mem_free(c);
    return NULL;
}

const struct subnet *config_subnet(const struct config *c, const char *id)
{
    for (unsigned i = 0; i < c->subnets_n; i++)
        if (c->subnets[i].id && strcmp(c->subnets[i].id, id) == 0)
            return &c->subnets[i];
    return NULL;
}

bool config_has_network(const struct config *c, const char *id)
{
    for (unsigned i = 0; i < c->networks_n; i++)
        if (strcmp(c->networks[i].id, id) == 0)
            return true;
    return strcmp(c->vpc_id, id) == 0;
}

const char *config_secret(const struct config *c, struct str access_key)
{
    for (unsigned i = 0; i < c->keys_n; i++)
        if (str_is(access_key, c->keys[i].id))
            return c->keys[i].secret;
    return NULL;
}
