#include "broker/tier/data_key.h"

#include <openssl/crypto.h>

#include "api/config/config_keys.h"
#include "common/buf.h"
#include "common/fs.h"

enum { KEY_DIGITS = 2 * SECTION_KEY_BYTES, KEY_FILE_BYTES_MAX = 4096 };

static bool parse_key(struct str text, uint8_t ret[SECTION_KEY_BYTES])
{
    static const char bom[] = "\xef\xbb\xbf";

    if (text.n >= sizeof(bom) - 1 && memcmp(text.p, bom, sizeof(bom) - 1) == 0)
        text = str_make(text.p + sizeof(bom) - 1, text.n - (sizeof(bom) - 1));
    text = config_trim(text);
    if (text.n != KEY_DIGITS)
        return false;
    for (size_t i = 0; i < KEY_DIGITS; i++) {
        int digit = OPENSSL_hexchar2int((unsigned char)text.p[i]);

        if (digit < 0)
            return false;
        ret[i / 2] = (uint8_t)(ret[i / 2] << 4 | digit);
    }
    return true;
}

err_t data_key_read(const char *path, uint8_t ret[SECTION_KEY_BYTES], struct why *reterr)
{
    OWNED_BUF text = { 0 };
    err_t e = fs_read_all(fs_posix(), path, KEY_FILE_BYTES_MAX, &text);
    bool is_valid;

    if (e)
        return why(reterr, e, "klamm.remote.key.file: cannot read %s: %s", path, fs_error_text(e));
    is_valid = parse_key(str_make(buf_text(&text), text.n), ret);
    OPENSSL_cleanse(text.p, text.n);
    return is_valid ? ERR_OK
                    : why(reterr, ERR_INVALID,
                          "klamm.remote.key.file: %s must contain %d hexadecimal digits in ASCII", path,
                          KEY_DIGITS);
}
