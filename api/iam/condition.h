/* condition - one line of a Condition block: an operator, a key and the values that fit. Pure.
 *
 *   key in the request   StringEquals   StringNotEquals   ...IfExists   ForAllValues:   ForAnyValue:
 *   none                 false          true              true          true            false
 *   one value            any fits       none fits         as without    each fits       one fits
 *   several values       false          false             as without    each fits       one fits
 *
 * An operator with Not in its name is the other with its answer turned round, also when a variable
 * has no value. For Null and the two sets an empty text is as good as no value. */
#ifndef KLAMM_API_IAM_CONDITION_H
#define KLAMM_API_IAM_CONDITION_H

#include "api/iam/pattern.h"

struct iam_condition;

/* Whether there is such an operator: "ForAnyValue:StringLikeIfExists". Its case does not matter. */
bool iam_operator_is_known(const char *name);

/* The conditions of a statement's block, which is a JSON object of objects with texts, numbers,
 * truths or lists of them. False when a value is none of its operator's kind. */
bool iam_conditions_read(const json_t *block, bool variables, struct arena *a,
                         const struct iam_condition **ret, unsigned *ret_n);
/* Whether all hold. */
bool iam_conditions_hold(const struct iam_condition *c, unsigned n, const struct iam_request *r);

/* `holds_if_absent`: the condition can be true for a request that lacks the key. Returns false to stop. */
typedef bool (*iam_key_visitor)(void *ctx, struct str key, bool holds_if_absent);
/* Visits the key of each condition and each variable in its values. Returns false if `visit` stopped. */
bool iam_conditions_visit_keys(const struct iam_condition *c, unsigned n, iam_key_visitor visit, void *ctx);

#endif
