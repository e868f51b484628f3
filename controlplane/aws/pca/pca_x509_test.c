#include "controlplane/aws/pca/pca_x509.h"

#include <openssl/x509v3.h>

#include "tests/lib/test.h"

/* --- validity --- */

static int64_t until(const char *type, int64_t value, int64_t now_s)
{
    int64_t ret = -1;

    return x509_validity(type, value, now_s, &ret) ? ret : -1;
}

static void months_end_on_a_day_that_there_is(void **state)
{
    static const int64_t jan_31_2024 = 1706702400, feb_29_2024 = 1709208000; /* both at noon */

    (void)state;
    assert_int_equal(until("MONTHS", 1, jan_31_2024), feb_29_2024);
    assert_int_equal(until("MONTHS", 2, jan_31_2024), 1711886400);  /* 03-31 */
    assert_int_equal(until("MONTHS", 3, jan_31_2024), 1714478400);  /* 04-30 */
    assert_int_equal(until("MONTHS", 13, jan_31_2024), 1740744000); /* 2025-02-28 */
    assert_int_equal(until("YEARS", 1, feb_29_2024), 1740744000);
    assert_int_equal(until("YEARS", 4, feb_29_2024), 1835438400); /* 2028-02-29 */
    assert_int_equal(until("DAYS", 90, 1602506094), 1602506094 + 90 * 86400);
}

static void a_validity_that_says_no_time_is_none(void **state)
{
    static const struct {
        const char *type;
        int64_t value;
    } bad[] = {
        { "DAYS", 0 },
        { "DAYS", -1 },
        { "DAYS", INT64_MAX },
        { "MONTHS", INT64_MAX },
        { "YEARS", INT64_MAX },
        { "ABSOLUTE", INT64_MAX },
        { "END_DATE", 1 },
        { "END_DATE", INT64_MAX },
        { "YEARS", 7990 },
        { "END_DATE", 20250230000000 },
        { "WEEKS", 1 },
        { "END_DATE", 20251301000000 },
        { "", 1 },
        { "END_DATE", 20251231240000 },
        { "END_DATE", INT64_MIN },
        { "ABSOLUTE", 253402300800 },
    };

    (void)state;
    for (unsigned i = 0; i < ARRAY_LEN(bad); i++)
        if (until(bad[i].type, bad[i].value, 1700000000) != -1)
            fail_msg("%s %lld", bad[i].type, (long long)bad[i].value);
    assert_int_equal(until("ABSOLUTE", 253402300799, 0), 253402300799);
    assert_int_equal(until("END_DATE", 99991231235959, 0), 253402300799);
    assert_int_equal(until("END_DATE", 491231235959, 0), 2524607999); /* the model's own example */
    assert_int_equal(until("END_DATE", 501231235959, 0), -599616001); /* of the last century */
    assert_int_equal(until("END_DATE", 50101000000, 0), 1104537600);  /* 2005, without its zero */
}

/* --- chains --- */

enum { DEPTH = 4 };

struct chain {
    EVP_PKEY *keys[DEPTH];
    X509 *certificates[DEPTH]; /* the root last */
};

static X509 *signed_by(EVP_PKEY *key, const char *name, const char *template, X509 *issuer,
                       EVP_PKEY *of_issuer)
{
    OWNED_MEM char *arn = mem_printf("arn:aws:acm-pca:::template/%s/V1", template);
    struct x509_order order = { x509_template(arn), "SHA256WITHECDSA", 1600000000, 4000000000 };
    json_t *subject = json_pack("{s:s}", "CommonName", name);
    struct why reason;
    X509_NAME *n = x509_name(subject, &reason);
    OWNED_MEM char *pem = x509_authority_request(key, n, "SHA256WITHECDSA");
    X509_REQ *request = x509_read_request(slice_make(pem, strlen(pem)), &reason);
    X509 *x;

    assert_non_null(order.template);
    assert_non_null(request);
    x = x509_issue(&order, request, issuer, of_issuer);
    X509_REQ_free(request);
    X509_NAME_free(n);
    json_decref(subject);
    return x;
}

static void make(struct chain *c)
{
    static const char *const templates[DEPTH] = { "SubordinateCACertificate_PathLen0",
                                                  "SubordinateCACertificate_PathLen1",
                                                  "SubordinateCACertificate_PathLen2",
                                                  "RootCACertificate" };

    for (int i = DEPTH - 1; i >= 0; i--) {
        OWNED_MEM char *name = mem_printf("level %d", i);
        bool root = i == DEPTH - 1;

        c->keys[i] = x509_make_key("EC_prime256v1", NULL);
        c->certificates[i] =
            signed_by(c->keys[i], name, templates[i], root ? NULL : c->certificates[i + 1],
                      c->keys[root ? i : i + 1]);
    }
}

static void done(struct chain *c)
{
    for (int i = 0; i < DEPTH; i++) {
        EVP_PKEY_free(c->keys[i]);
        X509_free(c->certificates[i]);
    }
}

/* Of the certificates whose numbers are the digits of `which`; the caller's. */
static struct tls_store *store_of(const struct chain *c, const char *which)
{
    OWNED_BUF pem = { 0 };
    struct tls_store *s = NULL;
    struct why reason;

    for (; *which; which++)
        x509_put_pem(&pem, c->certificates[*which - '0']);
    assert_ok(tls_store_from_pem(str_make((char *)pem.p, pem.n), NULL, NULL, &s, &reason));
    return s;
}

static void a_chain_is_put_in_order_whatever_its_order_was(void **state)
{
    static const char *const orders[] = {
        "123", "132", "213", "231", "312", "321", "3021", "0321"
    };
    struct chain c;

    (void)state;
    make(&c);
    for (unsigned i = 0; i < ARRAY_LEN(orders); i++) {
        OWNED(tls_store) s = store_of(&c, orders[i]);
        struct why reason;

        assert_ok(x509_order_chain(c.certificates[0], s, &reason));
        assert_int_equal(s->n, 3);
        for (unsigned k = 0; k < 3; k++)
            assert_int_equal(X509_cmp(s->certificates[k], c.certificates[k + 1]), 0);
    }
    done(&c);
}

static void a_chain_with_a_gap_or_a_stranger_is_refused(void **state)
{
    static const struct {
        const char *which;
        err_t e;
        const char *words;
    } bad[] = {
        { "12", ERR_NOT_FOUND, "CN=level 3" },
        { "13", ERR_INVALID, "CN=level 3 is not part of the certificate chain" },
        { "23", ERR_INVALID, "is not part of the certificate chain" },
    };
    struct chain c, other;
    struct why reason;

    (void)state;
    make(&c);
    make(&other); /* of the same names, and other keys */
    for (unsigned i = 0; i < ARRAY_LEN(bad); i++) {
        OWNED(tls_store) s = store_of(&c, bad[i].which);

        assert_int_equal(x509_order_chain(c.certificates[0], s, &reason), bad[i].e);
        if (!strstr(reason.text, bad[i].words))
            fail_msg("%s: %s", bad[i].which, reason.text);
    }
    {
        OWNED(tls_store) s = store_of(&other, "123");

        assert_int_equal(x509_order_chain(c.certificates[0], s, &reason), ERR_INVALID);
    }
    done(&c);
    done(&other);
}

static void an_authority_has_no_more_below_it_than_it_may(void **state)
{
    struct chain c;
    X509 *below;
    OWNED(tls_store) s = NULL;
    struct why reason;

    (void)state;
    make(&c);
    below = signed_by(c.keys[3], "too deep", "SubordinateCACertificate_PathLen0", c.certificates[0],
                      c.keys[0]);
    s = store_of(&c, "0123");
    assert_int_equal(x509_order_chain(below, s, &reason), ERR_INVALID);
    assert_non_null(strstr(reason.text, "constraint of 0, but the chain has 1 CA"));
    X509_free(below);
    done(&c);
}

/* --- names --- */

static void a_subject_is_read_back_as_it_was_given(void **state)
{
    json_t *subject = json_pack("{s:s, s:s, s:s, s:s, s:s}", "CommonName", "M\xc3\xbcller & Co",
                                "Country", "DE", "Locality", "K\xc3\xb6ln", "GivenName",
                                "\xe6\x9d\x8e", "SerialNumber", "0815"),
           *back;
    struct why reason;
    X509_NAME *name = x509_name(subject, &reason);

    (void)state;
    assert_non_null(name);
    back = x509_subject(name);
    assert_true(json_equal(subject, back));
    json_decref(back);
    json_decref(subject);
    X509_NAME_free(name);
}

TEST_MAIN(TEST(months_end_on_a_day_that_there_is), TEST(a_validity_that_says_no_time_is_none),
          TEST(a_chain_is_put_in_order_whatever_its_order_was),
          TEST(a_chain_with_a_gap_or_a_stranger_is_refused),
          TEST(an_authority_has_no_more_below_it_than_it_may),
          TEST(a_subject_is_read_back_as_it_was_given))
