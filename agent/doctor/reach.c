#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "agent/doctor/parts.h"
#include "api/agent/ask.h"
#include "api/doctor/finding.h"
#include "common/clock.h"
#include "common/mem.h"

enum { DIAL_MS = 2000 };

struct dialled {
    const char *what, *node, *address;
    int port, error; /* error: an errno, 0: it is reached */
};

/* -1 with the errno in `d`: it has failed already, or it is reached. */
static int connect_to(struct dialled *d, const struct addrinfo *to)
{
    int fd = socket(to->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    d->error = fd < 0 || connect(fd, to->ai_addr, to->ai_addrlen) ? errno : 0;
    if (d->error == EINPROGRESS)
        return fd;
    if (fd >= 0)
        close(fd);
    return -1;
}

static int begin(struct dialled *d, const json_t *o)
{
    const struct addrinfo hints = { .ai_flags = AI_NUMERICHOST | AI_NUMERICSERV,
                                    .ai_socktype = SOCK_STREAM };
    struct addrinfo *to = NULL;
    char port[12];
    int fd = -1;

    d->what = json_string_value(json_object_get(o, "what"));
    d->node = json_string_value(json_object_get(o, "node"));
    d->address = json_string_value(json_object_get(o, "address"));
    d->port = (int)json_integer_value(json_object_get(o, "port"));
    (void)snprintf(port, sizeof(port), "%d", d->port);
    /* Else it is of a klammd that knows more. */
    if (d->what && d->node && d->address && !getaddrinfo(d->address, port, &hints, &to)) {
        fd = connect_to(d, to);
        freeaddrinfo(to);
    }
    return fd;
}

static void end(struct dialled *d, struct pollfd *p, int error)
{
    d->error = error;
    close(p->fd);
    p->fd = -1;
}

static int error_of(int fd)
{
    int error = 0;
    socklen_t n = sizeof(error);

    return getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &n) ? errno : error;
}

static void wait_for_all(struct dialled *d, struct pollfd *p, nfds_t n)
{
    int64_t deadline_ms = clock_mono_ms() + DIAL_MS, left_ms;
    nfds_t open = 0;

    for (nfds_t i = 0; i < n; i++)
        open += p[i].fd >= 0;
    while (open && (left_ms = deadline_ms - clock_mono_ms()) > 0 &&
           (poll(p, n, (int)left_ms) > 0 || errno == EINTR))
        for (nfds_t i = 0; i < n; i++)
            if (p[i].fd >= 0 && p[i].revents) {
                end(&d[i], &p[i], error_of(p[i].fd));
                open--;
            }
    for (nfds_t i = 0; i < n; i++)
        if (p[i].fd >= 0)
            end(&d[i], &p[i], ETIMEDOUT);
}

/* Who refuses is reached: nothing listens there. */
static void say(struct look *l, const struct dialled *d)
{
    if (d->error == ECONNREFUSED)
        finding_add(
            l->findings, FINDING_ERROR, "reach", l->subject,
            "%s is not listening at %s:%d\n"
            "Run `klamm doctor --host` on node %s to check whether it is running.",
            d->what, d->address, d->port, d->node);
    else
        finding_add(l->findings, FINDING_ERROR, "reach", l->subject,
                    "cannot reach %s at %s:%d: %s\n"
                    "Allow this traffic between the nodes. Check the firewalls (`nft list ruleset`) and "
                    "routes (`ip route get %s`).",
                    d->what, d->address, d->port, strerror(d->error), d->address);
}

void look_at_others(struct look *l)
{
    const json_t *dial = json_object_get(l->of.exam, "dial");
    size_t n = json_array_size(dial) < EXAM_DIALS_MAX ? json_array_size(dial) : EXAM_DIALS_MAX;
    OWNED_MEM struct dialled *d = mem_zero((n + 1) * sizeof(*d));
    OWNED_MEM struct pollfd *p = mem_zero((n + 1) * sizeof(*p));

    for (size_t i = 0; i < n; i++)
        p[i] = (struct pollfd){ begin(&d[i], json_array_get(dial, i)), POLLOUT, 0 };
    wait_for_all(d, p, n);
    for (size_t i = 0; i < n; i++)
        if (d[i].error)
            say(l, &d[i]);
}
