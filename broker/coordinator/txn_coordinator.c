#include "broker/coordinator/txn_coordinator.h"

#include <stdlib.h>

#include "broker/coordinator/coordinator_record.h"
#include "broker/coordinator/internal_topics.h"
#include "broker/coordinator/txn_internal.h"
#include "broker/coordinator/txn_markers.h"
#include "broker/metadata/topic_name.h"
#include "common/clock.h"
#include "common/invariant.h"
#include "common/log.h"

/* Less is a clock that is kept right, little by little. */
enum { CLOCK_SET_MS = 1000 };

static struct txn_shard *txn_shard(struct shard *s)
{
    return container_of(s, struct txn_shard, s);
}

/* --- writing --- */

/* Timeouts are told by times in records: should the clock be set, a transaction neither ends early nor
 * holds up its readers for as long. */
static int64_t look_at_clock(struct transactions *x)
{
    int64_t now_ms = clock_wall_ms(), clocks_ms = now_ms - clock_mono_ms();
    int64_t by_ms = x->clocks_ms ? clocks_ms - x->clocks_ms : 0;
    struct shard *s;

    for (int32_t i = 0; llabs(by_ms) >= CLOCK_SET_MS && (s = shards_next(&x->shards, &i)); i++)
        txns_clock_set(txn_shard(s)->core, by_ms);
    x->clocks_ms = clocks_ms;
    return now_ms;
}

struct txn_context txn_context_of(const struct txn_shard *sh)
{
    struct transactions *x = sh->x;

    return (struct txn_context){
        .now_ms = look_at_clock(x), .fresh_id = -1, .timeout_ms_max = x->timeout_ms_max,
        .version = image_feature(x->b->image, "transaction.version"), .two_phase = x->two_phase,
        .expiration_ms = x->expiration_ms,
    };
}

int16_t txn_write(struct txn_shard *sh, struct str id, const struct txn_decision *d,
                  int64_t wall_ms)
{
    struct slice value = slice_make(d->value.n ? d->value.p : NULL, d->value.n);
    struct append_result at = coordinator_append(sh->x->b, sh->s.p, &sh->s.batch,
                                                 buf_slice(&d->key), value, wall_ms);
    err_t e;

    if (at.error) {
        log_event(LOG_WARN, "txn_record_refused", "partition=%d id=\"%.*s\" error=%s", sh->s.p->index,
                  STR_ARG(id), kf_error_name(at.error));
        return coordinator_error(at.error);
    }
    e = txns_apply(sh->core, buf_slice(&d->key), value, d->last_epoch);
    INVARIANT(!e); /* ours */
    txns_written(txns_find(sh->core, id), at.last_offset + 1);
    return KF_ERR_NONE;
}

/* --- what comes without being asked --- */

static void abort_late(struct txn_shard *sh, struct txn *t, struct txn_context c)
{
    OWNED_DECISION d = { 0 };

    if (c.version >= TXN_V2 && t->epoch >= TXN_EPOCH_LAST &&
        !producer_ids_take(sh->x->b, &c.fresh_id))
        return; /* the next round has one */
    d = txns_decide_abort(sh->core, &c, t);
    log_event(LOG_INFO, "txn_timed_out", "id=\"%.*s\" producer=%lld epoch=%d", STR_ARG(t->id),
              (long long)t->producer_id, t->epoch);
    if (!txn_write(sh, t->id, &d, c.now_ms))
        txn_work_begin(sh, t);
}

static void abort_all_late(struct loop_timer *timer)
{
    struct transactions *x = container_of(timer, struct transactions, timeouts);
    struct shard *s;

    for (int32_t i = 0; (s = shards_next(&x->shards, &i)); i++) {
        struct txn_shard *sh = txn_shard(s);
        struct txn_context c = txn_context_of(sh);

        list_each (node, &sh->core->ongoing)
            if (txn_timed_out(list_item(node, struct txn, ongoing), c.now_ms))
                abort_late(sh, list_item(node, struct txn, ongoing), c);
    }
    loop_timer_in(x->b->loop, timer, x->timeouts_ms);
}

static void forget_unused(struct txn_shard *sh)
{
    struct txn_context c = txn_context_of(sh);
    OWNED_BUF ids = { 0 };
    struct txn *t;

    for (size_t at = 0; (t = txns_next(sh->core, &at));)
        if (txn_expired(t, &c))
            buf_put(&ids, &t, sizeof(t));
    for (size_t at = 0; at < ids.n; at += sizeof(t)) {
        OWNED_DECISION d = { 0 };
        OWNED_MEM char *name = NULL;

        memcpy(&t, ids.p + at, sizeof(t));
        name = mem_strndup(t->id.p, t->id.n); /* the id goes with its record */
        d = txns_decide_forget(t);
        if (txn_write(sh, str_of(name), &d, c.now_ms))
            return;
    }
}

static void forget_all_unused(struct loop_timer *timer)
{
    struct transactions *x = container_of(timer, struct transactions, expiry);
    struct shard *s;

    for (int32_t i = 0; (s = shards_next(&x->shards, &i)); i++)
        forget_unused(txn_shard(s));
    loop_timer_in(x->b->loop, timer, x->expiry_ms);
}

/* --- partitions --- */

static struct shard *make_shard(struct broker *b)
{
    struct txn_shard *sh = mem_new(struct txn_shard);
    struct transactions *x = b->transactions;

    sh->x = x;
    sh->core = txns_new();
    sh->begin.run = txn_works_due;
    list_init(&sh->works);
    list_init(&sh->due);
    if (!x->timeouts.slot)
        loop_timer_in(b->loop, &x->timeouts, x->timeouts_ms);
    if (!x->expiry.slot)
        loop_timer_in(b->loop, &x->expiry, x->expiry_ms);
    return &sh->s;
}

static err_t load_record(struct shard *s, const struct kf_record *r)
{
    return txns_apply(txn_shard(s)->core, r->key, r->value, -1);
}

static size_t count_ids(struct shard *s)
{
    return txn_shard(s)->core->ids.n;
}

/* What the coordinator before had begun to complete goes on. */
static void resume(struct shard *s)
{
    struct txn_shard *sh = txn_shard(s);
    int64_t end = log_end_offset(sh->s.p->log), now_ns = clock_mono_ns();
    struct txn *t;

    for (size_t at = 0; (t = txns_next(sh->core, &at));) {
        txns_written(t, end);
        t->reconnected_ns = now_ns;
        if (txn_completing(t))
            txn_work_begin(sh, t);
    }
}

static void drop_shard(struct shard *s)
{
    struct txn_shard *sh = txn_shard(s);

    loop_undefer(sh->x->b->loop, &sh->begin);
    while (!list_empty(&sh->works))
        txn_work_drop(list_item(sh->works.next, struct txn_work, node));
    txns_free(sh->core);
    mem_free(sh);
}

static const struct shard_kind txn_shards = {
    .topic = TRANSACTIONS_TOPIC,
    .loaded = "transactions_loaded",
    .not_loaded = "transactions_not_loaded",
    .skipped = "txn_record_skipped",
    .items = "ids",
    .make = make_shard,
    .record = load_record,
    .count = count_ids,
    .serve = resume,
    .drop = drop_shard,
};

void transactions_lead(struct broker *b, struct partition *p)
{
    shards_lead(&b->transactions->shards, p);
}

void transactions_stop(struct broker *b, struct partition *p, int16_t error)
{
    (void)error; /* who waits here hears NOT_COORDINATOR */
    shards_stop(&b->transactions->shards, p);
}

void transactions_metadata(struct broker *b)
{
    txn_markers_metadata(b->transactions->markers);
    txn_peers_review(b->transactions->share_peers);
}

/* --- the coordinator --- */

struct transactions *transactions_new(struct broker *b)
{
    struct transactions *x = mem_new(struct transactions);
    const struct config *c = b->config;

    x->b = b;
    x->timeouts_ms = config_int(c, "transaction.abort.timed.out.transaction.cleanup.interval.ms");
    x->expiry_ms = config_int(c, "transaction.remove.expired.transaction.cleanup.interval.ms");
    x->timeout_ms_max = (int32_t)config_int(c, "transaction.max.timeout.ms");
    x->expiration_ms = config_int(c, "transactional.id.expiration.ms");
    x->two_phase = config_bool(c, "transaction.two.phase.commit.enable");
    x->timeouts.fire = abort_all_late;
    x->expiry.fire = forget_all_unused;
    ask_times_init(&x->waiting, b->loop, TXN_WAIT_MS, txn_ask_over);
    shards_init(&x->shards, b, &txn_shards);
    x->peers = txn_peers_new(b, "klamm-transactions");
    x->share_peers = txn_peers_new_ordered(b, "share-state");
    x->markers = txn_markers_new(x);
    return x;
}

struct transactions *transactions_free(struct transactions *x)
{
    if (!x)
        return NULL;
    shards_done(&x->shards);
    ask_times_done(&x->waiting);
    x->markers = txn_markers_free(x->markers);
    x->peers = txn_peers_free(x->peers);
    x->share_peers = txn_peers_free(x->share_peers);
    loop_timer_clear(x->b->loop, &x->timeouts);
    loop_timer_clear(x->b->loop, &x->expiry);
    mem_free(x);
    return NULL;
}

/* --- looking --- */

int32_t transactions_coordinator_of(const struct broker *b, struct str id)
{
    const struct topic_state *t = image_topic(b->image, str_of(TRANSACTIONS_TOPIC));

    return t ? t->partitions[coordinator_partition(id, t->partitions_n)].leader : -1;
}

int16_t txn_shard_of(const struct broker *b, struct str id, struct txn_shard **ret)
{
    struct shard *s;
    int16_t error = shards_find_current(&b->transactions->shards, id, &s);

    *ret = error ? NULL : txn_shard(s);
    return error;
}

int16_t transactions_find(const struct broker *b, struct str id, const struct txn **ret)
{
    struct txn_shard *sh;
    int16_t error = txn_shard_of(b, id, &sh);

    *ret = error ? NULL : txns_find(sh->core, id);
    return error;
}

bool transactions_any_loading(const struct broker *b)
{
    return shards_any_unready(&b->transactions->shards);
}

const struct txn *transactions_next(const struct broker *b, struct transactions_walk *at)
{
    const struct txn *t;
    struct shard *s;

    for (; (s = shards_next(&b->transactions->shards, &at->shard)); at->shard++, at->id = 0)
        if ((t = txns_next(txn_shard(s)->core, &at->id)))
            return t;
    return NULL;
}
