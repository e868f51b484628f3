/* The static libevent and expat call these functions, which glibc has only since 2.36. */
#include <stdint.h>
#include <stdlib.h>

#include "common/rng.h"

#if __GLIBC_PREREQ(2, 36)

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): glibc's names are reserved */
void arc4random_buf(void *to, size_t n)
{
    rng_system(to, n);
}

uint32_t arc4random(void)
{
    uint32_t value;

    rng_system(&value, sizeof(value));
    return value;
}

#endif
