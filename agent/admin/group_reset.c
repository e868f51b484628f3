/* A group's offsets set anew: to the begin, the end, a time or an offset. */
#include "agent/admin/groups.h"

#include "api/kafka/errors.h"
#include "api/kafka/msg/alter_share_group_offsets.h"
#include "api/kafka/msg/offset_commit.h"
#include "common/json.h"

enum { OFFSET_COMMIT_MAX = 9, TOLD_MAX = 1000 };

/* Without a topic: all that the group has offsets of. A topic may be new to the group. */
static bool find_parts(struct work *w, const struct group *g, struct parts *ret)
{
    const char *topic = json_get_text_or_empty(w->with, "topicName");
    struct parts had = { 0 };
    bool good = group_offsets(w, g, &had);

    if (good && *topic) {
        good = parts_of_topic(w, topic, ret);
        for (size_t i = 0; good && i < had.n; i++) {
            struct part *one = parts_find(w, ret, had.v[i]->topic, had.v[i]->index);

            if (one)
                one->committed = had.v[i]->committed;
        }
    } else if (good) {
        *ret = had;
        had = (struct parts){ 0 };
        good = parts_lead(w, ret);
    }
    parts_done(&had);
    return good;
}

/* Those that `partitions` names alone; all when it is not there. */
static bool choose(struct work *w, struct parts *p)
{
    const json_t *wanted = json_object_get(w->with, "partitions"), *one;
    size_t i, n = 0;

    if (!wanted)
        return p->n || work_fail(w, "UNKNOWN_TOPIC_OR_PARTITION",
                                 "The group has no committed offsets. Specify a topic.");
    json_array_foreach(wanted, i, one)
    {
        int32_t index = (int32_t)json_integer_value(one);
        struct part *found = parts_find(w, p, str_of(json_get_text_or_empty(w->with, "topicName")), index);

        if (!found)
            return work_fail(w, "UNKNOWN_TOPIC_OR_PARTITION", "The topic has no partition %d.",
                             index);
        found->chosen = true;
    }
    for (i = 0; i < p->n; i++)
        if (p->v[i]->chosen)
            p->v[n++] = p->v[i];
    p->n = n;
    return true;
}

/* --- where to --- */

static bool check(struct work *w, const struct parts *p)
{
    for (size_t i = 0; i < p->n; i++) {
        const struct part *one = p->v[i];

        if (one->leader < 0)
            return work_fail(w, "LEADER_NOT_AVAILABLE",
                             "Partition %d of topic %.*s currently has no leader.", one->index,
                             STR_ARG(one->topic));
        if (one->error)
            return work_fine(w, one->error, str_of(NULL));
    }
    return true;
}

/* An offset is kept within what there is, as by Apache Kafka's tool; a time behind the last record
 * is the end. */
static bool aim(struct work *w, struct parts *p, int64_t *ret)
{
    const json_t *time = json_object_get(w->with, "time"),
                 *offset = json_object_get(w->with, "offset");
    int64_t *start = arena_array(&w->arena, p->n + 1, sizeof(*start)),
            *end = arena_array(&w->arena, p->n + 1, sizeof(*end));

    if (!time && !offset)
        return work_fail(w, "INVALID_REQUEST", "the request specifies neither a time nor an offset");
    if (!parts_offsets(w, p, PARTS_EARLIEST, start) || !parts_offsets(w, p, PARTS_LATEST, end) ||
        !check(w, p))
        return false;
    if (time && (!parts_offsets(w, p, json_integer_value(time), ret) || !check(w, p)))
        return false;
    for (size_t i = 0; i < p->n; i++) {
        if (offset)
            ret[i] = json_integer_value(offset);
        if (ret[i] < 0 || ret[i] > end[i])
            ret[i] = end[i];
        if (ret[i] < start[i])
            ret[i] = start[i];
    }
    return true;
}

/* --- the change --- */

static bool commit(struct work *w, const struct group *g, const struct parts *p, const int64_t *to)
{
    struct kf_offset_commit_request_offset_commit_request_partition *parts =
        arena_array(&w->arena, p->n + 1, sizeof(*parts));
    const struct kf_offset_commit_response *m;
    struct kf_offset_commit_request q;

    kf_init(&kf_offset_commit_request_schema, &q);
    q.group_id = str_of(g->id);
    q.topics = arena_array(&w->arena, p->n + 1, sizeof(*q.topics));
    for (size_t i = 0; i < p->n; i++) {
        if (!q.topics_n || !str_eq(q.topics[q.topics_n - 1].name, p->v[i]->topic))
            q.topics[q.topics_n++] =
                (__typeof__(*q.topics)){ .name = p->v[i]->topic, .partitions = &parts[i] };
        kf_init(&kf_offset_commit_request_offset_commit_request_partition_schema, &parts[i]);
        parts[i].partition_index = p->v[i]->index;
        parts[i].committed_offset = to[i];
        parts[i].committed_metadata = str_of("");
        q.topics[q.topics_n - 1].partitions_n++;
    }
    if (!work_call_old(w, g->coordinator, KF_API_OFFSET_COMMIT, OFFSET_COMMIT_MAX, &q,
                       (const void **)&m))
        return false;
    for (int32_t t = 0; t < m->topics_n; t++)
        for (int32_t i = 0; i < m->topics[t].partitions_n; i++)
            if (!work_fine(w, m->topics[t].partitions[i].error_code, str_of(NULL)))
                return false;
    return true;
}

static bool alter_share(struct work *w, const struct group *g, const struct parts *p,
                        const int64_t *to)
{
    struct kf_alter_share_group_offsets_request_alter_share_group_offsets_request_partition *parts =
        arena_array(&w->arena, p->n + 1, sizeof(*parts));
    const struct kf_alter_share_group_offsets_response *m;
    struct kf_alter_share_group_offsets_request q;

    kf_init(&kf_alter_share_group_offsets_request_schema, &q);
    q.group_id = str_of(g->id);
    q.topics = arena_array(&w->arena, p->n + 1, sizeof(*q.topics));
    for (size_t i = 0; i < p->n; i++) {
        if (!q.topics_n || !str_eq(q.topics[q.topics_n - 1].topic_name, p->v[i]->topic))
            q.topics[q.topics_n++] =
                (__typeof__(*q.topics)){ .topic_name = p->v[i]->topic, .partitions = &parts[i] };
        parts[i] = (__typeof__(*parts)){ p->v[i]->index, to[i] };
        q.topics[q.topics_n - 1].partitions_n++;
    }
    if (!work_call(w, g->coordinator, KF_API_ALTER_SHARE_GROUP_OFFSETS, &q, (const void **)&m) ||
        !work_fine(w, m->error_code, m->error_message))
        return false;
    for (int32_t t = 0; t < m->responses_n; t++)
        for (int32_t i = 0; i < m->responses[t].partitions_n; i++)
            if (!work_fine(w, m->responses[t].partitions[i].error_code,
                           m->responses[t].partitions[i].error_message))
                return false;
    return true;
}

static void tell(struct work *w, const struct parts *p, const int64_t *to)
{
    json_t *list = json_array();

    w->found = json_pack("{s:o, s:I}", "partitions", list, "count", (json_int_t)p->n);
    for (size_t i = 0; i < p->n && i < TOLD_MAX; i++)
        json_array_append_new(
            list, json_pack("{s:o, s:i, s:o, s:I}", "topicName", work_json(p->v[i]->topic),
                            "partition", p->v[i]->index, "committedOffset",
                            p->v[i]->committed < 0 ? json_null() : json_integer(p->v[i]->committed),
                            "newOffset", (json_int_t)to[i]));
}

static bool is_inactive(struct work *w, const struct group *g)
{
    return str_is(g->state, "Empty") || str_is(g->state, "Dead") ||
           work_fail(w, "NON_EMPTY_GROUP",
                     "Offsets can only be reset while the group is inactive; it is %.*s.",
                     STR_ARG(g->state));
}

void work_reset_group(struct work *w)
{
    bool has_topic = *json_get_text_or_empty(w->with, "topicName");
    struct parts p = { 0 };
    struct group g;
    int64_t *to;

    if (group_find(w, has_topic, &g) && is_inactive(w, &g) && find_parts(w, &g, &p) && choose(w, &p)) {
        to = arena_array(&w->arena, p.n + 1, sizeof(*to));
        if (aim(w, &p, to) &&
            (json_is_true(json_object_get(w->with, "dry")) ||
             (group_is(&g, "share") ? alter_share(w, &g, &p, to) : commit(w, &g, &p, to))))
            tell(w, &p, to);
    }
    parts_done(&p);
}
