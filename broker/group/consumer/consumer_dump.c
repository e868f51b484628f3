#include "broker/group/consumer/consumer.h"

#include <stdlib.h>

#include "broker/group/group_internal.h"
#include "common/invariant.h"
#include "common/map_values.h"

/* ---- check ---- */

static void check_owner(const struct consumer *c, const struct consumer_member *m,
                        const struct assignment *a)
{
    for (int32_t i = 0; i < a->n; i++)
        for (int32_t k = 0; k < a->topics[i].n; k++)
            INVARIANT(consumer_owner_epoch(c, &a->topics[i].id, a->topics[i].partitions[k]) ==
                      m->now.epoch);
}

void consumer_check(const struct group *group)
{
    const struct consumer *c = group->consumer;
    const struct consumer_member *m;
    int32_t held = 0;

    INVARIANT(c->assignment_epoch <= c->epoch); /* U2 */
    for (size_t at = 0; (m = consumer_member_next(c, &at));) {
        held += assignment_size(&m->now.assigned) + assignment_size(&m->now.revoking);
        INVARIANT(m->now.epoch <= c->epoch);
        INVARIANT(!m->info.instance_id.p || consumer_instance(c, m->info.instance_id));
        check_owner(c, m, &m->now.assigned); /* U1 */
        check_owner(c, m, &m->now.revoking);
    }
    INVARIANT(held == (int32_t)c->owners.n);
}

static void check_member(const struct consumer *c, const struct consumer_member *m)
{
    const struct consumer_regex *r = m->info.regex.n ? consumer_regex(c, m->info.regex) : NULL;

    INVARIANT(consumer_member(c, m->id) == m);
    INVARIANT(!m->info.regex.n || (r && r->members_n > 0)); /* U3 */
    assignment_check(&m->target);
    assignment_check(&m->now.assigned);
    assignment_check(&m->now.revoking);
}

static void check_topics(const struct consumer *c, int32_t names)
{
    const struct consumer_topic *t;

    for (size_t at = 0; (t = map_next_value(&c->topics, &at));) {
        INVARIANT(t->names_n >= 0 && t->regexes_n >= 0 && t->names_n + t->regexes_n > 0);
        INVARIANT(t->group->consumer == c && !list_empty(&t->by_topic));
        names -= t->names_n;
    }
    INVARIANT(!names); /* U3 */
}

void consumer_check_books(const struct consumer *c)
{
    int32_t members = 0, classic = 0, names = 0;
    const struct consumer_member *m;

    for (size_t at = 0; (m = consumer_member_next(c, &at));) {
        members++;
        classic += m->info.classic;
        names += m->info.topics_n;
        check_member(c, m);
    }
    INVARIANT(members == c->members_n && classic == c->classic_n);
    INVARIANT(c->instances.n <= (size_t)members && (size_t)members <= c->members.n);
    INVARIANT(list_empty(&c->by_regex) == !c->regexes.n);
    check_topics(c, names);
}

/* ---- dump ---- */

static void dump_set(struct buf *ret, const char *name, const struct assignment *a, bool epochs)
{
    buf_printf(ret, " %s=", name);
    for (int32_t i = 0; i < a->n; i++) {
        buf_printf(ret, "%s%s:", i ? ";" : "", uuid_print(&a->topics[i].id).text);
        for (int32_t k = 0; k < a->topics[i].n; k++) {
            buf_printf(ret, "%s%d", k ? "," : "", a->topics[i].partitions[k]);
            if (epochs)
                buf_printf(ret, "@%d", a->topics[i].epochs[k]);
        }
    }
}

static void dump_consumer_member(struct buf *ret, const struct group *group,
                                 const struct consumer_member *m)
{
    const struct consumer_info *i = &m->info;

    buf_printf(ret,
               "group %.*s member %.*s described=%d instance=%.*s rack=%.*s client=%.*s host=%.*s "
               "regex=%.*s assignor=%.*s rebalance=%d classic=%d/%d/%d topics=",
               STR_ARG(group->id), STR_ARG(m->id), m->described, STR_ARG(i->instance_id),
               STR_ARG(i->rack_id), STR_ARG(i->client_id), STR_ARG(i->client_host),
               STR_ARG(i->regex), STR_ARG(i->assignor), i->rebalance_timeout_ms, i->classic,
               i->session_timeout_ms, i->protocols.n);
    for (int32_t k = 0; k < i->topics_n; k++)
        buf_printf(ret, "%s%.*s", k ? "," : "", STR_ARG(i->topics[k]));
    buf_printf(ret, " epoch=%d previous=%d state=%d", m->now.epoch, m->now.previous_epoch,
               m->now.state);
    dump_set(ret, "assigned", &m->now.assigned, true);
    dump_set(ret, "revoking", &m->now.revoking, true);
    dump_set(ret, "target", &m->target, false);
    buf_printf(ret, "\n");
}

static void dump_regex(struct buf *ret, const struct group *group, const struct consumer_regex *r)
{
    buf_printf(ret, "group %.*s regex %.*s members=%d resolved=%d version=%lld topics=",
               STR_ARG(group->id), STR_ARG(r->text), r->members_n, r->resolved,
               (long long)r->version);
    for (int32_t i = 0; i < r->topics_n; i++)
        buf_printf(ret, "%s%.*s", i ? "," : "", STR_ARG(r->topics[i]));
    buf_printf(ret, "\n");
}

void consumer_dump(const struct group *group, struct buf *ret)
{
    const struct consumer *c = group->consumer;
    OWNED_MEM void **members = map_sort_values(&c->members);
    OWNED_MEM void **regexes = map_sort_values(&c->regexes);

    buf_printf(ret, "group %.*s consumer epoch=%d hash=%llx assignment=%d at=%lld\n",
               STR_ARG(group->id), c->epoch, (unsigned long long)c->hash, c->assignment_epoch,
               (long long)c->assignment_ms);
    for (size_t i = 0; i < c->members.n; i++)
        dump_consumer_member(ret, group, members[i]);
    for (size_t i = 0; i < c->regexes.n; i++)
        dump_regex(ret, group, regexes[i]);
}
