#include "broker/net/host_name.h"

#include <netdb.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/log.h"

enum { NAME_MAX_BYTES = 256 };

static bool same_address(const struct addrinfo *a, const struct addrinfo *b)
{
    return a->ai_family == b->ai_family && a->ai_addrlen == b->ai_addrlen &&
           memcmp(a->ai_addr, b->ai_addr, a->ai_addrlen) == 0;
}

/* A name counts only when it leads to the address again. */
static bool leads_to(const char *name, const struct addrinfo *address)
{
    struct addrinfo hints = { .ai_socktype = SOCK_STREAM, .ai_family = address->ai_family },
                    *found = NULL;
    bool ret = false;

    if (getaddrinfo(name, NULL, &hints, &found))
        return false;
    for (const struct addrinfo *a = found; a && !ret; a = a->ai_next)
        ret = same_address(a, address);
    freeaddrinfo(found);
    return ret;
}

char *host_name_canonical(void)
{
    struct addrinfo hints = { .ai_socktype = SOCK_STREAM }, *own = NULL;
    char name[NAME_MAX_BYTES];
    char *ret = NULL;

    if (gethostname(name, sizeof(name)) || getaddrinfo(name, NULL, &hints, &own))
        return NULL;
    if (!getnameinfo(own->ai_addr, own->ai_addrlen, name, sizeof(name), NULL, 0, NI_NAMEREQD) &&
        leads_to(name, own))
        ret = mem_strdup(name);
    else if (!getnameinfo(own->ai_addr, own->ai_addrlen, name, sizeof(name), NULL, 0,
                          NI_NUMERICHOST))
        ret = mem_strdup(name);
    freeaddrinfo(own);
    return ret;
}

void host_name_advertise(struct config *c)
{
    bool wanted = false;
    OWNED_MEM char *name = NULL;

    for (unsigned i = 0; i < c->listeners_n; i++)
        wanted |= c->listeners[i].advertised_host && !*c->listeners[i].advertised_host;
    if (!wanted)
        return;
    name = host_name_canonical();
    if (!name)
        log_event(LOG_WARN, "host_unnamed",
                  "advertised=localhost reason=\"this machine's host name does not resolve; "
                  "set advertised.listeners so that other machines can connect\"");
    config_advertise(c, name ? name : "localhost");
}
