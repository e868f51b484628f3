#include "broker/net/conn_limits.h"

#include <ctype.h>
#include <netdb.h>
#include <sys/resource.h>

#include "broker/net/conn.h"
#include "broker/net/ip_rates.h"
#include "common/invariant.h"
#include "common/log.h"

struct address {
    uint8_t b[16], n;
};

struct override {
    struct address a;
    uint32_t most;
};

struct conn_limits {
    struct list listeners; /* listener.limited */
    unsigned listeners_n;
    uint32_t most, address_most;
    int64_t rate_most;
    struct accept_rate rate;
    struct map addresses; /* of a connection -> how many it has */
    struct override *overrides;
    unsigned overrides_n;
    char *overrides_text; /* what they were made of */
    struct ip_rates rates;
    struct request_memory memory;
    struct backlog backlog;
    int first_reserved_fd;
};

struct conn_limits *conn_limits_new(struct loop *loop)
{
    struct conn_limits *c = mem_new(struct conn_limits);

    c->rates.loop = loop;
    request_memory_init(&c->memory, loop);
    backlog_init(&c->backlog, loop);
    c->first_reserved_fd = INT32_MAX;

    list_init(&c->listeners);
    c->most = c->address_most = INT32_MAX;
    c->rate_most = INT32_MAX;
    return c;
}

struct conn_limits *conn_limits_free(struct conn_limits *c)
{
    if (!c)
        return NULL;
    INVARIANT(list_empty(&c->listeners));
    ip_rates_done(&c->rates);
    request_memory_done(&c->memory);
    map_done(&c->addresses);
    mem_free(c->overrides);
    mem_free(c->overrides_text);
    mem_free(c);
    return NULL;
}

/* ---- the whole ---- */

static uint32_t total(const struct conn_limits *c)
{
    uint32_t n = 0;

    list_each(node, &c->listeners)
        n += listener_connections(list_item(node, struct listener, limited));
    return n;
}

static bool is_exempt(const struct listener *l)
{
    return l->o.privileged && !l->o.controller && l->o.limits->listeners_n > 1;
}

static struct conn *idlest_client(const struct conn_limits *c)
{
    struct conn *found = NULL;

    list_each(node, &c->listeners) {
        const struct listener *l = list_item(node, struct listener, limited);

        if (is_exempt(l) || l->o.is_management)
            continue;
        list_each(at, &l->conns) {
            struct conn *one = list_item(at, struct conn, node);

            if (one->closing)
                continue;
            if (!found || one->active_ms < found->active_ms)
                found = one;
            break; /* the least recently active is first */
        }
    }
    return found;
}

/* Their turn has not ended yet. */
static uint32_t leaving(const struct conn_limits *c)
{
    uint32_t n = 0;

    list_each_item (l, &c->listeners, const struct listener, limited)
        list_each(at, &l->conns)
            n += list_item(at, struct conn, node)->closing;
    return n;
}

/* Clients go until the rest fits. */
static void shed(struct conn_limits *c)
{
    uint32_t n = total(c);
    struct conn *one;

    if (n <= c->most)
        return;
    for (n -= leaving(c); n > c->most && (one = idlest_client(c)); n--) {
        if (listener_is_to_tell(one->l, &one->l->refusal_told_ms))
            log_event(LOG_WARN, "client_disconnected", "listener=%s reason=max.connections limit=%u",
                      one->l->name, c->most);
        conn_close(one, "max.connections");
    }
}

const char *conn_limits_full(const struct listener *l, uint32_t *ret_limit)
{
    const struct conn_limits *c = l->o.limits;

    if (l->o.is_management)
        return NULL;
    *ret_limit = l->o.connections_max;
    if (listener_connections(l) >= l->o.connections_max)
        return "max.connections";
    if (!c || is_exempt(l) || total(c) < c->most)
        return NULL;
    *ret_limit = c->most;
    return "max.connections";
}

int64_t conn_limits_came(struct listener *l, int64_t now_ms)
{
    struct conn_limits *c = l->o.limits;
    int64_t all_ms = 0, own_ms;

    if (!c)
        return 0;
    if (is_exempt(l))
        shed(c);
    if (l->o.is_management)
        return 0;
    if (!is_exempt(l))
        all_ms = accept_rate_note(&c->rate, now_ms, c->rate_most);
    own_ms = accept_rate_note(&l->rate, now_ms, l->rate_most);
    return own_ms > all_ms ? own_ms : all_ms;
}

/* The kernel hands out the lowest free descriptor, so keeping clients below a number needs no count of what
 * else is open. Controllers are peers. */
bool conn_limits_is_reserved(const struct listener *l, int fd)
{
    return l->o.limits && fd >= l->o.limits->first_reserved_fd && !l->o.controller && !is_exempt(l);
}

struct request_memory *conn_limits_memory(const struct listener *l)
{
    return l->o.limits && l->o.limits->memory.budget && !is_exempt(l) ? &l->o.limits->memory : NULL;
}

struct backlog *conn_limits_backlog(const struct listener *l)
{
    return l->o.limits && !is_exempt(l) ? &l->o.limits->backlog : NULL;
}

/* ---- one address ---- */

static uintptr_t connections_of(const struct conn_limits *c, const uint8_t *peer, uint8_t n)
{
    return (uintptr_t)map_get(&c->addresses, peer, n);
}

static uint32_t most_of(const struct conn_limits *c, const uint8_t *peer, uint8_t n)
{
    for (unsigned i = 0; i < c->overrides_n; i++)
        if (c->overrides[i].a.n == n && memcmp(c->overrides[i].a.b, peer, n) == 0)
            return c->overrides[i].most;
    return c->address_most;
}

bool conn_limits_refuse(const struct listener *l, const uint8_t *peer, uint8_t n, uint32_t *ret_limit)
{
    const struct conn_limits *c = l->o.limits;

    *ret_limit = c ? most_of(c, peer, n) : UINT32_MAX;
    return c && !l->o.is_management && connections_of(c, peer, n) >= *ret_limit;
}

bool conn_limits_hold(struct listener *l, int fd, const uint8_t *peer, uint8_t n)
{
    return l->o.limits && !is_exempt(l) && ip_rates_hold(&l->o.limits->rates, fd, peer, n);
}

void conn_limits_count(struct listener *l, const uint8_t *peer, uint8_t n, int change)
{
    struct conn_limits *c = l->o.limits;
    uintptr_t now;

    if (!c || l->o.is_management)
        return;
    now = connections_of(c, peer, n) + (uintptr_t)change;
    if (now)
        (void)map_set(&c->addresses, peer, n, (void *)now);
    else
        (void)map_remove(&c->addresses, peer, n);
}

/* ---- listeners ---- */

void conn_limits_join(struct listener *l)
{
    if (!l->o.limits)
        return;
    list_push(&l->o.limits->listeners, &l->limited);
    l->o.limits->listeners_n++;
}

void conn_limits_leave(struct listener *l)
{
    if (!l->o.limits || list_empty(&l->limited))
        return;
    list_remove(&l->limited);
    l->o.limits->listeners_n--;
}

/* ---- properties ---- */

/* As Java finds the address of a name: IPv4 first. */
static bool resolve(struct str host, struct address *ret)
{
    struct addrinfo hints = { .ai_socktype = SOCK_STREAM }, *found = NULL, *best;
    OWNED_MEM char *name = mem_strndup(host.p, host.n);

    if (getaddrinfo(name, NULL, &hints, &found) || !found)
        return false;
    best = found;
    for (struct addrinfo *a = found; a; a = a->ai_next)
        if (a->ai_family == AF_INET && best->ai_family != AF_INET)
            best = a;
    ret->n = listener_peer_bytes(best->ai_addr, ret->b);
    freeaddrinfo(found);
    return true;
}

/* host:number */
static void add_override(struct conn_limits *c, struct str item)
{
    const char *colon = item.n ? memrchr(item.p, ':', item.n) : NULL;
    struct override o;
    int64_t most;

    if (!colon)
        return;
    {
        OWNED_MEM char *number = mem_strndup(colon + 1, (size_t)(item.p + item.n - colon - 1));

        if (!config_parse_int64(number, &most) || most < 0 || most > INT32_MAX)
            return;
    }
    o.most = (uint32_t)most;
    if (!resolve(config_trim(str_make(item.p, (size_t)(colon - item.p))), &o.a)) {
        log_event(LOG_WARN, "property_ignored",
                  "property=max.connections.per.ip.overrides reason=\"cannot resolve the host in %.*s\"",
                  STR_ARG(item));
        return;
    }
    c->overrides = mem_resize_array(c->overrides, c->overrides_n + 1, sizeof(*c->overrides));
    c->overrides[c->overrides_n++] = o;
}

/* Names are looked up when the property changes, not with every record. */
static void read_overrides(struct conn_limits *c, const char *text)
{
    struct str item;

    if (c->overrides_text && strcmp(c->overrides_text, text) == 0)
        return;
    mem_free(c->overrides_text);
    c->overrides_text = mem_strdup(text);
    c->overrides_n = 0;
    while (config_next_item(&text, &item))
        add_override(c, item);
}

void conn_limits_clear_rates(struct conn_limits *c)
{
    ip_rates_clear(&c->rates);
}

void conn_limits_rate(struct conn_limits *c, struct str host, double a_second)
{
    struct address a = { 0 };

    if (!host.n || resolve(host, &a))
        ip_rates_limit(&c->rates, a.b, a.n, a_second);
}

/* The listener's own value, else that of all. */
static int64_t own_value(const struct config_levels *l, const char *listener, const char *key)
{
    OWNED_MEM char *name = mem_printf("listener.name.%s.%s", listener, key);
    const char *text;
    int64_t v;

    for (char *p = name; *p; p++)
        *p = (char)tolower((unsigned char)*p);
    text = broker_config_value(l, name);
    return text && config_parse_int64(text, &v) ? v : broker_config_int(l, key);
}

void conn_limits_apply(struct conn_limits *c, const struct config_levels *l)
{
    int64_t queued = broker_config_int(l, "queued.max.request.bytes");
    struct rlimit files;

    c->memory.budget = queued > 0 ? (size_t)queued : 0;
    backlog_set_limit(&c->backlog, queued);
    if (!getrlimit(RLIMIT_NOFILE, &files) && files.rlim_cur < INT32_MAX)
        c->first_reserved_fd = (int)(files.rlim_cur / 4 * 3);
    c->most = (uint32_t)broker_config_int(l, "max.connections");
    c->address_most = (uint32_t)broker_config_int(l, "max.connections.per.ip");
    c->rate_most = broker_config_int(l, "max.connection.creation.rate");
    read_overrides(c, broker_config_value(l, "max.connections.per.ip.overrides"));
    list_each_item (one, &c->listeners, struct listener, limited) {
        one->o.connections_max = (uint32_t)own_value(l, one->name, "max.connections");
        one->rate_most = own_value(l, one->name, "max.connection.creation.rate");
    }
    shed(c);
}
