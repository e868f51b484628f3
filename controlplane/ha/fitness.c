#include "controlplane/ha/fitness.h"

#include <stdlib.h>

enum { PATIENCE_MS = 10000 };

int64_t fitness_get_patience_ms(const struct etcd_config *config)
{
    return PATIENCE_MS + 2 * config->lease_s * 1000;
}

static unsigned count_agreeing(const int64_t *clocks, unsigned n, int64_t with_ms)
{
    unsigned agreeing = 0;

    for (unsigned i = 0; i < n; i++)
        agreeing += llabs(clocks[i] - with_ms) <= FITNESS_CLOCK_MS;
    return agreeing;
}

static unsigned count_votes(const struct fitness_clocks *c, int64_t own_ms, int64_t for_ms)
{
    return count_agreeing(&own_ms, 1, for_ms) + count_agreeing(c->klammds, c->klammds_n, for_ms) +
           (2 * count_agreeing(c->etcds, c->etcds_n, for_ms) > c->etcds_n);
}

err_t fitness_check_clock(const struct fitness_clocks *clocks, int64_t own_ms, struct why *reterr)
{
    for (unsigned i = 0; i < clocks->klammds_n; i++) {
        int64_t other_ms = clocks->klammds[i];

        if (!count_agreeing(&own_ms, 1, other_ms) &&
            count_votes(clocks, own_ms, other_ms) > count_votes(clocks, own_ms, own_ms))
            return why(
                reterr, ERR_CONFLICT,
                "its clock is more than %d minutes %s those of the other klammds; synchronize it with NTP",
                FITNESS_CLOCK_MS / 60000, own_ms > other_ms ? "ahead of" : "behind");
    }
    for (unsigned i = 0; clocks->has_peers && !clocks->klammds_n && i < clocks->etcds_n; i++)
        if (!count_agreeing(&own_ms, 1, clocks->etcds[i]) &&
            2 * count_agreeing(clocks->etcds, clocks->etcds_n, clocks->etcds[i]) > clocks->etcds_n &&
            2 * count_agreeing(clocks->etcds, clocks->etcds_n, own_ms) <= clocks->etcds_n)
            return why(
                reterr, ERR_CONFLICT,
                "its clock is more than %d minutes %s etcd's; synchronize both with NTP, or start another "
                "klammd",
                FITNESS_CLOCK_MS / 60000, own_ms > clocks->etcds[i] ? "ahead of" : "behind");
    return ERR_OK;
}

static bool is_ready(const struct control_member *m)
{
    return m->lease && !*m->problem.text;
}

static unsigned count_complaints(const struct control *c, const char *name)
{
    unsigned n = 0;

    for (unsigned i = 0; i < c->members_n; i++)
        n += control_has_name(&c->members[i].unreachable, str_of(name));
    return n;
}

err_t fitness_check_reach(const struct control *c, const char *name, struct why *reterr)
{
    unsigned complaints = count_complaints(c, name), others = 0;
    bool has_better = false;

    for (const struct control_member *m = c->members; m < c->members + c->members_n; m++) {
        others += m->lease && strcmp(m->name, name) != 0;
        has_better |= is_ready(m) && count_complaints(c, m->name) < complaints;
    }
    if (has_better && 2 * complaints > others)
        return why(reterr, ERR_UNREACHABLE,
                   "most other klammds cannot reach its listeners; check its firewall and etcd.address");
    return ERR_OK;
}

const struct control_member *fitness_find_preferred(const struct control *c, int64_t agents)
{
    const struct control_member *best = NULL;

    for (const struct control_member *m = c->members; m < c->members + c->members_n; m++)
        if (is_ready(m) && strcmp(m->name, c->leader) != 0 &&
            m->waiting_agents > (best ? best->waiting_agents : agents))
            best = m;
    return best;
}

/* Tries the clusters in the order of their IDs. */
uint64_t fitness_choose_cluster(const struct etcd_sighting *sightings, unsigned n, uint64_t current,
                                bool has_data)
{
    uint64_t next = current;

    for (unsigned i = 0; i < n; i++) {
        uint64_t cluster = sightings[i].cluster;

        if (cluster == current && has_data)
            return current;
        if (cluster && cluster != current && (next == current || cluster - current < next - current))
            next = cluster;
    }
    return next;
}
