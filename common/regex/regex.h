/* regex - regular expressions of RE2's syntax that match whole topic names or transactional ids.
 *
 * Sets are of ASCII characters. Any other character in a text is matched by itself as a literal, and by
 * the sets that have DEL, such as . and [^a]. Expressions are compiled to a program that is run for all
 * its threads at once, so matching takes time in proportion to the name and the program, never
 * more. What refuses an expression is told in the words of RE2/J, as Apache Kafka tells it.
 *
 *   x y   x|y   x* x+ x? x{n,m} (lazy too)   (x) (?:x) (?i:x) (?P<n>x) (?<n>x)   . [a-z] [^a-z]
 *   \d \w \s \pL \p{Greek} [[:alpha:]]   ^ $ \A \z \b \B   \Q...\E   \t \x41 \x{41} \101 */
#ifndef KLAMM_COMMON_REGEX_REGEX_H
#define KLAMM_COMMON_REGEX_REGEX_H

#include "common/err.h"
#include "common/slice.h"

/* Instructions of a program. A pattern needs at most two for each byte, except in x{n,m}, so the longest
 * string of the Kafka protocol fits. */
enum { REGEX_PROGRAM_MAX = 65536 };

struct regex;

/* ERR_INVALID with `reterr` when it is no expression, or a larger one than is allowed. */
err_t regex_new(struct str pattern, struct regex **ret, struct why *reterr);
/* NULL is fine; returns NULL. */
struct regex *regex_free(struct regex *r);
bool regex_matches(const struct regex *r, struct str text);
/* The same, and adds its cost to `*work`, in units of a few nanoseconds. Gives up, returning false, when one
 * match costs more than REGEX_WORK_MAX; no topic name does. */
enum { REGEX_WORK_MAX = REGEX_PROGRAM_MAX * 256 };
bool regex_matches_bounded(const struct regex *r, struct str text, size_t *work);

/* True when `pattern` is no expression; `ret` says why. */
bool regex_fault(struct str pattern, struct why *ret);

#endif
