#include "agent/network/nft.h"

#include <errno.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netlink.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/command.h"
#include "common/fs.h"
#include "common/mem.h"

enum { NFT_TIMEOUT_MS = 5000, OUTPUT_BYTES_MAX = 64 << 20, MESSAGE_BYTES = 16384, MESSAGES_PER_TURN = 256 };

static err_t run_nft(const char *const *argv, struct buf *ret, struct why *reterr)
{
    err_t e = command_run(argv, NFT_TIMEOUT_MS, OUTPUT_BYTES_MAX, ret, reterr);
    const char *message = e == ERR_IO ? strstr(buf_text(ret), "Error: ") : NULL;

    if (e == ERR_NOT_FOUND)
        return why(reterr, e, "the nft program is missing; install the nftables package");
    if (e == ERR_IO && strstr(buf_text(ret), strerror(EPERM)))
        return why(reterr, e, "nft is not permitted to change the ruleset; run the agent as root");
    /* The last line of nft's output only marks the position of the error. */
    return message ? why(reterr, e, "nft: %.*s", (int)strcspn(message, "\n"), message) : e;
}

err_t nft_apply(struct slice script, struct why *reterr)
{
    int fd = memfd_create("ruleset", MFD_CLOEXEC);
    OWNED_MEM char *path = mem_printf("/proc/%d/fd/%d", (int)getpid(), fd);
    OWNED_BUF output = { 0 };
    err_t e = fd < 0 ? ERR_IO : fs_pwrite(fs_posix(), fd, script.p, script.n, 0);

    if (e)
        (void)why(reterr, e, "cannot buffer the ruleset: %s", strerror(errno));
    else
        e = run_nft((const char *const[]){ "nft", "-f", path, NULL }, &output, reterr);
    (void)fs_close(fs_posix(), fd);
    return e;
}

err_t nft_list(const char *table, struct buf *ret, struct why *reterr)
{
    return run_nft((const char *const[]){ "nft", "--stateless", "list", "table", "inet", table, NULL }, ret,
                   reterr);
}

int nft_open_monitor(void)
{
    const struct sockaddr_nl address = { .nl_family = AF_NETLINK, .nl_groups = 1U << (NFNLGRP_NFTABLES - 1) };
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, NETLINK_NETFILTER);

    if (fd >= 0 && bind(fd, (const struct sockaddr *)&address, sizeof(address)) < 0) {
        close(fd);
        return -1;
    }
    return fd;
}

/* Every notification about a table or its contents includes the table's name. */
bool nft_read_monitor(int fd, const char *table)
{
    char message[MESSAGE_BYTES];
    bool may_have_changed = false;

    for (int i = 0; i < MESSAGES_PER_TURN; i++) {
        ssize_t n = recv(fd, message, sizeof(message), 0);

        if (n < 0 && errno != ENOBUFS)
            break;
        if (n < 0 || (size_t)n == sizeof(message) || memmem(message, (size_t)n, table, strlen(table)))
            may_have_changed = true;
    }
    return may_have_changed;
}
