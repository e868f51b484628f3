#include <ctype.h>
#include <limits.h>

#include "broker/config/pattern_internal.h"

/* From the text of an expression to its program; the first fault ends it. */

struct parser {
    struct pattern *p;
    struct str text;
    size_t at;
    unsigned depth;
    bool any_case;
    const char *fault;
};

static void fail(struct parser *s, const char *fault)
{
    if (!s->fault)
        s->fault = fault;
}

static bool is_over(const struct parser *s)
{
    return s->fault || s->at >= s->text.n;
}

static bool take(struct parser *s, const char *what)
{
    size_t n = strlen(what);

    if (s->fault || s->text.n - s->at < n || memcmp(s->text.p + s->at, what, n) != 0)
        return false;
    s->at += n;
    return true;
}

static uint8_t next(struct parser *s)
{
    return (uint8_t)s->text.p[s->at++];
}

/* ---- code ---- */

static void reserve(struct parser *s, int n)
{
    if (s->p->n + n > PATTERN_CODE_MAX) {
        fail(s, "the regular expression is too large");
        return;
    }
    while (s->p->n + n > s->p->capacity) {
        s->p->capacity = s->p->capacity ? 2 * s->p->capacity : 64;
        s->p->code = mem_resize_array(s->p->code, (size_t)s->p->capacity, sizeof(*s->p->code));
    }
}

/* Puts one in at `at`, before what was made since. */
static void insert(struct parser *s, int at, struct pattern_code c)
{
    reserve(s, 1);
    if (s->fault)
        return;
    memmove(&s->p->code[at + 1], &s->p->code[at], (size_t)(s->p->n - at) * sizeof(c));
    s->p->code[at] = c;
    s->p->n++;
}

static void emit(struct parser *s, struct pattern_code c)
{
    insert(s, s->p->n, c);
}

static void copy(struct parser *s, int from, int n)
{
    reserve(s, n);
    if (s->fault)
        return;
    memcpy(&s->p->code[s->p->n], &s->p->code[from], (size_t)n * sizeof(*s->p->code));
    s->p->n += n;
}

/* ---- sets ---- */

static void put(uint64_t *set, unsigned c)
{
    set[c / 64] |= 1ull << (c % 64);
}

static void put_range(const struct parser *s, uint64_t *set, unsigned low, unsigned high)
{
    for (unsigned c = low; c <= high; c++) {
        put(set, c);
        if (s->any_case && c < 128) {
            put(set, (unsigned)toupper((int)c));
            put(set, (unsigned)tolower((int)c));
        }
    }
}

static void negate(uint64_t *set)
{
    for (int i = 0; i < 4; i++)
        set[i] = ~set[i];
}

/* \d \w \s and their opposites; false for another letter. */
static bool class_of(uint8_t letter, uint64_t *set)
{
    uint64_t own[4] = { 0 };
    int small = tolower(letter);

    if (small != 'd' && small != 'w' && small != 's')
        return false;
    for (unsigned c = 0; c < 128; c++)
        if (small == 'd' ? isdigit((int)c) : small == 'w' ? pattern_is_word((uint8_t)c) : isspace((int)c))
            put(own, c);
    if (letter != small)
        negate(own);
    for (int i = 0; i < 4; i++)
        set[i] |= own[i];
    return true;
}

/* The character that an escaped one stands for. */
static uint8_t escaped(struct parser *s, uint8_t c)
{
    if (!isalnum(c))
        return c;
    switch (c) {
    case 't':
        return '\t';
    case 'n':
        return '\n';
    case 'r':
        return '\r';
    default:
        fail(s, "unsupported escape sequence");
        return c;
    }
}

/* One character of a class, or a class in it; -1 for the latter. */
static int class_item(struct parser *s, uint64_t *set)
{
    uint8_t c = next(s);

    if (c >= 128)
        fail(s, "non-ASCII characters are not supported in a character class");
    if (c == '[' || (c == '&' && s->at < s->text.n && s->text.p[s->at] == '&'))
        fail(s, "nested character classes and intersections are not supported");
    if (c != '\\')
        return c;
    if (is_over(s)) {
        fail(s, "trailing backslash");
        return -1;
    }
    c = next(s);
    return class_of(c, set) ? -1 : escaped(s, c);
}

static void parse_class(struct parser *s)
{
    struct pattern_code c = { .op = PATTERN_SET };
    bool no = take(s, "^"), first = true;

    while (!is_over(s) && (first || s->text.p[s->at] != ']')) {
        int low = class_item(s, c.set), high = low;

        first = false;
        if (low >= 0 && s->at + 1 < s->text.n && s->text.p[s->at] == '-' && s->text.p[s->at + 1] != ']') {
            s->at++;
            high = class_item(s, c.set);
        }
        if (high < low)
            fail(s, "illegal character range");
        else if (low >= 0)
            put_range(s, c.set, (unsigned)low, (unsigned)high);
    }
    if (!take(s, "]"))
        fail(s, "missing closing ]");
    if (no)
        negate(c.set);
    emit(s, c);
}

/* ---- atoms ---- */

static void parse_choice(struct parser *s);

static void literal(struct parser *s, uint8_t byte)
{
    struct pattern_code c = { .op = PATTERN_SET };

    put_range(s, c.set, byte, byte);
    emit(s, c);
}

static void parse_escape(struct parser *s)
{
    struct pattern_code c = { .op = PATTERN_SET };
    uint8_t letter;

    if (is_over(s)) {
        fail(s, "trailing backslash");
        return;
    }
    letter = next(s);
    if (letter == 'b' || letter == 'B')
        emit(s, (struct pattern_code){ .op = letter == 'b' ? PATTERN_WORD : PATTERN_NOT_WORD });
    else if (class_of(letter, c.set))
        emit(s, c);
    else if (letter == 'Q')
        while (!is_over(s) && !take(s, "\\E"))
            literal(s, next(s));
    else
        literal(s, escaped(s, letter));
}

static void parse_group(struct parser *s)
{
    bool any_case = s->any_case, counts = true;
    int slot;

    if (take(s, "?i)")) { /* to the end of the group around it */
        s->any_case = true;
        return;
    }
    if (take(s, "?:"))
        counts = false;
    else if (take(s, "?"))
        fail(s, "unsupported group type");
    if (++s->depth > PATTERN_DEPTH_MAX)
        fail(s, "groups are nested too deeply");
    if (counts && s->p->groups + 1 >= PATTERN_GROUPS_MAX)
        fail(s, "too many capturing groups");
    if (s->fault)
        return;
    slot = counts ? 2 * (int)++s->p->groups : 0;
    if (counts)
        emit(s, (struct pattern_code){ .op = PATTERN_SAVE, .to = slot });
    parse_choice(s);
    if (counts)
        emit(s, (struct pattern_code){ .op = PATTERN_SAVE, .to = slot + 1 });
    if (!take(s, ")"))
        fail(s, "missing closing )");
    s->any_case = any_case;
    s->depth--;
}

static void parse_atom(struct parser *s)
{
    struct pattern_code dot = { .op = PATTERN_SET };
    uint8_t c = next(s);

    switch (c) {
    case '(':
        parse_group(s);
        break;
    case '[':
        parse_class(s);
        break;
    case '\\':
        parse_escape(s);
        break;
    case '^':
    case '$':
        emit(s, (struct pattern_code){ .op = c == '^' ? PATTERN_BEGIN : PATTERN_END });
        break;
    case '.':
        put(dot.set, '\n');
        put(dot.set, '\r');
        negate(dot.set);
        emit(s, dot);
        break;
    case '*':
    case '+':
    case '?':
        fail(s, "quantifier has nothing to repeat");
        break;
    default:
        literal(s, c);
    }
}

/* ---- quantifiers ---- */

static struct pattern_code split(int to, int other, bool lazy)
{
    return (struct pattern_code){ .op = PATTERN_SPLIT, .to = lazy ? other : to, .other = lazy ? to : other };
}

static void repeat_any(struct parser *s, int from, bool lazy)
{
    int n = s->p->n - from;

    insert(s, from, split(1, n + 2, lazy));
    emit(s, (struct pattern_code){ .op = PATTERN_JUMP, .to = -(n + 1) });
}

static int number(struct parser *s, int otherwise)
{
    int n = 0;
    bool any = false;

    for (; !is_over(s) && isdigit((unsigned char)s->text.p[s->at]); any = true) {
        n = 10 * n + next(s) - '0';
        if (n > PATTERN_CODE_MAX)
            fail(s, "the repetition count is too large");
    }
    return any ? n : otherwise;
}

/* x{2,4} is xx(x(x)?)?, so each further one needs the one before. */
static void repeat(struct parser *s, int from, int least, int most, bool lazy)
{
    int n = s->p->n - from;

    if (!least && !most) {
        s->p->n = from;
        return;
    }
    for (int i = 1; i < least && !s->fault; i++)
        copy(s, from, n);
    if (most == INT_MAX) {
        if (least)
            copy(s, from, n);
        repeat_any(s, s->p->n - n, lazy);
        return;
    }
    if (!least)
        insert(s, from++, split(1, most * (n + 1), lazy));
    for (int left = most - (least ? least : 1); left > 0 && !s->fault; left--) {
        emit(s, split(1, left * (n + 1), lazy));
        copy(s, from, n);
    }
}

static void parse_counts(struct parser *s, int *least, int *most)
{
    *least = number(s, -1);
    *most = take(s, ",") ? number(s, INT_MAX) : *least;
    if (!take(s, "}") || *least < 0 || *most < *least)
        fail(s, "illegal repetition");
}

static void parse_quantifier(struct parser *s, int from)
{
    int least = 1, most = 1;
    bool lazy;

    if (take(s, "*"))
        least = 0, most = INT_MAX;
    else if (take(s, "+"))
        most = INT_MAX;
    else if (take(s, "?"))
        least = 0;
    else if (take(s, "{"))
        parse_counts(s, &least, &most);
    else
        return;
    lazy = take(s, "?");
    if (take(s, "+"))
        fail(s, "possessive quantifiers are not supported");
    if (!s->fault)
        repeat(s, from, least, most, lazy);
}

static void parse_choice(struct parser *s)
{
    int from = s->p->n, jump;

    while (!is_over(s) && s->text.p[s->at] != '|' && s->text.p[s->at] != ')') {
        int atom = s->p->n;

        parse_atom(s);
        parse_quantifier(s, atom);
    }
    if (!take(s, "|"))
        return;
    insert(s, from, split(1, s->p->n - from + 2, false));
    jump = s->p->n;
    emit(s, (struct pattern_code){ .op = PATTERN_JUMP });
    if (++s->depth > PATTERN_DEPTH_MAX)
        fail(s, "too many alternatives");
    if (s->fault)
        return;
    parse_choice(s);
    s->depth--;
    s->p->code[jump].to = s->p->n - jump;
}

err_t pattern_compile(struct pattern *p, struct str text, struct why *reterr)
{
    struct parser s = { .p = p, .text = text };

    emit(&s, (struct pattern_code){ .op = PATTERN_SAVE, .to = 0 });
    parse_choice(&s);
    if (!is_over(&s))
        fail(&s, "unmatched closing )");
    emit(&s, (struct pattern_code){ .op = PATTERN_SAVE, .to = 1 });
    emit(&s, (struct pattern_code){ .op = PATTERN_MATCH });
    if (!s.fault)
        return ERR_OK;
    return why(reterr, ERR_INVALID, "%s near index %zu of %.*s", s.fault, s.at, STR_ARG(text));
}
