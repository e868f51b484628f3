#include "common/json.h"
#include "common/log.h"
#include "controlplane/aws/pca/pca.h"

enum { CSR_BYTES_MAX = 32768, BACK_S = 3600, SHORT_LIFE_S = 7 * 86400 };

/* --- what is asked for --- */

static const struct x509_template *template_of(struct call *c)
{
    const char *arn = target_text(c, "TemplateArn", false);
    const struct x509_template *t =
        x509_template(arn ? arn : "arn:aws:acm-pca:::template/EndEntityCertificate/V1");

    if (!t)
        pca_wrong(c, "TemplateArn: the template '%.200s' is not supported by klamm.", arn);
    return t;
}

/* A Validity of the body; false: refused. */
static bool moment(struct call *c, const char *member, int64_t *ret_s)
{
    const json_t *v = json_object_get(c->body, member), *value = json_object_get(v, "Value");

    if (json_is_integer(value) &&
        x509_validity(json_get_text_or_empty(v, "Type"), json_integer_value(value), c->now_ms / 1000, ret_s))
        return true;
    target_bad(c,
               "%s: Type must be END_DATE, ABSOLUTE, DAYS, MONTHS or YEARS, and Value must be valid for "
               "that type and give a date before the year 10000.",
               member);
    return false;
}

static void read_validity(struct call *c, struct x509_order *o)
{
    const json_t *since = json_object_get(c->body, "ValidityNotBefore");

    o->since_s = c->now_ms / 1000 - BACK_S;
    if (since && !json_is_null(since) && moment(c, "ValidityNotBefore", &o->since_s) &&
        strcmp(json_get_text_or_empty(since, "Type"), "ABSOLUTE") != 0)
        target_bad(c, "ValidityNotBefore: Type must be ABSOLUTE.");
    if (moment(c, "Validity", &o->until_s) &&
        (o->until_s <= c->now_ms / 1000 || o->until_s <= o->since_s))
        target_bad(c, "Validity: must end in the future, and after ValidityNotBefore.");
}

static X509_REQ *read_csr(struct call *c)
{
    OWNED_BUF bytes = { 0 };
    struct why reason;
    X509_REQ *r;

    if (!pca_blob(c, "Csr", true, CSR_BYTES_MAX, &bytes))
        return NULL;
    r = x509_read_request(buf_slice(&bytes), &reason);
    if (!r)
        target_refuse(c, "MalformedCSRException", "Malformed CSR.%s%s", *reason.text ? " " : "",
                      reason.text);
    return r;
}

/* --- whether this authority may --- */

/* It signs its own certificate before it is ACTIVE, and its next one when that is over. */
static void check_state(struct call *c, const char *arn, const struct x509_template *t)
{
    const json_t *a = document_find(c, arn);
    bool root = strcmp(json_get_text_or_empty(a, "type"), "ROOT") == 0,
         of_root = root && t->root && (pca_is(c, arn, "PENDING_CERTIFICATE") || pca_is(c, arn, "EXPIRED"));

    if (t->root && !root)
        pca_wrong(c, "TemplateArn: %s can only be used with a root CA.", t->name);
    if (!json_object_get(a, "key") || (!of_root && !pca_is(c, arn, "ACTIVE")))
        pca_unfit(c, "The certificate authority is not in a valid state for issuing certificates");
}

static void check_life(struct call *c, const char *arn, const struct x509_order *o)
{
    const json_t *a = document_find(c, arn);

    if (o->until_s * 1000 > json_integer_value(json_object_get(a, "notAfterMs")))
        target_bad(
            c, "The certificate validity specified exceeds the certificate authority validity.");
    if (o->until_s - c->now_ms / 1000 > SHORT_LIFE_S &&
        strcmp(json_get_text_or_empty(a, "usage"), "SHORT_LIVED_CERTIFICATE") == 0)
        target_bad(c, "The requested certificate validity exceeds the maximum allowed by the usage "
                      "mode. Reduce the "
                      "requested validity period to be equal to or less than that supported by the "
                      "usage mode for "
                      "this CA or use a CA with a different usage mode.");
}

static void check_path(struct call *c, const struct x509_template *t, X509 *issuer)
{
    long path = X509_get_pathlen(issuer);

    if (t->path >= 0 && path >= 0 && t->path >= path)
        target_bad(c,
                   "TemplateArn: the certificate authority's path length constraint (%ld) is too small for "
                   "the template %s.",
                   path, t->name);
}

static void check_key(struct call *c, const struct x509_order *o, X509_REQ *request,
                      const EVP_PKEY *key)
{
    if (!x509_signs(key, o->signing_algorithm))
        pca_wrong(c,
                  "SigningAlgorithm: '%.64s' cannot be used with the certificate authority's %s key.",
                  o->signing_algorithm, x509_key_algorithm(key));
    if (o->template->root && EVP_PKEY_eq(X509_REQ_get0_pubkey(request), key) != 1)
        pca_wrong(
            c,
                  "Csr: the RootCACertificate/V1 template can only be used with the certificate "
                  "authority's own CSR.");
}

/* --- issuing --- */

static void keep(struct call *c, const char *arn, X509 *x, const char *request)
{
    OWNED_MEM char *serial = x509_serial(x, false);
    const char *own = arena_printf(c->arena, "%s/certificate/%s", arn, serial);
    OWNED_BUF pem = { 0 };

    x509_put_pem(&pem, x);
    store_begin(c->store);
    store_put_certificate(c->store,
                          &(struct certificate){ own, arn, request, buf_text(&pem), c->now_ms });
    call_commit(c);
    c->answer = json_pack("{s:s}", "CertificateArn", own);
    log_event(LOG_INFO, "certificate_issued", "arn=%s", own);
}

static void sign(struct call *c, const char *arn, const struct x509_order *o, X509_REQ *request,
                 const char *again)
{
    EVP_PKEY *key = pca_key(c, arn);
    X509 *issuer = o->template->root
                       ? NULL
                       : pca_parse(json_get_text_or_empty(document_find(c, arn), "certificate")),
         *x;

    if (key)
        check_key(c, o, request, key);
    if (issuer) {
        check_life(c, arn, o);
        check_path(c, o->template, issuer);
    }
    if (!call_refused(c)) {
        x = x509_issue(o, request, issuer, key);
        keep(c, arn, x, again);
        X509_free(x);
    }
    X509_free(issuer);
    EVP_PKEY_free(key);
}

/* The answer of the same call before; false: it is the first. */
static bool is_again(struct call *c, const char *arn, const char *request)
{
    OWNED_MEM char *old = NULL;

    if (!request ||
        store_certificate_requested(c->store, arn, request, c->now_ms - PCA_AGAIN_MS, &old))
        return false;
    c->answer = json_pack("{s:s}", "CertificateArn", old);
    return true;
}

void pca_issue(struct call *c)
{
    const char *arn = pca_find_kept(c, PCA_ARN), *again = pca_request(c);
    struct x509_order o = { .template = template_of(c),
                            .signing_algorithm = target_text(c, "SigningAlgorithm", true) };
    X509_REQ *request = read_csr(c);

    read_validity(c, &o);
    if (json_object_size(json_object_get(c->body, "ApiPassthrough")))
        pca_wrong(c, "ApiPassthrough: not supported by klamm. Put the subject and its alternative names in "
                     "the CSR.");
    if (!call_refused(c))
        check_state(c, arn, o.template);
    if (!call_refused(c) && !is_again(c, arn, again))
        sign(c, arn, &o, request, again);
    X509_REQ_free(request);
}

/* --- what was issued --- */

/* The PEM text of a certificate, the caller's; NULL: refused. */
static char *find(struct call *c, const char *certificate, int64_t *ret_revoked_ms)
{
    char *pem = NULL;
    err_t e = store_certificate(c->store, certificate, &pem, ret_revoked_ms);

    if (e == ERR_NOT_FOUND)
        target_refuse(c, "ResourceNotFoundException", "Could not find specified certificate.");
    else if (e)
        call_refuse(c, 500, "RequestFailedException", "", "klammd cannot read its database: %s.",
                    err_text(e));
    return pem;
}

static void check_issuer(struct call *c, const char *arn)
{
    if (pca_is(c, arn, "DELETED") || pca_is(c, arn, "CREATING"))
        pca_unfit(
            c,
            "The certificate authority %s is not in the correct state to have issued certificates.",
            arn);
}

/* ACM Private CA ends no PEM text with a line end. */
static json_t *pem_told(const char *a, const char *b)
{
    OWNED_MEM char *text = mem_printf("%s%s", a, b);
    size_t n = strlen(text);

    return json_stringn(text, n && text[n - 1] == '\n' ? n - 1 : n);
}

void pca_get_certificate(struct call *c)
{
    const char *arn = pca_find(c, PCA_ARN), *certificate = target_text(c, "CertificateArn", true);
    OWNED_MEM char *pem = NULL;
    int64_t revoked_ms;
    X509 *x;

    if (arn)
        check_issuer(c, arn);
    if (!call_refused(c) && strncmp(certificate, "arn:aws:acm-pca:", 16) != 0)
        target_refuse(c, "InvalidArnException", "Not a valid arn.");
    if (!call_refused(c) && strncmp(certificate, arn, strlen(arn)) != 0)
        target_refuse(c, "ResourceNotFoundException", "Could not find specified certificate.");
    if (!call_refused(c))
        pem = find(c, certificate, &revoked_ms);
    if (!pem)
        return;
    c->answer = json_pack("{s:o}", "Certificate", pem_told(pem, ""));
    x = pca_parse(pem);
    if (!x509_is_own(x))
        json_object_set_new(c->answer, "CertificateChain",
                            pem_told(json_get_text_or_empty(document_find(c, arn), "certificate"),
                                     json_get_text_or_empty(document_find(c, arn), "chain")));
    X509_free(x);
}

/* As OpenSSL prints a serial ("0F:1A"), or Go ("f1a"): all of ours begin with a digit that is not
 * 0. */
static const char *serial_given(struct call *c)
{
    const char *text = target_text(c, "CertificateSerial", true);
    OWNED_BUF digits = { 0 };

    for (; text && *text; text++)
        if (*text != ':' && (digits.n || *text != '0'))
            buf_put_u8(&digits,
                       (uint8_t)(*text >= 'A' && *text <= 'F' ? *text + 'a' - 'A' : *text));
    return arena_printf(c->arena, "%s", buf_text(&digits));
}

static void check_reason(struct call *c, const char *reason)
{
    static const char *const reasons[] = {
        "UNSPECIFIED",         "KEY_COMPROMISE", "CERTIFICATE_AUTHORITY_COMPROMISE",
        "AFFILIATION_CHANGED", "SUPERSEDED",     "CESSATION_OF_OPERATION",
        "PRIVILEGE_WITHDRAWN", "A_A_COMPROMISE"
    };

    for (unsigned i = 0; reason && i < ARRAY_LEN(reasons); i++)
        if (strcmp(reason, reasons[i]) == 0)
            return;
    if (reason)
        target_bad(
            c,
            "1 validation error detected: Value '%.64s' at 'revocationReason' failed to satisfy "
            "constraint: Member must satisfy enum value set",
            reason);
}

void pca_revoke(struct call *c)
{
    const char *arn = pca_find(c, PCA_ARN), *serial = serial_given(c),
               *reason = target_text(c, "RevocationReason", true);
    const char *certificate = arn ? arena_printf(c->arena, "%s/certificate/%s", arn, serial) : NULL;
    OWNED_MEM char *pem = NULL;
    int64_t revoked_ms = 0;
    X509 *x;

    check_reason(c, reason);
    if (arn && !pca_is(c, arn, "ACTIVE") && !pca_is(c, arn, "DISABLED"))
        pca_unfit(
            c,
            "The certificate authority %s is not in the correct state to have issued certificates.",
            arn);
    if (!call_refused(c))
        pem = find(c, certificate, &revoked_ms);
    if (!pem)
        return;
    x = pca_parse(pem);
    if (x509_is_own(x))
        target_refuse(c, "InvalidRequestException", "Self-signed certificate can not be revoked.");
    else if (revoked_ms)
        target_refuse(c, "RequestAlreadyProcessedException", "%s", "");
    X509_free(x);
    if (call_refused(c))
        return;
    store_begin(c->store);
    authority_trust_revoke(c->store, arn, certificate, c->now_ms, reason);
    call_commit(c);
    log_event(LOG_INFO, "certificate_revoked", "arn=%s reason=%s", certificate, reason);
}
