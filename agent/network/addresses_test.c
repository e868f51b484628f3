/* In a network namespace of its own, whose loopback interface stands for the node's. */
#include "agent/network/addresses.h"

#include <arpa/inet.h>
#include <errno.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "agent/network/interfaces.h"
#include "common/fs.h"
#include "common/mem.h"
#include "tests/lib/test.h"

static struct ifaddrs interface(const char *name, struct sockaddr_in *address, const char *ip,
                                struct sockaddr_in *mask, unsigned bits, struct ifaddrs *next)
{
    *address = (struct sockaddr_in){ .sin_family = AF_INET };
    *mask = (struct sockaddr_in){ .sin_family = AF_INET,
                                  .sin_addr = { htonl(bits ? UINT32_MAX << (32 - bits) : 0) } };
    assert_int_equal(inet_pton(AF_INET, ip, &address->sin_addr), 1);
    return (struct ifaddrs){ .ifa_next = next, .ifa_name = (char *)(uintptr_t)name,
                             .ifa_flags = IFF_UP | (strcmp(name, "lo") ? 0 : IFF_LOOPBACK),
                             .ifa_addr = (struct sockaddr *)address,
                             .ifa_netmask = (struct sockaddr *)mask };
}

static const char *chosen(const struct ifaddrs *all, const char *ip)
{
    struct in_addr a;

    assert_int_equal(inet_pton(AF_INET, ip, &a), 1);
    return interfaces_choose(all, a);
}

static void the_interface_is_the_one_in_the_subnet(void **state)
{
    struct sockaddr_in a[5], m[5];
    struct ifaddrs lo = interface("lo", &a[0], "127.0.0.1", &m[0], 8, NULL);
    struct ifaddrs wide = interface("eth0", &a[1], "10.0.0.5", &m[1], 8, &lo);
    struct ifaddrs narrow = interface("eth1", &a[2], "10.1.1.5", &m[2], 24, &wide);
    struct ifaddrs process = interface("eth2", &a[3], "10.1.1.11", &m[3], 32, &narrow);
    struct ifaddrs down = interface("eth3", &a[4], "10.1.1.6", &m[4], 28, &process);
    OWNED_BUF text = { 0 };

    (void)state;
    down.ifa_flags = 0;
    assert_string_equal(chosen(&down, "10.1.1.12"), "eth1");
    assert_string_equal(chosen(&down, "10.1.2.12"), "eth0");
    assert_null(chosen(&down, "192.168.0.1"));
    assert_null(chosen(&down, "127.0.0.9"));
    interfaces_list(&down, &text);
    assert_string_equal(buf_text(&text), "eth1 10.1.1.5/24, eth0 10.0.0.5/8");
}

/* False: this kernel lets nobody have one. */
static bool in_a_network_of_its_own(void)
{
    struct ifreq up = { .ifr_name = "lo", .ifr_flags = IFF_UP };
    int fd;

    if (unshare(CLONE_NEWNET) && unshare(CLONE_NEWUSER | CLONE_NEWNET))
        return false;
    fd = socket(AF_INET, SOCK_DGRAM, 0);
    assert_int_equal(ioctl(fd, SIOCSIFFLAGS, &up), 0);
    close(fd);
    return true;
}

static void an_address_is_held_and_released(void **state)
{
    OWNED_MEM char *dir = test_dir();
    OWNED_MEM char *file = mem_printf("%s/address", dir);
    struct why reason = { "" };

    (void)state;
    if (!in_a_network_of_its_own()) {
        print_message("no network namespace here: addresses are left to the tests of several hosts\n");
        skip();
    }
    assert_int_equal(address_hold(dir, "10.1.1.11", NULL, &reason), ERR_NOT_FOUND);
    assert_non_null(strstr(reason.text, "10.1.1.11 is not in any of this node's networks (it has none)"));
    for (int again = 0; again < 2; again++) {
        assert_int_equal(address_hold(dir, "10.1.1.11", "lo", &reason), ERR_OK);
        assert_true(interfaces_have("10.1.1.11"));
    }
    assert_int_equal(address_hold(dir, "10.1.1.12", "lo", &reason), ERR_OK); /* in its place */
    assert_false(interfaces_have("10.1.1.11"));
    for (int again = 0; again < 2; again++) {
        assert_int_equal(address_release(dir, &reason), ERR_OK);
        assert_false(interfaces_have("10.1.1.12"));
        assert_false(fs_exists(file));
    }
    assert_int_equal(address_hold(dir, "10.1.1.12", "eth9", &reason), ERR_IO);
    assert_non_null(strstr(reason.text, "10.1.1.12 on interface eth9: No such device"));
    fs_remove_tree(fs_posix(), dir);
}

/* Addresses of loopback, and what the operator has put there. */
static void what_the_node_has_is_left_to_it(void **state)
{
    OWNED_MEM char *dir = test_dir();
    OWNED_MEM char *file = mem_printf("%s/address", dir);
    struct why reason = { "" };

    (void)state;
    assert_int_equal(address_hold(dir, "127.16.1.10", NULL, &reason), ERR_OK);
    assert_false(fs_exists(file));
    assert_int_equal(address_release(dir, &reason), ERR_OK);
    assert_true(interfaces_have("127.16.1.10"));
    fs_remove_tree(fs_posix(), dir);
}

TEST_MAIN(TEST(the_interface_is_the_one_in_the_subnet), TEST(what_the_node_has_is_left_to_it),
          TEST(an_address_is_held_and_released))
