#include "replicator/groups/spans.h"

void span_trim(struct span *s, enum replicator_side side, int64_t offset)
{
    int64_t cut = min_i64(max_i64(offset - s->at[side], 0), s->length);

    s->at[REPLICATOR_SOURCE] += cut;
    s->at[REPLICATOR_TARGET] += cut;
    s->length -= cut;
}

err_t span_find(const struct directions *d, int mapping, enum replicator_side side, int64_t offset,
                struct span *ret)
{
    enum replicator_side written = mapping_get_written_side(mapping);
    struct run run;
    err_t e = mapping_find_run(directions_get_mapping(d, mapping),
                               side == written ? CHUNK_BY_TARGET : CHUNK_BY_SOURCE, offset, &run);

    *ret = (struct span){ { INT64_MAX, INT64_MAX }, 0, MAPPING_NONE };
    if (e || !run.length)
        return e;
    *ret = (struct span){ { run.source, run.source }, run.length, mapping };
    ret->at[written] = run.target;
    return ERR_OK;
}

err_t span_find_lowest_twin(const struct directions *d, enum replicator_side side, int64_t offset,
                            int64_t *ret)
{
    err_t e = ERR_OK;

    *ret = INT64_MAX;
    for (int mapping = 0; !e && mapping <= (int)d->reverse_n; mapping++) {
        struct span s;

        e = span_find(d, mapping, side, offset, &s);
        *ret = min_i64(*ret, s.at[REPLICATOR_SIDES - 1 - side]);
    }
    return e;
}

err_t span_find_forgotten(const struct directions *d, enum replicator_side side, struct offset_range *ret)
{
    *ret = (struct offset_range){ 0 };
    for (int mapping = 0; mapping <= (int)d->reverse_n; mapping++) {
        const struct mapping *m = directions_get_mapping(d, mapping);
        const struct position_history *h = &m->position->history;
        int64_t from = max_i64(h->first_copy, h->earlier_end), to = 0;
        err_t e = mapping_get_written_side(mapping) == side ? mapping_find_known_target(m, &to) : ERR_OK;

        if (e)
            return e;
        if (from < to)
            *ret = (struct offset_range){ ret->to ? min_i64(ret->from, from) : from, max_i64(ret->to, to) };
    }
    return ERR_OK;
}

/* Returns the end of the copies whose original topic the target no longer has. */
static int64_t find_orphans_end(const struct position *opposite, const struct uuid *target_id)
{
    if (!topic_ids_match(&opposite->source_topic_id, target_id))
        return opposite->open.target_end;
    return uuid_eq(&opposite->history.earlier_topic_id, target_id) ? 0 : opposite->history.earlier_end;
}

err_t span_judge_origin(const struct mapping *opposites, size_t n, const struct uuid *target_id,
                        bool restores, int64_t offset, struct origin_verdict *ret)
{
    int64_t first_known = INT64_MAX;

    for (const struct mapping *m = opposites; m < opposites + n; m++) {
        int64_t orphans_end = restores ? find_orphans_end(m->position, target_id) : 0, known = 0;
        struct run run = { 0 }, first = { 0 };
        err_t e = mapping_find_run(m, CHUNK_BY_TARGET, offset, &run);

        if (!e)
            e = mapping_find_run(m, CHUNK_BY_TARGET, 0, &first);
        if (!e)
            e = mapping_find_known_target(m, &known);
        if (e)
            return e;
        if (offset < orphans_end)
            *ret = (struct origin_verdict){ false, true, orphans_end };
        else if (offset < known)
            *ret = (struct origin_verdict){ true, true, known };
        else
            *ret = (struct origin_verdict){ true, true, INT64_MAX };
        if (offset < max_i64(orphans_end, known) || (run.length && run.target == offset))
            return ERR_OK;
        if (first.length || known)
            first_known = min_i64(first_known, known ? known : first.target);
    }
    /* Before all runs, it can be the work of a replicator whose state topic is gone or hidden. */
    *ret = offset < first_known ? (struct origin_verdict){ true, false, first_known }
                                : (struct origin_verdict){ false, false, INT64_MAX };
    return ERR_OK;
}
