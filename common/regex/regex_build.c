#include "common/regex/regex_build.h"

#include "common/invariant.h"

enum { MOVES_PER_WORK = 8 };

void regex_fail(struct regex_builder *b, const char *fault)
{
    if (!b->fault)
        b->fault = fault;
}

bool regex_has_more(const struct regex_builder *b)
{
    return !b->fault && b->at < b->s.n;
}

bool regex_looks_at(const struct regex_builder *b, const char *text)
{
    size_t n = strlen(text);

    return !b->fault && b->s.n - b->at >= n && memcmp(b->s.p + b->at, text, n) == 0;
}

bool regex_accept(struct regex_builder *b, const char *text)
{
    if (!regex_looks_at(b, text))
        return false;
    b->at += strlen(text);
    return true;
}

struct regex_code *regex_emit(struct regex_builder *b, enum regex_op op)
{
    struct regex *r = b->r;

    if (r->n >= b->code_max || ++b->work > b->work_max) {
        regex_fail(b, b->too_large);
        return &b->discarded;
    }
    MEM_MAKE_ROOM(r->code, r->n, r->capacity, 32);
    r->code[r->n] = (struct regex_code){ .op = op };
    return &r->code[r->n++];
}

void regex_emit_set(struct regex_builder *b, const struct regex_set *s, bool negate)
{
    regex_set_or(&regex_emit(b, REGEX_CHAR)->set, s, negate);
}

void regex_emit_char(struct regex_builder *b, uint32_t c)
{
    struct regex_code *code = regex_emit(b, REGEX_CHAR);

    regex_set_range(&code->set, c, c, b->fold);
    code->literal = c < 128 ? 0 : c;
}

void regex_insert(struct regex_builder *b, int32_t place, enum regex_op op, int32_t to)
{
    struct regex *r = b->r;

    (void)regex_emit(b, op);
    if (b->fault)
        return;
    INVARIANT(place >= 0 && place < r->n);
    b->work += (size_t)(r->n - place) / MOVES_PER_WORK;
    memmove(&r->code[place + 1], &r->code[place], (size_t)(r->n - 1 - place) * sizeof(*r->code));
    r->code[place] = (struct regex_code){ .op = op, .to = to };
}

static void copy_code(struct regex_builder *b, int32_t from, int32_t n)
{
    INVARIANT(from >= 0 && n >= 0 && from + n <= b->r->n);
    for (int32_t i = 0; i < n && !b->fault; i++) {
        struct regex_code c = b->r->code[from + i];

        *regex_emit(b, c.op) = c;
    }
}

/* x{2,4} becomes xx(x(x)?)?. */
void regex_repeat(struct regex_builder *b, int32_t from, int32_t min, int32_t max, enum regex_op split)
{
    int32_t n = b->r->n - from, optional = max == REGEX_NO_LIMIT ? 0 : max - min;

    if (!max) {
        b->r->n = from;
        return;
    }
    if (!min && max == REGEX_NO_LIMIT) {
        regex_insert(b, from, split, n + 2);
        regex_emit(b, REGEX_JUMP)->to = -(n + 1);
        return;
    }
    if (!min) {
        regex_insert(b, from, split, optional * (n + 1));
        from++;
        optional--;
    }
    for (int32_t i = 1; i < min && !b->fault; i++)
        copy_code(b, from, n);
    for (int32_t i = 0; i < optional && !b->fault; i++) {
        regex_emit(b, split)->to = (optional - i) * (n + 1);
        copy_code(b, from, n);
    }
    if (max == REGEX_NO_LIMIT) /* the jump repeats here, so the preference is reversed */
        regex_emit(b, split == REGEX_SPLIT ? REGEX_LAZY : REGEX_SPLIT)->to = -n;
}

struct regex *regex_finish(struct regex_builder *b)
{
    (void)regex_emit(b, REGEX_MATCH);
    return b->fault ? regex_free(b->r) : b->r;
}
