#include "broker/security/jwt.h"

#include "tests/lib/test.h"

#define CLAIMS                                                                                     \
    "eyJpc3MiOiJqb2UiLA0KICJleHAiOjEzMDA4MTkzODAsDQogImh0dHA6Ly9leGFtcGxlLmNvbS9pc19yb290Ijp0cnVl" \
    "fQ"

/* RFC 7515, A.2 and A.3. */
#define RSA_KEY                                                                                    \
    "{\"kty\":\"RSA\",\"e\":\"AQAB\",\"n\":\""                                                     \
    "ofgWCuLjybRlzo0tZWJjNiuSfb4p4fAkd_wWJcyQoTbji9k0l8W26mPddxHmfHQp-Vaw-4qPCJrcS2mJPMEzP1Pt0Bm4" \
    "d4QlL-yRT-SFd2lZS-pCgNMsD1W_YpRPEwOWvG6b32690r2jZ47soMZo9wGzjb_7OMg0LOL-bSf63kpaSHSXndS5z5re" \
    "xMdbBYUsLA9e-KXBdQOS-UTo7WTBEMa2R2CapHg665xsmtdVMTBQY4uDZlxvb3qCo5ZwKh9kG4LT6_I5IhlJH7aGhyxX" \
    "FvUK-DWNmoudF8NAco9_h9iaGNj8q2ethFkMLs91kzk2PAcDTW9gb54h4FRWyuXpoQ\"}"
#define RSA_TOKEN                                                                                  \
    "eyJhbGciOiJSUzI1NiJ9." CLAIMS "."                                                             \
    "cC4hiUPoj9Eetdgtv3hF80EGrhuB__dzERat0XF9g2VtQgr9PJbu3XOiZj5RZmh7AAuHIm4Bh-0Qc_lF5YKt_O8W2Fp5" \
    "jujGbds9uJdbF9CUAr7t1dnZcAcQjbKBYNX4BAynRFdiuB--f_nZLgrnbyTyWzO75vRK5h6xBArLIARNPvkSjtQBMHlb" \
    "1L07Qe7K0GarZRmB_eSN9383LcOLn6_dO--xi12jzDwusC-eOkHWEsqtFZESc6BfI7noOPqvhJ1phCnvWh6IeYI2w9QO" \
    "YEUipUTI8np6LbgGY9Fs98rqVt5AXLIhWkWywlVmtVrBp0igcN_IoypGlUPQGe77Rw"
#define EC_KEY                                                                                     \
    "{\"kty\":\"EC\",\"crv\":\"P-256\",\"x\":\"f83OJ3D2xF1Bg8vub9tLe1gHMzV76e8Tus9uPHvRVEU\","     \
    "\"y\":\"x_FEzRu9m36HLN_tue659LNpXW6pCyStikYjKIWI5a0\"}"
#define EC_TOKEN                                                                                   \
    "eyJhbGciOiJFUzI1NiJ9." CLAIMS                                                                 \
    ".DtEhU3ljbEg8L38VWAfUAqOyKAM6-Xx-F4GawxaepmXFCgfTjDxw5djxLa8ISlSApmWQxfKTUJqPP3-Kg6NU1Q"
/* RFC 8037, A.2. */
#define EDWARDS_X "11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"
#define EDWARDS_MEMBERS "\"kty\":\"OKP\",\"crv\":\"Ed25519\",\"x\":\"" EDWARDS_X "\""

static bool is_signed(const char *token, const char *keys)
{
    OWNED(jwks) k = NULL;
    struct why why = { "" };
    struct jwt t;
    bool ok;

    if (jwks_parse(str_of(keys), &k, &why))
        fail_msg("%s", why.text);
    assert_ok(jwt_read(str_of(token), &t));
    ok = jwt_is_signed(&t, k, NULL);
    jwt_done(&t);
    return ok;
}

static void the_rfcs_tokens_are_signed_by_their_keys(void **state)
{
    (void)state;
    assert_true(is_signed(RSA_TOKEN, "{\"keys\":[" RSA_KEY "]}"));
    assert_true(is_signed(EC_TOKEN, "{\"keys\":[" RSA_KEY "," EC_KEY "]}"));
    assert_false(is_signed(EC_TOKEN, "{\"keys\":[" RSA_KEY "]}"));
    assert_false(is_signed(RSA_TOKEN, "{\"keys\":[" EC_KEY "]}"));
}

static void a_changed_token_is_not_signed(void **state)
{
    char token[] = EC_TOKEN;

    (void)state;
    token[sizeof(token) - 10] ^= 1;
    assert_false(is_signed(token, "{\"keys\":[" EC_KEY "]}"));
    /* {"alg":"none"}, and the claims alone */
    assert_false(is_signed("eyJhbGciOiJub25lIn0." CLAIMS ".", "{\"keys\":[" EC_KEY "]}"));
}

static void other_texts_are_no_tokens(void **state)
{
    static const char *const bad[] = { "",          ".",        "..",
                                       "a.b",       CLAIMS,     CLAIMS "." CLAIMS,
                                       "e30.e30.!", "e30.W10.", "e30.e30.e30.e30",
                                       "e30.e3.e30" };
    struct jwt t;

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(bad); i++)
        if (jwt_read(str_of(bad[i]), &t) != ERR_MALFORMED)
            fail_msg("taken: %s", bad[i]);
}

static void other_texts_are_no_key_sets(void **state)
{
    static const char *const bad[] = { "", "[]", "{}", "{\"keys\":{}}" };
    struct jwks *k;
    struct why why;

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(bad); i++)
        if (jwks_parse(str_of(bad[i]), &k, &why) != ERR_INVALID)
            fail_msg("taken: %s", bad[i]);
}

static void keys_that_do_not_check_signatures_are_passed_over(void **state)
{
    static const char *const empty[] = {
        "{\"keys\":[]}",
        "{\"keys\":[1,null,{\"kty\":\"oct\",\"k\":\"AA\"}]}",
        "{\"keys\":[{\"kty\":\"RSA\",\"n\":\"\",\"e\":\"AQAB\"}]}",
        "{\"keys\":[{\"kty\":\"EC\",\"crv\":\"P-256\",\"x\":\"AA\",\"y\":\"AA\"}]}",
        "{\"keys\":[{\"kty\":\"OKP\",\"crv\":\"Ed25519\",\"x\":\"AA\"}]}",
        "{\"keys\":[{\"kty\":\"OKP\",\"crv\":\"X25519\",\"x\":\"" EDWARDS_X "\"}]}",
        "{\"keys\":[{" EDWARDS_MEMBERS ",\"key_ops\":\"verify\"}]}",
        "{\"keys\":[{" EDWARDS_MEMBERS ",\"x5c\":[\"\"]}]}",
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(empty); i++) {
        OWNED(jwks) k = NULL;

        assert_ok(jwks_parse(str_of(empty[i]), &k, NULL));
        if (jwks_count(k))
            fail_msg("taken: %s", empty[i]);
    }
}

static bool has_signer(const char *keys, const struct buf *signer)
{
    OWNED(jwks) k = NULL;

    assert_ok(jwks_parse(str_of(keys), &k, NULL));
    return jwks_has_signer(k, buf_slice(signer));
}

static void a_signer_is_found_only_while_its_key_is_in_the_set(void **state)
{
    OWNED(jwks) k = NULL;
    OWNED_BUF signer = { 0 };
    struct jwt t;

    (void)state;
    assert_ok(jwks_parse(str_of("{\"keys\":[{" EDWARDS_MEMBERS "}," EC_KEY "]}"), &k, NULL));
    assert_int_equal(jwks_count(k), 2);
    assert_ok(jwt_read(str_of(EC_TOKEN), &t));
    assert_true(jwt_is_signed(&t, k, &signer));
    jwt_done(&t);
    assert_true(has_signer("{\"keys\":[" EC_KEY "," RSA_KEY "]}", &signer));
    assert_false(has_signer("{\"keys\":[" RSA_KEY "]}", &signer));
    assert_false(has_signer("{\"keys\":[]}", &signer));
}

TEST_MAIN(TEST(the_rfcs_tokens_are_signed_by_their_keys), TEST(a_changed_token_is_not_signed),
          TEST(other_texts_are_no_tokens), TEST(other_texts_are_no_key_sets),
          TEST(keys_that_do_not_check_signatures_are_passed_over),
          TEST(a_signer_is_found_only_while_its_key_is_in_the_set))
