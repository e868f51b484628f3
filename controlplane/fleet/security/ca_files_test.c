#include "tests/lib/test.h"

#include <openssl/x509_vfy.h>

#include "common/fs.h"
#include "common/tls/tls_store.h"
#include "controlplane/fleet/security/ca.h"
#include "controlplane/fleet/security/x509.h"
#include "controlplane/store/seal.h"

static const char *const no_names[] = { NULL };

static struct ca *open_ca(const char *dir)
{
    struct ca *ca = NULL;
    struct why reason;

    if (ca_open(dir, no_names, &ca, &reason))
        fail_msg("%s", reason.text);
    return ca;
}

static char *read_file(const char *dir, const char *name)
{
    OWNED_MEM char *path = mem_printf("%s/pki/%s", dir, name);
    OWNED_BUF text = { 0 };

    assert_ok(fs_read_all(fs_posix(), path, 1 << 16, &text));
    return mem_strdup(buf_text(&text));
}

static void write_file(const char *dir, const char *name, const char *text, size_t n)
{
    OWNED_MEM char *path = mem_printf("%s/pki/%s", dir, name);

    assert_ok(fs_put(path, slice_make(text, n), 0600));
}

/* Whether a client that trusts only `anchor_pem` accepts the chain in server.crt. */
static bool is_server_accepted(const char *dir, const char *anchor_pem)
{
    OWNED_MEM char *pem = read_file(dir, "server.crt");
    OWNED(tls_store) chain = NULL;
    X509 *anchor = x509_parse(anchor_pem);
    STACK_OF(X509) *untrusted = sk_X509_new_null();
    X509_STORE *store = X509_STORE_new();
    X509_STORE_CTX *ctx = X509_STORE_CTX_new();
    bool ret;

    assert_ok(tls_store_from_pem(str_of(pem), NULL, NULL, &chain, NULL));
    for (unsigned i = 1; i < chain->n; i++)
        sk_X509_push(untrusted, chain->certificates[i]);
    X509_STORE_add_cert(store, anchor);
    X509_STORE_CTX_init(ctx, store, chain->certificates[0], untrusted);
    X509_STORE_CTX_set_flags(ctx, X509_V_FLAG_X509_STRICT);
    ret = X509_verify_cert(ctx) == 1;
    X509_STORE_CTX_free(ctx);
    X509_STORE_free(store);
    sk_X509_free(untrusted);
    X509_free(anchor);
    return ret;
}

static void expect_sealing_key(const char *dir, const uint8_t expected[SEAL_KEY_BYTES])
{
    uint8_t key[SEAL_KEY_BYTES];

    assert_ok(seal_key(dir, key, NULL));
    assert_memory_equal(key, expected, sizeof(key));
}

static void each_rotation_keeps_the_sealing_key_and_deletes_the_old_key(void **state)
{
    OWNED_MEM char *dir = test_dir();
    OWNED(ca) ca = open_ca(dir);
    uint8_t sealing[SEAL_KEY_BYTES];

    (void)state;
    assert_ok(seal_key(dir, sealing, NULL));
    for (int i = 0; i < 2; i++) {
        OWNED_MEM char *old = mem_strdup(ca_certificate(ca)), *before = read_file(dir, "ca.key");
        OWNED_MEM char *new = NULL, *after = NULL;

        assert_ok(ca_create_next(ca, NULL));
        new = mem_strdup(ca_bundle(ca) + strlen(old));
        expect_sealing_key(dir, sealing);
        assert_true(is_server_accepted(dir, old) && !is_server_accepted(dir, new));
        assert_ok(ca_sign_with_next(ca, NULL));
        assert_true(is_server_accepted(dir, old) && is_server_accepted(dir, new));
        assert_ok(ca_retire_current(ca, NULL));
        assert_true(!is_server_accepted(dir, old) && is_server_accepted(dir, new));
        expect_sealing_key(dir, sealing);
        after = read_file(dir, "ca.key");
        assert_null(strstr(after, strstr(before, "-----BEGIN PRIVATE KEY")));
    }
}

static void expect_repair(const char *dir, const char *stale, bool is_rotating)
{
    OWNED(ca) ca = NULL;
    OWNED_MEM char *repaired = NULL;

    write_file(dir, "ca.crt", stale, strlen(stale));
    ca = open_ca(dir);
    repaired = read_file(dir, "ca.crt");
    assert_int_equal(ca_next(ca) != NULL, is_rotating);
    assert_string_not_equal(repaired, stale);
    assert_string_equal(repaired, ca_bundle(ca));
}

static void a_crash_between_the_two_files_is_repaired(void **state)
{
    OWNED_MEM char *dir = test_dir();
    OWNED(ca) ca = open_ca(dir);
    OWNED_MEM char *first = read_file(dir, "ca.crt");
    OWNED_MEM char *both = NULL;

    (void)state;
    assert_ok(ca_create_next(ca, NULL));
    expect_repair(dir, first, true);
    both = read_file(dir, "ca.crt");
    assert_ok(ca_retire_current(ca, NULL));
    expect_repair(dir, both, false);
}

static void a_truncated_key_file_is_refused(void **state)
{
    OWNED_MEM char *dir = test_dir();
    OWNED(ca) ca = open_ca(dir);
    OWNED_MEM char *whole = NULL;
    struct ca *again = NULL;
    struct why reason;

    (void)state;
    assert_ok(ca_create_next(ca, NULL));
    assert_ok(ca_retire_current(ca, NULL));
    assert_ok(ca_create_next(ca, NULL));
    whole = read_file(dir, "ca.key");
    for (const char *end = strchr(whole, '\n'); end[1]; end = strchr(end + 1, '\n')) {
        write_file(dir, "ca.key", whole, (size_t)(end - whole) + 1);
        assert_int_equal(ca_open(dir, no_names, &again, &reason), ERR_CORRUPT);
    }
}

/* For example, `openssl pkey` has rewritten the file. Another sealing key would be derived from it. */
static void a_key_file_that_has_lost_the_sealing_key_is_refused(void **state)
{
    OWNED_MEM char *dir = test_dir();
    OWNED(ca) ca = open_ca(dir);
    OWNED_MEM char *whole = NULL;
    struct ca *again = NULL;
    struct why reason;
    const char *key;

    (void)state;
    assert_ok(ca_create_next(ca, NULL));
    assert_ok(ca_retire_current(ca, NULL));
    whole = read_file(dir, "ca.key");
    key = strstr(whole, "-----BEGIN PRIVATE KEY");
    write_file(dir, "ca.key", key, strlen(key));
    assert_int_equal(ca_open(dir, no_names, &again, &reason), ERR_CORRUPT);
}

TEST_MAIN(TEST(each_rotation_keeps_the_sealing_key_and_deletes_the_old_key),
          TEST(a_crash_between_the_two_files_is_repaired), TEST(a_truncated_key_file_is_refused),
          TEST(a_key_file_that_has_lost_the_sealing_key_is_refused))
