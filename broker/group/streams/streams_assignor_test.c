#include "broker/group/streams/streams_assignor.h"

#include <stdio.h>

#include "common/rng.h"
#include "tests/lib/test.h"

enum { MEMBERS_MAX = 12, WORKS_MAX = 4, SEEDS = 300, ROUNDS = 6 };

struct world {
    struct arena a;
    struct streams_assignee v[MEMBERS_MAX];
    struct streams_work work[WORKS_MAX];
    int32_t n, work_n, standbys;
};

static void member(struct world *w, const char *id, const char *process,
                   const struct task_sets *had)
{
    static const struct task_sets nothing;

    w->v[w->n++] = (struct streams_assignee){ .id = str_of(id),
                                              .process_id = str_of(process),
                                              .had = had ? had : &nothing };
}

static void assign(struct world *w)
{
    streams_assign(&w->a, w->v, w->n, w->work, w->work_n, w->standbys);
}

static int32_t active(const struct world *w, int32_t i)
{
    return w->v[i].ret.of[TASKS_ACTIVE].n;
}

static int32_t standby(const struct world *w, int32_t i)
{
    return w->v[i].ret.of[TASKS_STANDBY].n;
}

static void tasks_are_shared_by_threads_and_processes(void **state)
{
    struct world w = { .work = { { STR_LIT("0"), 6, false } }, .work_n = 1 };

    (void)state;
    member(&w, "a", "p", NULL);
    member(&w, "b", "p", NULL);
    member(&w, "c", "q", NULL);
    assign(&w);
    assert_int_equal(active(&w, 0), 2);
    assert_int_equal(active(&w, 1), 2);
    assert_int_equal(active(&w, 2), 2);
    arena_done(&w.a);
}

static void who_had_a_task_keeps_it(void **state)
{
    struct world w = { .work = { { STR_LIT("0"), 4, true } }, .work_n = 1 };
    struct task_sets before;

    (void)state;
    member(&w, "a", "p", NULL);
    assign(&w);
    before = w.v[0].ret;
    assert_int_equal(before.of[TASKS_ACTIVE].n, 4);
    w.n = 0;
    member(&w, "a", "p", &before);
    member(&w, "b", "q", NULL);
    assign(&w);
    assert_int_equal(active(&w, 0), 2);
    assert_int_equal(active(&w, 1), 2);
    assert_true(tasks_find(&w.v[0].ret.of[TASKS_ACTIVE], str_of("0"), 0));
    assert_true(tasks_find(&w.v[0].ret.of[TASKS_ACTIVE], str_of("0"), 1));
    arena_done(&w.a);
}

/* Its state is there already. */
static void a_standby_becomes_active_when_the_process_is_gone(void **state)
{
    struct world w = { .work = { { STR_LIT("0"), 4, true } }, .work_n = 1, .standbys = 1 };
    struct task_sets b;

    (void)state;
    member(&w, "a", "p", NULL);
    member(&w, "b", "q", NULL);
    member(&w, "c", "r", NULL);
    assign(&w);
    for (int i = 0; i < 3; i++)
        assert_int_equal(active(&w, i) + standby(&w, i) >= 2, true);
    b = w.v[1].ret;
    w.n = 0;
    member(&w, "b", "q", &b);
    member(&w, "d", "s", NULL);
    assign(&w);
    for (int32_t i = 0; i < b.of[TASKS_STANDBY].n && active(&w, 0) > b.of[TASKS_ACTIVE].n; i++)
        assert_true(tasks_find(&w.v[0].ret.of[TASKS_ACTIVE], str_of("0"),
                               b.of[TASKS_STANDBY].v[i].partition) ||
                    tasks_find(&w.v[1].ret.of[TASKS_ACTIVE], str_of("0"),
                               b.of[TASKS_STANDBY].v[i].partition));
    assert_int_equal(active(&w, 0) + active(&w, 1), 4);
    assert_int_equal(standby(&w, 0) + standby(&w, 1), 4);
    arena_done(&w.a);
}

static void stateless_tasks_have_no_standby(void **state)
{
    struct world w = { .work = { { STR_LIT("0"), 3, false }, { STR_LIT("1"), 2, true } },
                       .work_n = 2,
                       .standbys = 2 };

    (void)state;
    member(&w, "a", "p", NULL);
    member(&w, "b", "q", NULL);
    assign(&w);
    assert_int_equal(standby(&w, 0) + standby(&w, 1), 2); /* one other process, so one copy each */
    assert_null(tasks_find(&w.v[0].ret.of[TASKS_STANDBY], str_of("0"), 0));
    arena_done(&w.a);
}

/* ---- random groups that change ---- */

static int32_t copies_in(const struct world *w, struct str process, struct str sub, int32_t p)
{
    int32_t n = 0;

    for (int32_t i = 0; i < w->n; i++)
        for (int k = 0; k < TASK_KINDS; k++)
            n += str_eq(w->v[i].process_id, process) && tasks_find(&w->v[i].ret.of[k], sub, p);
    return n;
}

static void check_task(const struct world *w, const struct streams_work *work, int32_t p,
                       int32_t processes)
{
    int32_t actives = 0, copies = 0, wanted = work->stateful ? w->standbys : 0;

    for (int32_t i = 0; i < w->n; i++) {
        actives += tasks_find(&w->v[i].ret.of[TASKS_ACTIVE], work->subtopology, p) != NULL;
        copies += tasks_find(&w->v[i].ret.of[TASKS_STANDBY], work->subtopology, p) != NULL;
        assert_in_range(copies_in(w, w->v[i].process_id, work->subtopology, p), 0, 1);
    }
    assert_int_equal(actives, 1);
    assert_int_equal(copies, wanted < processes - 1 ? wanted : processes - 1);
}

static void check(const struct world *w, int32_t processes)
{
    for (int32_t i = 0; i < w->work_n; i++)
        for (int32_t p = 0; p < w->work[i].tasks_n; p++)
            check_task(w, &w->work[i], p, processes);
}

static void life(uint64_t seed)
{
    static const char *const names[] = { "0", "1", "10", "2" };
    struct task_sets had[MEMBERS_MAX] = { 0 };
    struct world w = { 0 };
    struct rng r;

    rng_seed(&r, seed);
    w.work_n = 1 + (int32_t)rng_below(&r, WORKS_MAX);
    w.standbys = (int32_t)rng_below(&r, 4);
    for (int32_t i = 0; i < w.work_n; i++)
        w.work[i] =
            (struct streams_work){ str_of(names[i]), (int32_t)rng_below(&r, 9), rng_below(&r, 2) };
    for (int round = 0; round < ROUNDS; round++) {
        bool there[MEMBERS_MAX] = { false };
        int32_t processes = 0, who[MEMBERS_MAX];

        w.n = 0;
        for (int i = 0; i < MEMBERS_MAX; i++) {
            if (rng_below(&r, 2) && (w.n || i < MEMBERS_MAX - 1))
                continue;
            processes += !there[i % 5];
            there[i % 5] = true;
            who[w.n] = i;
            member(&w, arena_printf(&w.a, "m%02d", i), arena_printf(&w.a, "p%d", i % 5), &had[i]);
        }
        assign(&w);
        check(&w, processes);
        for (int32_t i = 0; i < w.n; i++)
            had[who[i]] = w.v[i].ret;
    }
    arena_done(&w.a);
}

static void every_task_has_one_owner_and_its_standbys(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++)
        life(seed);
}

TEST_MAIN(TEST(tasks_are_shared_by_threads_and_processes), TEST(who_had_a_task_keeps_it),
          TEST(a_standby_becomes_active_when_the_process_is_gone),
          TEST(stateless_tasks_have_no_standby), TEST(every_task_has_one_owner_and_its_standbys))
