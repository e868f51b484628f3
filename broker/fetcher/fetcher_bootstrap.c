/* A follower whose next records the leader no longer has locally restarts its log after the leader's last
 * uploaded record. The object with that record supplies the leader epochs and the producers.
 *
 * If that object is damaged or missing, a leader that has its records replaces it (remote_restart.c).
 * Otherwise the follower asks the leader for the epochs, and does without the producers. They would only let
 * it recognize a retry of a batch that the leader has already deleted from its disk. */
#include "broker/fetcher/fetcher_internal.h"

#include "api/kafka/msg/list_offsets.h"
#include "api/kafka/msg/offset_for_leader_epoch.h"
#include "broker/replica/producer_snapshot.h"
#include "broker/server/directories_failure.h"
#include "broker/server/housekeeping.h"
#include "broker/storage/moving.h"
#include "broker/server/producers.h"
#include "broker/tiering/tiering_internal.h"
#include "common/log.h"

enum { KEY_PROOFS_MAX = 4 };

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
    bool is_object_lost;   /* the result is damage, and not a wrong key */
    bool is_asking;        /* the job has ended, and a request to the leader is open */
    int32_t earlier_epoch; /* the one whose start that request asks for */
};

/* With encryption, damage looks like a wrong key until the index of some object opens. */
static bool is_key_proven(const struct bootstrap *s, const struct remote_segment *found)
{
    struct catalog objects = { 0 };
    struct remote_index x;
    struct why reason;
    int attempts = 0;
    err_t e = remote_load_index(&s->place, found, &x, &reason);
    bool is_proven = !e || (tier_is_damage(e) && !x.may_need_other_key);

    remote_index_done(&x);
    if (is_proven || remote_list(&s->place, TIER_LIST_ALL, &objects, &reason))
        return is_proven;
    for (size_t i = objects.n; i > 0 && !is_proven && attempts < KEY_PROOFS_MAX; i--) {
        if (remote_is_marker(&objects.v[i - 1]))
            continue;
        attempts++;
        is_proven = !remote_load_index(&s->place, &objects.v[i - 1], &x, &reason);
        remote_index_done(&x);
    }
    catalog_done(&objects);
    return is_proven;
}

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
    s->is_object_lost = tier_is_damage(s->result) && (!found || is_key_proven(s, found));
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

static void free_bootstrap(struct bootstrap *s)
{
    remote_state_done(&s->state);
    buf_done(&s->snapshot);
    mem_free(s);
}

static void finish_bootstrap(struct bootstrap *s)
{
    if (s->f)
        apply_bootstrap(s);
    free_bootstrap(s);
}

/* --- without the object. After any failure, the result remains that of the object. --- */

static void accept_epochs(struct bootstrap *s)
{
    const struct partition *p = s->f->partition;

    log_event(LOG_WARN, "remote_producers_lost", "topic=%s partition=%d reason=\"%s\"", p->topic->name,
              p->index, s->why.text);
    s->state.producers.next_offset = s->last_offset + 1;
    producer_snapshot_encode(&s->state.producers, &s->snapshot);
    s->result = ERR_OK;
    finish_bootstrap(s);
}

static void add_earlier_epoch(struct bootstrap *s, int64_t start)
{
    struct epoch_entry entry = { .epoch = s->earlier_epoch, .start = start };

    epochs_prepend(&s->state.epochs, &(struct epochs){ .entries = &entry, .n = 1 }, s->last_offset + 1);
}

static void take_epoch_start(void *ctx, err_t e, const void *msg, int16_t version);

/* An epoch begins where the one before it ends. */
static void ask_epoch_start(struct bootstrap *s, int32_t epoch)
{
    struct fetcher_partition *f = s->f;
    struct kf_offset_for_leader_epoch_request_offset_for_leader_partition p = {
        .partition = f->partition->index, .current_leader_epoch = f->partition->leader_epoch,
        .leader_epoch = epoch - 1,
    };
    struct kf_offset_for_leader_epoch_request_offset_for_leader_topic t = {
        .topic = str_of(f->partition->topic->name), .partitions = &p, .partitions_n = 1,
    };
    struct kf_offset_for_leader_epoch_request q = { f->peer->all->b->config->node_id, &t, 1 };
    struct kf_call call = { KF_API_OFFSET_FOR_LEADER_EPOCH, -1, &q, f->peer->all->call_ms_max,
                            take_epoch_start, s };
    struct why reason;

    s->earlier_epoch = epoch;
    if (epoch == 0) {
        add_earlier_epoch(s, f->leader_start);
        accept_epochs(s);
    } else if (!f->peer->channel || kf_channel_call(f->peer->channel, &call, &reason)) {
        finish_bootstrap(s);
    }
}

static void take_epoch_start(void *ctx, err_t e, const void *msg, int16_t version)
{
    const struct kf_offset_for_leader_epoch_response *m = msg;
    const struct kf_offset_for_leader_epoch_response_epoch_end_offset *before =
        !e && m->topics_n == 1 && m->topics[0].partitions_n == 1 ? m->topics[0].partitions : NULL;
    struct bootstrap *s = ctx;
    uint32_t known_n = s->state.epochs.n;

    (void)version;
    if (!before || before->error_code || before->end_offset < 0 || before->leader_epoch < 0 ||
        before->leader_epoch >= s->earlier_epoch) {
        finish_bootstrap(s);
        return;
    }
    add_earlier_epoch(s, before->end_offset);
    if (!s->state.epochs.n)
        finish_bootstrap(s);
    else if (s->state.epochs.n == known_n || before->end_offset <= s->f->leader_start) /* none is older */
        accept_epochs(s);
    else
        ask_epoch_start(s, before->leader_epoch);
}

/* The follower must not skip records that the leader has and the store has lost. */
static void take_local_start(void *ctx, err_t e, const void *msg, int16_t version)
{
    const struct kf_list_offsets_response *m = msg;
    const struct kf_list_offsets_response_list_offsets_partition_response *start =
        !e && m->topics_n == 1 && m->topics[0].partitions_n == 1 ? m->topics[0].partitions : NULL;
    struct bootstrap *s = ctx;

    (void)version;
    if (start && !start->error_code && start->offset > s->last_offset)
        ask_epoch_start(s, s->epoch);
    else
        finish_bootstrap(s);
}

/* One failure is not enough, because retention or a replacement may just have deleted the object. */
static void end_bootstrap(struct job *j)
{
    struct bootstrap *s = container_of(j, struct bootstrap, job);
    struct kf_call call = { .done = take_local_start, .ctx = s };

    s->is_asking = s->f && s->is_object_lost && s->epoch >= 0 && tier_is_damage(s->f->bootstrap_error) &&
                   !partition_list_offsets(s->f, FETCHER_EARLIEST_LOCAL, call);
    if (!s->is_asking)
        finish_bootstrap(s);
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
    if (bootstrap_is_asking(f)) {
        if (f->peer->channel)
            kf_channel_cancel(f->peer->channel, f->bootstrap);
        free_bootstrap(f->bootstrap);
    } else if (f->bootstrap) {
        f->bootstrap->f = NULL;
    }
    f->bootstrap = NULL;
}

bool bootstrap_is_asking(const struct fetcher_partition *f)
{
    return f->bootstrap && f->bootstrap->is_asking;
}
