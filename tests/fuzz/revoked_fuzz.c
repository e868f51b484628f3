/* The input is both a list of revoked keys and a PEM truststore with CRLs. */
#include "common/invariant.h"
#include "common/tls/tls_revoked.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct str text = str_make((const char *)data, n);
    OWNED(tls_store) trusted = NULL;
    OWNED_BUF keys = { 0 };
    struct why reason;

    if (!tls_revoked_parse_keys(text, &keys, &reason))
        INVARIANT(keys.n % 32 == 0 && keys.n * 2 <= n);
    if (!tls_store_from_pem(text, NULL, NULL, &trusted, &reason))
        tls_store_free(tls_store_copy_trust(trusted));
    return 0;
}
