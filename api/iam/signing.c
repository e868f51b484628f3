#include "api/iam/signing.h"

#include <time.h>

#include <openssl/crypto.h>

#include "api/aws/sigv4.h"
#include "common/base64.h"

enum { DAY_MS = 86400000 };

void iam_date(int64_t ms, char ret[IAM_DATE_BYTES])
{
    time_t seconds = ms / 1000;
    struct tm tm;

    gmtime_r(&seconds, &tm);
    strftime(ret, IAM_DATE_BYTES, "%Y%m%d", &tm);
}

void iam_signing_key(struct str secret, const char *date, struct str region,
                     uint8_t ret[IAM_KEY_BYTES])
{
    sigv4_derive_key(secret, str_of(date), region, str_of("kafka-cluster"), ret);
}

json_t *iam_signing_keys(struct str secret, struct str region, int64_t from_ms, int64_t until_ms)
{
    json_t *ret = json_object();

    for (int64_t day = from_ms / DAY_MS; day <= until_ms / DAY_MS; day++) {
        uint8_t key[IAM_KEY_BYTES];
        char date[IAM_DATE_BYTES];
        OWNED_BUF text = { 0 };

        iam_date(day * DAY_MS, date);
        iam_signing_key(secret, date, region, key);
        base64_put(&text, slice_make(key, sizeof(key)));
        (void)json_object_set_new(ret, date, json_stringn((char *)text.p, text.n));
        OPENSSL_cleanse(key, sizeof(key));
    }
    return ret;
}

bool iam_signing_find(const json_t *keys, struct str date, uint8_t ret[IAM_KEY_BYTES])
{
    char name[IAM_DATE_BYTES] = "";
    OWNED_BUF key = { 0 };
    const json_t *v;

    if (date.n != sizeof(name) - 1)
        return false;
    memcpy(name, date.p, date.n);
    v = json_object_get(keys, name);
    if (!v || !base64_read(str_make(json_string_value(v), json_string_length(v)), &key) ||
        key.n != IAM_KEY_BYTES)
        return false;
    memcpy(ret, key.p, IAM_KEY_BYTES);
    return true;
}
