#include "broker/coordinator/txn_internal.h"
#include "common/clock.h"
#include "common/log.h"

/* --- answers --- */

static void finish(struct txn_ask *a, int16_t error)
{
    append_wait_cancel(&a->wait);
    list_remove(&a->waiting);
    list_remove(&a->by_time.node);
    a->error = error;
    if (error)
        a->producer_id = a->epoch = -1;
    if (!error && a->kind == TXN_ASK_VERIFY && transactions_find(a->b, a->add.id, &a->txn))
        a->error = KF_ERR_NOT_COORDINATOR;
    a->done(a);
}

void txn_ask_fail(struct txn_ask *a, int16_t error)
{
    finish(a, error);
}

static struct str id_of(const struct txn_ask *a)
{
    switch (a->kind) {
    case TXN_ASK_INIT:
        return a->init.id;
    case TXN_ASK_ADD:
    case TXN_ASK_VERIFY:
        return a->add.id;
    case TXN_ASK_END:
        return a->end.id;
    }
    return str_of("");
}

static void replicated(struct append_wait *w, int16_t error)
{
    struct txn_ask *a = container_of(w, struct txn_ask, wait);

    /* That the in-sync set has shrunk since does not undo what all of it has. */
    if (error && error != KF_ERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND)
        finish(a, KF_ERR_NOT_COORDINATOR);
    else
        finish(a, a->error);
}

/* Not before what it stands on is in the log for good. */
static void deliver(struct txn_shard *sh, struct txn_ask *a)
{
    const struct txn *t = txns_find(sh->core, id_of(a));

    if (t && t->required >= 0 && append_wait_begin(sh->s.p, &a->wait, t->required, replicated))
        return;
    finish(a, a->error);
}

/* --- waiting for a completion --- */

void txn_ask_over(struct ask_time *t)
{
    finish(container_of(t, struct txn_ask, by_time), KF_ERR_CONCURRENT_TRANSACTIONS);
}

static void wait_for_completion(struct txn_shard *sh, struct txn_ask *a)
{
    struct txn *t = txns_find(sh->core, id_of(a));
    struct txn_work *w = t ? t->shell : NULL;

    if (!w || w->stopped || a->at_once) {
        finish(a, KF_ERR_CONCURRENT_TRANSACTIONS);
        return;
    }
    list_push(&w->waiting, &a->waiting);
    ask_times_begin(&sh->x->waiting, &a->by_time);
}

/* --- deciding --- */

static struct txn_decision verify(const struct txn_shard *sh, struct txn_ask *a)
{
    struct txn_decision d = { .producer_id = -1, .epoch = -1 };

    d.error = txns_verify(sh->core, &a->add, &d.completing);
    return d;
}

static struct txn_decision decide(struct txn_shard *sh, struct txn_ask *a)
{
    struct txn_context c = txn_context_of(sh);

    c.fresh_id = a->fresh_id;
    switch (a->kind) {
    case TXN_ASK_INIT:
        return txns_decide_init(sh->core, &c, &a->init);
    case TXN_ASK_ADD:
        return txns_decide_add(sh->core, &c, &a->add);
    case TXN_ASK_VERIFY:
        return verify(sh, a);
    case TXN_ASK_END:
        return txns_decide_end(sh->core, &c, &a->end);
    }
    return (struct txn_decision){ .error = KF_ERR_UNKNOWN_SERVER_ERROR };
}

/* Before version 2, a producer's transactions share an epoch, so an EndTxn that it has abandoned would end a
 * later one. A retriable error settles the doubt: only a client that still uses the connection repeats it. */
static bool may_be_late(const struct txn_shard *sh, const struct txn_ask *a)
{
    return a->kind == TXN_ASK_END && a->end.client_version < TXN_V2 &&
           a->conn.txn_request_ns < txns_find(sh->core, a->end.id)->reconnected_ns;
}

static int16_t write_decided(struct txn_shard *sh, struct txn_ask *a, const struct txn_decision *d)
{
    int16_t error = may_be_late(sh, a) ? KF_ERR_COORDINATOR_LOAD_IN_PROGRESS
                                       : txn_write(sh, id_of(a), d, clock_wall_ms());
    struct txn *t;

    if (error)
        return error;
    a->fresh_id = -1; /* used up */
    t = txns_find(sh->core, id_of(a));
    if (t->reconnected_ns < a->conn.opened_ns)
        t->reconnected_ns = a->conn.opened_ns;
    if (txn_completing(t))
        txn_work_begin(sh, t);
    return KF_ERR_NONE;
}

/* The client and its coordinator disagree on whether a transaction is open, which neither should. */
static void tell_disagreement(struct txn_shard *sh, const struct txn_ask *a)
{
    const struct txn *t = txns_find(sh->core, id_of(a));

    if (t)
        log_event(LOG_WARN, "txn_end_refused",
                  "id=\"%.*s\" commit=%d epoch=%d state=%s its_epoch=%d partitions=%d", STR_ARG(t->id),
                  a->end.commit, a->end.epoch, txn_state_name(t->state), t->epoch, t->partitions_n);
}

static void carry_out(struct txn_shard *sh, struct txn_ask *a, const struct txn_decision *d)
{
    int16_t error = d->write ? write_decided(sh, a, d) : KF_ERR_NONE;

    if (a->kind == TXN_ASK_END && d->error == KF_ERR_INVALID_TXN_STATE)
        tell_disagreement(sh, a);
    if (error) {
        finish(a, error);
        return;
    }
    if (d->completing) {
        wait_for_completion(sh, a);
        return;
    }
    a->error = d->error;
    a->producer_id = d->producer_id;
    a->epoch = d->epoch;
    deliver(sh, a);
}

static void got_id(struct producer_id_wait *w, int16_t error, int64_t id)
{
    struct txn_ask *a = container_of(w, struct txn_ask, id_wait);

    a->fresh_id = id;
    if (error)
        finish(a, error);
    else
        txn_ask_again(a);
}

void txn_ask_again(struct txn_ask *a)
{
    struct txn_shard *sh;
    int16_t error = txn_shard_of(a->b, id_of(a), &sh);
    OWNED_DECISION d = { 0 };

    if (error) {
        finish(a, error);
        return;
    }
    list_remove(&a->by_time.node);
    d = decide(sh, a);
    if (d.needs_id && producer_ids_take(a->b, &a->fresh_id))
        d = decide(sh, a);
    if (d.needs_id)
        producer_ids_wait(a->b, &a->id_wait);
    else
        carry_out(sh, a, &d);
}

void transactions_ask(struct broker *b, struct txn_ask *a)
{
    a->b = b;
    a->fresh_id = -1;
    a->producer_id = a->epoch = -1;
    a->id_wait.done = got_id;
    list_init(&a->wait.by_partition);
    list_init(&a->id_wait.node);
    list_init(&a->waiting);
    list_init(&a->by_time.node);
    txn_ask_again(a);
}

void transactions_ask_cancel(struct txn_ask *a)
{
    append_wait_cancel(&a->wait);
    producer_ids_cancel(&a->id_wait);
    list_remove(&a->waiting);
    list_remove(&a->by_time.node);
}
