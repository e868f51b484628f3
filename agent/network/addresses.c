#include "agent/network/addresses.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/network/interfaces.h"
#include "common/fs.h"
#include "common/mem.h"

struct held {
    struct in_addr address;
    char interface[IF_NAMESIZE];
};

enum { HELD_BYTES_MAX = 64 };

static char *path_in(const char *dir)
{
    return mem_printf("%s/address", dir);
}

/* False: nothing was added for `dir`. A torn file has named nothing: it is written before the kernel
 * is asked. */
static bool read_held(const char *dir, struct held *ret)
{
    OWNED_MEM char *path = path_in(dir);
    OWNED_BUF text = { 0 };
    char address[INET_ADDRSTRLEN];

    return !fs_read_all(fs_posix(), path, HELD_BYTES_MAX, &text) &&
           sscanf(buf_text(&text), "%15s %15s", address, ret->interface) == 2 &&
           inet_pton(AF_INET, address, &ret->address) == 1;
}

/* Not synced: after a power cut the address is gone as well. */
static err_t write_held(const char *dir, const struct held *h, struct why *reterr)
{
    OWNED_MEM char *path = path_in(dir);
    char address[INET_ADDRSTRLEN], text[HELD_BYTES_MAX];
    int n = snprintf(text, sizeof(text), "%s %s\n",
                     inet_ntop(AF_INET, &h->address, address, sizeof(address)), h->interface);
    err_t e = fs_put(path, (struct slice){ (const uint8_t *)text, (size_t)n }, 0600);

    return e ? why(reterr, e, "%s: %s", path, err_text(e)) : ERR_OK;
}

static err_t no_interface(const struct ifaddrs *all, const char *address, struct why *reterr)
{
    OWNED_BUF has = { 0 };

    interfaces_list(all, &has);
    return why(reterr, ERR_NOT_FOUND,
               "%s is not in any of this node's networks (%.150s): add an address in that subnet to an "
               "interface, or select an interface with --interface",
               address, has.n ? buf_text(&has) : "it has none");
}

static err_t choose(const char *address, const char *interface, struct held *ret, struct why *reterr)
{
    struct ifaddrs *all = NULL;
    err_t e = ERR_OK;

    if (inet_pton(AF_INET, address, &ret->address) != 1)
        return why(reterr, ERR_NOT_FOUND, "%s is not an address of this node", address);
    if (!interface && getifaddrs(&all))
        return why(reterr, ERR_IO, "cannot list network interfaces: %s", strerror(errno));
    if (!interface)
        interface = interfaces_choose(all, ret->address);
    if (interface)
        (void)snprintf(ret->interface, sizeof(ret->interface), "%s", interface);
    else
        e = no_interface(all, address, reterr);
    freeifaddrs(all);
    return e;
}

static err_t add(const char *dir, const char *address, const char *interface, struct why *reterr)
{
    struct held h;
    err_t e = choose(address, interface, &h, reterr);

    if (!e)
        e = write_held(dir, &h, reterr);
    if (!e)
        e = interfaces_add(h.interface, h.address, reterr);
    if (!e)
        interfaces_announce(h.interface, h.address);
    return e;
}

static bool is_of(const struct held *h, const char *address)
{
    struct in_addr a;

    return inet_pton(AF_INET, address, &a) == 1 && a.s_addr == h->address.s_addr;
}

err_t address_hold(const char *dir, const char *address, const char *interface, struct why *reterr)
{
    struct held h;
    bool held = read_held(dir, &h);
    err_t e = held && !is_of(&h, address) ? address_release(dir, reterr) : ERR_OK;

    if (e)
        return e;
    if (!interfaces_have(address))
        return add(dir, address, interface, reterr);
    if (held && is_of(&h, address))
        interfaces_announce(h.interface, h.address);
    return ERR_OK;
}

err_t address_release(const char *dir, struct why *reterr)
{
    OWNED_MEM char *path = path_in(dir);
    struct held h;
    err_t e = read_held(dir, &h) ? interfaces_remove(h.interface, h.address, reterr) : ERR_OK;

    if (!e && fs_exists(path))
        (void)fs_unlink(fs_posix(), path);
    return e;
}
