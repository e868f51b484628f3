#include "tests/lib/test.h"

#include <string.h>
#include <sys/auxv.h>
#include <sys/mman.h>
#include <unistd.h>

#include "common/crc32c.h"
#include "common/rng.h"

/* SWEPT_BYTES exceeds the largest block of every implementation by more than its smallest block. */
enum { DATA_BYTES = 128 * 1024, SWEPT_BYTES = 18 * 1024 };

static void fill_randomly(struct rng *r, uint8_t *p, size_t n)
{
    for (size_t i = 0; i < n; i++)
        p[i] = (uint8_t)rng_next(r);
}

static void check_implementations(uint32_t crc, const uint8_t *p, size_t n, uint32_t expected)
{
    size_t count;
    const struct crc32c_implementation *all = crc32c_list_implementations(&count);

    for (size_t i = 1; i < count; i++) {
        uint32_t actual = all[i].compute(crc, p, n);

        if (actual != expected)
            fail_msg("%s returns %08x instead of %08x for %zu bytes at %p after %08x", all[i].name, actual,
                     expected, n, (const void *)p, crc);
    }
}

static void the_fastest_supported_implementation_is_chosen(void **state)
{
    size_t count;
    const struct crc32c_implementation *all = crc32c_list_implementations(&count);
    const char *expected = "table";

    (void)state;
#if defined(__x86_64__)
    if (__builtin_cpu_supports("sse4.2") && __builtin_cpu_supports("pclmul"))
        expected = __builtin_cpu_supports("avx2") && __builtin_cpu_supports("vpclmulqdq") ? "crc32+vpclmulqdq"
                                                                                          : "crc32+pclmulqdq";
#elif defined(__aarch64__)
    if (getauxval(AT_HWCAP) & HWCAP_CRC32)
        expected = getauxval(AT_HWCAP) & HWCAP_PMULL ? "crc32c+pmull" : "crc32c";
#endif
    assert_true(all[0].compute == crc32c_portable);
    assert_string_equal(all[count - 1].name, expected);
}

/* The values are from RFC 3720, appendix B.4. */
static void every_implementation_matches_the_published_values(void **state)
{
    size_t count;
    const struct crc32c_implementation *all = crc32c_list_implementations(&count);
    uint8_t zeros[32] = { 0 }, ones[32], ascending[32], descending[32];

    (void)state;
    memset(ones, 0xff, sizeof(ones));
    for (uint8_t i = 0; i < 32; i++)
        ascending[i] = descending[31 - i] = i;
    for (size_t i = 0; i < count; i++) {
        assert_int_equal(all[i].compute(0, NULL, 0), 0);
        assert_int_equal(all[i].compute(0, zeros, 32), 0x8a9136aa);
        assert_int_equal(all[i].compute(0, ones, 32), 0x62a8ab43);
        assert_int_equal(all[i].compute(0, ascending, 32), 0x46dd794e);
        assert_int_equal(all[i].compute(0, descending, 32), 0x113fdb5c);
    }
}

static void every_length_matches_the_table_version(void **state)
{
    static uint8_t data[SWEPT_BYTES];
    uint32_t expected = 0;
    struct rng r;

    (void)state;
    rng_seed(&r, 1);
    fill_randomly(&r, data, sizeof(data));
    for (size_t n = 1; n <= sizeof(data); n++) {
        expected = crc32c_portable(expected, data + n - 1, 1);
        check_implementations(0, data, n, expected);
    }
}

static void every_alignment_and_initial_value_matches_the_table_version(void **state)
{
    static uint8_t data[DATA_BYTES + 64];
    struct rng r;

    (void)state;
    rng_seed(&r, 2);
    fill_randomly(&r, data, sizeof(data));
    for (size_t offset = 0; offset < 64; offset++)
        for (size_t limit = 2; limit <= DATA_BYTES; limit *= 2) {
            uint32_t crc = (uint32_t)rng_next(&r);
            size_t n = rng_below(&r, limit), cut = rng_below(&r, n + 1);
            const uint8_t *p = data + offset;
            uint32_t expected = crc32c_portable(crc, p, n);

            check_implementations(crc, p, n, expected);
            assert_int_equal(crc32c(crc32c(crc, p, cut), p + cut, n - cut), expected);
        }
}

/* The pages on both sides of the data are inaccessible, so a read outside it is a crash. */
static void no_implementation_reads_outside_its_input(void **state)
{
    size_t page = (size_t)sysconf(_SC_PAGESIZE);
    uint8_t *map = mmap(NULL, 3 * page, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0), *start, *end;
    struct rng r;

    (void)state;
    assert_true(map != MAP_FAILED);
    start = map + page;
    end = start + page;
    assert_int_equal(mprotect(start, page, PROT_READ | PROT_WRITE), 0);
    rng_seed(&r, 3);
    fill_randomly(&r, start, page);
    for (size_t n = 0; n <= 2048; n++) {
        check_implementations(0, start, n, crc32c_portable(0, start, n));
        check_implementations(0, end - n, n, crc32c_portable(0, end - n, n));
    }
    assert_int_equal(munmap(map, 3 * page), 0);
}

TEST_MAIN(TEST(the_fastest_supported_implementation_is_chosen),
          TEST(every_implementation_matches_the_published_values),
          TEST(every_length_matches_the_table_version),
          TEST(every_alignment_and_initial_value_matches_the_table_version),
          TEST(no_implementation_reads_outside_its_input))
