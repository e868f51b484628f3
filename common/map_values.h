/* map_values - operations on all values of a map. */
#ifndef KLAMM_COMMON_MAP_VALUES_H
#define KLAMM_COMMON_MAP_VALUES_H

#include "common/map.h"

/* As map_next, but returns the value, or NULL after the last one. */
static inline void *map_next_value(const struct map *m, size_t *at)
{
    void *value;

    return map_next(m, at, NULL, &value) ? value : NULL;
}

/* Frees each value with mem_free, and then calls map_done. */
void map_free_values(struct map *m);
/* A new array of the m->n values, ordered by their keys as str_cmp orders text. The caller frees it. */
void **map_sort_values(const struct map *m);

#endif
