#include "broker/coordinator/groups.h"

#include "api/kafka/batch.h"
#include "broker/group/assignor.h"
#include "broker/metadata/topic_name.h"
#include "broker/replica/txn_marker.h"
#include "broker/server/leadership.h"
#include "broker/coordinator/groups_internal.h"

#include "broker/config/topic_config.h"
#include "broker/coordinator/internal_topics.h"
#include "broker/coordinator/share_jobs.h"
#include "common/clock.h"
#include "common/invariant.h"
#include "common/list_take.h"
#include "common/log.h"
#include "common/map_values.h"

enum { TIMERS_PER_TURN = 64, TIMERS_MS_PER_TURN = 5, DOUBT_MS = 30000, HOLD_MS = 100, HOLDS_MAX = 100 };

/* Tells the core when an assignment is in the log for good. */
struct commit_note {
    struct append_wait wait;
    struct list node;
    struct group_shard *shard;
    struct str group; /* behind the struct */
    int32_t generation;
    bool due;
};

static void run(struct group_shard *sh, const struct group_event *ev);

static struct group_shard *group_shard(struct shard *s)
{
    return container_of(s, struct group_shard, s);
}

/* ---- answers ---- */

static void finish(struct group_ask *a)
{
    append_wait_cancel(&a->wait);
    list_remove(&a->by_time.node);
    a->done(a);
}

static void replicated(struct append_wait *w, int16_t error)
{
    struct group_ask *a = container_of(w, struct group_ask, wait);

    /* That the in-sync set has shrunk since does not undo what all of it has. */
    if (error && error != KF_ERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND)
        group_call_error(&a->call, KF_ERR_NOT_COORDINATOR);
    finish(a);
}

static void timed_out(struct ask_time *t)
{
    struct group_ask *a = container_of(t, struct group_ask, by_time);

    group_call_error(&a->call, KF_ERR_COORDINATOR_NOT_AVAILABLE);
    finish(a);
}

static void deliver(struct group_shard *sh, struct group_ask *a)
{
    if (!a->call.failed && a->call.required >= 0 &&
        append_wait_begin(sh->s.p, &a->wait, a->call.required, replicated))
        ask_times_begin(&sh->g->waiting, &a->by_time);
    else
        finish(a);
}

/* An answer may bring the next request of its connection, but never in the same stack. */
static void deliver_all(struct group_shard *sh, struct list *answered)
{
    while (!list_empty(answered)) {
        struct group_call *call = list_item(answered->next, struct group_call, node);

        list_remove(&call->node);
        deliver(sh, container_of(call, struct group_ask, call));
    }
}

/* ---- notes ---- */

static void note_free(struct commit_note *n)
{
    append_wait_cancel(&n->wait);
    list_remove(&n->node);
    mem_free(n);
}

/* Called from within a follower's fetch or an append, which the core must not see: later. */
static void note_due(struct append_wait *w, int16_t error)
{
    struct commit_note *n = container_of(w, struct commit_note, wait);

    if (error && error != KF_ERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND) {
        note_free(n); /* not the leader any more */
        return;
    }
    n->due = true;
    loop_defer(n->shard->g->b->loop, &n->shard->tell);
}

static void tell_core(struct loop_task *t)
{
    struct group_shard *sh = container_of(t, struct group_shard, tell);

    list_each (node, &sh->notes) {
        struct commit_note *n = list_item(node, struct commit_note, node);
        struct group_event ev = { .kind = GROUP_COMMITTED,
                                  .group_id = n->group,
                                  .generation = n->generation };

        if (!n->due)
            continue;
        run(sh, &ev);
        note_free(n);
    }
}

static void note_begin(struct group_shard *sh, const struct group_out *out, int64_t end)
{
    struct commit_note *n = mem_zero(sizeof(*n) + out->note_group.n + 1);

    memcpy(n + 1, out->note_group.p, out->note_group.n);
    n->group = str_make((const char *)(n + 1), out->note_group.n);
    n->generation = out->note_generation;
    n->shard = sh;
    list_push(&sh->notes, &n->node);
    if (!append_wait_begin(sh->s.p, &n->wait, end, note_due))
        note_due(&n->wait, KF_ERR_NONE);
}

/* ---- steps ---- */

static void put_batch(struct group_shard *sh, const struct group_out *out, int64_t wall_ms)
{
    int flags = out->producer_id >= 0 ? KF_ATTR_TRANSACTIONAL : 0;
    struct kf_batch_builder builder;

    buf_clear(&sh->s.batch);
    kf_batch_begin(&builder, &sh->s.batch, 0, sh->s.p->leader_epoch, (int16_t)(sh->g->codec | flags));
    for (int i = 0; i < out->records_n; i++)
        kf_batch_put(&builder, wall_ms, out->records[i].key, out->records[i].value, NULL, 0);
    if (out->producer_id >= 0)
        kf_batch_producer(&builder, out->producer_id, out->producer_epoch, -1);
    MUST(kf_batch_end(&builder) == ERR_OK);
}

static struct append_result append(struct group_shard *sh, const struct group_out *out,
                                   int64_t wall_ms)
{
    int16_t error = partition_error(sh->g->b, sh->s.p);
    struct head head;

    if (error)
        return (struct append_result){ .error = error };
    put_batch(sh, out, wall_ms);
    MUST(head_parse(sh->s.batch.p, &head));
    return append_with_ticket(sh->g->b, sh->s.p, sh->s.batch.p, sh->s.batch.n, &head, true, wall_ms,
                              out->ticket, NULL);
}

static void write_records(struct group_shard *sh, const struct group_context *c,
                          struct group_out *out)
{
    struct append_result at = append(sh, out, c->wall_ms);

    if (at.error) {
        log_event(LOG_WARN, "group_records_refused", "partition=%d records=%d error=%s",
                  sh->s.p->index, out->records_n, kf_error_name(at.error));
        groups_refused(sh->core, c, out, at.error);
        return;
    }
    groups_appended(sh->core, c, out, at.last_offset + 1);
    if (out->note)
        note_begin(sh, out, at.last_offset + 1);
}

/* Only who joins may need an id; the system's random numbers cost a call. */
static bool may_need_id(const struct group_event *ev)
{
    return ev->kind == GROUP_CALL &&
           (ev->call->api == GROUP_JOIN || ev->call->api == GROUP_CONSUMER_HEARTBEAT);
}

static struct group_context context(const struct group_shard *sh, bool id)
{
    struct group_context c = { .now_ms = loop_now_ms(sh->g->b->loop),
                               .wall_ms = clock_wall_ms(),
                               .image = sh->g->b->image };

    if (id)
        c.fresh = uuid_random();
    return c;
}

static void arm(struct group_shard *sh)
{
    int64_t next = groups_next_timer(sh->core);

    if (next == INT64_MAX)
        loop_timer_clear(sh->g->b->loop, &sh->timer);
    else if (!sh->timer.slot || sh->timer.at_ms != next)
        loop_timer_set(sh->g->b->loop, &sh->timer, next);
}

static void share_state_initialized(struct share_job *j)
{
    OWNED_ARENA a = { 0 };
    struct group_share_part *done = arena_array(&a, (size_t)j->n, sizeof(*done));
    struct group_event ev = { .kind = GROUP_SHARE_INITIALIZED, .group_id = j->group, .parts = done };

    for (int32_t i = 0; i < j->n; i++)
        if (!j->v[i].persist.ask.error)
            done[ev.parts_n++] = j->v[i].part;
        else
            log_event(LOG_WARN, "share_state_not_initialized",
                      "group=\"%.*s\" topic=%s partition=%d error=%s", STR_ARG(j->group),
                      uuid_print(&j->v[i].part.topic).text, j->v[i].part.partition,
                      kf_error_name(j->v[i].persist.ask.error));
    groups_tell(j->b, j->group, &ev);
}

/* What a heartbeat wants; then the group is told. */
static void initialize_share_state(struct broker *b, const struct group_out *out)
{
    (void)share_job_begin(b, SHARE_ASK_INITIALIZE, out->share_group, out->share_epoch,
                          out->share_parts, out->share_parts_n, share_state_initialized, NULL);
}

/* Records that cannot fit into a batch are refused before all of them are encoded. */
static size_t get_records_bytes_max(const struct group_shard *sh)
{
    enum { UNCOMPRESSED_BYTES_MAX = 32 << 20 };
    size_t batch_bytes = (size_t)sh->s.p->topic->config.max_message_bytes;

    return sh->g->codec && batch_bytes < UNCOMPRESSED_BYTES_MAX ? UNCOMPRESSED_BYTES_MAX : batch_bytes;
}

static void run(struct group_shard *sh, const struct group_event *ev)
{
    struct group_context c = context(sh, may_need_id(ev));
    OWNED_ARENA arena = { 0 };
    struct group_out out;
    struct list answered;

    if (ev->kind == GROUP_TIMER) /* old offsets go */
        c.wall_ms = age_now_ms(&sh->g->b->age);
    group_out_init(&out, &arena);
    out.records_bytes_max = get_records_bytes_max(sh);
    groups_step(sh->core, &c, ev, &out);
    if (out.records_bytes > out.records_bytes_max)
        log_event(LOG_WARN, "group_records_refused", "partition=%d error=%s", sh->s.p->index,
                  kf_error_name(KF_ERR_MESSAGE_TOO_LARGE));
    if (out.records_n)
        write_records(sh, &c, &out);
    if (out.share_parts_n)
        initialize_share_state(sh->g->b, &out);
    list_take(&out.answered, &answered);
    arm(sh);
    if (out.again)
        run(sh, &(struct group_event){ .kind = GROUP_CALL, .call = out.again });
    deliver_all(sh, &answered);
}

static void timer_due(struct loop_timer *t)
{
    struct group_shard *sh = container_of(t, struct group_shard, timer);
    struct group_event ev = { .kind = GROUP_TIMER };
    int64_t now_ms = loop_now_ms(sh->g->b->loop);

    for (int i = 0; i < TIMERS_PER_TURN && groups_next_timer(sh->core) <= now_ms; i++) {
        run(sh, &ev);
        if (clock_mono_ms() - now_ms > TIMERS_MS_PER_TURN)
            break;
    }
}

/* ---- shards ---- */

static struct shard *make_shard(struct broker *b)
{
    struct group_shard *sh = mem_new(struct group_shard);

    sh->g = b->coordinator;
    sh->core = groups_new(&sh->g->config);
    sh->timer.fire = timer_due;
    sh->tell.run = tell_core;
    list_init(&sh->notes);
    return &sh->s;
}

/* A record that this version does not know is no fault. */
static err_t load_record(struct shard *s, const struct kf_record *r)
{
    const struct kf_batch *batch = s->load.batch;
    struct group_record record = { r->key, r->value };
    struct groups *core = group_shard(s)->core;
    err_t e = batch->attributes & KF_ATTR_TRANSACTIONAL
                  ? groups_load_txn(core, &record, batch->producer_id, r->offset + 1)
                  : groups_load(core, &record, r->offset + 1);

    return e == ERR_CORRUPT ? e : ERR_OK;
}

static void load_marker(struct shard *s)
{
    const struct kf_batch *batch = s->load.batch;
    struct producer_marker m;

    if (txn_marker_parse(batch->bytes, &m))
        groups_marked(group_shard(s)->core, m.producer_id, m.commit, batch->last_offset + 1);
}

static size_t count_groups(struct shard *s)
{
    return groups_n(group_shard(s)->core);
}

static void shard_loaded(struct shard *s)
{
    struct group_shard *sh = group_shard(s);
    struct group_context c = context(sh, false);
    OWNED_ARENA arena = { 0 };
    struct group_out out;

    group_out_init(&out, &arena);
    groups_loaded(sh->core, &c, &out);
    INVARIANT(!out.records_n && list_empty(&out.answered));
    arm(sh);
}

static void drop_shard(struct shard *s)
{
    struct group_shard *sh = group_shard(s);
    struct group_out out;
    struct list answered;

    loop_timer_clear(sh->g->b->loop, &sh->timer);
    loop_undefer(sh->g->b->loop, &sh->tell);
    list_each (node, &sh->notes)
        note_free(list_item(node, struct commit_note, node));
    group_out_init(&out, NULL);
    groups_abandon(sh->core, &out, KF_ERR_NOT_COORDINATOR);
    list_take(&out.answered, &answered);
    deliver_all(sh, &answered);
    groups_free(sh->core);
    mem_free(sh);
}

static const struct shard_kind group_shards = {
    .topic = GROUPS_TOPIC,
    .loaded = "groups_loaded",
    .not_loaded = "groups_not_loaded",
    .skipped = "group_record_skipped",
    .items = "groups",
    .make = make_shard,
    .record = load_record,
    .control = load_marker,
    .count = count_groups,
    .serve = shard_loaded,
    .drop = drop_shard,
};

void groups_lead(struct broker *b, struct partition *p)
{
    shards_lead(&b->coordinator->shards, p);
}

void groups_stop(struct broker *b, struct partition *p, int16_t error)
{
    (void)error; /* who waits here hears NOT_COORDINATOR */
    shards_stop(&b->coordinator->shards, p);
}

/* ---- the coordinator ---- */

/* "org.apache.kafka.coordinator.group.assignor.UniformAssignor" is uniform; a class that is not
 * Kafka's own cannot be run here. */
static const struct assignor *assignor_of(struct str item)
{
    static const struct {
        const char *class_name, *name;
    } known[] = {
        { "org.apache.kafka.coordinator.group.assignor.UniformAssignor", "uniform" },
        { "org.apache.kafka.coordinator.group.assignor.RangeAssignor", "range" },
    };

    for (size_t i = 0; i < ARRAY_LEN(known); i++)
        if (str_is(item, known[i].class_name))
            return assignor_find(str_of(known[i].name));
    return assignor_find(item);
}

static void read_assignors(const struct config *c, struct group_config *ret)
{
    const char *at = config_text(c, "group.consumer.assignors");
    struct str item;

    while (at && config_next_item(&at, &item) && ret->assignors_n < ARRAY_LEN(ret->assignors)) {
        const struct assignor *a = assignor_of(item);

        if (a)
            ret->assignors[ret->assignors_n++] = a;
        else
            log_event(LOG_WARN, "assignor_unknown", "name=%.*s", STR_ARG(item));
    }
    if (!ret->assignors_n)
        ret->assignors[ret->assignors_n++] = &assignors[0];
}

static bool names_protocol(const struct config *c, const char *protocol)
{
    const char *at = config_text(c, "group.coordinator.rebalance.protocols");
    struct str item;

    while (at && config_next_item(&at, &item))
        if (str_is(item, protocol))
            return true;
    return false;
}

static bool policy_is(const struct config *c, const char *a, const char *b)
{
    const char *policy = config_text(c, "group.consumer.migration.policy");

    return policy && (!strcasecmp(policy, a) || !strcasecmp(policy, b));
}

/* As Kafka does with an interval out of its bounds. */
static int32_t between(int64_t ms, int32_t low, int32_t high)
{
    return ms < low ? low : ms > high ? high : (int32_t)ms;
}

static void read_consumer_config(const struct config *c, struct group_config *ret)
{
    ret->consumer_enabled = names_protocol(c, "consumer");
    ret->consumer_session_ms = (int32_t)config_int(c, "group.consumer.session.timeout.ms");
    ret->consumer_session_ms_min = (int32_t)config_int(c, "group.consumer.min.session.timeout.ms");
    ret->consumer_session_ms_max = (int32_t)config_int(c, "group.consumer.max.session.timeout.ms");
    ret->consumer_heartbeat_ms = (int32_t)config_int(c, "group.consumer.heartbeat.interval.ms");
    ret->consumer_heartbeat_ms_min =
        (int32_t)config_int(c, "group.consumer.min.heartbeat.interval.ms");
    ret->consumer_heartbeat_ms_max =
        (int32_t)config_int(c, "group.consumer.max.heartbeat.interval.ms");
    ret->consumer_size_max = (int32_t)config_int(c, "group.consumer.max.size");
    ret->consumer_assignment_ms_min =
        (int32_t)config_int(c, "group.consumer.min.assignment.interval.ms");
    ret->consumer_assignment_ms_max =
        (int32_t)config_int(c, "group.consumer.max.assignment.interval.ms");
    ret->regex_refresh_ms = config_int(c, "group.consumer.regex.refresh.interval.ms");
    ret->upgrade = policy_is(c, "upgrade", "bidirectional");
    ret->downgrade = policy_is(c, "downgrade", "bidirectional");
    ret->hurry = true;
    read_assignors(c, ret);
}

static struct group_config read_config(const struct config *c)
{
    struct group_config ret = {
        .session_ms_min = (int32_t)config_int(c, "group.min.session.timeout.ms"),
        .session_ms_max = (int32_t)config_int(c, "group.max.session.timeout.ms"),
        .initial_rebalance_delay_ms = (int32_t)config_int(c, "group.initial.rebalance.delay.ms"),
        .size_max = (int32_t)config_int(c, "group.max.size"),
        .metadata_bytes_max = (int32_t)config_int(c, "offset.metadata.max.bytes"),
        .retention_ms = config_int(c, "offsets.retention.minutes") * 60000,
        .retention_check_ms = config_int(c, "offsets.retention.check.interval.ms"),
    };

    read_consumer_config(c, &ret);
    return ret;
}

static void read_share_config(const struct config *c, struct group_config *ret)
{
    ret->share_session_ms = (int32_t)config_int(c, "group.share.session.timeout.ms");
    ret->share_session_ms_min = (int32_t)config_int(c, "group.share.min.session.timeout.ms");
    ret->share_session_ms_max = (int32_t)config_int(c, "group.share.max.session.timeout.ms");
    ret->share_heartbeat_ms = (int32_t)config_int(c, "group.share.heartbeat.interval.ms");
    ret->share_heartbeat_ms_min = (int32_t)config_int(c, "group.share.min.heartbeat.interval.ms");
    ret->share_heartbeat_ms_max = (int32_t)config_int(c, "group.share.max.heartbeat.interval.ms");
    ret->share_assignment_ms_min =
        (int32_t)config_int(c, "group.share.min.assignment.interval.ms");
    ret->share_assignment_ms_max =
        (int32_t)config_int(c, "group.share.max.assignment.interval.ms");
    ret->share_size_max = (int32_t)config_int(c, "group.share.max.size");
    ret->share_retry_ms = (int32_t)config_int(c, "group.share.initialize.retry.interval.ms");
}

static void read_streams_config(const struct config *c, struct group_config *ret)
{
    ret->streams_enabled = names_protocol(c, "streams");
    ret->streams_session_ms = (int32_t)config_int(c, "group.streams.session.timeout.ms");
    ret->streams_session_ms_min = (int32_t)config_int(c, "group.streams.min.session.timeout.ms");
    ret->streams_session_ms_max = (int32_t)config_int(c, "group.streams.max.session.timeout.ms");
    ret->streams_heartbeat_ms = (int32_t)config_int(c, "group.streams.heartbeat.interval.ms");
    ret->streams_heartbeat_ms_min =
        (int32_t)config_int(c, "group.streams.min.heartbeat.interval.ms");
    ret->streams_heartbeat_ms_max =
        (int32_t)config_int(c, "group.streams.max.heartbeat.interval.ms");
    ret->streams_assignment_ms_min =
        (int32_t)config_int(c, "group.streams.min.assignment.interval.ms");
    ret->streams_assignment_ms_max =
        (int32_t)config_int(c, "group.streams.max.assignment.interval.ms");
    ret->streams_size_max = (int32_t)config_int(c, "group.streams.max.size");
    ret->streams_delay_ms = (int32_t)config_int(c, "group.streams.initial.rebalance.delay.ms");
    ret->streams_standbys = (int32_t)config_int(c, "group.streams.num.standby.replicas");
    ret->streams_standbys_max = (int32_t)config_int(c, "group.streams.max.standby.replicas");
}

static void read_intervals(const struct config_levels *l, struct group_config *c)
{
    c->consumer_assignment_ms = between(broker_config_int(l, "group.consumer.assignment.interval.ms"),
                                        c->consumer_assignment_ms_min, c->consumer_assignment_ms_max);
    c->share_assignment_ms = between(broker_config_int(l, "group.share.assignment.interval.ms"),
                                     c->share_assignment_ms_min, c->share_assignment_ms_max);
    c->streams_assignment_ms = between(broker_config_int(l, "group.streams.assignment.interval.ms"),
                                       c->streams_assignment_ms_min, c->streams_assignment_ms_max);
}

void groups_configured(struct broker *b, const struct config_levels *l)
{
    if (b->coordinator)
        read_intervals(l, &b->coordinator->config);
}

static void ask_again(struct ask_time *t)
{
    struct group_ask *a = container_of(t, struct group_ask, by_time);

    groups_ask(a->coordinator->b, a);
}

struct coordinator *coordinator_new(struct broker *b)
{
    struct coordinator *g = mem_new(struct coordinator);
    struct config_levels l = config_levels(b->config, b->image);

    g->b = b;
    g->config = read_config(b->config);
    read_share_config(b->config, &g->config);
    read_streams_config(b->config, &g->config);
    read_intervals(&l, &g->config);
    share_jobs_init(&g->share_jobs, b->loop);
    g->codec = (int16_t)config_int(b->config, "offsets.topic.compression.codec");
    if (g->codec < 0 || g->codec > KF_ATTR_CODEC)
        g->codec = 0;
    ask_times_init(&g->waiting, b->loop, config_int(b->config, "offsets.commit.timeout.ms"),
                   timed_out);
    ask_times_init(&g->held, b->loop, HOLD_MS, ask_again);
    shards_init(&g->shards, b, &group_shards);
    return g;
}

struct coordinator *coordinator_free(struct coordinator *g)
{
    if (!g)
        return NULL;
    shards_done(&g->shards);
    share_jobs_cancel_all(&g->share_jobs);
    map_free_values(&g->refused_topics);
    ask_times_done(&g->waiting);
    ask_times_done(&g->held);
    mem_free(g);
    return NULL;
}

/* ---- asking ---- */

bool groups_consumer_enabled(const struct broker *b)
{
    return b->coordinator->config.consumer_enabled && image_feature(b->image, "group.version") >= 1;
}

static bool streams_enabled(const struct broker *b)
{
    return b->coordinator->config.streams_enabled && image_feature(b->image, "streams.version") >= 1;
}

/* Another coordinator may have accepted commits that this one lacks (0013). librdkafka does not repeat an
 * OffsetFetch after NOT_COORDINATOR, so a member is first told that its offsets may still change. */
static int16_t doubt(const struct broker *b, const struct shard *s, struct group_call *call)
{
    enum leadership leadership = leadership_for_clients(b, s->p);

    if (call->api != GROUP_OFFSET_FETCH)
        return leadership >= LEADERSHIP_DOUBTED ? KF_ERR_NOT_COORDINATOR : KF_ERR_NONE;
    if (leadership == LEADERSHIP_CONFIRMED)
        return KF_ERR_NONE;
    call->doubtful = call->stable && (leadership < LEADERSHIP_ABANDONED || life_was_in_session(b, DOUBT_MS));
    return call->doubtful ? KF_ERR_NONE : KF_ERR_NOT_COORDINATOR;
}

/* An OffsetFetch without RequireStable has no error that every client retries, so it waits while the
 * followers may still confirm this broker. */
static bool should_hold(const struct broker *b, const struct shard *s, const struct group_ask *a)
{
    enum leadership leadership = leadership_for_clients(b, s->p);

    return a->call.api == GROUP_OFFSET_FETCH && !a->call.stable && a->holds < HOLDS_MAX &&
           leadership != LEADERSHIP_CONFIRMED && leadership != LEADERSHIP_ABANDONED;
}

static bool api_enabled(const struct broker *b, const struct group_call *call)
{
    switch ((int)call->api) {
    case GROUP_CONSUMER_HEARTBEAT:
    case GROUP_CONSUMER_DESCRIBE:
        return groups_consumer_enabled(b);
    case GROUP_SHARE_HEARTBEAT:
    case GROUP_SHARE_DESCRIBE:
    case GROUP_SHARE_OFFSETS:
    case GROUP_SHARE_ALTER:
        return shares_enabled(b);
    case GROUP_STREAMS_HEARTBEAT:
    case GROUP_STREAMS_DESCRIBE:
        return streams_enabled(b);
    case GROUP_SHARE_FORGET: /* also a part of DeleteGroups */
        return shares_enabled(b) || !call->request;
    default:
        return true;
    }
}

void groups_tell(struct broker *b, struct str group_id, const struct group_event *ev)
{
    struct shard *s;

    if (!shards_find(&b->coordinator->shards, group_id, &s))
        run(group_shard(s), ev);
}

void groups_ask(struct broker *b, struct group_ask *a)
{
    struct shard *s;
    int16_t error = a->refused ? a->refused
                    : !api_enabled(b, &a->call)
                        ? KF_ERR_UNSUPPORTED_VERSION
                        : shards_find(&b->coordinator->shards, a->call.group_id, &s);

    a->coordinator = b->coordinator;
    list_init(&a->wait.by_partition);
    list_init(&a->by_time.node);
    list_init(&a->call.node);
    if (!error && should_hold(b, s, a)) {
        a->holds++;
        ask_times_begin(&b->coordinator->held, &a->by_time);
        return;
    }
    if (!error)
        error = doubt(b, s, &a->call);
    if (error) {
        group_call_error(&a->call, error);
        a->done(a);
        return;
    }
    run(group_shard(s), &(struct group_event){ .kind = GROUP_CALL, .call = &a->call });
}

/* The image's topic has changed: groups that read it are told, wherever they live here. */
void groups_topic_changed(struct broker *b, struct str topic)
{
    bool gone = !image_topic(b->image, topic);
    struct shard *s;

    for (int32_t i = 0; (s = shards_next(&b->coordinator->shards, &i)); i++) {
        struct group_shard *sh = group_shard(s);

        if (gone ? groups_n(sh->core) : groups_read_topic(sh->core, topic))
            run(sh, &(struct group_event){ .kind = GROUP_TOPIC, .group_id = topic });
    }
}

/* While the shard loads it comes to the marker by itself. */
void groups_marker_appended(struct broker *b, const struct partition *p, const struct producer_marker *m)
{
    struct shard *s = shards_of(&b->coordinator->shards, p);

    if (s && s->active)
        groups_marked(group_shard(s)->core, m->producer_id, m->commit, m->offset + 1);
}

void groups_ask_cancel(struct group_ask *a)
{
    groups_forget(&a->call);
    list_remove(&a->call.node);
    append_wait_cancel(&a->wait);
    list_remove(&a->by_time.node);
}

bool groups_any_loading(const struct broker *b)
{
    return shards_any_unready(&b->coordinator->shards);
}

const struct groups *groups_next_core(const struct broker *b, int32_t *at)
{
    struct shard *s = shards_next(&b->coordinator->shards, at);

    if (!s)
        return NULL;
    (*at)++;
    return group_shard(s)->core;
}

const struct groups *groups_core_of(const struct broker *b, struct str group_id)
{
    struct shard *s;

    return shards_find_current(&b->coordinator->shards, group_id, &s) ? NULL : group_shard(s)->core;
}

bool groups_next(struct broker *b, struct groups_walk *at, struct group_listing *ret)
{
    struct shard *s;

    for (; (s = shards_next(&b->coordinator->shards, &at->shard)); at->shard++, at->group = 0)
        if (groups_list(group_shard(s)->core, &at->group, ret))
            return true;
    return false;
}
