/* The static libevent and expat call these functions, which glibc has only since 2.36. */
#include <stdint.h>
#include <stdlib.h>
#include <unistd.h>

#if __GLIBC_PREREQ(2, 36)

enum { ENTROPY_BYTES_MAX = 256 };

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): glibc's names are reserved */
void arc4random_buf(void *to, size_t n)
{
    for (size_t at = 0; at < n; at += ENTROPY_BYTES_MAX)
        if (getentropy((uint8_t *)to + at, n - at < ENTROPY_BYTES_MAX ? n - at : ENTROPY_BYTES_MAX) < 0)
            abort();
}

uint32_t arc4random(void)
{
    uint32_t value;

    arc4random_buf(&value, sizeof(value));
    return value;
}

#endif
