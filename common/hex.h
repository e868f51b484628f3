/* hex - bytes as hexadecimal text. Output is in lower case. */
#ifndef KLAMM_COMMON_HEX_H
#define KLAMM_COMMON_HEX_H

#include "common/buf.h"

/* Writes 2 * n digits and a NUL. */
void hex_encode(const void *bytes, size_t n, char *ret);
/* Appends 2 * n digits. */
void hex_put(struct buf *b, const void *bytes, size_t n);

/* Decodes exactly 2 * n digits of either case. For any other text, returns false without writing to `ret`. */
bool hex_decode(struct str text, void *ret, size_t n);
/* Whether `text` is exactly `digits` lower-case digits. */
bool hex_is_lowercase(struct str text, size_t digits);
/* The value of a digit of either case, or -1. */
int hex_parse_digit(char c);

struct hex_uuid {
    char text[37];
};

/* The 8-4-4-4-12 form of RFC 9562. For Kafka's form, see common/uuid.h. */
struct hex_uuid hex_format_uuid(const uint8_t bytes[16]);

#endif
