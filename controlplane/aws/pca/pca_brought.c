/* klamm's own calls for certificate authorities: one whose certificate a user brings gets an ARN,
 * which a cluster takes. Its key stays where it is, so klammd issues nothing in its name
 * (docs/standalone/tls.md). */
#include <openssl/x509v3.h>

#include "common/json.h"
#include "common/log.h"
#include "common/tls/dn.h"
#include "controlplane/aws/pca/pca.h"

/* --- telling --- */

static char *subject_of(const json_t *a)
{
    X509 *x = pca_parse(json_get_text_or_empty(a, "certificate"));
    struct why reason;
    X509_NAME *name =
        x ? NULL
          : x509_name(json_object_get(json_object_get(a, "configuration"), "Subject"), &reason);
    char *text = dn_text(x ? X509_get_subject_name(x) : name);

    X509_NAME_free(name);
    X509_free(x);
    return text;
}

static json_t *told(struct call *c, const char *arn)
{
    const json_t *a = document_find(c, arn);
    OWNED_MEM char *subject = subject_of(a);
    json_t *ret = json_pack("{s:s, s:O, s:s, s:s, s:b}", "certificateAuthorityArn", arn, "type",
                            json_object_get(a, "type"), "status", authority_state(a, c->now_ms),
                            "subject", subject, "issues", json_object_get(a, "key") != NULL);

    if (json_object_get(a, "certificate"))
        json_object_set_new(ret, "notAfter", json_time(json_get_int(a, "notAfterMs")));
    return ret;
}

void rest_klamm_list_authorities(struct call *c)
{
    json_t *list = json_array();
    struct page page;
    const char **arns;
    size_t n;

    c->answer = json_pack("{s:o}", "authorities", list);
    if (!call_page(c, &page))
        return;
    arns = document_list(c, DOCUMENT_AUTHORITY, pca_prefix(c), &n);
    for (size_t i = 0; i < n; i++)
        if (!pca_is_over(c, arns[i]) && page_take(&page, arns[i])) {
            pca_advance(c, arns[i]);
            json_array_append_new(list, told(c, arns[i]));
        }
    page_end(c, &page);
}

static void describe(struct call *c, const char *arn)
{
    const json_t *a = document_find(c, arn);

    c->answer = told(c, arn);
    if (!json_object_get(a, "certificate"))
        return;
    json_object_set_new(c->answer, "notBefore", json_time(json_get_int(a, "notBeforeMs")));
    json_object_set(c->answer, "serial", json_object_get(a, "serial"));
    json_object_set(c->answer, "certificate", json_object_get(a, "certificate"));
    json_object_set(c->answer, "certificateChain", json_object_get(a, "chain"));
}

void rest_klamm_describe_authority(struct call *c)
{
    const char *arn = arena_text(c->arena, c->parameters[0]), *prefix = pca_prefix(c);

    if (strncmp(arn, prefix, strlen(prefix)) != 0 || !document_find(c, arn) ||
        pca_is_over(c, arn)) {
        call_not_found(c, "certificateAuthorityArn", "The certificate authority %s was not found.", arn);
        return;
    }
    pca_advance(c, arn);
    describe(c, arn);
}

/* --- import --- */

/* The one that has signed none of the others: those are its chain. Borrowed. */
static X509 *lowest(const struct tls_store *all)
{
    for (unsigned i = 0; i < all->n; i++) {
        bool signs = false;

        for (unsigned k = 0; k < all->n && !signs; k++)
            signs = X509_cmp(all->certificates[i], all->certificates[k]) != 0 &&
                    X509_check_issued(all->certificates[i], all->certificates[k]) == X509_V_OK;
        if (!signs)
            return all->certificates[i];
    }
    return all->certificates[0];
}

static void check(struct call *c, X509 *x)
{
    OWNED_MEM char *name = dn_text(X509_get_subject_name(x));

    if (!x509_is_authority(x))
        call_bad(c, "certificates",
                 "certificates: %s is not a CA certificate. It must have the basic constraint CA:TRUE and "
                 "the key usage keyCertSign.",
                 name);
    if (x509_until_s(x) * 1000 <= c->now_ms)
        call_bad(c, "certificates", "certificates: %s has expired.", name);
    if (!*x509_key_algorithm(X509_get0_pubkey(x)))
        call_bad(c, "certificates",
                 "certificates: the key of %s is not supported. Use RSA with 2048, 3072 or 4096 bits, or "
                 "ECDSA with P-256, P-384 or P-521.",
                 name);
}

/* The authority that was brought with this certificate before, in the arena; NULL: none. */
static const char *brought_before(struct call *c, const char *pem)
{
    const char **arns;
    size_t n;

    arns = document_list(c, DOCUMENT_AUTHORITY, pca_prefix(c), &n);
    for (size_t i = 0; i < n; i++) {
        const json_t *a = document_find(c, arns[i]);

        if (!json_object_get(a, "csr") && strcmp(json_get_text_or_empty(a, "certificate"), pem) == 0 &&
            !pca_is(c, arns[i], "DELETED"))
            return arns[i];
    }
    return NULL;
}

/* Takes `members` over. */
static const char *keep(struct call *c, X509 *own, json_t *members)
{
    const char *arn = arena_printf(c->arena, "%s%s", pca_prefix(c), document_uuid(c)),
               *algorithm = x509_key_algorithm(X509_get0_pubkey(own));
    json_auto_t *a = json_pack(
        "{s:s, s:s, s:I, s:I, s:{s:s, s:s, s:o}, s:s, s:{}, s:{s:O, s:O}}", "type",
        x509_is_own(own) ? "ROOT" : "SUBORDINATE", "state", "ACTIVE", "created", (json_int_t)c->now_ms,
        "changed", (json_int_t)c->now_ms, "configuration", "KeyAlgorithm", algorithm, "SigningAlgorithm",
        x509_signs_with(algorithm, "SHA256WITHRSA") ? "SHA256WITHRSA" : "SHA256WITHECDSA", "Subject",
        x509_subject(X509_get_subject_name(own)), "usage", "GENERAL_PURPOSE", "tags", "given", "certificate",
        json_object_get(members, "certificate"), "chain", json_object_get(members, "chain"));

    document_put(c, arn, document_with(a, members));
    log_event(LOG_INFO, "authority_brought", "arn=%s", arn);
    return arn;
}

static void take(struct call *c, struct tls_store *all)
{
    X509 *own = lowest(all);
    struct why reason;

    X509_up_ref(own); /* it leaves the others */
    check(c, own);
    /* A broker trusts the authority itself: who is above it need not be known. */
    if (x509_order_chain(own, all, &reason) == ERR_INVALID)
        call_bad(
            c, "certificates",
            "certificates: %s If the certificates belong to different chains, import each chain separately.",
            reason.text);
    if (!call_refused(c)) {
        json_t *members = pca_certified(own, all);
        const char *arn = brought_before(c, json_get_text_or_empty(members, "certificate"));

        if (arn)
            json_decref(members);
        describe(c, arn ? arn : keep(c, own, members));
    }
    X509_free(own);
}

void rest_klamm_import_authority(struct call *c)
{
    const char *text = json_get_text(c->body, "certificates");
    OWNED(tls_store) all = NULL;
    struct why reason;

    if (!text)
        call_bad(c, "certificates",
                 "certificates: must be a string that contains a PEM certificate or certificate chain.");
    else if (tls_store_from_pem(str_of(text), NULL, NULL, &all, &reason))
        call_bad(c, "certificates", "certificates: %s.", reason.text);
    else if (all->n > X509_CHAIN_MAX)
        call_bad(c, "certificates", "certificates: a chain can contain at most %d certificates.",
                 X509_CHAIN_MAX);
    else
        take(c, all);
}
