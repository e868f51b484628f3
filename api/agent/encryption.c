#include "api/agent/encryption.h"

#include <string.h>

#include "api/agent/fields.h"
#include "common/hex.h"
#include "common/json.h"

#define MEMBER "encryption"

static const char *const modes[] = { "none", "wanted", "required" };
static const char *const states[] = { "unknown", "no", "yes" };

/* Reasons may quote paths and the output of programs, so only printable ASCII is kept. */
static void copy_reason(const char *text, char ret[ENCRYPTION_REASON_MAX])
{
    size_t n = text ? strnlen(text, ENCRYPTION_REASON_MAX - 1) : 0;

    for (size_t i = 0; i < n; i++)
        ret[i] = (char)(text[i] >= ' ' && text[i] <= '~' ? text[i] : '?');
    ret[n] = '\0';
}

static void put_reason(json_t *to, const char *reason)
{
    char text[ENCRYPTION_REASON_MAX];

    copy_reason(reason, text);
    if (*text)
        json_object_set_new(to, "reason", json_string(text));
}

static err_t get_key_id(const json_t *o, char ret[VOLUME_KEY_ID_MAX], struct why *reterr)
{
    const json_t *value = json_object_get(o, "keyId");
    const char *text = value ? json_string_value(value) : "";

    if (!text || strlen(text) >= VOLUME_KEY_ID_MAX ||
        text[strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789-")])
        return why(reterr, ERR_INVALID,
                   MEMBER ".keyId: must have fewer than %d characters from a-z, 0-9 and '-'",
                   VOLUME_KEY_ID_MAX);
    memcpy(ret, text, strlen(text) + 1);
    return ERR_OK;
}

/* Returns the index of the member's value in `names`, or -1. */
static int find_name(const json_t *o, const char *key, const char *const names[3])
{
    const char *text = json_string_value(json_object_get(o, key));

    for (int i = 0; text && i < 3; i++)
        if (strcmp(text, names[i]) == 0)
            return i;
    return -1;
}

void wanted_encryption_encode(const struct wanted_encryption *w, json_t *to)
{
    if (w->mode != ENCRYPTION_NONE)
        json_object_set_new(to, MEMBER, json_pack("{s:s, s:s, s:b}", "mode", modes[w->mode], "keyId",
                                                  w->key_id, "convert", w->convert));
}

err_t wanted_encryption_decode(const json_t *from, struct wanted_encryption *ret, struct why *reterr)
{
    const json_t *o = json_object_get(from, MEMBER);
    int mode = o ? find_name(o, "mode", modes) : ENCRYPTION_NONE;

    memset(ret, 0, sizeof(*ret));
    if (mode < 0)
        return why(reterr, ERR_INVALID, MEMBER ".mode: must be none, wanted or required");
    ret->mode = (enum encryption_mode)mode;
    ret->convert = ret->mode != ENCRYPTION_NONE && json_is_true(json_object_get(o, "convert"));
    return get_key_id(o, ret->key_id, reterr);
}

void seen_encryption_encode(const struct seen_encryption *s, json_t *to)
{
    json_t *o;

    if (s->state == ENCRYPTED_UNKNOWN && !s->needs_key && !*s->reason)
        return;
    o = json_pack("{s:s}", "state", states[s->state]);
    put_reason(o, s->reason);
    if (*s->key_id)
        json_object_set_new(o, "keyId", json_string(s->key_id));
    if (s->locked)
        json_object_set_new(o, "locked", json_true());
    if (s->needs_key)
        json_object_set_new(o, "needsKey", json_true());
    if (s->total_bytes) {
        json_object_set_new(o, "copiedBytes", json_integer(s->copied_bytes));
        json_object_set_new(o, "totalBytes", json_integer(s->total_bytes));
    }
    json_object_set_new(to, MEMBER, o);
}

err_t seen_encryption_decode(const json_t *from, struct seen_encryption *ret, struct why *reterr)
{
    const json_t *o = json_object_get(from, MEMBER);
    int state = find_name(o, "state", states);
    err_t e;

    memset(ret, 0, sizeof(*ret));
    ret->state = state < 0 ? ENCRYPTED_UNKNOWN : (enum encryption_state)state;
    copy_reason(json_string_value(json_object_get(o, "reason")), ret->reason);
    ret->locked = json_is_true(json_object_get(o, "locked"));
    ret->needs_key = json_is_true(json_object_get(o, "needsKey"));
    e = get_key_id(o, ret->key_id, reterr);
    if (e || !json_object_get(o, "totalBytes"))
        return e;
    e = field_number(o, "totalBytes", 0, INT64_MAX, &ret->total_bytes, reterr);
    return e ? e : field_number(o, "copiedBytes", 0, INT64_MAX, &ret->copied_bytes, reterr);
}

void node_encryption_encode(const struct node_encryption *n, json_t *to)
{
    json_t *o;

    if (n->supported == ENCRYPTED_UNKNOWN)
        return;
    o = json_pack("{s:b}", "supported", n->supported == ENCRYPTED_YES);
    put_reason(o, n->reason);
    json_object_set_new(to, MEMBER, o);
}

err_t node_encryption_decode(const json_t *from, struct node_encryption *ret, struct why *reterr)
{
    const json_t *o = json_object_get(from, MEMBER), *supported = json_object_get(o, "supported");

    memset(ret, 0, sizeof(*ret));
    if (!o)
        return ERR_OK;
    if (!json_is_boolean(supported))
        return why(reterr, ERR_INVALID, MEMBER ".supported: must be true or false");
    ret->supported = json_is_true(supported) ? ENCRYPTED_YES : ENCRYPTED_NO;
    copy_reason(json_string_value(json_object_get(o, "reason")), ret->reason);
    return ERR_OK;
}

void volume_keys_add(json_t *keys, const char *process_id, const char *key_id,
                     const uint8_t key[VOLUME_KEY_BYTES])
{
    char text[2 * VOLUME_KEY_BYTES + 1] = "";

    hex_encode(key, VOLUME_KEY_BYTES, text);
    json_array_append_new(keys, json_pack("{s:s, s:s, s:s}", "id", process_id, "keyId", key_id, "key", text));
    explicit_bzero(text, sizeof(text));
}

bool volume_keys_find(const json_t *keys, const char *process_id, const char *key_id,
                      uint8_t ret[VOLUME_KEY_BYTES])
{
    for (size_t at = 0; at < json_array_size(keys); at++) {
        const json_t *entry = json_array_get(keys, at);
        struct str text = json_get_str(entry, "key");

        if (json_has_text(entry, "id", process_id) && json_has_text(entry, "keyId", key_id) &&
            hex_is_lowercase(text, (size_t)2 * VOLUME_KEY_BYTES))
            return hex_decode(text, ret, VOLUME_KEY_BYTES);
    }
    return false;
}

void volume_keys_wipe(const json_t *keys)
{
    for (size_t at = 0; at < json_array_size(keys); at++) {
        const json_t *key = json_object_get(json_array_get(keys, at), "key");

        if (json_is_string(key))
            memset((char *)(uintptr_t)json_string_value(key), '-', json_string_length(key));
    }
}
