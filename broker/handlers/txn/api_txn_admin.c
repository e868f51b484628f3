#include "api/kafka/msg/describe_transactions.h"
#include "api/kafka/msg/list_transactions.h"

#include <stdlib.h>

#include "api/kafka/repeats.h"
#include "broker/coordinator/txn_coordinator.h"
#include "broker/handlers/shared/request_steps.h"
#include "broker/handlers/txn/handlers.h"
#include "broker/server/broker.h"
#include "common/clock.h"
#include "common/regex/regex.h"

typedef struct kf_describe_transactions_response_transaction_state described;
typedef struct kf_describe_transactions_response_topic_data topic_out;
typedef struct kf_list_transactions_response_transaction_state listed;

/* --- DescribeTransactions --- */

/* The partitions of a transaction are sorted by topic. */
static void put_partitions(struct request *r, const struct txn *t, described *out)
{
    const struct txn_partition *p = t->partitions;
    size_t n = (size_t)t->partitions_n, topics = 0;
    int32_t *ids = arena_array(r->arena, n, sizeof(*ids));

    for (size_t i = 0; i < n; i++)
        topics += !i || p[i].topic != p[i - 1].topic;
    out->topics = arena_array(r->arena, topics, sizeof(*out->topics));
    for (size_t i = 0; i < n; i++) {
        if (!i || p[i].topic != p[i - 1].topic)
            out->topics[out->topics_n++] =
                (topic_out){ arena_str(r->arena, str_of(p[i].topic)), ids + i, 0 };
        ids[i] = p[i].index;
        out->topics[out->topics_n - 1].partitions_n++;
    }
}

static void describe(struct broker *b, struct request *r, struct str id, bool admitted, described *out)
{
    const struct txn *t;

    kf_init(&kf_describe_transactions_response_transaction_state_schema, out);
    out->transactional_id = id;
    out->transaction_state = str_make("", 0);
    out->error_code = id.n && admitted ? transactions_find(b, id, &t) : KF_ERR_INVALID_REQUEST;
    if (!out->error_code && !t)
        out->error_code = KF_ERR_TRANSACTIONAL_ID_NOT_FOUND;
    if (out->error_code)
        return;
    out->transaction_state = str_of(txn_state_name(t->state));
    out->transaction_timeout_ms = t->timeout_ms;
    out->transaction_start_time_ms = t->start_ms;
    out->producer_id = t->producer_id;
    out->producer_epoch = t->epoch;
    put_partitions(r, t, out);
}

/* One request; in its arena. */
struct describing {
    struct broker *b;
    struct request *r;
    const struct kf_describe_transactions_request *q;
    struct kf_describe_transactions_response *m;
    struct request_steps steps;
    struct repeats repeats;
};

static bool describe_next(struct request_steps *s)
{
    struct describing *d = container_of(s, struct describing, steps);
    struct str id;

    if (d->m->transaction_states_n == d->q->transactional_ids_n)
        return false;
    id = d->q->transactional_ids[d->m->transaction_states_n];
    describe(d->b, d->r, id, repeats_admit(&d->repeats, id.p, id.n, d->r->arena->used),
             &d->m->transaction_states[d->m->transaction_states_n++]);
    return true;
}

static void cancel_describing(struct request *r)
{
    repeats_done(r->parked);
}

static void finish_describing(struct request_steps *s)
{
    struct describing *d = container_of(s, struct describing, steps);

    repeats_done(&d->repeats);
    request_reply(d->r, &kf_describe_transactions_response_schema, d->m);
}

void api_describe_transactions(struct broker *b, struct request *r)
{
    struct kf_describe_transactions_request *q =
        REQUEST_DECODE(r, kf_describe_transactions_request);
    struct describing *d;

    if (!q)
        return;
    d = arena_new(r->arena, struct describing);
    *d = (struct describing){ .b = b, .r = r, .q = q,
                              .steps = { .step = describe_next, .finish = finish_describing } };
    d->m = MESSAGE_NEW(r->arena, kf_describe_transactions_response);
    d->m->transaction_states = arena_array(r->arena, (size_t)q->transactional_ids_n, sizeof(described));
    r->parked = &d->repeats;
    r->cancelled = cancel_describing;
    request_steps_run(&d->steps, b->loop, r);
}

/* --- ListTransactions --- */

struct list_filter {
    const struct kf_list_transactions_request *q;
    unsigned states;      /* bits; 0 with state_filters: none is known */
    struct regex *pattern; /* NULL: none */
    int64_t now_ms;
    /* The pattern is matched in steps, against the copies of the ids in `m`. */
    struct request *r;
    struct kf_list_transactions_response *m;
    struct request_steps steps;
    int32_t next, kept;
    struct regex_progress progress; /* of the id at `next` */
};

static int state_named(struct str name)
{
    for (int s = 0; s < TXN_STATES; s++)
        if (str_is(name, txn_state_name((enum txn_state)s)))
            return s;
    return -1;
}

/* Names that Apache's coordinator knows and no id here ever has. */
static bool passing_state(struct str name)
{
    return str_is(name, "Dead") || str_is(name, "PrepareEpochFence");
}

static void read_states(struct list_filter *f, struct request *r,
                        struct kf_list_transactions_response *m)
{
    m->unknown_state_filters = arena_array(r->arena, (size_t)f->q->state_filters_n,
                                           sizeof(*m->unknown_state_filters));
    for (int32_t i = 0; i < f->q->state_filters_n; i++) {
        int s = state_named(f->q->state_filters[i]);

        if (s >= 0)
            f->states |= 1u << s;
        else if (!passing_state(f->q->state_filters[i]))
            m->unknown_state_filters[m->unknown_state_filters_n++] = f->q->state_filters[i];
    }
}

static bool read_pattern(struct list_filter *f)
{
    struct str p = f->q->transactional_id_pattern;
    struct why reason;

    return !p.n || !regex_new(p, &f->pattern, &reason);
}

static int compare_producer_ids(const void *a, const void *b)
{
    int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;

    return (x > y) - (x < y);
}

static bool wanted(const struct list_filter *f, const struct txn *t)
{
    const struct kf_list_transactions_request *q = f->q;

    if (q->state_filters_n > 0 && !(f->states & (1u << t->state)))
        return false;
    if (q->producer_id_filters_n > 0 &&
        !bsearch(&t->producer_id, q->producer_id_filters, (size_t)q->producer_id_filters_n, sizeof(int64_t),
                 compare_producer_ids))
        return false;
    return q->duration_filter < 0 || f->now_ms - t->start_ms > q->duration_filter;
}

static void list(struct broker *b, struct request *r, const struct list_filter *f,
                 struct kf_list_transactions_response *m)
{
    struct transactions_walk at = { 0 };
    const struct txn *t;
    size_t n = 0;

    if (f->q->producer_id_filters_n > 0)
        qsort(f->q->producer_id_filters, (size_t)f->q->producer_id_filters_n, sizeof(int64_t),
              compare_producer_ids);
    while ((t = transactions_next(b, &at)))
        n += wanted(f, t);
    m->transaction_states = arena_array(r->arena, n, sizeof(*m->transaction_states));
    for (at = (struct transactions_walk){ 0 }; (t = transactions_next(b, &at));)
        if (wanted(f, t))
            m->transaction_states[m->transaction_states_n++] =
                (listed){ arena_str(r->arena, t->id), t->producer_id,
                          str_of(txn_state_name(t->state)) };
}

static bool match_next(struct request_steps *s)
{
    enum { WORK_PER_STEP = 200000 };
    struct list_filter *f = container_of(s, struct list_filter, steps);
    listed *all = f->m->transaction_states;
    enum regex_result result;
    size_t work = 0;

    if (!f->pattern || f->next == f->m->transaction_states_n)
        return false;
    result = regex_continue_match(f->pattern, all[f->next].transactional_id, &f->progress, &work,
                                  WORK_PER_STEP);
    if (result == REGEX_MATCHED)
        all[f->kept++] = all[f->next];
    f->next += result != REGEX_PAUSED;
    if (result != REGEX_TOO_COSTLY)
        return true;
    f->m->error_code = KF_ERR_INVALID_REGULAR_EXPRESSION;
    f->kept = 0;
    return false;
}

static void cancel_listing(struct request *r)
{
    struct list_filter *f = r->parked;

    f->pattern = regex_free(f->pattern);
    regex_progress_reset(&f->progress);
}

static void finish_listing(struct request_steps *s)
{
    struct list_filter *f = container_of(s, struct list_filter, steps);

    if (f->pattern)
        f->m->transaction_states_n = f->kept;
    f->pattern = regex_free(f->pattern);
    request_reply(f->r, &kf_list_transactions_response_schema, f->m);
}

void api_list_transactions(struct broker *b, struct request *r)
{
    struct kf_list_transactions_request *q = REQUEST_DECODE(r, kf_list_transactions_request);
    struct list_filter *f;

    if (!q)
        return;
    f = arena_new(r->arena, struct list_filter);
    *f = (struct list_filter){ .q = q, .now_ms = clock_wall_ms(), .r = r,
                               .m = MESSAGE_NEW(r->arena, kf_list_transactions_response),
                               .steps = { .step = match_next, .finish = finish_listing } };
    if (transactions_any_loading(b)) {
        f->m->error_code = KF_ERR_COORDINATOR_LOAD_IN_PROGRESS;
    } else if (!read_pattern(f)) {
        f->m->error_code = KF_ERR_INVALID_REGULAR_EXPRESSION;
    } else {
        read_states(f, r, f->m);
        list(b, r, f, f->m);
    }
    r->parked = f;
    r->cancelled = cancel_listing;
    request_steps_run(&f->steps, b->loop, r);
}
