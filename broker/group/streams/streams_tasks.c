#include "broker/group/streams/streams_tasks.h"

#include <stdlib.h>

#include "api/kafka/msg/streams_group_current_member_assignment.h"
#include "api/kafka/msg/streams_group_describe.h"
#include "api/kafka/msg/streams_group_heartbeat.h"
#include "api/kafka/msg/streams_group_target_assignment_member.h"
#include "common/invariant.h"
#include "common/mem.h"

typedef struct kf_streams_group_target_assignment_member_value_task_ids list;
typedef struct kf_streams_group_current_member_assignment_value_task_ids epoch_list;

_Static_assert(sizeof(list) == sizeof(struct kf_streams_group_heartbeat_request_task_ids) &&
                   sizeof(list) == sizeof(struct kf_streams_group_heartbeat_response_task_ids) &&
                   sizeof(list) == sizeof(struct kf_streams_group_describe_response_task_ids),
               "all messages but one list tasks alike");

static int compare_tasks(const struct task *a, const struct task *b)
{
    int c = str_cmp(a->subtopology, b->subtopology);

    return c ? c : (a->partition > b->partition) - (a->partition < b->partition);
}

static int compare_any(const void *a, const void *b)
{
    return compare_tasks(a, b);
}

void tasks_normalize(struct tasks *t)
{
    int32_t n = 0;

    if (t->n > 1)
        qsort(t->v, (size_t)t->n, sizeof(*t->v), compare_any);
    for (int32_t i = 0; i < t->n; i++)
        if (!n || compare_tasks(&t->v[n - 1], &t->v[i]))
            t->v[n++] = t->v[i];
    t->n = n;
}

const struct task *tasks_find(const struct tasks *t, struct str subtopology, int32_t partition)
{
    struct task key = { .subtopology = subtopology, .partition = partition };

    return t->n ? bsearch(&key, t->v, (size_t)t->n, sizeof(*t->v), compare_any) : NULL;
}

/* ---- two sets side by side ---- */

enum { IN_X = 1, IN_Y = 2, IN_BOTH = 4 };

static struct tasks merge(struct arena *a, const struct tasks *x, const struct tasks *y, int take)
{
    struct tasks ret = { .v = arena_array(a, (size_t)x->n + (size_t)y->n, sizeof(*ret.v)) };

    for (int32_t i = 0, k = 0; i < x->n || k < y->n;) {
        int c = i == x->n ? 1 : k == y->n ? -1 : compare_tasks(&x->v[i], &y->v[k]);
        int where = c < 0 ? IN_X : c > 0 ? IN_Y : IN_BOTH;

        if (take & where)
            ret.v[ret.n++] = c > 0 ? y->v[k] : x->v[i];
        i += c <= 0;
        k += c >= 0;
    }
    return ret;
}

struct tasks tasks_and(struct arena *a, const struct tasks *x, const struct tasks *y)
{
    return merge(a, x, y, IN_BOTH);
}

struct tasks tasks_minus(struct arena *a, const struct tasks *x, const struct tasks *y)
{
    return merge(a, x, y, IN_X);
}

struct tasks tasks_or(struct arena *a, const struct tasks *x, const struct tasks *y)
{
    return merge(a, x, y, IN_X | IN_Y | IN_BOTH);
}

static int32_t count_in(const struct tasks *x, const struct tasks *y)
{
    int32_t n = 0;

    for (int32_t i = 0; i < x->n; i++)
        n += tasks_find(y, x->v[i].subtopology, x->v[i].partition) != NULL;
    return n;
}

bool tasks_meet(const struct tasks *x, const struct tasks *y)
{
    return count_in(x, y) > 0;
}

bool tasks_within(const struct tasks *x, const struct tasks *y)
{
    return count_in(x, y) == x->n;
}

/* ---- all kinds ---- */

int32_t task_sets_size(const struct task_sets *s)
{
    int32_t n = 0;

    for (int i = 0; i < TASK_KINDS; i++)
        n += s->of[i].n;
    return n;
}

bool task_sets_same(const struct task_sets *x, const struct task_sets *y)
{
    for (int i = 0; i < TASK_KINDS; i++) {
        if (x->of[i].n != y->of[i].n)
            return false;
        for (int32_t k = 0; k < x->of[i].n; k++)
            if (compare_tasks(&x->of[i].v[k], &y->of[i].v[k]) ||
                x->of[i].v[k].epoch != y->of[i].v[k].epoch)
                return false;
    }
    return true;
}

bool task_sets_meet(const struct task_sets *x, const struct task_sets *y)
{
    for (int i = 0; i < TASK_KINDS; i++)
        if (tasks_meet(&x->of[i], &y->of[i]))
            return true;
    return false;
}

/* Neighbours of one subtopology share its text. */
static bool same_name(const struct tasks *t, int32_t i)
{
    return i && str_eq(t->v[i - 1].subtopology, t->v[i].subtopology);
}

static struct tasks keep_tasks(const struct tasks *t)
{
    size_t bytes = (size_t)t->n * sizeof(*t->v);
    struct tasks ret = { .n = t->n };
    char *text;

    if (!t->n)
        return ret;
    for (int32_t i = 0; i < t->n; i++)
        bytes += same_name(t, i) ? 0 : t->v[i].subtopology.n;
    ret.v = mem_resize(NULL, bytes);
    memcpy(ret.v, t->v, (size_t)t->n * sizeof(*t->v));
    text = (char *)(ret.v + t->n);
    for (int32_t i = 0; i < t->n; i++) {
        struct str name = t->v[i].subtopology;

        if (same_name(t, i)) {
            ret.v[i].subtopology = ret.v[i - 1].subtopology;
            continue;
        }
        if (name.n)
            memcpy(text, name.p, name.n);
        ret.v[i].subtopology = str_make(text, name.n);
        text += name.n;
    }
    INVARIANT(text == (char *)ret.v + bytes);
    return ret;
}

struct task_sets task_sets_keep(const struct task_sets *s)
{
    struct task_sets ret;

    for (int i = 0; i < TASK_KINDS; i++)
        ret.of[i] = keep_tasks(&s->of[i]);
    return ret;
}

void task_sets_drop(struct task_sets *s)
{
    for (int i = 0; i < TASK_KINDS; i++)
        mem_free(s->of[i].v);
    *s = (struct task_sets){ 0 };
}

void task_sets_check(const struct task_sets *s)
{
    for (int i = 0; i < TASK_KINDS; i++)
        for (int32_t k = 1; k < s->of[i].n; k++)
            INVARIANT(compare_tasks(&s->of[i].v[k - 1], &s->of[i].v[k]) < 0);
}

/* ---- messages ---- */

struct tasks tasks_read(struct arena *a, const void *lists, int32_t n)
{
    const list *in = lists;
    struct tasks ret = { 0 };
    size_t most = 0;

    for (int32_t i = 0; i < n; i++)
        most += (size_t)in[i].partitions_n;
    ret.v = arena_array(a, most, sizeof(*ret.v));
    for (int32_t i = 0; i < n; i++)
        for (int32_t k = 0; k < in[i].partitions_n; k++)
            ret.v[ret.n++] = (struct task){ .subtopology = in[i].subtopology_id,
                                            .partition = in[i].partitions[k] };
    tasks_normalize(&ret);
    return ret;
}

struct tasks tasks_read_epochs(struct arena *a, const void *lists, int32_t n, int32_t epoch)
{
    const epoch_list *in = lists;
    struct tasks ret = { 0 };
    size_t most = 0;

    for (int32_t i = 0; i < n; i++)
        most += (size_t)in[i].partitions_n;
    ret.v = arena_array(a, most, sizeof(*ret.v));
    for (int32_t i = 0; i < n; i++)
        for (int32_t k = 0; k < in[i].partitions_n; k++)
            ret.v[ret.n++] = (struct task){
                .subtopology = in[i].subtopology_id,
                .partition = in[i].partitions[k],
                .epoch = in[i].assignment_epochs_n == in[i].partitions_n
                             ? in[i].assignment_epochs[k]
                             : epoch,
            };
    tasks_normalize(&ret);
    return ret;
}

static int32_t run_end(const struct tasks *t, int32_t from)
{
    int32_t i = from + 1;

    while (i < t->n && same_name(t, i))
        i++;
    return i;
}

static int32_t runs(const struct tasks *t)
{
    int32_t n = 0;

    for (int32_t i = 0; i < t->n; i = run_end(t, i))
        n++;
    return n;
}

/* An answer outlives the state that it tells of. */
void *tasks_write(struct arena *a, const struct tasks *t, int32_t *ret_n)
{
    list *ret = arena_array(a, (size_t)runs(t), sizeof(*ret)), *out = ret;

    for (int32_t i = 0, end; i < t->n; i = end, out++) {
        end = run_end(t, i);
        out->subtopology_id = arena_str(a, t->v[i].subtopology);
        out->partitions = arena_array(a, (size_t)(end - i), sizeof(int32_t));
        for (int32_t k = i; k < end; k++)
            out->partitions[out->partitions_n++] = t->v[k].partition;
    }
    INVARIANT(out - ret == runs(t));
    *ret_n = (int32_t)(out - ret);
    return ret;
}

void *tasks_write_epochs(struct arena *a, const struct tasks *t, enum task_kind kind,
                         int32_t *ret_n)
{
    int32_t n;
    const list *plain = tasks_write(a, t, &n);
    epoch_list *ret = arena_array(a, (size_t)n, sizeof(*ret));
    const struct task *at = t->v;

    for (int32_t i = 0; i < n; i++) {
        ret[i].subtopology_id = plain[i].subtopology_id;
        ret[i].partitions = plain[i].partitions;
        ret[i].partitions_n = plain[i].partitions_n;
        if (kind != TASKS_ACTIVE)
            continue;
        KF_ALLOC_ARRAY(a, ret[i].assignment_epochs, plain[i].partitions_n);
        for (int32_t k = 0; k < plain[i].partitions_n; k++)
            ret[i].assignment_epochs[k] = (at++)->epoch;
    }
    INVARIANT(kind != TASKS_ACTIVE || at == t->v + t->n);
    *ret_n = n;
    return ret;
}
