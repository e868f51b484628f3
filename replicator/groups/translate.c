#include "replicator/groups/translate.h"

/* One record's offsets at our source and at our target. */
struct pair {
    bool is_found;
    int64_t source, target;
};

static int64_t max64(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

static struct pair search_by_source(const struct chunk *c, int64_t offset)
{
    struct chunk_reader reader = chunk_read(c);
    struct run run;

    while (chunk_next(&reader, &run)) {
        int64_t into = max64(offset - run.source, 0);

        if (into < run.length)
            return (struct pair){ true, run.source + into, run.target + into };
    }
    return (struct pair){ 0 };
}

/* The chunk is an opposite replicator's, so its target is our source. */
static struct pair search_by_target(const struct chunk *c, int64_t offset)
{
    struct chunk_reader reader = chunk_read(c);
    struct run run;

    while (chunk_next(&reader, &run)) {
        int64_t into = max64(offset - run.target, 0);

        if (into < run.length)
            return (struct pair){ true, run.target + into, run.source + into };
    }
    return (struct pair){ 0 };
}

/* Finds the first record at or after `offset` that was copied to the target. */
static err_t find_copy(const struct mapping *m, int64_t offset, struct pair *ret)
{
    const struct chunk *open = &m->position->open;

    while (offset < open->source_from) {
        struct chunk c;
        err_t e = m->find_chunk(m, CHUNK_BY_SOURCE, offset, &c);

        if (e == ERR_NOT_FOUND || (!e && c.source_to <= offset))
            return ERR_AGAIN;
        if (e)
            return e;
        *ret = search_by_source(&c, offset);
        if (ret->is_found)
            return ERR_OK;
        offset = c.source_to;
    }
    *ret = search_by_source(open, offset);
    return ERR_OK;
}

/* Finds the first record at or after `offset` that came from the target. If its run was deleted or belongs to
 * an earlier lineage, the result is the start of the target's log, with a source offset of -1. */
static err_t find_original(const struct mapping *m, int64_t offset, struct pair *ret)
{
    struct chunk c = m->position->open;

    if (offset < c.target_from && c.source_from > m->position->first_offset) {
        err_t e = m->find_chunk(m, CHUNK_BY_TARGET, offset, &c);

        if (e)
            return e == ERR_NOT_FOUND ? ERR_AGAIN : e;
    }
    *ret = offset < c.target_from ? (struct pair){ true, -1, 0 } : search_by_target(&c, offset);
    return ERR_OK;
}

static err_t find_first_original(const struct directions *d, int64_t offset, struct pair *ret)
{
    *ret = (struct pair){ 0 };
    for (size_t i = 0; i < d->reverse_n; i++) {
        struct pair p;
        err_t e = find_original(&d->reverse[i], offset, &p);

        if (e)
            return e;
        if (p.is_found && (!ret->is_found || p.target < ret->target))
            *ret = p;
    }
    return ERR_OK;
}

int64_t directions_get_opposite_position(const struct directions *d)
{
    int64_t position = 0;

    for (size_t i = 0; i < d->reverse_n; i++)
        position = max64(position, d->reverse[i].position->open.source_to);
    return position;
}

/* Whether an opposite replicator has copied a record that is at or after `offset` at the target. */
static bool was_copied_back(const struct directions *d, int64_t offset)
{
    for (size_t i = 0; i < d->reverse_n; i++) {
        const struct position *p = d->reverse[i].position;

        if (p->open.source_end > max64(offset, p->first_offset))
            return true;
    }
    return false;
}

static void apply_original(const struct directions *d, struct pair copy, struct pair original,
                           struct translation *t)
{
    if (copy.is_found && copy.target < original.target)
        return;
    t->offset = original.target;
    if (!d->translates_back)
        t->accuracy = TRANSLATION_NOT_BACK;
}

/* No record from the target is ahead of the group, but the target can have records that are yet to come. */
static void apply_opposite_position(const struct directions *d, struct pair copy, struct translation *t)
{
    int64_t position = max64(directions_get_opposite_position(d), d->target_start);
    int64_t bound = max64(position, d->uncopied_from);

    if (bound < t->offset)
        *t = (struct translation){ bound, TRANSLATION_HELD };
    else if (copy.is_found)
        return;
    else if (d->translates_back)
        t->offset = max64(t->offset, position);
    else if (was_copied_back(d, t->offset))
        t->accuracy = t->offset ? TRANSLATION_REPEATING : TRANSLATION_NOT_BACK;
}

err_t translate_offset(const struct directions *d, int64_t offset, struct translation *ret)
{
    const struct position *p = d->forward.position;
    struct pair copy, original;
    err_t e;

    offset = max64(offset, d->source_start);
    e = find_copy(&d->forward, max64(offset, p->first_offset), &copy);
    if (!e)
        e = find_first_original(d, offset, &original);
    if (e)
        return e;
    ret->offset = copy.is_found ? copy.target : p->open.target_end;
    ret->accuracy = offset > p->open.source_to ? TRANSLATION_AHEAD : TRANSLATION_EXACT;
    if (original.is_found)
        apply_original(d, copy, original, ret);
    else if (d->reverse_n)
        apply_opposite_position(d, copy, ret);
    if (offset < p->first_offset && translation_is_usable(*ret))
        ret->accuracy = TRANSLATION_UNCOPIED;
    /* An offset that is out of range would send a consumer to the end of the log. */
    ret->offset = max64(ret->offset, d->target_start);
    return ERR_OK;
}

err_t translate_record(const struct directions *d, int64_t offset, int64_t *ret)
{
    struct pair p = { 0 };
    err_t e = offset < d->forward.position->first_offset ? ERR_OK : find_copy(&d->forward, offset, &p);

    for (size_t i = 0; !e && !(p.is_found && p.source == offset); i++) {
        if (i == d->reverse_n)
            return ERR_NOT_FOUND;
        e = find_original(&d->reverse[i], offset, &p);
    }
    *ret = p.target;
    return e;
}
