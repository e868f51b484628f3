/* The material of KMS keys and its rotation. */
#include <openssl/crypto.h>

#include "common/json.h"
#include "common/log.h"
#include "common/rng.h"
#include "controlplane/aws/secrets/kms.h"

enum { DAY_MS = 86400 * 1000 };

json_t *kms_new_material(struct call *c, const char *arn, const char *type)
{
    uint8_t bytes[SEAL_KEY_BYTES], sealing[SEAL_KEY_BYTES];
    OWNED_MEM char *sealed = NULL;

    if (!document_load_sealing_key(c, type, sealing))
        return NULL;
    rng_system(bytes, sizeof(bytes));
    sealed = seal(sealing, arn, slice_make(bytes, sizeof(bytes)));
    OPENSSL_cleanse(bytes, sizeof(bytes));
    return json_string(sealed);
}

const char *kms_unusable_state(struct call *c, const char *arn)
{
    const char *state = json_string_value(json_object_get(document_find(c, arn), "state"));

    if (!state)
        return "deleted";
    if (strcmp(state, "Enabled") == 0)
        return NULL;
    return strcmp(state, "Disabled") == 0 ? "disabled" : "pending deletion";
}

static bool check_usable(struct call *c, const char *arn, const char *type)
{
    const char *state = kms_unusable_state(c, arn);

    if (state)
        target_refuse(c, type, "The KMS key %s is %s.", arn, state);
    return !state;
}

bool kms_material(struct call *c, const char *arn, size_t generation, const char *type,
                  uint8_t ret[SEAL_KEY_BYTES])
{
    const json_t *key = document_find(c, arn);
    const char *sealed =
        json_string_value(generation ? json_array_get(json_object_get(key, "rotated"), generation - 1)
                                     : json_object_get(key, "material"));
    uint8_t sealing[SEAL_KEY_BYTES];
    OWNED_BUF plain = { 0 };

    if (!check_usable(c, arn, type) || !document_load_sealing_key(c, type, sealing))
        return false;
    if (!sealed || seal_break(sealing, arn, sealed, &plain) || plain.n != SEAL_KEY_BYTES) {
        target_refuse(c, type,
                      "The KMS key %s cannot be decrypted, because it was encrypted by a different klammd "
                      "installation.",
                      arn);
        return false;
    }
    memcpy(ret, plain.p, SEAL_KEY_BYTES);
    OPENSSL_cleanse(plain.p, plain.n);
    return true;
}

/* Older releases did not record when rotation was enabled. */
static json_int_t period_start_ms(const json_t *key)
{
    json_int_t start_ms = json_get_int(key, "periodStartMs");

    return start_ms ? start_ms : json_get_int(key, "created");
}

/* The start of the rotation period that contains `now_ms`. */
static json_int_t current_period_ms(const json_t *key, int64_t now_ms)
{
    json_int_t start_ms = period_start_ms(key), period_ms = json_get_int(key, "rotationDays") * DAY_MS;

    return period_ms && now_ms > start_ms ? now_ms - (now_ms - start_ms) % period_ms : start_ms;
}

int64_t kms_next_rotation_ms(const json_t *key, int64_t now_ms)
{
    return current_period_ms(key, now_ms) + json_get_int(key, "rotationDays") * DAY_MS;
}

bool kms_rotate_if_due(struct call *c, const char *arn, const char *type)
{
    const json_t *key = document_find(c, arn), *before = json_object_get(key, "rotated");
    json_int_t start_ms = current_period_ms(key, c->now_ms);
    json_t *material, *rotated;

    if (start_ms == period_start_ms(key))
        return true;
    material = kms_new_material(c, arn, type);
    if (!material)
        return false;
    rotated = before ? json_deep_copy(before) : json_array();
    json_array_append_new(rotated, material);
    document_put(c, arn,
                 document_with(key, json_pack("{s:o, s:I}", "rotated", rotated, "periodStartMs", start_ms)));
    log_event(LOG_INFO, "key_rotated", "arn=%s", arn);
    return true;
}

bool kms_current_material(struct call *c, const char *arn, const char *type, size_t *ret_generation,
                          uint8_t ret[SEAL_KEY_BYTES])
{
    if (!check_usable(c, arn, type) || !kms_rotate_if_due(c, arn, type))
        return false;
    *ret_generation = json_array_size(json_object_get(document_find(c, arn), "rotated"));
    return kms_material(c, arn, *ret_generation, type, ret);
}
