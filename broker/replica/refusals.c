#include "broker/replica/refusals.h"

#include "common/mem.h"

/* Has no padding, because the map compares its bytes. */
struct refusal_key {
    int64_t producer_id;
    uint64_t topic;
    int32_t partition, epoch;
};

struct refusal {
    struct list by_age;
    struct refusal_key key;
    int32_t lowest, latest; /* sequences */
    int64_t lowest_ms, noted_ms;
    uintptr_t connection; /* of the latest */
    uint64_t number;      /* of the latest */
};

void refusals_init(struct refusals *r, uint64_t seed)
{
    *r = (struct refusals){ .by_key = { .seed = seed } };
    list_init(&r->by_age);
}

static struct refusal *get_oldest(const struct refusals *r)
{
    return list_item(r->by_age.next, struct refusal, by_age);
}

static void forget_refusal(struct refusals *r, struct refusal *f)
{
    list_remove(&f->by_age);
    mem_free(map_remove(&r->by_key, &f->key, sizeof(f->key)));
}

void refusals_done(struct refusals *r)
{
    while (r->by_key.n)
        forget_refusal(r, get_oldest(r));
    map_done(&r->by_key);
}

static struct refusal_key make_key(const struct batch_arrival *a)
{
    return (struct refusal_key){ a->producer_id, a->topic, a->partition, a->epoch };
}

/* Sequences wrap from INT32_MAX to 0. */
static bool is_at_or_before(int32_t sequence, int32_t other)
{
    return (((uint32_t)other - (uint32_t)sequence) & INT32_MAX) <= INT32_MAX / 2;
}

/* A full table keeps its recent entries. Otherwise more producers than it holds would evict each other before
 * any of them has retried. Removing two entries for each new one lets the table shrink in constant time. */
static bool make_room(struct refusals *r, int64_t now_ms)
{
    if (r->by_key.n == REFUSALS_MAX)
        r->full_ms = now_ms;
    for (int i = 0; i < 2 && r->by_key.n; i++) {
        int64_t keep_ms = r->by_key.n < REFUSALS_MAX ? REFUSAL_KEEP_MS : REFUSAL_KEEP_FULL_MS;

        if (now_ms - get_oldest(r)->noted_ms >= keep_ms)
            forget_refusal(r, get_oldest(r));
    }
    return r->by_key.n < REFUSALS_MAX;
}

void refusals_note(struct refusals *r, const struct batch_arrival *a, int64_t now_ms)
{
    struct refusal_key key = make_key(a);
    struct refusal *f;

    if (!a->number)
        return;
    f = map_get(&r->by_key, &key, sizeof(key));
    if (!f) {
        if (!make_room(r, now_ms))
            return;
        f = mem_new(struct refusal);
        *f = (struct refusal){ .key = key, .lowest = a->sequence };
        list_init(&f->by_age);
        (void)map_set(&r->by_key, &key, sizeof(key), f);
    }
    if (is_at_or_before(a->sequence, f->lowest) || now_ms - f->lowest_ms >= REFUSAL_LOWEST_KEEP_MS) {
        f->lowest = a->sequence;
        f->lowest_ms = now_ms;
    }
    if (a->number > f->number) {
        f->latest = a->sequence;
        f->connection = a->connection;
        f->number = a->number;
    }
    f->noted_ms = now_ms;
    list_remove(&f->by_age);
    list_push(&r->by_age, &f->by_age);
}

/* A queued batch can be decided after a later one was refused, which does not make it a retry. */
static bool is_resent(const struct refusal *f, const struct batch_arrival *a)
{
    return a->number > f->number &&
           is_at_or_before(a->sequence, a->connection == f->connection ? f->latest : f->lowest);
}

static bool is_recent(int64_t event_ms, int64_t now_ms)
{
    return event_ms && now_ms - event_ms < REFUSAL_UNKNOWN_MS;
}

bool refusals_admit_start(struct refusals *r, const struct batch_arrival *a, int64_t elected_ms,
                          int64_t now_ms)
{
    struct refusal_key key = make_key(a);
    struct refusal *f;

    if (!a->number)
        return true;
    f = map_get(&r->by_key, &key, sizeof(key));
    if (!f)
        return !a->sequence || (!is_recent(elected_ms, now_ms) && !is_recent(r->full_ms, now_ms));
    if (a->sequence && !is_resent(f, a))
        return false;
    forget_refusal(r, f);
    return true;
}
