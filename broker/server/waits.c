#include "broker/server/waits.h"

#include "broker/replica/leader.h"
#include "broker/server/broker.h"

enum { LOW_WATERMARK_UNKNOWN = -1 };

/* After the fact the maximal in-sync set counts, as in Kafka. */
static int16_t reached_error(const struct partition *p)
{
    return p->leader->maximal_n < leader_min_isr(p->leader)
               ? KF_ERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND
               : KF_ERR_NONE;
}

/* Appends come in order; only a repeated batch waits for less than the last one does. */
static void push(struct list *waits, struct append_wait *w, int64_t required,
                 void (*done)(struct append_wait *w, int16_t error))
{
    struct list *after = waits->prev;

    w->required = required;
    w->done = done;
    while (after != waits &&
           list_item(after, struct append_wait, by_partition)->required > required)
        after = after->prev;
    list_push(after->next, &w->by_partition); /* before the one behind */
}

bool append_wait_begin(struct partition *p, struct append_wait *w, int64_t required,
                       void (*done)(struct append_wait *w, int16_t error))
{
    list_init(&w->by_partition);
    if (partition_high_watermark(p) >= required)
        return false;
    push(&p->waits, w, required, done);
    return true;
}

bool settle_wait_begin(struct partition *p, struct append_wait *w, int64_t required,
                       void (*done)(struct append_wait *w, int16_t error))
{
    list_init(&w->by_partition);
    if (log_settled_offset(p->log) >= required)
        return false;
    push(&p->settling, w, required, done);
    return true;
}

bool blocked_wait_begin(struct partition *p, struct append_wait *w,
                        void (*done)(struct append_wait *w, int16_t error))
{
    list_init(&w->by_partition);
    log_wake(p->log);
    if (log_may_append(p->log) != ERR_BUSY)
        return false;
    push(&p->blocked, w, 0, done);
    return true;
}

bool roll_wait_begin(struct partition *p, struct append_wait *w, int64_t bytes,
                     void (*done)(struct append_wait *w, int16_t error))
{
    list_init(&w->by_partition);
    if (!log_roll_pending(p->log, bytes))
        return false;
    push(&p->blocked, w, 0, done);
    return true;
}

void append_wait_cancel(struct append_wait *w)
{
    list_remove(&w->by_partition);
}

static struct append_wait *first(const struct list *waits, int64_t reached)
{
    struct append_wait *w = list_item(waits->next, struct append_wait, by_partition);

    return list_empty(waits) || w->required > reached ? NULL : w;
}

void settle_waits_release(struct partition *p)
{
    int64_t settled = log_settled_offset(p->log);
    struct append_wait *w;

    while ((w = first(&p->settling, settled))) {
        list_remove(&w->by_partition);
        w->done(w, KF_ERR_NONE);
    }
}

void blocked_waits_release(struct partition *p)
{
    struct append_wait *w;

    while (log_may_append(p->log) != ERR_BUSY && (w = first(&p->blocked, INT64_MAX))) {
        list_remove(&w->by_partition);
        w->done(w, KF_ERR_NONE);
    }
}

void append_waits_release(struct partition *p)
{
    int64_t high_watermark = partition_high_watermark(p);
    struct append_wait *w;

    while ((w = first(&p->waits, high_watermark))) {
        list_remove(&w->by_partition);
        w->done(w, reached_error(p));
    }
}

void append_waits_fail(struct partition *p, int16_t error)
{
    struct append_wait *w;

    while ((w = first(&p->waits, INT64_MAX)) || (w = first(&p->settling, INT64_MAX)) ||
           (w = first(&p->blocked, INT64_MAX))) {
        list_remove(&w->by_partition);
        w->done(w, error);
    }
}

void deletion_wait_begin(struct partition *p, struct deletion_wait *w, int64_t required,
                         void (*done)(struct deletion_wait *w, int16_t error,
                                      int64_t low_watermark))
{
    list_init(&w->by_partition);
    w->required = required;
    w->done = done;
    list_push(&p->deletions, &w->by_partition);
}

void deletion_wait_cancel(struct deletion_wait *w)
{
    list_remove(&w->by_partition);
}

int64_t deletion_low_watermark(const struct broker *b, const struct partition *p)
{
    return leader_low_watermark(p->leader, log_settled_start(p->log), b->image);
}

static void finish(struct deletion_wait *w, int16_t error, int64_t low_watermark)
{
    list_remove(&w->by_partition);
    w->done(w, error, low_watermark);
}

void deletions_release(struct broker *b, struct partition *p)
{
    int64_t low;

    if (list_empty(&p->deletions))
        return;
    low = deletion_low_watermark(b, p);
    list_each_item (w, &p->deletions, struct deletion_wait, by_partition)
        if (w->required <= low)
            finish(w, KF_ERR_NONE, low);
}

void deletions_fail(struct partition *p, int16_t error)
{
    while (!list_empty(&p->deletions))
        finish(list_item(p->deletions.next, struct deletion_wait, by_partition), error,
               LOW_WATERMARK_UNKNOWN);
}
