/* balance - decides when connections move between an event loop and its network threads.
 *
 * A pure core, stepped once per window of BALANCE_WINDOW_MS. Loads are thousandths of one processor.
 *
 *   inline -- the loop is busy --> the heaviest connections move to threads, then lighter ones while the
 *      ^                           loop stays busy
 *      +------ all the work would fit on the loop with room to spare, for some seconds */
#ifndef KLAMM_COMMON_THREADS_BALANCE_H
#define KLAMM_COMMON_THREADS_BALANCE_H

#include <stdbool.h>
#include <stdint.h>

enum {
    BALANCE_WINDOW_MS = 100,
    BALANCE_BUSY_LOAD = 650,
    BALANCE_BUSY_WINDOWS = 3, /* in a row, so that one long turn starts no thread */
    BALANCE_CALM_LOAD = 400,
    BALANCE_CALM_WINDOWS = 30,
    BALANCE_HEAVY_BYTES = 256 * 1024,
    BALANCE_NEW_LOAD = 100, /* assumed for a connection that has just moved */
};

/* The zero struct: everything runs inline. */
struct balance {
    int64_t threshold_bytes; /* a connection that transfers so much in a window moves; 0: none does */
    unsigned busy_n, calm_n; /* windows in a row */
};

struct balance_thread {
    unsigned load;
    unsigned streams_n;
};

/* `other_load` is the sum of all network and I/O threads. When `threshold_bytes` becomes 0, all connections
 * return to the loop. */
void balance_step(struct balance *b, unsigned loop_load, unsigned other_load);

/* Chooses the thread for a connection among `n` threads. Returns `n` to start another, up to `limit`. */
unsigned balance_choose_thread(const struct balance_thread *threads, unsigned n, unsigned limit);

/* Returns how much load the thread `*ret_thread` should give to the others; 0 if none should. */
unsigned balance_find_excess(const struct balance_thread *threads, unsigned n, unsigned limit,
                             unsigned *ret_thread);

#endif
