#include "controlplane/ha/election.h"

#include "controlplane/ha/lineage.h"

/* The time that a standby may need to catch up and load the store, beyond the lease. */
enum { TAKEOVER_MS = 3000 };
enum { DELAY_MS = 1500, DELAY_CALLS = 5 };

err_t election_check_data(const struct control_head *head, const char *installation, int64_t schema,
                          struct why *reterr)
{
    if (!head->position.dataset)
        return why(reterr, ERR_NOT_FOUND,
                   "etcd has no data under etcd.prefix; if etcd was rebuilt, run `klammd etcd convert "
                   "--replace` on the klammd with the newest data");
    if (strcmp(head->installation, installation) != 0)
        return why(
            reterr, ERR_CONFLICT,
            "the data under etcd.prefix belongs to another installation, which has a different pki/ca.key");
    if (head->is_retired)
        return why(reterr, ERR_CONFLICT,
                   "the installation was reverted to a single klammd; stop this one permanently");
    if (head->schema > schema)
        return why(reterr, ERR_UNSUPPORTED,
                   "the data has schema version %lld, but this klammd supports only up to %lld; upgrade it",
                   (long long)head->schema, (long long)schema);
    return ERR_OK;
}

err_t election_check_cluster(const struct control *c, struct why *reterr)
{
    if (!c->head.cluster || c->head.cluster == c->cluster)
        return ERR_OK;
    return why(
        reterr, ERR_CONFLICT,
        "the data was written to the etcd cluster %llx, but this is the cluster %llx; if etcd was restored "
        "from a snapshot, run `klammd etcd convert --replace` on the klammd with the newest data",
        (unsigned long long)c->head.cluster, (unsigned long long)c->cluster);
}

err_t election_check_ahead(const struct control *c, struct why *reterr)
{
    const struct control_member *ahead = lineage_find_ahead(c);

    if (!ahead)
        return ERR_OK;
    return why(reterr, ERR_CONFLICT,
               "klammd %s has commits that etcd lacks; run `klammd etcd convert --replace` on its machine",
               ahead->name);
}

/* A klammd that joined with release 0.3.0 has its name for an ID, like a removed one that it replaces. */
bool election_was_removed(const struct control *c, const struct control_member *self)
{
    const struct control_member *known = control_find_member(c, self->name);

    return control_has_name(&c->removed, str_make(self->id, strlen(self->id))) &&
           (!known || (*known->id && strcmp(known->id, self->id) != 0));
}

err_t election_check_name(const struct control *c, const struct control_member *self, struct why *reterr)
{
    const struct control_member *known = control_find_member(c, self->name);

    if (known && known->lease && strcmp(known->agents_url, self->agents_url) != 0)
        return why(reterr, ERR_EXISTS, "the klammd at %.200s is running under the same etcd.name",
                   known->rest_url);
    if (!known && c->members_n == CONTROL_MEMBERS_MAX)
        return why(reterr, ERR_TOO_LARGE,
                   "the installation already has %d klammds; remove one with `klammd etcd remove NAME`",
                   CONTROL_MEMBERS_MAX);
    return ERR_OK;
}

err_t election_check_config(const struct control *c, const struct control_member *self, struct why *reterr)
{
    unsigned all = 1, same = 1;

    for (unsigned i = 0; i < c->members_n; i++) {
        if (strcmp(c->members[i].name, self->name) == 0)
            continue;
        all++;
        same += strcmp(c->members[i].config, self->config) == 0;
    }
    if (!c->head.fence || strcmp(c->head.config, self->config) == 0 || 2 * same > all)
        return ERR_OK;
    return why(
        reterr, ERR_CONFLICT,
        "its klammd.yaml or its credentials differ from the last leader's; a change takes effect once most "
        "klammds have been restarted with it");
}

bool election_should_campaign(const struct control *c, const char *name)
{
    const struct control_member *successor = control_find_member(c, c->successor);

    return !*c->leader && (!successor || !successor->lease || *successor->problem.text ||
                           strcmp(successor->name, name) == 0);
}

/* No witness can contradict an import, or a leader that is handing over. */
int64_t election_get_delay_ms(const struct control *c, const char *name, int64_t call_ms)
{
    unsigned others = c->members_n - (control_find_member(c, name) != NULL);

    return others && c->head.fence && strcmp(c->successor, name) != 0 ? DELAY_MS + DELAY_CALLS * call_ms : 0;
}

err_t election_choose_successor(const struct control *c, const char *wanted,
                                const struct control_member **ret, struct why *reterr)
{
    const struct control_member *best = wanted ? control_find_member(c, wanted) : NULL;

    if (wanted && !best)
        return why(reterr, ERR_NOT_FOUND, "No klammd is named '%.64s'.", wanted);
    for (const struct control_member *m = c->members; !wanted && m < c->members + c->members_n; m++)
        if (m->lease && !*m->problem.text && strcmp(m->name, c->leader) != 0 &&
            (!best || m->point.sequence > best->point.sequence))
            best = m;
    if (!best)
        return why(reterr, ERR_CONFLICT, "No standby is ready to lead.");
    if (!best->lease)
        return why(reterr, ERR_CONFLICT, "klammd %s is not running, or cannot reach etcd.", best->name);
    if (*best->problem.text)
        return why(reterr, ERR_CONFLICT, "klammd %s cannot lead: %.280s.", best->name, best->problem.text);
    *ret = best;
    return ERR_OK;
}

struct control_head election_take_over(const struct control *c, const struct control_member *self)
{
    struct control_head head = c->head;

    head.term++;
    head.generation = self->point.generation;
    head.cluster = c->cluster;
    head.fence = c->leader_created;
    head.schema = self->schema;
    memcpy(head.config, self->config, sizeof(head.config));
    return head;
}

enum election_route election_route(const struct election_state *s, int64_t now_ms)
{
    if (s->is_serving)
        return ROUTE_SERVE;
    if (now_ms - s->read_ms >= s->lease_ms)
        return ROUTE_STRANDED;
    if (s->has_other_leader)
        return ROUTE_FORWARD;
    return now_ms - s->led_ms < s->lease_ms + TAKEOVER_MS ? ROUTE_WAIT : ROUTE_STRANDED;
}
