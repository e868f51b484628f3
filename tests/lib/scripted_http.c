#include "tests/lib/scripted_http.h"

#include <netinet/in.h>
#include <poll.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/invariant.h"
#include "common/mem.h"
#include "common/net.h"

enum { REPLIES_MAX = 16, SOCKETS_MAX = 64, READ_BYTES = 64 << 10, TRICKLE_MS = 10, TLS_HANDSHAKE = 0x16 };
enum { STOP, LISTENER, FIRST_CLIENT };

struct scripted_http {
    _Atomic size_t resets_n;
    pthread_t thread;
    uint16_t port;
    int stop_fd;
    struct pollfd sockets[SOCKETS_MAX]; /* only for the server's thread */
    size_t sockets_n;
    pthread_mutex_t lock; /* protects the rest */
    struct scripted_reply replies[REPLIES_MAX];
    char **requests;
    size_t replies_n, requests_n, connections_n;
};

static bool send_text(int fd, const char *p, size_t n)
{
    return send(fd, p, n, MSG_NOSIGNAL) == (ssize_t)n;
}

static bool receive_more(int fd, struct buf *b)
{
    ssize_t n = recv(fd, buf_reserve(b, READ_BYTES), READ_BYTES, 0);

    b->n += n > 0 ? (size_t)n : 0;
    return n > 0;
}

static bool read_request(int fd, struct buf *ret)
{
    static const char length_name[] = "\r\nContent-Length:", go_on[] = "HTTP/1.1 100 Continue\r\n\r\n";
    const char *end, *length;
    size_t total;

    while (!(end = strstr(buf_text(ret), "\r\n\r\n")))
        if (!receive_more(fd, ret) || ret->p[0] == TLS_HANDSHAKE)
            return false;
    length = strstr(buf_text(ret), length_name);
    total = (size_t)(end - buf_text(ret)) + strlen("\r\n\r\n");
    if (length)
        total += strtoul(length + strlen(length_name), NULL, 10);
    if (strstr(buf_text(ret), "\r\nExpect: 100-continue") && !send_text(fd, go_on, strlen(go_on)))
        return false;
    while (ret->n < total)
        if (!receive_more(fd, ret))
            return false;
    return true;
}

static struct scripted_reply record_request(struct scripted_http *h, const char *request)
{
    struct scripted_reply reply = { .fault = SCRIPTED_DROP };

    pthread_mutex_lock(&h->lock);
    if (h->replies_n)
        reply = h->replies[h->requests_n < h->replies_n ? h->requests_n : h->replies_n - 1];
    h->requests = mem_resize_array(h->requests, h->requests_n + 1, sizeof(*h->requests));
    h->requests[h->requests_n++] = mem_strdup(request);
    pthread_mutex_unlock(&h->lock);
    return reply;
}

/* Returns whether the connection stays open. */
static bool send_reply(int fd, const struct scripted_reply *reply)
{
    struct str body = str_of(reply->body ? reply->body : "");
    struct pollfd client = { .fd = fd, .events = POLLIN };
    OWNED_BUF text = { 0 };

    if (reply->fault == SCRIPTED_HANG || reply->fault == SCRIPTED_DROP)
        return reply->fault == SCRIPTED_HANG;
    buf_printf(&text, "HTTP/1.1 %d Scripted\r\nContent-Length: %zu\r\n%s\r\n", reply->status,
               reply->fault == SCRIPTED_TRICKLE ? (size_t)1 << 30 : body.n,
               reply->headers ? reply->headers : "");
    buf_put(&text, body.p, reply->fault == SCRIPTED_CUT ? body.n / 2 : body.n);
    if (!send_text(fd, buf_text(&text), text.n))
        return false;
    while (reply->fault == SCRIPTED_TRICKLE && poll(&client, 1, TRICKLE_MS) == 0 && send_text(fd, " ", 1))
        ;
    return reply->fault == SCRIPTED_NO_FAULT;
}

static bool serve_request(struct scripted_http *h, int fd)
{
    OWNED_BUF request = { 0 };
    struct scripted_reply reply;
    bool stays_open;

    if (!read_request(fd, &request))
        return false;
    reply = record_request(h, buf_text(&request));
    stays_open = send_reply(fd, &reply);
    if (reply.notify)
        reply.notify(reply.arg);
    return stays_open;
}

static void accept_client(struct scripted_http *h)
{
    int fd = accept4(h->sockets[LISTENER].fd, NULL, NULL, SOCK_CLOEXEC);

    if (fd < 0)
        return;
    INVARIANT(h->sockets_n < SOCKETS_MAX);
    h->sockets[h->sockets_n++] = (struct pollfd){ .fd = fd, .events = POLLIN };
    pthread_mutex_lock(&h->lock);
    h->connections_n++;
    pthread_mutex_unlock(&h->lock);
}

static void *run_server(void *arg)
{
    struct scripted_http *h = arg;

    while (!h->sockets[STOP].revents) {
        if (poll(h->sockets, h->sockets_n, -1) <= 0)
            continue;
        for (size_t i = h->sockets_n - 1; i >= FIRST_CLIENT; i--)
            if (h->sockets[i].revents && !serve_request(h, h->sockets[i].fd)) {
                h->resets_n += (h->sockets[i].revents & POLLERR) != 0;
                close(h->sockets[i].fd);
                h->sockets[i] = h->sockets[--h->sockets_n];
            }
        if (h->sockets[LISTENER].revents)
            accept_client(h);
    }
    return NULL;
}

struct scripted_http *scripted_http_start(void)
{
    struct scripted_http *h = mem_new(struct scripted_http);
    struct sockaddr_in address = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    MUST(fd >= 0 && bind(fd, (struct sockaddr *)&address, sizeof(address)) == 0 && listen(fd, 16) == 0);
    h->port = net_port(fd);
    h->stop_fd = eventfd(0, EFD_CLOEXEC);
    INVARIANT(h->stop_fd >= 0);
    h->sockets[STOP] = (struct pollfd){ .fd = h->stop_fd, .events = POLLIN };
    h->sockets[LISTENER] = (struct pollfd){ .fd = fd, .events = POLLIN };
    h->sockets_n = FIRST_CLIENT;
    pthread_mutex_init(&h->lock, NULL);
    MUST(pthread_create(&h->thread, NULL, run_server, h) == 0);
    return h;
}

void scripted_http_stop(struct scripted_http *h)
{
    MUST(eventfd_write(h->stop_fd, 1) == 0);
    MUST(pthread_join(h->thread, NULL) == 0);
    for (size_t i = 0; i < h->sockets_n; i++)
        close(h->sockets[i].fd);
    scripted_http_set(h, NULL, 0);
    pthread_mutex_destroy(&h->lock);
    mem_free(h->requests);
    mem_free(h);
}

size_t scripted_http_count_resets(struct scripted_http *h)
{
    return h->resets_n;
}

uint16_t scripted_http_port(const struct scripted_http *h)
{
    return h->port;
}

void scripted_http_set(struct scripted_http *h, const struct scripted_reply *replies, size_t n)
{
    INVARIANT(n <= REPLIES_MAX);
    pthread_mutex_lock(&h->lock);
    for (size_t i = 0; i < n; i++)
        h->replies[i] = replies[i];
    h->replies_n = n;
    while (h->requests_n)
        mem_free(h->requests[--h->requests_n]);
    pthread_mutex_unlock(&h->lock);
}

static size_t read_counter(struct scripted_http *h, const size_t *counter)
{
    size_t n;

    pthread_mutex_lock(&h->lock);
    n = *counter;
    pthread_mutex_unlock(&h->lock);
    return n;
}

size_t scripted_http_count_requests(struct scripted_http *h)
{
    return read_counter(h, &h->requests_n);
}

size_t scripted_http_count_connections(struct scripted_http *h)
{
    return read_counter(h, &h->connections_n);
}

const char *scripted_http_get_request(struct scripted_http *h, size_t index)
{
    const char *request;

    pthread_mutex_lock(&h->lock);
    request = index < h->requests_n ? h->requests[index] : "";
    pthread_mutex_unlock(&h->lock);
    return request;
}
