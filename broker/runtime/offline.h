/* offline - what a failed directory and a damaged replica take with them: fetching, leading,
 * compaction and moves end, logs close, the controller hears of it. */
#ifndef KLAMM_BROKER_RUNTIME_OFFLINE_H
#define KLAMM_BROKER_RUNTIME_OFFLINE_H

struct broker;
struct partition;

/* For directories_new: at the end of a turn in which a directory failed or a replica was found
 * damaged. Ends the process when no directory is left. */
void offline_take(struct broker *b);

/* Ends all that uses the open log of `p`, and closes it on another thread. */
void offline_close_replica(struct broker *b, struct partition *p);

#endif
