#include "common/tls/dn.h"

#include <openssl/objects.h>
#include <openssl/x509.h>
#include <string.h>

#include "common/buf.h"
#include "common/hex.h"
#include "common/mem.h"

static const char *keyword(int nid)
{
    switch (nid) {
    case NID_commonName:
        return "CN";
    case NID_countryName:
        return "C";
    case NID_localityName:
        return "L";
    case NID_stateOrProvinceName:
        return "ST";
    case NID_organizationName:
        return "O";
    case NID_organizationalUnitName:
        return "OU";
    case NID_streetAddress:
        return "STREET";
    case NID_domainComponent:
        return "DC";
    case NID_userId:
        return "UID";
    default:
        return NULL;
    }
}

static bool is_text(const ASN1_STRING *v)
{
    switch (ASN1_STRING_type(v)) {
    case V_ASN1_PRINTABLESTRING:
    case V_ASN1_UTF8STRING:
    case V_ASN1_T61STRING:
    case V_ASN1_IA5STRING:
    case V_ASN1_GENERALSTRING:
    case V_ASN1_BMPSTRING:
    case V_ASN1_UNIVERSALSTRING:
        return true;
    default:
        return false;
    }
}

static void put_hex(struct buf *b, const ASN1_STRING *v)
{
    ASN1_TYPE any = { .type = ASN1_STRING_type(v) };
    unsigned char *der = NULL;
    int n;

    any.value.asn1_string = (ASN1_STRING *)(uintptr_t)v;
    n = i2d_ASN1_TYPE(&any, &der);
    buf_put_text(b, "#");
    hex_put(b, der, n > 0 ? (size_t)n : 0);
    OPENSSL_free(der);
}

static bool is_blank(uint8_t c)
{
    return c == ' ' || c == '\r';
}

/* Blanks at both ends are escaped, those between are not. */
static void put_escaped(struct buf *b, const uint8_t *p, size_t n)
{
    size_t first = 0, last = n;

    while (first < n && is_blank(p[first]))
        first++;
    while (last > first && is_blank(p[last - 1]))
        last--;
    for (size_t i = 0; i < n; i++) {
        if (!p[i]) {
            buf_put_text(b, "\\00");
            continue;
        }
        if (i < first || i >= last || strchr(",=+<>#;\"\\", p[i]))
            buf_put_u8(b, '\\');
        buf_put_u8(b, p[i]);
    }
}

static void put_entry(struct buf *b, const X509_NAME_ENTRY *e)
{
    const ASN1_OBJECT *type = X509_NAME_ENTRY_get_object(e);
    const ASN1_STRING *value = X509_NAME_ENTRY_get_data(e);
    const char *word = keyword(OBJ_obj2nid(type));
    unsigned char *utf8 = NULL;
    char oid[128];
    int n;

    if (!word)
        (void)OBJ_obj2txt(oid, sizeof(oid), type, 1);
    buf_put_text(b, word ? word : oid);
    buf_put_text(b, "=");
    n = word && is_text(value) ? ASN1_STRING_to_UTF8(&utf8, value) : -1;
    if (n < 0)
        put_hex(b, value);
    else
        put_escaped(b, utf8, (size_t)n);
    OPENSSL_free(utf8);
}

/* The first entry of the part that ends with entry `last`. */
static int part_of(const X509_NAME *n, int last)
{
    int set = X509_NAME_ENTRY_set(X509_NAME_get_entry(n, last));

    while (last > 0 && X509_NAME_ENTRY_set(X509_NAME_get_entry(n, last - 1)) == set)
        last--;
    return last;
}

char *dn_text(const X509_NAME *n)
{
    OWNED_BUF b = { 0 };

    for (int end = X509_NAME_entry_count(n), first; end > 0; end = first) {
        first = part_of(n, end - 1);
        if (b.n)
            buf_put_text(&b, ",");
        for (int i = first; i < end; i++) {
            if (i > first)
                buf_put_text(&b, "+");
            put_entry(&b, X509_NAME_get_entry(n, i));
        }
    }
    return mem_strndup((const char *)b.p, b.n);
}
