#include "controlplane/store/seal.h"

#include <string.h>

#include "common/fs.h"
#include "common/mem.h"
#include "tests/lib/test.h"

static void what_is_sealed_opens_under_its_key_and_name_alone(void **state)
{
    uint8_t key[SEAL_KEY_BYTES] = { 1 }, other[SEAL_KEY_BYTES] = { 2 };
    const char *texts[] = { "", "a", "ab", "abc", "{\"username\":\"alice\",\"password\":\"p\"}" };

    (void)state;
    for (unsigned i = 0; i < sizeof(texts) / sizeof(*texts); i++) {
        OWNED_MEM char *sealed = seal(key, "s", slice_make(texts[i], strlen(texts[i])));
        OWNED_BUF plain = { 0 };

        assert_ok(seal_break(key, "s", sealed, &plain));
        assert_int_equal(plain.n, strlen(texts[i]));
        assert_memory_equal(plain.n ? (char *)plain.p : "", texts[i], plain.n);
        assert_int_equal(seal_break(other, "s", sealed, &plain), ERR_CORRUPT);
        assert_int_equal(seal_break(key, "t", sealed, &plain), ERR_CORRUPT);
        sealed[5] = sealed[5] == 'A' ? 'B' : 'A';
        assert_int_equal(seal_break(key, "s", sealed, &plain), ERR_CORRUPT);
        assert_int_equal(plain.n, strlen(texts[i]));
    }
}

static void bytes_that_were_never_sealed_do_not_open(void **state)
{
    static const char *const bad[] = { "", "A", "====", "AAAA",
                                       "not base64 at all, and long enough to be one!!" };
    uint8_t key[SEAL_KEY_BYTES] = { 1 };
    OWNED_BUF plain = { 0 };

    (void)state;
    for (unsigned i = 0; i < sizeof(bad) / sizeof(*bad); i++)
        assert_int_equal(seal_break(key, "s", bad[i], &plain), ERR_CORRUPT);
}

static const char KEY[] = "-----BEGIN PRIVATE KEY-----\n"
                          "MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQgyyuBzoBqS1Emp7fu\n"
                          "RkuiQqLdM7rfG6bM0mgOprgxAKWhRANCAAQhHxUcumlu4pF9qTWEc0Ygmr0EbAhk\n"
                          "P2w1a2WFABpjGAh7BHvmxtIytNlEAMWsbbycqzQqiZC3xYKb7N3mOHbO\n"
                          "-----END PRIVATE KEY-----\n";

/* What one release sealed the next one opens: the derived bytes are part of the format. */
static void the_key_is_the_same_for_ever(void **state)
{
    static const uint8_t expected[SEAL_KEY_BYTES] = {
        0x41, 0x42, 0x1f, 0x27, 0xa8, 0x90, 0x1a, 0xe8, 0x1b, 0xd3, 0x75,
        0x9c, 0x3e, 0x25, 0x31, 0x4e, 0xf2, 0x6f, 0x17, 0x6a, 0xdf, 0x2e,
        0x13, 0x23, 0xe7, 0x8d, 0x1d, 0x95, 0xa0, 0x60, 0x85, 0x3f,
    };
    OWNED_MEM char *dir = test_dir();
    OWNED_MEM char *pki = mem_printf("%s/pki", dir);
    OWNED_MEM char *path = mem_printf("%s/ca.key", pki);
    uint8_t key[SEAL_KEY_BYTES];
    struct why reason;

    (void)state;
    assert_int_equal(seal_key(dir, key, &reason), ERR_NOT_FOUND);
    assert_ok(fs_mkdirs(fs_posix(), pki, 0700));
    assert_ok(fs_replace(fs_posix(), path, slice_make(KEY, sizeof(KEY) - 1), 0600));
    assert_ok(seal_key(dir, key, &reason));
    assert_memory_equal(key, expected, sizeof(key));
    assert_ok(fs_replace(fs_posix(), path, slice_make("no key", 6), 0600));
    assert_int_equal(seal_key(dir, key, &reason), ERR_INVALID);
}

TEST_MAIN(TEST(what_is_sealed_opens_under_its_key_and_name_alone),
          TEST(bytes_that_were_never_sealed_do_not_open), TEST(the_key_is_the_same_for_ever))
