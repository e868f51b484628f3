/* How many partitions internal topics have, and which of them are missing. */
#include <stdlib.h>

#include "api/kafka/errors.h"
#include "broker/group/consumer/consumer.h"
#include "broker/group/streams/streams_topology.h"
#include "common/invariant.h"

enum {
    TOPICS_NAMED = 3,
    COUNTS_NAMED = 20,
    LOOKUPS_MAX = 200000, /* in the steps that are not linear in the size of the topology */
    UNDECIDED = 0,
    TASKS_MAX = 200000, /* what members are assigned must fit a batch */
};

typedef struct kf_streams_group_topology_value_topic_info topic_info;
typedef struct kf_streams_group_topology_value_copartition_group copartition_group;
typedef struct kf_create_topics_request_creatable_topic creatable;

/* One that the application wants made. */
struct internal {
    const topic_info *info;
    bool repartition;
    int32_t partitions; /* decided */
};

struct plan {
    struct arena *a;
    const streams_topology *t;
    const struct image *image;
    struct internal *v; /* ascending names, distinct */
    int32_t n;
    struct streams_configured *ret;
    struct refusal refused;
    int64_t lookups;
};

/* ---- looking up ---- */

static int by_internal_name(const void *a, const void *b)
{
    return str_cmp(((const struct internal *)a)->info->name,
                   ((const struct internal *)b)->info->name);
}

static struct internal *internal_find(const struct plan *p, struct str name)
{
    topic_info info = { .name = name };
    struct internal key = { .info = &info };

    return p->n ? bsearch(&key, p->v, (size_t)p->n, sizeof(key), by_internal_name) : NULL;
}

static struct internal *repartition_find(const struct plan *p, struct str name)
{
    struct internal *i = internal_find(p, name);

    return i && i->repartition ? i : NULL;
}

/* As the cluster has it; else as decided. */
static int32_t partitions_decided(const struct plan *p, struct str topic)
{
    const struct topic_state *t = image_topic(p->image, topic);
    const struct internal *i = t ? NULL : internal_find(p, topic);

    return t ? t->partitions_n : i ? i->partitions : UNDECIDED;
}

static void add_internals(struct plan *p, const topic_info *v, int32_t n, bool repartition)
{
    for (int32_t i = 0; i < n; i++)
        p->v[p->n++] = (struct internal){ .info = &v[i],
                                          .repartition = repartition,
                                          .partitions = repartition ? v[i].partitions : UNDECIDED };
}

static void collect_internals(struct plan *p)
{
    size_t most = 0;
    int32_t n = 0;

    for (int32_t i = 0; i < p->t->subtopologies_n; i++)
        most += (size_t)p->t->subtopologies[i].repartition_source_topics_n +
                (size_t)p->t->subtopologies[i].state_changelog_topics_n;
    p->v = arena_array(p->a, most, sizeof(*p->v));
    for (int32_t i = 0; i < p->t->subtopologies_n; i++) {
        const streams_subtopology *s = &p->t->subtopologies[i];

        add_internals(p, s->repartition_source_topics, s->repartition_source_topics_n, true);
        add_internals(p, s->state_changelog_topics, s->state_changelog_topics_n, false);
    }
    INVARIANT((size_t)p->n == most);
    if (p->n > 1)
        qsort(p->v, (size_t)p->n, sizeof(*p->v), by_internal_name);
    for (int32_t i = 0; i < p->n; i++)
        if (!n || by_internal_name(&p->v[n - 1], &p->v[i]))
            p->v[n++] = p->v[i];
    p->n = n;
}

/* ---- what is wrong ---- */

static bool is_wrong(const struct plan *p)
{
    return p->refused.error || p->ret->status != STREAMS_READY;
}

static void wrong(struct plan *p, enum streams_status status, const char *detail)
{
    if (is_wrong(p))
        return;
    p->ret->status = status;
    p->ret->detail = detail;
}

static void refuse_topology(struct plan *p, const char *text)
{
    if (!is_wrong(p))
        p->refused = refusal(KF_ERR_STREAMS_INVALID_TOPOLOGY, text);
}

/* False: the topology is refused. */
static bool count_lookups(struct plan *p, int64_t n)
{
    p->lookups += n;
    if (p->lookups > LOOKUPS_MAX)
        refuse_topology(
            p, "The topology is too complex: resolving its partition counts exceeds the broker's limit.");
    return p->lookups <= LOOKUPS_MAX;
}

/* "a, b, c and 2 more" */
static const char *names_text(struct arena *a, const struct str *v, int32_t n)
{
    const char *text = "";

    for (int32_t i = 0; i < n && i < TOPICS_NAMED; i++)
        text = arena_printf(a, "%s%s%.*s", text, i ? ", " : "", STR_ARG(v[i]));
    return n > TOPICS_NAMED ? arena_printf(a, "%s and %d more", text, n - TOPICS_NAMED) : text;
}

static void check_sources(struct plan *p)
{
    size_t most = 0;
    struct str *v;
    int32_t n = 0;

    for (int32_t i = 0; i < p->t->subtopologies_n; i++)
        most += (size_t)p->t->subtopologies[i].source_topics_n;
    v = arena_array(p->a, most, sizeof(*v));
    for (int32_t i = 0; i < p->t->subtopologies_n; i++)
        for (int32_t k = 0; k < p->t->subtopologies[i].source_topics_n; k++)
            if (!image_topic(p->image, p->t->subtopologies[i].source_topics[k]))
                v[n++] = p->t->subtopologies[i].source_topics[k];
    n = strs_normalize(v, n);
    if (n)
        wrong(p, STREAMS_MISSING_SOURCE_TOPICS,
              arena_printf(p->a, "The application reads topics that do not exist: %s",
                           names_text(p->a, v, n)));
}

/* ---- repartition topics ---- */

/* The largest that the subtopology reads, of those that are decided. */
static int32_t partitions_read(const struct plan *p, const streams_subtopology *s)
{
    int32_t most = UNDECIDED;

    for (int32_t i = 0; i < s->repartition_source_topics_n; i++) {
        int32_t n = internal_find(p, s->repartition_source_topics[i].name)->partitions;

        most = n > most ? n : most;
    }
    for (int32_t i = 0; i < s->source_topics_n; i++) {
        int32_t n = partitions_decided(p, s->source_topics[i]);

        most = n > most ? n : most;
    }
    return most;
}

/* What the subtopology writes has as many partitions as it reads. `ret_left`: some wait for others.
 */
static bool decide_sinks(struct plan *p, const streams_subtopology *s, bool *ret_left)
{
    bool progress = false;
    int32_t read = -1;

    for (int32_t i = 0; i < s->repartition_sink_topics_n && count_lookups(p, 1); i++) {
        struct internal *sink = repartition_find(p, s->repartition_sink_topics[i]);

        if (!sink || sink->partitions)
            continue;
        if (read < 0) {
            (void)count_lookups(p, (int64_t)s->source_topics_n + s->repartition_source_topics_n);
            read = partitions_read(p, s);
        }
        sink->partitions = read;
        progress |= sink->partitions != UNDECIDED;
        *ret_left |= sink->partitions == UNDECIDED;
    }
    return progress;
}

static void decide_repartitions(struct plan *p)
{
    bool progress = true, left = true;

    while (left && progress && count_lookups(p, p->t->subtopologies_n / 16)) {
        progress = left = false;
        for (int32_t i = 0; i < p->t->subtopologies_n; i++)
            progress |= decide_sinks(p, &p->t->subtopologies[i], &left);
    }
    if (left)
        refuse_topology(p,
                        "Cannot determine the partition counts of repartition topics that depend on each "
                        "other in a cycle.");
    for (int32_t i = 0; i < p->n; i++)
        if (p->v[i].repartition && p->v[i].partitions == UNDECIDED)
            refuse_topology(p, arena_printf(p->a, "No subtopology writes to repartition topic %.*s.",
                                            STR_ARG(p->v[i].info->name)));
}

/* ---- topics that are read together ---- */

struct member_topic {
    struct str name;
    struct internal *repartition; /* NULL: a source */
    int32_t partitions;
};

static struct member_topic *group_topics(const struct plan *p, const streams_subtopology *s,
                                         const copartition_group *g, int32_t *ret_n)
{
    struct member_topic *v = arena_array(
        p->a, (size_t)g->source_topics_n + (size_t)g->repartition_source_topics_n, sizeof(*v));
    int32_t n = 0;

    for (int32_t i = 0; i < g->source_topics_n; i++)
        v[n++].name = s->source_topics[g->source_topics[i]];
    for (int32_t i = 0; i < g->repartition_source_topics_n; i++)
        v[n++].name = s->repartition_source_topics[g->repartition_source_topics[i]].name;
    for (int32_t i = 0; i < n; i++) {
        v[i].repartition = repartition_find(p, v[i].name);
        v[i].partitions = partitions_decided(p, v[i].name);
    }
    *ret_n = n;
    return v;
}

static const char *counts_text(const struct plan *p, const struct member_topic *v, int32_t n,
                               bool repartitions)
{
    const char *text = "";
    int32_t named = 0;

    for (int32_t i = 0; i < n && named < COUNTS_NAMED; i++)
        if ((v[i].repartition != NULL) == repartitions)
            text = arena_printf(p->a, "%s%s%.*s=%d", text, named++ ? ", " : "", STR_ARG(v[i].name),
                                v[i].partitions);
    return arena_printf(p->a, "Co-partitioned topics have different partition counts: %s", text);
}

/* The sources' number; they must agree. */
static int32_t same_partitions(struct plan *p, const struct member_topic *v, int32_t n)
{
    int32_t all = UNDECIDED;

    for (int32_t i = 0; i < n; i++) {
        if (v[i].repartition)
            continue;
        if (all != UNDECIDED && all != v[i].partitions && !is_wrong(p))
            wrong(p, STREAMS_INCORRECTLY_PARTITIONED_TOPICS, counts_text(p, v, n, false));
        all = v[i].partitions;
    }
    return all;
}

/* No source: as Kafka does it, all repartition topics with numbers of their own must agree then,
 * also those of other groups. */
static int32_t fixed_partitions(struct plan *p, const struct member_topic *v, int32_t n)
{
    int32_t all = UNDECIDED;

    for (int32_t i = 0; i < p->n && count_lookups(p, 1); i++) {
        int32_t has;

        if (!p->v[i].repartition || !p->v[i].info->partitions)
            continue;
        has = partitions_decided(p, p->v[i].info->name);
        if (all != UNDECIDED && all != has && !is_wrong(p))
            wrong(p, STREAMS_INCORRECTLY_PARTITIONED_TOPICS, counts_text(p, v, n, true));
        all = has;
    }
    return all;
}

static int32_t most_partitions(const struct member_topic *v, int32_t n)
{
    int32_t most = UNDECIDED;

    for (int32_t i = 0; i < n; i++)
        most = v[i].partitions > most ? v[i].partitions : most;
    return most;
}

static void decide_together(struct plan *p, const streams_subtopology *s,
                            const copartition_group *g)
{
    int32_t n, all;
    struct member_topic *v = group_topics(p, s, g, &n);

    if (!n)
        return;
    all = same_partitions(p, v, n);
    if (all == UNDECIDED)
        all = fixed_partitions(p, v, n);
    if (all == UNDECIDED)
        all = most_partitions(v, n);
    for (int32_t i = 0; i < n && !is_wrong(p); i++) {
        if (!v[i].repartition)
            continue;
        if (v[i].repartition->info->partitions && v[i].partitions != all)
            wrong(p, STREAMS_INCORRECTLY_PARTITIONED_TOPICS,
                  arena_printf(
                      p->a,
                      "Repartition topic %.*s is configured with %d partitions, "
                      "but is co-partitioned with a topic that has %d",
                      STR_ARG(v[i].name), v[i].partitions, all));
        v[i].repartition->partitions = all;
    }
}

static void decide_copartitions(struct plan *p)
{
    for (int32_t i = 0; i < p->t->subtopologies_n; i++)
        for (int32_t k = 0; k < p->t->subtopologies[i].copartition_groups_n && !is_wrong(p); k++)
            decide_together(p, &p->t->subtopologies[i],
                            &p->t->subtopologies[i].copartition_groups[k]);
}

/* ---- tasks and changelogs ---- */

static int32_t tasks_of(const struct plan *p, const streams_subtopology *s)
{
    int32_t most = UNDECIDED;

    for (int32_t i = 0; i < s->source_topics_n; i++) {
        int32_t n = partitions_decided(p, s->source_topics[i]);

        most = n > most ? n : most;
    }
    for (int32_t i = 0; i < s->repartition_source_topics_n; i++) {
        int32_t n = partitions_decided(p, s->repartition_source_topics[i].name);

        most = n > most ? n : most;
    }
    return most;
}

static void decide_tasks(struct plan *p)
{
    struct streams_configured *r = p->ret;
    int64_t all = 0;

    r->v = arena_array(p->a, (size_t)p->t->subtopologies_n, sizeof(*r->v));
    for (int32_t i = 0; i < p->t->subtopologies_n; i++) {
        const streams_subtopology *s = &p->t->subtopologies[i];
        int32_t n = tasks_of(p, s);

        if (n == UNDECIDED)
            refuse_topology(p, arena_printf(p->a, "Subtopology %.*s has no source topics.",
                                            STR_ARG(s->subtopology_id)));
        all += n;
        r->v[r->n++] = (struct streams_configured_subtopology){ s, n };
        for (int32_t k = 0; k < s->state_changelog_topics_n; k++) {
            struct internal *changelog = internal_find(p, s->state_changelog_topics[k].name);

            INVARIANT(changelog); /* collect has found all */
            changelog->partitions = n;
        }
    }
    if (all > TASKS_MAX)
        refuse_topology(
            p, arena_printf(p->a, "The application has %lld tasks, but the limit is %d.",
                            (long long)all, TASKS_MAX));
}

/* ---- topics that are missing ---- */

static void put_missing(struct plan *p, const struct internal *i)
{
    creatable *out = &p->ret->missing[p->ret->missing_n++];

    INVARIANT(p->ret->missing_n <= p->n);
    kf_init(&kf_create_topics_request_creatable_topic_schema, out);
    out->name = i->info->name;
    out->num_partitions = i->partitions;
    out->replication_factor = i->info->replication_factor ? i->info->replication_factor : -1;
    KF_ALLOC_ARRAY(p->a, out->configs, i->info->topic_configs_n);
    for (int32_t k = 0; k < out->configs_n; k++) {
        out->configs[k].name = i->info->topic_configs[k].key;
        out->configs[k].value = i->info->topic_configs[k].value;
    }
}

static void compare_topics(struct plan *p)
{
    struct streams_configured *r = p->ret;

    r->topics = arena_array(p->a, (size_t)p->n, sizeof(*r->topics));
    r->missing = arena_array(p->a, (size_t)p->n, sizeof(*r->missing));
    for (int32_t i = 0; i < p->n; i++) {
        const struct topic_state *t = image_topic(p->image, p->v[i].info->name);

        r->topics[r->topics_n++] =
            (struct streams_configured_topic){ p->v[i].info, p->v[i].partitions };
        if (!t)
            put_missing(p, &p->v[i]);
        else if (t->partitions_n != p->v[i].partitions)
            wrong(p, STREAMS_INCORRECTLY_PARTITIONED_TOPICS,
                  arena_printf(p->a, "Topic %s has %d partitions, but the topology requires %d", t->name,
                               t->partitions_n, p->v[i].partitions));
    }
}

static void name_missing(struct plan *p)
{
    const struct streams_configured *r = p->ret;
    struct str *names = arena_array(p->a, (size_t)r->missing_n, sizeof(*names));

    for (int32_t i = 0; i < r->missing_n; i++)
        names[i] = r->missing[i].name;
    if (r->missing_n)
        wrong(p, STREAMS_MISSING_INTERNAL_TOPICS,
              arena_printf(p->a, "Internal topics do not exist yet: %s",
                           names_text(p->a, names, r->missing_n)));
}

struct refusal streams_configure(struct arena *a, const streams_topology *t,
                                 const struct image *image, struct streams_configured *ret)
{
    static void (*const steps[])(struct plan *p) = {
        collect_internals, check_sources,  decide_repartitions, decide_copartitions,
        decide_tasks,      compare_topics, name_missing,
    };
    struct plan p = { .a = a, .t = t, .image = image, .ret = ret };

    *ret = (struct streams_configured){ .status = STREAMS_READY };
    p.refused = streams_topology_check(a, t); /* one from the log may say anything */
    for (size_t i = 0; i < sizeof(steps) / sizeof(*steps) && !is_wrong(&p); i++)
        steps[i](&p);
    if (is_wrong(&p) && ret->status != STREAMS_MISSING_INTERNAL_TOPICS)
        ret->n = ret->topics_n = ret->missing_n = 0;
    return p.refused;
}

const struct streams_configured_subtopology *
streams_configured_find(const struct streams_configured *c, struct str id)
{
    int32_t low = 0, high = c->n;

    while (low < high) {
        int32_t mid = low + (high - low) / 2, order = str_cmp(c->v[mid].of->subtopology_id, id);

        if (!order)
            return &c->v[mid];
        if (order < 0)
            low = mid + 1;
        else
            high = mid;
    }
    return NULL;
}
