#include "tests/lib/fake_broker.h"

#include <arpa/inet.h>
#include <openssl/ssl.h>
#include <signal.h>
#include <unistd.h>

#include "api/kafka/errors.h"
#include "api/kafka/frame.h"
#include "api/kafka/msg/api_versions.h"
#include "api/kafka/msg/find_coordinator.h"
#include "api/kafka/msg/metadata.h"
#include "api/kafka/msg/sasl_handshake.h"
#include "common/endian.h"
#include "common/net.h"
#include "common/tls/tls.h"
#include "tests/lib/test.h"

static void put_response(const struct fake_broker *b, const struct kf_header *h, struct buf *out)
{
    struct kf_api_versions_response_api_version apis[] = {
        { .api_key = KF_API_METADATA, .max_version = 11 },
        { .api_key = KF_API_FIND_COORDINATOR, .max_version = 4 },
    };
    struct kf_api_versions_response versions;
    struct kf_metadata_response_metadata_response_broker node = { .node_id = 1,
                                                                  .host = STR_LIT("127.0.0.1"),
                                                                  .port = b->advertised_port };
    struct kf_metadata_response metadata = { .brokers = &node, .brokers_n = 1, .cluster_id = STR_LIT("east"),
                                             .controller_id = 1, .cluster_authorized_operations = INT32_MIN };
    struct kf_find_coordinator_response coordinator = { .error_code = b->coordinator_error, .node_id = 7,
                                                        .host = STR_LIT("127.0.0.1"), .port = b->port };
    struct kf_sasl_handshake_response handshake = { .error_code = KF_ERR_UNSUPPORTED_SASL_MECHANISM };
    const void *msg = &versions;

    kf_init(&kf_api_versions_response_schema, &versions);
    versions.api_keys = apis;
    versions.api_keys_n = ARRAY_LEN(apis);
    if (h->api_key == KF_API_METADATA)
        msg = &metadata;
    else if (h->api_key == KF_API_FIND_COORDINATOR)
        msg = &coordinator;
    else if (h->api_key == KF_API_SASL_HANDSHAKE)
        msg = &handshake;
    assert_ok(kf_response_encode(h->api_key, h->api_version, h->correlation_id, kf_api(h->api_key)->response,
                                 msg, out, NULL));
}

/* The requests of these tests are small enough to arrive in one piece. */
static bool answer_request(const struct fake_connection *c, SSL *tls)
{
    uint8_t in[1024];
    ssize_t n = tls ? SSL_read(tls, in, sizeof(in)) : read(c->fd, in, sizeof(in));
    OWNED_BUF out = { 0 };
    const struct kf_api *api;
    struct kf_header h;
    struct cursor body;

    if (n < 4 || be32_get(in) != n - 4)
        return false;
    body = cursor_over(slice_make(in + 4, (size_t)n - 4));
    assert_ok(kf_header_decode(&body, &h, &api));
    c->broker->metadata_requests += h.api_key == KF_API_METADATA;
    if (c->broker->requires_login && h.api_key == KF_API_METADATA)
        return false;
    put_response(c->broker, &h, &out);
    return (tls ? SSL_write(tls, out.p, (int)out.n) : write(c->fd, out.p, out.n)) > 0;
}

static void *serve_connection(void *arg)
{
    const struct fake_connection *c = arg;
    SSL *tls = c->broker->tls ? tls_accept_new(c->broker->tls, c->fd) : NULL;
    bool is_open = !tls || SSL_accept(tls) == 1;

    if (tls && str_is(str_of(SSL_get_servername(tls, TLSEXT_NAMETYPE_host_name)), "two.test"))
        c->broker->has_seen_name = true;
    while (is_open)
        is_open = answer_request(c, tls);
    SSL_free(tls);
    shutdown(c->fd, SHUT_WR);
    return NULL;
}

static void *accept_connections(void *arg)
{
    struct fake_broker *b = arg;

    for (int fd; b->connections_n < FAKE_CONNECTIONS_MAX && (fd = accept(b->listener, NULL, NULL)) >= 0;) {
        struct fake_connection *c = &b->connections[b->connections_n];

        *c = (struct fake_connection){ .broker = b, .fd = fd };
        b->connections_n++;
        assert_int_equal(pthread_create(&c->thread, NULL, serve_connection, c), 0);
    }
    return NULL;
}

void fake_broker_start(struct fake_broker *b, SSL_CTX *tls)
{
    struct sockaddr_in address = { .sin_family = AF_INET, .sin_addr = { htonl(INADDR_LOOPBACK) } };

    (void)signal(SIGPIPE, SIG_IGN);
    *b = (struct fake_broker){ .tls = tls, .listener = socket(AF_INET, SOCK_STREAM, 0) };
    assert_int_equal(bind(b->listener, (struct sockaddr *)&address, sizeof(address)), 0);
    assert_int_equal(listen(b->listener, FAKE_CONNECTIONS_MAX), 0);
    b->port = b->advertised_port = net_port(b->listener);
    address.sin_port = htons(b->port);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK + 1);
    b->refuser = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(bind(b->refuser, (struct sockaddr *)&address, sizeof(address)), 0);
    assert_int_equal(pthread_create(&b->thread, NULL, accept_connections, b), 0);
}

void fake_broker_disconnect(const struct fake_broker *b)
{
    for (int i = 0; i < b->connections_n; i++)
        shutdown(b->connections[i].fd, SHUT_RDWR);
}

void fake_broker_stop(struct fake_broker *b)
{
    shutdown(b->listener, SHUT_RDWR);
    pthread_join(b->thread, NULL);
    fake_broker_disconnect(b);
    for (int i = 0; i < b->connections_n; i++) {
        pthread_join(b->connections[i].thread, NULL);
        close(b->connections[i].fd);
    }
    close(b->listener);
    close(b->refuser);
    tls_context_free(b->tls);
}
