/* Who may speak with a controller whose listener speaks TLS, and whom a client believes. */
#include "broker/controller/controller_shell.h"

#include <signal.h>

#include "api/kafka/client.h"
#include "api/kafka/release.h"
#include "broker/raft/format.h"
#include "common/clock.h"
#include "tests/lib/certificates.h"
#include "tests/lib/test.h"

enum { PATIENCE_MS = 20000 };

static struct certificate authority, node;

static struct controller *start(const char *dir)
{
    struct format_bootstrap b = { fs_posix(), dir, METADATA_VERSION_LATEST, NULL, 0, NULL, 0, { 0 } };
    struct controller_voter voter = { 1, "127.0.0.1", 9093 };
    struct controller_options o = {
        .fs = fs_posix(), .node_id = 1, .cluster_id = "9gVjPrCWQ2Ow5uLUe9Qm1A", .metadata_log_dir = dir,
        .directory_id = { { 7 } }, .listener_name = "CONTROLLER", .host = "127.0.0.1",
        .voters = &voter, .voters_n = 1,
        .tls = certificate_context(&node, &authority, true, TLS_PEER_REQUIRED, NULL),
    };
    struct controller *c = NULL;
    struct why why = { "" };

    (void)signal(SIGPIPE, SIG_IGN);
    assert_ok(format_bootstrap(&b, &why));
    if (controller_start(&o, &c, &why))
        fail_msg("%s", why.text);
    tls_context_free(o.tls);
    return c;
}

/* What dialling `host` comes to with `own` (NULL: no certificate) and trust in `trusted`. */
static err_t dial(struct controller *c, const char *host, const struct certificate *own,
                  const struct certificate *trusted, bool check_host, struct why *reterr)
{
    SSL_CTX *context = certificate_context(own, trusted, false, TLS_PEER_NONE, NULL);
    struct kf_security *s = kf_security_new();
    struct kf_client *client = NULL;
    err_t e;

    kf_security_set_tls(s, context, check_host);
    tls_context_free(context);
    e = kf_client_new_secure(host, controller_port(c), s, PATIENCE_MS, &client, reterr);
    kf_client_free(client);
    kf_security_free(s);
    return e;
}

static void certificates_decide_on_both_sides(void **state)
{
    struct certificate other = certificate_new("CN=other", NULL, 10, NULL);
    struct certificate alien = certificate_new("CN=node", NULL, 10, &other);
    OWNED_MEM char *dir = test_dir();
    struct controller *c;
    struct why why = { "" };

    (void)state;
    authority = certificate_new("CN=authority", NULL, 10, NULL);
    node = certificate_new("CN=node", "DNS:elsewhere", 10, &authority);
    c = start(dir);
    assert_ok(dial(c, "127.0.0.1", &node, &authority, false, &why));
    assert_int_not_equal(dial(c, "127.0.0.1", NULL, &authority, false, &why), ERR_OK);
    assert_int_not_equal(dial(c, "127.0.0.1", &alien, &authority, false, &why), ERR_OK);
    assert_int_equal(dial(c, "127.0.0.1", &node, &other, false, &why), ERR_UNAUTHENTICATED);
    assert_int_equal(dial(c, "localhost", &node, &authority, true, &why), ERR_UNAUTHENTICATED);
    assert_non_null(strstr(why.text, "ostname mismatch"));
    assert_int_equal(dial(c, "127.0.0.1", &node, &authority, true, &why), ERR_UNAUTHENTICATED);

    certificate_done(&node); /* the next one names its host */
    node = certificate_new("CN=node", "DNS:localhost,IP:127.0.0.1", 10, &authority);
    {
        SSL_CTX *next = certificate_context(&node, &authority, true, TLS_PEER_REQUIRED, NULL);

        controller_set_tls(c, "CONTROLLER", next);
        tls_context_free(next);
    }
    for (int64_t until = clock_mono_ms() + PATIENCE_MS; /* its thread takes it up soon */
         dial(c, "localhost", &node, &authority, true, &why);)
        assert_true(clock_mono_ms() < until);
    assert_ok(dial(c, "127.0.0.1", &node, &authority, true, &why));
    controller_stop(c);
    certificate_done(&authority);
    certificate_done(&node);
    certificate_done(&other);
    certificate_done(&alien);
}

TEST_MAIN(TEST(certificates_decide_on_both_sides))
