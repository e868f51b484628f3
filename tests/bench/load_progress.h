/* load_progress - counters that a continuous client reports to the benchmark harness.
 *
 * Each line on standard input is answered by one line on standard output:
 *
 *   ACKNOWLEDGED RECEIVED FAILED LATENCY_NS...
 *
 * The three counts are totals. The latencies are those recorded since the previous answer. The
 * process exits when standard input closes, so it cannot outlive the harness. */
#ifndef KLAMM_TESTS_BENCH_LOAD_PROGRESS_H
#define KLAMM_TESTS_BENCH_LOAD_PROGRESS_H

#include <stdbool.h>
#include <stdint.h>

/* Starts the thread that answers on standard output. */
void progress_start_reporting(void);
/* Counts a delivery result. Only one thread may call it. */
void progress_count_delivery(bool succeeded);
/* Counts successful deliveries. Any thread may call it, if none calls progress_count_delivery(). */
void progress_add_deliveries(int64_t count);
/* Counts a received message that was sent at `sent_ns`, and records its latency. */
void progress_count_receipt(int64_t sent_ns);

/* The monotonic clock. */
int64_t progress_read_clock_ns(void);
/* Sleeps until message `index` of a stream of `rate` messages per second is due. */
void progress_wait_until_due(int64_t start_ns, int64_t index, double rate);

#endif
