#include "controlplane/reconcile/progress.h"

#include "controlplane/reconcile/plan.h"

/* The first number of a text such as "catches up: 4 partitions are not in sync"; INT64_MAX: none. */
static int64_t number_in(const char *text)
{
    const char *digits = text ? strpbrk(text, "0123456789") : NULL;

    return digits ? strtoll(digits, NULL, 10) : INT64_MAX;
}

static int64_t rank_of(const struct process *p)
{
    enum process_seen end = p->wanted == WANTED_RUN ? SEEN_RUNNING : plan_rests_as(p);

    return p->seen == end ? 2 : p->seen == SEEN_STARTING;
}

/* About something else than before: whatever is there now is where it begins. */
static void begins(struct progress *g, const struct operation *o, int64_t revision)
{
    int64_t of = o ? o->serial : 0;

    if (g->at_ms && g->of == of && g->revision == revision)
        return;
    *g = (struct progress){ .of = of, .revision = revision, .left = INT64_MAX };
}

static void note(struct progress *g, const struct progress *now, int64_t bytes_min, int64_t now_ms)
{
    bool further = !g->at_ms || now->rank > g->rank || now->left < g->left ||
                   now->bytes >= g->bytes + bytes_min;

    if (!further)
        return;
    g->at_ms = now_ms;
    g->rank = now->rank > g->rank ? now->rank : g->rank;
    g->left = now->left < g->left ? now->left : g->left;
    g->bytes = now->bytes > g->bytes ? now->bytes : g->bytes;
}

static void look_at(struct process *p, const struct operation *o, int64_t now_ms)
{
    struct progress now = { .rank = rank_of(p), .left = number_in(p->reason), .bytes = p->used_bytes };

    begins(&p->progress, o, p->revision);
    note(&p->progress, &now, p->total_bytes / PROGRESS_PART + 1, now_ms);
    if (p->encryption.copied_ms > p->progress.at_ms)
        p->progress.at_ms = p->encryption.copied_ms;
}

void progress_look(struct cluster *c, const struct operation *o, int64_t now_ms)
{
    const json_t *seen = json_object_get(c->rebalance, "seen");
    struct progress now = { .rank = json_integer_value(json_object_get(seen, "movesDone")),
                            .left = INT64_MAX,
                            .bytes = json_integer_value(json_object_get(seen, "bytesDone")) };

    begins(&c->progress, o, json_integer_value(json_object_get(c->rebalance, "id")));
    note(&c->progress, &now, 1, now_ms);
    list_each(at, &c->processes)
        look_at(list_item(at, struct process, node), o, now_ms);
}

int64_t progress_at_ms(const struct cluster *c)
{
    int64_t latest = c->progress.at_ms;

    for (struct list *n = c->processes.next; n != &c->processes; n = n->next) {
        const struct process *p = list_item(n, struct process, node);

        if (p->progress.at_ms > latest)
            latest = p->progress.at_ms;
    }
    return latest;
}
