/* A monotonic clock that leaves out stalls of the test process: between two readings it advances by
 * STEP_MS_MAX at most. A test that asserts "this timer has not fired yet" then holds on a machine of any
 * speed, provided that it turns its loop in waits shorter than STEP_MS_MAX.
 *
 * The Makefile's STALL_FREE_TESTS get it in place of clock_mono_ms, through the linker's --wrap. */
#include <pthread.h>
#include <stdint.h>

enum { STEP_MS_MAX = 10 };

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker defines these names */
int64_t __real_clock_mono_ms(void);
int64_t __wrap_clock_mono_ms(void);

int64_t __wrap_clock_mono_ms(void)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    static int64_t last_ms, omitted_ms;
    int64_t now_ms;

    pthread_mutex_lock(&lock);
    now_ms = __real_clock_mono_ms();
    if (last_ms && now_ms - last_ms > STEP_MS_MAX)
        omitted_ms += now_ms - last_ms - STEP_MS_MAX;
    last_ms = now_ms;
    now_ms -= omitted_ms;
    pthread_mutex_unlock(&lock);
    return now_ms;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
