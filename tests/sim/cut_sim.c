/* Simulates the rounds of restore points around the real cut.h, while producers run transactions.
 *
 * Each broker leads one partition of __transaction_state, one of __consumer_offsets and one of a topic. A log
 * is only its length: a transaction remembers the offsets of its records, and the checks compare them with
 * the cuts. A broker that restarts leads the same partitions again. Two brokers direct rounds at once. */
#include <stdio.h>
#include <string.h>

#include "broker/backup/cut.h"
#include "common/list.h"
#include "common/mem.h"
#include "tests/sim/sim.h"

enum {
    BROKERS = 3,
    DIRECTORS = 2,
    PRODUCERS = 4,
    TRANSACTIONS = 4000,
    NONE = INT32_MAX,
    HOLD_US = 30000,
    FAULTY_US = 1500000,
    RUN_US = 2000000,
};

/* In the order of the steps that capture them. */
enum log_kind { STATE, OFFSETS, TOPIC, KINDS };

struct transaction {
    int32_t coordinator;
    int64_t added, decided;                       /* offsets in its coordinator's log */
    int64_t records[BROKERS], markers[BROKERS];   /* offsets in the topic */
    int64_t group_record, group_offset;           /* on the coordinator's broker */
    int32_t group_partition, written_n, marked_n; /* `group_offset` is of this partition of the topic */
};

struct broker {
    struct cut_member member;
    uint64_t role_changes_n;
    int64_t ends[KINDS];
    int64_t state_watermark; /* the other logs are committed at once */
    int64_t captured[KINDS];
    int64_t oldest_pack, stored_us; /* of this round; -1: STORE has not begun */
};

struct stored_point {
    struct point_name name;
    int64_t cut[BROKERS][KINDS];
    int64_t oldest_pack;
};

struct director {
    struct cut_director core;
    struct stored_point point;
    int64_t skew_ms;
};

struct message {
    struct list node;
    struct cut_request request;
    struct cut_reply reply;
    int64_t captured[KINDS];
    int32_t director, broker;
};

struct world {
    struct sim sim;
    struct broker brokers[BROKERS];
    struct director directors[DIRECTORS];
    struct transaction transactions[TRANSACTIONS];
    int transactions_n, calm_points_n, fault_rate;
    struct stored_point newest;
    int64_t deleted_below; /* packs */
    struct list messages;
};

static struct {
    long long points, abandoned, open, decided;
} totals;

static bool has_fault(struct world *w)
{
    return w->sim.now_us < FAULTY_US && sim_chance(&w->sim, w->fault_rate);
}

static void schedule(struct world *w, void (*run)(void *ctx, const struct sim_event *ev), int32_t node,
                     void *object)
{
    int64_t delay_us = sim_between(&w->sim, 1, has_fault(w) ? 3 * HOLD_US : 1500);

    sim_after(&w->sim, delay_us, (struct sim_event){ .run = run, .ctx = w, .node = node, .object = object });
}

/* --- transactions --- */

static bool is_committed(struct broker *b, int64_t state_offset)
{
    if (!cut_is_holding(&b->member))
        b->state_watermark = b->ends[STATE];
    return state_offset < b->state_watermark;
}

static struct transaction *begin_transaction(struct world *w, int32_t producer)
{
    struct transaction *t = &w->transactions[w->transactions_n++];

    *t = (struct transaction){ .coordinator = producer % BROKERS, .decided = NONE, .group_record = NONE };
    t->added = w->brokers[t->coordinator].ends[STATE]++;
    for (int i = 0; i < BROKERS; i++)
        t->records[i] = t->markers[i] = NONE;
    return t;
}

/* One message of a producer or of its coordinator. */
static void advance_transaction(void *ctx, const struct sim_event *ev)
{
    struct world *w = ctx;
    struct transaction *t = ev->object ? ev->object : begin_transaction(w, ev->node);
    struct broker *coordinator = &w->brokers[t->coordinator];

    if (!is_committed(coordinator, t->decided == NONE ? t->added : t->decided)) {
        schedule(w, advance_transaction, ev->node, t);
        return;
    }
    if (t->written_n < BROKERS) {
        int32_t to = (t->written_n++ + ev->node) % BROKERS;

        t->records[to] = w->brokers[to].ends[TOPIC]++;
        t->group_partition = to;
        t->group_offset = w->brokers[to].ends[TOPIC];
    } else if (t->group_record == NONE) {
        t->group_record = coordinator->ends[OFFSETS]++;
    } else if (t->decided == NONE) {
        t->decided = coordinator->ends[STATE]++;
    } else {
        t->markers[t->marked_n] = w->brokers[t->marked_n].ends[TOPIC]++;
        t = ++t->marked_n < BROKERS ? t : NULL;
    }
    if (t || w->transactions_n < TRANSACTIONS - PRODUCERS)
        schedule(w, advance_transaction, ev->node, t);
}

static void check_cut(struct world *w, const struct stored_point *p)
{
    for (const struct transaction *t = w->transactions; t < w->transactions + w->transactions_n; t++) {
        bool is_added = t->added < p->cut[t->coordinator][STATE];
        bool is_decided = t->decided < p->cut[t->coordinator][STATE];
        bool has_offset = t->group_record < p->cut[t->coordinator][OFFSETS];

        totals.open += is_added && !is_decided;
        totals.decided += is_decided && t->markers[BROKERS - 1] >= p->cut[BROKERS - 1][TOPIC];
        SIM_CHECK(&w->sim, !is_decided || has_offset, "K1: a committed transaction lacks its offset");
        SIM_CHECK(&w->sim, !has_offset || t->group_offset <= p->cut[t->group_partition][TOPIC],
                  "K3: a group's offset is beyond the end");
        for (int i = 0; i < BROKERS; i++) {
            bool has_record = t->records[i] < p->cut[i][TOPIC];

            SIM_CHECK(&w->sim, !is_decided || has_record, "K1: a committed transaction lacks a record");
            SIM_CHECK(&w->sim, is_added || !has_record, "K2: a record belongs to no transaction");
            SIM_CHECK(&w->sim, is_decided || t->markers[i] >= p->cut[i][TOPIC],
                      "K2: a marker has no decision");
        }
    }
}

/* --- members, as in broker/backup/member.c --- */

static void expire_hold(void *ctx, const struct sim_event *ev)
{
    struct cut_member *m = &((struct world *)ctx)->brokers[ev->node].member;

    if (m->round == (uint64_t)ev->number && cut_is_holding(m))
        cut_leave_round(m);
}

static enum cut_status perform_step(struct world *w, struct broker *b, struct message *m)
{
    int64_t number = m->request.newest_number + 1;

    if (m->request.step == CUT_PREPARE) {
        b->stored_us = -1;
        m->reply.digest = 1;
    } else if (m->request.step == CUT_HOLD) {
        b->captured[STATE] = b->state_watermark;
        sim_after(&w->sim, HOLD_US, (struct sim_event){ .run = expire_hold, .ctx = w, .node = m->broker,
                                                        .number = (int64_t)m->request.round });
    } else if (m->request.step < CUT_STORE) {
        b->captured[m->request.step - CUT_HOLD] = b->ends[m->request.step - CUT_HOLD];
    } else if (m->request.step == CUT_STORE) {
        if (b->stored_us < 0 && (!b->oldest_pack || sim_chance(&w->sim, 700)))
            b->oldest_pack = number;
        if (b->stored_us < 0)
            b->stored_us = w->sim.now_us + sim_between(&w->sim, 0, 3000);
        m->reply.oldest_number = b->oldest_pack;
        memcpy(m->captured, b->captured, sizeof(m->captured));
        return has_fault(w) ? CUT_STORE_FAILED : w->sim.now_us < b->stored_us ? CUT_PENDING : CUT_OK;
    }
    return CUT_OK;
}

static void receive_reply(void *ctx, const struct sim_event *ev);

static void receive_request(void *ctx, const struct sim_event *ev)
{
    struct world *w = ctx;
    struct message *m = ev->object;
    struct broker *b = &w->brokers[m->broker];

    if (has_fault(w)) { /* a restart, after which the packs begin again */
        b->member = (struct cut_member){ 0 };
        b->oldest_pack = 0;
    }
    if (has_fault(w)) { /* another leader, which does not hold, has had the partition meanwhile */
        b->role_changes_n++;
        b->state_watermark = b->ends[STATE];
    }
    m->reply.status = has_fault(w) ? CUT_UNREACHABLE
                                   : cut_admit_step(&b->member, &m->request, b->role_changes_n);
    if (!m->reply.status) {
        m->reply.status = perform_step(w, b, m);
        if (m->reply.status > CUT_PENDING)
            cut_leave_round(&b->member);
    }
    m->reply.newest_number = b->member.newest_number;
    m->reply.newest_ms = b->member.newest_ms;
    if (has_fault(w))
        m->reply = (struct cut_reply){ .status = CUT_UNREACHABLE };
    schedule(w, receive_reply, m->director, m);
}

/* --- directors, as in broker/backup/director.c --- */

static void begin_round(void *ctx, const struct sim_event *ev);

static void send_step(void *ctx, const struct sim_event *ev)
{
    struct world *w = ctx;
    const struct cut_request *q = &w->directors[ev->node].core.request;

    SIM_TRACE(&w->sim, "director %d sends step %d after point %lld", ev->node, q->step,
              (long long)q->newest_number);
    sim_mix(&w->sim, (uint64_t)w->sim.now_us + q->step);
    for (int32_t i = 0; i < BROKERS; i++) {
        struct message *m = mem_new(struct message);

        *m = (struct message){ .request = *q, .director = ev->node, .broker = i };
        list_push(&w->messages, &m->node);
        schedule(w, receive_request, i, m);
    }
    totals.abandoned += q->step == CUT_ABANDON;
    if (q->step >= CUT_COMMIT)
        sim_after(&w->sim, sim_between(&w->sim, 2000, ev->node ? 60000 : 10000),
                  (struct sim_event){ .run = begin_round, .ctx = w, .node = ev->node });
}

static void check_newest(struct world *w)
{
    SIM_CHECK(&w->sim, w->newest.oldest_pack >= w->deleted_below, "K4: a pack of point %lld is deleted",
              (long long)w->newest.name.number);
}

static void store_point(void *ctx, const struct sim_event *ev)
{
    struct world *w = ctx;
    struct director *d = &w->directors[ev->node];
    bool has_failed = has_fault(w);

    check_cut(w, &d->point);
    if ((!has_failed || sim_chance(&w->sim, 500)) && point_is_newer(&d->point.name, &w->newest.name))
        w->newest = d->point;
    cut_note_point(&d->core, !has_failed, d->point.name.time_ms);
    if (w->deleted_below < d->core.kept_pack_number)
        w->deleted_below = d->core.kept_pack_number;
    check_newest(w);
    totals.points += !has_failed;
    w->calm_points_n += w->sim.now_us > FAULTY_US;
    send_step(w, ev);
}

static void receive_reply(void *ctx, const struct sim_event *ev)
{
    struct world *w = ctx;
    OWNED_MEM struct message *m = ev->object;
    struct director *d = &w->directors[m->director];
    enum cut_act act;

    list_remove(&m->node);
    if (m->request.step >= CUT_COMMIT)
        return;
    memcpy(d->point.cut[m->broker], m->captured, sizeof(m->captured));
    if (m->request.step == CUT_STORE && !m->reply.status && d->point.oldest_pack > m->reply.oldest_number)
        d->point.oldest_pack = m->reply.oldest_number;
    act = cut_note_reply(&d->core, m->broker, &m->reply);
    if (act == CUT_SEND)
        send_step(w, ev);
    else if (act != CUT_WAIT)
        schedule(w, act == CUT_POLL ? send_step : store_point, m->director, NULL);
}

static void begin_round(void *ctx, const struct sim_event *ev)
{
    struct world *w = ctx;
    struct director *d = &w->directors[ev->node];
    uint64_t round = rng_next(&w->sim.rng) | 1;

    if (ev->node && w->sim.now_us > FAULTY_US) /* it has learned that it is not the first broker */
        return;
    if (has_fault(w)) {
        d->core = (struct cut_director){ 0 };
        cut_learn_point(&d->core, w->newest.name.number, w->newest.name.time_ms);
    }
    d->point.name =
        (struct point_name){ d->core.request.newest_number + 1, sim_ms(&w->sim) + d->skew_ms, round };
    d->point.oldest_pack = d->point.name.number;
    cut_begin_round(&d->core, round, BROKERS, BROKERS, d->point.name.number);
    send_step(w, ev);
}

static uint64_t run_seed(uint64_t seed, bool verbose)
{
    OWNED_MEM struct world *w = mem_new(struct world);
    uint64_t hash;

    sim_init(&w->sim, seed, verbose);
    list_init(&w->messages);
    w->fault_rate = (int)sim_between(&w->sim, 0, 25);
    for (int32_t i = 0; i < PRODUCERS; i++)
        schedule(w, advance_transaction, i, NULL);
    for (int32_t i = 0; i < DIRECTORS; i++) {
        w->directors[i].skew_ms = sim_between(&w->sim, 0, 200);
        schedule(w, begin_round, i, NULL);
    }
    sim_run(&w->sim, RUN_US);
    SIM_CHECK(&w->sim, w->calm_points_n > 0, "no point is stored after the faults have ended");
    list_each(node, &w->messages)
        mem_free(list_item(node, struct message, node));
    hash = w->sim.hash;
    sim_done(&w->sim);
    return hash;
}

static void print_totals(void)
{
    printf("  %lld points, %lld abandoned rounds; in the cuts %lld transactions were open, and %lld decided "
           "but not marked\n", totals.points, totals.abandoned, totals.open, totals.decided);
}

int main(int argc, char **argv)
{
    return sim_main(argc, argv, "cut_sim", run_seed, print_totals);
}
