/* crc32c_cpu - the interface between crc32c.c and the code for each processor architecture.
 *
 * A CRC instruction takes two or three cycles, but the processor can start one in every cycle. The fast
 * implementations therefore split a block into lanes and compute the lanes' CRCs side by side. The CRC is
 * linear, so the block's CRC is the XOR of the lanes' CRCs, each advanced over the bytes that follow its
 * lane. To advance a CRC over `w` words of 8 bytes, multiply it without carry by x^(64w - 33) mod P and pass
 * the product to the CRC instruction. The multiplication and the instruction supply the other 33 powers. */
#ifndef KLAMM_COMMON_CRC32C_CPU_H
#define KLAMM_COMMON_CRC32C_CPU_H

#include <string.h>

#include "common/crc32c.h"

enum {
    CRC32C_CPU_IMPLEMENTATIONS_MAX = 2,
    CRC32C_LANE_WORDS_MIN = 8, /* shorter lanes save less than it costs to combine them */
    CRC32C_LANE_WORDS_MAX = 512,
    CRC32C_ADVANCE_WORDS_MAX = 2 * CRC32C_LANE_WORDS_MAX,
};

/* x^31, reflected: the factor for one word. The CRC of a factor and a zero word is the next factor. */
enum { CRC32C_FIRST_FACTOR = 1 };

/* Stores the implementations that this processor supports in `ret`, slowest first, and returns their number.
 * It also fills their tables, so it must be called once, before any thread starts. */
size_t crc32c_detect_x86(struct crc32c_implementation ret[CRC32C_CPU_IMPLEMENTATIONS_MAX]);
size_t crc32c_detect_arm(struct crc32c_implementation ret[CRC32C_CPU_IMPLEMENTATIONS_MAX]);

static inline uint64_t crc32c_load_word(const uint8_t *p)
{
    uint64_t word;

    memcpy(&word, p, sizeof(word));
    return word;
}

/* Returns the length in words of each of the three lanes in the next block of `n` remaining bytes. */
static inline size_t crc32c_size_lane(size_t n)
{
    return n / 24 < CRC32C_LANE_WORDS_MAX ? n / 24 : CRC32C_LANE_WORDS_MAX;
}

#endif
