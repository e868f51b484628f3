#include <stdlib.h>

#include "broker/group/streams/streams_beat.h"
#include "broker/group/topics_hash.h"
#include "common/invariant.h"

enum { NOT_GIVEN = -1, NOT_VALIDATED = -1 };

typedef const struct kf_streams_group_heartbeat_request beat_in;
typedef struct kf_streams_group_heartbeat_response beat_out;
typedef struct kf_streams_group_member_metadata_value_key_value client_tag;

_Static_assert(sizeof(client_tag) == sizeof(struct kf_streams_group_heartbeat_request_key_value) &&
                   sizeof(struct kf_streams_group_member_metadata_value_endpoint) ==
                       sizeof(struct kf_streams_group_heartbeat_request_endpoint),
               "a request says tags and endpoints as the record does");

static const struct refusal fine = { KF_ERR_NONE, NULL };

/* ---- what a request may say ---- */

/* Kafka 4.3 has these fields for later versions. */
static const char *for_later(beat_in *q)
{
    if (q->instance_id.p)
        return "Static membership is not supported for streams groups.";
    if (q->task_offsets_n >= 0 || q->task_end_offsets_n >= 0)
        return "TaskOffsets and TaskEndOffsets are not supported.";
    if (q->warmup_tasks_n > 0)
        return "Warm-up tasks are not supported.";
    for (int32_t i = 0; q->topology && i < q->topology->subtopologies_n; i++)
        if (q->topology->subtopologies[i].source_topic_regex_n)
            return "Regular expressions for source topics are not supported.";
    return NULL;
}

static const char *joins_wrong(beat_in *q)
{
    if (q->rebalance_timeout_ms == NOT_GIVEN)
        return "RebalanceTimeoutMs must be provided when joining the group.";
    if (q->active_tasks_n > 0 || q->standby_tasks_n > 0)
        return "ActiveTasks and StandbyTasks must be empty when joining the group.";
    return q->topology ? NULL : "Topology must be provided when joining the group.";
}

static const char *fault(beat_in *q)
{
    bool some = q->active_tasks_n >= 0 || q->standby_tasks_n >= 0 || q->warmup_tasks_n >= 0;
    bool all = q->active_tasks_n >= 0 && q->standby_tasks_n >= 0 && q->warmup_tasks_n >= 0;

    if (!q->member_id.n)
        return "MemberId must not be empty.";
    if (!q->group_id.n)
        return "GroupId must not be empty.";
    if (q->rack_id.p && !q->rack_id.n)
        return "RackId must not be empty.";
    if (q->member_epoch < EPOCH_LEAVE)
        return "MemberEpoch must be -1 or greater for a member that is not static.";
    if (q->member_epoch == EPOCH_JOIN && joins_wrong(q))
        return joins_wrong(q);
    if (some && !all)
        return "ActiveTasks, StandbyTasks and WarmupTasks must be either all null or all non-null.";
    return q->member_epoch != EPOCH_JOIN && q->topology ? "Topology can be provided only when joining."
                                                        : NULL;
}

static struct refusal check_streams_beat(const struct group_call *call, beat_in *q)
{
    const char *text = q->topology ? streams_names_fault(call->arena, streams_topology_of(q)) : NULL;

    if (text)
        return refusal(KF_ERR_STREAMS_INVALID_TOPOLOGY, text);
    text = for_later(q);
    if (!text)
        text = fault(q);
    return text ? refusal(KF_ERR_INVALID_REQUEST, text) : fine;
}

/* ---- the member ---- */

/* The answer that told it of its epoch was lost; what it has it must still have. */
static bool missed_one(const struct streams_beat *b, int32_t epoch)
{
    return b->m && epoch == b->m->now.previous_epoch && b->owned &&
           tasks_within(&b->owned->of[TASKS_ACTIVE], &b->m->now.assigned.of[TASKS_ACTIVE]) &&
           tasks_within(&b->owned->of[TASKS_STANDBY], &b->m->now.assigned.of[TASKS_STANDBY]);
}

static struct refusal check_epoch(const struct streams_beat *b, int32_t epoch)
{
    if (epoch == EPOCH_JOIN || epoch == b->m->now.epoch || missed_one(b, epoch))
        return fine;
    return REFUSE(b->call, KF_ERR_FENCED_MEMBER_EPOCH,
                  "Member %.*s has epoch %d, but sent epoch %d. "
                  "The member must abandon all its tasks and rejoin.",
                  STR_ARG(b->member_id), b->m->now.epoch, epoch);
}

static struct refusal find_group(struct streams_beat *b, struct group *group, beat_in *q)
{
    bool empty_classic = group && group->classic && !group->share && !group->streams &&
                         group->classic->state == CLASSIC_EMPTY;

    if (q->member_epoch == EPOCH_JOIN && empty_classic) {
        group_put_gone(b->s, group);
        return fine;
    }
    if (group && !group->streams)
        return REFUSE(b->call, KF_ERR_GROUP_ID_NOT_FOUND, "Group %.*s is not a streams group.",
                      STR_ARG(b->group_id));
    if (!group && q->member_epoch != EPOCH_JOIN)
        return REFUSE(b->call, KF_ERR_GROUP_ID_NOT_FOUND, "Group %.*s not found.",
                      STR_ARG(b->group_id));
    return fine;
}

static struct refusal find_member(struct streams_beat *b, beat_in *q)
{
    int32_t most = b->s->groups->config->streams_size_max;

    b->m = streams_member(b->k, b->member_id);
    if (b->m)
        b->now = b->m->now;
    if (q->member_epoch == EPOCH_JOIN)
        return b->k->members_n < most
                   ? fine
                   : REFUSE(b->call, KF_ERR_GROUP_MAX_SIZE_REACHED,
                            "The streams group is full: it already has %d members.", b->k->members_n);
    if (!b->m)
        return REFUSE(b->call, KF_ERR_UNKNOWN_MEMBER_ID, "Group %.*s has no member %.*s.",
                      STR_ARG(b->group_id), STR_ARG(b->member_id));
    return q->member_epoch == EPOCH_LEAVE ? fine : check_epoch(b, q->member_epoch);
}

static void take_owned(struct streams_beat *b, beat_in *q)
{
    struct task_sets *owned = arena_new(b->call->arena, struct task_sets);

    if (q->active_tasks_n < 0 || q->standby_tasks_n < 0 || q->warmup_tasks_n < 0)
        return;
    owned->of[TASKS_ACTIVE] = tasks_read(b->call->arena, q->active_tasks, q->active_tasks_n);
    owned->of[TASKS_STANDBY] = tasks_read(b->call->arena, q->standby_tasks, q->standby_tasks_n);
    b->owned = owned;
}

/* ---- what it says of itself ---- */

static int by_key(const void *a, const void *b)
{
    return str_cmp(((const client_tag *)a)->key, ((const client_tag *)b)->key);
}

static void take_tags(struct streams_beat *b, beat_in *q)
{
    size_t n = (size_t)q->client_tags_n;

    b->info.client_tags = arena_array(b->call->arena, n, sizeof(client_tag));
    b->info.client_tags_n = q->client_tags_n;
    if (!n)
        return;
    memcpy(b->info.client_tags, q->client_tags, n * sizeof(client_tag));
    qsort(b->info.client_tags, n, sizeof(client_tag), by_key);
}

static void take_streams_beat(struct streams_beat *b, beat_in *q)
{
    streams_info *i = &b->info;

    if (b->m)
        *i = b->m->info;
    else
        *i = (streams_info){ .rebalance_timeout_ms = NOT_GIVEN, .process_id = str_make("", 0) };
    i->client_id = b->call->client_id.p ? b->call->client_id : str_make("", 0);
    i->client_host = b->call->client_host;
    if (q->rack_id.p)
        i->rack_id = q->rack_id;
    if (q->rebalance_timeout_ms != NOT_GIVEN)
        i->rebalance_timeout_ms = q->rebalance_timeout_ms;
    if (q->topology)
        i->topology_epoch = q->topology->epoch;
    if (q->process_id.p)
        i->process_id = q->process_id;
    if (q->user_endpoint)
        i->user_endpoint = (void *)q->user_endpoint;
    if (q->client_tags_n >= 0)
        take_tags(b, q);
}

static bool same_info(const streams_info *x, const streams_info *y)
{
    struct why reason;
    OWNED_BUF a = { 0 };
    OWNED_BUF b = { 0 };

    return !kf_encode(&kf_streams_group_member_metadata_value_schema, 0, x, &a, &reason) &&
           !kf_encode(&kf_streams_group_member_metadata_value_schema, 0, y, &b, &reason) &&
           slice_eq(buf_slice(&a), buf_slice(&b));
}

/* Most heartbeats say nothing: they are told from the others without a look at all there is. */
static bool info_changed(const struct streams_beat *b, beat_in *q)
{
    if (!b->m)
        return true;
    if (q->member_epoch != EPOCH_JOIN && !q->rack_id.p && q->rebalance_timeout_ms == NOT_GIVEN &&
        !q->process_id.p && !q->user_endpoint && q->client_tags_n < 0)
        return !str_eq(b->m->info.client_id, b->info.client_id) ||
               !str_eq(b->m->info.client_host, b->info.client_host);
    return !same_info(&b->m->info, &b->info);
}

/* ---- the topology and its topics ---- */

void streams_say(struct streams_beat *b, enum streams_status status, const char *detail)
{
    INVARIANT(b->statuses_n < STREAMS_STATUSES_MAX);
    b->statuses[b->statuses_n].status_code = (int8_t)status;
    b->statuses[b->statuses_n++].status_detail = str_of(detail);
}

static struct refusal take_topology(struct streams_beat *b, beat_in *q)
{
    const streams_topology *said = NULL;

    if (q->topology) {
        struct refusal r;

        said = streams_topology_borrow(b->call->arena, streams_topology_of(q));
        r = streams_topology_check(b->call->arena, said);
        if (r.error)
            return r;
    }
    b->topology = b->k->topology ? b->k->topology : said;
    if (!b->topology) /* its record is damaged: who joins again brings it */
        return refusal(KF_ERR_FENCED_MEMBER_EPOCH,
                       "The coordinator has no topology for this group. The member must rejoin.");
    if (!b->k->topology)
        streams_put_topology(b->s->out, b->group_id, streams_topology_of(q));
    else if (said && said->epoch >= b->topology->epoch && !streams_topology_same(said, b->topology))
        return refusal(KF_ERR_INVALID_REQUEST,
                       "The member's topology differs from the group's topology. To change the topology, "
                       "delete the group.");
    if (b->info.topology_epoch < b->topology->epoch)
        streams_say(b, STREAMS_STALE_TOPOLOGY,
                    arena_printf(b->call->arena,
                                 "The group has topology epoch %d, "
                                 "but the member has the older topology epoch %d.",
                                 b->topology->epoch, b->info.topology_epoch));
    return fine;
}

/* Of a group that is not in the log yet nothing is remembered. */
static struct refusal configure_new(struct streams_beat *b)
{
    struct streams_configured *c = arena_new(b->call->arena, struct streams_configured);

    b->configured = c;
    return streams_configure(b->call->arena, b->topology, b->s->c->image, c);
}

static struct refusal configure(struct streams_beat *b)
{
    const struct image *image = b->s->c->image;
    struct streams_group *k = b->k;
    struct refusal r = fine;
    struct str *names;
    int32_t n;

    b->configured = &k->configured;
    b->hash = k->hash;
    if (k->topology && k->is_configured && k->seen_image == image_offset(image))
        return fine;
    names = streams_topics(b->call->arena, b->topology, &n);
    b->hash = topics_hash(image, names, n);
    if (!k->topology)
        return configure_new(b);
    if (!k->is_configured || k->configured_hash != b->hash) {
        arena_clear(&k->configured_memory);
        r = streams_configure(&k->configured_memory, k->topology, image, &k->configured);
        k->is_configured = !r.error;
        k->configured_hash = b->hash;
    }
    /* The hash counts when it is in the log: until then the topics are looked at again. */
    if (b->hash == k->hash)
        k->seen_image = image_offset(image);
    return r;
}

static struct refusal check_tasks(const struct streams_beat *b, const struct tasks *t)
{
    for (int32_t i = 0; i < t->n; i++) {
        const struct streams_configured_subtopology *s =
            streams_configured_find(b->configured, t->v[i].subtopology);

        if (!s || t->v[i].partition < 0 || t->v[i].partition >= s->tasks_n)
            return REFUSE(b->call, KF_ERR_INVALID_REQUEST, "Task %.*s_%d does not exist in the topology.",
                          STR_ARG(t->v[i].subtopology), t->v[i].partition);
    }
    return fine;
}

static struct refusal check_owned(const struct streams_beat *b)
{
    struct refusal r = fine;

    if (b->owned && b->configured->status == STREAMS_READY) {
        r = check_tasks(b, &b->owned->of[TASKS_ACTIVE]);
        if (!r.error)
            r = check_tasks(b, &b->owned->of[TASKS_STANDBY]);
    }
    return r;
}

static bool same_configs(const struct streams_group *k, const streams_assignment_config *c)
{
    return k->configs_n == 1 && str_eq(k->configs[0].key, c->key) &&
           str_eq(k->configs[0].value, c->value);
}

/* Anything that tasks depend on begins a new group epoch. */
static struct refusal subscribe(struct streams_beat *b, beat_in *q)
{
    streams_assignment_config standbys = streams_standbys(b->s, b->group_id, b->call->arena);
    bool changed = info_changed(b, q);
    struct refusal r;
    int32_t validated;

    if (changed)
        streams_put_member(b->s->out, b->group_id, b->member_id, &b->info);
    r = take_topology(b, q);
    if (!r.error)
        r = configure(b);
    if (!r.error)
        r = check_owned(b);
    if (r.error)
        return r;
    validated = b->configured->status == STREAMS_READY ? b->topology->epoch : NOT_VALIDATED;
    b->epoch = b->k->epoch;
    if (!changed && b->hash == b->k->hash && validated == b->k->validated_epoch &&
        same_configs(b->k, &standbys))
        return fine;
    b->epoch = share_epoch_after(b->epoch);
    streams_put_epoch(b->s->out, b->group_id, b->epoch, b->hash, validated, &standbys, 1);
    return fine;
}

/* ---- the answer ---- */

static void put_tasks(const struct streams_beat *b, beat_out *r)
{
    const struct task_sets *s = &b->now.assigned;
    struct arena *a = b->call->arena;

    r->active_tasks = tasks_write(a, &s->of[TASKS_ACTIVE], &r->active_tasks_n);
    r->standby_tasks = tasks_write(a, &s->of[TASKS_STANDBY], &r->standby_tasks_n);
    r->warmup_tasks = tasks_write(a, &s->of[TASKS_WARMUP], &r->warmup_tasks_n);
}

static void put_statuses(struct streams_beat *b, beat_in *q, beat_out *r)
{
    struct str by = b->k->shutdown_by.p ? b->k->shutdown_by : b->member_id;

    if (b->configured->status != STREAMS_READY)
        streams_say(b, b->configured->status,
                    arena_text(b->call->arena, str_of(b->configured->detail)));
    if (b->k->shutdown_by.p || q->shutdown_application)
        streams_say(b, STREAMS_SHUTDOWN_APPLICATION,
                    arena_printf(b->call->arena, "Member %.*s requested a shutdown of the whole application.",
                                 STR_ARG(by)));
    KF_ALLOC_ARRAY(b->call->arena, r->status, b->statuses_n);
    if (b->statuses_n)
        memcpy(r->status, b->statuses, (size_t)b->statuses_n * sizeof(*r->status));
}

/* The shell makes them, in the client's name. */
static void want_topics(struct streams_beat *b)
{
    const struct streams_configured *c = b->configured;
    struct kf_create_topics_request q;

    if (!c->missing_n)
        return;
    kf_init(&kf_create_topics_request_schema, &q);
    q.topics = c->missing;
    q.topics_n = c->missing_n;
    b->call->wanted_topics =
        streams_message_keep(b->call->arena, &kf_create_topics_request_schema, &q);
}

/* An answer that told it of its tasks was lost: it speaks from an epoch before, or says that it has
 * others, for tasks come and go within an epoch, too. Apache Kafka 4.3 tells a change once: if that
 * answer is lost, nobody runs the tasks that it gave. */
static bool must_hear_again(const struct streams_beat *b, beat_in *q)
{
    if (!b->m || !b->owned)
        return false;
    for (int k = 0; k < TASK_KINDS; k++)
        if (b->owned->of[k].n != b->now.assigned.of[k].n ||
            !tasks_within(&b->owned->of[k], &b->now.assigned.of[k]))
            return true;
    return q->member_epoch != b->m->now.epoch;
}

static void answer_streams_beat(struct streams_beat *b, const struct group *group, beat_in *q)
{
    static const struct task_sets nothing;
    bool changed = !task_sets_same(b->m ? &b->m->now.assigned : &nothing, &b->now.assigned);
    beat_out *r = group_call_response(b->call);

    r->member_id = arena_str(b->call->arena, b->member_id);
    r->member_epoch = b->now.epoch;
    r->heartbeat_interval_ms = streams_interval_ms(b);
    if (q->member_epoch == EPOCH_JOIN || changed)
        b->endpoint_changed = group && group->streams && b->info.user_endpoint;
    if (q->member_epoch == EPOCH_JOIN || changed || must_hear_again(b, q))
        put_tasks(b, r);
    r->endpoint_information_epoch = b->k->endpoint_epoch + b->endpoint_changed;
    if (r->endpoint_information_epoch != q->endpoint_information_epoch)
        streams_put_endpoints(b, r);
    put_statuses(b, q, r);
    want_topics(b);
    step_answer(b->s, group, b->call);
}

static void refuse_streams_beat(struct step *s, const struct group *group, struct group_call *call,
                                struct refusal r)
{
    s->out->records_n = 0;
    group_call_error(call, r.error);
    ((beat_out *)call->response)->error_message = str_of(r.text);
    step_answer(s, group, call);
}

/* ---- the whole ---- */

static void leave_streams_group(struct streams_beat *b, struct group *group, beat_in *q)
{
    beat_out *r = group_call_response(b->call);

    INVARIANT(b->m && group && group->streams == b->k);
    r->member_id = arena_str(b->call->arena, b->member_id);
    r->member_epoch = q->member_epoch;
    if (q->shutdown_application && !b->k->shutdown_by.p)
        b->k->shutdown_by = str_keep(b->member_id);
    streams_put_out(b->s, group, b->m);
    step_answer(b->s, group, b->call);
}

static struct refusal beat(struct streams_beat *b, beat_in *q)
{
    struct refusal r;

    take_streams_beat(b, q);
    r = subscribe(b, q);
    if (r.error)
        return r;
    streams_beat_assign(b);
    return streams_beat_reconcile(b);
}

void streams_heartbeat_call(struct step *s, struct group_call *call)
{
    beat_in *q = call->request;
    struct group *group = group_find(s->groups, call->group_id);
    struct streams_group nobody = streams_nobody;
    struct streams_beat b = { .s = s,
                              .call = call,
                              .group_id = q->group_id,
                              .member_id = q->member_id,
                              .k = group && group->streams ? group->streams : &nobody,
                              .now.state = STREAMS_STABLE };
    struct refusal r = check_streams_beat(call, q);

    call->wanted_topics = NULL;
    if (!r.error)
        r = find_group(&b, group, q);
    if (!r.error) {
        take_owned(&b, q);
        r = find_member(&b, q);
    }
    if (!r.error && q->member_epoch == EPOCH_LEAVE) {
        leave_streams_group(&b, group, q);
        return;
    }
    if (!r.error)
        r = beat(&b, q);
    if (r.error) {
        refuse_streams_beat(s, group, call, r);
        return;
    }
    answer_streams_beat(&b, group, q);
    streams_beat_ends(&b);
}
