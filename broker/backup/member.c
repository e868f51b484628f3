/* Performs the steps of a round for the partitions that this broker leads. */
#include "broker/backup/backup_internal.h"

#include "broker/metadata/topic_name.h"
#include "broker/server/leadership.h"
#include "broker/server/leading.h"
#include "broker/server/producers.h"

enum { HOLD_MS_MAX = 1000 };

/* Beyond this, packs would only compete with the uploads that are catching up. */
static const int64_t backlog_bytes_max = INT64_C(2) << 30;

struct member {
    struct backup *k;
    struct cut_member core;
    struct loop_timer expiry; /* of the hold */
    struct packer *packer;
    struct pack_position *positions; /* captured in this round */
    size_t positions_n, capacity;
    bool is_stored; /* the packer has been given `positions` */
};

static enum cut_step find_capture_step(const struct partition *p)
{
    if (strcmp(p->topic->name, TRANSACTIONS_TOPIC) == 0)
        return CUT_HOLD;
    return topic_is_internal(str_of(p->topic->name)) ? CUT_CAPTURE_INTERNAL : CUT_CAPTURE_TOPICS;
}

static enum cut_status read_position(struct tier_partition *t, struct pack_position *ret)
{
    struct partition *p = t->p;

    if (!p->log || !p->leader || log_broken(p->log) || !tier_is_current(&t->core, p->leader_epoch) ||
        t->is_history_pending || !leadership_knows_end(t->all->b, p))
        return CUT_NOT_READY;
    *ret = (struct pack_position){ .topic_id = p->topic->id, .partition = p->index,
                                   .leader_epoch = p->leader_epoch, .start = log_start_offset(p->log),
                                   .floor = tier_update_uploaded(t), .end = partition_high_watermark(p) };
    ret->stable = ret->end;
    if (ret->floor > ret->end || (ret->floor < ret->end && producers_last_stable(p, &ret->stable)))
        return CUT_NOT_READY;
    if (ret->stable < ret->floor)
        return CUT_NOT_READY;
    ret->floor_epoch = ret->floor > ret->start ? log_epoch_of(p->log, ret->floor - 1) : -1;
    return CUT_OK;
}

static bool has_backlog(const struct tier_partition *t, const struct pack_position *x)
{
    int64_t segments;

    return log_sum_sealed_bytes(t->p->log, x->floor, &segments) -
               log_sum_sealed_bytes(t->p->log, x->stable, &segments) > backlog_bytes_max &&
           tier_may_change_store(t->all);
}

/* Visits all partitions even after a failure, because that starts the loading of their producers. */
static enum cut_status check_partitions(struct member *m, uint64_t *ret_digest)
{
    enum cut_status result = CUT_OK;

    list_each(node, &m->k->b->tiering->partitions) {
        struct tier_partition *t = list_item(node, struct tier_partition, node);
        struct pack_position x;
        enum cut_status status;

        if (t->led_epoch < 0)
            continue;
        status = read_position(t, &x);
        if (!status && has_backlog(t, &x))
            status = CUT_UPLOADS_BEHIND;
        if (!result)
            result = status;
        *ret_digest += cut_hash_leader(&t->p->topic->id, t->p->index, t->led_epoch);
    }
    return result;
}

static enum cut_status capture_positions(struct member *m, enum cut_step step)
{
    list_each(node, &m->k->b->tiering->partitions) {
        struct tier_partition *t = list_item(node, struct tier_partition, node);
        enum cut_status status;

        if (t->led_epoch < 0 || find_capture_step(t->p) != step)
            continue;
        if (m->positions_n == m->capacity) {
            m->capacity = 2 * m->capacity + 16;
            m->positions = mem_resize_array(m->positions, m->capacity, sizeof(*m->positions));
        }
        status = read_position(t, &m->positions[m->positions_n]);
        if (status)
            return status;
        if (m->positions[m->positions_n].floor < t->backup.floor) /* a listing has missed an object */
            t->backup.packed_end = 0;
        t->backup.is_pinned = true;
        t->backup.floor = m->positions[m->positions_n++].floor;
    }
    return CUT_OK;
}

static void discard_positions(struct member *m)
{
    if (m->is_stored)
        return;
    backup_unpin(m->k->b, m->positions, m->positions_n);
    m->positions_n = 0;
}

static enum cut_status prepare_round(struct member *m, struct cut_reply *reply)
{
    const struct broker *b = m->k->b;

    if (!b->published || packer_get_result(m->packer, &(struct cut_reply){ 0 }) == CUT_PENDING)
        return CUT_NOT_READY;
    discard_positions(m);
    m->positions_n = 0;
    m->is_stored = false;
    return check_partitions(m, &reply->digest);
}

static void note_commit(struct member *m)
{
    struct broker *b = m->k->b;

    for (size_t i = 0; i < m->positions_n; i++) {
        const struct pack_position *x = &m->positions[i];
        struct tier_partition *t = backup_find_partition(b, x);

        if (!t || (t->backup.restorable_start == x->start && t->backup.restorable_stable == x->stable))
            continue;
        t->backup.restorable_start = x->start;
        t->backup.restorable_stable = x->stable;
        if (t->is_copy)
            tier_schedule(t, 0);
    }
}

static enum cut_status perform_step(struct member *m, const struct cut_request *q, struct cut_reply *reply)
{
    switch (q->step) {
    case CUT_PREPARE:
        return prepare_round(m, reply);
    case CUT_HOLD:
    case CUT_CAPTURE_INTERNAL:
    case CUT_CAPTURE_TOPICS:
        return capture_positions(m, q->step);
    case CUT_STORE:
        if (!m->is_stored)
            packer_begin(m->packer, q->newest_number + 1, m->positions, m->positions_n);
        m->is_stored = true;
        return packer_get_result(m->packer, reply);
    case CUT_COMMIT:
        note_commit(m);
        break;
    case CUT_ABANDON:
    case CUT_STEPS:
        break;
    }
    return CUT_OK;
}

static void apply_round(struct member *m)
{
    struct broker *b = m->k->b;
    bool holds = cut_is_holding(&m->core);

    if (!holds)
        loop_timer_clear(b->loop, &m->expiry);
    else if (!m->expiry.slot)
        loop_timer_in(b->loop, &m->expiry, HOLD_MS_MAX);
    leading_hold_transactions(b, holds);
    if (!m->core.round)
        discard_positions(m);
}

static void expire_hold(struct loop_timer *timer)
{
    struct member *m = container_of(timer, struct member, expiry);

    cut_leave_round(&m->core);
    apply_round(m);
}

struct cut_reply member_handle(struct member *m, const struct cut_request *q)
{
    struct tiering *all = m->k->b->tiering;
    struct cut_reply reply = { .status = cut_admit_step(&m->core, q, all->role_changes_n) };

    if (!reply.status) {
        reply.status = perform_step(m, q, &reply);
        if (reply.status > CUT_PENDING)
            cut_leave_round(&m->core);
    }
    apply_round(m);
    reply.newest_number = m->core.newest_number;
    reply.newest_ms = m->core.newest_ms;
    tier_note_restorable(all, m->core.newest_number, m->core.newest_ms);
    return reply;
}

struct packer *member_get_packer(const struct member *m)
{
    return m->packer;
}

struct member *member_new(struct backup *k)
{
    struct member *m = mem_new(struct member);

    m->k = k;
    m->expiry.fire = expire_hold;
    m->packer = packer_new(k);
    return m;
}

void member_free(struct member *m)
{
    loop_timer_clear(m->k->b->loop, &m->expiry);
    packer_free(m->packer);
    mem_free(m->positions);
    mem_free(m);
}
