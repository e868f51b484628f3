/* Any JSON as the messages of api/agent/encryption.h: it is refused, or unchanged by another round trip. */
#include <string.h>

#include "api/agent/encryption.h"
#include "common/invariant.h"

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n);

static void check_wanted(const json_t *o)
{
    struct wanted_encryption first, again;
    json_t *encoded = json_object();

    if (!wanted_encryption_decode(o, &first, NULL)) {
        wanted_encryption_encode(&first, encoded);
        MUST(!wanted_encryption_decode(encoded, &again, NULL));
        INVARIANT(again.mode == first.mode && again.convert == first.convert);
        INVARIANT(first.mode == ENCRYPTION_NONE || strcmp(again.key_id, first.key_id) == 0);
    }
    json_decref(encoded);
}

static void check_seen(const json_t *o)
{
    struct seen_encryption first, again;
    json_t *encoded = json_object();

    if (!seen_encryption_decode(o, &first, NULL)) {
        seen_encryption_encode(&first, encoded);
        MUST(!seen_encryption_decode(encoded, &again, NULL));
        INVARIANT(again.state == first.state && again.needs_key == first.needs_key);
        INVARIANT(strcmp(again.reason, first.reason) == 0);
        INVARIANT(!json_object_size(encoded) ||
                  (again.locked == first.locked && again.total_bytes == first.total_bytes &&
                   strcmp(again.key_id, first.key_id) == 0));
    }
    json_decref(encoded);
}

static void check_node(const json_t *o)
{
    struct node_encryption first, again;
    json_t *encoded = json_object();

    if (!node_encryption_decode(o, &first, NULL)) {
        node_encryption_encode(&first, encoded);
        MUST(!node_encryption_decode(encoded, &again, NULL));
        INVARIANT(again.supported == first.supported && strcmp(again.reason, first.reason) == 0);
    }
    json_decref(encoded);
}

static void check_keys(const json_t *keys)
{
    uint8_t first[VOLUME_KEY_BYTES], again[VOLUME_KEY_BYTES];
    json_t *encoded = json_array();

    if (volume_keys_find(keys, "u/broker-1", "1-a", first)) {
        volume_keys_add(encoded, "u/broker-1", "1-a", first);
        MUST(volume_keys_find(encoded, "u/broker-1", "1-a", again));
        INVARIANT(memcmp(first, again, sizeof(first)) == 0);
    }
    volume_keys_wipe(keys);
    MUST(!volume_keys_find(keys, "u/broker-1", "1-a", again));
    json_decref(encoded);
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
    json_t *o = json_loadb((const char *)p, n, 0, NULL);

    check_wanted(o);
    check_seen(o);
    check_node(o);
    check_keys(json_object_get(o, "keys"));
    json_decref(o);
    return 0;
}
