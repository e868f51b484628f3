#include "broker/txn/txn_internal.h"

#include <stdlib.h>

#include "common/invariant.h"
#include "common/map_values.h"
#include "common/mem.h"

static const char *const state_names[TXN_STATES] = {
    [TXN_EMPTY] = "Empty",
    [TXN_ONGOING] = "Ongoing",
    [TXN_PREPARE_COMMIT] = "PrepareCommit",
    [TXN_PREPARE_ABORT] = "PrepareAbort",
    [TXN_COMPLETE_COMMIT] = "CompleteCommit",
    [TXN_COMPLETE_ABORT] = "CompleteAbort",
};

const char *txn_state_name(enum txn_state s)
{
    return state_names[s];
}

struct txns *txns_new(void)
{
    struct txns *x = mem_new(struct txns);

    list_init(&x->ongoing);
    return x;
}

static void txn_free(struct txn *t)
{
    INVARIANT(!t->shell);
    list_remove(&t->ongoing);
    mem_free(t->partitions);
    mem_free((char *)(uintptr_t)t->id.p);
    mem_free(t);
}

struct txns *txns_free(struct txns *x)
{
    void *value;

    if (!x)
        return NULL;
    for (size_t at = 0; map_next(&x->ids, &at, NULL, &value);)
        txn_free(value);
    map_done(&x->ids);
    map_free_values(&x->topics);
    mem_free(x);
    return NULL;
}

struct txn *txns_find(const struct txns *x, struct str id)
{
    return map_get_str(&x->ids, id);
}

struct txn *txns_next(const struct txns *x, size_t *at)
{
    return map_next_value(&x->ids, at);
}

struct txn *txns_find_or_add(struct txns *x, struct str id)
{
    struct txn *t = txns_find(x, id);

    if (t)
        return t;
    t = mem_new(struct txn);
    t->id = str_make(mem_strndup(id.p, id.n), id.n);
    t->producer_id = t->previous_id = t->next_id = -1;
    t->epoch = t->last_epoch = -1;
    t->start_ms = t->update_ms = -1;
    t->required = -1;
    list_init(&t->ongoing);
    (void)map_set(&x->ids, id.p, id.n, t);
    return t;
}

void txns_remove(struct txns *x, struct txn *t)
{
    MUST(map_remove(&x->ids, t->id.p, t->id.n) == t);
    txn_free(t);
}

const char *txns_topic(struct txns *x, struct str name)
{
    char *own = map_get_str(&x->topics, name);

    if (own)
        return own;
    own = mem_strndup(name.p, name.n);
    (void)map_set(&x->topics, name.p, name.n, own);
    return own;
}

int txn_compare_partitions(const void *a, const void *b)
{
    const struct txn_partition *p = a, *q = b;
    int c = p->topic == q->topic ? 0 : strcmp(p->topic, q->topic);

    return c ? c : (p->index > q->index) - (p->index < q->index);
}

/* Where it is, or belongs. */
static int32_t partition_place(const struct txn *t, struct str topic, int32_t index, bool *ret_found)
{
    int32_t low = 0, high = t->partitions_n;

    *ret_found = false;
    while (low < high) {
        int32_t middle = low + (high - low) / 2;
        const struct txn_partition *p = &t->partitions[middle];
        int order = str_cmp(str_of(p->topic), topic);

        if (!order && p->index == index) {
            *ret_found = true;
            return middle;
        }
        if (order < 0 || (!order && p->index < index))
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

bool txn_add_partition(struct txn *t, const char *topic, int32_t index)
{
    const struct txn_partition added = { topic, index };
    int32_t at = t->partitions_n;
    bool found = false;

    if (at && txn_compare_partitions(&t->partitions[at - 1], &added) >= 0) /* our records are sorted */
        at = partition_place(t, str_of(topic), index, &found);
    if (found)
        return false;
    MEM_MAKE_ROOM(t->partitions, t->partitions_n, t->partitions_capacity, 4);
    memmove(t->partitions + at + 1, t->partitions + at,
            (size_t)(t->partitions_n - at) * sizeof(*t->partitions));
    t->partitions[at] = added;
    t->partitions_n++;
    return true;
}

static int32_t find_partition(const struct txn *t, struct str topic, int32_t index)
{
    bool found;
    int32_t at = partition_place(t, topic, index, &found);

    return found ? at : -1;
}

bool txn_has_partition(const struct txn *t, struct str topic, int32_t index)
{
    return find_partition(t, topic, index) >= 0;
}

bool txn_completing(const struct txn *t)
{
    return t->state == TXN_PREPARE_COMMIT || t->state == TXN_PREPARE_ABORT;
}

bool txn_marked(struct txn *t, struct str topic, int32_t index)
{
    int32_t at = find_partition(t, topic, index);

    INVARIANT(txn_completing(t) && at < t->partitions_n);
    if (at >= 0) {
        memmove(t->partitions + at, t->partitions + at + 1,
                (size_t)(t->partitions_n - at - 1) * sizeof(*t->partitions));
        t->partitions_n--;
    }
    return t->partitions_n == 0;
}

void txn_set_state(struct txns *x, struct txn *t, enum txn_state s)
{
    t->state = s;
    list_remove(&t->ongoing);
    if (s == TXN_ONGOING)
        list_push(&x->ongoing, &t->ongoing);
}

void txns_written(struct txn *t, int64_t end)
{
    INVARIANT(!t || end >= t->required);
    if (t)
        t->required = end;
}

void txn_check(const struct txn *t)
{
    INVARIANT(t->producer_id >= 0 && t->state < TXN_STATES);
    INVARIANT(t->partitions_n >= 0 && t->partitions_n <= t->partitions_capacity);
    INVARIANT(!t->partitions_n || t->state == TXN_ONGOING || txn_completing(t));
    INVARIANT(list_empty(&t->ongoing) == (t->state != TXN_ONGOING));
}

void txns_check(const struct txns *x)
{
    const struct txn *t;

    for (size_t at = 0; (t = txns_next(x, &at));) {
        txn_check(t);
        INVARIANT(txns_find(x, t->id) == t);
        INVARIANT(t->state != TXN_EMPTY || t->start_ms == -1);
    }
}

static void dump(const struct txn *t, struct buf *ret)
{
    buf_printf(ret, "%.*s %s pid=%lld/%lld/%lld epoch=%d timeout=%d start=%lld update=%lld v=%d [",
               STR_ARG(t->id), txn_state_name(t->state), (long long)t->producer_id,
               (long long)t->previous_id, (long long)t->next_id, t->epoch, t->timeout_ms,
               (long long)t->start_ms, (long long)t->update_ms, t->client_version);
    for (int32_t i = 0; i < t->partitions_n; i++)
        buf_printf(ret, " %s-%d", t->partitions[i].topic, t->partitions[i].index);
    buf_put_text(ret, " ]\n");
}

void txns_dump(const struct txns *x, struct buf *ret)
{
    OWNED_MEM void **sorted = map_sort_values(&x->ids);

    for (size_t i = 0; i < x->ids.n; i++)
        dump(sorted[i], ret);
}
