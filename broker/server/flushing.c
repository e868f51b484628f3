#include "broker/server/flushing.h"

#include "broker/log/flusher.h"
#include "broker/server/broker.h"
#include "common/log.h"

err_t flushing_start(struct broker *b, void (*ended)(void *broker, struct log *l, err_t e))
{
    err_t e = ERR_OK;

    b->file_cache = file_cache_new();
    for (unsigned i = 0; !e && i < b->dirs_n; i++) {
        e = flusher_new(b->loop, ended, b, &b->dirs[i].flusher);
        if (!e)
            flusher_set_cache(b->dirs[i].flusher, b->file_cache);
        log_dir_set_flusher(b->dirs[i].dir, b->dirs[i].flusher);
    }
    return e ? e : flusher_new(b->loop, NULL, NULL, &b->search_threads);
}

void flushing_stop(struct broker *b)
{
    for (unsigned i = 0; i < b->dirs_n; i++) {
        if (b->dirs[i].flusher)
            log_dir_set_flusher(b->dirs[i].dir, NULL);
        b->dirs[i].flusher = flusher_free(b->dirs[i].flusher);
    }
    b->search_threads = flusher_free(b->search_threads);
    b->file_cache = file_cache_free(b->file_cache);
}

void flushing_bind(struct broker *b, const struct partition *p)
{
    log_set_flusher(p->log, flushing_of(b, p->dir));
    log_set_eager(p->log, p->topic->durable);
}

struct flusher *flushing_of(const struct broker *b, const struct log_dir *d)
{
    for (unsigned i = 0; i < b->dirs_n; i++)
        if (b->dirs[i].dir == d)
            return b->dirs[i].flusher;
    return NULL;
}

bool flushing_lags(const struct broker *b, const struct log_dir *d)
{
    struct flusher *f = flushing_of(b, d);

    return f && flusher_lags(f);
}

int64_t flushing_counts(const struct partition *p)
{
    return p->topic->durable ? log_recovery_point(p->log) : log_settled_offset(p->log);
}

bool flushing_holds_fetch(const struct partition *p, bool first)
{
    return flushing_counts(p) < log_end_offset(p->log) || (!first && log_may_append(p->log) == ERR_BUSY);
}

bool flushing_holds_joining(struct partition *p)
{
    if (p->joining != JOINING_FLUSHING)
        return false;
    p->joining = joining_before_fetch(p->joining, log_end_offset(p->log), log_recovery_point(p->log));
    if (p->joining == JOINING_FLUSHING) {
        log_flush_soon(p->log);
        return true;
    }
    log_event(LOG_INFO, "added_replica_flushed", "topic=%s partition=%d offset=%lld", p->topic->name,
              p->index, (long long)log_recovery_point(p->log));
    return false;
}
