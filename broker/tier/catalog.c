#include "broker/tier/catalog.h"

#include <stdlib.h>

#include "common/invariant.h"
#include "common/mem.h"
#include "common/search.h"

void catalog_done(struct catalog *c)
{
    mem_free(c->v);
    *c = (struct catalog){ 0 };
}

static void count_object(struct catalog *c, const struct remote_segment *s, int sign)
{
    c->record_bytes += sign * (int64_t)s->record_bytes;
    c->markers_n += (size_t)(sign * remote_is_marker(s));
}

void catalog_push(struct catalog *c, const struct remote_segment *s)
{
    if (c->n == c->capacity) {
        c->capacity += c->capacity / 4 + 4;
        c->v = mem_resize_array(c->v, c->capacity, sizeof(*c->v));
    }
    c->v[c->n++] = *s;
    count_object(c, s, 1);
    if (c->widest < s->end - s->base)
        c->widest = s->end - s->base;
}

/* A total order, so that every replica prefers the same object. */
static int compare_objects(const void *left, const void *right)
{
    const struct remote_segment *a = left, *b = right;

    if (a->end != b->end)
        return a->end < b->end ? -1 : 1;
    if (a->base != b->base)
        return a->base < b->base ? -1 : 1;
    if (a->writer_epoch != b->writer_epoch)
        return a->writer_epoch > b->writer_epoch ? -1 : 1;
    return (a->nonce > b->nonce) - (a->nonce < b->nonce);
}

void catalog_sort(struct catalog *c)
{
    if (c->n)
        qsort(c->v, c->n, sizeof(*c->v), compare_objects);
}

void catalog_insert(struct catalog *c, const struct remote_segment *s)
{
    size_t at = c->n;

    catalog_push(c, s);
    for (; at && compare_objects(&c->v[at - 1], s) > 0; at--)
        c->v[at] = c->v[at - 1];
    c->v[at] = *s;
}

/* The index of the first object that ends above `offset`. */
static size_t skip_ended(const struct catalog *c, int64_t offset)
{
    return SEARCH_LOWER_BOUND(i, c->n, c->v[i].end <= offset);
}

void catalog_replace(struct catalog *c, int64_t after, struct catalog *listed)
{
    size_t kept = skip_ended(c, after);

    INVARIANT(!listed->n || listed->v[0].end > after);
    if (!kept) {
        catalog_done(c);
        *c = *listed;
        *listed = (struct catalog){ 0 };
        return;
    }
    while (c->n > kept)
        count_object(c, &c->v[--c->n], -1);
    for (size_t i = 0; i < listed->n; i++)
        catalog_push(c, &listed->v[i]);
    catalog_done(listed);
}

void catalog_remove(struct catalog *c, const struct catalog *gone)
{
    size_t kept = 0, next = 0;

    for (size_t i = 0; i < c->n; i++) {
        while (next < gone->n && compare_objects(&gone->v[next], &c->v[i]) < 0)
            next++;
        if (next < gone->n && !compare_objects(&gone->v[next], &c->v[i]))
            count_object(c, &c->v[i], -1);
        else
            c->v[kept++] = c->v[i];
    }
    c->n = kept;
}

static const struct remote_segment *find_between(const struct catalog *c, int64_t offset, int32_t low,
                                                 int32_t high)
{
    const struct remote_segment *best = NULL;

    for (size_t i = skip_ended(c, offset); i < c->n && c->v[i].end - c->widest <= offset; i++) {
        const struct remote_segment *s = &c->v[i];

        if (s->base > offset || s->epoch < low || s->epoch > high)
            continue;
        if (s->epoch == high)
            return s;
        best = s;
        low = s->epoch + 1;
    }
    return best;
}

const struct remote_segment *catalog_find_epoch(const struct catalog *c, int64_t offset, int32_t epoch)
{
    return find_between(c, offset, epoch, epoch);
}

const struct remote_segment *catalog_find_latest(const struct catalog *c, int64_t offset, int32_t epoch)
{
    return find_between(c, offset, -1, epoch);
}

const struct remote_segment *catalog_find(const struct catalog *c, struct lineage l, int64_t offset,
                                          int64_t *ret_end)
{
    const struct remote_segment *s;

    if (offset >= l.end)
        return NULL;
    s = catalog_find_epoch(c, offset, epochs_find(l.epochs, offset, ret_end));
    if (s && *ret_end > s->end)
        *ret_end = s->end;
    if (*ret_end > l.end)
        *ret_end = l.end;
    return s;
}

const struct remote_segment *catalog_find_next(const struct catalog *c, struct lineage l, int64_t *offset,
                                               int64_t *ret_end)
{
    const struct remote_segment *s = catalog_find(c, l, *offset, ret_end);
    int64_t first = l.end, end;

    if (s)
        return s;
    for (size_t i = skip_ended(c, *offset); i < c->n && c->v[i].end - c->widest < first; i++)
        if (c->v[i].base > *offset && c->v[i].base < first && catalog_find(c, l, c->v[i].base, &end))
            first = c->v[i].base;
    *offset = first;
    return catalog_find(c, l, first, ret_end);
}

void catalog_collect(const struct catalog *c, int64_t from, int64_t to, int32_t epoch, struct catalog *ret)
{
    for (size_t i = skip_ended(c, from); i < c->n && c->v[i].end - c->widest < to; i++)
        if (c->v[i].base < to && c->v[i].epoch == epoch && !remote_is_marker(&c->v[i]))
            catalog_push(ret, &c->v[i]);
}

int64_t catalog_estimate_bytes(const struct catalog *c, struct lineage l, int64_t from, int64_t to)
{
    const struct remote_segment *s;
    int64_t bytes = 0, end;

    for (; from < to && (s = catalog_find_next(c, l, &from, &end)) && from < to; from = end) {
        double share = (double)((end < to ? end : to) - from) / (double)(s->end - s->base);

        bytes += (int64_t)(share * (double)s->record_bytes);
    }
    return bytes;
}

int64_t catalog_find_gap(const struct catalog *c, struct lineage l, int64_t from)
{
    int64_t end;

    while (catalog_find(c, l, from, &end))
        from = end;
    return from;
}
