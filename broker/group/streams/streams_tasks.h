/* streams_tasks - sets of tasks of a Kafka Streams application (KIP-1071). A task is a partition of
 * a subtopology; it processes that partition of all topics that the subtopology reads.
 *
 * The zero struct is empty. Operations make their result in an arena, and its texts are those of
 * what it was made from; task_sets_keep makes one that stands alone. */
#ifndef KLAMM_BROKER_GROUP_STREAMS_STREAMS_TASKS_H
#define KLAMM_BROKER_GROUP_STREAMS_STREAMS_TASKS_H

#include "common/arena.h"

struct task {
    struct str subtopology;
    int32_t partition;
    int32_t epoch; /* of active ones: the assignment that gave it; else 0 */
};

struct tasks {
    struct task *v; /* ascending by subtopology, then partition; distinct */
    int32_t n;
};

enum task_kind { TASKS_ACTIVE, TASKS_STANDBY, TASKS_WARMUP, TASK_KINDS };

/* What one member has. */
struct task_sets {
    struct tasks of[TASK_KINDS];
};

/* Any order, also repeated: the first of each stays. */
void tasks_normalize(struct tasks *t);
/* NULL: not in the set. */
const struct task *tasks_find(const struct tasks *t, struct str subtopology, int32_t partition);
/* Epochs are those of `x`; those that both have once. */
struct tasks tasks_and(struct arena *a, const struct tasks *x, const struct tasks *y);
struct tasks tasks_minus(struct arena *a, const struct tasks *x, const struct tasks *y);
struct tasks tasks_or(struct arena *a, const struct tasks *x, const struct tasks *y);
bool tasks_meet(const struct tasks *x, const struct tasks *y);   /* they have one in common */
bool tasks_within(const struct tasks *x, const struct tasks *y); /* all of x are in y */

int32_t task_sets_size(const struct task_sets *s);
bool task_sets_same(const struct task_sets *x, const struct task_sets *y); /* epochs count */
bool task_sets_meet(const struct task_sets *x, const struct task_sets *y); /* kind by kind */
/* A copy in memory of its own, which task_sets_drop frees. */
struct task_sets task_sets_keep(const struct task_sets *s);
void task_sets_drop(struct task_sets *s);
/* Asserts the order of tasks. */
void task_sets_check(const struct task_sets *s);

/* Messages list tasks as { string subtopology_id, int32s partitions } each; the record of what a
 * member has, with int32s assignment_epochs behind them. `lists` are such structs of any message.
 */
struct tasks tasks_read(struct arena *a, const void *lists, int32_t n);
/* Without epochs, or with some that do not fit: all have `epoch`. */
struct tasks tasks_read_epochs(struct arena *a, const void *lists, int32_t n, int32_t epoch);
/* For such a member of a message: an array and its length. */
void *tasks_write(struct arena *a, const struct tasks *t, int32_t *ret_n);
/* Only active ones have epochs. */
void *tasks_write_epochs(struct arena *a, const struct tasks *t, enum task_kind kind,
                         int32_t *ret_n);

#endif
