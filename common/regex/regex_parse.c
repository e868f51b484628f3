/* RE2's syntax. Recursive descent over the pattern that emits code as it goes. Jumps are relative and stay
 * within the code of their part, so a part is repeated by copying it. */
#include "common/regex/regex_build.h"

#include "common/invariant.h"
#include "common/mem.h"
#include "common/utf8.h"

enum { REPEAT_MAX = 1000, NAMES_MAX = 64, NOTHING = -1 };
/* Bounds the time for code that is discarded by x{0}, or moved once for each enclosing group. */
enum { COMPILE_WORK_MAX = 16 * REGEX_PROGRAM_MAX };

/* RE2/J's words. */
#define BAD_RANGE "invalid character class range"
#define BAD_ESCAPE "invalid escape sequence"
#define BAD_NAME "invalid named capture"
#define BAD_PERL "invalid or unsupported Perl syntax"
#define BAD_NESTING "invalid nested repetition operator"
#define BAD_REPEAT "invalid repeat count"
#define NO_BRACKET "missing closing ]"
#define NO_PAREN "missing closing )"
#define NO_ARGUMENT "missing argument to repetition operator"
#define TRAILING "trailing backslash at end of expression"
#define UNEXPECTED_PAREN "regexp/syntax: internal error"
#define TWICE "duplicate capture group name"
#define TOO_DEEP "expression nests too deeply"
#define TOO_LARGE "expression too large"

struct re2_parser {
    struct regex_builder builder;
    struct str names[NAMES_MAX];
    int names_n;
    bool has_no_posix_end; /* the rest of the pattern has no :] */
};

static bool next_is(const struct regex_builder *p, char c)
{
    return regex_has_more(p) && p->s.p[p->at] == c;
}

static uint32_t take_char(struct regex_builder *p)
{
    return utf8_next(p->s, &p->at);
}

/* ---- repetition of the code from `from` on ---- */

static bool parse_number(struct regex_builder *p, int32_t *ret)
{
    int32_t v = 0;
    size_t begin = p->at;

    while (next_is(p, '0') || (regex_has_more(p) && p->s.p[p->at] >= '1' && p->s.p[p->at] <= '9')) {
        v = v > REPEAT_MAX ? v : 10 * v + (p->s.p[p->at] - '0');
        p->at++;
    }
    *ret = v;
    /* RE2 takes no number with zeroes in front. */
    return p->at > begin && (p->s.p[begin] != '0' || p->at == begin + 1);
}

/* {n} {n,} {n,m}; anything else is text. */
static bool parse_counts(struct regex_builder *p, int32_t *min, int32_t *max)
{
    size_t begin = p->at++;
    bool ok = parse_number(p, min);

    *max = *min;
    if (ok && regex_accept(p, ",")) {
        *max = REGEX_NO_LIMIT;
        ok = next_is(p, '}') || parse_number(p, max);
    }
    if (ok && regex_accept(p, "}"))
        return true;
    p->at = begin;
    return false;
}

static bool parse_operator(struct regex_builder *p, int32_t *min, int32_t *max)
{
    *min = next_is(p, '+');
    *max = next_is(p, '?') ? 1 : REGEX_NO_LIMIT;
    if (next_is(p, '*') || next_is(p, '+') || next_is(p, '?')) {
        p->at++;
        return true;
    }
    return next_is(p, '{') && parse_counts(p, min, max);
}

/* Operators behind the item whose code begins at `from`. They do not stack: a** is refused. */
static void parse_repeats(struct regex_builder *p, int32_t from)
{
    int32_t min, max;

    if (!parse_operator(p, &min, &max))
        return;
    (void)regex_accept(p, "?"); /* lazy: the same names match */
    if (min > REPEAT_MAX || max > REPEAT_MAX || (max != REGEX_NO_LIMIT && max < min)) {
        regex_fail(p, BAD_REPEAT);
        return;
    }
    regex_repeat(p, from, min, max, REGEX_SPLIT);
    if (parse_operator(p, &min, &max))
        regex_fail(p, BAD_NESTING);
}

/* ---- escapes and classes ---- */

static bool is_octal(const struct regex_builder *p)
{
    return regex_has_more(p) && p->s.p[p->at] >= '0' && p->s.p[p->at] <= '7';
}

static int hex_digit(const struct regex_builder *p)
{
    char c = regex_has_more(p) ? p->s.p[p->at] : 0;

    return c >= '0' && c <= '9'   ? c - '0'
           : c >= 'a' && c <= 'f' ? c - 'a' + 10
           : c >= 'A' && c <= 'F' ? c - 'A' + 10
                                  : -1;
}

static uint32_t parse_octal(struct regex_builder *p, uint32_t first)
{
    uint32_t v = first - '0';

    if (first != '0' && !is_octal(p))
        regex_fail(p, BAD_ESCAPE); /* one digit is a reference to a group, which RE2 has not */
    for (int i = 1; i < 3 && is_octal(p); i++)
        v = 8 * v + (uint32_t)(p->s.p[p->at++] - '0');
    return v;
}

static uint32_t parse_hex(struct regex_builder *p)
{
    bool braces = regex_accept(p, "{");
    uint32_t v = 0;
    int n = 0;

    while (hex_digit(p) >= 0 && (braces ? v <= 0x10ffff : n < 2)) {
        v = 16 * v + (uint32_t)hex_digit(p);
        p->at++;
        n++;
    }
    if (braces ? !n || v > 0x10ffff || !regex_accept(p, "}") : n != 2)
        regex_fail(p, BAD_ESCAPE);
    return v;
}

static bool is_letter_or_digit(uint32_t c)
{
    return (c >= '0' && c <= '9') || ((c | 0x20) >= 'a' && (c | 0x20) <= 'z');
}

/* Behind the backslash: one character. */
static uint32_t parse_escape(struct regex_builder *p)
{
    static const char letters[] = "aftnrv", values[] = "\a\f\t\n\r\v";
    const char *found;
    uint32_t c;

    if (!regex_has_more(p)) {
        regex_fail(p, TRAILING);
        return 0;
    }
    c = take_char(p);
    if (c >= '0' && c <= '7')
        return parse_octal(p, c);
    if (c == 'x')
        return parse_hex(p);
    found = c && c < 128 ? strchr(letters, (int)c) : NULL;
    if (found)
        return (uint8_t)values[found - letters];
    if (c >= 128 || is_letter_or_digit(c))
        regex_fail(p, BAD_ESCAPE);
    return c;
}

/* \pN, \p{Name}, \PN; `p` at the letter p. */
static void parse_unicode(struct regex_builder *p, struct regex_set *ret)
{
    bool negate = take_char(p) == 'P';
    struct regex_set s = { { 0 } };
    size_t begin = p->at;
    struct str name;

    if (!regex_has_more(p)) {
        regex_fail(p, BAD_RANGE);
        return;
    }
    if (regex_accept(p, "{")) {
        const char *end = memchr(p->s.p + p->at, '}', p->s.n - p->at);

        begin = p->at;
        if (!end) {
            regex_fail(p, BAD_RANGE);
            return;
        }
        name = str_make(p->s.p + begin, (size_t)(end - p->s.p) - begin);
        p->at = begin + name.n + 1;
    } else {
        (void)take_char(p);
        name = str_make(p->s.p + begin, p->at - begin);
    }
    if (!regex_unicode_class(name, &s))
        regex_fail(p, BAD_RANGE);
    regex_set_or(ret, &s, negate);
}

/* A class behind a backslash at `p`: \d, \pL; false: it is none, nothing is taken. */
static bool parse_class_escape(struct regex_builder *p, struct regex_set *ret)
{
    struct regex_set s = { { 0 } };

    if (!next_is(p, '\\') || p->at + 1 >= p->s.n)
        return false;
    if (regex_looks_at(p, "\\p") || regex_looks_at(p, "\\P")) {
        p->at++;
        parse_unicode(p, &s);
    } else if (regex_perl_class((uint8_t)p->s.p[p->at + 1], &s)) {
        p->at += 2;
    } else {
        return false;
    }
    regex_set_or(ret, &s, false);
    return true;
}

/* [:name:] within brackets. */
static bool parse_posix(struct regex_builder *p, struct regex_set *ret)
{
    struct re2_parser *re2 = container_of(p, struct re2_parser, builder);
    const char *from = p->s.p + p->at + 2;
    struct regex_set s = { { 0 } };
    size_t n = 0;

    if (!regex_looks_at(p, "[:") || re2->has_no_posix_end)
        return false;
    while (from + n + 1 < p->s.p + p->s.n && !(from[n] == ':' && from[n + 1] == ']'))
        n++;
    re2->has_no_posix_end = from + n + 1 >= p->s.p + p->s.n;
    if (re2->has_no_posix_end)
        return false; /* no end: it is text */
    if (!regex_posix_class(str_make(from, n), &s))
        regex_fail(p, BAD_RANGE);
    regex_set_or(ret, &s, false);
    p->at += n + 4;
    return true;
}

static uint32_t parse_class_char(struct regex_builder *p)
{
    if (!regex_has_more(p)) {
        regex_fail(p, NO_BRACKET);
        return 0;
    }
    return regex_accept(p, "\\") ? parse_escape(p) : take_char(p);
}

static void parse_range(struct regex_builder *p, struct regex_set *ret)
{
    uint32_t low = parse_class_char(p), high = low;

    if (regex_looks_at(p, "-") && !regex_looks_at(p, "-]") && p->at + 1 < p->s.n) {
        p->at++;
        high = parse_class_char(p);
        if (high < low)
            regex_fail(p, BAD_RANGE);
    }
    if (!p->fault)
        regex_set_range(ret, low, high, p->fold);
}

/* Behind the opening bracket. */
static void parse_class(struct regex_builder *p)
{
    struct regex_set s = { { 0 } };
    bool negate = regex_accept(p, "^"), first = true; /* the first may be a ] */

    for (; first || !next_is(p, ']'); first = false) {
        if (p->fault || !regex_has_more(p)) {
            regex_fail(p, NO_BRACKET);
            return;
        }
        if (!parse_posix(p, &s) && !parse_class_escape(p, &s))
            parse_range(p, &s);
    }
    p->at++;
    regex_emit_set(p, &s, negate);
}

/* ---- items ---- */

static void parse_alternatives(struct regex_builder *p);

static bool is_name(struct str s)
{
    for (size_t i = 0; i < s.n; i++)
        if (!is_letter_or_digit((uint8_t)s.p[i]) && s.p[i] != '_')
            return false;
    return s.n != 0;
}

static void parse_name(struct regex_builder *p)
{
    struct re2_parser *re2 = container_of(p, struct re2_parser, builder);
    const char *end = memchr(p->s.p + p->at, '>', p->s.n - p->at);
    struct str name = str_make(p->s.p + p->at, end ? (size_t)(end - p->s.p) - p->at : 0);

    if (!is_name(name)) {
        regex_fail(p, BAD_NAME);
        return;
    }
    for (int i = 0; i < re2->names_n; i++)
        if (str_eq(re2->names[i], name))
            regex_fail(p, TWICE);
    if (re2->names_n < NAMES_MAX)
        re2->names[re2->names_n++] = name;
    else
        regex_fail(p, TOO_LARGE);
    p->at += name.n + 1;
}

/* (?flags) or (?flags: behind the question mark; true: a group begins. Of the flags only i says
 * something about names. */
static bool parse_flags(struct regex_builder *p)
{
    bool negative = false, any = false;

    while (regex_has_more(p)) {
        uint32_t c = take_char(p);

        if (c == ':' || c == ')') {
            if (negative && !any)
                regex_fail(p, BAD_PERL);
            return c == ':';
        }
        if (c == '-' && !negative) {
            negative = true;
            any = false;
        } else if (c == 'i' || c == 'm' || c == 's' || c == 'U') {
            any = true;
            if (c == 'i')
                p->fold = !negative;
        } else {
            regex_fail(p, BAD_PERL);
        }
    }
    regex_fail(p, BAD_PERL); /* as RE2/J: it does not say that the bracket is missing */
    return false;
}

/* Behind the opening bracket. False: only flags, there is nothing to repeat. */
static bool parse_group(struct regex_builder *p)
{
    bool fold = p->fold;

    if (regex_accept(p, "?P<") || regex_accept(p, "?<"))
        parse_name(p);
    else if (regex_accept(p, "?") && !parse_flags(p))
        return false;
    if (++p->depth > REGEX_DEPTH_MAX)
        regex_fail(p, TOO_DEEP);
    parse_alternatives(p);
    p->depth--;
    if (!regex_accept(p, ")"))
        regex_fail(p, NO_PAREN);
    p->fold = fold;
    return true;
}

static void parse_quoted(struct regex_builder *p)
{
    while (regex_has_more(p) && !regex_accept(p, "\\E"))
        regex_emit_char(p, take_char(p));
}

/* Behind a backslash that is no class. False: nothing to repeat. */
static bool parse_backslash(struct regex_builder *p)
{
    static const struct {
        const char *text;
        enum regex_op op;
    } places[] = {
        { "A", REGEX_BEGIN }, { "z", REGEX_END }, { "b", REGEX_WORD }, { "B", REGEX_NOT_WORD }
    };

    for (size_t i = 0; i < ARRAY_LEN(places); i++)
        if (regex_accept(p, places[i].text)) {
            (void)regex_emit(p, places[i].op);
            return true;
        }
    regex_emit_char(p, parse_escape(p));
    return true;
}

/* One item; false: nothing that an operator could stand behind. */
static bool parse_item(struct regex_builder *p)
{
    struct regex_set s = { { 0 } };
    int32_t min, max;

    if (parse_class_escape(p, &s))
        regex_emit_set(p, &s, false);
    else if (regex_accept(p, "("))
        return parse_group(p);
    else if (regex_accept(p, "["))
        parse_class(p);
    else if (regex_accept(p, "."))
        regex_emit_set(p, &(struct regex_set){ { 0 } }, true);
    else if (regex_accept(p, "^"))
        (void)regex_emit(p, REGEX_BEGIN);
    else if (regex_accept(p, "$"))
        (void)regex_emit(p, REGEX_END);
    else if (regex_accept(p, "\\"))
        return parse_backslash(p);
    else if (parse_operator(p, &min, &max))
        regex_fail(p, NO_ARGUMENT);
    else
        regex_emit_char(p, take_char(p));
    return true;
}

/* What an operator that follows is about: the item before it, also when only flags stand between.
 * RE2/J takes a brace that is text for an operator: another one behind it is one too many. */
static void parse_sequence(struct regex_builder *p)
{
    int32_t last = NOTHING, min, max;

    while (regex_has_more(p) && !next_is(p, '|') && !next_is(p, ')')) {
        int32_t from = p->r->n;
        bool brace = next_is(p, '{');

        if (regex_accept(p, "\\Q")) {
            parse_quoted(p);
            last = p->r->n > from ? p->r->n - 1 : last;
        } else if (parse_item(p)) {
            last = from;
        }
        if (last != NOTHING && !brace)
            parse_repeats(p, last);
        else if (parse_operator(p, &min, &max))
            regex_fail(p, brace ? BAD_NESTING : NO_ARGUMENT);
    }
}

/* a|b|c: SPLIT a JUMP, SPLIT b JUMP, c; the jumps are aimed when the end is known. */
static void parse_alternatives(struct regex_builder *p)
{
    int32_t from = p->r->n, jump = -1;

    parse_sequence(p);
    while (regex_accept(p, "|")) {
        regex_insert(p, from, REGEX_SPLIT, p->r->n - from + 2);
        regex_emit(p, REGEX_JUMP)->to = jump; /* for now: the jump before this one */
        jump = p->r->n - 1;
        from = p->r->n;
        parse_sequence(p);
    }
    while (jump >= 0 && !p->fault) {
        int32_t before = p->r->code[jump].to;

        INVARIANT(before < jump && p->r->code[jump].op == REGEX_JUMP);
        p->r->code[jump].to = p->r->n - jump;
        jump = before;
    }
}

err_t regex_new(struct str pattern, struct regex **ret, struct why *reterr)
{
    struct re2_parser re2 = {
        .builder = { .r = mem_new(struct regex), .s = pattern, .code_max = REGEX_PROGRAM_MAX,
                     .work_max = COMPILE_WORK_MAX, .too_large = TOO_LARGE },
    };
    struct regex_builder *p = &re2.builder;

    parse_alternatives(p);
    if (next_is(p, ')'))
        regex_fail(p, UNEXPECTED_PAREN);
    *ret = regex_finish(p);
    return *ret ? ERR_OK : why(reterr, ERR_INVALID, "%s", p->fault);
}
