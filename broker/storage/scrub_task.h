/* scrub_task - one segment's way through the scrub: builds its jobs and applies their results.
 *
 *   check --sound--> done
 *         --damaged--> sealed --> rewrite --> swapped in | replica replaced | marked DAMAGED
 *
 * The partition is looked up again at each step, because it may have been closed or truncated meanwhile.
 * On the reactor. */
#ifndef KLAMM_BROKER_STORAGE_SCRUB_TASK_H
#define KLAMM_BROKER_STORAGE_SCRUB_TASK_H

#include "broker/replica/replicas.h"
#include "broker/scrub/job.h"

struct broker;

struct partition_key {
    struct uuid topic_id;
    int32_t index;
};

struct scrub_task {
    struct partition_key key;
    struct segment *segment; /* referenced; NULL: there is no task */
    struct scrub_job job;
};

enum scrub_outcome {
    SCRUB_DONE,
    SCRUB_REPAIRED,
    SCRUB_NEEDS_REWRITE,
    SCRUB_NEEDS_RETRY, /* peers may help later, or resources were short */
};

/* NULL unless the partition's log is open and usable. */
struct partition *scrub_find_partition(const struct broker *b, const struct partition_key *key);

/* Prepares scrub_check. ERR_BUSY: try again shortly. */
err_t scrub_task_begin(struct scrub_task *t, struct broker *b, struct partition *p, struct segment *s,
                       struct scrub_links *links);
/* Whether its segment has been deleted, replaced or truncated since. */
bool scrub_task_is_obsolete(const struct scrub_task *t, const struct broker *b);
/* `e` is the result of scrub_check. */
enum scrub_outcome scrub_task_checked(struct scrub_task *t, struct broker *b, err_t e);
/* Prepares scrub_rewrite. ERR_BUSY: try again shortly. Any other error goes to scrub_task_rewritten. */
err_t scrub_task_seal(struct scrub_task *t, struct broker *b);
enum scrub_outcome scrub_task_rewritten(struct scrub_task *t, struct broker *b, err_t e);
void scrub_task_end(struct scrub_task *t);

#endif
