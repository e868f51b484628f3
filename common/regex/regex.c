#include "common/regex/regex_internal.h"

#include "common/invariant.h"
#include "common/mem.h"
#include "common/utf8.h"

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

/* Places in the program, each once, the preferred ones first. */
struct threads {
    int32_t *list;
    int32_t n;
    struct regex_groups *groups; /* by place, for REGEX_CHAR and REGEX_MATCH; NULL unless capturing */
};

struct run {
    const struct regex *r;
    struct str text;
    int32_t *stack;
    uint32_t *visits; /* for each place, the last `step` that reached it */
    uint32_t step;    /* 1 and the number of characters that this call has read */
    size_t work;
    struct regex_groups *groups; /* of the thread that is being followed; NULL unless capturing */
    size_t *replaced;            /* for each REGEX_SAVE, the previous value of its slot */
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
    case REGEX_LAZY:
    case REGEX_JUMP:
    case REGEX_SAVE:
    case REGEX_MATCH:
        break;
    }
    return false;
}

static size_t *find_slot(const struct run *run, int32_t place)
{
    uint32_t slot = run->r->code[place].slot;

    return slot % 2 ? &run->groups->to[slot / 2] : &run->groups->from[slot / 2];
}

/* All that is reached from `place` without reading; splits go over the stack. A negative entry undoes the
 * REGEX_SAVE at its complement. */
static void follow_jumps(struct run *run, struct threads *t, int32_t place, size_t i)
{
    int32_t depth = 0;

    run->stack[depth++] = place;
    while (depth) {
        const struct regex_code *c;

        INVARIANT(depth <= 2 * run->r->n + 1);
        place = run->stack[--depth];
        if (place < 0 && run->groups) {
            *find_slot(run, ~place) = run->replaced[~place];
            continue;
        }
        INVARIANT(place >= 0 && place < run->r->n);
        if (run->visits[place] == run->step)
            continue;
        run->visits[place] = run->step;
        t->list[t->n++] = place;
        c = &run->r->code[place];
        if (c->op == REGEX_CHAR || c->op == REGEX_MATCH) {
            if (run->groups)
                t->groups[place] = *run->groups;
            continue;
        }
        if (c->op == REGEX_SAVE && run->groups) {
            run->replaced[place] = *find_slot(run, place);
            *find_slot(run, place) = i;
            run->stack[depth++] = ~place;
        }
        if (c->op == REGEX_JUMP || c->op == REGEX_SPLIT)
            run->stack[depth++] = place + c->to;
        if (c->op == REGEX_SPLIT || c->op == REGEX_LAZY || c->op == REGEX_SAVE || holds(c->op, run->text, i))
            run->stack[depth++] = place + 1;
        if (c->op == REGEX_LAZY)
            run->stack[depth++] = place + c->to;
    }
}

static bool accepts(const struct regex *r, const struct regex_code *c, uint32_t character)
{
    enum { DEL = 127 };

    if (c->op != REGEX_CHAR)
        return false;
    if (character <= DEL || r->reads_bytes)
        return regex_set_has(&c->set, character);
    return c->literal == character || regex_set_has(&c->set, DEL);
}

/* Reads the character at `*i`, and replaces `now` with the threads that accept it. Swaps it with `spare`. */
static void advance_threads(struct run *run, struct threads *now, struct threads *spare, size_t *i)
{
    const struct regex *r = run->r;
    uint32_t character = r->reads_bytes ? (uint8_t)run->text.p[(*i)++] : utf8_next(run->text, i);
    struct threads old = *now;

    *now = *spare;
    *spare = old;
    now->n = 0;
    run->step++;
    for (int32_t k = 0; k < old.n; k++) {
        if (!accepts(r, &r->code[old.list[k]], character))
            continue;
        if (run->groups)
            *run->groups = old.groups[old.list[k]];
        follow_jumps(run, now, old.list[k] + 1, *i);
    }
}

static bool has_matched(const struct run *run)
{
    return run->visits[run->r->n - 1] == run->step;
}

static void save_places(const struct run *run, const struct threads *t, struct regex_progress *p)
{
    p->places = mem_zero(((size_t)run->r->n / 64 + 1) * sizeof(*p->places));
    for (int32_t k = 0; k < t->n; k++)
        p->places[t->list[k] / 64] |= (uint64_t)1 << t->list[k] % 64;
}

static void restore_places(const struct run *run, struct threads *t, struct regex_progress *p)
{
    for (int32_t word = 0; word <= run->r->n / 64; word++)
        for (uint64_t bits = p->places[word]; bits; bits &= bits - 1)
            t->list[t->n++] = word * 64 + __builtin_ctzll(bits);
    mem_free(p->places);
    p->places = NULL;
}

/* Pauses when the work of the whole match has reached `pause_at`. */
static enum regex_result run_all(struct run *run, struct threads *now, struct threads *next,
                                 struct regex_progress *p, size_t pause_at)
{
    if (p->places)
        restore_places(run, now, p);
    else
        follow_jumps(run, now, 0, 0);
    for (size_t i = p->bytes_read; i < run->text.n && now->n;) {
        if (run->work >= pause_at && i > p->bytes_read) {
            save_places(run, now, p);
            p->bytes_read = i;
            p->work = run->work;
            return REGEX_PAUSED;
        }
        run->work += (size_t)now->n;
        if (run->work > REGEX_WORK_MAX)
            return REGEX_TOO_COSTLY;
        advance_threads(run, now, next, &i);
    }
    return has_matched(run) ? REGEX_MATCHED : REGEX_NOT_MATCHED;
}

/* Every place is on the stack at most twice: each is expanded once and pushes two. The setup counts only once
 * toward REGEX_WORK_MAX, so that pauses do not change the result. */
enum regex_result regex_continue_match(const struct regex *r, struct str text, struct regex_progress *p,
                                       size_t *work, size_t work_max)
{
    enum { SETUP_WORK = 16, PLACES_PER_WORK = 24 };
    size_t n = (size_t)r->n, setup = SETUP_WORK + n / PLACES_PER_WORK, before = p->places ? p->work : setup;
    size_t left = work_max > *work ? work_max - *work : 0;
    OWNED_MEM int32_t *memory = mem_resize_array(NULL, 4 * n + 2, sizeof(*memory));
    OWNED_MEM uint32_t *visits = mem_zero(n * sizeof(*visits));
    struct threads a = { memory, 0, NULL }, b = { memory + n, 0, NULL };
    struct run run = { r, text, memory + 2 * n, visits, 1, before, NULL, NULL };
    enum regex_result result = run_all(&run, &a, &b, p, left > REGEX_WORK_MAX ? SIZE_MAX : before + left);

    *work += setup + run.work - before;
    if (result != REGEX_PAUSED)
        regex_progress_reset(p);
    return result;
}

void regex_progress_reset(struct regex_progress *p)
{
    mem_free(p->places);
    *p = (struct regex_progress){ 0 };
}

bool regex_matches(const struct regex *r, struct str text)
{
    struct regex_progress p = { 0 };
    size_t work = 0;

    return regex_continue_match(r, text, &p, &work, SIZE_MAX) == REGEX_MATCHED;
}

unsigned regex_count_groups(const struct regex *r)
{
    return r->groups;
}

/* Removes the thread that has matched and the less preferred ones, so that only a better match can follow. */
static void drop_worse_threads(const struct regex *r, struct threads *t)
{
    do {
        INVARIANT(t->n > 0);
        t->n--;
    } while (t->list[t->n] != r->n - 1);
}

bool regex_capture(const struct regex *r, struct str text, size_t at, bool whole, struct regex_groups *ret)
{
    size_t n = (size_t)r->n;
    OWNED_MEM int32_t *memory = mem_resize_array(NULL, 4 * n + 2, sizeof(*memory));
    OWNED_MEM uint32_t *visits = mem_zero(n * sizeof(*visits));
    OWNED_MEM size_t *replaced = mem_resize_array(NULL, n, sizeof(*replaced));
    OWNED_MEM struct regex_groups *groups = mem_resize_array(NULL, 2 * n, sizeof(*groups));
    struct threads now = { memory, 0, groups }, spare = { memory + n, 0, groups + n };
    struct regex_groups current;
    struct run run = { r, text, memory + 2 * n, visits, 1, 0, &current, replaced };
    bool found = false;

    INVARIANT(r->reads_bytes);
    if (text.n > REGEX_CAPTURE_TEXT_MAX || at > text.n)
        return false;
    memset(&current, 0xff, sizeof(current));
    follow_jumps(&run, &now, 0, at);
    for (;;) {
        if (has_matched(&run) && (!whole || at == text.n)) {
            *ret = now.groups[n - 1];
            found = true;
            drop_worse_threads(r, &now);
        }
        if (at == text.n || !now.n)
            return found;
        advance_threads(&run, &now, &spare, &at);
    }
}
