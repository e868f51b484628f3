#include "common/threads/balance.h"

#include "common/invariant.h"

enum {
    THRESHOLD_FACTOR = 4,
    SHARED_LOAD = 500,   /* below it, a thread takes another connection; fewer threads wake less often */
    CROWDED_LOAD = 800,  /* from here on, a thread gives connections away */
    DIFFERENCE_MIN = 300,
};

void balance_step(struct balance *b, unsigned loop_load, unsigned other_load)
{
    b->busy_n = loop_load >= BALANCE_BUSY_LOAD ? b->busy_n + 1 : 0;
    b->calm_n = b->threshold_bytes && loop_load + other_load < BALANCE_CALM_LOAD ? b->calm_n + 1 : 0;
    if (b->calm_n >= BALANCE_CALM_WINDOWS) {
        *b = (struct balance){ 0 };
    } else if (b->busy_n >= BALANCE_BUSY_WINDOWS) {
        b->busy_n = BALANCE_BUSY_WINDOWS;
        b->threshold_bytes = b->threshold_bytes ? (b->threshold_bytes - 1) / THRESHOLD_FACTOR + 1
                                                : BALANCE_HEAVY_BYTES;
    } else if (!b->busy_n && b->threshold_bytes < BALANCE_HEAVY_BYTES) {
        b->threshold_bytes *= THRESHOLD_FACTOR;
    }
}

static unsigned find_idlest(const struct balance_thread *threads, unsigned n)
{
    unsigned idlest = 0;

    for (unsigned i = 1; i < n; i++)
        if (threads[i].load < threads[idlest].load)
            idlest = i;
    return idlest;
}

unsigned balance_choose_thread(const struct balance_thread *threads, unsigned n, unsigned limit)
{
    INVARIANT(limit > 0);
    for (unsigned i = 0; i < n && i < limit; i++)
        if (threads[i].load < SHARED_LOAD)
            return i;
    return n < limit ? n : find_idlest(threads, limit);
}

unsigned balance_find_excess(const struct balance_thread *threads, unsigned n, unsigned limit,
                             unsigned *ret_thread)
{
    unsigned highest = 0, lowest;

    if (!n || !limit)
        return 0;
    for (unsigned i = 0; i < n && i < limit; i++)
        if (threads[i].streams_n > 1 && threads[i].load > highest) {
            highest = threads[i].load;
            *ret_thread = i;
        }
    lowest = n < limit ? 0 : threads[find_idlest(threads, limit)].load;
    return highest >= CROWDED_LOAD && highest - lowest >= DIFFERENCE_MIN ? (highest - lowest) / 2 : 0;
}
