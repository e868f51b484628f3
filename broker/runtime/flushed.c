#include "broker/runtime/flushed.h"

#include "broker/server/broker.h"
#include "broker/storage/cleaning.h"
#include "broker/server/directories_failure.h"
#include "broker/fetcher/fetcher.h"
#include "broker/server/housekeeping.h"
#include "broker/server/leading.h"
#include "broker/server/waits.h"
#include "common/log.h"

/* Checkpoints a new recovery point, so that recovery does not scan durable data. Topics that flush as often
 * as they append wait for the next high watermark checkpoint. */
static void want_checkpoint(struct broker *b, const struct partition *p)
{
    if (p->topic->durable || p->topic->config.flush_messages != INT64_MAX)
        house_appended(b->house, 0);
    else
        house_checkpoint(b->house);
}

void flushed_wake_waiters(struct broker *b, struct partition *p)
{
    if (p->leader) {
        leading_flushed(b, p);
        settle_waits_release(p);
        deletions_release(b, p);
    }
    blocked_waits_release(p);
    fetcher_flushed(p);
}

void flushed_log(void *ctx, struct log *l, err_t e)
{
    struct partition *p = log_owner(l);
    struct broker *b = ctx;

    if (releasing_flushed(b, l) || l != p->log) /* the partition has moved to another log */
        return;
    if (e) {
        log_event(LOG_ERROR, "flush_failed", "log=%s error=%s", log_path(l), err_name(e));
        directories_suspect(b, p, e);
        return;
    }
    if (log_recovery_point(l) > p->flushed) {
        want_checkpoint(b, p);
        releasing_heir_flushed(b, p);
    }
    p->flushed = log_recovery_point(l);
    flushed_wake_waiters(b, p);
    cleaning_flushed(b, p);
}
