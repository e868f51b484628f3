#include "common/service.h"

#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "common/command.h"
#include "common/fs.h"

/* As long as a unit may take to stop. */
enum { SYSTEMCTL_MS = 300000, SAID_BYTES_MAX = 1 << 20 };

static err_t systemctl(const char *verb, const char *unit, struct why *reterr)
{
    const char *const argv[] = { "systemctl", verb, unit, NULL };
    OWNED_BUF said = { 0 };

    return command_run(argv, SYSTEMCTL_MS, SAID_BYTES_MAX, &said, reterr);
}

err_t service_start(const char *unit, struct why *reterr)
{
    err_t e;

    /* As sd_booted(3) asks. */
    if (!fs_exists("/run/systemd/system") || systemctl("cat", unit, reterr))
        return why(reterr, ERR_NOT_FOUND, "systemd unit %s is not available on this machine", unit);
    e = systemctl("enable", unit, reterr);
    return e ? e : systemctl("restart", unit, reterr);
}

void service_ready(void)
{
    static const char said[] = "READY=1";
    const char *path = getenv("NOTIFY_SOCKET");
    struct sockaddr_un to = { .sun_family = AF_UNIX };
    size_t n = path ? strlen(path) : 0;
    int fd;

    if (!n || n > sizeof(to.sun_path))
        return;
    memcpy(to.sun_path, path, n);
    if (path[0] == '@') /* an abstract name */
        to.sun_path[0] = '\0';
    fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    /* Nobody to tell it to: the unit's start fails, and systemd says so. */
    (void)sendto(fd, said, sizeof(said) - 1, MSG_NOSIGNAL, (const struct sockaddr *)&to,
                 (socklen_t)(offsetof(struct sockaddr_un, sun_path) + n));
    (void)close(fd);
}
