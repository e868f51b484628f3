/* principal_rules - ssl.principal.mapping.rules: from a certificate's name to a user's (KIP-371).
 *
 *   RULE:pattern/replacement/[LU], ..., DEFAULT
 * The first rule whose pattern (Java's syntax) takes the whole name makes the user's of it: $1 is the first
 * group, L and U make it small or large. DEFAULT is the name as it is. Pure; readable from any thread. */
#ifndef KLAMM_BROKER_CONFIG_PRINCIPAL_RULES_H
#define KLAMM_BROKER_CONFIG_PRINCIPAL_RULES_H

#include "common/err.h"
#include "common/mem.h"
#include "common/slice.h"

struct principal_rules;

/* ERR_INVALID names the rule. */
err_t principal_rules_new(struct str text, struct principal_rules **ret, struct why *reterr);
/* NULL is fine; returns NULL. */
struct principal_rules *principal_rules_free(struct principal_rules *r);
DEFINE_OWNED(principal_rules)

/* In new memory; NULL when no rule applies: nobody gets in by this certificate. `r` NULL is DEFAULT. */
char *principal_rules_apply(const struct principal_rules *r, const char *name);

#endif
