/* Topics by regular expression: looked up outside of heartbeats, at most every ten seconds, kept in
 * the log (record 16), so that a heartbeat only reads what was found. */
#include "broker/group/beat.h"
#include "broker/group/group_internal.h"
#include "broker/group/topics_hash.h"
#include "common/invariant.h"
#include "common/map_values.h"

enum { PAUSE_MS = 10000, WORK_PER_STEP = 500000, STEP_PAUSE_MS = 5 };

static bool has_unresolved(const struct consumer *c)
{
    void *value;

    for (size_t at = 0; map_next(&c->regexes, &at, NULL, &value);)
        if (!((const struct consumer_regex *)value)->resolved)
            return true;
    return false;
}

void consumer_arm_resolve(struct groups *g, const struct group_context *c, struct group *group)
{
    struct consumer *k = group->consumer;
    bool now = k->regexes_stale || has_unresolved(k);
    int64_t at = k->regex_ms == INT64_MIN
                     ? c->now_ms
                     : k->regex_ms + (now ? PAUSE_MS : g->config->regex_refresh_ms);

    if (!k->regexes.n) {
        group_timer_clear(&g->timers, &k->resolve);
        return;
    }
    at = at < c->now_ms ? c->now_ms : at;
    if (!k->resolve.slot || at < k->resolve.due_ms)
        group_timer_set(&g->timers, &k->resolve, at);
}

/* False: the scans go on in a later step. Internal topics match like others, as in Apache Kafka 4.3. */
static bool continue_scans(const struct step *s, struct consumer *c, size_t *ret_found)
{
    size_t work = 0;
    struct consumer_regex *r;

    *ret_found = 0;
    for (size_t at = 0; (r = map_next_value(&c->regexes, &at));) {
        if (!regex_scan_continue(&r->scan, r->text, s->c->image, &work, WORK_PER_STEP))
            return false;
        *ret_found += (size_t)r->scan.found_n;
    }
    return true;
}

static bool found_the_same(const struct consumer_regex *r, const struct str *names, int32_t n)
{
    if (!r->resolved || r->topics_n != n)
        return false;
    for (int32_t i = 0; i < n; i++)
        if (!str_eq(r->topics[i], names[i]))
            return false;
    return true;
}

/* True when other topics than before were found, among them none at the first time. */
static bool resolve(struct step *s, const struct group *group, struct consumer_regex *r,
                    struct consumer_info *all)
{
    struct kf_consumer_group_regular_expression_value v = { .version = image_offset(s->c->image),
                                                            .timestamp = s->c->wall_ms };
    int32_t n = regex_scan_get_topics(&r->scan, s->c->image, s->out->arena, &v.topics);

    regex_scan_reset(&r->scan);
    v.topics_n = n;
    if (n)
        memcpy(all->topics + all->topics_n, v.topics, (size_t)n * sizeof(*v.topics));
    all->topics_n += n;
    if (found_the_same(r, v.topics, n))
        return false;
    consumer_put_regex(s->out, group->id, r->text, &v);
    return r->topics_n || n;
}

/* What all of them find counts for the hash, in place of what they found before. */
static int64_t hash_with(const struct step *s, const struct consumer *c, struct consumer_info *all)
{
    void *value;

    for (size_t at = 0; map_next(&c->topics, &at, NULL, &value);)
        if (((const struct consumer_topic *)value)->names_n)
            all->topics[all->topics_n++] = ((const struct consumer_topic *)value)->name;
    return topics_hash(s->c->image, all->topics, strs_normalize(all->topics, all->topics_n));
}

void consumer_resolve_due(struct step *s, struct group *group)
{
    struct consumer *c = group->consumer;
    struct consumer_info all = { 0 };
    bool changed = false;
    size_t found;
    void *value;

    if (!c->scanning) /* a topic that is created during the scans makes them stale again */
        c->regexes_stale = false;
    c->scanning = !continue_scans(s, c, &found);
    if (c->scanning) {
        group_timer_set(&s->groups->timers, &c->resolve, s->c->now_ms + STEP_PAUSE_MS);
        return;
    }
    c->regex_ms = s->c->now_ms;
    all.topics = arena_array(s->out->arena, found + c->topics.n, sizeof(*all.topics));
    for (size_t at = 0; map_next(&c->regexes, &at, NULL, &value);)
        changed |= resolve(s, group, value, &all);
    INVARIANT((size_t)all.topics_n <= found);
    if (changed)
        consumer_put_epoch(s->out, group->id, c->epoch + 1, hash_with(s, c, &all));
    s->out->group = group;
    s->out->then = GROUP_THEN_RESOLVED;
    s->out->timer = &c->resolve;
    if (s->out->records_n)
        return;
    s->out->then = GROUP_THEN_NOTHING;
    consumer_arm_resolve(s->groups, s->c, group);
}
