#include "common/map_values.h"

#include <stdlib.h>

#include "common/mem.h"

void map_free_values(struct map *m)
{
    void *value;

    for (size_t at = 0; (value = map_next_value(m, &at));)
        mem_free(value);
    map_done(m);
}

static int compare_keys(const void *left, const void *right)
{
    const struct slice *a = left, *b = right;

    return str_cmp(str_make((const char *)a->p, a->n), str_make((const char *)b->p, b->n));
}

void **map_sort_values(const struct map *m)
{
    OWNED_MEM struct slice *keys = mem_zero((m->n + 1) * sizeof(*keys));
    void **values = (void **)mem_zero((m->n + 1) * sizeof(*values));
    size_t n = 0;

    for (size_t at = 0; map_next(m, &at, &keys[n], NULL);)
        n++;
    qsort(keys, n, sizeof(*keys), compare_keys);
    for (size_t i = 0; i < n; i++)
        values[i] = map_get(m, keys[i].p, keys[i].n);
    return values;
}
