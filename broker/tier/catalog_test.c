#include "broker/tier/catalog.h"

#include "common/mem.h"
#include "tests/lib/test.h"

static void every_valid_record_counts_once(void **state)
{
    static const struct remote_segment objects[] = {
        { .base = 0, .end = 100, .record_bytes = 1000 },
        { .base = 0, .end = 100, .record_bytes = 1000, .nonce = 1 }, /* a deposed leader's duplicate */
        { .base = 50, .end = 250, .record_bytes = 2000 },            /* valid only up to 150 */
        { .base = 150, .end = 200, .epoch = 1, .record_bytes = 500 },
        { .base = 300, .end = 400, .epoch = 1, .record_bytes = 1000 }, /* after a gap */
    };
    struct epochs epochs = { 0 };
    struct lineage l = { &epochs, 400 };
    struct catalog c = { 0 };

    (void)state;
    epochs_assign(&epochs, 0, 0);
    epochs_assign(&epochs, 1, 150);
    for (size_t i = 0; i < ARRAY_LEN(objects); i++)
        catalog_insert(&c, &objects[i]);
    assert_int_equal(catalog_estimate_bytes(&c, l, 0, 400), 3000);
    assert_int_equal(catalog_estimate_bytes(&c, l, 25, 350), 2250);
    assert_int_equal(catalog_estimate_bytes(&c, l, 200, 300), 0);
    catalog_done(&c);
    epochs_done(&epochs);
}

TEST_MAIN(TEST(every_valid_record_counts_once))
