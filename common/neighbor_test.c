#include "common/neighbor.h"

#include <arpa/inet.h>
#include <net/if.h>

#include "common/mem.h"
#include "tests/lib/test.h"

#define ADDRESS(text) \
    ((struct sockaddr *)&(struct sockaddr_in){ .sin_family = AF_INET, .sin_addr = { inet_addr(text) } })
#define INTERFACE(next, flags, address, mask) \
    { .ifa_next = (next), .ifa_flags = (flags), .ifa_addr = ADDRESS(address), .ifa_netmask = ADDRESS(mask) }

static void only_other_hosts_of_attached_networks_are_neighbors(void **state)
{
    static const char *const cases[][2] = {
        { "172.17.0.3", "172.17.0.2" }, /* another container */
        { "10.89.0.9", "10.89.0.5" },   /* on the second network */
        { "172.17.0.1", "0.0.0.0" },    /* the gateway */
        { "10.89.0.5", "0.0.0.0" },     /* a rootless engine's forwarder */
        { "127.0.0.2", "0.0.0.0" },
        { "192.168.65.1", "0.0.0.0" },  /* behind the gateway */
        { "10.7.0.3", "0.0.0.0" },      /* the interface is down */
    };
    struct ifaddrs all[5] = {
        INTERFACE(&all[1], IFF_UP | IFF_LOOPBACK, "127.0.0.1", "255.0.0.0"),
        INTERFACE(&all[2], IFF_UP, "172.17.0.2", "255.255.0.0"),
        INTERFACE(&all[3], IFF_UP, "10.89.0.5", "255.255.255.0"),
        INTERFACE(&all[4], 0, "10.7.0.2", "255.255.255.0"),
        { .ifa_flags = IFF_UP },
    };
    OWNED_MEM char *routes = mem_printf("Iface\tDestination\tGateway \tFlags\n"
                                        "eth0\t%08X\t00000000\t0001\neth0\t00000000\t%08X\t0003\n",
                                        inet_addr("172.17.0.0"), inet_addr("172.17.0.1"));

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_int_equal(neighbor_choose_local_address(inet_addr(cases[i][0]), all, routes),
                         inet_addr(cases[i][1]));
}

TEST_MAIN(TEST(only_other_hosts_of_attached_networks_are_neighbors))
