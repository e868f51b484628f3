#include "api/kafka/host_lookup.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netdb.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "common/list.h"
#include "common/mem.h"

struct host_lookup {
    struct list node; /* in `pending` while its thread runs */
    unsigned references;
    char *host;
    uint16_t port;
    int event_fd; /* open while pending; callers get duplicates */
    int status;   /* of getaddrinfo */
    struct addrinfo *addresses;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct list pending = { &pending, &pending };

static void *resolve_and_release(void *lookup)
{
    struct host_lookup *l = lookup;
    struct addrinfo hints = { .ai_socktype = SOCK_STREAM }, *found = NULL;
    char service[8];
    int status;

    (void)snprintf(service, sizeof(service), "%u", l->port);
    status = getaddrinfo(l->host, service, &hints, &found);
    pthread_mutex_lock(&lock);
    l->status = status;
    l->addresses = status ? NULL : found;
    list_remove(&l->node);
    if (l->event_fd >= 0) {
        (void)eventfd_write(l->event_fd, 1);
        close(l->event_fd);
    }
    pthread_mutex_unlock(&lock);
    host_lookup_release(l);
    return NULL;
}

static bool start_thread(struct host_lookup *l)
{
    sigset_t all, previous;
    pthread_t thread;
    int error;

    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, &all, &previous);
    error = pthread_create(&thread, NULL, resolve_and_release, l);
    pthread_sigmask(SIG_SETMASK, &previous, NULL);
    if (!error)
        pthread_detach(thread);
    return !error;
}

static struct host_lookup *join_pending(const char *host, uint16_t port, int *ret_fd)
{
    list_each_item (l, &pending, struct host_lookup, node) {
        if (l->port != port || strcmp(l->host, host) != 0)
            continue;
        *ret_fd = fcntl(l->event_fd, F_DUPFD_CLOEXEC, 0);
        l->references++;
        return l;
    }
    return NULL;
}

static struct host_lookup *create_lookup(const char *host, uint16_t port, int *ret_fd)
{
    struct host_lookup *l = mem_new(struct host_lookup);
    struct in6_addr address;
    bool is_address = inet_pton(AF_INET, host, &address) == 1 || inet_pton(AF_INET6, host, &address) == 1;

    *l = (struct host_lookup){ .references = 2, .host = mem_strdup(host), .port = port, .status = EAI_AGAIN,
                               .event_fd = is_address ? -1 : eventfd(0, EFD_CLOEXEC) };
    list_init(&l->node);
    *ret_fd = l->event_fd < 0 ? -1 : fcntl(l->event_fd, F_DUPFD_CLOEXEC, 0);
    if (*ret_fd >= 0)
        list_push(&pending, &l->node);
    return l;
}

struct host_lookup *host_lookup_start(const char *host, uint16_t port, int *ret_fd)
{
    struct host_lookup *joined, *l;

    pthread_mutex_lock(&lock);
    joined = join_pending(host, port, ret_fd);
    l = joined ? joined : create_lookup(host, port, ret_fd);
    pthread_mutex_unlock(&lock);
    if (!joined && (*ret_fd < 0 || !start_thread(l)))
        (void)resolve_and_release(l);
    return l;
}

err_t host_lookup_get_result(struct host_lookup *l, const struct addrinfo **ret, struct why *reterr)
{
    int status;

    pthread_mutex_lock(&lock);
    status = l->status;
    *ret = l->addresses;
    pthread_mutex_unlock(&lock);
    if (status)
        return why(reterr, ERR_INVALID, "cannot resolve host %s: %s", l->host, gai_strerror(status));
    return ERR_OK;
}

void host_lookup_release(struct host_lookup *l)
{
    bool is_last;

    if (!l)
        return;
    pthread_mutex_lock(&lock);
    is_last = --l->references == 0;
    pthread_mutex_unlock(&lock);
    if (!is_last)
        return;
    if (l->addresses)
        freeaddrinfo(l->addresses);
    mem_free(l->host);
    mem_free(l);
}
