#include "broker/coordinator/share_coordinator.h"

#include "broker/metadata/topic_name.h"
#include "broker/server/broker.h"
#include "broker/coordinator/coordinator_record.h"
#include "broker/server/housekeeping.h"
#include "broker/coordinator/internal_topics.h"
#include "broker/coordinator/shards.h"
#include "common/clock.h"
#include "common/invariant.h"
#include "common/log.h"

enum {
    SNAPSHOTS_MAX = 200,       /* of cold keys, one round */
    COLD_RECORDS = 1000,       /* a key that holds back so many records is snapshot */
    GONE_AFTER_MS = 10 * 60000, /* the image may not know a new topic yet */
};

struct share_shard {
    struct shard s;
    struct share_states *core;
};

struct share_coordinator {
    struct broker *b;
    struct shards shards;
    struct ask_times waiting; /* for the high watermark */
    struct loop_timer prune;
    int64_t prune_ms;
    int32_t updates_max;
};

static struct share_shard *share_shard(struct shard *s)
{
    return container_of(s, struct share_shard, s);
}

bool shares_enabled(const struct broker *b)
{
    return image_feature(b->image, "share.version") >= 1;
}

struct str share_key_text(const struct share_key *k, struct arena *a)
{
    struct uuid_text topic = uuid_print(&k->topic);

    return str_of(arena_printf(a, "%.*s:%s:%d", STR_ARG(k->group), topic.text, k->partition));
}

/* ---- writing ---- */

static struct slice value_of(const struct share_decision *d)
{
    return slice_make(d->value.n ? d->value.p : NULL, d->value.n);
}

/* Appends what the decision writes and applies it. */
static int16_t write_decided(struct share_shard *sh, struct share_decision *d)
{
    struct append_result at = coordinator_append(sh->s.all->b, sh->s.p, &sh->s.batch,
                                                 buf_slice(&d->key), value_of(d), clock_wall_ms());
    err_t e;

    if (at.error) {
        log_event(LOG_WARN, "share_record_refused", "partition=%d error=%s", sh->s.p->index,
                  kf_error_name(at.error));
        return coordinator_error(at.error);
    }
    e = share_states_apply(sh->core, buf_slice(&d->key), value_of(d), at.last_offset);
    INVARIANT(!e); /* ours */
    d->required = at.last_offset + 1;
    return KF_ERR_NONE;
}

/* ---- the log's front ---- */

static bool is_gone(const struct share_shard *sh, const struct share_key *key,
                    const struct share_kept *k, int64_t now_ms)
{
    return !image_topic_by_id(sh->s.all->b->image, &key->topic) &&
           k->written_ms <= now_ms - GONE_AFTER_MS;
}

/* The walk's keys, found first: a deletion changes what is walked. */
static void drop_gone(struct share_shard *sh)
{
    int64_t now_ms = age_now_ms(&sh->s.all->b->age);
    OWNED_ARENA a = { 0 };
    OWNED_BUF gone = { 0 };
    struct share_key key;
    const struct share_kept *k;

    for (size_t at = 0; (k = share_states_next(sh->core, &at, &key));)
        if (is_gone(sh, &key, k, now_ms)) {
            key.group = arena_str(&a, key.group);
            buf_put(&gone, &key, sizeof(key));
        }
    for (size_t at = 0; at < gone.n; at += sizeof(key)) {
        OWNED_SHARE_DECISION d = { 0 };

        memcpy(&key, gone.p + at, sizeof(key));
        d = share_states_decide_delete(sh->core, &key);
        (void)write_decided(sh, &d); /* what was refused is found again the next time */
    }
}

static bool is_cold(const struct share_shard *sh, const struct share_kept *k)
{
    return k->snapshot_offset < log_end_offset(sh->s.p->log) - COLD_RECORDS;
}

static void snapshot_cold(struct share_shard *sh)
{
    OWNED_ARENA a = { 0 };
    struct share_key keys[SNAPSHOTS_MAX], key;
    const struct share_kept *k;
    int n = 0;

    for (size_t at = 0; n < SNAPSHOTS_MAX && (k = share_states_next(sh->core, &at, &key));)
        if (is_cold(sh, k)) {
            keys[n] = key;
            keys[n++].group = arena_str(&a, key.group);
        }
    for (int i = 0; i < n; i++) {
        OWNED_SHARE_DECISION d =
            share_states_decide_snapshot(sh->core, &keys[i], clock_wall_ms());

        if (write_decided(sh, &d))
            return;
    }
}

static void cut_front(struct share_shard *sh)
{
    int64_t needed = share_states_needed(sh->core), committed = partition_high_watermark(sh->s.p);

    if (needed > committed)
        needed = committed;
    if (needed <= log_start_offset(sh->s.p->log) || log_raise_start(sh->s.p->log, needed))
        return;
    log_event(LOG_DEBUG, "share_state_pruned", "partition=%d start=%lld", sh->s.p->index,
              (long long)needed);
    partition_touched(sh->s.p);
    house_checkpoint(sh->s.all->b->house);
}

static void prune_all(struct loop_timer *t)
{
    struct share_coordinator *x = container_of(t, struct share_coordinator, prune);
    struct shard *s;

    for (int32_t i = 0; (s = shards_next(&x->shards, &i)); i++) {
        if (partition_error(x->b, s->p))
            continue;
        drop_gone(share_shard(s));
        cut_front(share_shard(s));
        snapshot_cold(share_shard(s));
    }
    loop_timer_in(x->b->loop, t, x->prune_ms);
}

/* ---- partitions ---- */

static struct shard *make_shard(struct broker *b)
{
    struct share_coordinator *x = b->share_coordinator;
    struct share_shard *sh = mem_new(struct share_shard);

    sh->core = share_states_new(x->updates_max);
    if (!x->prune.slot)
        loop_timer_in(b->loop, &x->prune, x->prune_ms);
    return &sh->s;
}

static err_t load_record(struct shard *s, const struct kf_record *r)
{
    return share_states_apply(share_shard(s)->core, r->key, r->value, r->offset);
}

static size_t count_keys(struct shard *s)
{
    return share_shard(s)->core->keys.n;
}

static void drop_shard(struct shard *s)
{
    share_states_free(share_shard(s)->core);
    mem_free(share_shard(s));
}

static const struct shard_kind share_shards = {
    .topic = SHARE_STATE_TOPIC,
    .loaded = "share_state_loaded",
    .not_loaded = "share_state_not_loaded",
    .skipped = "share_record_skipped",
    .items = "keys",
    .make = make_shard,
    .record = load_record,
    .count = count_keys,
    .drop = drop_shard,
};

void share_coordinator_lead(struct broker *b, struct partition *p)
{
    shards_lead(&b->share_coordinator->shards, p);
}

void share_coordinator_stop(struct broker *b, struct partition *p, int16_t error)
{
    (void)error; /* who waits here hears NOT_COORDINATOR */
    shards_stop(&b->share_coordinator->shards, p);
}

/* ---- asking ---- */

static void finish(struct share_ask *a, int16_t error)
{
    append_wait_cancel(&a->wait);
    list_remove(&a->by_time.node);
    if (error) {
        a->error = error;
        a->message = NULL;
    }
    a->done(a);
}

static void replicated(struct append_wait *w, int16_t error)
{
    struct share_ask *a = container_of(w, struct share_ask, wait);

    /* That the in-sync set has shrunk since does not undo what all of it has. */
    finish(a, error && error != KF_ERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND ? KF_ERR_NOT_COORDINATOR
                                                                        : KF_ERR_NONE);
}

static void timed_out(struct ask_time *t)
{
    finish(container_of(t, struct share_ask, by_time), KF_ERR_COORDINATOR_NOT_AVAILABLE);
}

static void deliver(struct share_shard *sh, struct share_ask *a, int64_t required)
{
    if (required >= 0 && append_wait_begin(sh->s.p, &a->wait, required, replicated))
        ask_times_begin(&sh->s.all->b->share_coordinator->waiting, &a->by_time);
    else
        finish(a, KF_ERR_NONE);
}

static struct share_decision decide(const struct share_states *s, const struct share_ask *a)
{
    switch (a->kind) {
    case SHARE_ASK_INITIALIZE:
        return share_states_decide_initialize(s, &a->key, a->write.state_epoch, a->write.start,
                                              clock_wall_ms());
    case SHARE_ASK_READ:
        return share_states_decide_read(s, &a->key, a->write.leader_epoch);
    case SHARE_ASK_WRITE:
        return share_states_decide_write(s, &a->key, &a->write, clock_wall_ms());
    case SHARE_ASK_DELETE:
        return share_states_decide_delete(s, &a->key);
    case SHARE_ASK_SUMMARY:
        return share_states_decide_summary(s, &a->key);
    }
    return (struct share_decision){ .error = KF_ERR_UNKNOWN_SERVER_ERROR };
}

static void answer(struct share_shard *sh, struct share_ask *a)
{
    OWNED_SHARE_DECISION d = decide(sh->core, a);

    a->error = d.error;
    a->message = d.message;
    a->state_epoch = d.state_epoch;
    a->leader_epoch = d.leader_epoch;
    a->start = d.start;
    a->complete_n = d.complete_n;
    if (d.batches && a->kind == SHARE_ASK_READ)
        share_batches_copy(&a->batches, d.batches);
    if (d.write)
        a->error = write_decided(sh, &d);
    deliver(sh, a, a->error ? -1 : d.required);
}

static int16_t refusal(const struct broker *b, const struct share_ask *a, struct shard **ret)
{
    const struct topic_state *about = image_topic_by_id(b->image, &a->key.topic);
    bool looks = a->kind != SHARE_ASK_DELETE && a->kind != SHARE_ASK_SUMMARY;
    OWNED_ARENA arena = { 0 };
    int16_t error;

    if (!shares_enabled(b))
        return KF_ERR_UNSUPPORTED_VERSION;
    error = shards_find_current(&b->share_coordinator->shards, share_key_text(&a->key, &arena), ret);
    if (error)
        return error;
    return looks && (!about || a->key.partition >= about->partitions_n)
               ? KF_ERR_UNKNOWN_TOPIC_OR_PARTITION : KF_ERR_NONE;
}

void share_coordinator_ask(struct broker *b, struct share_ask *a)
{
    struct shard *sh;
    int16_t error = refusal(b, a, &sh);

    a->x = b->share_coordinator;
    list_init(&a->wait.by_partition);
    list_init(&a->by_time.node);
    if (error)
        finish(a, error);
    else
        answer(share_shard(sh), a);
}

void share_coordinator_cancel(struct share_ask *a)
{
    if (!a->x)
        return;
    append_wait_cancel(&a->wait);
    list_remove(&a->by_time.node);
}

/* ---- the coordinator ---- */

struct share_coordinator *share_coordinator_new(struct broker *b)
{
    struct share_coordinator *x = mem_new(struct share_coordinator);
    const struct config *c = b->config;

    x->b = b;
    x->prune_ms = config_int(c, "share.coordinator.state.topic.prune.interval.ms");
    x->updates_max =
        (int32_t)config_int(c, "share.coordinator.snapshot.update.records.per.snapshot");
    x->prune.fire = prune_all;
    ask_times_init(&x->waiting, b->loop, config_int(c, "share.coordinator.write.timeout.ms"),
                   timed_out);
    shards_init(&x->shards, b, &share_shards);
    return x;
}

struct share_coordinator *share_coordinator_free(struct share_coordinator *x)
{
    if (!x)
        return NULL;
    shards_done(&x->shards);
    ask_times_done(&x->waiting);
    loop_timer_clear(x->b->loop, &x->prune);
    mem_free(x);
    return NULL;
}
