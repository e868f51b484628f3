/* pattern - text of a policy with wildcards and variables, taken apart once. Pure.
 *
 *   *  ?               any text, any character
 *   ${aws:username}    the key's value, as plain text: a wildcard in it is none
 *   ${key, 'text'}     `text` when the key has no value
 *   ${*} ${?} ${$}     these characters
 *
 * A key without a value, with an empty one, or with several has none to put in: such a pattern fits
 * nothing. */
#ifndef KLAMM_API_IAM_PATTERN_H
#define KLAMM_API_IAM_PATTERN_H

#include "api/iam/policy.h"
#include "common/arena.h"

struct iam_piece;

struct iam_pattern {
    const struct iam_piece *pieces;
    unsigned n;
    bool variable; /* there is one */
};

enum { IAM_WILDCARDS = 1, IAM_VARIABLES = 2 };

/* What `marks` has not is plain text. `text` is copied into the arena. */
struct iam_pattern iam_pattern_new(struct arena *a, struct str text, unsigned marks);
/* Whether each variable has a value. */
bool iam_pattern_has_values(const struct iam_pattern *p, const struct iam_request *r);
/* `fold`: letters of ASCII count in any case. */
bool iam_pattern_fits(const struct iam_pattern *p, struct str text, const struct iam_request *r,
                      bool fold);

/* A policy variable: ${key} or ${key, 'default'}. */
struct iam_variable {
    struct str key;
    bool has_default;
};

/* Iterates over the pattern's variables. Start with `*at` at 0. Returns false after the last one. */
bool iam_pattern_next_variable(const struct iam_pattern *p, unsigned *at, struct iam_variable *ret);

/* The six parts of an ARN, which a wildcard does not cross:
 * arn:PARTITION:SERVICE:REGION:ACCOUNT:RESOURCE, where RESOURCE may have more colons. */
enum { IAM_ARN_PARTS = 6 };

/* The number of parts, at most 6. `variables`: a colon in ${...} parts nothing. */
unsigned iam_arn_split(struct str arn, bool variables, struct str ret[IAM_ARN_PARTS]);

struct iam_arn {
    struct iam_pattern parts[IAM_ARN_PARTS];
    bool all;  /* "*" */
    bool none; /* no ARN: fits nothing */
    bool misplaced_variable; /* a variable precedes the last part, where it is plain text */
};

bool iam_arn_fits(const struct iam_arn *p, unsigned parts_n, const struct str parts[IAM_ARN_PARTS],
                  const struct iam_request *r);

/* NULL when the request has none of this name. */
const struct iam_key *iam_key_find(const struct iam_request *r, struct str name);
bool iam_text_is(struct str a, struct str b, bool fold);

#endif
