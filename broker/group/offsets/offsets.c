#include "broker/group/offsets/offsets.h"

#include "common/invariant.h"
#include "common/map_values.h"
#include "common/mem.h"
#include "common/search.h"

static void entry_done(struct offset_entry *e)
{
    mem_free((void *)(uintptr_t)e->metadata.p);
}

static void topic_offsets_free(struct topic_offsets *t)
{
    for (int32_t i = 0; i < t->n; i++)
        entry_done(&t->entries[i]);
    mem_free(t->entries);
    mem_free((void *)(uintptr_t)t->topic.p);
    mem_free(t);
}

void offsets_done(struct offsets *o)
{
    void *value;

    for (size_t at = 0; map_next(&o->topics, &at, NULL, &value);)
        topic_offsets_free(value);
    map_done(&o->topics);
    *o = (struct offsets){ 0 };
}

/* Where `partition` is or would be. */
static int32_t offset_place(const struct topic_offsets *t, int32_t partition)
{
    return SEARCH_LOWER_BOUND(i, t->n, t->entries[i].partition < partition);
}

static bool is_at(const struct topic_offsets *t, int32_t i, int32_t partition)
{
    return i < t->n && t->entries[i].partition == partition;
}

static struct topic_offsets *topic_offsets_of(struct offsets *o, struct str topic)
{
    struct topic_offsets *t = map_get_str(&o->topics, topic);

    if (t)
        return t;
    t = mem_new(struct topic_offsets);
    t->topic = str_make(mem_strndup(topic.p, topic.n), topic.n);
    (void)map_set(&o->topics, topic.p, topic.n, t);
    return t;
}

/* Room for one entry at `i`. */
static void open_place(struct topic_offsets *t, int32_t i)
{
    INVARIANT(i >= 0 && i <= t->n && t->n <= t->capacity);
    MEM_MAKE_ROOM(t->entries, t->n, t->capacity, 2);
    memmove(&t->entries[i + 1], &t->entries[i], (size_t)(t->n - i) * sizeof(*t->entries));
    t->n++;
}

void offsets_set(struct offsets *o, struct str topic, const struct offset_entry *e)
{
    struct topic_offsets *t = topic_offsets_of(o, topic);
    int32_t i = offset_place(t, e->partition);
    struct str metadata = { NULL, 0 };

    if (e->metadata.n)
        metadata = str_make(mem_strndup(e->metadata.p, e->metadata.n), e->metadata.n);
    if (is_at(t, i, e->partition)) {
        entry_done(&t->entries[i]);
    } else {
        open_place(t, i);
        o->n++;
    }
    t->entries[i] = *e;
    t->entries[i].metadata = metadata;
    INVARIANT(i + 1 == t->n || t->entries[i + 1].partition > e->partition);
    INVARIANT(o->n >= (size_t)t->n);
}

void offsets_remove(struct offsets *o, struct str topic, int32_t partition)
{
    struct topic_offsets *t = map_get_str(&o->topics, topic);
    int32_t i = t ? offset_place(t, partition) : 0;

    if (!t || !is_at(t, i, partition))
        return;
    INVARIANT(o->n >= (size_t)t->n);
    entry_done(&t->entries[i]);
    t->n--;
    o->n--;
    memmove(&t->entries[i], &t->entries[i + 1], (size_t)(t->n - i) * sizeof(*t->entries));
    if (t->n)
        return;
    (void)map_remove(&o->topics, topic.p, topic.n);
    topic_offsets_free(t);
}

const struct topic_offsets *offsets_topic(const struct offsets *o, struct str topic)
{
    return map_get_str(&o->topics, topic);
}

const struct offset_entry *offsets_get(const struct offsets *o, struct str topic, int32_t partition)
{
    const struct topic_offsets *t = map_get_str(&o->topics, topic);
    int32_t i = t ? offset_place(t, partition) : 0;

    return t && is_at(t, i, partition) ? &t->entries[i] : NULL;
}

void offsets_check(const struct offsets *o)
{
    const struct topic_offsets *t;
    size_t n = 0;

    for (size_t at = 0; (t = offsets_next(o, &at));) {
        INVARIANT(t->n > 0 && t->n <= t->capacity);
        for (int32_t i = 1; i < t->n; i++)
            INVARIANT(t->entries[i - 1].partition < t->entries[i].partition);
        n += (size_t)t->n;
    }
    INVARIANT(n == o->n);
}

const struct topic_offsets *offsets_next(const struct offsets *o, size_t *at)
{
    return map_next_value(&o->topics, at);
}
