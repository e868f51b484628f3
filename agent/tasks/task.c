#include "agent/tasks/task.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "agent/network/firewall.h"
#include "agent/supervise/journal.h"
#include "agent/supervise/spawn.h"
#include "agent/supervise/supervise.h"
#include "agent/tasks/folder.h"
#include "agent/tasks/status_file.h"
#include "api/doctor/program.h"
#include "common/crc32c.h"
#include "common/log.h"
#include "common/rng.h"
#include "common/version.h"

enum {
    CURRENT_MS = 3000, /* an older status is not reported */
    JOURNAL_MS = 30000,
    RETRY_MS = 2000, /* for writing and removing files */
};

struct task {
    const struct task_options *o;
    struct loop *loop;
    const struct task_kind *kind;
    char *owner_id;
    int64_t index;
    char *id; /* of task_make_id */
    const char *label; /* in the agent's log */
    char *dir, *status_path, *cgroup_id;
    json_t *document; /* holds `wanted`; NULL if the desired state is unknown or has been withdrawn */
    struct wanted_task wanted;
    int64_t generation, revision; /* of the spec on disk */
    int64_t launches;
    bool needs_writing, is_removed, was_killed;
    struct supervise core;
    struct loop_timer timer;
    struct loop_watch pidfd; /* fd -1: no process */
    pid_t pid;
    int64_t endpoint; /* hash_endpoint when the process was launched */
    struct isolation_report isolation;
    struct status_file file;
    bool is_status_due;
    /* Counted in ticks, so that a pause of the whole machine is not held against the process. */
    int64_t silent_ms, stopping_ms;
    int64_t reported_ms, retry_at_ms, rotate_at_ms;
    struct why status_problem, file_problem;
    char reason[TASK_REASON_BYTES]; /* why the last process ended */
    char event[64];
};

static void feed_event(struct task *t, enum supervise_event_type type);

/* The result is valid until the next call. */
static const char *name_event(struct task *t, const char *suffix)
{
    (void)snprintf(t->event, sizeof(t->event), "%s_%s", t->kind->name, suffix);
    return t->event;
}

static void request_report(const struct task *t)
{
    t->o->shared->changed(t->o->shared->ctx);
}

static void signal_process(const struct task *t, int number)
{
    if (t->pidfd.fd >= 0 && syscall(SYS_pidfd_send_signal, t->pidfd.fd, number, NULL, 0) < 0)
        log_event(LOG_WARN, "signal_failed", "id=%s signal=%d", t->label, number);
}

/* Also finds those that have left the process group, or whose parent exited while no agent ran. */
static void kill_children(const struct task *t)
{
    if (t->kind->has_children)
        cgroup_kill(t->dir);
}

static void unwatch_process(struct task *t)
{
    if (t->pidfd.fd < 0)
        return;
    loop_unwatch(t->loop, &t->pidfd);
    close(t->pidfd.fd);
    t->pidfd.fd = -1;
    t->isolation = (struct isolation_report){ 0 };
    status_file_done(&t->file);
}

static void on_process_exit(struct loop_watch *w, uint32_t events)
{
    struct task *t = container_of(w, struct task, pidfd);
    char line[TASK_REASON_BYTES / 2] = "";
    int code;

    (void)events;
    if (t->kind->has_children) /* before it is reaped, so that its group ID cannot have been reused */
        (void)kill(-t->pid, SIGKILL);
    code = spawn_exit_code(t->pid);
    kill_children(t);
    unwatch_process(t);
    if (!t->was_killed) {
        (void)journal_last_line(t->dir, line, sizeof(line));
        (void)snprintf(t->reason, sizeof(t->reason), "exited with code %d%s%s", code, *line ? ": " : "",
                       line);
    }
    log_event(LOG_INFO, name_event(t, "exited"), "id=%s pid=%d code=%d", t->label, t->pid, code);
    feed_event(t, SUPERVISE_EXITED);
}

/* Takes `fd`. A process that cannot be watched is killed. */
static err_t watch_process(struct task *t, int fd, struct why *reterr)
{
    t->pidfd = (struct loop_watch){ fd, EPOLLIN, on_process_exit };
    t->silent_ms = t->stopping_ms = 0;
    t->was_killed = false;
    t->status_problem.text[0] = '\0';
    if (loop_watch(t->loop, &t->pidfd) == ERR_OK)
        return ERR_OK;
    signal_process(t, SIGKILL);
    close(fd);
    t->pidfd.fd = -1;
    return why(reterr, ERR_IO, "cannot watch process %d", t->pid);
}

static struct cgroup_limits get_limits(const struct task *t)
{
    return (struct cgroup_limits){ t->wanted.cpus, t->wanted.memory_bytes };
}

static void limit_running_process(const struct task *t)
{
    const struct cgroup_limits limits = get_limits(t);
    struct why reason;

    if (t->pidfd.fd >= 0 &&
        cgroup_adopt(t->o->shared->cgroups, t->dir, t->cgroup_id, &limits, t->pid, &reason))
        log_event(LOG_ERROR, "limits_not_set", "id=%s reason=\"%s\"", t->label, reason.text);
}

static bool adopt_process(struct task *t)
{
    int64_t at_ms;
    int fd;

    if (!spawn_find(t->dir, &t->pid, &fd, &t->endpoint) || watch_process(t, fd, NULL))
        return false;
    log_event(LOG_INFO, name_event(t, "adopted"), "id=%s pid=%d", t->label, t->pid);
    t->isolation = spawn_read_isolation(t->dir);
    limit_running_process(t);
    /* The process may have hung long ago, so the status that it left counts only if it is recent. */
    (void)status_file_read(&t->file, t->kind, t->status_path, &t->is_status_due, NULL);
    at_ms = json_integer_value(json_object_get(t->file.status, "atMs"));
    if (llabs(clock_wall_ms() - at_ms) >= CURRENT_MS)
        t->silent_ms = CURRENT_MS;
    return true;
}

/* The pid file keeps the result, so a later agent knows whether the process listens where it should. */
static int64_t hash_endpoint(const struct wanted_task *w)
{
    return w->address ? crc32c((uint32_t)w->port, w->address, strlen(w->address)) : 0;
}

static char *expand_argument(const struct task *t, const char *argument)
{
    if (strcmp(argument, "{address}") == 0)
        return mem_strdup(t->wanted.address ? t->wanted.address : "");
    if (strcmp(argument, "{port}") == 0)
        return mem_printf("%lld", (long long)t->wanted.port);
    /* A confined process starts in its directory, and may not search the parents. */
    if (strncmp(argument, "./", 2) == 0 && !t->o->shared->isolation.node.drops_privileges)
        return mem_printf("%s%s", t->dir, argument + 1);
    return mem_strdup(argument);
}

static err_t spawn_program(struct task *t, char *const *join, int *ret_fd, struct why *reterr)
{
    const struct isolation *isolation = &t->o->shared->isolation;
    char *args[TASK_ARGUMENTS_MAX + 2] = { task_locate_program(t->kind, t->o->shared->broker_program) };
    struct spawn_request request = { .dir = t->dir, .argv = args, .join = join };
    struct confinement c = { 0 };
    err_t e = ERR_OK;

    request.launch = t->endpoint = hash_endpoint(&t->wanted);
    for (size_t i = 0; i < TASK_ARGUMENTS_MAX && t->kind->arguments[i]; i++)
        args[i + 1] = expand_argument(t, t->kind->arguments[i]);
    if (isolation->node.drops_privileges) {
        e = isolation_prepare(isolation, t->dir, args[0], join, &c, reterr);
        for (size_t i = 0; !e && i < TASK_PATHS_MAX && t->kind->paths[i]; i++)
            e = confinement_allow_programs(&c, t->kind->paths[i], reterr);
        c.has_children = t->kind->has_children;
        request.confinement = &c;
    }
    if (!e)
        e = spawn_start(&request, &t->pid, ret_fd, reterr);
    if (!e)
        t->isolation = confinement_describe(request.confinement);
    confinement_done(&c);
    for (size_t i = 0; args[i]; i++)
        mem_free(args[i]);
    return e;
}

static err_t launch_process(struct task *t, struct why *reterr)
{
    const struct cgroup_limits limits = get_limits(t);
    char *join[CGROUP_CONTROLLERS + 1];
    struct why reason;
    int fd = -1;
    err_t e = folder_write_files(t->dir, &t->wanted, reterr);

    if (!e && t->kind->port && t->o->shared->firewall)
        e = firewall_check_launch(t->o->shared->firewall, t->id, reterr);
    if (e)
        return e;
    (void)unlink(t->status_path);
    journal_rotate(t->dir, JOURNAL_BYTES_MAX);
    if (cgroup_make(t->o->shared->cgroups, t->dir, t->cgroup_id, &limits, join, &reason))
        log_event(LOG_ERROR, "limits_not_set", "id=%s reason=\"%s\"", t->label, reason.text);
    e = spawn_program(t, join, &fd, reterr);
    cgroup_join_done(join);
    if (e)
        return e == ERR_BUSY && adopt_process(t) ? ERR_OK : e;
    log_event(LOG_INFO, name_event(t, "launched"), "id=%s pid=%d", t->label, t->pid);
    t->needs_writing |= folder_store(t->dir, t->kind, t->document, ++t->launches, NULL) != ERR_OK;
    return watch_process(t, fd, reterr);
}

static void try_launch(struct task *t)
{
    struct why reason = { "" };

    if (!t->document) {
        (void)snprintf(t->reason, sizeof(t->reason), "waiting for its configuration from klammd");
        feed_event(t, SUPERVISE_BLOCKED);
    } else if (launch_process(t, &reason)) {
        (void)snprintf(t->reason, sizeof(t->reason), "%.*s", (int)sizeof(t->reason) - 1, reason.text);
        log_event(LOG_ERROR, "spawn_failed", "id=%s reason=\"%s\"", t->label, reason.text);
        feed_event(t, SUPERVISE_EXITED);
    }
}

static void feed_event(struct task *t, enum supervise_event_type type)
{
    struct supervise_event e = {
        .type = type, .now_ms = loop_now_ms(t->loop), .alive = t->pidfd.fd >= 0, .formatted = true
    };
    unsigned effects;

    rng_system(&e.random, sizeof(e.random));
    effects = supervise_step(&t->core, &e);
    if (effects & SUPERVISE_SET_TIMER)
        loop_timer_set(t->loop, &t->timer, t->core.timer_ms);
    else if (effects)
        loop_timer_clear(t->loop, &t->timer);
    if (effects && t->core.state == SUPERVISE_STOPPED)
        (void)cgroup_remove(t->dir, NULL); /* folder_remove reports a failure */
    if (effects)
        request_report(t);
    if (effects & SUPERVISE_TERM)
        signal_process(t, SIGTERM);
    if (effects & SUPERVISE_KILL)
        signal_process(t, SIGKILL);
    if (effects & SUPERVISE_LAUNCH)
        try_launch(t);
}

static void on_timer(struct loop_timer *t)
{
    feed_event(container_of(t, struct task, timer), SUPERVISE_TIMER);
}

/* Logs and reports a failure once, and schedules the next attempt. */
static void note_file_result(struct task *t, err_t e, const char *event, const struct why *reason)
{
    if (e && !t->file_problem.text[0])
        log_event(LOG_ERROR, event, "id=%s reason=\"%s\"", t->label, reason->text);
    t->file_problem = e ? *reason : (struct why){ "" };
    t->retry_at_ms = e ? loop_now_ms(t->loop) + RETRY_MS : 0;
    request_report(t);
}

static void note_spec_numbers(struct task *t)
{
    t->generation = json_integer_value(json_object_get(t->wanted.spec, "generation"));
    t->revision = json_integer_value(json_object_get(t->wanted.spec, "revision"));
}

static void write_files(struct task *t)
{
    struct why reason = { "" };
    err_t e = folder_store(t->dir, t->kind, t->document, t->launches, &reason);

    if (!e)
        e = folder_write_files(t->dir, &t->wanted, &reason);
    if (!e)
        note_spec_numbers(t);
    t->needs_writing = e != ERR_OK;
    note_file_result(t, e, "wanted_not_kept", &reason);
}

static void remove_files(struct task *t)
{
    struct why reason = { "" };
    err_t e = folder_remove(t->dir, &reason);

    t->is_removed = e == ERR_OK;
    if (!e)
        log_event(LOG_INFO, name_event(t, "removed"), "id=%s", t->label);
    note_file_result(t, e, name_event(t, "not_removed"), &reason);
}

/* Takes `document`, which is valid or NULL. */
static void set_document(struct task *t, json_t *document)
{
    json_decref(t->document);
    t->document = document;
    (void)wanted_task_decode(document, &t->wanted, NULL);
}

static bool has_current_status(const struct task *t)
{
    return t->file.status && t->silent_ms < CURRENT_MS;
}

static void check_ready(struct task *t)
{
    if (t->core.state != SUPERVISE_STARTING || !has_current_status(t))
        return;
    t->reason[0] = '\0';
    feed_event(t, SUPERVISE_READY);
}

struct task *task_new(const struct task_options *o, const struct task_kind *kind, const char *owner_id,
                      int64_t index)
{
    struct task *t = mem_new(struct task);

    t->o = o;
    t->loop = o->shared->loop;
    t->kind = kind;
    t->owner_id = mem_strdup(owner_id);
    t->index = index;
    t->id = task_make_id(kind, owner_id, index);
    t->label = index ? t->id : t->owner_id;
    t->dir = mem_printf("%s/processes/%s", o->data_dir, t->id);
    t->status_path = mem_printf("%s/" FOLDER_STATUS, t->dir);
    t->cgroup_id = mem_printf("%s/%s/%.8s", strchr(t->id, '/') + 1, owner_id, o->installation);
    t->pidfd.fd = -1;
    t->timer.fire = on_timer;
    set_document(t, folder_load(t->dir, t->kind, &t->launches));
    note_spec_numbers(t);
    t->needs_writing = true; /* the last agent may have died before it wrote the process's files */
    if (adopt_process(t)) {
        feed_event(t, SUPERVISE_START);
        check_ready(t);
        /* No command restarts a task, and every kind must tolerate a restart. */
        if (program_is_replaced(t->pid))
            feed_event(t, SUPERVISE_RESTART);
    } else {
        kill_children(t);
    }
    return t;
}

void task_free(struct task *t)
{
    unwatch_process(t);
    loop_timer_clear(t->loop, &t->timer);
    json_decref(t->document);
    mem_free(t->owner_id);
    mem_free(t->id);
    mem_free(t->dir);
    mem_free(t->status_path);
    mem_free(t->cgroup_id);
    mem_free(t);
}

void task_start(struct task *t)
{
    if (t->core.state != SUPERVISE_NEW)
        return;
    (void)adopt_process(t);
    feed_event(t, SUPERVISE_START);
}

void task_want(struct task *t, const struct wanted_task *w)
{
    json_t *document = wanted_task_encode(w);
    bool is_changed = !json_equal(document, t->document);
    bool has_new_limits = w->cpus != t->wanted.cpus || w->memory_bytes != t->wanted.memory_bytes;

    set_document(t, document);
    if (is_changed)
        write_files(t);
    if (has_new_limits)
        limit_running_process(t);
    if (is_changed && t->core.state == SUPERVISE_WAITING)
        feed_event(t, SUPERVISE_RESTART); /* the change may be the cure, so the backoff ends */
    if (t->pidfd.fd >= 0 && t->core.state != SUPERVISE_STOPPING && t->endpoint != hash_endpoint(w))
        feed_event(t, SUPERVISE_RESTART);
    feed_event(t, SUPERVISE_WANT_RUN);
    task_start(t);
}

void task_retire(struct task *t)
{
    if (t->core.want_stopped)
        return;
    folder_forget(t->dir, t->kind);
    set_document(t, NULL);
    feed_event(t, SUPERVISE_WANT_STOPPED);
    task_start(t);
}

void task_shutdown(struct task *t)
{
    feed_event(t, SUPERVISE_SHUTDOWN);
    task_start(t);
}

static void read_status(struct task *t)
{
    struct why reason = { "" };
    bool is_news;
    err_t e = status_file_read(&t->file, t->kind, t->status_path, &is_news, &reason);

    t->silent_ms = e ? t->silent_ms + TASK_TICK_MS : 0;
    if (e == ERR_AGAIN)
        return;
    if (e && !t->status_problem.text[0])
        log_event(LOG_WARN, name_event(t, "status_invalid"), "id=%s reason=\"%s\"", t->label,
                  reason.text);
    t->status_problem = reason;
    t->is_status_due |= is_news;
}

static bool is_disk_full(const struct task *t)
{
    struct statvfs st;

    return statvfs(t->dir, &st) == 0 && st.f_blocks && !st.f_bavail;
}

/* On a full disk, a healthy process cannot write its status, and a new one could not either. */
static void kill_if_stuck(struct task *t)
{
    const char *problem = t->status_problem.text;

    if (t->core.state == SUPERVISE_STOPPING)
        t->stopping_ms += TASK_TICK_MS;
    if (t->was_killed)
        return;
    if (t->stopping_ms > t->kind->stop_ms)
        (void)snprintf(t->reason, sizeof(t->reason), "killed because it did not stop within %lld s",
                       (long long)t->kind->stop_ms / 1000);
    else if (t->silent_ms > t->kind->silence_ms && !is_disk_full(t))
        (void)snprintf(t->reason, sizeof(t->reason),
                       "killed because it wrote no valid status for %lld s%s%.200s",
                       (long long)t->kind->silence_ms / 1000, *problem ? ": " : "", problem);
    else
        return;
    log_event(LOG_WARN, name_event(t, "killed"), "id=%s pid=%d reason=\"%s\"", t->label, t->pid,
              t->reason);
    t->was_killed = true;
    signal_process(t, SIGKILL);
}

void task_tick(struct task *t)
{
    int64_t now_ms = loop_now_ms(t->loop);

    if (now_ms >= t->retry_at_ms && t->document && t->needs_writing)
        write_files(t);
    if (now_ms >= t->retry_at_ms && t->core.want_stopped && t->core.state == SUPERVISE_STOPPED)
        remove_files(t);
    if (t->pidfd.fd < 0)
        return;
    if (now_ms >= t->rotate_at_ms) {
        journal_rotate(t->dir, JOURNAL_BYTES_MAX);
        t->rotate_at_ms = now_ms + JOURNAL_MS;
    }
    read_status(t);
    check_ready(t);
    kill_if_stuck(t);
    t->is_status_due |= now_ms - t->reported_ms >= TASK_STATUS_EVERY_MS;
    if (t->is_status_due && t->core.state == SUPERVISE_RUNNING && has_current_status(t))
        request_report(t);
}

static enum task_process_state get_process_state(const struct task *t)
{
    if (t->core.want_stopped)
        return TASK_PROCESS_STOPPING;
    if (t->core.state == SUPERVISE_RUNNING)
        return TASK_PROCESS_RUNNING;
    return !t->core.ever_ready && t->core.failures >= SUPERVISE_FAILURES_MAX ? TASK_PROCESS_FAILED
                                                                             : TASK_PROCESS_STARTING;
}

/* A newer report replaces one that has not been sent yet, so a status is repeated for one tick. */
static json_t *take_due_status(struct task *t, size_t *room)
{
    int64_t now_ms = loop_now_ms(t->loop);

    if (t->core.state != SUPERVISE_RUNNING || !has_current_status(t) || t->file.bytes > *room ||
        (!t->is_status_due && now_ms - t->reported_ms >= TASK_TICK_MS))
        return NULL;
    if (t->is_status_due)
        t->reported_ms = now_ms;
    t->is_status_due = false;
    *room -= t->file.bytes;
    return json_deep_copy(t->file.status); /* another thread sends the report */
}

json_t *task_report(struct task *t, size_t *room)
{
    struct seen_task s = { .id = t->owner_id,
                           .index = t->index,
                           .state = get_process_state(t),
                           .generation = t->generation,
                           .revision = t->revision,
                           .restarts = t->launches > 0 ? t->launches - 1 : 0,
                           .isolation = t->isolation,
                           .status = take_due_status(t, room) };
    char version[VERSION_BYTES];
    json_t *item;

    (void)snprintf(s.reason, sizeof(s.reason), "%.*s", (int)sizeof(s.reason) - 1,
                   t->file_problem.text[0] ? t->file_problem.text : t->reason);
    item = seen_task_encode(&s);
    if (s.state == TASK_PROCESS_RUNNING)
        json_object_set_new(item, "version", json_string(version_of_process(t->pid, version)));
    json_decref(s.status);
    return item;
}

json_t *task_get_status(const struct task *t)
{
    return t->file.status;
}

const char *task_get_failure(const struct task *t)
{
    return t->reason;
}

bool task_is_listed(const struct task *t, const json_t *items)
{
    return task_find_item(items, t->owner_id, t->index);
}

bool task_is_down(const struct task *t)
{
    return t->pidfd.fd < 0;
}

bool task_is_removed(const struct task *t)
{
    return t->is_removed;
}
