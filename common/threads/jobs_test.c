#include "common/threads/jobs.h"

#include <sched.h>
#include <semaphore.h>
#include <stdatomic.h>

#include "common/rng.h"
#include "tests/lib/wait.h"

enum { LARGE_COST = 16 * 1024 * 1024 };

struct test_job {
    struct job job;
    sem_t *gate; /* `run` waits for it; may be NULL */
    int runs, dones;
    bool is_submitted;
};

static atomic_int running_n;

static void run_job(struct job *j)
{
    struct test_job *t = container_of(j, struct test_job, job);

    running_n++;
    while (t->gate && sem_wait(t->gate) != 0)
        continue;
    t->runs++;
    running_n--;
}

static void end_job(struct job *j)
{
    struct test_job *t = container_of(j, struct test_job, job);

    assert_int_equal(++t->dones, t->runs);
    t->is_submitted = false;
}

static void submit(struct jobs *p, struct test_job *t, size_t cost)
{
    t->job = (struct job){ .run = run_job, .done = end_job, .cost = cost };
    t->is_submitted = true;
    job_submit(p, &t->job);
}

static void threads_start_on_demand_up_to_the_limit(void **state)
{
    OWNED(loop) loop = NULL;
    struct test_job jobs[6] = { 0 };
    struct jobs *p;
    sem_t gate;

    (void)state;
    assert_ok(loop_new(&loop));
    assert_int_equal(sem_init(&gate, 0, 0), 0);
    p = jobs_new(loop, "test");
    jobs_set_limit(p, 3);
    assert_int_equal(jobs_get_stats(p).threads_n, 0);
    for (size_t i = 0; i < ARRAY_LEN(jobs); i++) {
        jobs[i].gate = &gate;
        submit(p, &jobs[i], LARGE_COST);
    }
    TURN_UNTIL(loop, running_n == 3);
    assert_false(job_withdraw(&jobs[2].job));
    assert_true(job_withdraw(&jobs[3].job));
    jobs[4].gate = NULL;
    job_finish(&jobs[4].job); /* all threads are blocked, so it runs here */
    assert_int_equal(jobs[4].dones, 1);
    for (int i = 0; i < 4; i++)
        assert_int_equal(sem_post(&gate), 0);
    TURN_UNTIL(loop, jobs_get_stats(p).ended_n == 5);
    assert_int_equal(jobs[3].runs, 0);
    assert_int_equal(jobs_get_stats(p).threads_n, 3);
    jobs_free(p);
}

/* The first job may wait for a device that hangs. */
static void a_blocked_small_job_does_not_hold_up_the_others(void **state)
{
    OWNED(loop) loop = NULL;
    struct test_job jobs[3] = { 0 };
    struct jobs *p;
    sem_t gate;

    (void)state;
    assert_ok(loop_new(&loop));
    assert_int_equal(sem_init(&gate, 0, 0), 0);
    p = jobs_new(loop, "test");
    jobs_set_limit(p, 2);
    jobs[1].gate = &gate;
    for (size_t i = 0; i < ARRAY_LEN(jobs); i++)
        submit(p, &jobs[i], 1);
    TURN_UNTIL(loop, jobs[0].dones && jobs[2].dones);
    assert_int_equal(sem_post(&gate), 0);
    TURN_UNTIL(loop, jobs[1].dones);
    jobs_free(p);
}

static _Atomic int64_t turned_ms;

static void run_until_the_loop_stands_still(struct job *j)
{
    while (clock_mono_ms() - turned_ms < 100)
        (void)sched_yield();
    run_job(j);
}

/* Returns whether the job has ended. */
static bool note_turn(const struct test_job *t)
{
    turned_ms = clock_mono_ms();
    return t->dones > 0;
}

static void the_loop_stops_turning_while_a_job_is_overdue(void **state)
{
    OWNED(loop) loop = NULL;
    struct test_job slow = { 0 };
    struct jobs *p;

    (void)state;
    assert_ok(loop_new(&loop));
    p = jobs_new(loop, "test");
    submit(p, &slow, 1);
    slow.job.run = run_until_the_loop_stands_still;
    slow.job.patience_ms = 1;
    TURN_UNTIL(loop, note_turn(&slow));
    jobs_free(p);
}

static void every_job_runs_and_ends_once_unless_it_is_withdrawn(void **state)
{
    OWNED(loop) loop = NULL;
    struct test_job jobs[32] = { 0 };
    int expected = 0;
    struct jobs *p;
    struct rng rng;

    (void)state;
    assert_ok(loop_new(&loop));
    rng_seed(&rng, 1);
    p = jobs_new(loop, "test");
    jobs_enable_delays(p);
    for (int step = 0; step < 5000; step++) {
        struct test_job *t = &jobs[rng_below(&rng, ARRAY_LEN(jobs))];
        uint64_t action = rng_below(&rng, 8);

        if (!t->is_submitted) {
            submit(p, t, (size_t)1 << rng_below(&rng, 22));
            expected++;
        } else if (action == 0) {
            job_finish(&t->job);
            assert_false(t->is_submitted);
        } else if (action == 1 && job_withdraw(&t->job)) {
            t->is_submitted = false;
            expected--;
        } else if (action == 2) {
            jobs_set_limit(p, 1 + (unsigned)rng_below(&rng, 8));
        } else {
            assert_ok(loop_turn(loop, 0));
        }
    }
    jobs_free(p);
    assert_ok(loop_turn(loop, 0));
    for (size_t i = 0; i < ARRAY_LEN(jobs); i++) {
        assert_int_equal(jobs[i].runs, jobs[i].dones);
        expected -= jobs[i].dones;
    }
    assert_int_equal(expected, 0);
}

TEST_MAIN(TEST(threads_start_on_demand_up_to_the_limit),
          TEST(a_blocked_small_job_does_not_hold_up_the_others),
          TEST(the_loop_stops_turning_while_a_job_is_overdue),
          TEST(every_job_runs_and_ends_once_unless_it_is_withdrawn))
