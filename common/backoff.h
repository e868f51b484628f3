/* backoff - exponential delays between retries.
 *
 * The caller keeps the state and supplies the randomness, so cores and simulators can use these functions.
 * Delays are not negative, and never exceed `limit_ms` before jitter is added. */
#ifndef KLAMM_COMMON_BACKOFF_H
#define KLAMM_COMMON_BACKOFF_H

#include <stdint.h>

/* The delay that follows `last_ms`: `first_ms` if that is 0, and otherwise twice as long. */
static inline int64_t backoff_next_ms(int64_t last_ms, int64_t first_ms, int64_t limit_ms)
{
    if (!last_ms)
        return first_ms < limit_ms ? first_ms : limit_ms;
    return last_ms <= limit_ms / 2 ? 2 * last_ms : limit_ms;
}

/* The same sequence for callers that count: `first_ms`, doubled for each earlier retry. */
static inline int64_t backoff_nth_ms(unsigned retries, int64_t first_ms, int64_t limit_ms)
{
    return retries < 63 && first_ms <= limit_ms >> retries ? first_ms << retries : limit_ms;
}

/* Adds 0 to 99 percent of `spread_ms`, so that clients that failed together do not retry together. */
static inline int64_t backoff_add_jitter(int64_t ms, int64_t spread_ms, uint32_t random)
{
    return ms + spread_ms * (random % 100) / 100;
}

/* For pacing: `busy_until_ms` is when the work counted so far is paid for. Returns it with `cost_ms` more. */
static inline int64_t backoff_add_cost(int64_t busy_until_ms, int64_t now_ms, int64_t cost_ms)
{
    return (busy_until_ms > now_ms ? busy_until_ms : now_ms) + cost_ms;
}

#endif
