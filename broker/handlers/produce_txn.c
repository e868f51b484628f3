/* Which batches of a Produce request begin a transaction, and whether their coordinator has confirmed it. */
#include <stdlib.h>

#include "broker/handlers/produce_internal.h"

const struct topic *produce_find_topic(const struct produce *p, const topic_in *in)
{
    return p->r->api_version >= IDS_SINCE ? replicas_topic_by_id(&p->b->replicas, &in->topic_id)
                                          : replicas_topic(&p->b->replicas, in->name);
}

bool produce_may_write(const struct produce *p, const topic_in *in)
{
    struct str name;

    if (!p->who)
        return true;
    name = allow_topic_name(p->b, in->name, &in->topic_id);
    return !name.n || allow(p->who, ACL_WRITE, ACL_TOPIC, name);
}

static int compare_tickets(const void *a, const void *b)
{
    uintptr_t x = (uintptr_t)((const struct produce_ticket *)a)->in;
    uintptr_t y = (uintptr_t)((const struct produce_ticket *)b)->in;

    return (x > y) - (x < y);
}

const struct produce_ticket *produce_find_ticket(const struct produce *p, const partition_in *in)
{
    struct produce_ticket key = { .in = in };

    if (!p->tickets_n)
        return NULL;
    return bsearch(&key, p->tickets, (size_t)p->tickets_n, sizeof(key), compare_tickets);
}

int16_t produce_get_verdict(const struct produce *p, const struct produce_ticket *t)
{
    int16_t error;

    if (!t || !p->verify)
        return KF_ERR_NONE;
    error = p->verify->errors[t->topic][t->partition];
    if (error == KF_ERR_TRANSACTION_ABORTABLE && p->r->api_version < ABORTABLE_SINCE)
        return KF_ERR_INVALID_TXN_STATE;
    return error;
}

/* The transactional batch of `in`, if it has one. */
static bool parse_transactional(const partition_in *in, struct producer_batch *ret)
{
    struct head h;

    if (in->records.n < HEAD_BYTES || !head_parse(in->records.p, &h) ||
        !(h.attributes & HEAD_ATTR_TRANSACTIONAL))
        return false;
    *ret = producers_batch_of(&h);
    return true;
}

bool produce_is_unverified(const struct produce *p, struct partition *part, const partition_in *in)
{
    const struct produce_ticket *t = produce_find_ticket(p, in);
    struct producer_batch batch;

    if (!p->verify || produce_get_verdict(p, t) || !parse_transactional(in, &batch) || !part ||
        partition_error(p->b, part))
        return false;
    if (producers_ready(part))
        return true; /* the state on which the ticket was based is being reloaded */
    if (!producer_needs_ticket(&part->producers, &batch))
        return false;
    return !t || t->leader_epoch != part->leader_epoch ||
           !producer_ticket_valid(&part->producers, batch.producer_id, t->ticket);
}

bool produce_has_unverified(const struct produce *p)
{
    for (int32_t i = 0; i < p->q->topic_data_n; i++) {
        const topic_in *in = &p->q->topic_data[i];
        const struct topic *t = produce_find_topic(p, in);

        for (int32_t k = 0; k < in->partition_data_n; k++)
            if (produce_is_unverified(p, topic_partition(t, in->partition_data[k].index),
                                      &in->partition_data[k]))
                return true;
    }
    return false;
}

/* Only a batch that begins its transaction in a partition that this broker leads needs a ticket. */
static bool draw_ticket(struct produce *p, struct partition *part,
                        const struct producer_batch *batch, uint64_t *ret)
{
    if (!part || partition_error(p->b, part) || producers_ready(part) ||
        !producer_needs_ticket(&part->producers, batch))
        return false;
    *ret = producer_verify(&part->producers, batch, p->r->api_version >= ADDS_SINCE, p->now_ms);
    return true;
}

/* All transactional batches of a request must belong to one producer. */
static void note_producer(struct produce *p, struct txn_add *what,
                          const struct producer_batch *batch)
{
    if (what->producer_id == batch->producer_id && what->epoch == batch->epoch && batch->producer_id >= 0)
        return;
    if (!p->q->transactional_id.n ||
        !allow(p->who, ACL_WRITE, ACL_TRANSACTIONAL_ID, p->q->transactional_id))
        p->txn_error = KF_ERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
    else if (what->producer_id >= 0 &&
             (what->producer_id != batch->producer_id || what->epoch != batch->epoch))
        p->txn_error = KF_ERR_INVALID_PRODUCER_ID_MAPPING;
    what->producer_id = batch->producer_id;
    what->epoch = batch->epoch;
}

static void collect_topic(struct produce *p, const topic_in *in, struct txn_add *what, struct txn_topic *out)
{
    int32_t *indexes = arena_array(p->r->arena, (size_t)in->partition_data_n, sizeof(*indexes));
    const struct topic *t = produce_find_topic(p, in);
    bool allowed = produce_may_write(p, in);

    /* The topic may be deleted before the coordinator responds. */
    *out = (struct txn_topic){ .name = t ? arena_str(p->r->arena, str_of(t->name)) : in->name,
                               .partitions = indexes };
    for (int32_t i = 0; i < in->partition_data_n; i++) {
        const partition_in *part = &in->partition_data[i];
        struct partition *led = topic_partition(t, part->index);
        struct producer_batch batch;
        uint64_t ticket;

        if (!parse_transactional(part, &batch))
            continue;
        note_producer(p, what, &batch);
        if (!allowed || !draw_ticket(p, led, &batch, &ticket))
            continue;
        p->tickets[p->tickets_n++] = (struct produce_ticket){
            part, what->topics_n, out->partitions_n, ticket, led->leader_epoch };
        indexes[out->partitions_n++] = part->index;
    }
    what->topics_n += out->partitions_n != 0;
}

bool produce_collect_transactions(struct produce *p, struct txn_add *what)
{
    struct txn_topic *topics;
    size_t most = 0;

    for (int32_t i = 0; i < p->q->topic_data_n; i++)
        most += (size_t)p->q->topic_data[i].partition_data_n;
    *what = (struct txn_add){ .id = p->q->transactional_id, .producer_id = -1 };
    p->tickets_n = 0;
    p->tickets = arena_array(p->r->arena, most, sizeof(*p->tickets));
    topics = arena_array(p->r->arena, (size_t)p->q->topic_data_n + 1, sizeof(*topics));
    what->topics = topics;
    for (int32_t i = 0; i < p->q->topic_data_n; i++)
        collect_topic(p, &p->q->topic_data[i], what, &topics[what->topics_n]);
    if (p->tickets_n)
        qsort(p->tickets, (size_t)p->tickets_n, sizeof(*p->tickets), compare_tickets);
    return p->tickets_n && !p->txn_error;
}

bool produce_has_transaction(const struct produce *p)
{
    struct producer_batch batch;

    for (int32_t i = 0; i < p->q->topic_data_n; i++)
        for (int32_t k = 0; k < p->q->topic_data[i].partition_data_n; k++)
            if (parse_transactional(&p->q->topic_data[i].partition_data[k], &batch))
                return true;
    return false;
}
