#include "api/iam/condition.h"

#include <strings.h>

#include "api/iam/value.h"
#include "common/base64.h"

/* How a value of the policy is compared with one of the request. */
enum compare { TEXT, TEXT_ANY_CASE, LIKE, ARN, NUMBER, DATE, TRUTH, NET, BYTES, ABSENT };
enum order { EQUAL, LESS, LESS_OR_EQUAL, GREATER, GREATER_OR_EQUAL };

struct operator {
    const char *name;
    enum compare compare;
    enum order order;
    bool negated;
};

static const struct operator operators[] = {
    { "StringEquals", TEXT, EQUAL, false },
    { "StringNotEquals", TEXT, EQUAL, true },
    { "StringEqualsIgnoreCase", TEXT_ANY_CASE, EQUAL, false },
    { "StringNotEqualsIgnoreCase", TEXT_ANY_CASE, EQUAL, true },
    { "StringLike", LIKE, EQUAL, false },
    { "StringNotLike", LIKE, EQUAL, true },
    { "NumericEquals", NUMBER, EQUAL, false },
    { "NumericNotEquals", NUMBER, EQUAL, true },
    { "NumericLessThan", NUMBER, LESS, false },
    { "NumericLessThanEquals", NUMBER, LESS_OR_EQUAL, false },
    { "NumericGreaterThan", NUMBER, GREATER, false },
    { "NumericGreaterThanEquals", NUMBER, GREATER_OR_EQUAL, false },
    { "DateEquals", DATE, EQUAL, false },
    { "DateNotEquals", DATE, EQUAL, true },
    { "DateLessThan", DATE, LESS, false },
    { "DateLessThanEquals", DATE, LESS_OR_EQUAL, false },
    { "DateGreaterThan", DATE, GREATER, false },
    { "DateGreaterThanEquals", DATE, GREATER_OR_EQUAL, false },
    { "Bool", TRUTH, EQUAL, false },
    { "BinaryEquals", BYTES, EQUAL, false },
    { "IpAddress", NET, EQUAL, false },
    { "NotIpAddress", NET, EQUAL, true },
    { "ArnEquals", ARN, EQUAL, false },
    { "ArnLike", ARN, EQUAL, false },
    { "ArnNotEquals", ARN, EQUAL, true },
    { "ArnNotLike", ARN, EQUAL, true },
    { "Null", ABSENT, EQUAL, false },
};

enum set { ONE_VALUE, ANY_VALUE, ALL_VALUES };

struct wanted {
    struct iam_pattern text; /* of texts, and of a truth that is a variable */
    struct iam_arn arn;
    struct str bytes;
    double number;
    int64_t date_ms;
    struct iam_net net;
    bool truth;
};

struct iam_condition {
    const struct operator *operator;
    enum set set;
    bool if_exists;
    struct str key;
    const struct wanted *wanted;
    unsigned n;
};

static bool drop_front(const char **name, const char *front)
{
    size_t n = strlen(front);

    if (strncasecmp(*name, front, n) != 0)
        return false;
    *name += n;
    return true;
}

/* Fills operator, set and if_exists; false when there is no such operator. */
static bool read_operator(const char *name, struct iam_condition *ret)
{
    static const char suffix[] = "IfExists";
    size_t n;

    ret->set = drop_front(&name, "ForAnyValue:") ? ANY_VALUE
               : drop_front(&name, "ForAllValues:") ? ALL_VALUES
                                                     : ONE_VALUE;
    n = strlen(name);
    ret->if_exists = n > sizeof(suffix) && strcasecmp(name + n - sizeof(suffix) + 1, suffix) == 0;
    if (ret->if_exists)
        n -= sizeof(suffix) - 1;
    for (size_t i = 0; i < ARRAY_LEN(operators); i++)
        if (strlen(operators[i].name) == n && strncasecmp(operators[i].name, name, n) == 0) {
            ret->operator = &operators[i];
            return operators[i].compare != ABSENT || !ret->if_exists;
        }
    return false;
}

bool iam_operator_is_known(const char *name)
{
    struct iam_condition ignored;

    return read_operator(name, &ignored);
}

static bool read_arn(struct str s, unsigned marks, struct arena *a, struct iam_arn *ret)
{
    struct str parts[IAM_ARN_PARTS];

    ret->none = iam_arn_split(s, marks & IAM_VARIABLES, parts) < IAM_ARN_PARTS;
    for (unsigned i = 0; i < IAM_ARN_PARTS && !ret->none; i++)
        ret->parts[i] = iam_pattern_new(a, parts[i], marks);
    return true;
}

static bool read_bytes(struct str s, struct arena *a, struct str *ret)
{
    OWNED_BUF b = { 0 };

    if (!base64_read(s, &b))
        return false;
    *ret = arena_str(a, str_make(b.p ? (const char *)b.p : "", b.n));
    return true;
}

static bool read_wanted(enum compare compare, struct str s, unsigned variables, struct arena *a,
                        struct wanted *ret)
{
    switch (compare) {
    case TEXT:
    case TEXT_ANY_CASE: ret->text = iam_pattern_new(a, s, variables); return true;
    case LIKE: ret->text = iam_pattern_new(a, s, variables | IAM_WILDCARDS); return true;
    case ARN: return read_arn(s, variables | IAM_WILDCARDS, a, &ret->arn);
    case NUMBER: return iam_number_read(s, &ret->number);
    case DATE: return iam_date_read(s, &ret->date_ms);
    case TRUTH:
        ret->text = iam_pattern_new(a, s, variables);
        return ret->text.variable || iam_truth_read(s, &ret->truth);
    case ABSENT: return iam_truth_read(s, &ret->truth);
    case NET: return iam_net_read(s, &ret->net);
    case BYTES: return read_bytes(s, a, &ret->bytes);
    }
    return false;
}

/* A text, or a number or a truth without quotation marks. */
static struct str text_of(const json_t *v, struct arena *a)
{
    if (json_is_string(v))
        return str_make(json_string_value(v), json_string_length(v));
    if (json_is_integer(v))
        return str_of(arena_printf(a, "%" JSON_INTEGER_FORMAT, json_integer_value(v)));
    if (json_is_real(v))
        return str_of(arena_printf(a, "%.15g", json_real_value(v)));
    return str_of(json_is_true(v) ? "true" : "false");
}

static bool read_values(const json_t *v, unsigned variables, struct arena *a,
                        struct iam_condition *ret)
{
    struct wanted *wanted;

    ret->n = json_is_array(v) ? (unsigned)json_array_size(v) : 1;
    ret->wanted = wanted = arena_array(a, ret->n + 1, sizeof(*wanted));
    for (unsigned i = 0; i < ret->n; i++)
        if (!read_wanted(ret->operator->compare,
                         text_of(json_is_array(v) ? json_array_get(v, i) : v, a), variables, a,
                         &wanted[i]))
            return false;
    return true;
}

bool iam_conditions_read(const json_t *block, bool variables, struct arena *a,
                         const struct iam_condition **ret, unsigned *ret_n)
{
    json_t *keys, *values, *all = (json_t *)(uintptr_t)block;
    const char *operator, *key;
    struct iam_condition *c;
    size_t n = 0;

    json_object_foreach (all, operator, keys)
        n += json_object_size(keys);
    *ret = c = arena_array(a, n + 1, sizeof(*c));
    *ret_n = (unsigned)n;
    json_object_foreach (all, operator, keys)
        json_object_foreach (keys, key, values) {
            c->key = arena_str(a, str_of(key));
            if (!read_operator(operator, c) ||
                !read_values(values, variables ? IAM_VARIABLES : 0, a, c))
                return false;
            c++;
        }
    return true;
}

static bool ordered(enum order o, int compared)
{
    switch (o) {
    case EQUAL: return compared == 0;
    case LESS: return compared < 0;
    case LESS_OR_EQUAL: return compared <= 0;
    case GREATER: return compared > 0;
    case GREATER_OR_EQUAL: return compared >= 0;
    }
    return false;
}

static bool truth_fits(const struct wanted *w, struct str value, const struct iam_request *r)
{
    bool truth;

    if (!iam_truth_read(value, &truth))
        return false;
    return w->text.variable ? iam_pattern_fits(&w->text, value, r, true) : truth == w->truth;
}

static bool fits(const struct operator *o, const struct wanted *w, struct str value,
                 const struct iam_request *r)
{
    struct str parts[IAM_ARN_PARTS];
    struct iam_net net;
    double number;
    int64_t ms;

    switch (o->compare) {
    case TEXT:
    case LIKE: return iam_pattern_fits(&w->text, value, r, false);
    case TEXT_ANY_CASE: return iam_pattern_fits(&w->text, value, r, true);
    case ARN: return iam_arn_fits(&w->arn, iam_arn_split(value, false, parts), parts, r);
    case NUMBER:
        return iam_number_read(value, &number) &&
               ordered(o->order, (number > w->number) - (number < w->number));
    case DATE:
        return iam_date_read(value, &ms) && ordered(o->order, (ms > w->date_ms) - (ms < w->date_ms));
    case TRUTH: return truth_fits(w, value, r);
    case NET: return iam_net_read(value, &net) && iam_net_has(&w->net, &net);
    case BYTES: return iam_text_is(w->bytes, value, false);
    case ABSENT: break;
    }
    return false;
}

static bool value_holds(const struct iam_condition *c, struct str value,
                        const struct iam_request *r)
{
    for (unsigned i = 0; i < c->n; i++)
        if (fits(c->operator, &c->wanted[i], value, r))
            return !c->operator->negated;
    return c->operator->negated;
}

static bool is_null(const struct iam_key *k)
{
    for (unsigned i = 0; k && i < k->n; i++)
        if (k->values[i].n)
            return false;
    return true;
}

static bool null_holds(const struct iam_condition *c, const struct iam_key *k)
{
    for (unsigned i = 0; i < c->n; i++)
        if (c->wanted[i].truth == is_null(k))
            return true;
    return false;
}

static bool set_holds(const struct iam_condition *c, const struct iam_key *k,
                      const struct iam_request *r)
{
    bool all = c->set == ALL_VALUES;

    if (is_null(k))
        return all || (c->if_exists && (!k || !k->n));
    for (unsigned i = 0; i < k->n; i++)
        if (value_holds(c, k->values[i], r) != all)
            return !all;
    return all;
}

static bool holds(const struct iam_condition *c, const struct iam_request *r)
{
    const struct iam_key *k = iam_key_find(r, c->key);

    if (c->operator->compare == ABSENT)
        return null_holds(c, k);
    if (c->set != ONE_VALUE)
        return set_holds(c, k, r);
    if (!k || !k->n)
        return c->operator->negated || c->if_exists;
    return k->n == 1 && value_holds(c, *k->values, r);
}

bool iam_conditions_hold(const struct iam_condition *c, unsigned n, const struct iam_request *r)
{
    for (unsigned i = 0; i < n; i++)
        if (!holds(&c[i], r))
            return false;
    return true;
}

static bool visit_variables(const struct iam_pattern *p, bool negated, iam_key_visitor visit, void *ctx)
{
    struct iam_variable v;

    for (unsigned at = 0; iam_pattern_next_variable(p, &at, &v);)
        if (!visit(ctx, v.key, negated || v.has_default))
            return false;
    return true;
}

bool iam_conditions_visit_keys(const struct iam_condition *c, unsigned n, iam_key_visitor visit, void *ctx)
{
    static const struct iam_request empty;
    bool more = true;

    for (unsigned i = 0; more && i < n; i++) {
        bool negated = c[i].operator->negated;

        more = visit(ctx, c[i].key, holds(&c[i], &empty));
        for (unsigned j = 0; more && j < c[i].n; j++) {
            more = visit_variables(&c[i].wanted[j].text, negated, visit, ctx);
            for (unsigned k = 0; more && k < IAM_ARN_PARTS; k++)
                more = visit_variables(&c[i].wanted[j].arn.parts[k], negated, visit, ctx);
        }
    }
    return more;
}
