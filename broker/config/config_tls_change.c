/* Which keystores a running listener takes in place of its own: Apache Kafka's rules, in its words. */
#include "broker/config/config_tls.h"

#include <arpa/inet.h>
#include <openssl/x509v3.h>

#include "common/tls/dn.h"
#include "common/tls/tls_store.h"

struct change {
    const char *listener;
    const struct tls_store *own, *next;
    bool dn, san; /* whether they may be others */
};

/* ---- names ---- */

/* As Java prints one in a message: a blank behind the comma. */
static char *subject(const X509 *x)
{
    OWNED_MEM char *name = dn_text(X509_get_subject_name(x));
    OWNED_BUF b = { 0 };

    for (const char *p = name; *p; p++) {
        buf_put_u8(&b, (uint8_t)*p);
        if (*p == ',' && (p == name || p[-1] != '\\'))
            buf_put_u8(&b, ' ');
    }
    return mem_strndup((const char *)b.p, b.n);
}

/* "[7, 127.0.0.1]": the number of the kind of name, and the name. */
static char *alternative(const GENERAL_NAME *n)
{
    char text[INET6_ADDRSTRLEN];
    const ASN1_STRING *s;
    int type;

    s = GENERAL_NAME_get0_value(n, &type);
    if (type == GEN_IPADD && inet_ntop(ASN1_STRING_length(s) == 4 ? AF_INET : AF_INET6,
                                       ASN1_STRING_get0_data(s), text, sizeof(text)))
        return mem_printf("[%d, %s]", type, text);
    if (type == GEN_DNS || type == GEN_EMAIL || type == GEN_URI)
        return mem_printf("[%d, %.*s]", type, ASN1_STRING_length(s), ASN1_STRING_get0_data(s));
    return mem_printf("[%d, ...]", type);
}

/* "[[2, localhost], [7, 127.0.0.1]]" */
static char *alternatives(const X509 *x)
{
    GENERAL_NAMES *all = X509_get_ext_d2i(x, NID_subject_alt_name, NULL, NULL);
    char *text = mem_strdup("[");

    for (int i = 0; i < sk_GENERAL_NAME_num(all); i++) {
        OWNED_MEM char *one = alternative(sk_GENERAL_NAME_value(all, i));
        char *more = mem_printf("%s%s%s", text, i ? ", " : "", one);

        mem_free(text);
        text = more;
    }
    GENERAL_NAMES_free(all);
    {
        char *closed = mem_printf("%s]", text);

        mem_free(text);
        return closed;
    }
}

/* Clients that know the listener by one of `old` must know it by `new`. */
static bool has_all(const X509 *new, const X509 *old)
{
    GENERAL_NAMES *all = X509_get_ext_d2i(old, NID_subject_alt_name, NULL, NULL);
    OWNED_MEM char *text = alternatives(new);
    bool found = true;

    for (int i = 0; i < sk_GENERAL_NAME_num(all) && found; i++) {
        OWNED_MEM char *one = alternative(sk_GENERAL_NAME_value(all, i));

        found = strstr(text, one);
    }
    GENERAL_NAMES_free(all);
    return found;
}

/* ---- rules ---- */

static err_t check_names(const struct change *c, struct why *reterr)
{
    const X509 *old = c->own->certificates[0], *new = c->next->certificates[0];

    if (!c->dn && X509_NAME_cmp(X509_get_subject_name(old), X509_get_subject_name(new)) != 0) {
        OWNED_MEM char *was = subject(old), *is = subject(new);

        return why(reterr, ERR_INVALID,
                   "Keystore DistinguishedName does not match:  existing={alias=kafka, DN=%s}, "
                   "new={alias=kafka, DN=%s}",
                   was, is);
    }
    if (!c->san && !has_all(new, old)) {
        OWNED_MEM char *was = alternatives(old), *is = alternatives(new);

        return why(reterr, ERR_INVALID,
                   "Keystore SubjectAltNames do not match:  existing={alias=kafka, SAN=%s}, "
                   "new={alias=kafka, SAN=%s}",
                   was, is);
    }
    return ERR_OK;
}

/* The file's: a record of it changes nothing while the node runs. */
static bool allows(const struct config_levels *file, const char *listener, const char *key)
{
    const char *text = config_tls_value(file, listener, key);

    return text && strcasecmp(text, "true") == 0;
}

/* What is in force may be unreadable by now: then everything is better. */
static err_t check_listener(const struct config_levels *now, const struct config_levels *file,
                            const struct config_levels *after, const char *listener, struct why *reterr)
{
    OWNED(tls_store) own = NULL;
    OWNED(tls_store) trusted = NULL;
    OWNED(tls_store) next = NULL;
    OWNED(tls_store) trusted_next = NULL;
    struct change c = { .listener = listener,
                        .dn = allows(file, listener, "ssl.allow.dn.changes"),
                        .san = allows(file, listener, "ssl.allow.san.changes") };
    struct why ignored;
    err_t e = config_tls_stores(after, listener, &next, &trusted_next, reterr);

    if (e || config_tls_stores(now, listener, &own, &trusted, &ignored) || !own || !next)
        return e;
    c.own = own;
    c.next = next;
    e = check_names(&c, reterr);
    if (!e && !trusted && trusted_next)
        e = why(reterr, ERR_INVALID,
                "Cannot add SSL truststore to an existing listener for which no truststore was configured.");
    return e;
}

err_t config_tls_check_change(const struct config_levels *now, const struct config *after,
                              struct why *reterr)
{
    struct image *nothing = image_new();
    struct config_levels file = config_levels(now->config, nothing), all = config_levels(after, nothing);
    err_t e = config_tls_check(after, reterr);

    for (unsigned i = 0; i < after->listeners_n && !e; i++) {
        const struct config_listener *l = &after->listeners[i];

        if (l->bound && config_has_tls(l->protocol))
            e = check_listener(now, &file, &all, l->name, reterr);
    }
    image_free(nothing);
    return e;
}
