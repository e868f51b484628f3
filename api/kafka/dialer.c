#include "api/kafka/dialer.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "api/kafka/routes.h"

struct attempt {
    int fd;    /* -1: it has failed */
    int error; /* then errno */
    bool had_socket;
};

static struct attempt connect_address(const struct addrinfo *a)
{
    int fd = socket(a->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0), one = 1, error;

    if (fd < 0)
        return (struct attempt){ -1, errno, false };
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof(one));
    if (connect(fd, a->ai_addr, a->ai_addrlen) == 0 || errno == EINPROGRESS)
        return (struct attempt){ fd, 0, true };
    error = errno;
    close(fd);
    return (struct attempt){ -1, error, true };
}

static struct attempt try_addresses(struct dialer *d)
{
    struct attempt attempt = { .fd = -1 };

    for (; attempt.fd < 0 && d->next; d->next = d->next->ai_next)
        attempt = connect_address(d->next);
    return attempt;
}

err_t dialer_start(struct dialer *d, const char *host, uint16_t port, int *ret_fd, struct why *reterr)
{
    struct route to;
    bool is_routed = routes_find(host, port, &to);
    struct why reason = { "" };
    err_t e;

    d->lookup = host_lookup_start(is_routed ? to.host : host, is_routed ? to.port : port, ret_fd);
    d->is_resolving = *ret_fd >= 0;
    e = d->is_resolving ? ERR_OK : dialer_connect_first(d, ret_fd, &reason);
    return e ? why(reterr, e, "%s:%u: %s", host, port, reason.text) : ERR_OK;
}

err_t dialer_connect_first(struct dialer *d, int *ret_fd, struct why *reterr)
{
    err_t e = host_lookup_get_result(d->lookup, &d->next, reterr);
    struct attempt attempt;

    d->is_resolving = false;
    if (e)
        return e;
    attempt = try_addresses(d);
    *ret_fd = attempt.fd;
    if (attempt.fd >= 0)
        return ERR_OK;
    if (!attempt.had_socket)
        return why(reterr, ERR_IO, "cannot create a socket: %s", strerror(attempt.error));
    return why(reterr, err_from_errno(attempt.error), "%s", strerror(attempt.error));
}

int dialer_connect_next(struct dialer *d)
{
    return try_addresses(d).fd;
}

size_t dialer_count_left(const struct dialer *d)
{
    size_t n = 0;

    for (const struct addrinfo *a = d->next; a; a = a->ai_next)
        n++;
    return n;
}

void dialer_done(struct dialer *d)
{
    host_lookup_release(d->lookup);
    *d = (struct dialer){ 0 };
}
