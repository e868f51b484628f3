#include "replicator/state/records.h"

#include "common/rng.h"
#include "tests/lib/test.h"

static void chunks_return_every_run_that_they_accepted(void **state)
{
    struct rng rng;

    (void)state;
    rng_seed(&rng, 1);
    for (int round = 0; round < 500; round++) {
        uint64_t range = (uint64_t)1 << rng_below(&rng, 50);
        struct chunk chunk = chunk_begin((int64_t)rng_below(&rng, range), (int64_t)rng_below(&rng, range)),
                     read;
        struct run runs[CHUNK_BYTES_MAX], run;
        struct chunk_reader reader;
        OWNED_BUF bytes = { 0 };
        struct cursor in;
        size_t n = 0;

        do
            runs[n] = (struct run){ chunk.source_to + (int64_t)rng_below(&rng, range),
                                    chunk.target_end + (int64_t)rng_below(&rng, range),
                                    1 + (int64_t)rng_below(&rng, range) };
        while (chunk_add(&chunk, runs[n]) && ++n);
        chunk_encode(&chunk, &bytes);
        in = cursor_over(buf_slice(&bytes));
        assert_true(chunk_decode(&in, &read));
        assert_int_equal(read.source_to, runs[n - 1].source + runs[n - 1].length);
        assert_int_equal(read.target_end, runs[n - 1].target + runs[n - 1].length);
        reader = chunk_read(&read);
        for (size_t i = 0; i < n; i++) {
            assert_true(chunk_next(&reader, &run));
            assert_memory_equal(&run, &runs[i], sizeof(run));
        }
        assert_false(chunk_next(&reader, &run));
    }
}

/* Running replicators have stored these bytes, so they must never change. */
static void version_1_has_a_fixed_encoding(void **state)
{
    static const uint8_t key_bytes[] = { 1, 'c', 2, 'a', 'b', 6, 2, 0xd8, 0x04 };
    static const uint8_t value_bytes[] = {
        [0] = 1, [16] = 2, [32] = 2, 20, 14, 6, 18, 20, 34, 40, 3, 2, 1, 5
    };
    struct position position = { { { 1 } }, { { 2 } }, 1, 10, 7, 3, 9, .open = chunk_begin(10, 20) };
    struct state_key key = { STATE_CHUNK, STR_LIT("ab"), 3, 1, 300 };
    OWNED_BUF out = { 0 };

    (void)state;
    assert_true(chunk_add(&position.open, (struct run){ 12, 21, 5 }));
    state_key_encode(&key, &out);
    assert_true(slice_eq(buf_slice(&out), slice_make(key_bytes, sizeof(key_bytes))));
    buf_clear(&out);
    position_encode(&position, &out);
    assert_true(slice_eq(buf_slice(&out), slice_make(value_bytes, sizeof(value_bytes))));
    assert_ok(state_key_decode(slice_make(key_bytes, sizeof(key_bytes)), &key));
    assert_int_equal(key.source_from, 300);
    assert_ok(position_decode(buf_slice(&out), &position));
    assert_int_equal(position.open.target_end, 26);
    for (size_t n = 0; n < sizeof(value_bytes); n++)
        assert_int_equal(position_decode(slice_make(value_bytes, n), &position), ERR_CORRUPT);
    for (size_t n = 0; n < sizeof(key_bytes); n++)
        assert_int_equal(state_key_decode(slice_make(key_bytes, n), &key), ERR_CORRUPT);
    assert_int_equal(state_key_decode(slice_make("\2o", 2), &key), ERR_UNSUPPORTED);
}

static void the_history_is_an_optional_header(void **state)
{
    static const char fixed[] = "\2h\64\7\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\2\4\6\10\12\14\16\20\22\24";
    struct position position = { .open = chunk_begin(10, 20),
                                 .history = { { { 7 } }, 1, 2, { 3, 4 }, { 5, 6 }, 7, 8, 9, 10 } }, read;
    struct kf_record record = { .timestamp = 1000 };
    OWNED_BUF value = { 0 };
    OWNED_BUF header = { 0 };

    (void)state;
    position_encode(&position, &value);
    position_encode_header(&position, &header);
    assert_true(slice_eq(buf_slice(&header), slice_make(fixed, sizeof(fixed) - 1)));
    record.value = buf_slice(&value);
    assert_ok(position_decode_record(&record, &read));
    assert_true(read.history.left_out.to == 10 && read.history.intruded.to == 20);
    assert_int_equal(read.history.caught_up_ms, 1000);
    record.headers = cursor_over(buf_slice(&header));
    assert_ok(position_decode_record(&record, &read));
    assert_memory_equal(&read.history, &position.history, sizeof(read.history));
}

TEST_MAIN(TEST(the_history_is_an_optional_header),
          TEST(chunks_return_every_run_that_they_accepted), TEST(version_1_has_a_fixed_encoding))
