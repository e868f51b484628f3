#include "api/kafka/msg/streams_group_current_member_assignment.h"
#include "api/kafka/msg/streams_group_target_assignment_member.h"
#include "api/kafka/msg/streams_group_target_assignment_metadata.h"

#include <stdlib.h>

#include "broker/group/group_internal.h"
#include "common/invariant.h"
#include "common/map_values.h"

typedef struct kf_streams_group_member_metadata_value_key_value client_tag;
typedef struct kf_streams_group_member_metadata_value_endpoint endpoint;
typedef const struct kf_streams_group_current_member_assignment_value progress_value;

/* Kafka begins with 1, so that the first member's epoch tells that it is in. */
#define NOBODY                                                                                     \
    {                                                                                              \
        .epoch = 1, .assignment_epoch = 1, .seen_image = -1, .changed_ms = INT64_MIN / 2           \
    }

const struct streams_group streams_nobody = NOBODY;

struct streams_group *streams_group_new(struct group *group)
{
    struct streams_group *k = mem_new(struct streams_group);

    *k = (struct streams_group)NOBODY;
    k->delay.kind = TIMER_STREAMS_DELAY;
    k->delay.group = group;
    return k;
}

/* ---- members ---- */

static streams_info info_keep(const streams_info *v)
{
    streams_info i = *v;

    i.instance_id = str_keep(v->instance_id);
    i.rack_id = str_keep(v->rack_id);
    i.client_id = str_keep(v->client_id);
    i.client_host = str_keep(v->client_host);
    i.process_id = str_keep(v->process_id);
    if (v->user_endpoint) {
        i.user_endpoint = mem_new(endpoint);
        i.user_endpoint->host = str_keep(v->user_endpoint->host);
        i.user_endpoint->port = v->user_endpoint->port;
    }
    i.client_tags = mem_zero(((size_t)v->client_tags_n + 1) * sizeof(client_tag));
    for (int32_t t = 0; t < v->client_tags_n; t++)
        i.client_tags[t] =
            (client_tag){ str_keep(v->client_tags[t].key), str_keep(v->client_tags[t].value) };
    return i;
}

static void info_drop(streams_info *i)
{
    str_drop(&i->instance_id);
    str_drop(&i->rack_id);
    str_drop(&i->client_id);
    str_drop(&i->client_host);
    str_drop(&i->process_id);
    if (i->user_endpoint)
        str_drop(&i->user_endpoint->host);
    mem_free(i->user_endpoint);
    for (int32_t t = 0; t < i->client_tags_n; t++) {
        str_drop(&i->client_tags[t].key);
        str_drop(&i->client_tags[t].value);
    }
    mem_free(i->client_tags);
    *i = (streams_info){ 0 };
}

static void streams_member_free(struct group_timers *ts, struct streams_member *m)
{
    group_timer_clear(ts, &m->session);
    group_timer_clear(ts, &m->revoke);
    info_drop(&m->info);
    task_sets_drop(&m->now.assigned);
    task_sets_drop(&m->now.revoking);
    task_sets_drop(&m->target);
    str_drop(&m->id);
    mem_free(m);
}

const struct streams_member *streams_member(const struct streams_group *k, struct str id)
{
    const struct streams_member *m = map_get_str(&k->members, id);

    return m && m->described ? m : NULL;
}

struct streams_member *streams_member_next(const struct streams_group *k, size_t *at)
{
    struct streams_member *m;

    while ((m = map_next_value(&k->members, at)))
        if (m->described)
            return m;
    return NULL;
}

static struct streams_member *member_make(struct group *group, struct str id)
{
    struct streams_member *m = map_get_str(&group->streams->members, id);

    if (m)
        return m;
    m = mem_new(struct streams_member);
    m->id = str_keep(id);
    m->now.state = STREAMS_STABLE;
    m->session.kind = TIMER_STREAMS_MEMBER;
    m->revoke.kind = TIMER_STREAMS_REVOKE;
    m->session.group = m->revoke.group = group;
    m->session.member = m->revoke.member = m;
    MUST(!map_set(&group->streams->members, id.p, id.n, m));
    return m;
}

/* Frees it when no record of it is left. */
static void member_tidy(struct groups *g, struct streams_group *k, struct streams_member *m)
{
    if (m->described || m->has_target || m->now.epoch || task_sets_size(&m->now.assigned) ||
        task_sets_size(&m->now.revoking))
        return;
    MUST(map_remove(&k->members, m->id.p, m->id.n) == m);
    streams_member_free(&g->timers, m);
}

/* ---- the group ---- */

static void drop_configs(struct streams_group *k)
{
    for (int32_t i = 0; i < k->configs_n; i++) {
        str_drop(&k->configs[i].key);
        str_drop(&k->configs[i].value);
    }
    mem_free(k->configs);
    k->configs = NULL;
    k->configs_n = 0;
}

struct streams_group *streams_group_free(struct group_timers *ts, struct streams_group *k)
{
    void *value;

    if (!k)
        return NULL;
    for (size_t at = 0; map_next(&k->members, &at, NULL, &value);)
        streams_member_free(ts, value);
    map_done(&k->members);
    group_timer_clear(ts, &k->delay);
    drop_configs(k);
    str_drop(&k->shutdown_by);
    arena_done(&k->topology_memory);
    arena_done(&k->configured_memory);
    mem_free(k);
    return NULL;
}

static bool is_settled(const struct streams_group *k)
{
    const struct streams_member *m;

    for (size_t at = 0; (m = streams_member_next(k, &at));)
        if (m->now.state != STREAMS_STABLE || m->now.epoch != k->assignment_epoch)
            return false;
    return true;
}

const char *streams_group_state_name(const struct streams_group *k)
{
    if (!k->members_n)
        return "Empty";
    if (!k->topology || k->topology->epoch != k->validated_epoch)
        return "NotReady";
    if (k->epoch > k->assignment_epoch)
        return "Assigning";
    return is_settled(k) ? "Stable" : "Reconciling";
}

/* ---- records ---- */

static void apply_member(struct groups *g, struct group *group, const struct group_record_view *r)
{
    struct streams_member *m = member_make(group, r->member_key->member_id);
    struct streams_group *k = group->streams;

    k->members_n += (r->value != NULL) - m->described;
    INVARIANT(k->members_n >= 0);
    info_drop(&m->info);
    m->described = r->value != NULL;
    if (m->described) {
        m->info = info_keep(r->value);
    } else {
        group_timer_clear(&g->timers, &m->session);
        group_timer_clear(&g->timers, &m->revoke);
    }
    if (!k->members_n)
        str_drop(&k->shutdown_by);
    member_tidy(g, k, m);
}

static void apply_target_member(struct groups *g, struct group *group,
                                const struct group_record_view *r)
{
    const struct kf_streams_group_target_assignment_member_value *v = r->value;
    struct streams_member *m = member_make(group, r->member_key->member_id);
    struct task_sets read = { 0 };
    OWNED_ARENA a = { 0 };

    task_sets_drop(&m->target);
    m->has_target = v != NULL;
    if (v) {
        read.of[TASKS_ACTIVE] = tasks_read(&a, v->active_tasks, v->active_tasks_n);
        read.of[TASKS_STANDBY] = tasks_read(&a, v->standby_tasks, v->standby_tasks_n);
        read.of[TASKS_WARMUP] = tasks_read(&a, v->warmup_tasks, v->warmup_tasks_n);
        m->target = task_sets_keep(&read);
    }
    member_tidy(g, group->streams, m);
}

static enum streams_member_state state_of(int8_t state)
{
    return state == STREAMS_STABLE || state == STREAMS_UNREVOKED || state == STREAMS_UNRELEASED
               ? (enum streams_member_state)state
               : STREAMS_UNKNOWN;
}

static void read_progress(struct arena *a, progress_value *v, struct streams_progress *ret)
{
    struct task_sets has = { 0 }, revoking = { 0 };

    has.of[TASKS_ACTIVE] =
        tasks_read_epochs(a, v->active_tasks, v->active_tasks_n, v->member_epoch);
    has.of[TASKS_STANDBY] = tasks_read_epochs(a, v->standby_tasks, v->standby_tasks_n, 0);
    has.of[TASKS_WARMUP] = tasks_read_epochs(a, v->warmup_tasks, v->warmup_tasks_n, 0);
    revoking.of[TASKS_ACTIVE] =
        tasks_read_epochs(a, v->active_tasks_pending_revocation,
                          v->active_tasks_pending_revocation_n, v->member_epoch);
    revoking.of[TASKS_STANDBY] = tasks_read_epochs(a, v->standby_tasks_pending_revocation,
                                                   v->standby_tasks_pending_revocation_n, 0);
    revoking.of[TASKS_WARMUP] = tasks_read_epochs(a, v->warmup_tasks_pending_revocation,
                                                  v->warmup_tasks_pending_revocation_n, 0);
    *ret = (struct streams_progress){ .state = state_of(v->state),
                                      .epoch = v->member_epoch,
                                      .previous_epoch = v->previous_member_epoch,
                                      .assigned = task_sets_keep(&has),
                                      .revoking = task_sets_keep(&revoking) };
}

static void apply_progress(struct groups *g, struct group *group, const struct group_record_view *r)
{
    struct streams_member *m = member_make(group, r->member_key->member_id);
    OWNED_ARENA a = { 0 };

    task_sets_drop(&m->now.assigned);
    task_sets_drop(&m->now.revoking);
    m->now = (struct streams_progress){ .state = STREAMS_STABLE };
    if (r->value)
        read_progress(&a, r->value, &m->now);
    member_tidy(g, group->streams, m);
}

static void apply_topology(struct streams_group *k, const streams_topology *v)
{
    arena_done(&k->topology_memory);
    k->topology = v ? streams_topology_keep(&k->topology_memory, v) : NULL;
    k->is_configured = false;
    k->seen_image = -1;
}

static void apply_target(struct streams_group *k, const struct group_record_view *r)
{
    const struct kf_streams_group_target_assignment_metadata_value *v = r->value;

    k->assignment_epoch = v ? v->assignment_epoch : streams_nobody.assignment_epoch;
    k->assignment_ms = v ? v->assignment_timestamp : 0;
}

static void apply_epoch(struct groups *g, struct group *group, const struct group_record_view *r)
{
    const struct kf_streams_group_metadata_value *v = r->value;
    struct streams_group *k = group->streams;

    if (!v) {
        group->streams = streams_group_free(&g->timers, k);
        if (!group->offsets.n && list_empty(&group->pending))
            group_drop(g, group);
        return;
    }
    k->epoch = v->epoch;
    k->hash = v->metadata_hash;
    k->validated_epoch = v->validated_topology_epoch;
    drop_configs(k);
    if (v->last_assignment_configs_n <= 0)
        return;
    k->configs_n = v->last_assignment_configs_n;
    k->configs = mem_zero((size_t)k->configs_n * sizeof(*k->configs));
    for (int32_t i = 0; i < k->configs_n; i++)
        k->configs[i] =
            (streams_assignment_config){ str_keep(v->last_assignment_configs[i].key),
                                         str_keep(v->last_assignment_configs[i].value) };
}

/* A tombstone makes no group, and takes nothing from one of another kind. */
void streams_group_apply(struct groups *g, const struct group_record_view *r, int64_t end)
{
    struct group *group = group_find(g, r->member_key->group_id);

    if (!r->value && (!group || !group->streams))
        return;
    if (!group)
        group = group_add(g, r->member_key->group_id);
    group_set_written(group, end);
    if (!group->streams) {
        if (group->consumer || group->share)
            group_make_classic(g, group);
        group->streams = streams_group_new(group);
    }
    switch ((int)r->type) {
    case GROUP_RECORD_STREAMS:
        apply_epoch(g, group, r);
        break;
    case GROUP_RECORD_STREAMS_MEMBER:
        apply_member(g, group, r);
        break;
    case GROUP_RECORD_STREAMS_TARGET:
        apply_target(group->streams, r);
        break;
    case GROUP_RECORD_STREAMS_TARGET_MEMBER:
        apply_target_member(g, group, r);
        break;
    case GROUP_RECORD_STREAMS_CURRENT_MEMBER:
        apply_progress(g, group, r);
        break;
    case GROUP_RECORD_STREAMS_TOPOLOGY:
        apply_topology(group->streams, r->value);
        break;
    }
}

/* ---- looking ---- */

void streams_group_check(const struct group *group)
{
    const struct streams_group *k = group->streams;
    const struct streams_member *m;

    INVARIANT(k->assignment_epoch <= k->epoch);
    for (size_t at = 0; (m = streams_member_next(k, &at));) {
        INVARIANT(m->now.epoch <= k->assignment_epoch);                                    /* M1 */
        INVARIANT(m->now.state == STREAMS_UNREVOKED || !task_sets_size(&m->now.revoking)); /* M2 */
    }
}

void streams_group_check_books(const struct streams_group *k)
{
    const struct streams_member *m;
    int32_t n = 0;

    for (size_t at = 0; (m = streams_member_next(k, &at)); n++) {
        INVARIANT(streams_member(k, m->id) == m && m->session.member == m);
        INVARIANT(m->has_target || !task_sets_size(&m->target));
        task_sets_check(&m->now.assigned);
        task_sets_check(&m->now.revoking);
        task_sets_check(&m->target);
    }
    INVARIANT(n == k->members_n && (size_t)n <= k->members.n);
    INVARIANT(!k->is_configured || k->topology);
}

static void dump_sets(struct buf *ret, const char *name, const struct task_sets *s)
{
    static const char *const kinds[] = { "", "standby:", "warmup:" };

    buf_printf(ret, " %s=[", name);
    for (int k = 0; k < TASK_KINDS; k++)
        for (int32_t i = 0; i < s->of[k].n; i++)
            buf_printf(ret, " %s%.*s-%d@%d", kinds[k], STR_ARG(s->of[k].v[i].subtopology),
                       s->of[k].v[i].partition, s->of[k].v[i].epoch);
    buf_put_text(ret, " ]");
}

static void dump_streams_member(struct buf *ret, const struct group *group,
                                const struct streams_member *m)
{
    buf_printf(ret, "group %.*s streams member %.*s epoch=%d/%d state=%d ", STR_ARG(group->id),
               STR_ARG(m->id), m->now.epoch, m->now.previous_epoch, m->now.state);
    kf_print(&kf_streams_group_member_metadata_value_schema, 0, &m->info, ret);
    dump_sets(ret, "assigned", &m->now.assigned);
    dump_sets(ret, "revoking", &m->now.revoking);
    dump_sets(ret, "target", &m->target);
    buf_put_text(ret, "\n");
}

void streams_group_dump(const struct group *group, struct buf *ret)
{
    const struct streams_group *k = group->streams;
    OWNED_MEM void **sorted = map_sort_values(&k->members);

    buf_printf(ret, "group %.*s streams epoch=%d assignment=%d validated=%d hash=%llx",
               STR_ARG(group->id), k->epoch, k->assignment_epoch, k->validated_epoch,
               (unsigned long long)k->hash);
    for (int32_t i = 0; i < k->configs_n; i++)
        buf_printf(ret, " %.*s=%.*s", STR_ARG(k->configs[i].key), STR_ARG(k->configs[i].value));
    if (k->topology)
        kf_print(&kf_streams_group_topology_value_schema, 0, k->topology, ret);
    buf_put_text(ret, "\n");
    for (size_t i = 0; i < k->members.n; i++)
        if (((const struct streams_member *)sorted[i])->described)
            dump_streams_member(ret, group, sorted[i]);
}
