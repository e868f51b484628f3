#include "broker/group/group_internal.h"

#include "broker/group/classic/subscription.h"

bool classic_is_consumer(const struct classic *c)
{
    return c->protocol_type.p && str_is(c->protocol_type, "consumer");
}

/* A subscription that does not parse may be to anything. */
static void collect_classic(struct group_topics *t, const struct classic *c)
{
    if (!classic_is_consumer(c))
        return;
    t->all = c->members_n && !c->protocol.p;
    list_each (node, &c->members) {
        const struct classic_member *m = list_item(node, struct classic_member, node);
        OWNED_ARENA a = { 0 };
        struct kf_consumer_protocol_subscription sub;
        int16_t version;

        t->all = t->all || subscription_parse(classic_metadata(c, m), &a, &version, &sub);
        if (t->all)
            return;
        for (int32_t i = 0; i < sub.topics_n; i++)
            (void)map_set(&t->names, sub.topics[i].p, sub.topics[i].n, t);
    }
}

bool group_subscribes(struct group_topics *t, struct str topic)
{
    const struct group *group = t->group;

    if (group->consumer)
        return map_get_str(&group->consumer->topics, topic) != NULL;
    if (!t->collected && group->streams && group->streams->members_n && group->streams->topology)
        streams_index_readers(group->streams->topology, &t->names);
    else if (!t->collected && !group->streams)
        collect_classic(t, group->classic);
    t->collected = true;
    return t->all || map_get_str(&t->names, topic);
}

void group_topics_done(struct group_topics *t)
{
    map_done(&t->names);
}
