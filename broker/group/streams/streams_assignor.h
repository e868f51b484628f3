/* streams_assignor - which member of a streams group runs which task: Kafka's "sticky" assignor.
 *
 * Active tasks go back to who had them as active, else to who had them as a standby, as long as
 * that is no more than a fair share; the rest to the least loaded process, and in it to the least
 * loaded member. Standbys the same way, never two copies of a task in one process. A process has as
 * much room as it has members (threads). Deterministic; where Kafka leaves ties to chance, the
 * first member by id wins. Pure. */
#ifndef KLAMM_BROKER_GROUP_STREAMS_STREAMS_ASSIGNOR_H
#define KLAMM_BROKER_GROUP_STREAMS_STREAMS_ASSIGNOR_H

#include "broker/group/streams/streams_tasks.h"

struct streams_assignee {
    struct str id, process_id;
    const struct task_sets *had; /* its last target */
    struct task_sets ret;        /* in the arena; epochs 0 */
};

struct streams_work {
    struct str subtopology;
    int32_t tasks_n;
    bool stateful; /* it has standbys */
};

/* `members` by id, `work` by subtopology, both ascending and distinct; `members_n` > 0. */
void streams_assign(struct arena *a, struct streams_assignee *members, int32_t members_n,
                    const struct streams_work *work, int32_t work_n, int32_t standbys);

#endif
