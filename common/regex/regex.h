/* regex - regular expressions in the syntax of RE2 or of java.util.regex.
 *
 * Both are compiled to one kind of program, which is run for all its threads at once. A match thus takes time
 * in proportion to the text and the program, and memory in proportion to the program.
 *
 * RE2's syntax matches whole topic names or transactional ids. Sets are of ASCII characters. Any other
 * character in a text is matched by itself as a literal, and by the sets that have DEL, such as . and [^a].
 * An invalid expression is reported with the message of RE2/J, as in Apache Kafka.
 *
 *   x y   x|y   x* x+ x? x{n,m} (lazy too)   (x) (?:x) (?i:x) (?P<n>x) (?<n>x)   . [a-z] [^a-z]
 *   \d \w \s \pL \p{Greek} [[:alpha:]]   ^ $ \A \z \b \B   \Q...\E   \t \x41 \x{41} \101
 *
 * Java's syntax matches bytes, and has capturing groups:
 *
 *   x y   x|y   x* x+ x? x{n,m} (lazy too)   (x) (?:x) (?i)   . [a-z] [^a-z]   ^ $ \b \B
 *   \d \D \w \W \s \S   \t \n \r   \Q...\E
 *
 * Look-around, back references, possessive quantifiers and \p are rejected. A repeated group that can be
 * empty captures its last nonempty match, whereas Java adds an empty one. */
#ifndef KLAMM_COMMON_REGEX_REGEX_H
#define KLAMM_COMMON_REGEX_REGEX_H

#include "common/err.h"
#include "common/mem.h"
#include "common/slice.h"

/* Instructions of a program. A pattern needs at most two for each byte, except in x{n,m}, so the longest
 * string of the Kafka protocol fits. */
enum { REGEX_PROGRAM_MAX = 65536 };

struct regex;

/* RE2's syntax. ERR_INVALID with `reterr` when it is no expression, or a larger one than is allowed. */
err_t regex_new(struct str pattern, struct regex **ret, struct why *reterr);
/* The same for Java's syntax. The reason includes the position and the pattern. */
err_t regex_new_java(struct str pattern, struct regex **ret, struct why *reterr);
/* NULL is fine; returns NULL. */
struct regex *regex_free(struct regex *r);
DEFINE_OWNED(regex)

/* Work is counted in units of a few nanoseconds. A match that costs more than this is given up; no topic name
 * does. */
enum { REGEX_WORK_MAX = REGEX_PROGRAM_MAX * 256 };

/* False also if the match is given up. */
bool regex_matches(const struct regex *r, struct str text);

enum regex_result { REGEX_MATCHED, REGEX_NOT_MATCHED, REGEX_TOO_COSTLY, REGEX_PAUSED };

/* The state of a paused match, which takes at most 8 KiB. The zero struct is a match that has not begun. */
struct regex_progress {
    uint64_t *places; /* one bit for each instruction */
    size_t bytes_read, work;
};

/* Begins or continues a match, and adds its cost to `*work`. Reads at least one character, and pauses when
 * `*work` has reached `work_max`. To continue, pass the same text and a regex of the same pattern. After any
 * other result, `p` is zero again. */
enum regex_result regex_continue_match(const struct regex *r, struct str text, struct regex_progress *p,
                                       size_t *work, size_t work_max);
/* Abandons a paused match, if there is one. */
void regex_progress_reset(struct regex_progress *p);

enum { REGEX_GROUPS_MAX = 16, REGEX_CAPTURE_TEXT_MAX = 64 * 1024 };

/* The byte offsets of each group, or SIZE_MAX if it did not take part. Group 0 is the whole match. */
struct regex_groups {
    size_t from[REGEX_GROUPS_MAX], to[REGEX_GROUPS_MAX];
};

/* Excludes group 0. */
unsigned regex_count_groups(const struct regex *r);
/* Finds the match that begins at `at` and that Java would prefer. With `whole`, it must reach the end of the
 * text. `r` comes from regex_new_java. The work is not limited, but a text longer than REGEX_CAPTURE_TEXT_MAX
 * never matches. */
bool regex_capture(const struct regex *r, struct str text, size_t at, bool whole, struct regex_groups *ret);

/* True when `pattern` is no expression of RE2; `ret` says why. */
bool regex_fault(struct str pattern, struct why *ret);

#endif
