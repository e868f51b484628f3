#include "broker/runtime/tls_expiry.h"

#include <openssl/ssl.h>

#include "broker/config/config_tls.h"
#include "common/log.h"
#include "common/tls/tls.h"

enum { WARNING_DAYS = 90, DAY_MS = 86400 * 1000, SUBJECT_BYTES = 256 };

static void check_certificate(const X509 *x, const char *listener, const char *store)
{
    char subject[SUBJECT_BYTES] = "";
    int days, seconds;

    if (!x || !ASN1_TIME_diff(&days, &seconds, NULL, X509_get0_notAfter(x)) || days >= WARNING_DAYS)
        return;
    (void)X509_NAME_oneline(X509_get_subject_name(x), subject, sizeof(subject));
    log_event(LOG_WARN, "certificate_expires", "listener=%s store=%s subject=\"%s\" days_left=%d", listener,
              store, subject, days);
}

static void check_context(SSL_CTX *c, const char *listener)
{
    STACK_OF(X509) *chain = NULL, *trusted;

    check_certificate(SSL_CTX_get0_certificate(c), listener, "keystore");
    (void)SSL_CTX_get0_chain_certs(c, (void *)&chain);
    for (int i = 0; i < sk_X509_num(chain); i++)
        check_certificate(sk_X509_value(chain, i), listener, "keystore");
    if (sk_X509_NAME_num(SSL_CTX_get_client_CA_list(c)) <= 0) /* no truststore, or the system's */
        return;
    trusted = X509_STORE_get1_all_certs(SSL_CTX_get_cert_store(c));
    for (int i = 0; i < sk_X509_num(trusted); i++)
        check_certificate(sk_X509_value(trusted, i), listener, "truststore");
    sk_X509_pop_free(trusted, X509_free);
}

void tls_expiry_check(const struct broker *b, int64_t *due_ms)
{
    struct config_levels levels = config_levels(b->config, b->image);

    if (loop_now_ms(b->loop) < *due_ms || config_text(b->config, "klamm.managed.directory"))
        return;
    *due_ms = loop_now_ms(b->loop) + DAY_MS;
    for (unsigned i = 0; i < b->config->listeners_n; i++) {
        const struct config_listener *l = &b->config->listeners[i];
        struct why reason; /* a store that cannot be read is reported where it is used */
        SSL_CTX *c;

        if (!config_has_tls(l->protocol) || config_tls_server(&levels, l, NULL, &c, &reason))
            continue;
        check_context(c, l->name);
        tls_context_free(c);
    }
}
