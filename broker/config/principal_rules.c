#include "broker/config/principal_rules.h"

#include <ctype.h>

#include "common/buf.h"
#include "common/regex/regex.h"

enum { RULES_MAX = 100 };

struct rule {
    struct regex *pattern; /* NULL: DEFAULT */
    char *replacement;
    char letters;            /* 'L', 'U' or 0 */
};

struct principal_rules {
    struct rule v[RULES_MAX];
    unsigned n;
};

struct principal_rules *principal_rules_free(struct principal_rules *r)
{
    if (!r)
        return NULL;
    for (unsigned i = 0; i < r->n; i++) {
        regex_free(r->v[i].pattern);
        mem_free(r->v[i].replacement);
    }
    mem_free(r);
    return NULL;
}

/* ---- reading ---- */

static bool take(struct str *s, const char *what)
{
    size_t n = strlen(what);

    if (s->n < n || memcmp(s->p, what, n) != 0)
        return false;
    *s = str_make(s->p + n, s->n - n);
    return true;
}

static void skip_blanks(struct str *s)
{
    while (s->n && isspace((unsigned char)*s->p))
        (void)take(s, (char[]){ *s->p, '\0' });
}

/* Up to the next / that no \ stands before; false when there is none. */
static bool take_part(struct str *s, struct str *ret)
{
    for (size_t i = 0; i < s->n; i++) {
        if (s->p[i] == '\\') {
            i++;
        } else if (s->p[i] == '/') {
            *ret = str_make(s->p, i);
            *s = str_make(s->p + i + 1, s->n - i - 1);
            return true;
        }
    }
    return false;
}

/* Java stumbles over these when the first client comes. */
static const char *replacement_fault(const struct rule *r)
{
    for (const char *p = r->replacement; *p; p++) {
        if (*p == '\\' && p[1])
            p++;
        else if (*p == '$' && !isdigit((unsigned char)p[1]))
            return "Illegal group reference";
        else if (*p == '$' && p[1] != '0' && !regex_count_groups(r->pattern))
            return "the replacement refers to a capturing group, but the pattern has none";
    }
    return NULL;
}

static err_t read_rule(struct str *s, struct rule *ret, struct why *reterr)
{
    struct str from = *s, pattern, replacement;
    const char *fault;
    struct why reason;

    if (!take_part(s, &pattern) || !take_part(s, &replacement))
        return why(reterr, ERR_INVALID,
                   "Invalid rule: `RULE:%.*s`: expected the form RULE:pattern/replacement/[LU]",
                   STR_ARG(from));
    if (regex_new_java(pattern, &ret->pattern, &reason))
        return why(reterr, ERR_INVALID, "Invalid rule: `RULE:%.*s`: %s", STR_ARG(from), reason.text);
    ret->replacement = mem_strndup(replacement.p, replacement.n);
    fault = replacement_fault(ret);
    if (fault)
        return why(reterr, ERR_INVALID, "Invalid rule: `RULE:%.*s`: %s", STR_ARG(from), fault);
    if (s->n && (*s->p == 'L' || *s->p == 'U')) {
        ret->letters = *s->p;
        *s = str_make(s->p + 1, s->n - 1);
    }
    return ERR_OK;
}

/* An empty item counts for nothing, as in Kafka. */
static err_t read_item(struct principal_rules *r, struct str *s, struct why *reterr)
{
    err_t e = ERR_OK;

    if (r->n == RULES_MAX)
        return why(reterr, ERR_INVALID, "too many rules; the limit is %d", RULES_MAX);
    if (take(s, "RULE:"))
        e = read_rule(s, &r->v[r->n++], reterr);
    else if (take(s, "DEFAULT"))
        r->n++;
    skip_blanks(s);
    if (!e && s->n && !take(s, ","))
        e = why(reterr, ERR_INVALID, "Invalid rule: unmatched substring: `%.*s`", STR_ARG(*s));
    return e;
}

err_t principal_rules_new(struct str text, struct principal_rules **ret, struct why *reterr)
{
    OWNED(principal_rules) r = mem_new(struct principal_rules);
    err_t e = ERR_OK;

    skip_blanks(&text);
    while (text.n && !e) {
        e = read_item(r, &text, reterr);
        skip_blanks(&text);
    }
    if (e)
        return e;
    *ret = r;
    r = NULL;
    return ERR_OK;
}

/* ---- applying ---- */

/* The group of "$12", as long as there are so many; what names none stands for itself. */
static void put_group(struct buf *b, const char **at, const struct regex *p,
                      const struct regex_groups *m, const char *name)
{
    const char *digit = *at + 1;
    unsigned n = 0;

    while (isdigit((unsigned char)*digit) && 10 * n + (unsigned)(*digit - '0') <= regex_count_groups(p))
        n = 10 * n + (unsigned)(*digit++ - '0');
    if (digit == *at + 1) {
        buf_put_u8(b, '$');
        (*at)++;
        return;
    }
    if (m->from[n] != SIZE_MAX)
        buf_put(b, name + m->from[n], m->to[n] - m->from[n]);
    *at = digit;
}

static void put_replacement(struct buf *b, const struct rule *r, const struct regex_groups *m,
                            const char *name)
{
    for (const char *at = r->replacement; *at;) {
        if (*at == '$') {
            put_group(b, &at, r->pattern, m, name);
            continue;
        }
        at += *at == '\\' && at[1];
        buf_put_u8(b, (uint8_t)*at++);
    }
}

/* String.replaceAll: every match from the left, an empty one too; what lies between stays. */
static void replace_all(struct buf *b, const struct rule *r, struct str name)
{
    struct regex_groups m;
    size_t at = 0, kept = 0;

    while (at <= name.n) {
        if (!regex_capture(r->pattern, name, at, false, &m)) {
            at++;
            continue;
        }
        buf_put(b, name.p + kept, m.from[0] - kept);
        put_replacement(b, r, &m, name.p);
        kept = m.to[0];
        at = m.to[0] > m.from[0] ? m.to[0] : at + 1;
    }
    buf_put(b, name.p + kept, name.n - kept);
}

static char *apply(const struct rule *r, const char *name)
{
    struct str text = str_of(name);
    struct regex_groups m;
    OWNED_BUF b = { 0 };

    if (!r->pattern)
        return mem_strdup(name);
    if (!regex_capture(r->pattern, text, 0, true, &m))
        return NULL;
    replace_all(&b, r, text);
    for (size_t i = 0; r->letters && i < b.n; i++)
        b.p[i] = (uint8_t)(r->letters == 'L' ? tolower(b.p[i]) : toupper(b.p[i]));
    return mem_strndup((const char *)b.p, b.n);
}

char *principal_rules_apply(const struct principal_rules *r, const char *name)
{
    char *ret = r ? NULL : mem_strdup(name);

    for (unsigned i = 0; r && i < r->n && !ret; i++)
        ret = apply(&r->v[i], name);
    return ret;
}
