#include "api/kafka/msg/write_txn_markers.h"

#include "broker/backup/backup.h"
#include "broker/server/broker.h"
#include "broker/handlers/shared/request_steps.h"
#include "broker/handlers/txn/handlers.h"
#include "broker/coordinator/txn_marker_write.h"

typedef struct kf_write_txn_markers_request_writable_txn_marker marker_in;
typedef struct kf_write_txn_markers_response_writable_txn_marker_result marker_out;
typedef struct kf_write_txn_markers_response_writable_txn_marker_partition_result partition_out;

/* One request; in its arena, also while it waits. */
struct marking {
    struct broker *b;
    struct request *r;
    struct kf_write_txn_markers_response *m;
    int waiting;            /* markers that are not replicated yet, and the request itself */
    struct partition_wait *waits;
    const struct kf_write_txn_markers_request *q;
    struct request_steps steps;
    int32_t marker;         /* with `at`, the next partition to write */
    struct entry_position at;
};

struct partition_wait {
    struct txn_marker_write write;
    struct marking *marking;
    struct partition_wait *next;
    partition_out *out;
};

static void one_less(struct marking *k)
{
    if (--k->waiting == 0)
        request_reply(k->r, &kf_write_txn_markers_response_schema, k->m);
}

static void written(struct txn_marker_write *w, int16_t error)
{
    struct partition_wait *pw = container_of(w, struct partition_wait, write);

    pw->out->error_code = error;
    one_less(pw->marking);
}

static void peer_gone(struct request *r)
{
    struct marking *k = r->parked;

    for (struct partition_wait *w = k->waits; w; w = w->next)
        txn_marker_write_cancel(&w->write);
}

static void write_partition(struct marking *k, const marker_in *in, struct str topic, int32_t index,
                            partition_out *out)
{
    struct partition_wait *w = arena_new(k->r->arena, struct partition_wait);
    struct producer_marker m = {
        .producer_id = in->producer_id,
        .epoch = in->producer_epoch,
        .commit = in->transaction_result,
        .coordinator_epoch = in->coordinator_epoch,
        .version = in->transaction_version,
    };

    out->partition_index = index;
    w->marking = k;
    w->out = out;
    w->next = k->waits;
    k->waits = w;
    w->write.done = written;
    k->waiting++;
    txn_marker_write(k->b, topic, index, &m, &w->write);
}

static void prepare_result(struct marking *k, const marker_in *in, marker_out *out)
{
    struct arena *a = k->r->arena;

    out->producer_id = in->producer_id;
    KF_ALLOC_ARRAY(a, out->topics, in->topics_n);
    for (int32_t i = 0; i < in->topics_n; i++) {
        int32_t n = in->topics[i].partition_indexes_n;

        out->topics[i].name =
            arena_str(a, in->topics[i].name); /* the frame serves the next request */
        KF_ALLOC_ARRAY(a, out->topics[i].partitions, n);
    }
}

static bool write_next(struct request_steps *s)
{
    struct marking *k = container_of(s, struct marking, steps);

    for (; k->marker < k->q->markers_n; k->marker++, k->at = (struct entry_position){ 0 }) {
        const marker_in *in = &k->q->markers[k->marker];
        struct entry_position at;

        SKIP_EXHAUSTED(k->at, in->topics, in->topics_n, partition_indexes_n);
        if (k->at.outer == in->topics_n)
            continue;
        at = k->at;
        k->at.inner++;
        write_partition(k, in, in->topics[at.outer].name, in->topics[at.outer].partition_indexes[at.inner],
                        &k->m->markers[k->marker].topics[at.outer].partitions[at.inner]);
        return true;
    }
    return false;
}

static void finish_writing(struct request_steps *s)
{
    struct marking *k = container_of(s, struct marking, steps);

    if (k->waiting > 1) {
        k->waiting--;
        request_let_next(k->r);
    } else {
        one_less(k);
    }
}

static void answer_backup(struct broker *b, struct request *r, const struct kf_write_txn_markers_request *q)
{
    struct kf_write_txn_markers_response *m = MESSAGE_NEW(r->arena, kf_write_txn_markers_response);

    backup_answer(b->backup, q, r->arena, m);
    request_reply(r, &kf_write_txn_markers_response_schema, m);
}

void api_write_txn_markers(struct broker *b, struct request *r)
{
    struct kf_write_txn_markers_request *q = REQUEST_DECODE(r, kf_write_txn_markers_request);
    struct marking *k;

    if (!q)
        return;
    if (b->backup && r->privileged && backup_is_request(q)) {
        answer_backup(b, r, q);
        return;
    }
    k = arena_new(r->arena, struct marking);
    k->b = b;
    k->r = r;
    k->waiting = 1;
    k->m = MESSAGE_NEW(r->arena, kf_write_txn_markers_response);
    KF_ALLOC_ARRAY(r->arena, k->m->markers, q->markers_n);
    for (int32_t i = 0; i < q->markers_n; i++)
        prepare_result(k, &q->markers[i], &k->m->markers[i]);
    k->q = q;
    k->steps = (struct request_steps){ .step = write_next, .finish = finish_writing };
    r->parked = k;
    r->cancelled = peer_gone;
    request_steps_run(&k->steps, b->loop, r);
}
