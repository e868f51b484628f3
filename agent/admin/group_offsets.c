/* Which offsets groups have: OffsetFetch, and its like for share groups. */
#include "agent/admin/groups.h"

#include "api/kafka/msg/describe_share_group_offsets.h"
#include "api/kafka/msg/offset_fetch.h"

/* The last version that names topics. */
enum { OFFSET_FETCH_MAX = 9 };

static bool take_fault(struct work *w, const struct offsets_wish *o, int16_t error,
                       struct str message)
{
    return !error || o->lenient || work_fine(w, error, message);
}

static bool ask_share(struct work *w, const struct offsets_wish *o)
{
    const struct kf_schema *schema =
        &kf_describe_share_group_offsets_request_describe_share_group_offsets_request_group_schema;
    const struct kf_describe_share_group_offsets_response *m;
    struct kf_describe_share_group_offsets_request q;

    kf_init(&kf_describe_share_group_offsets_request_schema, &q);
    KF_ALLOC_ARRAY(&w->arena, q.groups, o->groups_n);
    for (int32_t i = 0; i < o->groups_n; i++) {
        kf_init(schema, &q.groups[i]);
        q.groups[i].group_id = o->groups[i];
        q.groups[i].topics_n = -1; /* all */
    }
    if (!work_call(w, o->coordinator, KF_API_DESCRIBE_SHARE_GROUP_OFFSETS, &q, (const void **)&m))
        return false;
    for (int32_t g = 0; g < m->groups_n; g++) {
        const __typeof__(*m->groups) *told = &m->groups[g];

        for (int32_t t = 0; t < told->topics_n; t++)
            for (int32_t i = 0; i < told->topics[t].partitions_n; i++)
                o->each(o->ctx, told->group_id, told->topics[t].topic_name,
                        told->topics[t].partitions[i].partition_index,
                        told->topics[t].partitions[i].start_offset);
        if (!take_fault(w, o, told->error_code, told->error_message))
            return false;
    }
    return true;
}

static bool ask_others(struct work *w, const struct offsets_wish *o)
{
    const struct kf_offset_fetch_response *m;
    struct kf_offset_fetch_request q;

    kf_init(&kf_offset_fetch_request_schema, &q);
    KF_ALLOC_ARRAY(&w->arena, q.groups, o->groups_n);
    for (int32_t i = 0; i < o->groups_n; i++) {
        kf_init(&kf_offset_fetch_request_offset_fetch_request_group_schema, &q.groups[i]);
        q.groups[i].group_id = o->groups[i];
        q.groups[i].topics_n = -1; /* all */
    }
    if (!work_call_old(w, o->coordinator, KF_API_OFFSET_FETCH, OFFSET_FETCH_MAX, &q,
                       (const void **)&m))
        return false;
    for (int32_t g = 0; g < m->groups_n; g++) {
        const __typeof__(*m->groups) *told = &m->groups[g];

        for (int32_t t = 0; t < told->topics_n; t++)
            for (int32_t i = 0; i < told->topics[t].partitions_n; i++)
                o->each(o->ctx, told->group_id, told->topics[t].name,
                        told->topics[t].partitions[i].partition_index,
                        told->topics[t].partitions[i].committed_offset);
        if (!take_fault(w, o, told->error_code, str_of(NULL)))
            return false;
    }
    return true;
}

bool groups_offsets(struct work *w, const struct offsets_wish *o)
{
    return o->share ? ask_share(w, o) : ask_others(w, o);
}

/* --- of one group --- */

struct one_group {
    struct work *w;
    struct parts *parts;
};

static void put_committed(void *ctx, struct str group, struct str topic, int32_t partition,
                          int64_t offset)
{
    const struct one_group *g = ctx;

    (void)group;
    parts_get(g->w, g->parts, topic, partition)->committed = offset;
}

bool group_offsets(struct work *w, const struct group *g, struct parts *ret)
{
    struct one_group into = { w, ret };
    struct str id = str_of(g->id);

    return groups_offsets(w, &(struct offsets_wish){ .coordinator = g->coordinator,
                                                     .share = group_is(g, "share"),
                                                     .groups = &id,
                                                     .groups_n = 1,
                                                     .each = put_committed,
                                                     .ctx = &into });
}
