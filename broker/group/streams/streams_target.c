/* Who is to have which task. */
#include <stdio.h>
#include <stdlib.h>

#include "broker/group/group_property.h"
#include "broker/group/streams/streams_assignor.h"
#include "broker/group/streams/streams_beat.h"
#include "common/invariant.h"

static const char standby_key[] = "num.standby.replicas";

/* ---- properties of one group ---- */

int32_t streams_assignment_ms(const struct groups *g, const struct group_context *c, struct str id)
{
    const struct group_config *cf = g->config;

    return group_property(c->image, id, "streams.assignment.interval.ms", cf->streams_assignment_ms,
                          cf->streams_assignment_ms_min, cf->streams_assignment_ms_max);
}

int32_t streams_delay_ms(const struct step *s, struct str group_id)
{
    return group_property(s->c->image, group_id, "streams.initial.rebalance.delay.ms",
                          s->groups->config->streams_delay_ms, 0, INT32_MAX);
}

streams_assignment_config streams_standbys(const struct step *s, struct str group_id,
                                           struct arena *a)
{
    const struct group_config *cf = s->groups->config;
    int32_t n = group_property(s->c->image, group_id, "streams.num.standby.replicas",
                               cf->streams_standbys, 0, cf->streams_standbys_max);

    return (streams_assignment_config){ str_of(standby_key), str_of(arena_printf(a, "%d", n)) };
}

static int32_t standbys_of(const streams_assignment_config *v, int32_t n)
{
    for (int32_t i = 0; i < n; i++)
        if (str_is(v[i].key, standby_key)) {
            char text[12];

            (void)snprintf(text, sizeof(text), "%.*s", STR_ARG(v[i].value));
            return (int32_t)strtol(text, NULL, 10) > 0 ? (int32_t)strtol(text, NULL, 10) : 0;
        }
    return 0;
}

/* ---- targets ---- */

struct targets {
    struct streams_assignee *v;
    const struct streams_member **members; /* NULL: new */
    int32_t n;
};

static int by_streams_member_id(const void *a, const void *b)
{
    return str_cmp((*(const struct streams_member *const *)a)->id,
                   (*(const struct streams_member *const *)b)->id);
}

static void add_assignee_of(struct targets *t, const struct streams_member *m, struct str id,
                            struct str process_id)
{
    static const struct task_sets nothing;

    t->members[t->n] = m;
    t->v[t->n++] = (struct streams_assignee){ .id = id,
                                              .process_id = process_id,
                                              .had = m ? &m->target : &nothing };
}

/* By id; `b` NULL: members as they are. */
static struct targets collect_assignees(struct arena *a, const struct streams_group *k,
                                        const struct streams_beat *b)
{
    size_t most = (size_t)k->members_n + 1, n = 0;
    const struct streams_member **sorted = arena_array(a, most, sizeof(*sorted)), *m;
    struct targets t = { .v = arena_array(a, most, sizeof(*t.v)),
                         .members = arena_array(a, most, sizeof(*t.members)) };
    bool added = !b;

    for (size_t at = 0; (m = streams_member_next(k, &at));)
        sorted[n++] = m;
    if (n > 1)
        qsort(sorted, n, sizeof(*sorted), by_streams_member_id);
    for (size_t i = 0; i < n; i++) {
        int order = b ? str_cmp(sorted[i]->id, b->member_id) : -1;

        if (!added && order >= 0) {
            add_assignee_of(&t, b->m, b->member_id, b->info.process_id);
            added = true;
        }
        if (order)
            add_assignee_of(&t, sorted[i], sorted[i]->id, sorted[i]->info.process_id);
    }
    if (!added)
        add_assignee_of(&t, b->m, b->member_id, b->info.process_id);
    INVARIANT((size_t)t.n <= most && t.n >= k->members_n);
    return t;
}

static void compute(struct arena *a, struct targets *t, const struct streams_configured *c,
                    int32_t standbys)
{
    struct streams_work *work = arena_array(a, (size_t)c->n, sizeof(*work));

    if (c->status != STREAMS_READY || !t->n)
        return; /* nobody has anything */
    for (int32_t i = 0; i < c->n; i++)
        work[i] = (struct streams_work){ .subtopology = c->v[i].of->subtopology_id,
                                         .tasks_n = c->v[i].tasks_n,
                                         .stateful = c->v[i].of->state_changelog_topics_n > 0 };
    streams_assign(a, t->v, t->n, work, c->n, standbys);
}

/* The records; the cost of it. */
static int64_t put_targets(struct step *s, struct str group_id, const struct targets *t,
                           int32_t epoch)
{
    int64_t cost = t->n;

    for (int32_t i = 0; i < t->n; i++) {
        const struct streams_member *m = t->members[i];

        cost += task_sets_size(&t->v[i].ret);
        if (!m || !m->has_target || !task_sets_same(&m->target, &t->v[i].ret))
            streams_put_target_member(s->out, group_id, t->v[i].id, &t->v[i].ret);
    }
    streams_put_target(s->out, group_id, epoch, s->c->wall_ms);
    return cost;
}

/* ---- when ---- */

static void keep_target(struct streams_beat *b)
{
    b->assignment_epoch = b->k->assignment_epoch;
    b->target = b->m ? b->m->target : (struct task_sets){ 0 };
}

static void assign(struct streams_beat *b)
{
    struct targets t = collect_assignees(b->call->arena, b->k, b);
    streams_assignment_config standbys = streams_standbys(b->s, b->group_id, b->call->arena);

    compute(b->call->arena, &t, b->configured, standbys_of(&standbys, 1));
    b->cost = put_targets(b->s, b->group_id, &t, b->epoch);
    b->assignment_epoch = b->epoch;
    for (int32_t i = 0; i < t.n; i++)
        if (str_eq(t.v[i].id, b->member_id))
            b->target = t.v[i].ret;
}

void streams_beat_assign(struct streams_beat *b)
{
    int32_t interval = streams_assignment_ms(b->s->groups, b->s->c, b->group_id);

    if (b->k->delay.slot || (!b->k->members_n && streams_delay_ms(b->s, b->group_id))) {
        streams_say(b, STREAMS_ASSIGNMENT_DELAYED,
                    "Task assignment is delayed while the group waits for more members to join.");
        b->assignment_epoch = b->k->assignment_epoch;
    } else if (b->k->assignment_epoch >= b->epoch) {
        keep_target(b);
    } else if (!budget_left(&b->k->budget, b->s->c->now_ms, interval)) {
        streams_say(b, STREAMS_ASSIGNMENT_DELAYED,
                    "Task assignment is delayed because the previous assignment was computed too recently.");
        keep_target(b);
    } else {
        assign(b);
    }
    INVARIANT(b->assignment_epoch >= b->k->assignment_epoch);
}

/* Enough members have come, or those that there are shall begin. Without its topics looked at, by a
 * coordinator that has just begun, the group is assigned with the next heartbeat. */
void streams_delay_over(struct step *s, struct group *group)
{
    const struct streams_group *k = group->streams;
    struct targets t;

    if (!k->members_n || k->epoch <= k->assignment_epoch || !k->is_configured ||
        k->configured_hash != k->hash)
        return;
    t = collect_assignees(s->out->arena, k, NULL);
    compute(s->out->arena, &t, &k->configured, standbys_of(k->configs, k->configs_n));
    (void)put_targets(s, group->id, &t, k->epoch);
    s->out->group = group;
}
