#include "tests/bench/limit_link.h"

#include <arpa/inet.h>
#include <err.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

enum { TLS_READ_BUFFER_BYTES = 256 * 1024, TLS_WRITE_BUFFER_BYTES = 256 * 1024 };

static struct link make_link(int fd)
{
    int on = 1;

    if (fd < 0 || setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)))
        err(1, "cannot open a connection");
    return (struct link){ .fd = fd };
}

void link_connect_pair(struct link *client, struct link *server)
{
    struct sockaddr_in address = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    socklen_t length = sizeof(address);
    int listener = socket(AF_INET, SOCK_STREAM, 0);

    if (listener < 0 || bind(listener, (struct sockaddr *)&address, length) || listen(listener, 1) ||
        getsockname(listener, (struct sockaddr *)&address, &length))
        err(1, "cannot listen");
    *client = make_link(socket(AF_INET, SOCK_STREAM, 0));
    if (connect(client->fd, (struct sockaddr *)&address, length))
        err(1, "cannot connect");
    *server = make_link(accept(listener, NULL, NULL));
    close(listener);
}

void link_connect(struct link *link, const char *address, uint16_t port)
{
    struct sockaddr_in peer = { .sin_family = AF_INET, .sin_port = htons(port) };

    if (inet_pton(AF_INET, address, &peer.sin_addr) != 1)
        errx(2, "%s is not an IPv4 address", address);
    *link = make_link(socket(AF_INET, SOCK_STREAM, 0));
    if (connect(link->fd, (struct sockaddr *)&peer, sizeof(peer)))
        err(1, "cannot connect to %s:%d", address, port);
}

void link_start_tls(struct link *link, const char *keystore)
{
    SSL_CTX *context = SSL_CTX_new(TLS_method());

    if (!context || !SSL_CTX_set_ciphersuites(context, "TLS_AES_128_GCM_SHA256"))
        errx(1, "cannot create a TLS context");
    if (keystore && (SSL_CTX_use_certificate_chain_file(context, keystore) != 1 ||
                     SSL_CTX_use_PrivateKey_file(context, keystore, SSL_FILETYPE_PEM) != 1))
        errx(1, "cannot load a key and a certificate from %s", keystore);
    /* One read then returns all the TLS records of a request. */
    SSL_CTX_set_read_ahead(context, 1);
    SSL_CTX_set_default_read_buffer_len(context, TLS_READ_BUFFER_BYTES);
    link->tls = SSL_new(context);
    SSL_CTX_free(context);
    if (!link->tls || !SSL_set_fd(link->tls, link->fd) ||
        (keystore ? SSL_accept(link->tls) : SSL_connect(link->tls)) != 1)
        errx(1, "the TLS handshake failed");
}

void link_combine_writes(struct link *link)
{
    BIO *buffer = BIO_new(BIO_f_buffer()), *sink = BIO_new_socket(link->fd, BIO_NOCLOSE);

    if (!buffer || !sink || BIO_set_write_buffer_size(buffer, TLS_WRITE_BUFFER_BYTES) != 1)
        errx(1, "cannot create a write buffer");
    SSL_set0_wbio(link->tls, BIO_push(buffer, sink));
}

void link_send(struct link *link, const void *bytes, size_t size)
{
    for (size_t done = 0; done < size;) {
        const char *rest = (const char *)bytes + done;
        ssize_t n = link->tls ? SSL_write(link->tls, rest, (int)(size - done))
                              : send(link->fd, rest, size - done, MSG_NOSIGNAL);

        if (n <= 0)
            errx(1, "the connection closed while sending");
        done += (size_t)n;
    }
    if (link->tls && BIO_flush(SSL_get_wbio(link->tls)) != 1)
        errx(1, "the connection closed while sending");
}

void link_receive(struct link *link, void *bytes, size_t size)
{
    for (size_t done = 0; done < size;) {
        char *rest = (char *)bytes + done;
        ssize_t n = link->tls ? SSL_read(link->tls, rest, (int)(size - done))
                              : recv(link->fd, rest, size - done, MSG_WAITALL);

        if (n <= 0)
            errx(1, "the connection closed while receiving");
        done += (size_t)n;
    }
}
