/* ids - lists of node ids, such as the replicas or the ISR of a partition. */
#ifndef KLAMM_API_KAFKA_IDS_H
#define KLAMM_API_KAFKA_IDS_H

#include <stdbool.h>
#include <stdint.h>

static inline bool ids_has(const int32_t *ids, int32_t n, int32_t id)
{
    for (int32_t i = 0; i < n; i++)
        if (ids[i] == id)
            return true;
    return false;
}

#endif
