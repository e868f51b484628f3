#include "broker/tier/eviction.h"

#include <stdlib.h>

/* Space that other programs use does not count as capacity, so a shared file system that is more than half
 * full still has room for a cache. */
int64_t eviction_find_excess(struct eviction_space s)
{
    int64_t capacity = s.cached + s.pinned + s.free;
    int64_t limit = capacity / 2 - s.pinned, least = (s.cached + s.free) / 4;

    /* Without a minimum, large compacted topics would make every tiered append roll a segment. */
    if (limit < least)
        limit = least;
    /* Going a tenth below the limit makes evictions less frequent. */
    return s.cached > limit ? s.cached - (limit - limit / 10) : 0;
}

static int compare_numbers(int64_t a, int64_t b)
{
    return (a > b) - (a < b);
}

/* Sealed segments from the oldest, then active ones from the largest. */
static int compare_segments(const void *left, const void *right)
{
    const struct eviction_segment *a = left, *b = right;

    if (!a->successors && !b->successors)
        return compare_numbers(b->bytes, a->bytes);
    if (a->successors && b->successors && a->sealed_ms != b->sealed_ms)
        return compare_numbers(a->sealed_ms, b->sealed_ms);
    return compare_numbers(b->successors, a->successors);
}

void eviction_choose(struct eviction_segment *v, size_t n, int64_t excess, bool is_urgent)
{
    int64_t dropped = 0, expected = 0;

    if (n)
        qsort(v, n, sizeof(*v), compare_segments);
    for (struct eviction_segment *s = v; n; n--, s++) {
        s->act = EVICTION_KEEP;
        if (s->successors && dropped + (is_urgent ? 0 : expected) < excess)
            s->act = s->is_uploaded ? EVICTION_DROP : EVICTION_AWAIT;
        else if (!s->successors && s->bytes && dropped + expected < excess)
            s->act = EVICTION_ROLL;
        if (s->act == EVICTION_DROP)
            dropped += s->bytes;
        else if (s->act != EVICTION_KEEP)
            expected += s->bytes;
    }
}
