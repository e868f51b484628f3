/* The clients that a cutover includes, and the record of the groups that have passed one. */
#include "replicator/groups/round.h"

err_t round_release_clients(const struct round *r, struct why *reterr)
{
    const struct topology *t = r->resolver->topology;
    OWNED_RECORDS records = { 0 };

    for (size_t i = 0; i < t->topics_n; i++)
        if (settings_switches_topic(r->settings, t->topics[i].names[REPLICATOR_SOURCE]))
            notes_put_switch(&records, t->topics[i].names[REPLICATOR_SOURCE],
                             &t->topics[i].ids[REPLICATOR_TARGET]);
    for (size_t i = 0; i < r->selected.n; i++)
        if (map_get_str(&r->switching, r->selected.items[i].name))
            notes_put_release(&records, r->selected.items[i].name, RELEASE_PASSED);
    return ledger_append(r->resolver->own, STATE_GROUPS, &records, reterr);
}

bool round_was_released_there(const struct round *r, struct note_key key)
{
    struct partition_runs runs;

    if (resolver_get_runs(r->resolver, topology_find(r->resolver->topology, key.topic, key.partition), &runs,
                          NULL))
        return false;
    for (size_t i = 0; i < runs.directions.reverse_n; i++)
        if (notes_get_release(&((const struct ledger *)runs.reverse[i].ctx)->notes, key.group))
            return true;
    return false;
}

json_t *round_list_switched_there(const struct round *r)
{
    const struct topology *t = r->resolver->topology;
    json_t *names = json_object();

    for (size_t i = 0; i < t->topics_n; i++)
        for (size_t k = 0; k < r->resolver->opposites.n; k++) {
            struct str name = t->topics[i].names[REPLICATOR_SOURCE];

            if (notes_has_switch(&r->resolver->opposites.items[k]->notes, name,
                                 &t->topics[i].ids[REPLICATOR_SOURCE]))
                json_object_setn(names, name.p, name.n, json_true());
        }
    return names;
}

bool round_detect_failover(const struct round *r)
{
    struct partition_runs runs;

    for (size_t i = 0; i < r->resolver->opposites.n; i++)
        if (r->resolver->opposites.items[i]->notes.released.n)
            return false;
    for (const struct replicated_partition *p = NULL; (p = topology_next(r->resolver->topology, p));)
        if (!resolver_get_runs(r->resolver, p, &runs, NULL) &&
            runs.directions.forward.position->open.target_end)
            return true;
    return false;
}

bool round_checks_topic(const struct round *r, struct str topic)
{
    return map_get_str(&r->checked_topics, topic) || settings_switches_topic(r->settings, topic);
}

const struct replicated_partition *round_next_checked(const struct round *r,
                                                      const struct replicated_partition *previous)
{
    const struct replicated_partition *p = topology_next(r->resolver->topology, previous);

    while (p && !map_get_str(&r->checked_topics, p->topic->names[REPLICATOR_SOURCE]))
        p = topology_next(r->resolver->topology, p);
    return p;
}
