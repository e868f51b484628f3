/* text - prefix and suffix tests, and sorting for strings. */
#ifndef KLAMM_COMMON_TEXT_H
#define KLAMM_COMMON_TEXT_H

#include "common/slice.h"

static inline bool text_has_prefix(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* The null str has no prefix. */
static inline bool str_has_prefix(struct str s, const char *prefix)
{
    return s.p && s.n >= strlen(prefix) && memcmp(s.p, prefix, strlen(prefix)) == 0;
}

/* The null str has no suffix. */
static inline bool str_has_suffix(struct str s, const char *suffix)
{
    return s.p && s.n >= strlen(suffix) && memcmp(s.p + s.n - strlen(suffix), suffix, strlen(suffix)) == 0;
}

/* For qsort and bsearch on an array of `char *`. */
static inline int text_compare(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

#endif
