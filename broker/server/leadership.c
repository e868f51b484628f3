#include "broker/server/leadership.h"

#include "broker/config/topic_config.h"
#include "broker/replica/fetch_session.h"
#include "broker/replica/leader.h"
#include "broker/server/broker.h"
#include "broker/server/broker_life.h"

enum {
    ELECTION_MS = 500,   /* for an election to reach the followers once the session has ended */
    NEXT_FETCH_MS = 500, /* for a follower to send its next fetch once one is answered */
};

void leadership_configure(struct broker *b)
{
    b->sessions.follower_gap_ms = config_int(b->config, "replica.fetch.wait.max.ms") + NEXT_FETCH_MS;
}

static const struct partition_state *state_of(const struct broker *b, const struct partition *p)
{
    const struct topic_state *t = image_topic_by_id(b->image, &p->topic->id);

    return t && p->index < t->partitions_n ? &t->partitions[p->index] : NULL;
}

static bool can_be_elected(const struct broker *b, const struct partition *p, const struct leader_replica *r)
{
    const struct partition_state *s = state_of(b, p);
    struct config_levels levels;

    if (r->maximal || (s && ids_has(s->elr, s->elr_n, r->id)))
        return true;
    levels = config_levels(b->config, b->image);
    return topic_config_bool(&levels, str_of(p->topic->name), "unclean.leader.election.enable");
}

/* Whether a fetch that still counts as recent may predate an election. The session can end earlier here than
 * at the controller, which ignores metadata fetches. */
static bool election_may_be_recent(const struct broker *b)
{
    int64_t within_ms = b->sessions.follower_gap_ms + ELECTION_MS;

    return life_was_in_session(b, within_ms) ||
           lifecycle_expired_within(&b->life, loop_now_ms(b->loop), within_ms);
}

/* Requests that were queued while this broker stood still arrive all at once and prove nothing, so a follower
 * must have fetched without a gap for a while. An idle partition is only in its session. */
static enum leadership by_follower(const struct broker *b, const struct partition *p,
                                   const struct leader_replica *r)
{
    int64_t gap_ms = b->sessions.follower_gap_ms, recent_ms = loop_now_ms(b->loop) - gap_ms;
    bool recent = r->fetched_ms > recent_ms && r->broker_epoch != LEADER_EPOCH_NONE;

    list_each (node, &p->subscribers) {
        const struct fetch_partition *f = list_item(node, struct fetch_partition, by_partition);
        const struct fetch_session *s = f->session;

        if (s->replica != r->id || f->leader_epoch != p->leader_epoch || s->used_ms <= recent_ms)
            continue;
        if (s->steady_ms <= recent_ms - ELECTION_MS && !election_may_be_recent(b))
            return LEADERSHIP_CONFIRMED;
        recent = true;
    }
    return recent ? LEADERSHIP_UNCONFIRMED : LEADERSHIP_DOUBTED;
}

enum leadership leadership_of(const struct broker *b, const struct partition *p)
{
    enum leadership worst = LEADERSHIP_CONFIRMED;

    if (life_in_session(b))
        return worst;
    for (int32_t i = 0; i < p->leader->replicas_n; i++) {
        const struct leader_replica *r = &p->leader->replicas[i];
        enum leadership found;

        if (r->id == p->leader->self || !can_be_elected(b, p, r))
            continue;
        found = by_follower(b, p, r);
        if (found > worst)
            worst = found;
    }
    return worst;
}

int16_t leadership_error(const struct broker *b, const struct partition *p)
{
    int16_t error = partition_error(b, p);

    if (!error && leadership_of(b, p) == LEADERSHIP_DOUBTED)
        return KF_ERR_NOT_LEADER_OR_FOLLOWER;
    return error;
}

bool leadership_has_committed(const struct broker *b, const struct partition *p)
{
    const struct partition_state *s;

    if (p->leader)
        return leadership_of(b, p) == LEADERSHIP_CONFIRMED;
    s = state_of(b, p);
    return s && ids_has(s->isr, s->isr_n, b->config->node_id) && life_in_session(b);
}

bool leadership_knows_end(const struct broker *b, const struct partition *p)
{
    return p->leader->epoch_start <= partition_high_watermark(p) &&
           leadership_of(b, p) == LEADERSHIP_CONFIRMED;
}
