#include "common/bulk_copy.h"

#include <string.h>

#if defined(__x86_64__)
#include <emmintrin.h>

enum { LINE_BYTES = 64, STREAMED_BYTES_MIN = 1024 };

/* Returns the length of the prefix that it has copied. Only whole cache lines bypass the cache. */
static size_t stream_lines(uint8_t *to, const uint8_t *from, size_t n)
{
    size_t at = -(uintptr_t)to % LINE_BYTES;

    if (n < STREAMED_BYTES_MIN)
        return 0;
    memcpy(to, from, at);
    for (; n - at >= LINE_BYTES; at += LINE_BYTES) {
#pragma GCC unroll 4
        for (size_t i = 0; i < LINE_BYTES; i += sizeof(__m128i))
            _mm_stream_si128((void *)(to + at + i), _mm_loadu_si128((const void *)(from + at + i)));
    }
    _mm_sfence(); /* these stores are not ordered with later ones */
    return at;
}
#endif

void bulk_copy(uint8_t *to, const uint8_t *from, size_t n)
{
    size_t done = 0;

#if defined(__x86_64__)
    done = stream_lines(to, from, n);
#endif
    memcpy(to + done, from + done, n - done);
}
