#include "common/crc32c.h"

#include <string.h>

#include "common/crc32c_cpu.h"

/* Slicing by 8: table[k][b] is the crc of byte b followed by k zero bytes. */
static uint32_t table[8][256];

static void fill_table(void)
{
    for (uint32_t b = 0; b < 256; b++) {
        uint32_t c = b;

        for (int i = 0; i < 8; i++)
            c = c & 1 ? c >> 1 ^ 0x82f63b78u : c >> 1;
        table[0][b] = c;
    }
    for (int k = 1; k < 8; k++)
        for (uint32_t b = 0; b < 256; b++)
            table[k][b] = table[k - 1][b] >> 8 ^ table[0][table[k - 1][b] & 0xff];
}

uint32_t crc32c_portable(uint32_t crc, const void *p, size_t n)
{
    const uint8_t *b = p;
    uint64_t v;

    crc = ~crc;
    for (; n >= 8; n -= 8, b += 8) {
        memcpy(&v, b, 8);
        v ^= crc;
        crc = 0;
        for (int k = 0; k < 8; k++)
            crc ^= table[7 - k][v >> 8 * k & 0xff];
    }
    for (; n; n--, b++)
        crc = crc >> 8 ^ table[0][(crc ^ *b) & 0xff];
    return ~crc;
}

static struct crc32c_implementation implementations[1 + CRC32C_CPU_IMPLEMENTATIONS_MAX];
static size_t implementation_count;

static void __attribute__((constructor)) detect_implementations(void)
{
    fill_table();
    implementations[implementation_count++] = (struct crc32c_implementation){ "table", crc32c_portable };
#if defined(__x86_64__)
    implementation_count += crc32c_detect_x86(implementations + 1);
#elif defined(__aarch64__)
    implementation_count += crc32c_detect_arm(implementations + 1);
#endif
}

uint32_t crc32c(uint32_t crc, const void *p, size_t n)
{
    return implementations[implementation_count - 1].compute(crc, p, n);
}

const struct crc32c_implementation *crc32c_list_implementations(size_t *ret_count)
{
    *ret_count = implementation_count;
    return implementations;
}
