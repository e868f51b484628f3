#include "controlplane/config/names.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <strings.h>
#include <unistd.h>

bool name_is_good(const char *name)
{
    const char *rest = strncmp(name, "*.", 2) == 0 ? name + 2 : name;
    size_t n = strlen(rest);
    struct in6_addr a;

    if (inet_pton(AF_INET6, name, &a) == 1)
        return true;
    return n && n <= NAME_BYTES_MAX && rest[0] != '.' && rest[0] != '-' &&
           strspn(rest, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-") == n;
}

static void add(char **names, const char *name)
{
    unsigned n = 0;

    for (; names[n]; n++)
        if (strcmp(names[n], name) == 0)
            return;
    if (n < NAMES_MAX && name_is_good(name))
        names[n] = mem_strdup(name);
}

/* Others may dial it tomorrow, too. */
static bool is_lasting(const struct ifaddrs *i)
{
    const struct sockaddr_in *a = (const void *)i->ifa_addr, *mask = (const void *)i->ifa_netmask;

    return !(i->ifa_flags & IFF_LOOPBACK) && mask && mask->sin_addr.s_addr != INADDR_BROADCAST &&
           (ntohl(a->sin_addr.s_addr) & 0xffff0000) != 0xa9fe0000; /* 169.254/16: link-local */
}

/* No link-local ones, which belong to an interface. */
static void add_ipv6(char **names, const struct sockaddr_in6 *a, bool lasting)
{
    char text[INET6_ADDRSTRLEN];

    if (!IN6_IS_ADDR_LINKLOCAL(&a->sin6_addr) && !(lasting && IN6_IS_ADDR_LOOPBACK(&a->sin6_addr)) &&
        inet_ntop(AF_INET6, &a->sin6_addr, text, sizeof(text)))
        add(names, text);
}

static void add_all_of_host(char **names, bool lasting, bool ipv6)
{
    struct ifaddrs *all = NULL;
    char text[INET_ADDRSTRLEN];

    if (getifaddrs(&all))
        return;
    for (const struct ifaddrs *i = all; i; i = i->ifa_next) {
        const struct sockaddr_in *a = (const void *)i->ifa_addr;

        if (a && a->sin_family == AF_INET && (!lasting || is_lasting(i)) &&
            inet_ntop(AF_INET, &a->sin_addr, text, sizeof(text)))
            add(names, text);
        if (a && ipv6 && a->sin_family == AF_INET6)
            add_ipv6(names, (const void *)a, lasting);
    }
    freeifaddrs(all);
}

static bool has_name(const struct hostent *h, const char *name)
{
    bool found = strcasecmp(h->h_name, name) == 0;

    for (char *const *alias = h->h_aliases; !found && *alias; alias++)
        found = strcasecmp(*alias, name) == 0;
    return found;
}

/* "127.0.1.1 db1.example.org db1": /etc/hosts says what the host is called in full. No server is
 * asked. */
static void add_host(char **names, const char *host)
{
    OWNED_MEM char *label = mem_strndup(host, strcspn(host, "."));
    const struct hostent *h;

    add(names, host);
    add(names, label);
    sethostent(0);
    while ((h = gethostent())) {
        if (!has_name(h, host))
            continue;
        add(names, h->h_name);
        for (char *const *alias = h->h_aliases; *alias; alias++)
            add(names, *alias);
    }
    endhostent();
}

/* Who listens at all addresses of IPv6 listens at those of IPv4 too. */
static void add_reachable(char **names, const struct address *a, bool lasting)
{
    bool ipv6 = strcmp(a->host, "::") == 0;

    if (ipv6 || strcmp(a->host, "0.0.0.0") == 0)
        add_all_of_host(names, lasting, ipv6);
    else
        add(names, a->host);
}

static char **new_names(void)
{
    return mem_zero((NAMES_MAX + 1) * sizeof(char *));
}

char **names_of_listener(const struct address *a)
{
    char **names = new_names();

    add_reachable(names, a, true);
    if (!names[0]) /* a machine without a network, or one where all addresses are single ones */
        add_reachable(names, a, false);
    return names;
}

char **names_of(const struct config *c)
{
    char **names = new_names();
    char host[NAME_BYTES_MAX + 1] = "";

    for (unsigned i = 0; i < c->names_n; i++)
        add(names, c->names[i]);
    if (c->etcd.address)
        add(names, c->etcd.address);
    add_reachable(names, &c->rest, false);
    add_reachable(names, &c->agents, false);
    if (!gethostname(host, sizeof(host) - 1))
        add_host(names, host);
    return names;
}

char **names_free(char **names)
{
    for (unsigned i = 0; names && names[i]; i++)
        mem_free(names[i]);
    mem_free(names);
    return NULL;
}

static void add_url(struct config *c, const char *host)
{
    char *url = mem_printf("https://%s:%u", host, c->agents.port);
    bool is_wanted = c->urls_n < CONFIG_URLS_MAX && !strpbrk(host, "*:");

    for (unsigned i = 0; i < c->urls_n; i++)
        is_wanted &= strcmp(c->urls[i], url) != 0;
    if (is_wanted)
        c->urls[c->urls_n++] = url;
    else
        mem_free(url);
}

void names_add_own_urls(struct config *c)
{
    char **addresses = names_of_listener(&c->agents);

    if (c->names_n)
        add_url(c, c->names[0]);
    for (char **address = addresses; *address; address++)
        add_url(c, *address);
    names_free(addresses);
}
