#include "agent/admin/parts.h"

#include <stdlib.h>

#include "api/kafka/errors.h"
#include "api/kafka/msg/list_offsets.h"
#include "api/kafka/msg/metadata.h"

typedef struct kf_metadata_response_metadata_response_topic topic_told;

void parts_done(struct parts *p)
{
    mem_free(p->v);
    map_done(&p->by_key);
}

/* In order of its topic, then of its number. */
static const char *key_of(struct work *w, struct str topic, int32_t index)
{
    return arena_printf(&w->arena, "%.*s\x1f%010d", STR_ARG(topic), index);
}

struct part *parts_find(struct work *w, const struct parts *p, struct str topic, int32_t index)
{
    return map_get_str(&p->by_key, str_of(key_of(w, topic, index)));
}

struct part *parts_get(struct work *w, struct parts *p, struct str topic, int32_t index)
{
    const char *key = key_of(w, topic, index);
    struct part *one = map_get_str(&p->by_key, str_of(key));

    if (one)
        return one;
    one = arena_new(&w->arena, struct part);
    *one = (struct part){ .key = key,
                          .topic = topic,
                          .index = index,
                          .leader = -1,
                          .committed = -1,
                          .start = -1,
                          .end = -1,
                          .lag_ms = -1 };
    if (!(p->n & (p->n + 1))) /* doubles at 2^k - 1 */
        p->v = mem_resize_array(p->v, 2 * (p->n + 1), sizeof(struct part *));
    p->v[p->n++] = one;
    map_set(&p->by_key, key, strlen(key), one);
    return one;
}

static int compare(const void *a, const void *b)
{
    return strcmp((*(struct part *const *)a)->key, (*(struct part *const *)b)->key);
}

void parts_sort(struct parts *p)
{
    if (p->n)
        qsort(p->v, p->n, sizeof(*p->v), compare);
}

/* How many from `i` on are of the same topic. */
static size_t same_topic(const struct parts *p, size_t i)
{
    size_t n = 1;

    while (i + n < p->n && str_eq(p->v[i]->topic, p->v[i + n]->topic))
        n++;
    return n;
}

/* --- leaders --- */

static void take_leaders(struct work *w, struct parts *p, const topic_told *t)
{
    for (int32_t i = 0; i < t->partitions_n; i++) {
        struct part *one = parts_find(w, p, t->name, t->partitions[i].partition_index);

        if (one)
            one->leader = t->partitions[i].leader_id;
    }
}

bool parts_lead(struct work *w, struct parts *p)
{
    struct str *topics = arena_array(&w->arena, p->n + 1, sizeof(*topics));
    const struct kf_metadata_response *m;
    int32_t n = 0;

    if (!p->n)
        return true;
    parts_sort(p);
    for (size_t i = 0; i < p->n; i += same_topic(p, i))
        topics[n++] = p->v[i]->topic;
    if (!work_fetch_metadata(w, WORK_OWN, topics, n, &m))
        return false;
    for (int32_t i = 0; i < m->topics_n; i++)
        take_leaders(w, p, &m->topics[i]);
    return true;
}

bool parts_ask_topic(struct work *w, int32_t node, const char *topic,
                     const struct kf_metadata_response **ret)
{
    struct str t = str_of(topic);

    if (!work_fetch_metadata(w, node, &t, 1, ret))
        return false;
    if ((*ret)->topics_n != 1)
        return work_fail(w, "UNKNOWN_SERVER_ERROR",
                         "unexpected response from the broker: expected exactly one topic");
    return work_fine(w, (*ret)->topics[0].error_code, str_of(NULL));
}

bool parts_of_topic(struct work *w, const char *topic, struct parts *ret)
{
    const struct kf_metadata_response *m;

    if (!parts_ask_topic(w, WORK_OWN, topic, &m))
        return false;
    for (int32_t i = 0; i < m->topics[0].partitions_n; i++)
        parts_get(w, ret, str_of(topic), m->topics[0].partitions[i].partition_index)->leader =
            m->topics[0].partitions[i].leader_id;
    parts_sort(ret);
    return true;
}

/* --- offsets --- */

typedef struct kf_list_offsets_request_list_offsets_partition wanted;

/* Those of one leader, by topic. */
static void put_request(struct work *w, const struct parts *p, int32_t leader, int64_t time,
                        struct kf_list_offsets_request *ret)
{
    wanted *all = arena_array(&w->arena, p->n + 1, sizeof(*all));

    kf_init(&kf_list_offsets_request_schema, ret);
    ret->replica_id = -1;
    ret->isolation_level = p->committed_only ? 1 : 0;
    ret->topics = arena_array(&w->arena, p->n + 1, sizeof(*ret->topics));
    for (size_t i = 0, n; i < p->n; i += n) {
        __typeof__(*ret->topics) *t = &ret->topics[ret->topics_n];

        n = same_topic(p, i);
        *t = (__typeof__(*t)){ .name = p->v[i]->topic, .partitions = all };
        for (size_t k = i; k < i + n; k++)
            if (p->v[k]->leader == leader) {
                kf_init(&kf_list_offsets_request_list_offsets_partition_schema, all);
                all->partition_index = p->v[k]->index;
                all++->timestamp = time;
                t->partitions_n++;
            }
        ret->topics_n += t->partitions_n > 0;
    }
}

static void take_offsets(struct work *w, struct parts *p, const struct kf_list_offsets_response *m,
                         int64_t *ret)
{
    for (int32_t t = 0; t < m->topics_n; t++)
        for (int32_t i = 0; i < m->topics[t].partitions_n; i++) {
            const __typeof__(*m->topics->partitions) *told = &m->topics[t].partitions[i];
            struct part *one = parts_find(w, p, m->topics[t].name, told->partition_index), **at;

            at = one ? bsearch(&one, p->v, p->n, sizeof(*p->v), compare) : NULL;
            if (!at)
                continue;
            one->error = told->error_code;
            ret[at - p->v] = told->error_code ? -1 : told->offset;
        }
}

static bool has_leader(const struct parts *p, int32_t id)
{
    for (size_t i = 0; i < p->n; i++)
        if (p->v[i]->leader == id)
            return true;
    return false;
}

bool parts_offsets(struct work *w, struct parts *p, int64_t time, int64_t *ret)
{
    const struct kf_list_offsets_response *m;
    struct kf_list_offsets_request q;
    unsigned brokers;

    for (size_t i = 0; i < p->n; i++)
        ret[i] = -1;
    if (!work_learn(w, &brokers))
        return false;
    for (unsigned b = 1; b <= brokers; b++) {
        if (!has_leader(p, w->cluster->nodes[b].id))
            continue;
        put_request(w, p, w->cluster->nodes[b].id, time, &q);
        if (!work_call(w, w->cluster->nodes[b].id, KF_API_LIST_OFFSETS, &q, (const void **)&m))
            return false;
        take_offsets(w, p, m, ret);
    }
    return true;
}
