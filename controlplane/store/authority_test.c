#include "controlplane/store/authority.h"

#include "controlplane/store/certificate.h"
#include "tests/lib/stores.h"

#define ARN "arn:aws:acm-pca:us-east-1:1:certificate-authority/1"

static void put(struct store *s, const char *state)
{
    struct why reason;

    store_begin(s);
    store_put_document(s, DOCUMENT_AUTHORITY, ARN,
                       json_pack("{s:s, s:I, s:s, s:s}", "state", state, "notAfterMs",
                                 (json_int_t)1000, "certificate", "own\n", "chain", "root\n"));
    assert_ok(store_commit(s, &reason));
}

static void an_authority_is_trusted_by_its_own_certificate_while_it_is_active(void **state)
{
    static const char *const idle[] = { "PENDING_CERTIFICATE", "DISABLED", "DELETED" };
    OWNED_MEM char *dir = test_dir(), *own = NULL;
    OWNED(store) s = stores_open(dir);
    struct why reason;

    (void)state;
    assert_int_equal(authority_certificate(s, ARN, 999, &own, &reason), ERR_NOT_FOUND);
    assert_non_null(strstr(reason.text, ARN));
    put(s, "ACTIVE");
    assert_ok(authority_certificate(s, ARN, 999, &own, &reason));
    assert_string_equal(own, "own\n");
    assert_int_equal(authority_certificate(s, ARN, 1000, &own, &reason), ERR_CONFLICT);
    assert_non_null(strstr(reason.text, "EXPIRED"));
    for (unsigned i = 0; i < ARRAY_LEN(idle); i++) {
        put(s, idle[i]);
        assert_int_equal(authority_certificate(s, ARN, 999, &own, &reason), ERR_CONFLICT);
        assert_non_null(strstr(reason.text, idle[i]));
    }
}

static void other_documents_are_no_authorities(void **state)
{
    OWNED_MEM char *dir = test_dir(), *own = NULL;
    OWNED(store) s = stores_open(dir);
    struct why reason;

    (void)state;
    store_begin(s);
    store_put_document(s, DOCUMENT_KMS, "arn:aws:kms:us-east-1:1:key/1",
                       json_pack("{s:s, s:I}", "state", "ACTIVE", "notAfterMs", (json_int_t)9));
    assert_ok(store_commit(s, &reason));
    assert_int_equal(authority_certificate(s, "arn:aws:kms:us-east-1:1:key/1", 1, &own, &reason),
                     ERR_NOT_FOUND);
}

static void what_was_issued_is_read_from_disk_also_by_a_fork(void **state)
{
    OWNED_MEM char *dir = test_dir(), *pem = NULL, *again = NULL, *arn = NULL;
    struct store *s = stores_open(dir), *fork;
    struct why reason;
    int64_t revoked_ms;

    (void)state;
    store_begin(s);
    store_put_certificate(s, &(struct certificate){ ARN "/certificate/a", ARN, "r", "PEM", 5 });
    store_put_certificate(s, &(struct certificate){ ARN "/certificate/b", ARN, NULL, "B", 5 });
    store_revoke_certificate(s, ARN "/certificate/a", 7, "SUPERSEDED");
    assert_ok(store_commit(s, &reason));
    s = store_free(s);
    s = stores_open(dir);
    fork = store_fork(s);
    assert_ok(store_certificate(fork, ARN "/certificate/a", &pem, &revoked_ms));
    assert_string_equal(pem, "PEM");
    assert_int_equal(revoked_ms, 7);
    assert_ok(store_certificate_requested(s, ARN, "r", 4, &arn));
    assert_string_equal(arn, ARN "/certificate/a");
    assert_int_equal(store_certificate_requested(s, ARN, "r", 5, &again), ERR_NOT_FOUND);
    store_begin(fork);
    store_remove_certificates(fork, ARN);
    assert_ok(store_commit(fork, &reason));
    assert_ok(store_certificate(s, ARN "/certificate/b", &again, &revoked_ms));
    assert_int_equal(revoked_ms, 0);
    store_begin(s);
    store_remove_certificates(s, ARN);
    assert_ok(store_commit(s, &reason));
    assert_int_equal(store_certificate(s, ARN "/certificate/b", &again, &revoked_ms),
                     ERR_NOT_FOUND);
    store_free(fork);
    store_free(s);
}

TEST_MAIN(TEST(an_authority_is_trusted_by_its_own_certificate_while_it_is_active),
          TEST(other_documents_are_no_authorities),
          TEST(what_was_issued_is_read_from_disk_also_by_a_fork))
