/* When nobody is known to have all of a partition (no ISR, no ELR: every broker that was there has
 * come back from what may have been a power cut), its replicas are asked how far their logs go, and
 * the one with the most leads: a process that died has everything still, whatever its broker could
 * say when it registered.
 *
 *   core.ends_wanted --> ListOffsets to every broker of such a partition --all answered, or late-->
 * elected
 *
 * The replicas are also asked when all eligible ones are damaged: a damaged replica answers with the end that
 * its log had, and another leads only if it has as much.
 *
 * Apache Kafka's brokers answer for replicas that do not lead too, to replica -2 (its tools for
 * debugging). */
#include "broker/controller/shell_internal.h"

#include "api/kafka/msg/list_offsets.h"
#include "broker/config/config.h"
#include "common/log.h"

enum {
    ASK_MS = 2000,
    WAIT_MS = 10000, /* for replicas that are away: what takes one machine often takes others */
    PARTITIONS_MAX = 1000,
    DEBUGGING_REPLICA = -2,
    LATEST = -1,
};

/* A partition, and what its replicas have of it. */
struct ends_entry {
    struct uuid topic_id;
    char *topic;
    int32_t partition;
    struct log_reach *answers; /* owned */
    int32_t answers_n;
    bool last_leader; /* has answered: without it nobody knows how far the log went */
};

struct ends_peer {
    struct ends_ask *a;
    int32_t id;
    struct kf_channel *channel;
    struct arena arena;
    bool done;
};

struct ends_ask {
    struct controller *c;
    struct ends_entry entries[PARTITIONS_MAX];
    int entries_n;
    struct ends_peer *peers;
    int peers_n, left;
    struct loop_task end;
};

static bool is_up(const struct controller *c, int32_t id)
{
    const struct broker_registration *b = image_broker(c->image, id);

    return b && !b->fenced && !b->in_controlled_shutdown;
}

/* The last leader of a partition that nobody is known to have all of, once it is back; else -1. */
static int32_t last_leader(struct controller *c, const struct partition_state *p)
{
    int32_t last = p->replicas_n > 1 ? core_doubtful_leader(&c->core, p) : -1;

    return last >= 0 && is_up(c, last) ? last : -1;
}

/* `last` has waited long enough for the others. */
static bool is_late(struct controller *c, int32_t last)
{
    return loop_now_ms(c->loop) - core_contact(&c->core, last)->back_ms >= WAIT_MS;
}

static bool all_up(const struct controller *c, const struct partition_state *p)
{
    for (int32_t i = 0; i < p->replicas_n; i++)
        if (!is_up(c, p->replicas[i]))
            return false;
    return true;
}

static const struct partition_state *state_of(const struct controller *c,
                                              const struct ends_entry *e)
{
    const struct topic_state *t = image_topic_by_id(c->image, &e->topic_id);

    return core_partition(t, e->partition);
}

/* --- the end --- */

void ends_ask_stop(struct controller *c)
{
    struct ends_ask *a = c->ends;

    if (!a)
        return;
    for (int i = 0; i < a->peers_n; i++) {
        kf_channel_free(a->peers[i].channel);
        arena_done(&a->peers[i].arena);
    }
    for (int i = 0; i < a->entries_n; i++) {
        mem_free(a->entries[i].topic);
        mem_free(a->entries[i].answers);
    }
    loop_undefer(c->loop, &a->end);
    mem_free(a->peers);
    mem_free(a);
    c->ends = NULL;
}

static bool elect(struct controller *c, const struct ends_entry *e, const struct log_reach *r)
{
    OWNED_ARENA arena = { 0 };
    struct call k = { &c->core, &arena, 0, loop_now_ms(c->loop), c->next_offset, &c->decided,
                      .wall_ms = clock_wall_ms() };
    bool leads = core_elect_longest(&k, &e->topic_id, e->partition, r->replica);

    if (leads)
        log_event(LOG_WARN, "longest_log_leads",
                  "topic=%s partition=%d replica=%d epoch=%d end=%lld", e->topic, e->partition,
                  r->replica, r->epoch, (long long)r->end);
    controller_commit(c);
    return leads;
}

static int32_t count_up(const struct controller *c, const struct partition_state *p)
{
    int32_t n = 0;

    for (int32_t i = 0; i < p->replicas_n; i++)
        n += is_up(c, p->replicas[i]);
    return n;
}

/* A broker that is up but did not answer is asked again later; one that returns causes an election. */
static void elect_substitute(struct controller *c, const struct ends_entry *e,
                             const struct partition_state *p)
{
    const struct log_reach *substitute = core_find_substitute(p, e->answers, e->answers_n);

    if (substitute)
        (void)elect(c, e, substitute);
    else if (e->answers_n < count_up(c, p))
        c->core.ends_wanted = true;
}

/* One that is up and has not answered may have most: it is asked again. A last leader that does not
 * answer leads in the end, as with Apache Kafka; so it does when who has most is up and may not. */
static void elect_longest(struct controller *c, struct ends_entry *e)
{
    const struct partition_state *p = state_of(c, e);
    int32_t last = p ? last_leader(c, p) : -1;
    const struct log_reach back = { last, -1, -1 }, *most = &back;

    if (p && core_needs_substitute(p))
        elect_substitute(c, e, p);
    if (last < 0)
        return;
    if (e->answers_n < p->replicas_n && !is_late(c, last)) {
        c->core.ends_wanted = true;
        return;
    }
    if (e->last_leader)
        most = core_longest(&c->core, p, e->answers, e->answers_n);
    if (!elect(c, e, most) && is_late(c, last) && is_up(c, most->replica))
        elect(c, e, &back);
}

static void end(struct loop_task *t)
{
    struct ends_ask *a = container_of(t, struct ends_ask, end);
    struct controller *c = a->c;

    for (int i = 0; i < a->entries_n && c->active; i++)
        elect_longest(c, &a->entries[i]);
    ends_ask_stop(c);
}

static void peer_done(struct ends_peer *p)
{
    if (p->done)
        return;
    p->done = true;
    if (--p->a->left == 0)
        loop_defer(p->a->c->loop, &p->a->end);
}

/* --- one broker --- */

static void note_end(struct ends_ask *a, int32_t replica, struct str topic,
                     const struct kf_list_offsets_response_list_offsets_partition_response *r)
{
    for (int i = 0; i < a->entries_n; i++) {
        struct ends_entry *e = &a->entries[i];
        const struct partition_state *s = state_of(a->c, e);

        if (!s || e->partition != r->partition_index || !str_is(topic, e->topic) || r->error_code ||
            r->offset < 0)
            continue;
        e->last_leader |= last_leader(a->c, s) == replica;
        e->answers = mem_resize_array(e->answers, (size_t)e->answers_n + 1, sizeof(*e->answers));
        e->answers[e->answers_n++] = (struct log_reach){ replica, r->leader_epoch, r->offset };
    }
}

static void answered(void *ctx, err_t e, const void *msg, int16_t version)
{
    const struct kf_list_offsets_response *m = msg;
    struct ends_peer *p = ctx;

    (void)version;
    for (int32_t t = 0; !e && t < m->topics_n; t++)
        for (int32_t i = 0; i < m->topics[t].partitions_n; i++)
            note_end(p->a, p->id, m->topics[t].name, &m->topics[t].partitions[i]);
    peer_done(p);
}

/* A topic a partition: there are few. */
static void *question(struct ends_peer *p)
{
    struct kf_list_offsets_request *q = arena_new(&p->arena, struct kf_list_offsets_request);

    kf_init(&kf_list_offsets_request_schema, q);
    q->replica_id = DEBUGGING_REPLICA;
    q->topics = arena_array(&p->arena, (size_t)p->a->entries_n, sizeof(*q->topics));
    for (int i = 0; i < p->a->entries_n; i++) {
        const struct ends_entry *e = &p->a->entries[i];
        const struct partition_state *s = state_of(p->a->c, e);
        __typeof__(q->topics) t = &q->topics[q->topics_n];

        if (!s || !ids_has(s->replicas, s->replicas_n, p->id))
            continue;
        t->name = str_of(e->topic);
        t->partitions = arena_new(&p->arena, __typeof__(*t->partitions));
        *t->partitions = (__typeof__(*t->partitions)){ e->partition, -1, LATEST };
        t->partitions_n = 1;
        q->topics_n++;
    }
    return q;
}

static void up(void *ctx)
{
    struct ends_peer *p = ctx;

    if (kf_channel_call(p->channel,
                        &(struct kf_call){ .api_key = KF_API_LIST_OFFSETS,
                                           .version_max = -1,
                                           .msg = question(p),
                                           .timeout_ms = ASK_MS,
                                           .done = answered,
                                           .ctx = p },
                        NULL))
        peer_done(p);
}

static void down(void *ctx, err_t e, const char *reason)
{
    (void)e;
    (void)reason;
    peer_done(ctx);
}

/* A listener of the broker that we can speak with; NULL when it has none. */
static const struct endpoint *endpoint_of(const struct controller *c, const struct broker_registration *b)
{
    int16_t protocol = kf_security_has_tls(c->o.to_brokers) ? PROTOCOL_SSL : PROTOCOL_PLAINTEXT;

    for (int32_t i = 0; i < b->endpoints_n; i++)
        if (b->endpoints[i].security_protocol == protocol)
            return &b->endpoints[i];
    return NULL;
}

static void ask_broker(struct ends_ask *a, const struct broker_registration *b)
{
    const struct endpoint *to = endpoint_of(a->c, b);
    struct ends_peer *p = &a->peers[a->peers_n];

    if (!to || !is_up(a->c, b->id))
        return;
    *p = (struct ends_peer){ .a = a, .id = b->id };
    if (kf_channel_new(&(struct kf_channel_options){ .loop = a->c->loop,
                                                     .host = to->host,
                                                     .port = to->port,
                                                     .client_id = "klamm-controller",
                                                     .security = a->c->o.to_brokers,
                                                     .connect_timeout_ms = ASK_MS,
                                                     .up = up,
                                                     .down = down,
                                                     .ctx = p },
                       &p->channel, NULL))
        return;
    a->peers_n++;
    a->left++;
}

/* --- the begin --- */

static void add_entry(struct ends_ask *a, const struct topic_state *t, int32_t partition)
{
    a->entries[a->entries_n++] = (struct ends_entry){
        .topic_id = t->id,
        .topic = mem_strdup(t->name),
        .partition = partition,
    };
}

/* The core wants to know again of those that wait for somebody, and of those that are too many. */
static void gather(struct ends_ask *a)
{
    struct controller *c = a->c;
    const struct topic_state *t;

    for (size_t at = 0; (t = image_topic_next(c->image, &at));)
        for (int32_t i = 0; i < t->partitions_n; i++) {
            int32_t last = last_leader(c, &t->partitions[i]);

            if (last < 0 && !core_needs_substitute(&t->partitions[i]))
                continue;
            if (a->entries_n < PARTITIONS_MAX &&
                (last < 0 || is_late(c, last) || all_up(c, &t->partitions[i])))
                add_entry(a, t, i);
            else
                c->core.ends_wanted = true;
        }
}

void ends_ask_begin(struct controller *c)
{
    const struct broker_registration *b;
    struct ends_ask *a;
    size_t at = 0, n = 0;

    if (!c->active || c->ends || !c->core.ends_wanted)
        return;
    c->core.ends_wanted = false;
    a = c->ends = mem_new(struct ends_ask);
    a->c = c;
    a->end.run = end;
    gather(a);
    while (image_broker_next(c->image, &at))
        n++;
    a->peers = mem_zero((n + 1) * sizeof(*a->peers));
    for (at = 0; a->entries_n && (b = image_broker_next(c->image, &at));)
        ask_broker(a, b);
    if (!a->left)
        loop_defer(c->loop, &a->end);
}
