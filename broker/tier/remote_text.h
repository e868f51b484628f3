/* remote_text - helpers for the code that prints and parses object names. Pure.
 *
 * A parser reads the fields without checking them, prints the result, and compares it with the name. */
#ifndef KLAMM_BROKER_TIER_REMOTE_TEXT_H
#define KLAMM_BROKER_TIER_REMOTE_TEXT_H

#include <stdio.h>
#include <stdlib.h>

#include "common/invariant.h"
#include "common/slice.h"

/* Formats a struct remote_key, which must have room. */
#define REMOTE_PRINT(key, ...) \
    MUST((size_t)snprintf((key).text, sizeof((key).text), __VA_ARGS__) < sizeof((key).text))

enum { REMOTE_NAME_BYTES_MAX = 128 };

/* False if the name is empty or too long. */
static inline bool remote_copy_name(struct str name, char ret[REMOTE_NAME_BYTES_MAX])
{
    if (!name.n || name.n >= REMOTE_NAME_BYTES_MAX)
        return false;
    memcpy(ret, name.p, name.n);
    ret[name.n] = '\0';
    return true;
}

/* Reads a decimal number and skips one separator. */
static inline int64_t remote_read_field(char **at)
{
    int64_t v = strtoll(*at, at, 10);

    *at += **at != '\0';
    return v;
}

#endif
