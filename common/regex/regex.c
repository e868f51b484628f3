#include "common/regex/regex_internal.h"

#include "common/invariant.h"
#include "common/mem.h"
#include "common/utf8.h"

err_t regex_new(struct str pattern, struct regex **ret, struct why *reterr)
{
    struct regex *r = mem_new(struct regex);
    err_t e = regex_compile(r, pattern, reterr);

    if (e)
        r = regex_free(r);
    *ret = r;
    return e;
}

struct regex *regex_free(struct regex *r)
{
    if (!r)
        return NULL;
    mem_free(r->code);
    mem_free(r);
    return NULL;
}

bool regex_fault(struct str pattern, struct why *ret)
{
    struct regex *r = NULL;
    bool fault = regex_new(pattern, &r, ret) != ERR_OK;

    regex_free(r);
    return fault;
}

/* Places in the program, each once. */
struct threads {
    int32_t *list;
    int32_t n;
};

struct run {
    const struct regex *r;
    struct str text;
    int32_t *stack;
    uint32_t *visits; /* for each place, the last `step` that reached it */
    uint32_t step;    /* 1 and the number of characters that have been read */
    size_t work;
};

static bool is_word(struct str s, size_t i)
{
    uint8_t c = i < s.n ? (uint8_t)s.p[i] : 0;

    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_';
}

static bool at_word_boundary(struct str s, size_t i)
{
    return (i && is_word(s, i - 1)) != is_word(s, i);
}

static bool holds(enum regex_op op, struct str s, size_t i)
{
    switch (op) {
    case REGEX_BEGIN:
        return i == 0;
    case REGEX_END:
        return i == s.n;
    case REGEX_WORD:
        return at_word_boundary(s, i);
    case REGEX_NOT_WORD:
        return !at_word_boundary(s, i);
    case REGEX_CHAR:
    case REGEX_SPLIT:
    case REGEX_JUMP:
    case REGEX_MATCH:
        break;
    }
    return false;
}

/* All that is reached from `place` without reading; splits go over the stack. */
static void follow_jumps(struct run *run, struct threads *t, int32_t place, size_t i)
{
    int32_t depth = 0;

    run->stack[depth++] = place;
    while (depth) {
        const struct regex_code *c;

        INVARIANT(depth <= 2 * run->r->n + 1);
        place = run->stack[--depth];
        INVARIANT(place >= 0 && place < run->r->n);
        if (run->visits[place] == run->step)
            continue;
        run->visits[place] = run->step;
        t->list[t->n++] = place;
        c = &run->r->code[place];
        if (c->op == REGEX_JUMP || c->op == REGEX_SPLIT)
            run->stack[depth++] = place + c->to;
        if (c->op == REGEX_SPLIT || holds(c->op, run->text, i))
            run->stack[depth++] = place + 1;
    }
}

static bool accepts(const struct regex_code *c, uint32_t character)
{
    enum { DEL = 127 };

    return c->op == REGEX_CHAR && (character <= DEL ? regex_set_has(&c->set, character)
                                                    : c->literal == character || regex_set_has(&c->set, DEL));
}

static bool run_all(struct run *run, struct threads *now, struct threads *next)
{
    const struct regex *r = run->r;

    follow_jumps(run, now, 0, 0);
    for (size_t i = 0; i < run->text.n && now->n;) {
        uint32_t character = utf8_next(run->text, &i);
        struct threads *swapped = now;

        run->work += (size_t)now->n;
        if (run->work > REGEX_WORK_MAX)
            return false;
        next->n = 0;
        run->step++;
        for (int32_t k = 0; k < now->n; k++)
            if (accepts(&r->code[now->list[k]], character))
                follow_jumps(run, next, now->list[k] + 1, i);
        now = next;
        next = swapped;
    }
    return run->visits[r->n - 1] == run->step;
}

/* Every place is on the stack at most twice: each is expanded once and pushes two. */
bool regex_matches_bounded(const struct regex *r, struct str text, size_t *work)
{
    enum { SETUP_WORK = 16, PLACES_PER_WORK = 24 };
    size_t n = (size_t)r->n;
    OWNED_MEM int32_t *memory = mem_resize_array(NULL, 4 * n + 2, sizeof(*memory));
    OWNED_MEM uint32_t *visits = mem_zero(n * sizeof(*visits));
    struct threads a = { memory, 0 }, b = { memory + n, 0 };
    struct run run = { r, text, memory + 2 * n, visits, 1, SETUP_WORK + n / PLACES_PER_WORK };
    bool matches = run_all(&run, &a, &b);

    *work += run.work;
    return matches;
}

bool regex_matches(const struct regex *r, struct str text)
{
    size_t work = 0;

    return regex_matches_bounded(r, text, &work);
}
