#include "replicator/groups/translate.h"

/* One record's offsets at our source and at our target. */
struct pair {
    bool is_found;
    int64_t source, target;
};

static struct run search_chunk(const struct chunk *c, enum chunk_search search, int64_t offset)
{
    struct chunk_reader reader = chunk_read(c);
    struct run run;

    while (chunk_next(&reader, &run)) {
        int64_t into = max_i64(offset - (search == CHUNK_BY_SOURCE ? run.source : run.target), 0);

        if (into < run.length)
            return (struct run){ run.source + into, run.target + into, run.length - into };
    }
    return (struct run){ 0 };
}

/* Returns the first chunk that is still known and ends after the target offset, or else the open one. */
static err_t find_target_chunk(const struct mapping *m, int64_t offset, struct chunk *ret)
{
    err_t e = ERR_OK;

    *ret = m->position->open;
    if (offset < ret->target_from && ret->source_from > m->position->first_offset)
        e = m->find_chunk(m, CHUNK_BY_TARGET, offset, ret);
    return e == ERR_NOT_FOUND ? ERR_AGAIN : e;
}

err_t mapping_find_known_target(const struct mapping *m, int64_t *ret)
{
    struct chunk c;
    err_t e = find_target_chunk(m, 0, &c);

    *ret = c.target_from;
    return e;
}

err_t mapping_find_run(const struct mapping *m, enum chunk_search search, int64_t offset, struct run *ret)
{
    const struct chunk *open = &m->position->open;
    struct chunk c;
    err_t e;

    *ret = (struct run){ 0 };
    if (search == CHUNK_BY_TARGET) {
        e = find_target_chunk(m, offset, &c);
        if (!e)
            *ret = search_chunk(&c, search, offset);
        return e;
    }
    for (offset = max_i64(offset, m->position->first_offset); offset < open->source_from;
         offset = c.source_to) {
        e = m->find_chunk(m, search, offset, &c);
        if (e == ERR_NOT_FOUND || (!e && c.source_to <= offset))
            return ERR_AGAIN;
        if (!e)
            *ret = search_chunk(&c, search, offset);
        if (e || ret->length)
            return e;
    }
    *ret = search_chunk(open, search, offset);
    return ERR_OK;
}

/* Finds the first record at or after `offset` that was copied to the target. */
static err_t find_copy(const struct mapping *m, int64_t offset, struct pair *ret)
{
    struct run run;
    err_t e = mapping_find_run(m, CHUNK_BY_SOURCE, offset, &run);

    *ret = (struct pair){ run.length > 0, run.source, run.target };
    return e;
}

/* Finds the first record at or after `offset` that came from the target's current topic. If its run was
 * deleted or precedes a truncation, the result is the target's log start, with a source offset of -1. */
static err_t find_original(const struct mapping *m, int64_t offset, struct pair *ret)
{
    struct chunk c;
    struct run run;
    err_t e;

    offset = max_i64(offset, m->position->history.earlier_end);
    e = find_target_chunk(m, offset, &c);
    if (e)
        return e;
    run = search_chunk(&c, CHUNK_BY_TARGET, offset);
    *ret = offset < c.target_from ? (struct pair){ true, -1, 0 }
                                  : (struct pair){ run.length > 0, run.target, run.source };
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
        position = max_i64(position, d->reverse[i].position->open.source_to);
    return position;
}

/* Whether an opposite replicator has copied a record that is at or after `offset` at the target. */
static bool was_copied_back(const struct directions *d, int64_t offset)
{
    for (size_t i = 0; i < d->reverse_n; i++) {
        const struct position *p = d->reverse[i].position;

        if (p->open.source_end > max_i64(offset, p->first_offset))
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
    int64_t position = max_i64(directions_get_opposite_position(d), d->target_start);
    int64_t bound = max_i64(position, d->uncopied_from);

    if (bound < t->offset)
        *t = (struct translation){ bound, TRANSLATION_HELD };
    else if (copy.is_found)
        return;
    else if (d->translates_back)
        t->offset = max_i64(t->offset, position);
    else if (was_copied_back(d, t->offset))
        t->accuracy = t->offset ? TRANSLATION_REPEATING : TRANSLATION_NOT_BACK;
}

err_t translate_offset(const struct directions *d, int64_t offset, struct translation *ret)
{
    const struct position *p = d->forward.position;
    struct pair copy, original;
    err_t e;

    offset = max_i64(offset, d->source_start);
    e = find_copy(&d->forward, offset, &copy);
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
    ret->offset = max_i64(ret->offset, d->target_start);
    return ERR_OK;
}
