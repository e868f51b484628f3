/* Supervision with real processes. A script is the program of the kinds below, and the tests write its
 * status. */
#include "tests/lib/test.h"

#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "agent/supervise/spawn.h"
#include "agent/tasks/folder.h"
#include "agent/tasks/tasks.h"
#include "common/fs.h"
#include "common/json.h"

enum { DEADLINE_MS = 20000 };

#define SERVE "mkfifo \"$4/pipe\" 2>/dev/null; touch \"$4/up\"; while :; do read x <> \"$4/pipe\"; done\n"

static const char orderly_program[] = "#!/bin/sh\ntrap 'touch \"$0.term\"; exit 0' TERM\n" SERVE;
static const char stubborn_program[] = "#!/bin/sh\ntrap '' TERM\n" SERVE;
static const char crashing_program[] = "#!/bin/sh\necho 'no such library'; exit 3\n";

static const char parent_program[] =
    "#!/bin/sh\nsleep 60 &\necho $! > \"$4/child\"; echo \"$5 $6\" > \"$4/endpoint\"; : > \"$4/up\"; wait\n";

#define KIND(name)                                                                                           \
    name, name "s", .program = "program",                                                                    \
        .arguments = { "--config", "./files/spec.json", "--data", "./data", "{address}", "{port}" }

const struct task_kind task_kinds[] = {
    { KIND("plain"), .silence_ms = DEADLINE_MS, .stop_ms = DEADLINE_MS },
    { KIND("silent"), .silence_ms = TASK_TICK_MS, .stop_ms = DEADLINE_MS },
    { KIND("hasty"), .silence_ms = DEADLINE_MS },
    { KIND("server"), .port = 8083, .silence_ms = DEADLINE_MS, .stop_ms = DEADLINE_MS, .has_children = true,
      .paths = { "/bin", "/usr/bin" } },
    { KIND("single"), .silence_ms = DEADLINE_MS, .stop_ms = DEADLINE_MS, .paths = { "/bin", "/usr/bin" } },
    { 0 },
};

struct bench {
    const struct task_kind *kind;
    struct process_options shared;
    struct task_options o;
    struct cgroups cgroups;
    char *root, *program, *dir;
    struct tasks *all;
    json_t *report;
    struct seen_task seen; /* zeroed if the report is empty */
};

static void ignore_change(void *ctx)
{
    (void)ctx;
}

static void open_bench(struct bench *b, const char *kind, const char *program)
{
    *b = (struct bench){ .root = test_dir(), .kind = task_find_kind(kind) };
    b->program = mem_printf("%s/program", b->root);
    b->dir = mem_printf("%s/processes/t-1/%s", b->root, kind);
    assert_ok(fs_put(b->program, slice_make(program, strlen(program)), 0700));
    b->shared = (struct process_options){ .cgroups = &b->cgroups, .changed = ignore_change,
                                          .broker_program = b->program };
    assert_ok(loop_new(&b->shared.loop));
    b->o = (struct task_options){ &b->shared, b->root, "i" };
    b->all = tasks_new(&b->o);
}

static void restart_agent(struct bench *b)
{
    tasks_free(b->all);
    b->all = tasks_new(&b->o);
}

static void take_report(struct bench *b)
{
    json_auto_t *report = json_object();

    tasks_report(b->all, report);
    json_decref(b->report);
    b->report = json_incref(json_object_get(report, b->kind->plural));
    b->seen = (struct seen_task){ 0 };
    if (json_array_size(b->report))
        assert_ok(seen_task_decode(b->kind, json_array_get(b->report, 0), &b->seen, NULL));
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
    json_auto_t *answer = json_pack("{s:o*}", b->kind->plural, list);

    tasks_want(b->all, answer);
}

static void want_revision(struct bench *b, int revision)
{
    send_answer(b, json_pack("[{s:s, s:{s:i, s:i}, s:s}]", "id", "t-1", "spec", "generation", 2, "revision",
                             revision, "routes", "10.0.0.1:1 10.0.0.2:2\n"));
}

static pid_t find_pid_in(const char *dir)
{
    int64_t launch;
    pid_t pid;
    int fd;

    if (!spawn_find(dir, &pid, &fd, &launch))
        return 0;
    close(fd);
    return pid;
}

static pid_t find_pid(const struct bench *b)
{
    return find_pid_in(b->dir);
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
    pid_t pid;

    want_revision(b, 1);
    RUN_UNTIL(b, has_file(b->dir, "/data/up"));
    pid = find_pid(b);
    assert_int_not_equal(pid, 0); /* kill() would signal the test's own process group */
    return pid;
}

static void close_bench(struct bench *b)
{
    pid_t pid = find_pid(b);

    if (pid)
        kill(pid, SIGKILL);
    tasks_free(b->all);
    loop_free(b->shared.loop);
    json_decref(b->report);
    mem_free(b->root);
    mem_free(b->program);
    mem_free(b->dir);
}

static void a_task_runs_takes_changes_and_is_removed(void **state)
{
    struct bench b;
    pid_t pid;

    (void)state;
    open_bench(&b, "plain", orderly_program);
    pid = launch_first(&b);
    assert_int_equal(b.seen.state, TASK_PROCESS_STARTING);
    assert_file(&b, FOLDER_ROUTES, "10.0.0.1:1 10.0.0.2:2\n");
    write_status(&b, "STARTING", 5);
    RUN_UNTIL(&b, b.seen.status);
    assert_int_equal(b.seen.state, TASK_PROCESS_RUNNING);
    RUN_UNTIL(&b, !b.seen.status);
    write_status(&b, "RUNNING", 6);
    RUN_UNTIL(&b, strcmp(json_get_text_or_empty(b.seen.status, "state"), "RUNNING") == 0);

    want_revision(&b, 7);
    assert_file(&b, FOLDER_SPEC, "{\"generation\":2,\"revision\":7}");
    send_answer(&b, NULL);
    send_answer(&b, json_pack("[{s:s, s:i}]", "id", "t-1", "spec", 0));
    take_report(&b);
    assert_true(b.seen.state == TASK_PROCESS_RUNNING && b.seen.generation == 2 && b.seen.revision == 7);
    assert_int_equal(find_pid(&b), pid);

    send_answer(&b, json_array());
    take_report(&b);
    assert_int_equal(b.seen.state, TASK_PROCESS_STOPPING);
    RUN_UNTIL(&b, !b.seen.id);
    assert_true(has_file(b.program, ".term"));
    assert_false(has_file(b.root, "/processes/t-1"));
    close_bench(&b);
}

static void the_next_agent_adopts_it_and_relaunches_it_without_klammd(void **state)
{
    struct bench b;
    pid_t pid;

    (void)state;
    open_bench(&b, "plain", orderly_program);
    pid = launch_first(&b);
    write_status(&b, "RUNNING", clock_wall_ms() - 60000);
    restart_agent(&b);
    take_report(&b);
    assert_true(b.seen.state == TASK_PROCESS_STARTING && !b.seen.status);
    write_status(&b, "RUNNING", clock_wall_ms());
    RUN_UNTIL(&b, b.seen.status);
    assert_int_equal(find_pid(&b), pid);

    kill(pid, SIGKILL);
    RUN_UNTIL(&b, b.seen.restarts == 1 && find_pid(&b));
    assert_true(b.seen.state == TASK_PROCESS_STARTING && !b.seen.status);
    assert_non_null(strstr(b.seen.reason, "exited with code 137"));

    tasks_shutdown(b.all);
    RUN_UNTIL(&b, tasks_are_down(b.all));
    restart_agent(&b);
    assert_true(tasks_are_down(b.all));
    tasks_start(b.all);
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
    open_bench(&b, "plain", orderly_program);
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
    open_bench(&b, "silent", orderly_program);
    want_revision(&b, 1);
    RUN_UNTIL(&b, b.seen.restarts && find_pid(&b));
    assert_non_null(strstr(b.seen.reason, "wrote no valid status"));
    tasks_shutdown(b.all);
    RUN_UNTIL(&b, tasks_are_down(b.all));
    close_bench(&b);
}

static void a_removal_survives_the_agent_and_ends_a_process_that_ignores_sigterm(void **state)
{
    struct bench b;
    pid_t pid;

    (void)state;
    open_bench(&b, "hasty", stubborn_program);
    pid = launch_first(&b);
    send_answer(&b, json_array());
    restart_agent(&b);
    kill(pid, SIGKILL);
    RUN_UNTIL(&b, strstr(b.seen.reason, "waiting for its configuration"));
    assert_true(tasks_are_down(b.all));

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
    open_bench(&b, "plain", crashing_program);
    want_revision(&b, 1);
    RUN_UNTIL(&b, b.seen.state == TASK_PROCESS_FAILED);
    assert_string_equal(b.seen.reason, "exited with code 3: no such library");
    close_bench(&b);
}

static void an_id_cannot_leave_the_data_directory(void **state)
{
    struct bench b;

    (void)state;
    open_bench(&b, "plain", orderly_program);
    send_answer(&b, json_pack("[{s:s, s:{}}, {s:s, s:{}}]", "id", "../x", "spec", "id", "", "spec"));
    take_report(&b);
    assert_int_equal(json_array_size(b.report), 0);
    close_bench(&b);
}

static json_t *make_server(int index, int port)
{
    return json_pack("{s:s, s:i, s:{}, s:s, s:i}", "id", "t-1", "index", index, "spec", "address",
                     "192.0.2.1", "port", port);
}

static bool has_endpoint(const char *dir, const char *expected)
{
    OWNED_MEM char *path = mem_printf("%s/data/endpoint", dir);
    OWNED_BUF text = { 0 };

    return !fs_read_all(fs_posix(), path, 100, &text) && strcmp(buf_text(&text), expected) == 0;
}

static void the_tasks_of_an_owner_are_adopted_and_only_a_new_port_restarts_one(void **state)
{
    OWNED_MEM char *second = NULL;
    struct bench b;
    pid_t pids[2];

    (void)state;
    open_bench(&b, "server", parent_program);
    second = mem_printf("%s-1", b.dir);
    send_answer(&b, json_pack("[o, o]", make_server(0, 18001), make_server(1, 18002)));
    RUN_UNTIL(&b, has_endpoint(b.dir, "192.0.2.1 18001\n") && has_endpoint(second, "192.0.2.1 18002\n"));
    pids[0] = find_pid(&b);
    pids[1] = find_pid_in(second);
    restart_agent(&b);
    assert_true(tasks_contain(b.all, "t-1/server") && tasks_contain(b.all, "t-1/server-1"));

    b.kind = task_find_kind("plain");
    send_answer(&b, json_array()); /* the list of another kind does not affect them */
    b.kind = task_find_kind("server");
    send_answer(&b, json_pack("[o, o]", make_server(0, 18001), make_server(1, 18003)));
    RUN_UNTIL(&b, has_endpoint(second, "192.0.2.1 18003\n"));
    assert_int_not_equal(find_pid_in(second), pids[1]);
    assert_int_equal(json_get_int(task_find_item(b.report, "t-1", 1), "restarts"), 1);

    send_answer(&b, json_pack("[o]", make_server(0, 18001)));
    RUN_UNTIL(&b, !tasks_contain(b.all, "t-1/server-1"));
    assert_false(fs_exists(second));
    assert_int_equal(find_pid(&b), pids[0]);
    send_answer(&b, json_array());
    RUN_UNTIL(&b, !b.seen.id);
    close_bench(&b);
}

static void confine_processes(struct bench *b)
{
    int abi = confinement_probe_landlock();

    b->shared.isolation.node.drops_privileges = true;
    b->shared.isolation.node.landlock_abi = abi >= CONFINEMENT_LANDLOCK_ABI_MIN ? abi : 0;
}

static void a_confined_task_can_have_children_that_end_with_it(void **state)
{
    OWNED_MEM char *path = NULL;
    OWNED_BUF text = { 0 };
    struct pollfd child = { .events = POLLIN };
    struct bench b;

    (void)state;
    open_bench(&b, "server", parent_program);
    confine_processes(&b);
    (void)launch_first(&b);
    path = mem_printf("%s/data/child", b.dir);
    assert_ok(fs_read_all(fs_posix(), path, 100, &text));
    child.fd = (int)syscall(SYS_pidfd_open, strtol(buf_text(&text), NULL, 10), 0);
    assert_int_equal(poll(&child, 1, 0), 0);
    send_answer(&b, json_array());
    RUN_UNTIL(&b, !b.seen.id);
    assert_int_equal(poll(&child, 1, DEADLINE_MS), 1);
    close(child.fd);
    close_bench(&b);
}

static void other_confined_tasks_cannot_fork(void **state)
{
    struct bench b;

    (void)state;
    open_bench(&b, "single", parent_program);
    confine_processes(&b);
    want_revision(&b, 1);
    RUN_UNTIL(&b, b.seen.reason[0]);
    assert_non_null(strstr(b.seen.reason, "fork"));
    send_answer(&b, json_array());
    RUN_UNTIL(&b, !b.seen.id);
    close_bench(&b);
}

TEST_MAIN(TEST(a_task_runs_takes_changes_and_is_removed),
          TEST(the_next_agent_adopts_it_and_relaunches_it_without_klammd),
          TEST(the_next_agent_restarts_it_after_an_upgrade),
          TEST(a_silent_process_is_killed_and_launched_again),
          TEST(a_removal_survives_the_agent_and_ends_a_process_that_ignores_sigterm),
          TEST(a_program_that_never_starts_is_reported_as_failed),
          TEST(an_id_cannot_leave_the_data_directory),
          TEST(the_tasks_of_an_owner_are_adopted_and_only_a_new_port_restarts_one),
          TEST(a_confined_task_can_have_children_that_end_with_it), TEST(other_confined_tasks_cannot_fork))
