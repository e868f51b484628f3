#include "broker/group/group_internal.h"

#include "broker/group/beat.h"
#include "common/invariant.h"

/* ---- groups ---- */

struct groups *groups_new(const struct group_config *c)
{
    struct groups *g = mem_new(struct groups);

    g->config = c;
    list_init(&g->by_regex);
    list_init(&g->gone_topics);
    g->expire.kind = TIMER_EXPIRE;
    g->forget.kind = TIMER_FORGET;
    return g;
}

struct groups *groups_free(struct groups *g)
{
    void *value;

    if (!g)
        return NULL;
    for (size_t at = 0; map_next(&g->by_id, &at, NULL, &value);)
        group_free(g, value);
    map_done(&g->by_id);
    INVARIANT(list_empty(&g->by_regex) && g->timers.n <= 2); /* of the shard itself */
    for (size_t at = 0; map_next(&g->by_topic, &at, NULL, &value);) {
        INVARIANT(list_empty(value));
        mem_free(value);
    }
    map_done(&g->by_topic);
    txn_offsets_done(g);
    topics_gone_done(g);
    group_timers_done(&g->timers);
    mem_free(g);
    return NULL;
}

size_t groups_n(const struct groups *g)
{
    return g->by_id.n;
}

int64_t groups_next_timer(const struct groups *g)
{
    return group_timers_next(&g->timers);
}

/* ---- steps ---- */

typedef void (*call_fn)(struct step *s, struct group_call *call);
typedef void (*group_call_fn)(struct step *s, struct group *group, struct group_call *call);

/* The classic protocol, in a classic group or in one of the consumer protocol. */
static void serve_classic(struct step *s, struct group_call *call)
{
    static const struct {
        call_fn classic;
        group_call_fn consumer;
    } calls[] = {
        [GROUP_JOIN] = { classic_join_call, consumer_join_call },
        [GROUP_SYNC] = { classic_sync_call, consumer_sync_call },
        [GROUP_HEARTBEAT] = { classic_heartbeat_call, consumer_classic_heartbeat_call },
        [GROUP_LEAVE] = { classic_leave_call, consumer_classic_leave_call },
    };
    struct group *group = group_find(s->groups, call->group_id);

    if (group && group->consumer)
        calls[call->api].consumer(s, group, call);
    else
        calls[call->api].classic(s, call);
}

static void serve(struct step *s, struct group_call *call)
{
    switch (call->api) {
    case GROUP_JOIN:
    case GROUP_SYNC:
    case GROUP_HEARTBEAT:
    case GROUP_LEAVE:
        serve_classic(s, call);
        break;
    case GROUP_OFFSET_COMMIT:
        offset_commit_call(s, call);
        break;
    case GROUP_TXN_OFFSET_COMMIT:
        txn_offset_commit_call(s, call);
        break;
    case GROUP_OFFSET_FETCH:
        offset_fetch_call(s, call);
        break;
    case GROUP_OFFSET_DELETE:
        offset_delete_call(s, call);
        break;
    case GROUP_DESCRIBE:
        describe_call(s, call);
        break;
    case GROUP_DELETE:
        delete_call(s, call);
        break;
    case GROUP_CONSUMER_HEARTBEAT:
        consumer_heartbeat_call(s, call);
        break;
    case GROUP_CONSUMER_DESCRIBE:
        consumer_describe_call(s, call);
        break;
    case GROUP_SHARE_HEARTBEAT:
        share_heartbeat_call(s, call);
        break;
    case GROUP_SHARE_DESCRIBE:
        share_describe_call(s, call);
        break;
    case GROUP_SHARE_OFFSETS:
        share_offsets_call(s, call);
        break;
    case GROUP_SHARE_ALTER:
        share_alter_call(s, call);
        break;
    case GROUP_SHARE_FORGET:
        share_forget_call(s, call);
        break;
    case GROUP_STREAMS_HEARTBEAT:
        streams_heartbeat_call(s, call);
        break;
    case GROUP_STREAMS_DESCRIBE:
        streams_describe_call(s, call);
        break;
    case GROUP_APIS:
        break;
    }
}

/* The empty group id is legal for what commits and reads offsets alone. */
static bool needs_group_id(enum group_api api)
{
    return api == GROUP_JOIN || api == GROUP_SYNC || api == GROUP_HEARTBEAT || api == GROUP_LEAVE ||
           api == GROUP_CONSUMER_DESCRIBE || api == GROUP_SHARE_DESCRIBE ||
           api == GROUP_STREAMS_DESCRIBE || api == GROUP_OFFSET_DELETE || api == GROUP_SHARE_ALTER ||
           api == GROUP_SHARE_FORGET;
}

static void take_call(struct step *s, struct group_call *call)
{
    call->place = NULL;
    call->response = NULL;
    call->failed = false;
    list_init(&call->node);
    if (needs_group_id(call->api) && !call->group_id.n)
        step_error(s, NULL, call, KF_ERR_INVALID_GROUP_ID);
    else if (!share_gate(s, call) && !streams_gate(s, call))
        serve(s, call);
}

static void take_timer(struct step *s)
{
    struct group_timer *t = group_timer_due(&s->groups->timers, s->c->now_ms);

    if (!t)
        return;
    switch (t->kind) {
    case TIMER_SESSION:
        classic_session_over(s, t->group, t->member);
        break;
    case TIMER_PENDING:
        classic_pending_over(s, t->group, t->member);
        break;
    case TIMER_JOIN:
        classic_join_over(s, t->group);
        break;
    case TIMER_SYNC:
        classic_sync_over(s, t->group);
        break;
    case TIMER_MEMBER:
    case TIMER_MEMBER_JOIN:
    case TIMER_MEMBER_SYNC:
        consumer_session_over(s, t->group, t->member);
        break;
    case TIMER_REVOKE:
        consumer_revoke_over(s, t->group, t->member);
        break;
    case TIMER_ASSIGN:
        consumer_assign_due(s, t->group);
        break;
    case TIMER_RESOLVE:
        consumer_resolve_due(s, t->group);
        break;
    case TIMER_SHARE_MEMBER:
        share_session_over(s, t->group, t->member);
        break;
    case TIMER_STREAMS_MEMBER:
        streams_session_over(s, t->group, t->member);
        break;
    case TIMER_STREAMS_REVOKE:
        streams_revoke_over(s, t->group, t->member);
        break;
    case TIMER_STREAMS_DELAY:
        streams_delay_over(s, t->group);
        break;
    case TIMER_EXPIRE:
        expire_due(s);
        break;
    case TIMER_FORGET:
        forget_due(s);
        break;
    }
}

/* Groups that read it look at its metadata with the next heartbeat; regexes may find it. */
static void note_topic(struct step *s, struct str name)
{
    struct groups *g = s->groups;
    struct list *readers = map_get_str(&g->by_topic, name);

    for (struct list *node = readers ? readers->next : NULL; node && node != readers;
         node = node->next)
        list_item(node, struct consumer_topic, by_topic)->group->consumer->refresh = true;
    list_each_item (k, &g->by_regex, struct consumer, by_regex) {
        k->regexes_stale = true;
        consumer_arm_resolve(g, s->c, k->resolve.group);
    }
    if (g->by_id.n && !image_topic(s->c->image, name))
        topic_gone(s, name);
}

bool groups_read_topic(const struct groups *g, struct str topic)
{
    return !list_empty(&g->by_regex) || (g->by_topic.n && map_get_str(&g->by_topic, topic));
}

void groups_step(struct groups *g, const struct group_context *c, const struct group_event *ev,
                 struct group_out *out)
{
    struct step s = { .groups = g, .c = c, .out = out };
    struct group *group;

    INVARIANT(!out->records_n && list_empty(&out->answered) && !out->again);
    if (sampled_due(&g->check))
        groups_check_next(g);
    switch (ev->kind) {
    case GROUP_CALL:
        take_call(&s, ev->call);
        break;
    case GROUP_TIMER:
        take_timer(&s);
        break;
    case GROUP_COMMITTED:
        group = group_find(g, ev->group_id);
        if (group && group->share)
            share_committed(&s, group, ev->generation);
        else if (group && group->classic)
            classic_committed(&s, group, ev->generation);
        break;
    case GROUP_SHARE_INITIALIZED:
        share_initialized(&s, ev);
        break;
    case GROUP_SHARE_DELETED:
        share_deleted(&s, ev);
        break;
    case GROUP_TOPIC:
        note_topic(&s, ev->group_id);
        break;
    }
    if (out->unencodable) {
        out->records_n = 0;
        groups_refused(g, c, out, KF_ERR_UNKNOWN_SERVER_ERROR);
    }
    /* Without records nothing is appended, and nothing would follow. */
    INVARIANT(out->records_n || (out->then == GROUP_THEN_NOTHING && !out->again));
}

/* ---- apply ---- */

/* A group without members that gets some by its record was one of the other protocol. */
static bool is_downgraded(const struct group *group, const struct kf_group_metadata_value *v)
{
    return v->members_n && group->classic->state == CLASSIC_EMPTY;
}

/* A group that lives knows more than its record; one in load is made from it. What the group has
 * committed outlives its deletion, as the offsets' own tombstones are what deletes them. */
static void apply_classic(struct groups *g, const struct group_record_view *r, int64_t end)
{
    struct group *group = group_find(g, r->group_key->group);

    if (!group && !r->value)
        return;
    if (!group)
        group = group_add(g, r->group_key->group);
    group_set_written(group, end);
    if (r->value) {
        if (group->consumer)
            group_make_classic(g, group);
        if (!g->loaded || is_downgraded(group, r->value))
            classic_restore(group, r->value);
        return;
    }
    if (group->consumer || group->share || group->streams)
        return; /* its own records say what it is */
    if (group->offsets.n || !list_empty(&group->pending))
        group_make_classic(g, group);
    else
        group_drop(g, group);
}

static err_t apply_group_record(struct groups *g, const struct group_record *r, int64_t producer_id,
                                int64_t end)
{
    OWNED_ARENA a = { 0 };
    struct group_record_view v;
    err_t e = group_record_parse(r, &a, &v);

    if (e)
        return e;
    switch (v.type) {
    case GROUP_RECORD_LEGACY_OFFSET:
    case GROUP_RECORD_OFFSET:
        offset_apply(g, &v, producer_id, end);
        return ERR_OK;
    case GROUP_RECORD_CLASSIC:
        apply_classic(g, &v, end);
        return ERR_OK;
    case GROUP_RECORD_CONSUMER:
    case GROUP_RECORD_PARTITION_METADATA:
    case GROUP_RECORD_MEMBER:
    case GROUP_RECORD_TARGET:
    case GROUP_RECORD_TARGET_MEMBER:
    case GROUP_RECORD_CURRENT_MEMBER:
    case GROUP_RECORD_REGEX:
        consumer_apply(g, &v, end);
        return ERR_OK;
    case GROUP_RECORD_SHARE_MEMBER:
    case GROUP_RECORD_SHARE:
    case GROUP_RECORD_SHARE_TARGET:
    case GROUP_RECORD_SHARE_TARGET_MEMBER:
    case GROUP_RECORD_SHARE_CURRENT_MEMBER:
    case GROUP_RECORD_SHARE_PARTITIONS:
        share_group_apply(g, &v, end);
        return ERR_OK;
    case GROUP_RECORD_STREAMS:
    case GROUP_RECORD_STREAMS_MEMBER:
    case GROUP_RECORD_STREAMS_TARGET:
    case GROUP_RECORD_STREAMS_TARGET_MEMBER:
    case GROUP_RECORD_STREAMS_CURRENT_MEMBER:
    case GROUP_RECORD_STREAMS_TOPOLOGY:
        streams_group_apply(g, &v, end);
        return ERR_OK;
    case GROUP_RECORD_TYPES:
        break;
    }
    return ERR_UNSUPPORTED;
}

err_t groups_load(struct groups *g, const struct group_record *r, int64_t end)
{
    return apply_group_record(g, r, -1, end);
}

err_t groups_load_txn(struct groups *g, const struct group_record *r, int64_t producer_id, int64_t end)
{
    return apply_group_record(g, r, producer_id, end);
}

void groups_marked(struct groups *g, int64_t producer_id, bool commit, int64_t end)
{
    txn_offsets_end(g, producer_id, commit, end);
}

static void drop_empty(struct groups *g)
{
    struct group **empty = mem_zero((g->by_id.n + 1) * sizeof(*empty));
    size_t n = 0;
    void *value;

    for (size_t at = 0; map_next(&g->by_id, &at, NULL, &value);)
        if (group_has_nothing(value))
            empty[n++] = value;
    for (size_t i = 0; i < n; i++)
        group_drop(g, empty[i]);
    mem_free(empty);
}

static void group_loaded(struct step *s, struct group *group)
{
    if (group->share)
        share_loaded(s, group);
    else if (group->streams)
        streams_loaded(s, group);
    else if (group->classic)
        classic_loaded(s, group);
    else
        consumer_loaded(s, group);
}

void groups_loaded(struct groups *g, const struct group_context *c, struct group_out *out)
{
    struct step s = { .groups = g, .c = c, .out = out };
    void *value;

    g->loaded = true;
    drop_empty(g);
    for (size_t at = 0; map_next(&g->by_id, &at, NULL, &value);)
        group_loaded(&s, value);
    expire_begin(&s);
}

void groups_appended(struct groups *g, const struct group_context *c, struct group_out *out,
                     int64_t end)
{
    if (out->then == GROUP_THEN_REPLACED)
        classic_replaced(out, true);
    for (int i = 0; i < out->records_n; i++)
        MUST(apply_group_record(g, &out->records[i], out->producer_id, end) == ERR_OK);
    list_each_item (call, &out->answered, struct group_call, node) {
        INVARIANT(call->required <= end);
        call->required = call->failed ? call->required : end;
    }
    if (out->then == GROUP_THEN_BEAT)
        consumer_beat_applied(g, c, out, true);
    else if (out->then == GROUP_THEN_SHARE_BEAT)
        share_beat_applied(g, c, out);
    else if (out->then == GROUP_THEN_STREAMS_BEAT)
        streams_beat_applied(g, c, out);
    else if (out->then == GROUP_THEN_RESOLVED)
        consumer_arm_resolve(g, c, out->group);
    else if (out->then == GROUP_THEN_UPGRADED)
        consumer_upgraded(g, c, out);
    else if (out->then == GROUP_THEN_DOWNGRADED)
        consumer_downgraded(g, c, out);
}

/* How an error of an append is told: by the coordinators' rules. */
static int16_t append_error_told(int16_t error)
{
    switch (error) {
    case KF_ERR_UNKNOWN_TOPIC_OR_PARTITION:
    case KF_ERR_NOT_ENOUGH_REPLICAS:
    case KF_ERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND:
    case KF_ERR_REQUEST_TIMED_OUT:
        return KF_ERR_COORDINATOR_NOT_AVAILABLE;
    case KF_ERR_NOT_LEADER_OR_FOLLOWER:
    case KF_ERR_KAFKA_STORAGE_ERROR:
        return KF_ERR_NOT_COORDINATOR;
    case KF_ERR_MESSAGE_TOO_LARGE:
    case KF_ERR_RECORD_LIST_TOO_LARGE:
    case KF_ERR_INVALID_FETCH_SIZE:
        return KF_ERR_UNKNOWN_SERVER_ERROR;
    default:
        return error;
    }
}

static void abandon_group(struct step *s, struct group *group, int16_t error)
{
    if (!group->classic)
        return;
    list_each (node, &group->classic->members) {
        struct classic_member *m = list_item(node, struct classic_member, node);
        struct group_call *join = call_take(&m->join), *sync = call_take(&m->sync);

        if (join)
            step_error(s, NULL, join, error);
        if (sync)
            step_error(s, NULL, sync, error);
    }
}

void groups_abandon(struct groups *g, struct group_out *out, int16_t error)
{
    struct step s = { .groups = g, .out = out };
    void *value;

    for (size_t at = 0; map_next(&g->by_id, &at, NULL, &value);)
        abandon_group(&s, value, error);
}

void groups_refused(struct groups *g, const struct group_context *c, struct group_out *out,
                    int16_t error)
{
    struct step s = { .groups = g, .c = c, .out = out };
    int16_t told = append_error_told(error);
    int records_n = out->records_n;

    INVARIANT(error != KF_ERR_NONE);
    list_each_item (call, &out->answered, struct group_call, node)
        if (!call->failed)
            group_call_error(call, told);
    switch (out->then) {
    case GROUP_THEN_NOTHING:
        break;
    case GROUP_THEN_FORGET:
        abandon_group(&s, out->group, told);
        group_drop(g, out->group);
        break;
    case GROUP_THEN_SYNCED:
        classic_fail_syncs(&s, out->group, told);
        classic_prepare(&s, out->group);
        break;
    case GROUP_THEN_REPLACED:
        classic_replaced(out, false);
        break;
    case GROUP_THEN_BEAT: /* it lives all the same */
        consumer_beat_applied(g, c, out, false);
        break;
    case GROUP_THEN_SHARE_BEAT:
    case GROUP_THEN_STREAMS_BEAT:
    case GROUP_THEN_RESOLVED:
    case GROUP_THEN_UPGRADED:
    case GROUP_THEN_DOWNGRADED:
        break;
    }
    if (out->timer)
        consumer_retry(g, c, out);
    if (out->again)
        step_error(&s, NULL, out->again, told);
    INVARIANT(out->records_n == records_n); /* answers alone may be added */
    out->again = NULL;
    out->note = false;
    out->share_parts_n = 0;
    out->then = GROUP_THEN_NOTHING;
}

