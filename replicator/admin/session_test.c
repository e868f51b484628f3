/* Sessions and their channels against a minimal broker in a thread. */
#include "replicator/admin/session.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <openssl/ssl.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include "api/kafka/errors.h"
#include "api/kafka/frame.h"
#include "api/kafka/msg/api_versions.h"
#include "api/kafka/msg/find_coordinator.h"
#include "api/kafka/msg/sasl_handshake.h"
#include "common/endian.h"
#include "common/net.h"
#include "tests/lib/certificates.h"
#include "tests/lib/test.h"

/* Replaces the resolver. "two.test" has the addresses 127.0.0.2, where the broker does not listen, and
 * 127.0.0.1. "missing.test" has none, and every other name is 127.0.0.1. */
int getaddrinfo(const char *name, const char *service, const struct addrinfo *req, struct addrinfo **pai)
{
    struct entry {
        struct addrinfo info;
        struct sockaddr_in address;
    } *entries;
    unsigned n = strcmp(name, "two.test") == 0 ? 2 : 1;

    (void)req;
    if (strcmp(name, "missing.test") == 0)
        return EAI_NONAME;
    entries = mem_zero(n * sizeof(*entries));
    for (unsigned i = 0; i < n; i++) {
        entries[i].address = (struct sockaddr_in){ .sin_family = AF_INET,
                                                   .sin_port = htons((uint16_t)strtoul(service, NULL, 10)),
                                                   .sin_addr = { htonl(INADDR_LOOPBACK + n - 1 - i) } };
        entries[i].info = (struct addrinfo){ .ai_family = AF_INET,
                                             .ai_addr = (struct sockaddr *)&entries[i].address,
                                             .ai_addrlen = sizeof(struct sockaddr_in),
                                             .ai_next = i + 1 < n ? &entries[i + 1].info : NULL };
    }
    *pai = &entries->info;
    return 0;
}

void freeaddrinfo(struct addrinfo *ai)
{
    mem_free(ai);
}

enum { CONNECTIONS_MAX = 16 };

struct connection {
    struct broker *broker;
    pthread_t thread;
    int fd;
};

struct broker {
    SSL_CTX *tls; /* NULL: plain text */
    int listener, refuser; /* the refuser is bound to 127.0.0.2 and does not listen */
    pthread_t thread;
    struct connection connections[CONNECTIONS_MAX];
    atomic_int connections_n;
    atomic_bool has_seen_name; /* by SNI */
    atomic_bool requires_login;
    _Atomic int16_t coordinator_error;
    uint16_t port, advertised_port;
};

static void put_response(const struct broker *b, const struct kf_header *h, struct buf *out)
{
    struct kf_api_versions_response_api_version apis[] = {
        { .api_key = KF_API_METADATA, .max_version = 11 },
        { .api_key = KF_API_FIND_COORDINATOR, .max_version = 4 },
    };
    struct kf_api_versions_response versions;
    struct kf_metadata_response_metadata_response_broker node = { .node_id = 1,
                                                                  .host = STR_LIT("two.test"),
                                                                  .port = b->advertised_port };
    struct kf_metadata_response metadata = { .brokers = &node, .brokers_n = 1, .cluster_id = STR_LIT("east"),
                                             .controller_id = 1, .cluster_authorized_operations = INT32_MIN };
    struct kf_find_coordinator_response coordinator = { .error_code = b->coordinator_error, .node_id = 7,
                                                        .host = STR_LIT("one.test"), .port = b->port };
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
static bool answer_request(const struct connection *c, SSL *tls)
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
    if (c->broker->requires_login && h.api_key == KF_API_METADATA)
        return false;
    put_response(c->broker, &h, &out);
    return (tls ? SSL_write(tls, out.p, (int)out.n) : write(c->fd, out.p, out.n)) > 0;
}

static void *serve_connection(void *arg)
{
    const struct connection *c = arg;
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
    struct broker *b = arg;

    for (int fd; b->connections_n < CONNECTIONS_MAX && (fd = accept(b->listener, NULL, NULL)) >= 0;) {
        struct connection *c = &b->connections[b->connections_n];

        *c = (struct connection){ .broker = b, .fd = fd };
        b->connections_n++;
        assert_int_equal(pthread_create(&c->thread, NULL, serve_connection, c), 0);
    }
    return NULL;
}

/* `tls` is moved. */
static void start_broker(struct broker *b, SSL_CTX *tls)
{
    struct sockaddr_in address = { .sin_family = AF_INET, .sin_addr = { htonl(INADDR_LOOPBACK) } };

    (void)signal(SIGPIPE, SIG_IGN);
    *b = (struct broker){ .tls = tls, .listener = socket(AF_INET, SOCK_STREAM, 0) };
    assert_int_equal(bind(b->listener, (struct sockaddr *)&address, sizeof(address)), 0);
    assert_int_equal(listen(b->listener, CONNECTIONS_MAX), 0);
    b->port = b->advertised_port = net_port(b->listener);
    address.sin_port = htons(b->port);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK + 1);
    b->refuser = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(bind(b->refuser, (struct sockaddr *)&address, sizeof(address)), 0);
    assert_int_equal(pthread_create(&b->thread, NULL, accept_connections, b), 0);
}

static void drop_connections(const struct broker *b)
{
    for (int i = 0; i < b->connections_n; i++)
        shutdown(b->connections[i].fd, SHUT_RDWR);
}

static void stop_broker(struct broker *b)
{
    shutdown(b->listener, SHUT_RDWR);
    pthread_join(b->thread, NULL);
    drop_connections(b);
    for (int i = 0; i < b->connections_n; i++) {
        pthread_join(b->connections[i].thread, NULL);
        close(b->connections[i].fd);
    }
    close(b->listener);
    close(b->refuser);
    tls_context_free(b->tls);
}

/* `members`, which is moved and may be NULL, is added to the source's part of the spec. */
static struct session *open_session(const char *hosts, uint16_t port, json_t *members)
{
    json_t *side = json_pack("{ss so}", "alias", "a", "bootstrap", json_sprintf("%s:%u", hosts, port));
    json_t *document = json_pack("{ss ss so sO s{s[]}}", "id", "r", "name", "n", "source", side, "target",
                                 side, "topicReplication", "topicsToReplicate");
    struct session *s = session_new(REPLICATOR_SOURCE);
    struct settings *settings;

    if (members)
        assert_int_equal(json_object_update_new(side, members), 0);
    assert_ok(settings_new(document, &settings, NULL));
    session_use(s, settings);
    settings_free(settings);
    json_decref(document);
    return s;
}

static void check_metadata(struct session *s, err_t expected, const char *part)
{
    const struct kf_metadata_response *m;
    struct why reason = { "" };
    OWNED_ARENA a = { 0 };
    err_t e = session_metadata(s, NULL, -1, &a, &m, &reason);

    if (e != expected || (e && !strstr(reason.text, part)))
        fail_msg("%s: %s", err_name(e), reason.text);
}

static void check_once(const char *host, const struct broker *b, json_t *members, err_t expected,
                       const char *part)
{
    struct session *s = open_session(host, b->port, members);

    check_metadata(s, expected, part);
    session_free(s);
}

static void every_bootstrap_broker_and_address_is_tried(void **state)
{
    struct broker b;

    (void)state;
    start_broker(&b, NULL);
    check_once("missing.test", &b, NULL, ERR_UNREACHABLE, "cannot resolve host missing.test");
    check_once("missing.test:1,two.test", &b, NULL, ERR_OK, NULL);
    stop_broker(&b);
    check_once("two.test", &b, NULL, ERR_UNREACHABLE, "two.test");
}

static void known_brokers_replace_a_bootstrap_broker_that_is_gone(void **state)
{
    struct broker first, second;
    struct session *s;

    (void)state;
    start_broker(&first, NULL);
    start_broker(&second, NULL);
    first.advertised_port = second.port;
    s = open_session("one.test", first.port, NULL);
    check_metadata(s, ERR_OK, NULL);
    stop_broker(&first);
    check_metadata(s, ERR_OK, NULL);
    session_free(s);
    stop_broker(&second);
}

static void connections_are_reused_until_the_broker_closes_them(void **state)
{
    struct broker b;
    struct session *s;

    (void)state;
    start_broker(&b, NULL);
    s = open_session("one.test", b.port, NULL);
    check_metadata(s, ERR_OK, NULL);
    assert_int_equal(session_version(s, 1, KF_API_METADATA), 11);
    assert_int_equal(session_version(s, SESSION_CONTROLLER, KF_API_FETCH), -1);
    assert_int_equal(session_version(s, 2, KF_API_METADATA), -1);
    check_metadata(s, ERR_OK, NULL);
    assert_int_equal(b.connections_n, 2);
    drop_connections(&b);
    check_metadata(s, ERR_OK, NULL);
    assert_int_equal(b.connections_n, 3);
    session_free(s);
    stop_broker(&b);
}

static void a_coordinator_can_be_called(void **state)
{
    struct broker b;
    struct session *s;
    int32_t node;

    (void)state;
    start_broker(&b, NULL);
    s = open_session("one.test", b.port, NULL);
    assert_ok(session_find_coordinator(s, str_of("g"), &node, NULL));
    assert_int_equal(session_version(s, node, KF_API_METADATA), 11);
    b.coordinator_error = KF_ERR_COORDINATOR_NOT_AVAILABLE;
    assert_int_equal(session_find_coordinator(s, str_of("g"), &node, NULL), ERR_AGAIN);
    b.coordinator_error = KF_ERR_GROUP_AUTHORIZATION_FAILED;
    assert_int_equal(session_find_coordinator(s, str_of("g"), &node, NULL), ERR_FORBIDDEN);
    session_free(s);
    stop_broker(&b);
}

static void another_cluster_and_a_refused_login_have_their_own_errors(void **state)
{
    struct broker b;

    (void)state;
    start_broker(&b, NULL);
    check_once("one.test", &b, json_pack("{ss}", "clusterId", "east"), ERR_OK, NULL);
    check_once("one.test", &b, json_pack("{ss}", "clusterId", "west"), ERR_INVALID, "is east, but west");
    check_once(
        "missing.test:1,one.test", &b,
        json_pack("{s{ss ss ss}}", "sasl", "mechanism", "SCRAM-SHA-512", "username", "u", "password", "p"),
        ERR_UNAUTHENTICATED, "rejected SASL mechanism SCRAM-SHA-512");
    b.requires_login = true;
    check_once("one.test", &b, NULL, ERR_CLOSED, "it may require SASL");
    stop_broker(&b);
}

static json_t *make_tls(const struct certificate *trusted, const struct certificate *own)
{
    OWNED_MEM char *ca = trusted ? certificate_text(trusted) : NULL;
    OWNED_MEM char *certificate = own ? certificate_text(own) : NULL;
    OWNED_MEM char *key = own ? certificate_key_text(own, NULL) : NULL;

    return json_pack("{s{ss* ss* ss*}}", "tls", "caPem", ca, "certificatePem", certificate, "privateKeyPem",
                     key);
}

static void a_certificate_that_either_end_refuses_is_an_authentication_failure(void **state)
{
    static const char *const protocols[] = { "TLSv1.2", "TLSv1.3" };
    struct certificate ca = certificate_new("CN=ca", NULL, 1, NULL);
    struct certificate stranger = certificate_new("CN=stranger", NULL, 1, NULL);
    struct certificate server = certificate_new("CN=server", "DNS:two.test", 1, &ca);
    struct certificate client = certificate_new("CN=client", NULL, 1, &ca);
    struct broker b;

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(protocols); i++) {
        start_broker(&b, certificate_context(&server, &ca, true, TLS_PEER_REQUIRED, protocols[i]));
        check_once("two.test", &b, make_tls(&ca, &client), ERR_OK, NULL);
        assert_true(b.has_seen_name);
        check_once("one.test", &b, make_tls(&ca, &client), ERR_UNAUTHENTICATED, "hostname mismatch");
        check_once("two.test", &b, make_tls(&stranger, &client), ERR_UNAUTHENTICATED, "is not trusted");
        check_once("two.test", &b, make_tls(NULL, &client), ERR_UNAUTHENTICATED, "is not trusted");
        check_once("two.test", &b, make_tls(&ca, &stranger), ERR_UNAUTHENTICATED, "alert");
        check_once("two.test", &b, make_tls(&ca, NULL), ERR_UNAUTHENTICATED, "alert");
        stop_broker(&b);
    }
    certificate_done(&client);
    certificate_done(&server);
    certificate_done(&stranger);
    certificate_done(&ca);
}

TEST_MAIN(TEST(every_bootstrap_broker_and_address_is_tried),
          TEST(known_brokers_replace_a_bootstrap_broker_that_is_gone),
          TEST(connections_are_reused_until_the_broker_closes_them), TEST(a_coordinator_can_be_called),
          TEST(another_cluster_and_a_refused_login_have_their_own_errors),
          TEST(a_certificate_that_either_end_refuses_is_an_authentication_failure))
