#include "tests/lib/test.h"

#include <sys/stat.h>
#include <unistd.h>

#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include "common/fs.h"
#include "controlplane/fleet/security/ca.h"

static const char *const names[] = { "192.0.2.7", "klamm.example.org", NULL };

static struct buf read_at(const char *dir, const char *name)
{
    OWNED_MEM char *path = mem_printf("%s/pki/%s", dir, name);
    struct buf text = { 0 };

    assert_ok(fs_read_all(fs_posix(), path, 1 << 16, &text));
    return text;
}

static void put_at(const char *dir, const char *name, struct slice text)
{
    OWNED_MEM char *path = mem_printf("%s/pki/%s", dir, name);

    assert_ok(fs_replace(fs_posix(), path, text, 0600));
}

static void remove_at(const char *dir, const char *name)
{
    OWNED_MEM char *path = mem_printf("%s/pki/%s", dir, name);

    assert_int_equal(unlink(path), 0);
}

static X509 *certificate_at(const char *dir, const char *name)
{
    OWNED_BUF text = read_at(dir, name);
    BIO *b = BIO_new_mem_buf(text.p, (int)text.n);
    X509 *x = PEM_read_bio_X509(b, NULL, NULL, NULL);

    BIO_free(b);
    assert_non_null(x);
    return x;
}

/* As `openssl verify -x509_strict` and Python 3.13 do, at the time `now_s`. */
static int verify(X509 *x, X509 *authority, time_t now_s)
{
    X509_STORE *store = X509_STORE_new();
    X509_STORE_CTX *ctx = X509_STORE_CTX_new();
    int error;

    X509_STORE_add_cert(store, authority);
    X509_STORE_CTX_init(ctx, store, x, NULL);
    X509_STORE_CTX_set_flags(ctx, X509_V_FLAG_X509_STRICT);
    if (now_s)
        X509_STORE_CTX_set_time(ctx, 0, now_s);
    (void)X509_verify_cert(ctx);
    error = X509_STORE_CTX_get_error(ctx);
    X509_STORE_CTX_free(ctx);
    X509_STORE_free(store);
    return error;
}

static void strict_verifiers_take_the_server_by_all_its_names_whatever_the_clock_was(void **state)
{
    OWNED_MEM char *dir = test_dir();
    OWNED(ca) ca = NULL;
    struct why reason;
    X509 *server, *authority;
    time_t now = time(NULL);

    (void)state;
    if (ca_open(dir, names, &ca, &reason))
        fail_msg("%s", reason.text);
    server = certificate_at(dir, "server.crt");
    authority = certificate_at(dir, "ca.crt");
    assert_int_equal(verify(server, authority, 0), X509_V_OK);
    assert_int_equal(verify(server, authority, now - 300 * 86400), X509_V_OK);
    assert_int_equal(verify(authority, authority, 0), X509_V_OK);
    assert_int_equal(X509_check_host(server, "klamm.example.org", 0, 0, NULL), 1);
    assert_int_equal(X509_check_ip_asc(server, "192.0.2.7", 0), 1);
    assert_int_equal(X509_check_ip_asc(server, "192.0.2.8", 0), 0);
    X509_free(server);
    X509_free(authority);
}

static void a_server_that_gets_another_name_has_it_in_its_certificate_at_once(void **state)
{
    static const char *const more[] = { "192.0.2.7", "192.0.2.9", NULL };
    OWNED_MEM char *dir = test_dir();
    OWNED(ca) ca = NULL;
    OWNED_BUF before = { 0 };
    OWNED_BUF after = { 0 };
    struct why reason;
    X509 *server;

    (void)state;
    assert_ok(ca_open(dir, names, &ca, &reason));
    before = read_at(dir, "server.crt");
    assert_ok(ca_refresh(ca, names, &reason));
    after = read_at(dir, "server.crt");
    assert_true(slice_eq(buf_slice(&before), buf_slice(&after)));
    assert_ok(ca_refresh(ca, more, &reason));
    server = certificate_at(dir, "server.crt");
    assert_int_equal(X509_check_ip_asc(server, "192.0.2.9", 0), 1);
    X509_free(server);
}

/* Replaced, it would shut out every agent. */
static void an_authority_that_cannot_be_read_is_not_replaced(void **state)
{
    static const char encrypted[] = "-----BEGIN ENCRYPTED PRIVATE KEY-----\nMIHs\n"
                                    "-----END ENCRYPTED PRIVATE KEY-----\n";
    static const char *const files[] = { "ca.key", "ca.crt", "server.key" };
    OWNED_MEM char *dir = test_dir();
    OWNED(ca) ca = NULL;
    OWNED(ca) again = NULL;
    struct why reason;

    (void)state;
    assert_ok(ca_open(dir, names, &ca, &reason));
    for (unsigned i = 0; i < ARRAY_LEN(files); i++) {
        OWNED_BUF good = read_at(dir, files[i]);
        struct slice bad[] = { slice_make(good.p, good.n / 2), slice_make("", 0),
                               slice_make(encrypted, strlen(encrypted)) };

        for (unsigned k = 0; k < ARRAY_LEN(bad); k++) {
            OWNED_BUF left = { 0 };

            put_at(dir, files[i], bad[k]);
            assert_int_equal(ca_open(dir, names, &again, &reason), ERR_CORRUPT);
            assert_non_null(strstr(reason.text, files[i]));
            left = read_at(dir, files[i]);
            assert_true(slice_eq(buf_slice(&left), bad[k]));
        }
        put_at(dir, files[i], buf_slice(&good));
    }
    assert_ok(ca_open(dir, names, &again, &reason));
    assert_string_equal(ca_certificate(ca), ca_certificate(again));
}

static void a_key_without_its_certificate_gets_one_and_not_the_other_way_round(void **state)
{
    OWNED_MEM char *dir = test_dir();
    OWNED(ca) first = NULL;
    OWNED(ca) second = NULL;
    OWNED(ca) third = NULL;
    X509 *before, *server;
    struct why reason;

    (void)state;
    assert_ok(ca_open(dir, names, &first, &reason));
    before = certificate_at(dir, "ca.crt");
    remove_at(dir, "ca.crt");
    assert_ok(ca_open(dir, names, &second, &reason));
    server = certificate_at(dir, "server.crt");
    assert_int_equal(verify(server, before, 0), X509_V_OK); /* whoever trusted it still does */
    remove_at(dir, "ca.key");
    assert_int_equal(ca_open(dir, names, &third, &reason), ERR_NOT_FOUND);
    assert_non_null(strstr(reason.text, "ca.key"));
    X509_free(before);
    X509_free(server);
}

TEST_MAIN(TEST(strict_verifiers_take_the_server_by_all_its_names_whatever_the_clock_was),
          TEST(a_server_that_gets_another_name_has_it_in_its_certificate_at_once),
          TEST(an_authority_that_cannot_be_read_is_not_replaced),
          TEST(a_key_without_its_certificate_gets_one_and_not_the_other_way_round))
