#include "tests/bench/load_progress.h"

#include <err.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

enum { NS_PER_SECOND = 1000000000, LATENCIES_MAX = 1 << 20 };

static _Atomic int64_t acknowledged, failed, received;
/* A ring indexed by `received`, large enough for minutes between two answers. */
static int64_t latencies_ns[LATENCIES_MAX];

int64_t progress_read_clock_ns(void)
{
    struct timespec t;

    clock_gettime(CLOCK_MONOTONIC, &t);
    return (int64_t)t.tv_sec * NS_PER_SECOND + t.tv_nsec;
}

void progress_wait_until_due(int64_t start_ns, int64_t index, double rate)
{
    int64_t due = start_ns + (int64_t)((double)index / rate * NS_PER_SECOND);
    struct timespec t = { .tv_sec = due / NS_PER_SECOND, .tv_nsec = due % NS_PER_SECOND };

    clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &t, NULL);
}

/* Each counter has one writer, which avoids a locked instruction per record. */
static void increment_counter(_Atomic int64_t *counter)
{
    int64_t value = atomic_load_explicit(counter, memory_order_relaxed);

    atomic_store_explicit(counter, value + 1, memory_order_release);
}

void progress_count_delivery(bool succeeded)
{
    increment_counter(succeeded ? &acknowledged : &failed);
}

void progress_add_deliveries(int64_t count)
{
    atomic_fetch_add_explicit(&acknowledged, count, memory_order_relaxed);
}

void progress_count_receipt(int64_t sent_ns)
{
    latencies_ns[received % LATENCIES_MAX] = progress_read_clock_ns() - sent_ns;
    increment_counter(&received);
}

static void *answer_requests(void *unused)
{
    int64_t reported = 0;
    char line[64];

    (void)unused;
    while (fgets(line, sizeof(line), stdin)) {
        int64_t end = received;

        printf("%" PRId64 " %" PRId64 " %" PRId64, (int64_t)acknowledged, end, (int64_t)failed);
        for (; reported < end; reported++)
            printf(" %" PRId64, latencies_ns[reported % LATENCIES_MAX]);
        if (putchar('\n') == EOF || fflush(stdout))
            break;
    }
    _exit(0);
}

void progress_start_reporting(void)
{
    pthread_t thread;

    if (pthread_create(&thread, NULL, answer_requests, NULL))
        errx(1, "cannot start the reporting thread");
}
