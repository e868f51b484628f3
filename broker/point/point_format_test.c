#include "tests/lib/test.h"

#include "broker/point/point_format.h"
#include "common/mem.h"

static const struct uuid id = { { 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2 } };

static void names_are_stable_and_ordered(void **state)
{
    const struct point_name name = { 7, 1700000000000, 0xab };
    const char *invalid[] = { "", "7_1_00000000000000ab.point",
                              "00000000000000000000_1_00000000000000ab.point",
                              "00000000000000000007_-1_00000000000000ab.point",
                              "00000000000000000007_1_00000000000000ab.point.tmp" };
    struct point_name parsed;
    struct pack_ref ref;

    (void)state;
    assert_string_equal(point_print_key(&id, &name).text,
                        "v1/AgICAgICAgICAgICAgICAg/points/"
                        "00000000000000000007_1700000000000_00000000000000ab.point");
    assert_string_equal(pack_print_key(&id, &(struct pack_ref){ 7, 0xab, 1 }).text,
                        "v1/AgICAgICAgICAgICAgICAg/packs/00000000000000000007_00000000000000ab.pack");
    assert_true(point_parse_name(str_of("00000000000000000007_1700000000000_00000000000000ab.point"),
                                 &parsed));
    assert_memory_equal(&parsed, &name, sizeof(name));
    assert_true(pack_parse_name(str_of("00000000000000000007_00000000000000ab.pack"), &ref));
    assert_int_equal(ref.number, 7);
    for (size_t i = 0; i < ARRAY_LEN(invalid); i++)
        assert_false(point_parse_name(str_of(invalid[i]), &parsed));
    assert_true(point_is_newer(&(struct point_name){ 8, 1, 0 }, &name));
    assert_false(point_is_newer(&(struct point_name){ 7, 1, UINT64_MAX }, &name));
}

static void a_pack_is_parsed_only_if_it_is_whole(void **state)
{
    struct pack_ref earlier = { 3, 4, 5 };
    struct pack_position position = { id, 1, 6, 5, 10, 20, 30, 40 };
    struct pack_extent extent = { id, 1, 3, 20, 40 };
    struct pack pack = { &earlier, &position, &extent, 1, 1, 1, { 0 } }, parsed;
    OWNED_ARENA a = { 0 };
    OWNED_BUF bytes = { 0 };

    (void)state;
    pack_put_index(&pack, &bytes);
    buf_put_text(&bytes, "abc");
    assert_int_equal(bytes.n, 3 * 4 + 24 + 60 + 40 + 3);
    assert_true(pack_parse(buf_slice(&bytes), &a, &parsed));
    assert_memory_equal(parsed.earlier, &earlier, sizeof(earlier));
    assert_memory_equal(parsed.extents, &extent, sizeof(extent));
    assert_int_equal(parsed.positions->floor_epoch, 5);
    assert_int_equal(parsed.positions->stable, 30);
    assert_true(slice_eq(parsed.batches, slice_make("abc", 3)));
    for (size_t n = 0; n < bytes.n; n++)
        assert_false(pack_parse(slice_make(bytes.p, n), &a, &parsed));

    buf_clear(&bytes);
    position.floor = 31;
    pack.extents_n = 0;
    pack_put_index(&pack, &bytes);
    assert_false(pack_parse(buf_slice(&bytes), &a, &parsed));
}

TEST_MAIN(TEST(names_are_stable_and_ordered), TEST(a_pack_is_parsed_only_if_it_is_whole))
