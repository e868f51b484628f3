/* regex_internal - the program of an expression; for common/regex alone. */
#ifndef KLAMM_COMMON_REGEX_REGEX_INTERNAL_H
#define KLAMM_COMMON_REGEX_REGEX_INTERNAL_H

#include "common/regex/regex.h"

enum { REGEX_DEPTH_MAX = 250 };

/* Of bytes. A program that reads UTF-8 uses only the ASCII half. */
struct regex_set {
    uint64_t bits[4];
};

enum regex_op {
    REGEX_CHAR,  /* one of `set` */
    REGEX_SPLIT, /* to the next, which is preferred, and to `to` */
    REGEX_LAZY,  /* the same, but `to` is preferred */
    REGEX_JUMP,  /* to `to` */
    REGEX_SAVE,  /* records the position in `slot` */
    REGEX_BEGIN,
    REGEX_END,
    REGEX_WORD,
    REGEX_NOT_WORD,
    REGEX_MATCH,
};

struct regex_code {
    enum regex_op op;
    union {
        int32_t to;       /* relative to this one, so that code can be copied */
        uint32_t literal; /* a character outside ASCII that matches too; 0: none */
        uint32_t slot;    /* twice the number of a group, plus 1 for its end */
    };
    struct regex_set set;
};

struct regex {
    struct regex_code *code;
    int32_t n, capacity;
    unsigned groups;
    bool reads_bytes; /* instead of UTF-8 */
};

static inline bool regex_set_has(const struct regex_set *s, uint32_t c)
{
    return c < 256 && (s->bits[c / 64] >> (c % 64) & 1);
}

static inline void regex_set_add(struct regex_set *s, uint32_t c)
{
    if (c < 256)
        s->bits[c / 64] |= 1ull << (c % 64);
}

/* regex_class.c. Adds the range, its other cases too when `fold`. */
void regex_set_range(struct regex_set *s, uint32_t low, uint32_t high, bool fold);
void regex_set_or(struct regex_set *s, const struct regex_set *other, bool negate);
/* \d \D \s \S \w \W; false for any other letter. */
bool regex_perl_class(uint32_t letter, struct regex_set *ret);
/* The name between [: and :]; false: there is none such. */
bool regex_posix_class(struct str name, struct regex_set *ret);
/* A category or script of Unicode: what of it is ASCII. */
bool regex_unicode_class(struct str name, struct regex_set *ret);

#endif
