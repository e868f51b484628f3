#include <ctype.h>
#include <strings.h>

#include "api/iam/document.h"

/* The order of the checks is IAM's: each looks at the whole document before the next one begins. */
static const char syntax[] = "Syntax errors in policy.";
static const char legacy[] = "The policy failed legacy parsing";

static bool is_listed(const char *name, const char *const *names)
{
    while (*names && strcmp(*names, name) != 0)
        names++;
    return *names;
}

static bool has_only(const json_t *o, const char *const *names)
{
    json_t *value, *all = (json_t *)(uintptr_t)o;
    const char *name;

    json_object_foreach (all, name, value)
        if (!is_listed(name, names))
            return false;
    return json_is_object(o);
}

static bool is_texts(const json_t *v)
{
    for (size_t i = 0; i < iam_texts_n(v); i++)
        if (!iam_text_at(v, i))
            return false;
    return true;
}

static bool is_plain(const json_t *v)
{
    return json_is_string(v) || json_is_number(v) || json_is_boolean(v);
}

static bool is_plain_list(const json_t *v)
{
    for (size_t i = 0; json_is_array(v) && i < json_array_size(v); i++)
        if (!is_plain(json_array_get(v, i)))
            return false;
    return json_is_array(v) || is_plain(v);
}

/* An operator that nobody knows is no fault while nothing stands in it. */
static bool is_condition(const json_t *c)
{
    json_t *keys, *value, *all = (json_t *)(uintptr_t)c;
    const char *operator, *key;

    json_object_foreach (all, operator, keys) {
        if (!json_is_object(keys) || (json_object_size(keys) && !iam_operator_is_known(operator)))
            return false;
        json_object_foreach (keys, key, value)
            if (!is_plain_list(value))
                return false;
    }
    return !c || json_is_object(c);
}

/* "*", or {"AWS": texts, "Service": texts, ...}. */
static bool is_principal(const json_t *v)
{
    static const char *const kinds[] = { "AWS", "Federated", "Service", "CanonicalUser", NULL };
    json_t *who, *all = (json_t *)(uintptr_t)v;
    const char *kind;

    if (!v || json_is_string(v))
        return !v || strcmp(json_string_value(v), "*") == 0;
    json_object_foreach (all, kind, who)
        if (!is_texts(who) || !iam_texts_n(who))
            return false;
    return has_only(v, kinds) && json_object_size(v);
}

static bool has_both(const json_t *s, const char *name, const char *not_name)
{
    return json_object_get(s, name) && json_object_get(s, not_name);
}

static bool is_statement(const json_t *s)
{
    static const char *const members[] = { "Sid",          "Effect",    "Action",
                                           "NotAction",    "Resource",  "NotResource",
                                           "Principal",    "Condition", "NotPrincipal",
                                           NULL };
    const char *effect = json_string_value(json_object_get(s, "Effect"));
    const json_t *sid = json_object_get(s, "Sid");

    return has_only(s, members) && effect &&
           (strcasecmp(effect, "Allow") == 0 || strcasecmp(effect, "Deny") == 0) &&
           (!sid || json_is_string(sid)) && !has_both(s, "Action", "NotAction") &&
           !has_both(s, "Resource", "NotResource") && !has_both(s, "Principal", "NotPrincipal") &&
           is_texts(json_object_get(s, "Action")) && is_texts(json_object_get(s, "NotAction")) &&
           is_texts(json_object_get(s, "Resource")) &&
           is_texts(json_object_get(s, "NotResource")) &&
           is_principal(json_object_get(s, "Principal")) &&
           is_principal(json_object_get(s, "NotPrincipal")) &&
           is_condition(json_object_get(s, "Condition"));
}

static size_t statements_n(const json_t *document)
{
    const json_t *s = json_object_get(document, "Statement");

    return json_is_array(s) ? json_array_size(s) : json_is_object(s);
}

static const json_t *statement_at(const json_t *document, size_t i)
{
    const json_t *s = json_object_get(document, "Statement");

    return json_is_array(s) ? json_array_get(s, i) : s;
}

static err_t check_syntax(const json_t *d, struct why *reterr)
{
    static const char *const members[] = { "Version", "Id", "Statement", NULL };
    static const char *const versions[] = { "2012-10-17", "2008-10-17", NULL };
    const json_t *version = json_object_get(d, "Version"), *id = json_object_get(d, "Id");
    bool good = has_only(d, members) && statements_n(d) && (!id || json_is_string(id)) &&
                (!version ||
                 (json_is_string(version) && is_listed(json_string_value(version), versions)));

    for (size_t i = 0; good && i < statements_n(d); i++)
        good = is_statement(statement_at(d, i));
    return good ? ERR_OK : why(reterr, ERR_MALFORMED, "%s", syntax);
}

static const json_t *either(const json_t *s, const char *name, const char *not_name)
{
    const json_t *v = json_object_get(s, name);

    return v ? v : json_object_get(s, not_name);
}

static err_t check_principal(const json_t *s, enum iam_policy_kind kind, struct why *reterr)
{
    bool named = either(s, "Principal", "NotPrincipal");

    if (kind == IAM_IDENTITY_POLICY && named)
        return why(reterr, ERR_MALFORMED, "Policy document should not specify a principal.");
    if (kind != IAM_IDENTITY_POLICY && !named)
        return why(reterr, ERR_MALFORMED, "Missing required field Principal");
    if (kind == IAM_TRUST_POLICY && either(s, "Resource", "NotResource"))
        return why(reterr, ERR_MALFORMED, "Has prohibited field Resource");
    return ERR_OK;
}

/* What IAM takes for a partition's name: "aws", "aws-cn", ...; or "*". */
static bool is_partition(struct str s)
{
    return str_is(s, "*") || str_is(s, "aws") || (s.n > 4 && memcmp(s.p, "aws-", 4) == 0);
}

/* "arn:aws:s3::bucket" lacks a part in the middle; "arn:aws:s3" is short for "arn:aws:s3:*:*:*".
 * What is no ARN at all has words of its own, later. */
static bool is_parsed(const char *resource)
{
    struct str parts[IAM_ARN_PARTS];
    unsigned n = iam_arn_split(str_of(resource), false, parts);

    if (n < 3 || !is_partition(parts[1]))
        return true;
    return parts[2].n && (n == IAM_ARN_PARTS || !strstr(resource, "::"));
}

static err_t check_legacy(const json_t *s, struct why *reterr)
{
    const char *effect = json_string_value(json_object_get(s, "Effect"));
    const json_t *resource = either(s, "Resource", "NotResource");
    const struct iam_condition *c;
    OWNED_ARENA a = { 0 };
    unsigned n;
    bool good = (strcmp(effect, "Allow") == 0 || strcmp(effect, "Deny") == 0) &&
                iam_conditions_read(json_object_get(s, "Condition"), true, &a, &c, &n);

    for (size_t i = 0; good && i < iam_texts_n(resource); i++)
        good = is_parsed(iam_text_at(resource, i));
    return good ? ERR_OK : why(reterr, ERR_MALFORMED, "%s", legacy);
}

static err_t check_sids(const json_t *d, struct why *reterr)
{
    json_auto_t *seen = json_object();
    err_t e = ERR_OK;

    for (size_t i = 0; !e && i < statements_n(d); i++) {
        const char *sid = json_string_value(json_object_get(statement_at(d, i), "Sid"));

        if (!sid || !*sid)
            continue;
        if (json_object_get(seen, sid))
            e = why(reterr, ERR_MALFORMED, "Statement IDs (SID) in a single policy must be unique.");
        for (const char *p = sid; !e && *p; p++)
            if (!isascii(*p) || !isalnum(*p))
                e = why(reterr, ERR_MALFORMED,
                        "Statement IDs (SID) must be alpha-numeric. Check that your input satisfies "
                        "the regular expression [0-9A-Za-z]*");
        (void)json_object_set_new(seen, sid, json_true());
    }
    return e;
}

static err_t check_presence(const json_t *d, enum iam_policy_kind kind, struct why *reterr)
{
    for (size_t i = 0; i < statements_n(d); i++)
        if (!iam_texts_n(either(statement_at(d, i), "Action", "NotAction")))
            return why(reterr, ERR_MALFORMED, "Policy statement must contain actions.");
    for (size_t i = 0; kind != IAM_TRUST_POLICY && i < statements_n(d); i++)
        if (!iam_texts_n(either(statement_at(d, i), "Resource", "NotResource")))
            return why(reterr, ERR_MALFORMED, "Policy statement must contain resources.");
    return ERR_OK;
}

static struct str part_or_all(const struct str *parts, unsigned n, unsigned i)
{
    return i < n && (parts[i].n || n > i + 1) ? parts[i] : str_of("*");
}

static err_t check_resource(const char *text, struct why *reterr)
{
    struct str parts[IAM_ARN_PARTS];
    unsigned n = iam_arn_split(str_of(text), false, parts);

    if (strcmp(text, "*") == 0)
        return ERR_OK;
    if (n < 2)
        return why(reterr, ERR_MALFORMED, "Resource %s must be in ARN format or \"*\".", text);
    if (!is_partition(parts[1]))
        return why(reterr, ERR_MALFORMED,
                   "Partition \"%.*s\" is not valid for resource \"arn:%.*s:%.*s:%.*s:%.*s:%.*s\".",
                   STR_ARG(parts[1]), STR_ARG(parts[1]), STR_ARG(part_or_all(parts, n, 2)),
                   STR_ARG(part_or_all(parts, n, 3)), STR_ARG(part_or_all(parts, n, 4)),
                   STR_ARG(part_or_all(parts, n, 5)));
    if (n < 3 || memchr(parts[2].p, '*', parts[2].n) ||
        memchr(parts[2].p, '?', parts[2].n))
        return why(reterr, ERR_MALFORMED,
                   "Resource vendor must be fully qualified and cannot contain regexes.");
    return ERR_OK;
}

static err_t check_action(const char *text, struct why *reterr)
{
    const char *colon = strchr(text, ':');
    size_t n = colon ? (size_t)(colon - text) : strlen(text);

    if (!colon && strcmp(text, "*") != 0)
        return why(reterr, ERR_MALFORMED,
                   "Actions/Conditions must be prefaced by a vendor, e.g., iam, sdb, ec2, etc.");
    if (colon && strchr(colon + 1, ':'))
        return why(reterr, ERR_MALFORMED, "Actions/Condition can contain only one colon.");
    for (size_t i = 0; i < n && !(n == 1 && *text == '*'); i++)
        if (!isascii(text[i]) || (!isalnum(text[i]) && text[i] != '-' && text[i] != '.'))
            return why(reterr, ERR_MALFORMED, "Vendor %.*s is not valid", (int)n, text);
    return ERR_OK;
}

static err_t check_each(const json_t *d, const char *name, const char *not_name,
                        err_t (*check)(const char *text, struct why *reterr), struct why *reterr)
{
    err_t e = ERR_OK;

    for (size_t i = 0; i < statements_n(d); i++) {
        const json_t *v = either(statement_at(d, i), name, not_name);

        for (size_t j = 0; !e && j < iam_texts_n(v); j++)
            e = check(iam_text_at(v, j), reterr);
    }
    return e;
}

err_t iam_document_check(const json_t *d, enum iam_policy_kind kind, struct why *reterr)
{
    err_t e = check_syntax(d, reterr);

    for (size_t i = 0; !e && i < statements_n(d); i++)
        e = check_principal(statement_at(d, i), kind, reterr);
    for (size_t i = 0; !e && i < statements_n(d); i++)
        e = check_legacy(statement_at(d, i), reterr);
    if (!e && kind == IAM_IDENTITY_POLICY)
        e = check_sids(d, reterr);
    if (!e)
        e = check_presence(d, kind, reterr);
    if (!e)
        e = check_each(d, "Resource", "NotResource", check_resource, reterr);
    return e ? e : check_each(d, "Action", "NotAction", check_action, reterr);
}
