/* json - reads the members of a JSON object.
 *
 * A member counts as missing if it is absent or has another type, or if `object` is NULL or not an object.
 * Returned text is borrowed from the object. */
#ifndef KLAMM_COMMON_JSON_H
#define KLAMM_COMMON_JSON_H

#include <jansson.h>

#include "common/slice.h"

/* NULL if the member is missing. */
static inline const char *json_get_text(const json_t *object, const char *key)
{
    return json_string_value(json_object_get(object, key));
}

static inline const char *json_get_text_or(const json_t *object, const char *key, const char *fallback)
{
    const char *text = json_get_text(object, key);

    return text ? text : fallback;
}

static inline const char *json_get_text_or_empty(const json_t *object, const char *key)
{
    return json_get_text_or(object, key, "");
}

/* The null str if the member is missing. */
static inline struct str json_get_str(const json_t *object, const char *key)
{
    return str_of(json_get_text(object, key));
}

/* False if the member is missing. */
static inline bool json_has_text(const json_t *object, const char *key, const char *expected)
{
    return str_is(json_get_str(object, key), expected);
}

/* 0 if the member is missing. */
static inline json_int_t json_get_int(const json_t *object, const char *key)
{
    return json_integer_value(json_object_get(object, key));
}

static inline json_int_t json_get_int_or(const json_t *object, const char *key, json_int_t fallback)
{
    const json_t *value = json_object_get(object, key);

    return json_is_integer(value) ? json_integer_value(value) : fallback;
}

/* False if the member is missing. */
static inline bool json_get_bool(const json_t *object, const char *key)
{
    return json_is_true(json_object_get(object, key));
}

#endif
