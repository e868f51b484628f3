/* Supervision with real processes. A script takes the place of klamm-replicator, and the tests write its
 * status. */
#include "tests/lib/test.h"

#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "agent/replicators/folder.h"
#include "agent/replicators/replicators.h"
#include "agent/supervise/spawn.h"
#include "common/fs.h"
#include "common/json.h"

enum { DEADLINE_MS = 20000 };

#define SERVE "mkfifo \"$4/pipe\" 2>/dev/null; touch \"$4/up\"; while :; do read x <> \"$4/pipe\"; done\n"

static const char orderly_program[] = "#!/bin/sh\ntrap 'touch \"$0.term\"; exit 0' TERM\n" SERVE;
static const char stubborn_program[] = "#!/bin/sh\ntrap '' TERM\n" SERVE;
static const char crashing_program[] = "#!/bin/sh\necho 'no such library'; exit 3\n";

struct bench {
    struct process_options shared;
    struct replicator_options o;
    struct cgroups cgroups;
    char *root, *program, *dir;
    struct replicators *all;
    json_t *report;
    struct seen_replicator seen; /* zeroed if the report is empty */
};

static void ignore_change(void *ctx)
{
    (void)ctx;
}

static void open_bench(struct bench *b, const char *program)
{
    *b = (struct bench){ .root = test_dir() };
    b->program = mem_printf("%s/klamm-replicator", b->root);
    b->dir = folder_path(b->root, "r-1");
    assert_ok(fs_put(b->program, slice_make(program, strlen(program)), 0700));
    b->shared = (struct process_options){ .cgroups = &b->cgroups, .changed = ignore_change };
    assert_ok(loop_new(&b->shared.loop));
    b->o = (struct replicator_options){ &b->shared, b->root, b->program, "i", DEADLINE_MS, DEADLINE_MS };
    b->all = replicators_new(&b->o);
}

static void restart_agent(struct bench *b)
{
    replicators_free(b->all);
    b->all = replicators_new(&b->o);
}

static void take_report(struct bench *b)
{
    json_decref(b->report);
    b->report = replicators_report(b->all);
    b->seen = (struct seen_replicator){ 0 };
    if (json_array_size(b->report))
        assert_ok(seen_replicator_decode(json_array_get(b->report, 0), &b->seen, NULL));
}

static void run_turn(struct bench *b, int64_t deadline_ms)
{
    assert_true(clock_mono_ms() < deadline_ms);
    assert_ok(loop_turn(b->shared.loop, 5));
    take_report(b);
}

#define RUN_UNTIL(b, condition)                                                                              \
    for (int64_t deadline_ms = clock_mono_ms() + DEADLINE_MS; take_report(b), !(condition);)                 \
    run_turn(b, deadline_ms)

static void send_answer(struct bench *b, json_t *list)
{
    replicators_want(b->all, list);
    json_decref(list);
}

static void want_revision(struct bench *b, int revision)
{
    send_answer(b, json_pack("[{s:s, s:{s:i, s:i}, s:s}]", "id", "r-1", "spec", "generation", 2, "revision",
                             revision, "routes", "10.0.0.1:1 10.0.0.2:2\n"));
}

static pid_t find_pid(const struct bench *b)
{
    int64_t launch;
    pid_t pid;
    int fd;

    if (!spawn_find(b->dir, &pid, &fd, &launch))
        return 0;
    close(fd);
    return pid;
}

static bool has_file(const char *prefix, const char *suffix)
{
    OWNED_MEM char *path = mem_printf("%s%s", prefix, suffix);

    return fs_exists(path);
}

static void assert_file(const struct bench *b, const char *name, const char *expected)
{
    OWNED_MEM char *path = mem_printf("%s/%s", b->dir, name);
    OWNED_BUF text = { 0 };

    assert_ok(fs_read_all(fs_posix(), path, 1000, &text));
    assert_string_equal(buf_text(&text), expected);
}

static void write_status(const struct bench *b, const char *state, int64_t at_ms)
{
    OWNED_MEM char *path = mem_printf("%s/" FOLDER_STATUS, b->dir);
    OWNED_MEM char *text =
        mem_printf("{\"generation\":2,\"revision\":1,\"startedMs\":1,\"atMs\":%lld,\"state\":\"%s\"}",
                   (long long)at_ms, state);

    assert_ok(fs_put(path, slice_make(text, strlen(text)), 0600));
}

/* Returns the pid once the script has set its signal handler. */
static pid_t launch_first(struct bench *b)
{
    want_revision(b, 1);
    RUN_UNTIL(b, has_file(b->dir, "/data/up"));
    return find_pid(b);
}

static void close_bench(struct bench *b)
{
    pid_t pid = find_pid(b);

    if (pid)
        kill(pid, SIGKILL);
    replicators_free(b->all);
    loop_free(b->shared.loop);
    json_decref(b->report);
    mem_free(b->root);
    mem_free(b->program);
    mem_free(b->dir);
}

static void a_replicator_runs_takes_changes_and_is_removed(void **state)
{
    struct bench b;
    pid_t pid;

    (void)state;
    open_bench(&b, orderly_program);
    pid = launch_first(&b);
    assert_int_equal(b.seen.state, REPLICATOR_PROCESS_STARTING);
    assert_file(&b, FOLDER_ROUTES, "10.0.0.1:1 10.0.0.2:2\n");
    write_status(&b, "STARTING", 5);
    RUN_UNTIL(&b, b.seen.status);
    assert_int_equal(b.seen.state, REPLICATOR_PROCESS_RUNNING);
    RUN_UNTIL(&b, !b.seen.status);
    write_status(&b, "RUNNING", 6);
    RUN_UNTIL(&b, strcmp(json_get_text_or_empty(b.seen.status, "state"), "RUNNING") == 0);

    want_revision(&b, 7);
    assert_file(&b, FOLDER_SPEC, "{\"generation\":2,\"revision\":7}");
    send_answer(&b, NULL);
    send_answer(&b, json_pack("[{s:s, s:i}]", "id", "r-1", "spec", 0));
    take_report(&b);
    assert_true(b.seen.state == REPLICATOR_PROCESS_RUNNING && b.seen.generation == 2 && b.seen.revision == 7);
    assert_int_equal(find_pid(&b), pid);

    send_answer(&b, json_array());
    take_report(&b);
    assert_int_equal(b.seen.state, REPLICATOR_PROCESS_STOPPING);
    RUN_UNTIL(&b, !b.seen.id);
    assert_true(has_file(b.program, ".term"));
    assert_false(has_file(b.root, "/processes/r-1"));
    close_bench(&b);
}

static void the_next_agent_adopts_it_and_relaunches_it_without_klammd(void **state)
{
    struct bench b;
    pid_t pid;

    (void)state;
    open_bench(&b, orderly_program);
    pid = launch_first(&b);
    write_status(&b, "RUNNING", clock_wall_ms() - 60000);
    restart_agent(&b);
    take_report(&b);
    assert_true(b.seen.state == REPLICATOR_PROCESS_STARTING && !b.seen.status);
    write_status(&b, "RUNNING", clock_wall_ms());
    RUN_UNTIL(&b, b.seen.status);
    assert_int_equal(find_pid(&b), pid);

    kill(pid, SIGKILL);
    RUN_UNTIL(&b, b.seen.restarts == 1 && find_pid(&b));
    assert_true(b.seen.state == REPLICATOR_PROCESS_STARTING && !b.seen.status);
    assert_non_null(strstr(b.seen.reason, "exited with code 137"));

    replicators_shutdown(b.all);
    RUN_UNTIL(&b, replicators_are_down(b.all));
    restart_agent(&b);
    assert_true(replicators_are_down(b.all));
    replicators_start(b.all);
    RUN_UNTIL(&b, find_pid(&b));
    assert_int_equal(b.seen.restarts, 2);
    close_bench(&b);
}

/* A script's process runs its interpreter, so that is the file which an upgrade must replace. */
static void install_interpreter(const struct bench *b)
{
    OWNED_MEM char *path = mem_printf("%s/sh", b->root);
    OWNED_MEM char *script = mem_printf("#!%s\n%s", path, orderly_program);
    OWNED_BUF shell = { 0 };

    assert_ok(fs_read_all(fs_posix(), "/bin/sh", 16 << 20, &shell));
    assert_ok(fs_put(path, slice_make(buf_text(&shell), shell.n), 0700));
    assert_ok(fs_put(b->program, slice_make(script, strlen(script)), 0700));
}

static void the_next_agent_restarts_it_after_an_upgrade(void **state)
{
    struct bench b;
    pid_t pid;

    (void)state;
    open_bench(&b, orderly_program);
    install_interpreter(&b);
    pid = launch_first(&b);
    install_interpreter(&b);
    restart_agent(&b);
    RUN_UNTIL(&b, b.seen.restarts == 1 && find_pid(&b));
    assert_int_not_equal(find_pid(&b), pid);
    assert_true(has_file(b.program, ".term"));
    close_bench(&b);
}

static void a_silent_process_is_killed_and_launched_again(void **state)
{
    struct bench b;

    (void)state;
    open_bench(&b, orderly_program);
    b.o.silence_ms = REPLICATOR_TICK_MS;
    restart_agent(&b);
    want_revision(&b, 1);
    RUN_UNTIL(&b, b.seen.restarts && find_pid(&b));
    assert_non_null(strstr(b.seen.reason, "wrote no valid status"));
    replicators_shutdown(b.all);
    RUN_UNTIL(&b, replicators_are_down(b.all));
    close_bench(&b);
}

static void a_removal_survives_the_agent_and_ends_a_process_that_ignores_sigterm(void **state)
{
    struct bench b;

    (void)state;
    open_bench(&b, stubborn_program);
    (void)launch_first(&b);
    send_answer(&b, json_array());
    b.o.stop_ms = 0;
    restart_agent(&b);
    kill(find_pid(&b), SIGKILL);
    RUN_UNTIL(&b, strstr(b.seen.reason, "waiting for its configuration"));
    assert_true(replicators_are_down(b.all));

    assert_ok(fs_remove_tree(fs_posix(), b.dir));
    (void)launch_first(&b);
    send_answer(&b, json_array());
    RUN_UNTIL(&b, !b.seen.id);
    assert_false(fs_exists(b.dir));
    close_bench(&b);
}

static void a_program_that_never_starts_is_reported_as_failed(void **state)
{
    struct bench b;

    (void)state;
    open_bench(&b, crashing_program);
    want_revision(&b, 1);
    RUN_UNTIL(&b, b.seen.state == REPLICATOR_PROCESS_FAILED);
    assert_string_equal(b.seen.reason, "exited with code 3: no such library");
    close_bench(&b);
}

static void an_id_cannot_leave_the_data_directory(void **state)
{
    struct bench b;

    (void)state;
    open_bench(&b, orderly_program);
    send_answer(&b, json_pack("[{s:s, s:{}}, {s:s, s:{}}]", "id", "../x", "spec", "id", "", "spec"));
    take_report(&b);
    assert_int_equal(json_array_size(b.report), 0);
    close_bench(&b);
}

TEST_MAIN(TEST(a_replicator_runs_takes_changes_and_is_removed),
          TEST(the_next_agent_adopts_it_and_relaunches_it_without_klammd),
          TEST(the_next_agent_restarts_it_after_an_upgrade),
          TEST(a_silent_process_is_killed_and_launched_again),
          TEST(a_removal_survives_the_agent_and_ends_a_process_that_ignores_sigterm),
          TEST(a_program_that_never_starts_is_reported_as_failed),
          TEST(an_id_cannot_leave_the_data_directory))
