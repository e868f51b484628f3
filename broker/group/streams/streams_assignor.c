#include "broker/group/streams/streams_assignor.h"

#include <stdlib.h>

#include "common/invariant.h"

enum { NOBODY = -1 };

/* A fair share of what is left, for members that are not full yet. */
struct share {
    int64_t tasks, members, each;
};

struct process {
    struct str id;
    int64_t tasks, members;
    int32_t *team; /* its members, by id */
};

/* Tasks are numbered in order of subtopology, then partition. */
struct place {
    int32_t task, partition, work;
};

struct pool {
    struct arena *a;
    struct streams_assignee *members;
    int32_t members_n;
    const struct streams_work *work;
    int32_t work_n, standbys;
    struct place *places; /* all tasks */
    int32_t tasks_n;
    int32_t *first; /* of each work its first task */
    struct process *processes;
    int32_t processes_n;
    int32_t *process_of;     /* by member */
    int64_t *load;           /* tasks by member */
    int32_t *active_before;  /* by task: a member, or NOBODY */
    int32_t *standby_before; /* members; those of task t begin at standby_from[t] */
    int32_t *standby_from;
    int32_t *holders; /* by task, `copies` each: members, the active one first */
    int32_t *holders_n;
    int32_t copies;
    struct share active, total;
    int32_t *heap; /* processes, the least loaded on top */
    int32_t heap_n;
};

/* ---- shares ---- */

static void share_compute(struct share *s)
{
    s->each = s->members ? (s->tasks + s->members - 1) / s->members : 0;
}

/* A member that has its share leaves the others theirs. */
static void share_taken(struct share *s, int64_t has)
{
    if (has != s->each)
        return;
    s->members--;
    s->tasks -= has;
    share_compute(s);
}

/* ---- processes by load ---- */

static bool less_loaded(const struct pool *p, int32_t a, int32_t b)
{
    const struct process *x = &p->processes[a], *y = &p->processes[b];
    int64_t left = x->tasks * y->members, right = y->tasks * x->members;

    return left < right || (left == right && a < b);
}

static void heap_push(struct pool *p, int32_t process)
{
    int32_t i = p->heap_n++;

    INVARIANT(i < p->processes_n);
    for (; i && less_loaded(p, process, p->heap[(i - 1) / 2]); i = (i - 1) / 2)
        p->heap[i] = p->heap[(i - 1) / 2];
    p->heap[i] = process;
}

static int32_t heap_pop(struct pool *p)
{
    int32_t top = p->heap[0], last = p->heap[--p->heap_n], i = 0;

    INVARIANT(p->heap_n >= 0);
    for (int32_t child; (child = 2 * i + 1) < p->heap_n; i = child) {
        if (child + 1 < p->heap_n && less_loaded(p, p->heap[child + 1], p->heap[child]))
            child++;
        if (!less_loaded(p, p->heap[child], last))
            break;
        p->heap[i] = p->heap[child];
    }
    p->heap[i] = last;
    return top;
}

static void heap_fill(struct pool *p)
{
    p->heap_n = 0;
    for (int32_t i = 0; i < p->processes_n; i++)
        heap_push(p, i);
}

/* ---- who has what ---- */

static bool process_has(const struct pool *p, int32_t process, int32_t task)
{
    for (int32_t i = 0; i < p->holders_n[task]; i++)
        if (p->process_of[p->holders[(int64_t)task * p->copies + i]] == process)
            return true;
    return false;
}

static void give(struct pool *p, int32_t member, int32_t task)
{
    int32_t *n = &p->holders_n[task];

    INVARIANT(*n < p->copies);
    p->holders[(int64_t)task * p->copies + (*n)++] = member;
    p->load[member]++;
    p->processes[p->process_of[member]].tasks++;
}

static void give_active(struct pool *p, int32_t member, int32_t task)
{
    give(p, member, task);
    share_taken(&p->active, p->load[member]);
    share_taken(&p->total, p->load[member]);
}

static void give_standby(struct pool *p, int32_t member, int32_t task)
{
    give(p, member, task);
    share_taken(&p->total, p->load[member]);
}

static int32_t least_loaded_member(const struct pool *p, int32_t process)
{
    const struct process *of = &p->processes[process];
    int32_t best = of->team[0];

    INVARIANT(of->members > 0);
    for (int64_t i = 1; i < of->members; i++)
        if (p->load[of->team[i]] < p->load[best])
            best = of->team[i];
    return best;
}

/* Of those that had it as a standby: one with less to do in a process with less to do. NOBODY also
 * when the first one's process has the task already, as Kafka does it; `task` NOBODY: any may. */
static int32_t standby_before(const struct pool *p, int32_t from, int32_t end, int32_t task)
{
    int32_t best = from < end ? p->standby_before[from] : NOBODY;

    if (best == NOBODY || (task != NOBODY && process_has(p, p->process_of[best], task)))
        return NOBODY;
    for (int32_t i = from + 1; i < end; i++) {
        int32_t m = p->standby_before[i];
        const struct process *x = &p->processes[p->process_of[m]];
        const struct process *y = &p->processes[p->process_of[best]];

        if (x->tasks * y->members < y->tasks * x->members && p->load[m] < p->load[best] &&
            (task == NOBODY || !process_has(p, p->process_of[m], task)))
            best = m;
    }
    return best;
}

/* ---- active tasks ---- */

static void assign_active(struct pool *p, const struct place *by_partition)
{
    for (int32_t i = 0; i < p->tasks_n; i++) {
        int32_t task = by_partition[i].task, m = p->active_before[task];

        if (m != NOBODY && p->load[m] < p->active.each)
            give_active(p, m, task);
    }
    for (int32_t i = 0; i < p->tasks_n; i++) {
        int32_t task = by_partition[i].task, m = NOBODY;

        if (!p->holders_n[task])
            m = standby_before(p, p->standby_from[task], p->standby_from[task + 1], NOBODY);
        if (m != NOBODY && p->load[m] < p->active.each)
            give_active(p, m, task);
    }
    heap_fill(p);
    for (int32_t task = 0; task < p->tasks_n; task++) {
        int32_t process;

        if (p->holders_n[task])
            continue;
        process = heap_pop(p);
        give_active(p, least_loaded_member(p, process), task);
        heap_push(p, process);
    }
}

/* ---- standbys ---- */

static int32_t who_had_it(const struct pool *p, int32_t task)
{
    int32_t m = p->active_before[task];

    if (m != NOBODY && !process_has(p, p->process_of[m], task) && p->load[m] < p->total.each)
        return m;
    m = standby_before(p, p->standby_from[task], p->standby_from[task + 1], task);
    return m != NOBODY && p->load[m] < p->total.each ? m : NOBODY;
}

/* False: every process has the task. */
static bool give_least_loaded(struct pool *p, int32_t *passed, int32_t task)
{
    int32_t n = 0;
    bool found = false;

    while (p->heap_n && !found) {
        int32_t process = passed[n++] = heap_pop(p);

        found = !process_has(p, process, task);
        if (found)
            give_standby(p, least_loaded_member(p, process), task);
    }
    while (n)
        heap_push(p, passed[--n]);
    return found;
}

static void assign_standbys(struct pool *p, const struct place *by_partition)
{
    int32_t *passed = arena_array(p->a, (size_t)p->processes_n, sizeof(*passed));

    for (int32_t i = p->tasks_n - 1; i >= 0; i--) {
        const struct place *at = &by_partition[i];
        int32_t m = 0;

        while (p->work[at->work].stateful && p->holders_n[at->task] < p->copies && m != NOBODY) {
            m = who_had_it(p, at->task);
            if (m != NOBODY)
                give_standby(p, m, at->task);
        }
    }
    heap_fill(p);
    for (int32_t task = p->tasks_n - 1; task >= 0; task--)
        while (p->work[p->places[task].work].stateful && p->holders_n[task] < p->copies &&
               give_least_loaded(p, passed, task))
            ;
}

/* ---- before and after ---- */

static int compare_process(const void *a, const void *b)
{
    return str_cmp(((const struct process *)a)->id, ((const struct process *)b)->id);
}

static void find_processes(struct pool *p)
{
    p->processes = arena_array(p->a, (size_t)p->members_n, sizeof(*p->processes));
    p->process_of = arena_array(p->a, (size_t)p->members_n, sizeof(*p->process_of));
    p->load = arena_array(p->a, (size_t)p->members_n, sizeof(*p->load));
    p->heap = arena_array(p->a, (size_t)p->members_n, sizeof(*p->heap));
    for (int32_t i = 0; i < p->members_n; i++)
        p->processes[i].id = p->members[i].process_id;
    qsort(p->processes, (size_t)p->members_n, sizeof(*p->processes), compare_process);
    for (int32_t i = 0; i < p->members_n; i++)
        if (!i || compare_process(&p->processes[i], &p->processes[p->processes_n - 1]))
            p->processes[p->processes_n++] = p->processes[i];
    for (int32_t i = 0; i < p->members_n; i++) {
        struct process key = { .id = p->members[i].process_id };
        struct process *found =
            bsearch(&key, p->processes, (size_t)p->processes_n, sizeof(key), compare_process);

        INVARIANT(found);
        found->members++;
        p->process_of[i] = (int32_t)(found - p->processes);
    }
}

static void find_teams(struct pool *p)
{
    int32_t *next = arena_array(p->a, (size_t)p->members_n, sizeof(*next));

    for (int32_t i = 0; i < p->processes_n; i++) {
        p->processes[i].team = next;
        next += p->processes[i].members;
        p->processes[i].members = 0;
    }
    for (int32_t i = 0; i < p->members_n; i++) {
        struct process *of = &p->processes[p->process_of[i]];

        of->team[of->members++] = i;
    }
}

static void number_tasks(struct pool *p)
{
    p->first = arena_array(p->a, (size_t)p->work_n, sizeof(*p->first));
    for (int32_t w = 0; w < p->work_n; w++) {
        p->first[w] = p->tasks_n;
        p->tasks_n += p->work[w].tasks_n;
        p->total.tasks += p->work[w].tasks_n * (int64_t)(1 + p->work[w].stateful * p->standbys);
    }
    p->active.tasks = p->tasks_n;
    p->active.members = p->total.members = p->members_n;
    share_compute(&p->active);
    share_compute(&p->total);
    p->places = arena_array(p->a, (size_t)p->tasks_n, sizeof(*p->places));
    for (int32_t w = 0, task = 0; w < p->work_n; w++)
        for (int32_t i = 0; i < p->work[w].tasks_n; i++, task++)
            p->places[task] = (struct place){ task, i, w };
}

/* NOBODY: there is no such task any more. */
static int32_t number_of(const struct pool *p, const struct task *t)
{
    int32_t low = 0, high = p->work_n;

    while (low < high) {
        int32_t mid = low + (high - low) / 2,
                order = str_cmp(p->work[mid].subtopology, t->subtopology);

        if (!order)
            return t->partition >= 0 && t->partition < p->work[mid].tasks_n
                       ? p->first[mid] + t->partition
                       : NOBODY;
        if (order < 0)
            low = mid + 1;
        else
            high = mid;
    }
    return NOBODY;
}

static void remember_active(struct pool *p)
{
    p->active_before = arena_array(p->a, (size_t)p->tasks_n, sizeof(*p->active_before));
    for (int32_t i = 0; i < p->tasks_n; i++)
        p->active_before[i] = NOBODY;
    for (int32_t m = 0; m < p->members_n; m++)
        for (int32_t i = 0; i < p->members[m].had->of[TASKS_ACTIVE].n; i++) {
            int32_t task = number_of(p, &p->members[m].had->of[TASKS_ACTIVE].v[i]);

            if (task != NOBODY)
                p->active_before[task] = m;
        }
}

/* standby_from[t + 1] counts, then begins and in the end closes the run of task t. */
static void remember_standbys(struct pool *p)
{
    int32_t *from = arena_array(p->a, (size_t)p->tasks_n + 2, sizeof(*from));
    int64_t all = 0;

    for (int pass = 0; pass < 2; pass++) {
        for (int32_t m = 0; m < p->members_n; m++)
            for (int32_t i = 0; i < p->members[m].had->of[TASKS_STANDBY].n; i++) {
                int32_t task = number_of(p, &p->members[m].had->of[TASKS_STANDBY].v[i]);

                if (task == NOBODY)
                    continue;
                if (pass)
                    p->standby_before[from[task + 1]++] = m;
                else
                    from[task + 2]++, all++;
            }
        if (!pass)
            p->standby_before = arena_array(p->a, (size_t)all, sizeof(*p->standby_before));
        for (int32_t i = 2; !pass && i < p->tasks_n + 2; i++)
            from[i] += from[i - 1];
    }
    INVARIANT(from[p->tasks_n] == all);
    p->standby_from = from;
}

static int by_partition(const void *a, const void *b)
{
    const struct place *x = a, *y = b;

    if (x->partition != y->partition)
        return x->partition < y->partition ? -1 : 1;
    return (x->work > y->work) - (x->work < y->work);
}

static void tell_assignees(struct pool *p)
{
    for (int32_t m = 0; m < p->members_n; m++)
        for (int k = TASKS_ACTIVE; k <= TASKS_STANDBY; k++)
            p->members[m].ret.of[k].v = arena_array(p->a, (size_t)p->load[m], sizeof(struct task));
    for (int32_t t = 0; t < p->tasks_n; t++)
        for (int32_t i = 0; i < p->holders_n[t]; i++) {
            struct streams_assignee *m = &p->members[p->holders[(int64_t)t * p->copies + i]];
            struct tasks *to = &m->ret.of[i ? TASKS_STANDBY : TASKS_ACTIVE];

            INVARIANT(to->n < p->load[m - p->members]);
            to->v[to->n++] = (struct task){ .subtopology = p->work[p->places[t].work].subtopology,
                                            .partition = p->places[t].partition };
        }
}

void streams_assign(struct arena *a, struct streams_assignee *members, int32_t members_n,
                    const struct streams_work *work, int32_t work_n, int32_t standbys)
{
    struct pool p = { .a = a,
                      .members = members,
                      .members_n = members_n,
                      .work = work,
                      .work_n = work_n,
                      .standbys = standbys };
    struct place *ordered;

    find_processes(&p);
    find_teams(&p);
    number_tasks(&p);
    remember_active(&p);
    remember_standbys(&p);
    /* More copies than processes there cannot be. */
    p.copies = standbys < p.processes_n ? 1 + standbys : p.processes_n;
    p.holders = arena_array(a, (size_t)p.tasks_n * (size_t)p.copies, sizeof(*p.holders));
    p.holders_n = arena_array(a, (size_t)p.tasks_n, sizeof(*p.holders_n));
    ordered = arena_array(a, (size_t)p.tasks_n, sizeof(*ordered));
    if (p.tasks_n) {
        memcpy(ordered, p.places, (size_t)p.tasks_n * sizeof(*ordered));
        qsort(ordered, (size_t)p.tasks_n, sizeof(*ordered), by_partition);
    }
    assign_active(&p, ordered);
    for (int32_t t = 0; t < p.tasks_n; t++)
        INVARIANT(p.holders_n[t] == 1);
    if (standbys)
        assign_standbys(&p, ordered);
    tell_assignees(&p);
}
