#include "agent/network/own.h"

#include <fcntl.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/fs.h"
#include "common/mem.h"

/* "https://[::1]:8444,..." is "::1". */
static void host_of(const char *url, char *ret, size_t n)
{
    const char *from = strstr(url, "://");
    size_t length;

    from = from ? from + 3 : url;
    length = *from == '[' ? strcspn(++from, "]") : strcspn(from, ":/,");
    (void)snprintf(ret, n, "%.*s", (int)length, from);
}

static bool get_local_address(int fd, char *ret, size_t n)
{
    struct sockaddr_storage own;
    socklen_t own_n = sizeof(own);

    return getsockname(fd, (struct sockaddr *)&own, &own_n) == 0 &&
           getnameinfo((struct sockaddr *)&own, own_n, ret, (socklen_t)n, NULL, 0, NI_NUMERICHOST) == 0;
}

static bool name_source(const struct addrinfo *to, char *ret, size_t n)
{
    int fd = socket(to->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    bool good = fd >= 0 && connect(fd, to->ai_addr, to->ai_addrlen) == 0 && get_local_address(fd, ret, n);

    if (fd >= 0)
        close(fd);
    return good;
}

static bool find_source(const char *url, char *ret, size_t n)
{
    struct addrinfo hints = { .ai_socktype = SOCK_DGRAM }, *found;
    char host[256];
    bool good;

    host_of(url, host, sizeof(host));
    if (getaddrinfo(host, "9", &hints, &found))
        return false;
    good = name_source(found, ret, n);
    freeaddrinfo(found);
    return good;
}

bool own_address(const char *url, char *ret, size_t n)
{
    while (!find_source(url, ret, n)) {
        url = strchr(url, ',');
        if (!url)
            return false;
        url++;
    }
    return true;
}

json_t *own_resolve_name(const char *name)
{
    struct addrinfo hints = { .ai_socktype = SOCK_DGRAM }, *found;
    json_t *list = json_array();
    char text[NI_MAXHOST];

    if (getaddrinfo(name, NULL, &hints, &found))
        return list;
    for (const struct addrinfo *at = found; at; at = at->ai_next)
        if (!getnameinfo(at->ai_addr, at->ai_addrlen, text, sizeof(text), NULL, 0, NI_NUMERICHOST))
            json_array_append_new(list, json_string(text));
    freeaddrinfo(found);
    return list;
}

static bool is_stranded(int fd, bool (*is_held)(const char *address))
{
    struct sockaddr_storage peer = { 0 };
    socklen_t peer_n = sizeof(peer);
    char own[NI_MAXHOST];

    return getpeername(fd, (struct sockaddr *)&peer, &peer_n) == 0 &&
           (peer.ss_family == AF_INET || peer.ss_family == AF_INET6) &&
           get_local_address(fd, own, sizeof(own)) && !is_held(own);
}

void own_end_connections(bool (*is_held)(const char *address))
{
    OWNED_MEM char *names = NULL;

    if (fs_list("/proc/self/fd", &names))
        return;
    for (const char *name = names; *name; name += strlen(name) + 1) {
        int fd = (int)strtol(name, NULL, 10);
        /* Another thread can close the number and reuse it, but not a duplicate. */
        int copy = is_stranded(fd, is_held) ? fcntl(fd, F_DUPFD_CLOEXEC, 0) : -1;

        if (copy < 0)
            continue;
        if (is_stranded(copy, is_held))
            (void)shutdown(copy, SHUT_RDWR);
        close(copy);
    }
}
