#include "agent/network/interfaces.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/if_packet.h>
#include <linux/rtnetlink.h>
#include <net/ethernet.h>
#include <net/if_arp.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

bool interfaces_have(const char *address)
{
    struct addrinfo hints = { .ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_DGRAM }, *at;
    bool ret = false;
    int fd;

    if (getaddrinfo(address, NULL, &hints, &at))
        return false;
    fd = socket(at->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd >= 0) {
        /* With ip_nonlocal_bind, only the route lookup of connect fails. Nothing is sent. */
        ret = bind(fd, at->ai_addr, at->ai_addrlen) == 0 && connect(fd, at->ai_addr, at->ai_addrlen) == 0;
        close(fd);
    }
    freeaddrinfo(at);
    return ret;
}

static bool is_candidate(const struct ifaddrs *i)
{
    return i->ifa_addr && i->ifa_netmask && i->ifa_addr->sa_family == AF_INET &&
           (i->ifa_flags & IFF_UP) && !(i->ifa_flags & IFF_LOOPBACK);
}

static uint32_t ipv4(const struct sockaddr *a)
{
    return ntohl(((const struct sockaddr_in *)(const void *)a)->sin_addr.s_addr);
}

/* What processes have is a /32 and no network. */
const char *interfaces_choose(const struct ifaddrs *all, struct in_addr address)
{
    const char *ret = NULL;
    uint32_t narrowest = 0;

    for (const struct ifaddrs *i = all; i; i = i->ifa_next) {
        uint32_t mask = is_candidate(i) ? ipv4(i->ifa_netmask) : UINT32_MAX;

        if (mask == UINT32_MAX || (ipv4(i->ifa_addr) & mask) != (ntohl(address.s_addr) & mask))
            continue;
        if (!ret || mask > narrowest) {
            ret = i->ifa_name;
            narrowest = mask;
        }
    }
    return ret;
}

void interfaces_list(const struct ifaddrs *all, struct buf *ret)
{
    for (const struct ifaddrs *i = all; i; i = i->ifa_next) {
        char text[INET_ADDRSTRLEN];
        uint32_t mask = is_candidate(i) ? ipv4(i->ifa_netmask) : UINT32_MAX;

        if (mask == UINT32_MAX)
            continue;
        inet_ntop(AF_INET, &((const struct sockaddr_in *)(const void *)i->ifa_addr)->sin_addr, text,
                  sizeof(text));
        buf_printf(ret, "%s%s %s/%d", ret->n ? ", " : "", i->ifa_name, text, __builtin_popcount(mask));
    }
}

json_t *interfaces_report(size_t most)
{
    json_t *list = json_array();
    struct ifaddrs *all;

    if (getifaddrs(&all) < 0)
        return list;
    for (const struct ifaddrs *i = all; i && json_array_size(list) < most; i = i->ifa_next) {
        struct in_addr address = { is_candidate(i) ? htonl(ipv4(i->ifa_addr)) : 0 };
        char text[INET_ADDRSTRLEN];

        if (address.s_addr && inet_ntop(AF_INET, &address, text, sizeof(text)))
            json_array_append_new(list,
                                  json_sprintf("%s/%d", text, __builtin_popcount(ipv4(i->ifa_netmask))));
    }
    freeifaddrs(all);
    return list;
}

json_t *interfaces_map_addresses(void)
{
    struct ifaddrs *all;
    json_t *map;

    if (getifaddrs(&all) < 0)
        return NULL;
    map = json_object();
    for (const struct ifaddrs *i = all; i; i = i->ifa_next) {
        int family = i->ifa_addr ? i->ifa_addr->sa_family : AF_UNSPEC;
        char text[NI_MAXHOST];

        if ((family == AF_INET || family == AF_INET6) &&
            !getnameinfo(i->ifa_addr, sizeof(struct sockaddr_in6), text, sizeof(text), NULL, 0,
                         NI_NUMERICHOST))
            json_object_set_new(map, text, json_string_nocheck(i->ifa_name));
    }
    freeifaddrs(all);
    return map;
}

struct change {
    struct nlmsghdr head;
    struct ifaddrmsg what;
    struct {
        struct rtattr head;
        struct in_addr address;
    } local, peer;
};

/* Asks the kernel, and returns its answer as an errno. */
static int ask(const struct change *c)
{
    struct {
        struct nlmsghdr head;
        struct nlmsgerr answer;
        char rest[1024];
    } got;
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE), ret = 0;

    if (fd < 0)
        return errno;
    if (send(fd, c, sizeof(*c), 0) < 0 || recv(fd, &got, sizeof(got), 0) < 0)
        ret = errno;
    else
        ret = got.head.nlmsg_type == NLMSG_ERROR ? -got.answer.error : EPROTO;
    close(fd);
    return ret;
}

static int change(uint16_t type, uint16_t flags, const char *interface, struct in_addr address)
{
    struct change c = {
        .head = { .nlmsg_len = sizeof(c),
                  .nlmsg_type = type,
                  .nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK | flags },
        .what = { .ifa_family = AF_INET, .ifa_prefixlen = 32, .ifa_index = if_nametoindex(interface) },
        .local = { { sizeof(c.local), IFA_LOCAL }, address },
        .peer = { { sizeof(c.peer), IFA_ADDRESS }, address },
    };

    return c.what.ifa_index ? ask(&c) : ENODEV;
}

static err_t refused(const char *interface, struct in_addr address, int error, struct why *reterr)
{
    char text[INET_ADDRSTRLEN];

    return why(reterr, ERR_IO, "%s on interface %s: %s%s", inet_ntop(AF_INET, &address, text, sizeof(text)),
               interface, strerror(error),
               error == EPERM ? ": klamm-agent needs CAP_NET_ADMIN to assign IP addresses to brokers and "
                                "controllers" : "");
}

err_t interfaces_add(const char *interface, struct in_addr address, struct why *reterr)
{
    int error = change(RTM_NEWADDR, NLM_F_CREATE | NLM_F_EXCL, interface, address);

    return error && error != EEXIST ? refused(interface, address, error, reterr) : ERR_OK;
}

err_t interfaces_remove(const char *interface, struct in_addr address, struct why *reterr)
{
    int error = change(RTM_DELADDR, 0, interface, address);

    return error && error != EADDRNOTAVAIL && error != ENODEV ? refused(interface, address, error, reterr)
                                                              : ERR_OK;
}

void interfaces_announce(const char *interface, struct in_addr address)
{
    struct ifreq hardware = { 0 };
    struct sockaddr_ll all = { .sll_family = AF_PACKET,
                               .sll_protocol = htons(ETH_P_ARP),
                               .sll_ifindex = (int)if_nametoindex(interface),
                               .sll_halen = ETH_ALEN,
                               .sll_addr = { 0xff, 0xff, 0xff, 0xff, 0xff, 0xff } };
    struct {
        struct arphdr head;
        uint8_t from[ETH_ALEN], from_ip[4], to[ETH_ALEN], to_ip[4];
    } __attribute__((packed)) arp = {
        .head = { htons(ARPHRD_ETHER), htons(ETH_P_IP), ETH_ALEN, 4, htons(ARPOP_REQUEST) }
    };
    int fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, 0);

    if (fd < 0)
        return;
    (void)snprintf(hardware.ifr_name, sizeof(hardware.ifr_name), "%s", interface);
    memcpy(arp.from_ip, &address, 4);
    memcpy(arp.to_ip, &address, 4);
    if (ioctl(fd, SIOCGIFHWADDR, &hardware) == 0 && hardware.ifr_hwaddr.sa_family == ARPHRD_ETHER) {
        memcpy(arp.from, hardware.ifr_hwaddr.sa_data, ETH_ALEN);
        (void)sendto(fd, &arp, sizeof(arp), 0, (const struct sockaddr *)&all, sizeof(all));
    }
    close(fd);
}
