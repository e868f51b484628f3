#include "api/iam/public.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "api/iam/document.h"

enum { IPV4_PREFIX_MIN = 8, IPV6_PREFIX_MIN = 32, ARN_ACCOUNT_PART = 4, DECIMAL = 10 };

typedef bool (*value_test_fn)(const char *value);

static bool is_listed(const char *name, const char *const *names)
{
    while (*names && strcasecmp(*names, name) != 0)
        names++;
    return *names != NULL;
}

static bool is_fixed(const char *value)
{
    return *value && !strpbrk(value, "*?") && !strstr(value, "${");
}

/* Wildcards after a fixed account ID stay within that account. */
static bool is_fixed_arn(const char *value)
{
    struct str parts[IAM_ARN_PARTS];

    if (is_fixed(value))
        return true;
    return !strstr(value, "${") && iam_arn_split(str_of(value), false, parts) == IAM_ARN_PARTS &&
           parts[ARN_ACCOUNT_PART].n &&
           strspn(parts[ARN_ACCOUNT_PART].p, "0123456789") == parts[ARN_ACCOUNT_PART].n;
}

/* "AROA...:*" stands for the sessions of one role. */
static bool is_fixed_user_id(const char *value)
{
    size_t n = strcspn(value, "*?$:");

    return is_fixed(value) || (strncmp(value, "AROA", 4) == 0 && strcmp(value + n, ":*") == 0);
}

static bool is_narrow_range(const char *value)
{
    const char *slash = strchr(value, '/');
    long shortest = strchr(value, ':') ? IPV6_PREFIX_MIN : IPV4_PREFIX_MIN;

    return is_fixed(value) && (!slash || strtol(slash + 1, NULL, DECIMAL) >= shortest);
}

/* Returns the test for the values of a condition, or NULL if the condition cannot limit the callers.
 * Negated operators, ...IfExists and ForAllValues all hold for a request that lacks the key. */
static value_test_fn find_value_test(const char *name, const char *key)
{
    static const char any[] = "ForAnyValue:";
    static const char *const matches[] = {
        "StringEquals", "StringEqualsIgnoreCase", "StringLike", "ArnEquals", "ArnLike", NULL
    };
    static const char *const ids[] = { "aws:PrincipalAccount", "aws:PrincipalOrgID", "aws:SourceAccount",
                                       "aws:SourceOrgID",      "aws:SourceOwner",    "aws:SourceVpc",
                                       "aws:SourceVpce",       NULL };
    static const char *const arns[] = { "aws:PrincipalArn", "aws:SourceArn", NULL };

    if (strncasecmp(name, any, strlen(any)) == 0)
        name += strlen(any);
    if (strcasecmp(name, "IpAddress") == 0)
        return strcasecmp(key, "aws:SourceIp") == 0 ? is_narrow_range : NULL;
    if (!is_listed(name, matches))
        return NULL;
    if (is_listed(key, arns))
        return is_fixed_arn;
    if (strcasecmp(key, "aws:userid") == 0)
        return is_fixed_user_id;
    return is_listed(key, ids) ? is_fixed : NULL;
}

static bool all_pass(const json_t *values, value_test_fn test)
{
    for (size_t i = 0; i < iam_texts_n(values); i++) {
        const json_t *value = json_is_array(values) ? json_array_get(values, i) : values;

        if (!json_is_integer(value) && !(json_is_string(value) && test(json_string_value(value))))
            return false;
    }
    return true;
}

static bool has_limiting_condition(const json_t *statement)
{
    const char *name, *key;
    json_t *keys, *values;

    json_object_foreach (json_object_get(statement, "Condition"), name, keys) {
        json_object_foreach (keys, key, values) {
            value_test_fn test = find_value_test(name, key);

            if (test && all_pass(values, test))
                return true;
        }
    }
    return false;
}

static bool has_fixed_principals(const json_t *statement)
{
    json_t *principal = json_object_get(statement, "Principal"), *names;
    const char *kind;

    json_object_foreach (principal, kind, names)
        if (!all_pass(names, is_fixed))
            return false;
    return json_is_object(principal);
}

bool iam_policy_is_public(const json_t *document, size_t *ret_statement)
{
    const json_t *all = json_object_get(document, "Statement");

    for (size_t i = 0; i < iam_texts_n(all); i++) {
        const json_t *statement = json_is_array(all) ? json_array_get(all, i) : all;
        const char *effect = json_string_value(json_object_get(statement, "Effect"));

        if (strcmp(effect, "Deny") != 0 && !has_fixed_principals(statement) &&
            !has_limiting_condition(statement)) {
            *ret_statement = i;
            return true;
        }
    }
    return false;
}
