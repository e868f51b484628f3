/* batch_search - runs time_search_batch (broker/log/lookup.h) on b->search_threads.
 *
 * Searches start in the order of arrival, two at a time, which bounds the memory for decompressed records.
 *
 * Owned by the reactor. */
#ifndef KLAMM_BROKER_SERVER_BATCH_SEARCH_H
#define KLAMM_BROKER_SERVER_BATCH_SEARCH_H

#include "broker/log/lookup.h"

struct broker;
struct batch_search;

/* Takes the batch out of `s`. In a later turn it puts it back with the result, calls `done` with the time
 * that the thread has spent, and frees itself. */
struct batch_search *batch_search_begin(struct broker *b, struct time_search *s,
                                        void (*done)(void *arg, int64_t spent_ns), void *arg);
/* Before `done`, which is then not called; `s` may go away. NULL is fine. */
void batch_search_cancel(struct batch_search *job);

#endif
