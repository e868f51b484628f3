/* bulk_copy - fills a large buffer that is not in the processor's cache. Any thread. */
#ifndef KLAMM_COMMON_BULK_COPY_H
#define KLAMM_COMMON_BULK_COPY_H

#include <stddef.h>
#include <stdint.h>

/* As memcpy. On x86-64 it does not read the destination into the cache first. It also avoids the string
 * instruction that memcpy uses for a few kilobytes, which is slow for unaligned data on AMD processors. */
void bulk_copy(uint8_t *to, const uint8_t *from, size_t n);

#endif
