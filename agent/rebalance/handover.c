#include "agent/rebalance/handover.h"

#include "agent/rebalance/survey.h"

enum { NO_BROKER = -1 };

static int32_t find_draining(const struct rebalance_input *in)
{
    int32_t found = NO_BROKER;

    for (unsigned i = 0; i < in->brokers_n; i++) {
        if (in->brokers[i].state != REBALANCE_DRAINS)
            continue;
        if (found != NO_BROKER)
            return NO_BROKER;
        found = in->brokers[i].id;
    }
    return found;
}

/* The search starts at a different broker for each partition, to spread the replicas. */
static int32_t choose_receiver(const struct rebalance_input *in, const struct handover *h, unsigned index)
{
    const struct rebalance_partition *p = &in->partitions[index];

    if (!ids_has(p->replicas, p->replicas_n, h->successor))
        return h->successor;
    for (unsigned i = 0; i < in->brokers_n; i++) {
        int32_t id = in->brokers[(index + i) % in->brokers_n].id;

        if (!ids_has(p->replicas, p->replicas_n, id))
            return id;
    }
    return NO_BROKER;
}

static struct rebalance_move make_move(const struct rebalance_input *in, unsigned index, int32_t from,
                                       int32_t to, struct arena *a)
{
    const struct rebalance_partition *p = &in->partitions[index];
    int32_t *replicas = arena_array(a, (size_t)p->replicas_n, sizeof(*replicas));
    struct rebalance_move m = { .partition = index, .replicas = replicas, .why = REBALANCE_DRAIN };

    for (int32_t i = 0; i < p->replicas_n; i++) {
        if (p->replicas[i] != from)
            replicas[m.replicas_n++] = p->replicas[i];
        else if (to != NO_BROKER)
            replicas[m.replicas_n++] = to;
    }
    if (to == NO_BROKER) {
        m.text = "the partition has more replicas than the cluster has permanent brokers";
        return m;
    }
    m.added_n = 1;
    m.bytes = p->bytes;
    m.text = arena_printf(a, "broker %d takes over from broker %d", to, from);
    return m;
}

err_t handover_plan(const struct rebalance_input *in, const struct handover *h, struct arena *a,
                    struct rebalance_plan *ret, struct why *reterr)
{
    int32_t from = find_draining(in);

    *ret = (struct rebalance_plan){ 0 };
    if (from == NO_BROKER || from == h->successor)
        return why(reterr, ERR_INVALID, "a handover needs exactly one draining broker besides its successor");
    ret->moves = arena_array(a, in->partitions_n + 1, sizeof(*ret->moves));
    ret->stuck = arena_array(a, in->partitions_n + 1, sizeof(*ret->stuck));
    for (unsigned i = 0; i < in->partitions_n; i++) {
        const struct rebalance_partition *p = &in->partitions[i];
        int32_t to;

        if (!ids_has(p->replicas, p->replicas_n, from))
            continue;
        to = choose_receiver(in, h, i);
        if (to == NO_BROKER && p->replicas_n <= h->replicas_max) {
            ret->stuck[ret->stuck_n++] =
                (struct rebalance_stuck){ i, from, "every available broker already has a replica of it" };
            continue;
        }
        ret->moves[ret->moves_n] = make_move(in, i, from, to, a);
        ret->bytes += ret->moves[ret->moves_n++].bytes;
    }
    return ERR_OK;
}
