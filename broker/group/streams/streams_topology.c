#include "broker/group/streams/streams_topology.h"

#include <stdlib.h>

#include "api/kafka/errors.h"
#include "broker/group/consumer/consumer.h"
#include "broker/metadata/topic_name.h"
#include "common/invariant.h"


_Static_assert(sizeof(streams_topology) ==
                       sizeof(struct kf_streams_group_heartbeat_request_topology) &&
                   sizeof(streams_subtopology) ==
                       sizeof(struct kf_streams_group_heartbeat_request_subtopology),
               "a request says a topology as the record does");

const streams_topology *streams_topology_of(const struct kf_streams_group_heartbeat_request *q)
{
    return (const void *)q->topology;
}

static int by_subtopology_id(const void *a, const void *b)
{
    return str_cmp(((const streams_subtopology *)a)->subtopology_id,
                   ((const streams_subtopology *)b)->subtopology_id);
}

/* In a version that is flexible, so that any text fits. */
static void encode_message(const struct kf_schema *s, const void *m, struct buf *ret)
{
    struct why reason;

    MUST(kf_encode(s, kf_schema_max(s), m, ret, &reason) == ERR_OK);
}

void *streams_message_keep(struct arena *a, const struct kf_schema *s, const void *m)
{
    void *ret = arena_alloc(a, kf_schema_size(s));
    OWNED_BUF b = { 0 };
    struct cursor c;
    uint8_t *bytes;

    encode_message(s, m, &b);
    bytes = arena_alloc(a, b.n);
    memcpy(bytes, b.p, b.n);
    c = cursor_over(slice_make(bytes, b.n));
    MUST(kf_decode(s, kf_schema_max(s), &c, a, ret) == ERR_OK);
    return ret;
}

static streams_topology *sort_subtopologies(streams_topology *t)
{
    if (t->subtopologies_n > 1)
        qsort(t->subtopologies, (size_t)t->subtopologies_n, sizeof(*t->subtopologies), by_subtopology_id);
    return t;
}

streams_topology *streams_topology_keep(struct arena *a, const streams_topology *t)
{
    return sort_subtopologies(streams_message_keep(a, &kf_streams_group_topology_value_schema, t));
}

const streams_topology *streams_topology_borrow(struct arena *a, const streams_topology *t)
{
    streams_topology *ret = arena_new(a, streams_topology);

    *ret = *t;
    ret->subtopologies = arena_array(a, (size_t)t->subtopologies_n, sizeof(*t->subtopologies));
    for (int32_t i = 0; i < t->subtopologies_n; i++)
        ret->subtopologies[i] = t->subtopologies[i];
    return sort_subtopologies(ret);
}

bool streams_topology_same(const streams_topology *x, const streams_topology *y)
{
    OWNED_BUF a = { 0 };
    OWNED_BUF b = { 0 };

    encode_message(&kf_streams_group_topology_value_schema, x, &a);
    encode_message(&kf_streams_group_topology_value_schema, y, &b);
    return slice_eq(buf_slice(&a), buf_slice(&b));
}

const streams_subtopology *streams_subtopology_find(const streams_topology *t, struct str id)
{
    streams_subtopology key = { .subtopology_id = id };

    return t->subtopologies_n ? bsearch(&key, t->subtopologies, (size_t)t->subtopologies_n,
                                        sizeof(key), by_subtopology_id)
                              : NULL;
}

void streams_index_readers(const streams_topology *t, struct map *ret)
{
    for (int32_t i = t->subtopologies_n - 1; i >= 0; i--) {
        streams_subtopology *s = &t->subtopologies[i];

        for (int32_t k = 0; k < s->source_topics_n; k++)
            (void)map_set(ret, s->source_topics[k].p, s->source_topics[k].n, s);
        for (int32_t k = 0; k < s->repartition_source_topics_n; k++)
            (void)map_set(ret, s->repartition_source_topics[k].name.p,
                          s->repartition_source_topics[k].name.n, s);
    }
}

struct str *streams_topics(struct arena *a, const streams_topology *t, int32_t *ret_n)
{
    size_t most = 0, n = 0;
    struct str *v;

    for (int32_t i = 0; i < t->subtopologies_n; i++) {
        const streams_subtopology *s = &t->subtopologies[i];

        most += (size_t)s->source_topics_n + (size_t)s->repartition_source_topics_n +
                (size_t)s->state_changelog_topics_n;
    }
    v = arena_array(a, most, sizeof(*v));
    for (int32_t i = 0; i < t->subtopologies_n; i++) {
        const streams_subtopology *s = &t->subtopologies[i];

        for (int32_t k = 0; k < s->source_topics_n; k++)
            v[n++] = s->source_topics[k];
        for (int32_t k = 0; k < s->repartition_source_topics_n; k++)
            v[n++] = s->repartition_source_topics[k].name;
        for (int32_t k = 0; k < s->state_changelog_topics_n; k++)
            v[n++] = s->state_changelog_topics[k].name;
    }
    INVARIANT(n == most);
    *ret_n = strs_normalize(v, (int32_t)n);
    return v;
}

/* ---- what a topology may say ---- */

static const char *name_fault(struct str topic)
{
    return topic_is_internal(topic) ? "a topology cannot use Kafka's internal topics"
                                    : topic_name_fault(topic);
}

static const char *find_size_fault(const streams_topology *t)
{
    enum { SUBTOPOLOGY_ID_MAX = 255, TOPICS_MAX = 20000 };
    int64_t topics = 0;

    for (int32_t i = 0; i < t->subtopologies_n; i++) {
        const streams_subtopology *s = &t->subtopologies[i];

        if (s->subtopology_id.n > SUBTOPOLOGY_ID_MAX) /* it is compared once for each task */
            return "A subtopology id is longer than 255 bytes.";
        topics += (int64_t)s->source_topics_n + s->repartition_source_topics_n + s->state_changelog_topics_n;
    }
    return topics > TOPICS_MAX ? "The topology refers to more than 20000 topics." : NULL;
}

const char *streams_names_fault(struct arena *a, const streams_topology *t)
{
    int32_t n;

    if (find_size_fault(t))
        return find_size_fault(t);
    for (const struct str *v = streams_topics(a, t, &n); n; n--, v++)
        if (name_fault(*v))
            return arena_printf(a, "Topic '%.*s': %s", STR_ARG(*v), name_fault(*v));
    for (int32_t i = 0; i < t->subtopologies_n; i++)
        for (int32_t k = 0; k < t->subtopologies[i].repartition_sink_topics_n; k++) {
            struct str sink = t->subtopologies[i].repartition_sink_topics[k];

            if (name_fault(sink))
                return arena_printf(a, "Topic '%.*s': %s", STR_ARG(sink), name_fault(sink));
        }
    return NULL;
}

static struct refusal invalid_topology(const char *text)
{
    return refusal(KF_ERR_STREAMS_INVALID_TOPOLOGY, text);
}

static bool indexes_ok(const int16_t *v, int32_t n, int32_t below)
{
    for (int32_t i = 0; i < n; i++)
        if (v[i] < 0 || v[i] >= below)
            return false;
    return true;
}

static struct refusal check_subtopology(struct arena *a, const streams_subtopology *s)
{
    for (int32_t i = 0; i < s->state_changelog_topics_n; i++)
        if (s->state_changelog_topics[i].partitions)
            return invalid_topology(
                arena_printf(a,
                             "Changelog topic %.*s has one partition per task, "
                             "so its partition count cannot be set to %d.",
                             STR_ARG(s->state_changelog_topics[i].name),
                             s->state_changelog_topics[i].partitions));
    for (int32_t i = 0; i < s->repartition_source_topics_n; i++)
        if (s->repartition_source_topics[i].partitions < 0)
            return invalid_topology(arena_printf(a,
                                                 "Repartition topic %.*s has an invalid partition "
                                                 "count of %d.",
                                                 STR_ARG(s->repartition_source_topics[i].name),
                                                 s->repartition_source_topics[i].partitions));
    for (int32_t i = 0; i < s->copartition_groups_n; i++)
        if (!indexes_ok(s->copartition_groups[i].source_topics,
                        s->copartition_groups[i].source_topics_n, s->source_topics_n) ||
            !indexes_ok(s->copartition_groups[i].repartition_source_topics,
                        s->copartition_groups[i].repartition_source_topics_n,
                        s->repartition_source_topics_n))
            return invalid_topology(arena_printf(
                a, "A copartition group of subtopology %.*s refers to a topic that is not in that "
                   "subtopology.",
                STR_ARG(s->subtopology_id)));
    return refusal(KF_ERR_NONE, NULL);
}

struct refusal streams_topology_check(struct arena *a, const streams_topology *t)
{
    struct refusal r = refusal(KF_ERR_NONE, NULL);

    if (t->epoch < 0)
        return invalid_topology("The topology epoch must not be negative.");
    for (int32_t i = 0; !r.error && i < t->subtopologies_n; i++)
        r = check_subtopology(a, &t->subtopologies[i]);
    for (int32_t i = 1; !r.error && i < t->subtopologies_n; i++)
        if (!by_subtopology_id(&t->subtopologies[i - 1], &t->subtopologies[i]))
            r = invalid_topology(arena_printf(a, "Subtopology %.*s is defined more than once.",
                                              STR_ARG(t->subtopologies[i].subtopology_id)));
    return r;
}
