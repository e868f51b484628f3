/* regex_build - the cursor and the code generator that both parsers use.
 *
 * The first fault ends the input. The functions may still be called afterwards; the program is discarded. */
#ifndef KLAMM_COMMON_REGEX_REGEX_BUILD_H
#define KLAMM_COMMON_REGEX_REGEX_BUILD_H

#include "common/regex/regex_internal.h"

enum { REGEX_NO_LIMIT = -1 };

struct regex_builder {
    struct regex *r;
    struct str s;
    size_t at;
    const char *fault;
    bool fold; /* (?i) */
    int depth;
    int32_t code_max;
    size_t work, work_max;
    const char *too_large;       /* the fault for exceeding code_max or work_max */
    struct regex_code discarded; /* stands in for an instruction that exceeded them */
};

void regex_fail(struct regex_builder *b, const char *fault);
bool regex_has_more(const struct regex_builder *b);
bool regex_looks_at(const struct regex_builder *b, const char *text);
/* Skips `text` if it comes next. */
bool regex_accept(struct regex_builder *b, const char *text);

/* Appends an instruction. The result is never NULL, and is valid until the next one is added. */
struct regex_code *regex_emit(struct regex_builder *b, enum regex_op op);
void regex_emit_set(struct regex_builder *b, const struct regex_set *s, bool negate);
/* A byte, or a code point if the program reads UTF-8. */
void regex_emit_char(struct regex_builder *b, uint32_t c);
void regex_insert(struct regex_builder *b, int32_t place, enum regex_op op, int32_t to);
/* Repeats the code from `from` on. `split` is REGEX_SPLIT or REGEX_LAZY. */
void regex_repeat(struct regex_builder *b, int32_t from, int32_t min, int32_t max, enum regex_op split);
/* Completes the program and returns it, or frees it and returns NULL after a fault. */
struct regex *regex_finish(struct regex_builder *b);

#endif
