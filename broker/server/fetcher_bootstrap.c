/* A follower whose next records the leader no longer has locally restarts its log after the leader's last
 * uploaded record. The object with that record supplies the leader epochs and the producers. */
#include "broker/server/fetcher_internal.h"

#include "broker/replica/producer_snapshot.h"
#include "broker/server/directories.h"
#include "broker/server/housekeeping.h"
#include "broker/server/moving.h"
#include "broker/server/producers.h"
#include "broker/server/tiering_internal.h"
#include "common/log.h"

struct bootstrap {
    struct job job;
    struct fetcher_partition *f; /* NULL once cancelled */
    struct remote_place place;
    int64_t generation, last_offset;
    int32_t epoch;
    struct remote_state state;
    struct buf snapshot;
    err_t result;
    struct why why;
};

static void run_bootstrap(struct job *j)
{
    struct bootstrap *s = container_of(j, struct bootstrap, job);
    struct catalog objects = { 0 };
    const struct remote_segment *found;

    s->result = remote_list(&s->place, s->last_offset, &objects, &s->why);
    found = catalog_find_epoch(&objects, s->last_offset, s->epoch);
    if (found)
        s->result = remote_load_state(&s->place, found, s->last_offset + 1, &s->state, &s->why);
    else if (!s->result)
        s->result = why(&s->why, ERR_NOT_FOUND, "no object under %s holds offset %lld of leader epoch %d",
                        s->place.folder.text, (long long)s->last_offset, s->epoch);
    if (!s->result)
        producer_snapshot_encode(&s->state.producers, &s->snapshot);
    catalog_done(&objects);
}

static err_t restart_replica(struct bootstrap *s)
{
    struct broker *b = s->f->peer->all->b;
    struct partition *p = s->f->partition;
    int64_t offset = s->last_offset + 1, start = log_start_offset(p->log);
    struct log_history history = { start, &s->state.epochs, buf_slice(&s->snapshot) };
    err_t e;

    if (s->f->leader_start > start && s->f->leader_start <= offset)
        history.start = s->f->leader_start;
    partition_finish_write(p);
    e = log_restart_remote(p->log, offset, &history);
    if (e) {
        directories_suspect(b, p, e);
        return why(&s->why, e, "cannot restart the local log: %s", err_text(e));
    }
    producers_replace(p, &s->state.producers);
    moving_truncated(p, 0);
    p->tier->core.is_complete = false;
    partition_touched(p);
    house_checkpoint(b->house);
    log_event(LOG_INFO, "replica_bootstrapped", "topic=%s partition=%d start=%lld local_start=%lld",
              p->topic->name, p->index, (long long)history.start, (long long)offset);
    return ERR_OK;
}

static void apply_bootstrap(struct bootstrap *s)
{
    struct fetcher_partition *f = s->f;
    struct partition *p = f->partition;
    err_t e = s->result;

    f->bootstrap = NULL;
    f->state = FETCHER_ACTIVE;
    if (!p->tier || p->tier->generation != s->generation) {
        partition_sleep(f);
        return;
    }
    tier_count(p->tier, TRAFFIC_REMOTE_BOOTSTRAPS, 1);
    if (!e)
        e = restart_replica(s);
    if (e == ERR_BUSY && !s->result) { /* the log's files are still being created or truncated */
        partition_sleep(f);
        return;
    }
    if (e && e != f->bootstrap_error)
        log_event(LOG_ERROR, "replica_bootstrap_failed", "topic=%s partition=%d error=%s reason=\"%s\"",
                  p->topic->name, p->index, err_name(e), s->why.text);
    f->bootstrap_error = e;
    if (!e) {
        partition_fetch(f);
        return;
    }
    tier_count(p->tier, TRAFFIC_REMOTE_BOOTSTRAPS_FAILED, 1);
    partition_sleep(f);
}

static void end_bootstrap(struct job *j)
{
    struct bootstrap *s = container_of(j, struct bootstrap, job);

    if (s->f)
        apply_bootstrap(s);
    remote_state_done(&s->state);
    buf_done(&s->snapshot);
    mem_free(s);
}

/* Local records that the store may lack are kept in a stray directory. */
static bool may_discard_log(struct tier_partition *t)
{
    err_t e = tier_prepare_discard(t);

    if (e == ERR_CONFLICT)
        (void)directories_replace(t->all->b, t->p, DAMAGE_FOREIGN, 0);
    return !e;
}

void bootstrap_begin(struct fetcher_partition *f, int64_t last_offset, int32_t epoch)
{
    struct tier_partition *t = f->partition->tier;
    struct bootstrap *s;

    if (!t || last_offset < log_end_offset(f->partition->log) || !may_discard_log(t)) {
        partition_sleep(f);
        return;
    }
    s = mem_new(struct bootstrap);
    *s = (struct bootstrap){ .job = { .run = run_bootstrap, .done = end_bootstrap }, .f = f,
                             .place = t->place, .generation = t->generation, .last_offset = last_offset,
                             .epoch = epoch };
    f->bootstrap = s;
    f->state = FETCHER_BOOTSTRAPPING;
    tier_submit_job(t->all, POOL_FOLLOWER, &s->job);
}

void bootstrap_cancel(struct fetcher_partition *f)
{
    if (f->bootstrap)
        f->bootstrap->f = NULL;
    f->bootstrap = NULL;
}
