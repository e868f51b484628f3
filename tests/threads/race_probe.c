/* Races on purpose and then kills itself. run.py uses it to verify that it receives the reports of a killed
 * process. */
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdatomic.h>
#include <stddef.h>

static volatile int shared;
/* Relaxed accesses order the two writes in time without synchronizing them. */
static atomic_int is_written;

static void *write_shared(void *unused)
{
    shared = 1;
    atomic_store_explicit(&is_written, 1, memory_order_relaxed);
    return unused;
}

int main(void)
{
    pthread_t thread;

    if (pthread_create(&thread, NULL, write_shared, NULL))
        return 1;
    while (!atomic_load_explicit(&is_written, memory_order_relaxed))
        sched_yield();
    shared = 2;
    return raise(SIGKILL);
}
