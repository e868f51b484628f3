/* Timers of streams groups, and what they bring about. */
#include "broker/group/group_property.h"
#include "broker/group/streams/streams_beat.h"
#include "common/invariant.h"

enum {
    HURRY_MS_MIN = 50,
    MEMBERS_PER_MS = 4, /* heartbeats while a group settles: at most so many a ms */
};

/* ---- properties of one group ---- */

static int32_t session_ms(const struct groups *g, const struct group_context *c, struct str id)
{
    const struct group_config *cf = g->config;

    return group_property(c->image, id, "streams.session.timeout.ms", cf->streams_session_ms,
                          cf->streams_session_ms_min, cf->streams_session_ms_max);
}

static int32_t told_ms(const struct streams_beat *b)
{
    const struct group_config *cf = b->s->groups->config;

    return group_property(b->s->c->image, b->group_id, "streams.heartbeat.interval.ms",
                          cf->streams_heartbeat_ms, cf->streams_heartbeat_ms_min,
                          cf->streams_heartbeat_ms_max);
}

static int64_t delay_left_ms(const struct streams_beat *b)
{
    const struct group_timer *t = &b->k->delay;

    return t->slot ? t->due_ms - b->s->c->now_ms : streams_delay_ms(b->s, b->group_id);
}

/* While the group settles its members come back soon, as those of consumer groups do. An
 * application whose source topics are missing gives up after two intervals: it gets the whole of
 * them. */
int32_t streams_interval_ms(const struct streams_beat *b)
{
    int32_t interval = told_ms(b), hurry = HURRY_MS_MIN + b->k->members_n / MEMBERS_PER_MS;
    bool waits = b->k->delay.slot || !b->k->members_n;
    bool settled = b->epoch == b->k->epoch && b->now.state == STREAMS_STABLE &&
                   b->now.epoch == b->epoch && b->s->c->now_ms - b->k->changed_ms > interval;

    if (settled || b->configured->status == STREAMS_MISSING_SOURCE_TOPICS ||
        !b->s->groups->config->hurry)
        return interval;
    if (waits && delay_left_ms(b) > hurry)
        hurry = delay_left_ms(b) < interval ? (int32_t)delay_left_ms(b) : interval;
    return hurry < interval ? hurry : interval;
}

/* ---- what follows a heartbeat ---- */

struct beaten {
    struct str group_id, member_id;
    bool changed, moved, first, shutdown, endpoint;
    int64_t cost;
};

static void arm_streams_member(struct groups *g, const struct group_context *c, struct group *group,
                               struct streams_member *m, bool moved)
{
    group_timer_set(&g->timers, &m->session, c->now_ms + session_ms(g, c, group->id));
    if (!moved)
        return;
    group_timer_clear(&g->timers, &m->revoke);
    if (m->now.state == STREAMS_UNREVOKED)
        group_timer_set(&g->timers, &m->revoke, c->now_ms + m->info.rebalance_timeout_ms);
}

static void beaten(struct groups *g, const struct group_context *c, const struct beaten *s)
{
    struct step step = { .groups = g, .c = c };
    struct group *group = group_find(g, s->group_id);
    struct streams_group *k = group ? group->streams : NULL;
    struct streams_member *m = k ? map_get_str(&k->members, s->member_id) : NULL;

    if (!m || !m->described)
        return;
    if (s->changed)
        k->changed_ms = c->now_ms;
    if (s->first && streams_delay_ms(&step, group->id))
        group_timer_set(&g->timers, &k->delay, c->now_ms + streams_delay_ms(&step, group->id));
    if (s->shutdown && !k->shutdown_by.p)
        k->shutdown_by = str_keep(m->id);
    k->endpoint_epoch += s->endpoint;
    if (s->cost)
        budget_spend(&k->budget, c->now_ms, streams_assignment_ms(g, c, group->id), s->cost);
    arm_streams_member(g, c, group, m, s->moved);
}

void streams_beat_applied(struct groups *g, const struct group_context *c,
                          const struct group_out *out)
{
    beaten(g, c, out->subject);
}

void streams_beat_ends(struct streams_beat *b)
{
    const struct kf_streams_group_heartbeat_request *q = b->call->request;
    struct group_out *out = b->s->out;
    struct beaten *s = arena_new(out->arena, struct beaten);

    *s = (struct beaten){
        .group_id = arena_str(out->arena, b->group_id),
        .member_id = arena_str(out->arena, b->member_id),
        .changed = b->epoch != b->k->epoch,
        .moved = b->moved,
        .first = !b->k->members_n && !b->k->delay.slot,
        .shutdown = q->shutdown_application,
        .endpoint = b->endpoint_changed,
        .cost = b->cost,
    };
    out->subject = s;
    out->then = GROUP_THEN_STREAMS_BEAT;
    if (!out->records_n) {
        beaten(b->s->groups, b->s->c, s);
        out->then = GROUP_THEN_NOTHING;
    }
}

/* ---- time ---- */

void streams_put_out(struct step *s, struct group *group, const struct streams_member *m)
{
    const struct streams_group *k = group->streams;

    INVARIANT(m->described && k->members_n > 0);
    streams_put_member_gone(s->out, group->id, m->id);
    streams_put_epoch(s->out, group->id, share_epoch_after(k->epoch), k->hash, k->validated_epoch,
                      k->configs, k->configs_n);
    s->out->group = group;
}

void streams_session_over(struct step *s, struct group *group, struct streams_member *m)
{
    streams_put_out(s, group, m);
    s->out->timer = &m->session;
}

/* It had its time to give tasks up that others wait for. */
void streams_revoke_over(struct step *s, struct group *group, struct streams_member *m)
{
    if (m->now.state != STREAMS_UNREVOKED)
        return;
    streams_put_out(s, group, m);
    s->out->timer = &m->revoke;
}

void streams_loaded(struct step *s, struct group *group)
{
    struct streams_member *m;

    group->streams->changed_ms = s->c->now_ms;
    for (size_t at = 0; (m = streams_member_next(group->streams, &at));)
        arm_streams_member(s->groups, s->c, group, m, true);
}
