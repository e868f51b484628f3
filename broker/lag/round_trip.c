#include "broker/lag/round_trip.h"

#include "broker/coordinator/txn_peers.h"
#include "broker/lag/probe.h"
#include "broker/server/broker.h"
#include "common/invariant.h"
#include "common/map_values.h"

enum { TIMEOUT_MS = 2 * LAG_PROBE_DISK_MS, REFUSAL_MS = 5 * 60 * 1000 };

typedef struct kf_list_offsets_request_list_offsets_topic request_topic;
typedef struct kf_list_offsets_request_list_offsets_partition request_partition;

struct probe {
    struct leader_call *call;
    struct str topic;
    struct lag_position *position;
};

/* A leader that answered without a single probe result. */
struct refusal {
    int64_t broker_epoch, until_ms;
};

/* In the trip's arena. */
struct leader_call {
    struct leader_call *next;
    struct lag_trip *trip;
    int32_t leader;
    int64_t broker_epoch; /* of the leader, before the request was sent */
    size_t probes_n;
    struct lag_position **positions; /* in the order of the request */
    struct kf_list_offsets_request request;
    struct txn_peer_call remote;
    struct lag_prober local;
};

struct lag_trip {
    struct broker *b;
    struct txn_peers *peers;
    void (*done)(void *ctx);
    void *ctx;
    struct arena arena;
    struct map failed;   /* broker IDs */
    struct map refusals; /* by broker ID */
    struct leader_call *calls;
    unsigned waiting_n;
    size_t probes_n;
    struct probe probes[LAG_TRIP_PROBES_MAX];
};

struct lag_trip *lag_trip_new(struct broker *b, void (*done)(void *ctx), void *ctx)
{
    struct lag_trip *t = mem_new(struct lag_trip);

    t->b = b;
    t->peers = txn_peers_new(b, "klamm-lag");
    t->done = done;
    t->ctx = ctx;
    return t;
}

struct lag_trip *lag_trip_free(struct lag_trip *t)
{
    if (!t)
        return NULL;
    for (struct leader_call *c = t->calls; c; c = c->next) {
        lag_prober_cancel(&c->local);
        txn_peers_cancel(&c->remote);
    }
    txn_peers_free(t->peers);
    arena_done(&t->arena);
    map_done(&t->failed);
    map_free_values(&t->refusals);
    mem_free(t);
    return NULL;
}

void lag_trip_forget_failures(struct lag_trip *t)
{
    map_done(&t->failed);
}

bool lag_trip_is_full(const struct lag_trip *t)
{
    return t->probes_n == LAG_TRIP_PROBES_MAX;
}

static int64_t find_broker_epoch(const struct lag_trip *t, int32_t id)
{
    const struct broker_registration *s = image_broker(t->b->image, id);

    return s ? s->epoch : -1;
}

static bool has_refused(const struct lag_trip *t, int32_t leader)
{
    const struct refusal *r = map_get(&t->refusals, &leader, sizeof(leader));

    return r && loop_now_ms(t->b->loop) < r->until_ms && r->broker_epoch == find_broker_epoch(t, leader);
}

static void note_refusal(const struct leader_call *c)
{
    struct refusal *r = mem_new(struct refusal);

    *r = (struct refusal){ c->broker_epoch, loop_now_ms(c->trip->b->loop) + REFUSAL_MS };
    mem_free(map_set(&c->trip->refusals, &c->leader, sizeof(c->leader), r));
}

void lag_trip_add(struct lag_trip *t, int32_t leader, struct str topic, struct lag_position *position)
{
    struct leader_call *c = t->calls;

    INVARIANT(!t->waiting_n && !lag_trip_is_full(t));
    if (leader < 0 || map_get(&t->failed, &leader, sizeof(leader)) || has_refused(t, leader))
        return;
    while (c && c->leader != leader)
        c = c->next;
    if (!c) {
        if (!t->calls) /* not earlier: the last call of a trip is in use while it reports its end */
            arena_clear(&t->arena);
        c = arena_new(&t->arena, struct leader_call);
        *c = (struct leader_call){ .next = t->calls, .trip = t, .leader = leader,
                                   .broker_epoch = find_broker_epoch(t, leader) };
        t->calls = c;
    }
    c->probes_n++;
    t->probes[t->probes_n++] = (struct probe){ c, topic, position };
}

/* Results are matched by position, because a request can repeat a partition. A leader that refuses some of
 * the topics reorders the response. */
static bool matches_request(const struct kf_list_offsets_request *q, const struct kf_list_offsets_response *m)
{
    if (m->topics_n != q->topics_n)
        return false;
    for (int32_t i = 0; i < q->topics_n; i++)
        if (m->topics[i].partitions_n != q->topics[i].partitions_n ||
            !str_eq(m->topics[i].name, q->topics[i].name))
            return false;
    return true;
}

static bool has_probe_results(const struct kf_list_offsets_response *m)
{
    for (int32_t i = 0; i < m->topics_n; i++)
        if (m->topics[i].partitions_n > 0 && m->topics[i].partitions[0].leader_epoch == LAG_PROBE_EPOCH)
            return true;
    return false;
}

static void store_results(const struct leader_call *c, const struct kf_list_offsets_response *m)
{
    struct lag_position **position = c->positions;
    int64_t wall_ms = clock_wall_ms();

    for (int32_t i = 0; i < m->topics_n; i++)
        for (int32_t k = 0; k < m->topics[i].partitions_n; k++, position++) {
            const struct kf_list_offsets_response_list_offsets_partition_response *result =
                &m->topics[i].partitions[k];

            if (!result->error_code && result->offset >= 0 &&
                result->partition_index == (*position)->partition)
                lag_position_set(*position, result->offset, result->timestamp, wall_ms);
        }
}

/* `m` is NULL after a failure. */
static void finish_call(struct leader_call *c, const struct kf_list_offsets_response *m)
{
    struct lag_trip *t = c->trip;

    if (!m)
        (void)map_set(&t->failed, &c->leader, sizeof(c->leader), t);
    else if (!has_probe_results(m))
        note_refusal(c);
    else if (matches_request(&c->request, m))
        store_results(c, m);
    if (--t->waiting_n)
        return;
    t->calls = NULL;
    t->probes_n = 0;
    t->done(t->ctx);
}

static void finish_remote(struct txn_peer_call *call, err_t e, const void *answer)
{
    finish_call(container_of(call, struct leader_call, remote), e ? NULL : answer);
}

static void finish_local(struct lag_prober *p)
{
    finish_call(container_of(p, struct leader_call, local), p->response);
}

static void build_request(struct lag_trip *t, struct leader_call *c)
{
    request_partition *partitions = arena_array(&t->arena, c->probes_n, sizeof(*partitions));
    struct kf_list_offsets_request *q = &c->request;
    size_t n = 0;

    kf_init(&kf_list_offsets_request_schema, q);
    q->replica_id = LAG_PROBE_REPLICA;
    q->topics = arena_array(&t->arena, c->probes_n, sizeof(*q->topics));
    c->positions = (struct lag_position **)arena_array(&t->arena, c->probes_n, sizeof(struct lag_position *));
    for (const struct probe *p = t->probes; p < t->probes + t->probes_n; p++) {
        if (p->call != c)
            continue;
        if (!q->topics_n || !str_eq(q->topics[q->topics_n - 1].name, p->topic))
            q->topics[q->topics_n++] = (request_topic){ .name = p->topic, .partitions = &partitions[n] };
        q->topics[q->topics_n - 1].partitions_n++;
        partitions[n] = (request_partition){
            .partition_index = p->position->partition,
            .current_leader_epoch = -1,
            .timestamp = lag_probe_encode(p->position->committed, p->position->oldest_ms >= 0),
        };
        c->positions[n++] = p->position;
    }
}

bool lag_trip_send(struct lag_trip *t)
{
    for (struct leader_call *c = t->calls; c; c = c->next) {
        build_request(t, c);
        t->waiting_n++;
        if (c->leader == t->b->config->node_id) {
            lag_prober_start(&c->local, t->b, &c->request, &t->arena, finish_local);
            continue;
        }
        c->remote = (struct txn_peer_call){ .api_key = KF_API_LIST_OFFSETS, .message = &c->request,
                                            .timeout_ms = TIMEOUT_MS, .done = finish_remote };
        list_init(&c->remote.node);
        txn_peers_send(t->peers, c->leader, &c->remote);
    }
    return t->waiting_n > 0;
}
