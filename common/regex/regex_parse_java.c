/* The syntax of java.util.regex, by recursive descent. Stored configurations depend on the limits, and so on
 * the number of instructions that each construct takes. */
#include "common/regex/regex_build.h"

#include <ctype.h>

enum { CODE_MAX = 4000, DEPTH_MAX = 50, NO_BYTE = -1, NO_NUMBER = -1 };

static uint8_t read_byte(struct regex_builder *b)
{
    return (uint8_t)b->s.p[b->at++];
}

/* Unlike RE2's, Java's \s includes the vertical tab. */
static bool add_named_class(uint8_t letter, struct regex_set *set)
{
    if (letter == 's' || letter == 'S')
        return regex_posix_class(str_of(letter == 's' ? "space" : "^space"), set);
    return regex_perl_class(letter, set);
}

/* After a backslash. Returns the escaped byte, or NO_BYTE after adding a class to `set`. */
static int parse_escape(struct regex_builder *b, struct regex_set *set)
{
    uint8_t c;

    if (!regex_has_more(b)) {
        regex_fail(b, "trailing backslash");
        return NO_BYTE;
    }
    c = read_byte(b);
    if (add_named_class(c, set))
        return NO_BYTE;
    if (c == 't' || c == 'n' || c == 'r')
        return c == 't' ? '\t' : c == 'n' ? '\n' : '\r';
    if (isalnum(c))
        regex_fail(b, "unsupported escape sequence");
    return c;
}

/* The result is that of parse_escape. */
static int parse_class_item(struct regex_builder *b, struct regex_set *set)
{
    uint8_t c = read_byte(b);

    if (c >= 128)
        regex_fail(b, "non-ASCII characters are not supported in a character class");
    if (c == '[' || (c == '&' && regex_looks_at(b, "&")))
        regex_fail(b, "nested character classes and intersections are not supported");
    return c == '\\' ? parse_escape(b, set) : c;
}

static void parse_class(struct regex_builder *b)
{
    struct regex_set set = { { 0 } };
    bool negate = regex_accept(b, "^");

    for (bool first = true; regex_has_more(b) && (first || !regex_looks_at(b, "]")); first = false) {
        int low = parse_class_item(b, &set), high = low;

        if (low != NO_BYTE && b->at + 1 < b->s.n && b->s.p[b->at] == '-' && b->s.p[b->at + 1] != ']') {
            b->at++;
            high = parse_class_item(b, &set);
        }
        if (high < low)
            regex_fail(b, "illegal character range");
        else if (low != NO_BYTE)
            regex_set_range(&set, (uint32_t)low, (uint32_t)high, b->fold);
    }
    if (!regex_accept(b, "]"))
        regex_fail(b, "missing closing ]");
    regex_emit_set(b, &set, negate);
}

static void parse_backslash(struct regex_builder *b)
{
    if (regex_accept(b, "b")) {
        (void)regex_emit(b, REGEX_WORD);
    } else if (regex_accept(b, "B")) {
        (void)regex_emit(b, REGEX_NOT_WORD);
    } else if (regex_accept(b, "Q")) {
        while (regex_has_more(b) && !regex_accept(b, "\\E"))
            regex_emit_char(b, read_byte(b));
    } else {
        struct regex_set set = { { 0 } };
        int c = parse_escape(b, &set);

        if (c == NO_BYTE)
            regex_emit_set(b, &set, false);
        else
            regex_emit_char(b, (uint32_t)c);
    }
}

static void parse_alternatives(struct regex_builder *b);

static void parse_captured(struct regex_builder *b, unsigned group)
{
    regex_emit(b, REGEX_SAVE)->slot = 2 * group;
    parse_alternatives(b);
    regex_emit(b, REGEX_SAVE)->slot = 2 * group + 1;
}

static void parse_group(struct regex_builder *b)
{
    bool fold = b->fold, captures;

    if (regex_accept(b, "?i)")) { /* applies to the rest of the enclosing group */
        b->fold = true;
        return;
    }
    captures = !regex_accept(b, "?:");
    if (captures && regex_accept(b, "?"))
        regex_fail(b, "unsupported group type");
    if (++b->depth > DEPTH_MAX)
        regex_fail(b, "groups are nested too deeply");
    if (captures && b->r->groups + 1 >= REGEX_GROUPS_MAX)
        regex_fail(b, "too many capturing groups");
    if (b->fault)
        return;
    if (captures)
        parse_captured(b, ++b->r->groups);
    else
        parse_alternatives(b);
    if (!regex_accept(b, ")"))
        regex_fail(b, "missing closing )");
    b->fold = fold;
    b->depth--;
}

static void parse_atom(struct regex_builder *b)
{
    static const struct regex_set line_ends = { { 1u << '\n' | 1u << '\r' } };
    uint8_t c = read_byte(b);

    if (c == '(')
        parse_group(b);
    else if (c == '[')
        parse_class(b);
    else if (c == '\\')
        parse_backslash(b);
    else if (c == '^' || c == '$')
        (void)regex_emit(b, c == '^' ? REGEX_BEGIN : REGEX_END);
    else if (c == '.')
        regex_emit_set(b, &line_ends, true);
    else if (c == '*' || c == '+' || c == '?')
        regex_fail(b, "quantifier has nothing to repeat");
    else
        regex_emit_char(b, c);
}

static int32_t parse_number(struct regex_builder *b, int32_t fallback)
{
    size_t begin = b->at;
    int32_t n = 0;

    while (regex_has_more(b) && isdigit((uint8_t)b->s.p[b->at])) {
        n = 10 * n + read_byte(b) - '0';
        if (n > CODE_MAX)
            regex_fail(b, "the repetition count is too large");
    }
    return b->at > begin ? n : fallback;
}

static void parse_quantifier(struct regex_builder *b, int32_t from)
{
    int32_t min = 0, max = REGEX_NO_LIMIT, n = b->r->n - from;
    enum regex_op split;

    if (regex_accept(b, "+")) {
        min = 1;
    } else if (regex_accept(b, "?")) {
        max = 1;
    } else if (regex_accept(b, "{")) {
        min = parse_number(b, NO_NUMBER);
        max = regex_accept(b, ",") ? parse_number(b, REGEX_NO_LIMIT) : min;
        if (!regex_accept(b, "}") || min == NO_NUMBER || (max != REGEX_NO_LIMIT && max < min))
            regex_fail(b, "illegal repetition");
    } else if (!regex_accept(b, "*")) {
        return;
    }
    split = regex_accept(b, "?") ? REGEX_LAZY : REGEX_SPLIT;
    if (regex_accept(b, "+"))
        regex_fail(b, "possessive quantifiers are not supported");
    if (b->fault)
        return;
    /* x+ becomes xx*. A loop around one copy would capture differently if x can be empty. */
    if (min && max == REGEX_NO_LIMIT) {
        regex_repeat(b, from, min + 1, min + 1, split);
        regex_repeat(b, b->r->n - n, 0, max, split);
    } else {
        regex_repeat(b, from, min, max, split);
    }
}

static void parse_alternatives(struct regex_builder *b)
{
    int32_t from = b->r->n, jump;

    while (regex_has_more(b) && !regex_looks_at(b, "|") && !regex_looks_at(b, ")")) {
        int32_t atom = b->r->n;

        parse_atom(b);
        parse_quantifier(b, atom);
    }
    if (!regex_accept(b, "|"))
        return;
    regex_insert(b, from, REGEX_SPLIT, b->r->n - from + 2);
    jump = b->r->n;
    (void)regex_emit(b, REGEX_JUMP);
    if (++b->depth > DEPTH_MAX)
        regex_fail(b, "too many alternatives");
    if (b->fault)
        return;
    parse_alternatives(b);
    b->depth--;
    b->r->code[jump].to = b->r->n - jump;
}

err_t regex_new_java(struct str pattern, struct regex **ret, struct why *reterr)
{
    struct regex_builder b = { .r = mem_new(struct regex), .s = pattern, .code_max = CODE_MAX,
                               .work_max = SIZE_MAX, .too_large = "the regular expression is too large" };

    b.r->reads_bytes = true;
    regex_emit(&b, REGEX_SAVE)->slot = 0;
    parse_alternatives(&b);
    if (regex_has_more(&b))
        regex_fail(&b, "unmatched closing )");
    regex_emit(&b, REGEX_SAVE)->slot = 1;
    *ret = regex_finish(&b);
    if (*ret)
        return ERR_OK;
    return why(reterr, ERR_INVALID, "%s near index %zu of %.*s", b.fault, b.at, STR_ARG(pattern));
}
