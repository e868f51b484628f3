/* CRC-32C with the CRC32C and PMULL instructions of ARMv8.
 *
 * The instructions are written in assembly because GCC and Clang 14 have no common way to enable their
 * intrinsics for single functions. */
#include "common/crc32c_cpu.h"

#if defined(__aarch64__)
#include <arm_neon.h>
#include <sys/auxv.h>

/* factors[w] advances a CRC over w words. */
static uint32_t factors[CRC32C_ADVANCE_WORDS_MAX + 1];

static inline uint32_t add_word(uint32_t crc, uint64_t word)
{
    __asm__ volatile(".arch_extension crc\n\tcrc32cx %w0, %w0, %x1" : "+r"(crc) : "r"(word));
    return crc;
}

static inline uint32_t add_byte(uint32_t crc, uint8_t byte)
{
    __asm__ volatile(".arch_extension crc\n\tcrc32cb %w0, %w0, %w1" : "+r"(crc) : "r"(byte));
    return crc;
}

static inline uint32_t advance_crc(uint32_t crc, size_t words)
{
    uint64x2_t product;

    __asm__ volatile(".arch_extension aes\n\tpmull %0.1q, %1.1d, %2.1d"
                     : "=w"(product)
                     : "w"(vcreate_u64(crc)), "w"(vcreate_u64(factors[words])));
    return add_word(0, vgetq_lane_u64(product, 0));
}

static void fill_factors(void)
{
    factors[1] = CRC32C_FIRST_FACTOR;
    for (size_t w = 2; w <= CRC32C_ADVANCE_WORDS_MAX; w++)
        factors[w] = add_word(factors[w - 1], 0);
}

static uint32_t compute_serially(uint32_t crc, const void *bytes, size_t n)
{
    const uint8_t *p = bytes;

    crc = ~crc;
    for (; n >= 8; n -= 8, p += 8)
        crc = add_word(crc, crc32c_load_word(p));
    for (; n; n--, p++)
        crc = add_byte(crc, *p);
    return ~crc;
}

static uint32_t compute_in_lanes(uint32_t crc, const void *bytes, size_t n)
{
    const uint8_t *p = bytes;
    uint32_t a = ~crc;

    while (n >= 24 * (size_t)CRC32C_LANE_WORDS_MIN) {
        size_t words = crc32c_size_lane(n), lane = 8 * words;
        uint32_t b = 0, c = 0;

        for (const uint8_t *end = p + lane; p < end; p += 8) {
            a = add_word(a, crc32c_load_word(p));
            b = add_word(b, crc32c_load_word(p + lane));
            c = add_word(c, crc32c_load_word(p + 2 * lane));
        }
        a = advance_crc(a, 2 * words) ^ advance_crc(b, words) ^ c;
        p += 2 * lane;
        n -= 3 * lane;
    }
    return compute_serially(~a, p, n);
}

size_t crc32c_detect_arm(struct crc32c_implementation ret[CRC32C_CPU_IMPLEMENTATIONS_MAX])
{
    unsigned long features = getauxval(AT_HWCAP);

    if (!(features & HWCAP_CRC32))
        return 0;
    ret[0] = (struct crc32c_implementation){ "crc32c", compute_serially };
    if (!(features & HWCAP_PMULL))
        return 1;
    fill_factors();
    ret[1] = (struct crc32c_implementation){ "crc32c+pmull", compute_in_lanes };
    return 2;
}
#endif
