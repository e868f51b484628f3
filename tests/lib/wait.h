/* wait - run an event loop in a unit test until a condition holds. */
#ifndef KLAMM_TESTS_LIB_WAIT_H
#define KLAMM_TESTS_LIB_WAIT_H

#include "common/clock.h"
#include "common/loop.h"
#include "tests/lib/test.h"

/* Long enough that only a hang exceeds it, even under sanitizers on a busy machine. */
enum { TEST_DEADLINE_MS = 20000 };

/* Turns `loop` until `condition` is true. At the deadline the test fails and names the condition. */
#define TURN_UNTIL(loop, condition)                                                       \
    do {                                                                                  \
        int64_t test_deadline = clock_mono_ms() + TEST_DEADLINE_MS;                       \
        while (!(condition)) {                                                            \
            if (clock_mono_ms() >= test_deadline)                                         \
                fail_msg("%s:%d: timed out waiting for %s", __FILE__, __LINE__, #condition); \
            assert_ok(loop_turn((loop), 5));                                              \
        }                                                                                 \
    } while (0)

#endif
