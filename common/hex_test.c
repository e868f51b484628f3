#include "common/hex.h"

#include "tests/lib/test.h"

static void encoding_is_lowercase_and_terminated(void **state)
{
    char text[] = "xxxxxxxx";
    OWNED_BUF b = { 0 };

    (void)state;
    hex_encode("\x00\xab\xf9", 3, text);
    assert_string_equal(text, "00abf9");
    assert_int_equal(text[7], 'x');
    hex_put(&b, NULL, 0);
    buf_put_text(&b, "#");
    hex_put(&b, "\x0f\xf0", 2);
    assert_string_equal(buf_text(&b), "#0ff0");
}

static void every_byte_survives_a_round_trip(void **state)
{
    uint8_t bytes[256], decoded[256];
    char text[2 * sizeof(bytes) + 1];

    (void)state;
    for (size_t i = 0; i < sizeof(bytes); i++)
        bytes[i] = (uint8_t)i;
    hex_encode(bytes, sizeof(bytes), text);
    assert_true(hex_is_lowercase(str_of(text), 2 * sizeof(bytes)));
    assert_true(hex_decode(str_of(text), decoded, sizeof(decoded)));
    assert_memory_equal(bytes, decoded, sizeof(bytes));
}

static void decoding_is_strict(void **state)
{
    const struct str invalid[] = { { 0 },           STR_LIT("abc"),  STR_LIT("abcdef"), STR_LIT("00ag"),
                                   STR_LIT("0x1f"), STR_LIT(" 1 2"), STR_LIT("+1-2"),   STR_LIT("001\0") };
    uint8_t bytes[2];

    (void)state;
    assert_true(hex_decode(str_of("aBCd"), bytes, 2));
    assert_false(hex_is_lowercase(str_of("aBCd"), 4));
    for (size_t i = 0; i < sizeof(invalid) / sizeof(*invalid); i++) {
        assert_false(hex_decode(invalid[i], bytes, 2));
        assert_false(hex_is_lowercase(invalid[i], 4));
        assert_memory_equal(bytes, "\xab\xcd", 2);
    }
}

static void a_uuid_has_five_groups(void **state)
{
    const uint8_t bytes[16] = { 0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 255 };
    struct hex_uuid uuid = hex_format_uuid(bytes);

    (void)state;
    assert_string_equal(uuid.text, "00010203-0405-0607-0809-0a0b0c0d0eff");
}

TEST_MAIN(TEST(encoding_is_lowercase_and_terminated), TEST(every_byte_survives_a_round_trip),
          TEST(decoding_is_strict), TEST(a_uuid_has_five_groups))
