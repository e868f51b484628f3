#include "controlplane/ha/lineage.h"

static int compare_numbers(int64_t a, int64_t b)
{
    return (a > b) - (a < b);
}

int lineage_compare(const struct replica_point *a, const struct replica_point *b)
{
    if (a->generation != b->generation)
        return compare_numbers(a->generation, b->generation);
    return a->term != b->term ? compare_numbers(a->term, b->term) : compare_numbers(a->sequence, b->sequence);
}

struct replica_point lineage_get_head(const struct control *c)
{
    return (struct replica_point){ c->head.generation, c->head.term, 0, c->head.position.sequence };
}

static enum lineage_verdict find_point(const struct control *c, const struct replica_point *p)
{
    if (p->term > c->head.term ||
        (c->head.generation != CONTROL_NO_GENERATION && p->generation > c->head.generation))
        return LINEAGE_LOST;
    for (unsigned i = 0; i < c->terms_n; i++) {
        int64_t end = i + 1 < c->terms_n ? c->terms[i].end : c->head.position.sequence;

        if (c->terms[i].id == p->term_id)
            return p->sequence <= end ? LINEAGE_INCLUDED : LINEAGE_LOST;
    }
    return c->terms_n && p->term >= c->terms[0].term ? LINEAGE_LOST : LINEAGE_UNKNOWN;
}

bool lineage_has_lost(const struct control *c, const struct replica_point *p)
{
    return p->generation == c->head.generation && find_point(c, p) == LINEAGE_LOST;
}

/* An import of a later generation is the operator's decision to discard the other databases, as far as they
 * were known. A generation that a leader has begun by itself decides nothing. */
static bool is_superseded(const struct control *c, const struct replica_point *p)
{
    if (!c->head.term) /* an import by release 0.3.0 */
        return true;
    return p->generation < c->head.generation &&
           (c->known.generation == CONTROL_NO_GENERATION || lineage_compare(p, &c->known) <= 0);
}

enum lineage_verdict lineage_judge_copy(const struct control *c, int64_t dataset,
                                        const struct replica_point *p)
{
    if (dataset == REPLICA_EMPTY)
        return LINEAGE_INCLUDED;
    if (!c->head.position.dataset)
        return LINEAGE_LOST;
    if (dataset != c->head.position.dataset && is_superseded(c, p))
        return LINEAGE_UNKNOWN;
    if (dataset != c->head.position.dataset && p->generation < c->head.generation)
        return LINEAGE_LOST;
    return find_point(c, p);
}

const struct control_member *lineage_find_ahead(const struct control *c)
{
    const struct control_member *best = NULL;

    for (const struct control_member *m = c->members; m < c->members + c->members_n; m++)
        if (m->has_diverged && m->point.generation >= c->head.generation &&
            (!best || lineage_compare(&m->point, &best->point) > 0))
            best = m;
    return best;
}

const struct control_member *lineage_find_newer(const struct control *c, const char *name,
                                                const struct replica_point *p)
{
    const struct control_member *best = NULL;

    for (const struct control_member *m = c->members; m < c->members + c->members_n; m++)
        if (strcmp(m->name, name) != 0 && lineage_compare(&m->point, best ? &best->point : p) > 0)
            best = m;
    return best;
}

struct replica_point lineage_find_newest(const struct control *c, const struct replica_point *own)
{
    struct replica_point head = lineage_get_head(c);
    const struct replica_point *newest = lineage_compare(&head, own) > 0 ? &head : own;
    const struct control_member *newer = lineage_find_newer(c, "", newest);

    return newer ? newer->point : *newest;
}

struct replica_point lineage_find_highest(const struct control *c)
{
    struct replica_point highest = lineage_get_head(c);

    for (const struct control_member *m = c->members; m < c->members + c->members_n; m++) {
        if (m->point.generation > highest.generation)
            highest.generation = m->point.generation;
        if (m->point.term > highest.term)
            highest.term = m->point.term;
    }
    return highest;
}
