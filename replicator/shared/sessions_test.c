/* The clients that the settings configure, with their security, against a minimal broker. */
#include "replicator/shared/settings.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <stdlib.h>

#include "tests/lib/certificates.h"
#include "tests/lib/fake_broker.h"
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

/* `members`, which is moved and may be NULL, is added to the source's part of the spec. */
static struct settings *make_settings(const char *hosts, uint16_t port, json_t *members)
{
    json_t *side = json_pack("{ss so}", "alias", "a", "bootstrap", json_sprintf("%s:%u", hosts, port));
    json_t *document = json_pack("{ss ss so sO s{s[]}}", "id", "r", "name", "n", "source", side, "target",
                                 side, "topicReplication", "topicsToReplicate");
    struct settings *settings;

    if (members)
        assert_int_equal(json_object_update_new(side, members), 0);
    assert_ok(settings_new(document, &settings, NULL));
    json_decref(document);
    return settings;
}

static void check_metadata(struct kf_cluster *s, err_t expected, const char *part)
{
    const struct kf_metadata_response *m;
    struct why reason = { "" };
    OWNED_ARENA a = { 0 };
    err_t e = kf_cluster_metadata(s, NULL, -1, &a, &m, &reason);

    if (e != expected || (e && !strstr(reason.text, part)))
        fail_msg("%s: %s", err_name(e), reason.text);
}

static void free_sessions(struct kf_cluster **sessions, struct settings *settings)
{
    kf_cluster_free(sessions[REPLICATOR_SOURCE]);
    kf_cluster_free(sessions[REPLICATOR_TARGET]);
    settings_free(settings);
}

static void check_once(const char *host, const struct fake_broker *b, json_t *members, err_t expected,
                       const char *part)
{
    struct settings *settings = make_settings(host, b->port, members);
    struct kf_cluster *sessions[REPLICATOR_SIDES];

    settings_configure_sessions(settings, NULL, sessions);
    check_metadata(sessions[REPLICATOR_SOURCE], expected, part);
    free_sessions(sessions, settings);
}

static void new_settings_keep_the_connections_unless_the_cluster_changes(void **state)
{
    struct kf_cluster *sessions[REPLICATOR_SIDES];
    struct settings *settings = NULL;
    struct fake_broker first, second;

    (void)state;
    fake_broker_start(&first, NULL);
    fake_broker_start(&second, NULL);
    for (int round = 0; round < 3; round++) {
        struct settings *previous = settings;

        settings = make_settings("one.test", round < 2 ? first.port : second.port, NULL);
        settings_configure_sessions(settings, previous, sessions);
        settings_free(previous);
        check_metadata(sessions[REPLICATOR_SOURCE], ERR_OK, NULL);
        assert_int_equal(first.connections_n, 1);
        assert_int_equal(second.connections_n, round == 2);
    }
    free_sessions(sessions, settings);
    fake_broker_stop(&first);
    fake_broker_stop(&second);
}

static void every_bootstrap_broker_and_address_is_tried(void **state)
{
    struct fake_broker b;

    (void)state;
    fake_broker_start(&b, NULL);
    check_once("missing.test", &b, NULL, ERR_UNREACHABLE, "cannot resolve host missing.test");
    check_once("missing.test:1,two.test", &b, NULL, ERR_OK, NULL);
    fake_broker_stop(&b);
    check_once("two.test", &b, NULL, ERR_UNREACHABLE, "two.test");
}

static void another_cluster_and_a_refused_login_have_their_own_errors(void **state)
{
    struct fake_broker b;

    (void)state;
    fake_broker_start(&b, NULL);
    check_once("one.test", &b, json_pack("{ss}", "clusterId", "east"), ERR_OK, NULL);
    check_once("one.test", &b, json_pack("{ss}", "clusterId", "west"), ERR_INVALID, "is east, but west");
    check_once(
        "missing.test:1,one.test", &b,
        json_pack("{s{ss ss ss}}", "sasl", "mechanism", "SCRAM-SHA-512", "username", "u", "password", "p"),
        ERR_UNAUTHENTICATED, "rejected SASL mechanism SCRAM-SHA-512");
    b.requires_login = true;
    check_once("one.test", &b, NULL, ERR_CLOSED, "it may require SASL");
    fake_broker_stop(&b);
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
    struct fake_broker b;

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(protocols); i++) {
        fake_broker_start(&b, certificate_context(&server, &ca, true, TLS_PEER_REQUIRED, protocols[i]));
        check_once("two.test", &b, make_tls(&ca, &client), ERR_OK, NULL);
        assert_true(b.has_seen_name);
        check_once("one.test", &b, make_tls(&ca, &client), ERR_UNAUTHENTICATED, "hostname mismatch");
        check_once("two.test", &b, make_tls(&stranger, &client), ERR_UNAUTHENTICATED, "is not trusted");
        check_once("two.test", &b, make_tls(NULL, &client), ERR_UNAUTHENTICATED, "is not trusted");
        check_once("two.test", &b, make_tls(&ca, &stranger), ERR_UNAUTHENTICATED, "alert");
        check_once("two.test", &b, make_tls(&ca, NULL), ERR_UNAUTHENTICATED, "alert");
        fake_broker_stop(&b);
    }
    certificate_done(&client);
    certificate_done(&server);
    certificate_done(&stranger);
    certificate_done(&ca);
}

TEST_MAIN(TEST(every_bootstrap_broker_and_address_is_tried),
          TEST(new_settings_keep_the_connections_unless_the_cluster_changes),
          TEST(another_cluster_and_a_refused_login_have_their_own_errors),
          TEST(a_certificate_that_either_end_refuses_is_an_authentication_failure))
