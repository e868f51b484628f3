#include "api/iam/document.h"

#include "common/utf8.h"

/* Short forms: IAM fills the parts that an ARN lacks at its end with "*", in a resource policy only
 * when it has a wildcard already. Variables stand in the last part alone. */
static struct iam_arn arn_new(struct iam_policy *p, const char *text)
{
    struct str parts[IAM_ARN_PARTS];
    unsigned n = iam_arn_split(str_of(text), p->current, parts);
    struct iam_arn ret = { .all = strcmp(text, "*") == 0 };

    ret.none = n < IAM_ARN_PARTS && p->kind == IAM_RESOURCE_POLICY && !strchr(text, '*');
    for (unsigned i = 0; i < IAM_ARN_PARTS; i++)
        ret.parts[i] = iam_pattern_new(
            &p->arena, i < n ? parts[i] : str_of("*"),
            IAM_WILDCARDS | (i == IAM_ARN_PARTS - 1 && p->current ? IAM_VARIABLES : 0));
    for (unsigned i = 0; p->current && i < n && i < IAM_ARN_PARTS - 1; i++)
        ret.misplaced_variable |= memmem(parts[i].p, parts[i].n, "${", 2) != NULL;
    return ret;
}

static void add_resources(struct iam_policy *p, const json_t *v, struct iam_statement *s)
{
    struct iam_arn *arns = arena_array(&p->arena, iam_texts_n(v) + 1, sizeof(*arns));

    s->resources = arns;
    s->resources_n = (unsigned)iam_texts_n(v);
    for (unsigned i = 0; i < s->resources_n; i++)
        arns[i] = arn_new(p, iam_text_at(v, i));
}

static void add_actions(struct iam_policy *p, const json_t *v, struct iam_statement *s)
{
    struct iam_pattern *patterns = arena_array(&p->arena, iam_texts_n(v) + 1, sizeof(*patterns));
    struct str *texts = arena_array(&p->arena, iam_texts_n(v) + 1, sizeof(*texts));

    s->actions = patterns;
    s->action_texts = texts;
    s->actions_n = (unsigned)iam_texts_n(v);
    for (unsigned i = 0; i < s->actions_n; i++) {
        texts[i] = arena_str(&p->arena, str_of(iam_text_at(v, i)));
        patterns[i] = iam_pattern_new(&p->arena, texts[i], IAM_WILDCARDS);
    }
}

static bool is_account(struct str s)
{
    for (size_t i = 0; i < s.n; i++)
        if (s.p[i] < '0' || s.p[i] > '9')
            return false;
    return s.n == 12;
}

/* An account is its number, or the ARN of its root. */
static struct iam_principal principal_new(struct iam_policy *p, bool aws, const char *text)
{
    struct iam_principal ret = { PRINCIPAL_OTHER, arena_str(&p->arena, str_of(text)) };
    struct str parts[IAM_ARN_PARTS];

    if (!aws)
        return ret;
    ret.kind = PRINCIPAL_ARN;
    if (strcmp(text, "*") == 0) {
        ret.kind = PRINCIPAL_ALL;
    } else if (is_account(ret.text)) {
        ret.kind = PRINCIPAL_ACCOUNT;
    } else if (iam_arn_split(ret.text, false, parts) == IAM_ARN_PARTS && str_is(parts[5], "root")) {
        ret.kind = PRINCIPAL_ACCOUNT;
        ret.text = parts[4];
    }
    return ret;
}

static void add_principals(struct iam_policy *p, const json_t *v, struct iam_statement *s)
{
    json_t *who, *all = (json_t *)(uintptr_t)v;
    struct iam_principal *list;
    const char *kind;
    size_t n = json_is_string(v);

    json_object_foreach (all, kind, who)
        n += iam_texts_n(who);
    s->principals = list = arena_array(&p->arena, n + 1, sizeof(*list));
    if (json_is_string(v))
        list[s->principals_n++] = principal_new(p, true, json_string_value(v));
    json_object_foreach (all, kind, who)
        for (size_t i = 0; i < iam_texts_n(who); i++)
            list[s->principals_n++] =
                principal_new(p, strcmp(kind, "AWS") == 0, iam_text_at(who, i));
}

/* The member, or its Not..., which `ret_not` tells. */
static const json_t *member(const json_t *s, const char *name, const char *not_name, bool *ret_not)
{
    const json_t *v = json_object_get(s, name);

    *ret_not = !v && json_object_get(s, not_name);
    return *ret_not ? json_object_get(s, not_name) : v;
}

static bool add_statement(struct iam_policy *p, const json_t *from, struct iam_statement *s)
{
    const char *sid = json_string_value(json_object_get(from, "Sid"));

    s->sid = arena_str(&p->arena, str_of(sid));
    s->deny = strcmp(json_string_value(json_object_get(from, "Effect")), "Deny") == 0;
    add_actions(p, member(from, "Action", "NotAction", &s->not_actions), s);
    add_resources(p, member(from, "Resource", "NotResource", &s->not_resources), s);
    add_principals(p, member(from, "Principal", "NotPrincipal", &s->not_principals), s);
    return iam_conditions_read(json_object_get(from, "Condition"), p->current, &p->arena,
                               &s->conditions, &s->conditions_n);
}

err_t iam_policy_read(const json_t *document, enum iam_policy_kind kind, struct iam_policy **ret,
                      struct why *reterr)
{
    const char *version = json_string_value(json_object_get(document, "Version"));
    const json_t *all = json_object_get(document, "Statement");
    OWNED(iam_policy) p = NULL;
    struct iam_statement *s;
    err_t e = iam_document_check(document, kind, reterr);

    if (e)
        return e;
    p = mem_new(struct iam_policy);
    p->kind = kind;
    p->current = version && strcmp(version, "2012-10-17") == 0;
    p->n = json_is_array(all) ? (unsigned)json_array_size(all) : 1;
    p->statements = s = arena_array(&p->arena, p->n, sizeof(*s));
    for (unsigned i = 0; i < p->n; i++)
        if (!add_statement(p, json_is_array(all) ? json_array_get(all, i) : all, &s[i]))
            return why(reterr, ERR_MALFORMED, "The policy failed legacy parsing");
    *ret = p;
    p = NULL;
    return ERR_OK;
}

err_t iam_policy_parse(struct str text, enum iam_policy_kind kind, struct iam_policy **ret,
                       struct why *reterr)
{
    json_auto_t *document = NULL;
    err_t e;

    if (text.n > IAM_POLICY_BYTES_MAX)
        return why(reterr, ERR_TOO_LARGE, "Cannot exceed quota for PolicySize: %d",
                   IAM_POLICY_BYTES_MAX);
    text = utf8_trim(text);
    document = json_loadb(text.p ? text.p : "", text.n, JSON_REJECT_DUPLICATES, NULL);
    e = document ? iam_policy_read(document, kind, ret, reterr)
                 : why(reterr, ERR_MALFORMED, "Syntax errors in policy.");
    return e;
}

struct iam_policy *iam_policy_free(struct iam_policy *p)
{
    if (!p)
        return NULL;
    arena_done(&p->arena);
    mem_free(p);
    return NULL;
}

bool iam_policy_is_current(const struct iam_policy *p)
{
    return p->current;
}
