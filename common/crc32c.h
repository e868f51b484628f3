/* crc32c - CRC-32C (Castagnoli, reflected 0x82f63b78), as in record batches.
 *
 * The implementation is chosen before main() starts, so any thread may call these functions, but a
 * constructor may not. */
#ifndef KLAMM_COMMON_CRC32C_H
#define KLAMM_COMMON_CRC32C_H

#include <stddef.h>
#include <stdint.h>

/* Returns the checksum of `n` bytes. `crc` is 0 to start, or an earlier result to continue. Uses the fastest
 * implementation that the processor supports. */
uint32_t crc32c(uint32_t crc, const void *p, size_t n);

/* Returns the same value, computed with tables. */
uint32_t crc32c_portable(uint32_t crc, const void *p, size_t n);

struct crc32c_implementation {
    const char *name;
    uint32_t (*compute)(uint32_t crc, const void *p, size_t n);
};

/* Returns the implementations that the processor supports, for tests and benchmarks. The first is the table
 * version, and the last is the one that crc32c() uses. */
const struct crc32c_implementation *crc32c_list_implementations(size_t *ret_count);

#endif
