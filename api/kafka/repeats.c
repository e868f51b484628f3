#include "api/kafka/repeats.h"

bool repeats_admit(struct repeats *x, const void *key, size_t key_n, size_t response_size)
{
    if (x->last_was_repeat)
        x->bytes += response_size - x->last_size;
    x->last_size = response_size;
    x->last_was_repeat = map_set(&x->seen, key, key_n, x) != NULL;
    return !x->last_was_repeat || x->bytes < REPEATS_BYTES_MAX;
}

void repeats_done(struct repeats *x)
{
    map_done(&x->seen);
}
