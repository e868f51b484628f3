#include "common/hex.h"

static const char alphabet[] = "0123456789abcdef";

void hex_encode(const void *bytes, size_t n, char *ret)
{
    const uint8_t *p = bytes;

    for (size_t i = 0; i < n; i++) {
        *ret++ = alphabet[p[i] >> 4];
        *ret++ = alphabet[p[i] & 15];
    }
    *ret = '\0';
}

void hex_put(struct buf *b, const void *bytes, size_t n)
{
    hex_encode(bytes, n, (char *)buf_reserve(b, 2 * n + 1));
    b->n += 2 * n;
}

int hex_parse_digit(char c)
{
    if (c >= '0' && c <= '9')
        return c - '0';
    if (c >= 'a' && c <= 'f')
        return c - 'a' + 10;
    return c >= 'A' && c <= 'F' ? c - 'A' + 10 : -1;
}

bool hex_decode(struct str text, void *ret, size_t n)
{
    uint8_t *out = ret;

    if (text.n != 2 * n)
        return false;
    for (size_t i = 0; i < text.n; i++)
        if (hex_parse_digit(text.p[i]) < 0)
            return false;
    for (size_t i = 0; i < n; i++)
        out[i] = (uint8_t)(16 * hex_parse_digit(text.p[2 * i]) + hex_parse_digit(text.p[2 * i + 1]));
    return true;
}

bool hex_is_lowercase(struct str text, size_t digits)
{
    for (size_t i = 0; i < text.n; i++)
        if (!text.p[i] || !strchr(alphabet, text.p[i]))
            return false;
    return text.n == digits;
}

struct hex_uuid hex_format_uuid(const uint8_t bytes[16])
{
    struct hex_uuid uuid;
    char *at = uuid.text;

    for (size_t i = 0; i < 16; i++, at += 2) {
        if (i == 4 || i == 6 || i == 8 || i == 10)
            *at++ = '-';
        hex_encode(bytes + i, 1, at);
    }
    return uuid;
}
