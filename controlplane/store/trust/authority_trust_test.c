#include "controlplane/store/trust/authority_trust.h"

#include <openssl/x509v3.h>

#include "controlplane/store/store_private.h"
#include "tests/lib/certificates.h"
#include "tests/lib/stores.h"

#define ARN(name) "arn:aws:acm-pca:us-east-1:1:certificate-authority/" name

enum { NOW_MS = 1000, LATER_MS = 3000 };

static void put_authority(struct store *s, const char *arn, const char *state, const struct certificate *c)
{
    OWNED_MEM char *pem = certificate_text(c);
    struct why reason;

    store_begin(s);
    store_put_document(s, DOCUMENT_AUTHORITY, arn,
                       json_pack("{s:s, s:i, s:s}", "state", state, "notAfterMs", 2000, "certificate", pem));
    assert_ok(store_commit(s, &reason));
}

static void put_issued(struct store *s, const char *authority, const struct certificate *c, bool revoked)
{
    OWNED_MEM char *pem = certificate_text(c);
    OWNED_MEM char *arn =
        mem_printf("%s/certificate/%lx", authority, ASN1_INTEGER_get(X509_get0_serialNumber(c->x)));
    struct why reason;

    store_begin(s);
    /* Not store_put_certificate: its header and tests/lib both define struct certificate. */
    store_run(s, "INSERT INTO certificate (arn, authority, pem, issued_ms) VALUES (?,?,?,1)", "sss", arn,
              authority, pem);
    if (revoked)
        authority_trust_revoke(s, authority, arn, NOW_MS, "UNSPECIFIED");
    assert_ok(store_commit(s, &reason));
}

/* `second` may be NULL. */
static struct tls_store *load_trust(struct store *s, const char *first, const char *second, int64_t now_ms)
{
    json_t *arns = json_pack("[s, s*]", first, second);
    OWNED_BUF text = { 0 }, again = { 0 };
    struct tls_store *trusted = NULL;
    struct why reason;

    authority_trust_put(s, "test", arns, now_ms, &text);
    authority_trust_put(s, "test", arns, now_ms, &again);
    assert_string_equal(buf_text(&text), buf_text(&again));
    assert_ok(tls_store_from_pem(str_of(buf_text(&text)), NULL, NULL, &trusted, &reason));
    json_decref(arns);
    return trusted;
}

static bool is_listed(const struct tls_store *trusted, const struct certificate *c)
{
    for (unsigned i = 0; i < trusted->crls_n; i++)
        if (X509_CRL_get0_by_cert(trusted->crls[i], NULL, c->x) == 1)
            return true;
    return false;
}

static void check_placeholder(struct tls_store *trusted)
{
    assert_int_equal(trusted->n, 1);
    assert_int_equal(X509_check_ca(trusted->certificates[0]), 0);
    assert_true(X509_cmp_current_time(X509_get0_notAfter(trusted->certificates[0])) < 0);
    tls_store_free(trusted);
}

static void without_an_active_ca_there_is_only_a_placeholder(void **state)
{
    struct certificate root = certificate_new("CN=root", NULL, 10, NULL);
    OWNED_MEM char *dir = test_dir();
    OWNED(store) s = stores_open(dir);

    (void)state;
    check_placeholder(load_trust(s, ARN("root"), NULL, NOW_MS));
    put_authority(s, ARN("root"), "DISABLED", &root);
    check_placeholder(load_trust(s, ARN("root"), NULL, NOW_MS));
    put_authority(s, ARN("root"), "ACTIVE", &root);
    check_placeholder(load_trust(s, ARN("root"), NULL, LATER_MS));
    certificate_done(&root);
}

static void revocations_of_related_cas_are_included(void **state)
{
    struct certificate root = certificate_new("CN=root", NULL, 10, NULL);
    struct certificate other = certificate_new("CN=other", NULL, 10, NULL);
    struct certificate team = certificate_new("CN=team", NULL, 10, &root);
    struct certificate alice = certificate_new("CN=alice", NULL, 10, &team);
    OWNED_MEM char *dir = test_dir();
    OWNED(store) s = stores_open(dir);
    OWNED(tls_store) below = NULL;
    OWNED(tls_store) suspended = NULL;
    OWNED(tls_store) imported = NULL;
    OWNED(tls_store) above = NULL;
    OWNED(tls_store) unrelated = NULL;
    struct why reason;

    (void)state;
    put_authority(s, ARN("root"), "ACTIVE", &root);
    put_authority(s, ARN("other"), "ACTIVE", &other);
    put_authority(s, ARN("team"), "DISABLED", &team);
    put_authority(s, ARN("team-again"), "ACTIVE", &team);
    put_issued(s, ARN("root"), &team, false);
    put_issued(s, ARN("team"), &alice, true);
    below = load_trust(s, ARN("root"), NULL, NOW_MS);
    assert_true(is_listed(below, &alice) && !is_listed(below, &team));
    suspended = load_trust(s, ARN("root"), ARN("team"), NOW_MS);
    assert_true(suspended->n == 1 && is_listed(suspended, &team));
    imported = load_trust(s, ARN("team-again"), ARN("team"), NOW_MS);
    assert_true(is_listed(imported, &alice) && !is_listed(imported, &team));
    store_begin(s);
    authority_trust_remove(s, ARN("team"), NOW_MS); /* the root revokes it, since alice is forgotten */
    assert_ok(store_commit(s, &reason));
    above = load_trust(s, ARN("team-again"), NULL, NOW_MS);
    assert_true(is_listed(above, &team));
    unrelated = load_trust(s, ARN("other"), NULL, NOW_MS);
    assert_int_equal(unrelated->crls_n, 0);
    certificate_done(&alice);
    certificate_done(&team);
    certificate_done(&other);
    certificate_done(&root);
}

TEST_MAIN(TEST(without_an_active_ca_there_is_only_a_placeholder),
          TEST(revocations_of_related_cas_are_included))
