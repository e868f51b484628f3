/* Scheduling, failure handling and quotas of the tasks of tiered storage. */
#include "broker/tiering/tiering_internal.h"

#include "common/backoff.h"
#include "common/clock.h"
#include "common/log.h"

enum {
    RELIST_MS = 10000,  /* a missing object causes at most one listing in this time */
    JOB_COST = 1 << 30, /* every job is reported as soon as it ends */
    QUOTA_BURST_MS = 1000,
};

void tier_schedule(struct tier_partition *t, int64_t delay_ms)
{
    struct loop *loop = t->all->b->loop;
    int64_t at_ms = clock_after_ms(loop_now_ms(loop), delay_ms);

    if (delay_ms > 0) {
        if (!t->retry.slot || at_ms < t->retry.at_ms)
            loop_timer_set(loop, &t->retry, at_ms);
        return;
    }
    if (list_empty(&t->queued))
        list_push(&t->all->due, &t->queued);
    if (!t->all->turn.slot)
        loop_timer_in(loop, &t->all->turn, 0);
}

void tier_free_partition(struct tier_partition *t)
{
    tier_core_done(&t->core);
    tier_scrub_state_done(&t->scrub);
    producer_state_done(&t->producers);
    mem_free(t->pins);
    mem_free(t);
}

void tier_submit_job(struct tiering *all, enum tier_pool pool, struct job *j)
{
    j->cost = JOB_COST;
    job_submit(all->pools[pool], j);
}

bool tier_await_thread(struct tier_partition *t)
{
    if (t->all->uploads_n < t->all->uploads_max)
        return false;
    list_remove(&t->queued);
    list_push(&t->all->waiting, &t->queued);
    return true;
}

void tier_begin_task(struct tier_partition *t, enum tier_pool pool, struct tier_task *task)
{
    task->t = t;
    task->pool = pool;
    task->permit = tier_make_permit(t->all);
    t->is_busy = true;
    t->all->uploads_n += pool == POOL_UPLOAD;
    tier_submit_job(t->all, pool, &task->job);
}

/* Logs the first failure of a series, and the success that ends it. */
static void note_result(const struct tier_task *task)
{
    static const char *const names[TIER_LANES] = { "list", "upload", "delete", "confirm" };
    struct tier_partition *t = task->t;
    const struct config *config = t->all->b->config;
    struct tier_backoff *b = &t->backoff[task->lane];
    int64_t first_ms = config_int(config, "remote.log.manager.task.retry.backoff.ms");
    int64_t longest_ms = config_age(config_int(config, "remote.log.manager.task.retry.backoff.max.ms"));

    if (task->result && task->lane != LANE_DELETE)
        t->all->upload_failure = task->why;
    if (task->result && !b->pause_ms)
        log_event(LOG_ERROR, "remote_task_failed", "topic=%s partition=%d task=%s error=%s reason=\"%s\"",
                  t->p->topic->name, t->p->index, names[task->lane], err_name(task->result), task->why.text);
    if (!task->result && b->pause_ms)
        log_event(LOG_INFO, "remote_task_recovered", "topic=%s partition=%d task=%s", t->p->topic->name,
                  t->p->index, names[task->lane]);
    if (!task->result) {
        t->all->has_reached_store = true;
        *b = (struct tier_backoff){ 0 };
        return;
    }
    b->pause_ms = backoff_next_ms(b->pause_ms, first_ms, longest_ms);
    b->until_ms = tier_now_ms(t->all) + b->pause_ms;
}

bool tier_end_task(struct tier_task *task)
{
    struct tier_partition *t = task->t;

    t->is_busy = false;
    t->all->uploads_n -= task->pool == POOL_UPLOAD;
    if (task->pool == POOL_UPLOAD && !list_empty(&t->all->waiting))
        loop_timer_in(t->all->b->loop, &t->all->turn, 0);
    if (!t->p) {
        tier_free_partition(t);
        return false;
    }
    if (task->result != ERR_STALE) /* a truncation is not the store's fault */
        note_result(task);
    tier_schedule(t, 0);
    return t->p->log != NULL;
}

void tier_wake_readers(struct partition *p)
{
    partition_touched(p);
    if (p->exposed)
        p->exposed(p);
}

void tier_set_quota(const struct tiering *all, struct tier_quota *q, int64_t bytes_per_second)
{
    double now_ms = (double)tier_now_ms(all);

    if (q->free_ms > now_ms)
        q->free_ms = now_ms + (q->free_ms - now_ms) * (double)q->bytes_per_second / (double)bytes_per_second;
    q->bytes_per_second = bytes_per_second;
}

bool tier_is_throttled(const struct tiering *all, const struct tier_quota *q)
{
    return q->free_ms > (double)tier_now_ms(all);
}

void tier_charge_quota(const struct tiering *all, struct tier_quota *q, int64_t bytes)
{
    double earliest_ms = (double)(tier_now_ms(all) - QUOTA_BURST_MS);

    if (q->free_ms < earliest_ms)
        q->free_ms = earliest_ms;
    q->free_ms += 1000 * (double)bytes / (double)q->bytes_per_second;
}

void tier_relist(struct tier_partition *t)
{
    t->core.wants_all = true;
    tier_schedule(t, 0);
}

bool tier_request_listing(struct tier_partition *t)
{
    if (!t->core.is_complete || tier_now_ms(t->all) - t->core.listed_ms >= RELIST_MS)
        t->core.wants_all = true;
    if (t->core.wants_all)
        tier_schedule(t, 0);
    return t->core.wants_all;
}

err_t tier_find_object(struct tier_partition *t, int64_t offset, struct remote_segment *ret,
                       int64_t *ret_end)
{
    const struct remote_segment *s;

    if (!t)
        return ERR_UNREACHABLE;
    s = catalog_find(&t->core.catalog, tier_make_lineage(t->p->log), offset, ret_end);
    if (s) {
        *ret = *s;
        return ERR_OK;
    }
    if (tier_request_listing(t) || t->is_history_pending ||
        (t->p->leads && !tier_is_current(&t->core, t->p->leader_epoch)))
        return t->backoff[LANE_LIST].pause_ms ? ERR_UNREACHABLE : ERR_BUSY;
    if (offset != t->missing_offset) {
        log_event(LOG_ERROR, "remote_records_missing", "topic=%s partition=%d offset=%lld folder=%s",
                  t->p->topic->name, t->p->index, (long long)offset, t->place.folder.text);
        tier_note_unreadable(t, offset);
    }
    t->missing_offset = offset;
    return ERR_NOT_FOUND;
}

/* Not OFFSET_OUT_OF_RANGE for a missing object, which would make a consumer skip records silently. */
int16_t tier_map_error(err_t e)
{
    if (!e)
        return KF_ERR_NONE;
    return tier_is_damage(e) ? KF_ERR_CORRUPT_MESSAGE : KF_ERR_UNKNOWN_SERVER_ERROR;
}
