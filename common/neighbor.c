#include "common/neighbor.h"

#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>

#include "common/buf.h"
#include "common/fs.h"

enum { ROUTES_BYTES_MAX = 1 << 20 };

static bool is_gateway(in_addr_t peer, const char *routes)
{
    char gateway[9];

    for (const char *row = strchr(routes, '\n'); row; row = strchr(row + 1, '\n'))
        if (sscanf(row, "%*s %*s %8s", gateway) == 1 && strtoul(gateway, NULL, 16) == peer)
            return true;
    return false;
}

in_addr_t neighbor_choose_local_address(in_addr_t peer, const struct ifaddrs *interfaces, const char *routes)
{
    in_addr_t local = 0;

    for (const struct ifaddrs *i = interfaces; i; i = i->ifa_next) {
        const struct sockaddr_in *own = (const void *)i->ifa_addr, *mask = (const void *)i->ifa_netmask;

        if (!own || !mask || own->sin_family != AF_INET || (i->ifa_flags & (IFF_UP | IFF_LOOPBACK)) != IFF_UP)
            continue;
        if (own->sin_addr.s_addr == peer)
            return 0;
        if (!local && !((own->sin_addr.s_addr ^ peer) & mask->sin_addr.s_addr))
            local = own->sin_addr.s_addr;
    }
    return is_gateway(peer, routes) ? 0 : local;
}

in_addr_t neighbor_find_local_address(in_addr_t peer)
{
    OWNED_BUF routes = { 0 };
    struct ifaddrs *interfaces;
    in_addr_t local;

    if (ntohl(peer) >> IN_CLASSA_NSHIFT == IN_LOOPBACKNET ||
        fs_read_proc("/proc/net/route", ROUTES_BYTES_MAX, &routes) || getifaddrs(&interfaces))
        return 0;
    local = neighbor_choose_local_address(peer, interfaces, buf_text(&routes));
    freeifaddrs(interfaces);
    return local;
}
