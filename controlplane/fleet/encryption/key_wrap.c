#include "controlplane/fleet/encryption/key_wrap.h"

#include "common/json.h"

#include <string.h>

enum wrapping_state key_wrap_state(struct store *s, const char *kms_key, int64_t now_ms)
{
    const json_t *key = store_document(s, DOCUMENT_KMS, kms_key);
    const char *state = json_get_text_or_empty(key, "state");

    if (!*kms_key || strcmp(state, "Enabled") == 0)
        return WRAPPING_ENABLED;
    if (strcmp(state, "Disabled") == 0)
        return WRAPPING_DISABLED;
    return json_get_int(key, "deletionMs") > now_ms ? WRAPPING_PENDING_DELETION : WRAPPING_DELETED;
}

static bool unseal_bytes(const uint8_t key[SEAL_KEY_BYTES], const char *name, const char *sealed,
                         uint8_t *ret, size_t n)
{
    OWNED_BUF plain = { 0 };

    if (!sealed || seal_break(key, name, sealed, &plain) || plain.n != n)
        return false;
    memcpy(ret, plain.p, n);
    explicit_bzero(plain.p, plain.n);
    return true;
}

static bool load_material(struct store *s, const uint8_t sealing[SEAL_KEY_BYTES], const char *kms_key,
                          size_t generation, uint8_t ret[SEAL_KEY_BYTES])
{
    const json_t *key = store_document(s, DOCUMENT_KMS, kms_key);
    const json_t *sealed = generation ? json_array_get(json_object_get(key, "rotated"), generation - 1)
                                      : json_object_get(key, "material");

    if (*kms_key)
        return unseal_bytes(sealing, kms_key, json_string_value(sealed), ret, SEAL_KEY_BYTES);
    seal_derive(sealing, str_of("volume keys"), ret);
    return true;
}

bool key_wrap(struct store *s, const uint8_t sealing[SEAL_KEY_BYTES], const char *kms_key,
              const uint8_t key[VOLUME_KEY_BYTES], json_t *entry)
{
    size_t generation =
        json_array_size(json_object_get(store_document(s, DOCUMENT_KMS, kms_key), "rotated"));
    uint8_t material[SEAL_KEY_BYTES];
    OWNED_MEM char *wrapped = NULL;

    if (!load_material(s, sealing, kms_key, generation, material))
        return false;
    wrapped = seal(material, json_get_text_or_empty(entry, "id"), slice_make(key, VOLUME_KEY_BYTES));
    explicit_bzero(material, sizeof(material));
    json_object_update_new(entry, json_pack("{s:s, s:I, s:s}", "kmsKey", kms_key, "generation",
                                            (json_int_t)generation, "wrapped", wrapped));
    return true;
}

bool key_unwrap(struct store *s, const uint8_t sealing[SEAL_KEY_BYTES], const json_t *entry,
                uint8_t ret[VOLUME_KEY_BYTES])
{
    size_t generation = (size_t)json_integer_value(json_object_get(entry, "generation"));
    uint8_t material[SEAL_KEY_BYTES];
    bool done = load_material(s, sealing, json_get_text_or_empty(entry, "kmsKey"), generation, material) &&
                unseal_bytes(material, json_get_text_or_empty(entry, "id"),
                             json_get_text_or_empty(entry, "wrapped"), ret, VOLUME_KEY_BYTES);

    explicit_bzero(material, sizeof(material));
    return done;
}
