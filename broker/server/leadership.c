#include "broker/server/leadership.h"

#include "broker/config/topic_config.h"
#include "broker/replica/fetch_session.h"
#include "broker/replica/leader.h"
#include "broker/server/broker.h"

enum {
    ELECTION_MS = 500,   /* for an election to reach the followers once the session has ended */
    NEXT_FETCH_MS = 500, /* for a follower to send its next fetch once one is answered */
    SILENCE_MS = 5000,   /* beyond that, after which a write is unlikely to reach the follower */
};

void leadership_configure(struct broker *b)
{
    b->sessions.follower_gap_ms = config_int(b->config, "replica.fetch.wait.max.ms") + NEXT_FETCH_MS;
}

bool life_was_in_session(const struct broker *b, int64_t ago_ms)
{
    int64_t at_ms = loop_now_ms(b->loop) - ago_ms;

    if (!lifecycle_in_session(&b->life, at_ms))
        return false;
    return !b->observer || observer_current_ms(b->observer) > at_ms - b->life.session_ms;
}

bool life_in_session(const struct broker *b)
{
    return life_was_in_session(b, 0);
}

static const struct partition_state *state_of(const struct broker *b, const struct partition *p)
{
    const struct topic_state *t = image_topic_by_id(b->image, &p->topic->id);

    return t && p->index < t->partitions_n ? &t->partitions[p->index] : NULL;
}

static bool is_eligible(const struct broker *b, const struct partition *p, const struct leader_replica *r)
{
    const struct partition_state *s = state_of(b, p);

    return r->maximal || (s && ids_has(s->elr, s->elr_n, r->id));
}

static bool allows_unclean_election(const struct broker *b, const struct partition *p)
{
    struct config_levels levels = config_levels(b->config, b->image);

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

/* The last fetch of a follower, and since when it has fetched without a gap. */
struct fetching {
    int64_t last_ms, steady_ms;
};

/* A fetch names an idle partition only if it has no fetch session. */
static struct fetching find_fetching(const struct broker *b, const struct partition *p,
                                     const struct leader_replica *r)
{
    int64_t recent_ms = loop_now_ms(b->loop) - b->sessions.follower_gap_ms;
    struct fetching found = { INT64_MIN, INT64_MAX };

    if (r->broker_epoch != LEADER_EPOCH_NONE)
        found = (struct fetching){ r->fetched_ms, r->fetched_ms > recent_ms ? r->steady_ms : INT64_MAX };
    list_each (node, &p->subscribers) {
        const struct fetch_partition *f = list_item(node, struct fetch_partition, by_partition);
        const struct fetch_session *s = f->session;

        if (s->replica != r->id || f->leader_epoch != p->leader_epoch || !s->id)
            continue;
        if (s->used_ms > found.last_ms)
            found.last_ms = s->used_ms;
        if (s->used_ms > recent_ms && s->steady_ms < found.steady_ms)
            found.steady_ms = s->steady_ms;
    }
    return found;
}

/* Requests that were queued while this broker stood still arrive all at once and prove nothing, so a follower
 * must have fetched without a gap for a while. */
static enum leadership by_follower(const struct broker *b, const struct partition *p,
                                   const struct leader_replica *r)
{
    int64_t recent_ms = loop_now_ms(b->loop) - b->sessions.follower_gap_ms;
    struct fetching f = find_fetching(b, p, r);

    if (f.last_ms <= recent_ms)
        return f.last_ms <= recent_ms - SILENCE_MS ? LEADERSHIP_ABANDONED : LEADERSHIP_DOUBTED;
    if (f.steady_ms <= recent_ms - ELECTION_MS && !election_may_be_recent(b))
        return LEADERSHIP_CONFIRMED;
    return LEADERSHIP_UNCONFIRMED;
}

static enum leadership judge_followers(const struct broker *b, const struct partition *p, bool counts_all)
{
    enum leadership worst = LEADERSHIP_CONFIRMED;

    for (int32_t i = 0; i < p->leader->replicas_n; i++) {
        const struct leader_replica *r = &p->leader->replicas[i];
        enum leadership found;

        if (r->id == p->leader->self || !(counts_all || is_eligible(b, p, r)))
            continue;
        found = by_follower(b, p, r);
        if (found > worst)
            worst = found;
    }
    return worst;
}

enum leadership leadership_of(const struct broker *b, const struct partition *p)
{
    return life_in_session(b) ? LEADERSHIP_CONFIRMED : judge_followers(b, p, allows_unclean_election(b, p));
}

enum leadership leadership_for_clients(const struct broker *b, const struct partition *p)
{
    return life_in_session(b) ? LEADERSHIP_CONFIRMED : judge_followers(b, p, false);
}

static int16_t refuse_from(const struct broker *b, const struct partition *p, enum leadership state)
{
    int16_t error = partition_error(b, p);

    if (!error && leadership_for_clients(b, p) >= state)
        return KF_ERR_NOT_LEADER_OR_FOLLOWER;
    return error;
}

int16_t leadership_error(const struct broker *b, const struct partition *p)
{
    return refuse_from(b, p, LEADERSHIP_DOUBTED);
}

int16_t leadership_replicated_error(const struct broker *b, const struct partition *p)
{
    return refuse_from(b, p, LEADERSHIP_ABANDONED);
}

bool leadership_has_committed(const struct broker *b, const struct partition *p)
{
    const struct partition_state *s;

    if (p->leader)
        return leadership_for_clients(b, p) == LEADERSHIP_CONFIRMED;
    s = state_of(b, p);
    return s && ids_has(s->isr, s->isr_n, b->config->node_id) && life_in_session(b);
}

bool leadership_knows_end(const struct broker *b, const struct partition *p)
{
    return p->leader->epoch_start <= partition_high_watermark(p) &&
           leadership_of(b, p) == LEADERSHIP_CONFIRMED;
}
