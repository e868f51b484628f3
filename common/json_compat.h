/* json_compat - the functions of Jansson 2.14 that take a key with a length, for older versions.
 *
 * The Makefile includes this header in every file if the installed Jansson needs it. Older versions cannot
 * store a key that contains a NUL byte, so such a key is never found, and setting it fails. */
#ifndef KLAMM_COMMON_JSON_COMPAT_H
#define KLAMM_COMMON_JSON_COMPAT_H

#include <jansson.h>

#if JANSSON_VERSION_HEX < 0x020e00

#include <string.h>

#include "common/mem.h"

static inline char *json_copy_key(const char *key, size_t n)
{
    return key && !memchr(key, '\0', n) ? mem_strndup(key, n) : NULL;
}

static inline json_t *json_object_getn(const json_t *object, const char *key, size_t n)
{
    OWNED_MEM char *copy = json_copy_key(key, n);

    return json_object_get(object, copy);
}

static inline int json_object_setn_new(json_t *object, const char *key, size_t n, json_t *value)
{
    OWNED_MEM char *copy = json_copy_key(key, n);

    return json_object_set_new(object, copy, value);
}

static inline int json_object_setn(json_t *object, const char *key, size_t n, json_t *value)
{
    return json_object_setn_new(object, key, n, json_incref(value));
}

static inline int json_object_deln(json_t *object, const char *key, size_t n)
{
    OWNED_MEM char *copy = json_copy_key(key, n);

    return json_object_del(object, copy);
}

#endif

#endif
