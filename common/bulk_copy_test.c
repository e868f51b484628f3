#include "common/bulk_copy.h"

#include <string.h>

#include "common/mem.h"
#include "tests/lib/test.h"

enum { ALIGNMENTS = 64, BUFFER_BYTES = 4400 };

static void exactly_the_range_is_copied_at_every_alignment(void **state)
{
    static const size_t sizes[] = { 0, 1, 1023, 1024, 1025, 1087, 4096, 4159 };
    uint8_t from[BUFFER_BYTES], to[BUFFER_BYTES], expected[BUFFER_BYTES];

    (void)state;
    for (size_t i = 0; i < sizeof(from); i++)
        from[i] = (uint8_t)(1 + i % 251);
    for (size_t i = 0; i < ARRAY_LEN(sizes); i++) {
        for (size_t at = 0; at < ALIGNMENTS; at++) {
            memset(to, 0, sizeof(to));
            memset(expected, 0, sizeof(expected));
            memcpy(expected + at, from + i, sizes[i]);
            bulk_copy(to + at, from + i, sizes[i]);
            assert_memory_equal(to, expected, sizeof(to));
        }
    }
}

TEST_MAIN(TEST(exactly_the_range_is_copied_at_every_alignment))
