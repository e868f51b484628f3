#include "api/iam/pattern.h"

#include <strings.h>

#include "common/utf8.h"

enum { VARIABLE_MAX = 2048 };

enum piece_kind { PIECE_TEXT, PIECE_ANY, PIECE_ONE, PIECE_VARIABLE };

struct iam_piece {
    enum piece_kind kind;
    struct str text;     /* of PIECE_VARIABLE: the key's name */
    struct str fallback; /* null: none */
};

bool iam_text_is(struct str a, struct str b, bool fold)
{
    if (a.n != b.n)
        return false;
    if (!a.n)
        return true;
    return fold ? strncasecmp(a.p, b.p, a.n) == 0 : memcmp(a.p, b.p, a.n) == 0;
}

const struct iam_key *iam_key_find(const struct iam_request *r, struct str name)
{
    for (unsigned i = 0; i < r->keys_n; i++)
        if (iam_text_is(r->keys[i].name, name, true))
            return &r->keys[i];
    return NULL;
}

/* "name" or "name, 'text'". */
static struct iam_piece variable(struct str inner)
{
    struct iam_piece ret = { .kind = PIECE_VARIABLE, .text = inner };
    const char *comma = memmem(inner.p, inner.n, ", '", 3);

    if (!comma || inner.p[inner.n - 1] != '\'' || comma + 3 > inner.p + inner.n - 1)
        return ret;
    ret.text.n = (size_t)(comma - inner.p);
    ret.fallback = str_make(comma + 3, inner.n - ret.text.n - 4);
    return ret;
}

/* The length of "${...}" at the text's begin; 0: there is none. The bound keeps a text of many
 * braces from being searched anew for each. */
static size_t variable_n(struct str s)
{
    size_t n = s.n < VARIABLE_MAX ? s.n : VARIABLE_MAX;
    const char *end = n > 2 && s.p[0] == '$' && s.p[1] == '{' ? memchr(s.p, '}', n) : NULL;

    return end ? (size_t)(end - s.p) + 1 : 0;
}

static bool is_wildcard(char c, unsigned marks)
{
    return marks & IAM_WILDCARDS && (c == '*' || c == '?');
}

/* Takes the first piece off `left`, which is not empty. */
static struct iam_piece cut(struct str *left, unsigned marks)
{
    struct iam_piece ret = { .kind = PIECE_TEXT, .text = *left };
    size_t n = marks & IAM_VARIABLES ? variable_n(*left) : 0;

    if (is_wildcard(*left->p, marks)) {
        ret.kind = *left->p == '*' ? PIECE_ANY : PIECE_ONE;
        n = 1;
    } else if (n == 4 && strchr("*?$", left->p[2])) {
        ret.text = str_make(left->p + 2, 1);
    } else if (n) {
        ret = variable(str_make(left->p + 2, n - 3));
    } else {
        for (n = 1; n < left->n && !is_wildcard(left->p[n], marks); n++)
            if (marks & IAM_VARIABLES && variable_n(str_make(left->p + n, left->n - n)))
                break;
        ret.text.n = n;
    }
    *left = str_make(left->p + n, left->n - n);
    return ret;
}

struct iam_pattern iam_pattern_new(struct arena *a, struct str text, unsigned marks)
{
    struct str kept = arena_str(a, text), left = kept;
    struct iam_pattern ret = { 0 };
    struct iam_piece *pieces;

    for (; left.n; ret.n++)
        (void)cut(&left, marks);
    pieces = arena_array(a, ret.n + 1, sizeof(*pieces));
    left = kept;
    for (unsigned i = 0; i < ret.n; i++) {
        pieces[i] = cut(&left, marks);
        ret.variable |= pieces[i].kind == PIECE_VARIABLE;
    }
    ret.pieces = pieces;
    return ret;
}

bool iam_pattern_next_variable(const struct iam_pattern *p, unsigned *at, struct iam_variable *ret)
{
    while (*at < p->n) {
        const struct iam_piece *piece = &p->pieces[(*at)++];

        if (piece->kind == PIECE_VARIABLE) {
            *ret = (struct iam_variable){ piece->text, piece->fallback.p != NULL };
            return true;
        }
    }
    return false;
}

/* What stands for a variable; null: nothing does. */
static struct str value_of(const struct iam_piece *p, const struct iam_request *r)
{
    const struct iam_key *k = iam_key_find(r, p->text);

    return k && k->n == 1 && k->values->n ? *k->values : p->fallback;
}

bool iam_pattern_has_values(const struct iam_pattern *p, const struct iam_request *r)
{
    for (unsigned i = 0; p->variable && i < p->n; i++)
        if (p->pieces[i].kind == PIECE_VARIABLE && !value_of(&p->pieces[i], r).p)
            return false;
    return true;
}

/* Whether the piece, no PIECE_ANY, stands at `*at`, which moves behind it. */
static bool take(const struct iam_piece *p, struct str text, size_t *at,
                 const struct iam_request *r, bool fold)
{
    struct str wanted = p->kind == PIECE_VARIABLE ? value_of(p, r) : p->text;

    if (p->kind == PIECE_ONE) {
        if (*at == text.n)
            return false;
        (void)utf8_next(text, at);
        return true;
    }
    if (text.n - *at < wanted.n ||
        !iam_text_is(str_make(text.p + *at, wanted.n), wanted, fold))
        return false;
    *at += wanted.n;
    return true;
}

/* All between two "*" has one length at a place: the last "*" alone need try again. */
bool iam_pattern_fits(const struct iam_pattern *p, struct str text, const struct iam_request *r,
                      bool fold)
{
    unsigned i = 0, again = 0; /* 0: there was no "*" */
    size_t at = 0, again_at = 0;

    if (!iam_pattern_has_values(p, r))
        return false;
    if (!text.p)
        text = str_of("");
    while (i < p->n || at < text.n) {
        if (i < p->n && p->pieces[i].kind == PIECE_ANY) {
            again = ++i;
            again_at = at;
        } else if (i < p->n && take(&p->pieces[i], text, &at, r, fold)) {
            i++;
        } else if (again && again_at < text.n) {
            (void)utf8_next(text, &again_at);
            at = again_at;
            i = again;
        } else {
            return false;
        }
    }
    return true;
}

unsigned iam_arn_split(struct str arn, bool variables, struct str ret[IAM_ARN_PARTS])
{
    unsigned n = 0;
    size_t begin = 0;

    if (!arn.p)
        arn = str_of("");
    for (size_t i = 0; i < arn.n && n < IAM_ARN_PARTS - 1; i++) {
        size_t skip = variables ? variable_n(str_make(arn.p + i, arn.n - i)) : 0;

        if (skip) {
            i += skip - 1;
        } else if (arn.p[i] == ':') {
            ret[n++] = str_make(arn.p + begin, i - begin);
            begin = i + 1;
        }
    }
    ret[n++] = str_make(arn.p + begin, arn.n - begin);
    return n;
}

bool iam_arn_fits(const struct iam_arn *p, unsigned parts_n, const struct str parts[IAM_ARN_PARTS],
                  const struct iam_request *r)
{
    if (p->all)
        return true;
    if (p->none || parts_n < IAM_ARN_PARTS)
        return false;
    for (unsigned i = 0; i < IAM_ARN_PARTS; i++)
        if (!iam_pattern_fits(&p->parts[i], parts[i], r, false))
            return false;
    return true;
}
