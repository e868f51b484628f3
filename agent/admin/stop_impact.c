#include "agent/admin/stop_impact.h"

#include "api/kafka/ids.h"

/* A list of partitions in the answer: {count, topics}. */
struct tally {
    json_t *topics, *partitions; /* `partitions` belongs to the last topic */
    const stop_topic *last;
    json_int_t count;
};

struct impact {
    const json_t *brokers, *excluded, *current;
    struct tally unsafe, accepted, lost, stale;
    json_int_t behind, displaced;
};

bool stop_impact_lists(const json_t *ids, int32_t id)
{
    for (size_t i = 0; i < json_array_size(ids); i++)
        if (json_integer_value(json_array_get(ids, i)) == id)
            return true;
    return false;
}

bool stop_impact_is_displaced(const stop_partition *p, const json_t *brokers)
{
    return p->replica_nodes_n > 0 && p->leader_id != p->replica_nodes[0] &&
           stop_impact_lists(brokers, p->replica_nodes[0]) &&
           ids_has(p->isr_nodes, p->isr_nodes_n, p->replica_nodes[0]);
}

static void add_partition(struct tally *t, const stop_topic *topic, int32_t index)
{
    if (t->count++ >= STOP_IMPACT_PARTITIONS_MAX)
        return;
    if (t->last != topic) {
        if (json_array_size(t->topics) == STOP_IMPACT_TOPICS_MAX)
            return;
        t->last = topic;
        t->partitions = json_array();
        json_array_append_new(t->topics, json_pack("{s:s%, s:o}", "topicName", topic->name.p, topic->name.n,
                                                   "partitions", t->partitions));
    }
    json_array_append_new(t->partitions, json_integer(index));
}

static json_t *finish_tally(const struct tally *t)
{
    return json_pack("{s:I, s:o}", "count", t->count, "topics", t->topics);
}

static bool is_accepted(const json_t *request, struct str topic)
{
    const json_t *names = json_object_get(request, "acceptedTopics");

    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *name = json_string_value(json_array_get(names, i));

        if (name && str_is(topic, name))
            return true;
    }
    return false;
}

static void assess_partition(struct impact *x, const stop_topic *t, const stop_partition *p, int32_t min_isr,
                             struct tally *below_minimum)
{
    int32_t here = 0, behind = 0, in_sync_elsewhere = 0, remaining = 0;

    for (int32_t i = 0; i < p->replica_nodes_n; i++) {
        int32_t id = p->replica_nodes[i];

        if (stop_impact_lists(x->brokers, id)) {
            here++;
            behind += !ids_has(p->isr_nodes, p->isr_nodes_n, id);
        } else if (ids_has(p->isr_nodes, p->isr_nodes_n, id)) {
            in_sync_elsewhere++;
            remaining += stop_impact_lists(x->current, id) && !stop_impact_lists(x->excluded, id);
        }
    }
    if (!here)
        return;
    x->behind += behind > 0;
    x->displaced += stop_impact_is_displaced(p, x->brokers);
    /* As in the broker, the minimum never exceeds the replication factor. */
    if (remaining < 1 || remaining < (min_isr < p->replica_nodes_n ? min_isr : p->replica_nodes_n))
        add_partition(below_minimum, t, p->partition_index);
    if (here == p->replica_nodes_n)
        add_partition(&x->lost, t, p->partition_index);
    else if (!in_sync_elsewhere || p->leader_id < 0)
        add_partition(&x->stale, t, p->partition_index);
}

json_t *stop_impact_compute(const json_t *request, const struct kf_metadata_response *m,
                            const int32_t *min_isr, const json_t *current)
{
    struct impact x = {
        .brokers = json_object_get(request, "brokers"),
        .excluded = json_object_get(request, "excluded"),
        .current = current,
        .unsafe.topics = json_array(),
        .accepted.topics = json_array(),
        .lost.topics = json_array(),
        .stale.topics = json_array(),
    };

    for (int32_t i = 0; i < m->topics_n; i++) {
        const stop_topic *t = &m->topics[i];
        struct tally *below_minimum = is_accepted(request, t->name) ? &x.accepted : &x.unsafe;

        for (int32_t k = 0; k < t->partitions_n; k++)
            assess_partition(&x, t, &t->partitions[k], min_isr[i], below_minimum);
    }
    return json_pack("{s:o, s:o, s:o, s:o, s:I, s:I}", "unsafe", finish_tally(&x.unsafe), "accepted",
                     finish_tally(&x.accepted), "lost", finish_tally(&x.lost), "stale",
                     finish_tally(&x.stale), "behind", x.behind, "displaced", x.displaced);
}
