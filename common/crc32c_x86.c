/* CRC-32C with the CRC32, PCLMULQDQ and VPCLMULQDQ instructions of x86-64. */
#include "common/crc32c_cpu.h"

#if defined(__x86_64__)
#include <immintrin.h>

#define WITH_CRC32 __attribute__((target("sse4.2,pclmul")))
#define WITH_VPCLMULQDQ __attribute__((target("sse4.2,pclmul,avx2,vpclmulqdq")))

/* factors[w] advances a CRC over w words. */
static uint32_t factors[CRC32C_ADVANCE_WORDS_MAX + 1];

WITH_CRC32 static void fill_factors(void)
{
    factors[1] = CRC32C_FIRST_FACTOR;
    for (size_t w = 2; w <= CRC32C_ADVANCE_WORDS_MAX; w++)
        factors[w] = (uint32_t)_mm_crc32_u64(factors[w - 1], 0);
}

WITH_CRC32 static inline uint64_t advance_crc(uint64_t crc, size_t words)
{
    __m128i product = _mm_clmulepi64_si128(_mm_cvtsi64_si128((long long)crc),
                                           _mm_cvtsi64_si128(factors[words]), 0);

    return _mm_crc32_u64(0, (uint64_t)_mm_cvtsi128_si64(product));
}

WITH_CRC32 static uint32_t compute_in_lanes(uint32_t crc, const void *bytes, size_t n)
{
    const uint8_t *p = bytes;
    uint64_t a = ~crc;

    while (n >= 24 * (size_t)CRC32C_LANE_WORDS_MIN) {
        size_t words = crc32c_size_lane(n), lane = 8 * words;
        uint64_t b = 0, c = 0;

        for (const uint8_t *end = p + lane; p < end; p += 8) {
            a = _mm_crc32_u64(a, crc32c_load_word(p));
            b = _mm_crc32_u64(b, crc32c_load_word(p + lane));
            c = _mm_crc32_u64(c, crc32c_load_word(p + 2 * lane));
        }
        a = advance_crc(a, 2 * words) ^ advance_crc(b, words) ^ c;
        p += 2 * lane;
        n -= 3 * lane;
    }
    for (; n >= 8; n -= 8, p += 8)
        a = _mm_crc32_u64(a, crc32c_load_word(p));
    for (; n; n--, p++)
        a = _mm_crc32_u8((uint32_t)a, *p);
    return ~(uint32_t)a;
}

/* Vector multiplications and CRC instructions use different execution units, and on AMD Zen 3 both process
 * 8 bytes per cycle. A block therefore has a part that is folded in four vectors, followed by three lanes,
 * and each round works on all of them. */
enum {
    VECTOR_BYTES = 4 * 32,
    ROUND_LANE_WORDS = 5,
    ROUND_BYTES = VECTOR_BYTES + 24 * ROUND_LANE_WORDS,
    ROUNDS_MIN = 2,
    ROUNDS_MAX = CRC32C_ADVANCE_WORDS_MAX / (3 * ROUND_LANE_WORDS),
};

WITH_VPCLMULQDQ static inline __m256i load_vector(const uint8_t *p)
{
    return _mm256_loadu_si256((const void *)p);
}

/* Returns the factors that advance both words of a 16-byte value over `bytes` bytes. */
WITH_VPCLMULQDQ static inline __m256i load_fold_factors(size_t bytes)
{
    return _mm256_broadcastsi128_si256(_mm_set_epi64x(factors[bytes / 8], factors[bytes / 8 + 1]));
}

/* Advances each half of `x` to the position of `next`, and adds it to `next`. The CRC stays the same. */
WITH_VPCLMULQDQ static inline __m256i fold_vector(__m256i x, __m256i by, __m256i next)
{
    return _mm256_clmulepi64_epi128(x, by, 0x00) ^ _mm256_clmulepi64_epi128(x, by, 0x11) ^ next;
}

/* Returns the CRC of the bytes of four consecutive vectors. */
WITH_VPCLMULQDQ static inline uint64_t reduce_vectors(__m256i x0, __m256i x1, __m256i x2, __m256i x3)
{
    __m128i last;

    x3 = fold_vector(x0, load_fold_factors(96), x3);
    x3 = fold_vector(x1, load_fold_factors(64), x3);
    x3 = fold_vector(x2, load_fold_factors(32), x3);
    x3 = fold_vector(x3, load_fold_factors(16), _mm256_permute2x128_si256(x3, x3, 1)); /* low half to high */
    last = _mm256_castsi256_si128(x3);
    return _mm_crc32_u64(_mm_crc32_u64(0, (uint64_t)_mm_cvtsi128_si64(last)),
                         (uint64_t)_mm_extract_epi64(last, 1));
}

/* Processes VECTOR_BYTES + rounds * ROUND_BYTES bytes. The CRC is not inverted on entry or on return. */
WITH_VPCLMULQDQ static inline uint32_t fold_block(uint32_t crc, const uint8_t *p, size_t rounds)
{
    const size_t words = rounds * ROUND_LANE_WORDS, lane = 8 * words;
    const uint8_t *q = p + (rounds + 1) * VECTOR_BYTES;
    const __m256i by = load_fold_factors(VECTOR_BYTES);
    __m256i x0 = load_vector(p) ^ _mm256_set_epi64x(0, 0, 0, crc);
    __m256i x1 = load_vector(p + 32), x2 = load_vector(p + 64), x3 = load_vector(p + 96);
    uint64_t a = 0, b = 0, c = 0;

    for (; rounds; rounds--) {
        p += VECTOR_BYTES;
        x0 = fold_vector(x0, by, load_vector(p));
        x1 = fold_vector(x1, by, load_vector(p + 32));
        x2 = fold_vector(x2, by, load_vector(p + 64));
        x3 = fold_vector(x3, by, load_vector(p + 96));
#pragma GCC unroll 8
        for (int i = 0; i < ROUND_LANE_WORDS; i++, q += 8) {
            a = _mm_crc32_u64(a, crc32c_load_word(q));
            b = _mm_crc32_u64(b, crc32c_load_word(q + lane));
            c = _mm_crc32_u64(c, crc32c_load_word(q + 2 * lane));
        }
    }
    return (uint32_t)(advance_crc(reduce_vectors(x0, x1, x2, x3), 3 * words) ^ advance_crc(a, 2 * words) ^
                      advance_crc(b, words) ^ c);
}

WITH_VPCLMULQDQ static uint32_t compute_with_vectors(uint32_t crc, const void *bytes, size_t n)
{
    const uint8_t *p = bytes;

    while (n >= VECTOR_BYTES + ROUNDS_MIN * ROUND_BYTES) {
        size_t fit = (n - VECTOR_BYTES) / ROUND_BYTES, rounds = fit < ROUNDS_MAX ? fit : ROUNDS_MAX;

        crc = ~fold_block(~crc, p, rounds);
        p += VECTOR_BYTES + rounds * ROUND_BYTES;
        n -= VECTOR_BYTES + rounds * ROUND_BYTES;
    }
    /* GCC omits this below -O2, and SSE code runs slowly while the upper halves are in use. */
    _mm256_zeroupper();
    return compute_in_lanes(crc, p, n);
}

size_t crc32c_detect_x86(struct crc32c_implementation ret[CRC32C_CPU_IMPLEMENTATIONS_MAX])
{
    __builtin_cpu_init(); /* required in a constructor */
    if (!__builtin_cpu_supports("sse4.2") || !__builtin_cpu_supports("pclmul"))
        return 0;
    fill_factors();
    ret[0] = (struct crc32c_implementation){ "crc32+pclmulqdq", compute_in_lanes };
    if (!__builtin_cpu_supports("avx2") || !__builtin_cpu_supports("vpclmulqdq"))
        return 1;
    ret[1] = (struct crc32c_implementation){ "crc32+vpclmulqdq", compute_with_vectors };
    return 2;
}
#endif
