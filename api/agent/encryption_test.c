#include "api/agent/encryption.h"

#include <string.h>

#include "common/mem.h"
#include "tests/lib/test.h"

static void a_key_is_found_only_for_its_volume_and_until_it_is_wiped(void **state)
{
    uint8_t key[VOLUME_KEY_BYTES], found[VOLUME_KEY_BYTES];
    json_t *keys = json_pack("[i, {s:s, s:s, s:s}]", 7, "id", "c/b", "keyId", "1-a", "key", "00");

    (void)state;
    for (size_t i = 0; i < sizeof(key); i++)
        key[i] = (uint8_t)(i * 37);
    assert_false(volume_keys_find(NULL, "c/b", "1-a", found));
    assert_false(volume_keys_find(keys, "c/b", "1-a", found));
    volume_keys_add(keys, "c/b", "1-a", key);
    assert_false(volume_keys_find(keys, "c/other", "1-a", found));
    assert_false(volume_keys_find(keys, "c/b", "2-a", found));
    assert_true(volume_keys_find(keys, "c/b", "1-a", found));
    assert_memory_equal(found, key, sizeof(key));
    volume_keys_wipe(keys);
    assert_false(volume_keys_find(keys, "c/b", "1-a", found));
    json_decref(keys);
}

static void invalid_wanted_encryption_is_refused(void **state)
{
    static const char *const texts[] = {
        "{\"encryption\": true}",
        "{\"encryption\": {\"mode\": \"later\"}}",
        "{\"encryption\": {\"mode\": \"wanted\", \"keyId\": 1}}",
        "{\"encryption\": {\"mode\": \"wanted\", \"keyId\": \"../a\"}}",
    };
    struct wanted_encryption w;

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        json_t *o = json_loads(texts[i], 0, NULL);

        assert_int_equal(wanted_encryption_decode(o, &w, NULL), ERR_INVALID);
        json_decref(o);
    }
}

static void an_older_agent_is_unknown_and_reasons_are_printable(void **state)
{
    struct seen_encryption seen;
    struct node_encryption node;
    json_t *o = json_object();

    (void)state;
    assert_int_equal(seen_encryption_decode(o, &seen, NULL), ERR_OK);
    assert_int_equal(node_encryption_decode(o, &node, NULL), ERR_OK);
    assert_int_equal(seen.state, ENCRYPTED_UNKNOWN);
    assert_int_equal(node.supported, ENCRYPTED_UNKNOWN);
    seen_encryption_encode(&(struct seen_encryption){ .state = ENCRYPTED_NO, .reason = "a\n\xff" }, o);
    assert_int_equal(seen_encryption_decode(o, &seen, NULL), ERR_OK);
    assert_int_equal(seen.state, ENCRYPTED_NO);
    assert_string_equal(seen.reason, "a??");
    json_decref(o);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_key_is_found_only_for_its_volume_and_until_it_is_wiped),
        cmocka_unit_test(invalid_wanted_encryption_is_refused),
        cmocka_unit_test(an_older_agent_is_unknown_and_reasons_are_printable),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
