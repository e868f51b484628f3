/* Groups by how far behind they are, for lists: offsets and assignments are requested for many groups at
 * once, and record times only for the groups on the page. */
#include "agent/admin/groups.h"

#include <stdlib.h>

#include "agent/admin/records.h"
#include "common/clock.h"
#include "common/json.h"

enum {
    GROUPS_MAX = 20000, /* that are put in order */
    AT_ONCE = 500,      /* groups in one request */
    LOOKS_MAX = 10,     /* partitions of a group whose first record that is not read is looked at */
};

/* One partition that a group has read, or that is assigned to one of its members. */
struct has_read {
    struct has_read *next;
    struct part *part;
    int64_t to; /* -1: the group has not committed an offset */
};

struct reader {
    const struct group *g;
    struct has_read *reads;
    bool has_topic;
    int32_t members_n; /* -1: not known */
    int64_t lag;       /* of the partitions whose lag is known */
    bool incomplete;   /* there may be more lag */
};

struct walk {
    struct work *w;
    const char *topic; /* "": all */
    struct map readers;
    struct parts parts; /* that any group reads */
    bool needs_starts;  /* some group holds a partition without a committed offset */
};

/* Without a committed offset, every retained record counts. */
static int64_t lag_of(const struct has_read *r)
{
    int64_t from = r->to < 0 ? r->part->start : r->to;

    return from >= 0 && r->part->end > from ? r->part->end - from : 0;
}

static bool hides_lag(const struct has_read *r)
{
    return r->part->end < 0 || (r->to < 0 && r->part->start < 0);
}

/* --- of all groups --- */

static void take_offset(void *ctx, struct str group, struct str topic, int32_t partition,
                        int64_t offset)
{
    struct walk *k = ctx;
    struct reader *r = map_get_str(&k->readers, group);
    struct has_read *one;

    if (!r || (*k->topic && !str_is(topic, k->topic)))
        return;
    r->has_topic = true;
    if (offset < 0)
        return;
    one = arena_new(&k->w->arena, struct has_read);
    *one = (struct has_read){ r->reads, parts_get(k->w, &k->parts, topic, partition), offset };
    r->reads = one;
}

static void take_assignment(void *ctx, const struct group *g, int32_t members_n, const struct parts *assigned)
{
    struct walk *k = ctx;
    struct reader *r = map_get_str(&k->readers, str_of(g->id));
    struct map committed = { 0 };

    r->members_n = members_n;
    r->incomplete = !r->reads && !assigned->n && group_awaits_assignment(g, members_n);
    for (struct has_read *one = r->reads; one && assigned->n; one = one->next)
        map_set(&committed, one->part->key, strlen(one->part->key), one);
    for (size_t i = 0; i < assigned->n; i++) {
        const struct part *p = assigned->v[i];
        struct has_read *one;

        if ((*k->topic && !str_is(p->topic, k->topic)) || map_get_str(&committed, str_of(p->key)))
            continue;
        one = arena_new(&k->w->arena, struct has_read);
        *one = (struct has_read){ r->reads, parts_get(k->w, &k->parts, p->topic, p->index), -1 };
        r->reads = one;
        r->has_topic = k->needs_starts = true;
    }
    map_done(&committed);
}

/* Of those from `items` on that have the first one's coordinator and kind; how many they are. */
static size_t ask_alike(struct walk *k, const struct work_item *items, size_t n, struct str *ids)
{
    const struct group *first = items[0].of;
    struct offsets_wish o = { .coordinator = first->coordinator,
                              .share = group_is(first, "share"),
                              .lenient = true,
                              .groups = ids,
                              .each = take_offset,
                              .ctx = k };
    const struct group *groups[AT_ONCE];
    size_t taken = 0;

    for (; taken < n && taken < AT_ONCE; taken++) {
        const struct group *g = items[taken].of;

        if (g->coordinator != o.coordinator || !str_eq(g->type, first->type))
            break;
        groups[taken] = g;
        ids[o.groups_n++] = str_of(g->id);
    }
    if (groups_offsets(k->w, &o))
        (void)groups_assignments(k->w, groups, o.groups_n, take_assignment, k);
    return taken;
}

static int by_coordinator(const void *a, const void *b)
{
    const struct group *x = ((const struct work_item *)a)->of,
                       *y = ((const struct work_item *)b)->of;
    int type = str_cmp(x->type, y->type);

    return x->coordinator != y->coordinator ? (x->coordinator < y->coordinator ? -1 : 1) : type;
}

static void learn_offsets(struct walk *k, struct work_item *items, size_t n)
{
    struct str *ids = arena_array(&k->w->arena, AT_ONCE, sizeof(*ids));

    qsort(items, n, sizeof(*items), by_coordinator);
    for (size_t i = 0; i < n; i++) {
        const struct group *g = items[i].of;
        struct reader *r = arena_new(&k->w->arena, struct reader);

        r->g = g;
        r->members_n = -1;
        r->incomplete = true; /* until its coordinator describes it */
        map_set(&k->readers, g->id, strlen(g->id), r);
    }
    for (size_t i = 0; i < n && !k->w->error;)
        i += ask_alike(k, items + i, n - i, ids);
}

static bool learn_ends(struct walk *k)
{
    int64_t *at = arena_array(&k->w->arena, k->parts.n + 1, sizeof(*at));

    if (!parts_lead(k->w, &k->parts) || !parts_offsets(k->w, &k->parts, PARTS_LATEST, at))
        return false;
    for (size_t i = 0; i < k->parts.n; i++)
        k->parts.v[i]->end = at[i];
    if (!k->needs_starts)
        return true;
    if (!parts_offsets(k->w, &k->parts, PARTS_EARLIEST, at))
        return false;
    for (size_t i = 0; i < k->parts.n; i++)
        k->parts.v[i]->start = at[i];
    return true;
}

/* Items of readers, whose keys put the largest lag first. Those that have not read the topic that
 * is asked for are left out. */
static size_t order(struct walk *k, struct work_item *items, size_t n)
{
    size_t ret = 0;

    for (size_t i = 0; i < n; i++) {
        const struct group *g = items[i].of;
        struct reader *r = map_get_str(&k->readers, str_of(g->id));

        for (const struct has_read *one = r->reads; one; one = one->next) {
            r->lag += lag_of(one);
            r->incomplete = r->incomplete || hides_lag(one);
        }
        if (!*k->topic || r->has_topic)
            items[ret++] = (struct work_item){ arena_printf(&k->w->arena, "%019lld\x1f%s",
                                                            (long long)(INT64_MAX - r->lag), g->id),
                                               r };
    }
    return ret;
}

/* --- of a page --- */

static int by_lag(const void *a, const void *b)
{
    int64_t x = lag_of(*(struct has_read *const *)a), y = lag_of(*(struct has_read *const *)b);

    return (x < y) - (x > y);
}

/* The partitions with the most to read, LOOKS_MAX at most. */
static size_t choose(struct work *w, const struct reader *r, struct has_read ***ret)
{
    size_t n = 0, at = 0;

    for (const struct has_read *one = r->reads; one; one = one->next)
        n += lag_of(one) > 0;
    *ret = arena_array(&w->arena, n + 1, sizeof(**ret));
    for (struct has_read *one = r->reads; one; one = one->next)
        if (lag_of(one) > 0)
            (*ret)[at++] = one;
    qsort(*ret, n, sizeof(**ret), by_lag);
    return n < LOOKS_MAX ? n : LOOKS_MAX;
}

/* Where the partitions begin that are looked at: what a group has not read may be deleted already.
 */
static bool learn_starts(struct work *w, struct has_read *const *chosen, size_t n)
{
    struct parts few = { 0 };
    int64_t *at = arena_array(&w->arena, n + 1, sizeof(*at));
    bool good;

    for (size_t i = 0; i < n; i++)
        parts_get(w, &few, chosen[i]->part->topic, chosen[i]->part->index);
    good = parts_lead(w, &few) && parts_offsets(w, &few, PARTS_EARLIEST, at);
    for (size_t i = 0; i < few.n && good; i++)
        few.v[i]->start = at[i];
    for (size_t i = 0; i < n && good; i++)
        chosen[i]->part->start =
            parts_find(w, &few, chosen[i]->part->topic, chosen[i]->part->index)->start;
    parts_done(&few);
    return good;
}

/* -1: not known. */
static int64_t oldest(struct work *w, const struct reader *r)
{
    struct has_read **chosen;
    size_t n = choose(w, r, &chosen);
    int64_t now = clock_wall_ms(), ret = n ? -1 : 0, ms;

    if (n && !learn_starts(w, chosen, n))
        return -1;
    for (size_t i = 0; i < n; i++) {
        const struct part *p = chosen[i]->part;

        if (records_time(w, p, chosen[i]->to < p->start ? p->start : chosen[i]->to, &ms) &&
            now - ms > ret)
            ret = now - ms;
    }
    return ret;
}

static void set_number(json_t *o, const char *name, int64_t n)
{
    json_object_set_new(o, name, n < 0 ? json_null() : json_integer(n));
}

/* What is asked for one group alone may fail with it: it may be gone by now. */
static json_t *tell(struct work *w, const struct reader *r)
{
    struct work one = { .with = w->with, .cluster = w->cluster, .until_ms = w->until_ms };
    json_t *o = group_json(r->g);

    set_number(o, "memberCount", r->members_n);
    set_number(o, "lag", r->incomplete ? -1 : r->lag);
    set_number(o, "lagMs", r->incomplete ? -1 : oldest(&one, r));
    arena_done(&one.arena);
    return o;
}

static void tell_page(struct walk *k, struct work_item *items, size_t n)
{
    json_t *list = json_array();

    k->w->found = json_pack("{s:o}", "groups", list);
    items = work_page(k->w, items, n, &n);
    for (size_t i = 0; i < n; i++)
        json_array_append_new(list, tell(k->w, items[i].of));
}

void work_list_lags(struct work *w)
{
    struct walk k = { .w = w, .topic = json_get_text_or_empty(w->with, "topicName") };
    struct work_item *items;
    size_t n = groups_gather(w, &items);

    if (n > GROUPS_MAX)
        work_fail(w, "INVALID_REQUEST",
                  "%zu groups match, but at most %d can be sorted by lag. Filter them by prefix, state or "
                  "type.",
                  n, GROUPS_MAX);
    if (!w->error)
        learn_offsets(&k, items, n);
    if (!w->error && learn_ends(&k))
        tell_page(&k, items, order(&k, items, n));
    parts_done(&k.parts);
    map_done(&k.readers);
    mem_free(items);
}
