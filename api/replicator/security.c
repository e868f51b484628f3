#include "api/replicator/security.h"

#include "api/kafka/sasl_client_iam.h"
#include "api/replicator/oauth_login.h"
#include "common/tls/tls.h"

/* tls_store's messages name the broker's setting for the password. */
static err_t report_identity(const char *reason, struct why *reterr)
{
    static const char setting[] = "ssl.key.password";
    const char *at = strstr(reason, setting);

    if (!at)
        return why(reterr, ERR_INVALID, "the client certificate is unusable: %s", reason);
    return why(reterr, ERR_INVALID, "the client certificate is unusable: %.*sprivateKeyPassword%s",
               (int)(at - reason), reason, at + strlen(setting));
}

static err_t create_context(const struct replicator_cluster *c, SSL_CTX **ret, struct why *reterr)
{
    OWNED(tls_store) trusted = NULL;
    OWNED(tls_store) own = NULL;
    struct str key = str_of(c->private_key_pem);
    struct why reason;

    if (c->ca_pem && tls_store_from_pem(str_of(c->ca_pem), NULL, NULL, &trusted, &reason))
        return why(reterr, ERR_INVALID, "the CA certificate is unusable: %s", reason.text);
    if (c->certificate_pem &&
        tls_store_from_pem(str_of(c->certificate_pem), &key, c->private_key_password, &own, &reason))
        return report_identity(reason.text, reterr);
    return tls_context_new(&(struct tls_options){ .own = own, .trusted = trusted }, ret, reterr);
}

static struct sasl_login *create_login(const struct replicator_cluster *c)
{
    struct msk_iam_key key = { c->region, c->access_key_id, c->secret_access_key, c->session_token };

    if (!c->mechanism)
        return NULL;
    if (c->oauth.url)
        return oauth_login_new(&c->oauth);
    if (strcmp(c->mechanism, MSK_IAM_MECHANISM) == 0)
        return sasl_login_new_iam(&key);
    return sasl_login_new(c->mechanism, c->username, c->password);
}

err_t replicator_security_new(const struct replicator_cluster *cluster, struct kf_security **ret,
                              struct why *reterr)
{
    SSL_CTX *context = NULL;
    struct sasl_login *login;
    err_t e = cluster->has_tls ? create_context(cluster, &context, reterr) : ERR_OK;

    if (e)
        return e;
    login = create_login(cluster);
    *ret = kf_security_new();
    kf_security_set_tls(*ret, context, true);
    kf_security_set_login(*ret, login);
    tls_context_free(context);
    sasl_login_free(login);
    return ERR_OK;
}
