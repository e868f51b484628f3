/* append_sim - one partition whose checks and writes end late, out of order or with errors
 * (tests/sim/README.md). */
#include "tests/sim/append.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "broker/log/log_internal.h"
#include "broker/server/batch_checks.h"
#include "broker/server/producers.h"
#include "broker/server/waits.h"
#include "common/log.h"

enum { STEPS = 500, DRAIN_TURNS_MAX = 4 * ATTEMPTS_MAX };

enum role { ANY_ROLE, LEADER_ONLY, FOLLOWER_ONLY };

struct action {
    void (*run)(void);
    int weight;
    enum role role;
    bool may_fail; /* file operations can fail during it */
};

struct append_world world;
struct append_totals append_totals;

static char log_directory[64];

/* --- the loop --- */

static void run_turn(void)
{
    CHECK(!loop_turn(world.broker.loop, 0), "the loop has failed");
}

static void advance_jobs(void)
{
    for (int n = draw_chance(800) ? 1 : world.jobs_n; n > 0; n--)
        advance_job();
}

static void pass_time(void)
{
    world.s.now_us += (int64_t)draw_between(1, draw_chance(200) ? 3000 : 100) * 1000;
}

/* No client sends anything, so a lost wake-up leaves a batch in the queue. */
static void drain_queue(void)
{
    TRACE("the clients wait for their responses");
    for (int i = 0; i < DRAIN_TURNS_MAX && (world.p.appends || world.jobs_n); i++) {
        if (!world.jobs_n)
            world.s.now_us += (int64_t)APPEND_ROLL_WAIT_MS * 1000;
        while (world.jobs_n)
            advance_job();
        run_turn();
        check_log();
    }
    CHECK(!world.unanswered_n, "%d batches are never answered", world.unanswered_n);
    CHECK(!world.p.appends && !world.p.write, "an empty queue is never freed");
}

/* --- maintenance, which does not wait for a write --- */

static void read_somewhere(void)
{
    int64_t start = log_start_offset(world.p.log), end = log_end_offset(world.p.log);

    if (draw_chance(500) && end - start > 3)
        start = end - 3;
    (void)check_read(draw_between(start, end), (size_t)draw_between(1, 8192));
}

static void end_flush(void)
{
    struct log_flush *f = world.flush;

    world.flush = NULL;
    if (f)
        CHECK(!log_flush_end(world.p.log, f, log_flush_run(f)) || log_broken(world.p.log), "a flush fails");
}

static void advance_flush(void)
{
    TRACE("a flush %s", world.flush ? "ends" : "begins");
    if (world.flush)
        end_flush();
    else
        CHECK(!log_flush_begin(world.p.log, &world.flush) || log_broken(world.p.log), "a flush cannot begin");
}

static void raise_high_watermark(void)
{
    int i = world.logged_n - draw_between(1, 6);

    if (i >= 0 && world.logged[i].head.last >= log_high_watermark(world.p.log))
        log_set_high_watermark(world.p.log, world.logged[i].head.last + 1);
}

static void apply_retention(void)
{
    struct log *l = world.p.log;
    int64_t freed;
    err_t e = log_retain(l, clock_wall_ms(), log_high_watermark(l), &freed);

    TRACE("retention: the log starts at %lld", (long long)log_start_offset(l));
    CHECK(!e || (e == ERR_BUSY && world.p.write) || log_broken(l), "retention fails with %s", err_name(e));
}

static void delete_records(void)
{
    struct log *l = world.p.log;
    int64_t high = log_high_watermark(l);
    int64_t offset = draw_chance(200) ? high : draw_between(log_start_offset(l), high);

    TRACE("records below %lld are deleted", (long long)offset);
    CHECK(!log_raise_start(l, offset) || log_broken(l), "records cannot be deleted");
}

static void close_files(void)
{
    TRACE("the files are closed");
    log_close_files(world.p.log);
}

static void draw_config(void)
{
    struct log_config *c = &world.topic.config;
    int64_t size = (int64_t)world.value_bytes_max + 100;

    *c = log_config_default();
    c->segment_bytes = size * draw_between(2, draw_chance(500) ? 20 : 200);
    c->index_interval_bytes = draw_chance(500) ? 0 : (int32_t)size * 3;
    if (draw_chance(300))
        c->max_message_bytes = draw_between(size, 3 * size);
    if (draw_chance(200))
        c->segment_ms = draw_between(100, 5000);
    if (draw_chance(200))
        c->retention_ms = draw_between(100, 5000);
    if (draw_chance(200))
        c->retention_bytes = draw_between(0, 20 * size);
    c->compact = true; /* so that a record without a key is invalid */
    c->log_append_time = draw_chance(300);
    c->recompress = draw_chance(150);
    c->codec = draw_chance(500) ? KF_CODEC_SNAPPY : KF_CODEC_NONE;
}

static void change_config(void)
{
    draw_config();
    TRACE("segment.bytes is %lld, max.message.bytes %d", (long long)world.topic.config.segment_bytes,
          world.topic.config.max_message_bytes);
    log_reconfigure(world.p.log, &world.topic.config);
}

/* The conditions under which batches wait or are refused. A flusher would set `cutting`. */
static void change_conditions(void)
{
    world.is_full = draw_chance(50);
    world.is_roll_late = draw_chance(200);
    world.leader.committed_n = draw_chance(50) ? 1 : 2;
    world.p.log->cutting = world.p.leader && !world.p.write && draw_chance(100);
    TRACE("full %d, late roll %d, in sync %d, busy %d", world.is_full, world.is_roll_late,
          world.leader.committed_n, world.p.log->cutting);
    blocked_waits_release(&world.p);
}

/* --- roles, in the order of broker/runtime/publish.c --- */

static void become_leader(void)
{
    partition_finish_write(&world.p);
    world.p.leader = &world.leader;
    world.leader.began_ms = clock_mono_ms();
    world.p.leader_epoch++;
    TRACE("leads in epoch %d", world.p.leader_epoch);
    CHECK(!log_assign_epoch(world.p.log, world.p.leader_epoch) || world.files.failed ||
              log_broken(world.p.log),
          "an epoch cannot be assigned");
}

static void stop_queue(void)
{
    world.is_stopping = true;
    append_queue_stop(&world.p, KF_ERR_NOT_LEADER_OR_FOLLOWER);
    world.is_stopping = false;
    world.p.log->cutting = false;
    CHECK(!world.unanswered_n && !world.p.appends && !world.p.write && list_empty(&world.p.blocked),
          "the queue has not stopped");
}

static void become_follower(void)
{
    TRACE("follows in epoch %d", world.p.leader_epoch + 1);
    stop_queue();
    world.p.leader = NULL;
    world.p.leader_epoch++;
}

static void truncate_log(void)
{
    int n;

    partition_finish_write(&world.p);
    check_log();
    if (log_broken(world.p.log))
        return;
    n = world.logged_n;
    while (n && world.logged[n - 1].head.base >= log_high_watermark(world.p.log) && draw_chance(800))
        n--;
    append_totals.truncations += n < world.logged_n;
    cut_logged(n);
    TRACE("the log is truncated to %lld", (long long)get_logged_end());
    CHECK(!log_truncate(world.p.log, get_logged_end()), "the log cannot be truncated");
    producers_truncated(&world.p);
}

/* --- the process --- */

static void open_log(int64_t start, int64_t recovery_point, bool is_clean)
{
    struct log_open o = { .fs = &world.files.fs, .dir = log_directory, .config = world.topic.config,
                          .clean = is_clean, .recovery_point = recovery_point, .log_start = start,
                          .high_watermark = start, .no_space = &world.is_full };
    struct why because = { "" };

    CHECK(!log_new(&o, &world.p.log, &because), "the log does not open: %s", because.text);
    log_set_owner(world.p.log, &world.p);
    producers_opened(&world.p);
    CHECK(!producers_ready(&world.p), "the producer state cannot be rebuilt");
    world.is_recovering = true;
    check_whole_log();
    world.is_recovering = false;
    for (int i = 0; i < world.attempts_n; i++)
        if (world.attempts[i].state == ATTEMPT_IN_DOUBT || world.attempts[i].state == ATTEMPT_ABANDONED)
            world.attempts[i].state = ATTEMPT_REFUSED;
    if (draw_chance(800))
        become_leader();
    else
        become_follower();
}

static void stop_process(void)
{
    err_t e = producers_save(&world.p);

    CHECK(!e, "the producer state cannot be saved: %s", err_name(e));
    e = log_close(world.p.log, true);
    CHECK(!e, "the log does not close cleanly: %s", err_name(e));
}

/* From here on the files do not change, except that a write that has not run yet may be torn. */
static void kill_process(void)
{
    struct fault_fs *f = &world.files;

    cancel_all_clients();
    f->failed = f->dead = true;
    f->error = ERR_IO;
    f->torn = draw_between(0, 4 * (int64_t)world.value_bytes_max);
    stop_queue();
    f->torn = 0;
    CHECK(!log_close(world.p.log, false), "the log does not close");
    disarm_fault();
    append_totals.crashes++;
}

static void restart_process(void)
{
    bool is_clean = draw_chance(200);
    int64_t start, recovery_point;

    end_flush();
    if (is_clean)
        stop_queue();
    is_clean &= !log_broken(world.p.log);
    TRACE("the process %s", is_clean ? "stops" : "is killed");
    check_log();
    start = log_start_offset(world.p.log);
    recovery_point = is_clean ? log_end_offset(world.p.log) : log_recovery_point(world.p.log);
    if (is_clean)
        stop_process();
    else
        kill_process();
    open_log(start, recovery_point, is_clean);
}

/* --- one seed --- */

static const struct action actions[] = {
    { send_batch, 160, LEADER_ONLY, true },
    { send_burst, 2, LEADER_ONLY, false },
    { append_own_batch, 8, LEADER_ONLY, true },
    { send_marker, 25, LEADER_ONLY, true },
    { cancel_some_client, 15, LEADER_ONLY, false },
    { receive_from_leader, 150, FOLLOWER_ONLY, true },
    { truncate_log, 40, FOLLOWER_ONLY, false },
    { become_leader, 40, FOLLOWER_ONLY, true },
    { become_leader, 6, LEADER_ONLY, true },
    { become_follower, 6, ANY_ROLE, true },
    { advance_jobs, 350, ANY_ROLE, true },
    { run_turn, 200, ANY_ROLE, true },
    { drain_queue, 4, ANY_ROLE, false },
    { pass_time, 30, ANY_ROLE, false },
    { read_somewhere, 40, ANY_ROLE, false },
    { advance_flush, 25, ANY_ROLE, false },
    { raise_high_watermark, 25, ANY_ROLE, false },
    { apply_retention, 15, ANY_ROLE, false },
    { delete_records, 5, ANY_ROLE, false },
    { close_files, 15, ANY_ROLE, false },
    { change_config, 8, ANY_ROLE, false },
    { change_conditions, 20, ANY_ROLE, false },
    { restart_process, 4, ANY_ROLE, false },
};

static const struct action *draw_action(const int *weights, int sum)
{
    for (;;) {
        int i = 0;

        for (int left = draw_between(0, sum - 1); left >= weights[i]; i++)
            left -= weights[i];
        if (actions[i].role != (world.p.leader ? FOLLOWER_ONLY : LEADER_ONLY))
            return &actions[i];
    }
}

static void run_steps(void)
{
    int weights[ARRAY_LEN(actions)], sum = 0;

    for (size_t i = 0; i < ARRAY_LEN(actions); i++) {
        weights[i] = actions[i].weight * draw_between(1, 4);
        sum += weights[i];
    }
    for (int i = 0; i < STEPS; i++) {
        const struct action *a = draw_action(weights, sum);

        if (a->may_fail)
            arm_fault();
        a->run();
        disarm_fault();
        check_log();
        if (log_broken(world.p.log) && draw_chance(100))
            restart_process();
    }
}

static void remove_files(void)
{
    (void)fs_remove_tree(fs_posix(), log_directory);
}

static void create_world(uint64_t seed, bool verbose)
{
    static const size_t value_bytes[] = { 20, 100, 400, 2500 };
    static char name[] = "topic";

    memset(&world, 0, sizeof(world));
    sim_init(&world.s, seed, verbose);
    world.s.now_us = 1000000;
    init_files();
    list_init(&world.jobs);
    list_init(&world.p.blocked);
    CHECK(!loop_new(&world.broker.loop), "the loop cannot be created");
    world.broker.batch_checks = batch_checks_new(world.broker.loop);
    refusals_init(&world.broker.refusals, seed);
    world.broker.verifies_txns = true;
    world.broker.threads.are_forced = draw_chance(700);
    world.value_bytes_max = value_bytes[draw_between(world.broker.threads.are_forced ? 0 : 2, 3)];
    world.inline_bytes = draw_chance(500) ? world.value_bytes_max : 1 << 20;
    world.fault_rate = draw_chance(200) ? 0 : draw_between(10, 200);
    world.leader =
        (struct leader){ .min_isr = 2, .replicas = world.replicas, .replicas_n = 2, .committed_n = 2 };
    world.topic.name = name;
    world.p.topic = &world.topic;
    draw_config();
    cut_logged(0);
}

static uint64_t run_seed(uint64_t seed, bool verbose)
{
    remove_files();
    create_world(seed, verbose);
    open_log(0, 0, false);
    run_steps();
    drain_queue();
    check_whole_log();
    restart_process();
    CHECK(!log_close(world.p.log, false), "the log does not close");
    producer_state_done(&world.p.producers);
    refusals_done(&world.broker.refusals);
    batch_checks_free(world.broker.batch_checks);
    loop_free(world.broker.loop);
    fault_fs_done(&world.files);
    sim_done(&world.s);
    return world.s.hash;
}

static void print_totals(void)
{
    const struct append_totals *t = &append_totals;

    printf("  batches: %lld acknowledged, %lld duplicates, %lld refused, %lld cancelled during their write, "
           "%lld found by recovery\n",
           (long long)t->acknowledged, (long long)t->duplicates, (long long)t->refused,
           (long long)t->abandoned, (long long)t->recovered);
    printf("  %lld producers without state started above sequence 0\n", (long long)t->late_starts);
    printf("  %lld writes on threads (%lld of followers, %lld finished by the reactor), %lld faults, "
           "%lld crashes, %lld truncations\n",
           (long long)t->writes, (long long)t->follower_writes, (long long)t->forced_writes,
           (long long)t->faults, (long long)t->crashes, (long long)t->truncations);
}

int main(int argc, char **argv)
{
    (void)snprintf(log_directory, sizeof(log_directory), "%s/klamm-append-%d",
                   access("/dev/shm", W_OK) ? "/tmp" : "/dev/shm", (int)getpid());
    (void)atexit(remove_files);
    log_level_set(LOG_ERROR);
    return sim_main(argc, argv, "append_sim", run_seed, print_totals);
}
