#include "agent/watch/replica_watch.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "agent/watch/verify.h"
#include "common/clock.h"
#include "common/fs.h"
#include "common/log.h"
#include "common/mem.h"

enum {
    READ_MS = 1000,
    VERIFYING_READ_MS = 200,
    IDLE_WAIT_MS = 1000,
    STATUS_BYTES_MAX = 1 << 20,
    PROC_STATUS_BYTES_MAX = 65536,
};

struct replica_watch {
    struct replica_watch_options o;
    char *data_dir, *path;
    struct loop_timer timer;
    json_t *status;   /* as last read; NULL if that failed */
    json_t *problems; /* as last reported */
    json_t *events;   /* not yet acknowledged by klammd */
    json_t *newest;   /* the last event that was added to them */
    pid_t last_pid, ended_pid;
    struct verify verify;
    /* While a thread reads the file. */
    bool is_reading, is_abandoned;
    atomic_bool is_file_open;
    pid_t reading_for;
    json_t *result;
    bool has_io_error;
    struct loop_task read_done;
};

static void destroy_watch(struct replica_watch *w)
{
    json_decref(w->status);
    json_decref(w->problems);
    json_decref(w->events);
    json_decref(w->newest);
    verify_progress_done(&w->verify.progress);
    mem_free(w->data_dir);
    mem_free(w->path);
    mem_free(w);
}

/* A stale file can name a pid that a broker of an older release has now. */
static bool blocks_sigusr1(pid_t pid)
{
    static const char label[] = "\nSigBlk:";
    OWNED_MEM char *path = mem_printf("/proc/%d/status", (int)pid);
    OWNED_BUF text = { 0 };
    const char *line =
        fs_read_proc(path, PROC_STATUS_BYTES_MAX, &text) ? NULL : strstr(buf_text(&text), label);

    return line && (strtoull(line + strlen(label), NULL, 16) >> (SIGUSR1 - 1) & 1);
}

/* Whether event `a` is `b` or precedes it in the same run of the broker. */
static bool is_not_after(const json_t *a, const json_t *b)
{
    return json_equal(json_object_get(a, "incarnation"), json_object_get(b, "incarnation")) &&
           json_integer_value(json_object_get(a, "number")) <=
               json_integer_value(json_object_get(b, "number"));
}

/* Also takes those of a broker that has ended. Returns whether any were new. */
static bool collect_events(struct replica_watch *w)
{
    json_t *event;
    bool found = false;
    size_t i;

    json_array_foreach (json_object_get(w->status, "events"), i, event) {
        if (json_object_set(event, "incarnation", json_object_get(w->status, "incarnation")) ||
            is_not_after(event, w->newest))
            continue;
        if (json_array_size(w->events) == REPLICA_EVENTS_KEPT)
            json_array_remove(w->events, 0);
        json_array_append_new(w->events, json_deep_copy(event));
        json_decref(w->newest);
        w->newest = json_incref(event);
        found = true;
    }
    return found;
}

static bool update_problems(struct replica_watch *w, const json_t *status)
{
    json_t *problems = verify_read_problems(status);
    bool changed = problems != w->problems && !json_equal(problems, w->problems);

    json_decref(w->problems);
    w->problems = problems;
    return changed;
}

static bool advance_verification(struct replica_watch *w, struct verify_view *view)
{
    const struct verify_progress before = w->verify.progress, *now = &w->verify.progress;

    if (!verify_is_active(&w->verify))
        return false;
    view->accepts_signal = view->pid && now->state == VERIFY_WAITING && blocks_sigusr1((pid_t)view->pid);
    view->mono_ms = loop_now_ms(w->o.loop);
    view->wall_ms = clock_wall_ms();
    if (verify_step(&w->verify, view))
        w->o.send_signal(w->o.ctx, SIGUSR1);
    return now->state != before.state || now->bytes_done != before.bytes_done ||
           now->bytes_total != before.bytes_total || now->repairs != before.repairs;
}

static void evaluate_status(struct replica_watch *w)
{
    struct verify_view view = { 0 };
    bool changed = collect_events(w);

    view.pid = w->o.find_broker(w->o.ctx, &view.is_ready);
    if (view.pid && json_integer_value(json_object_get(w->status, "pid")) == view.pid)
        view.status = w->status;
    changed |= update_problems(w, view.status);
    changed |= advance_verification(w, &view);
    if (changed)
        w->o.changed(w->o.ctx);
}

/* An idle broker would notice only at its next write. The agent mounts the volume again at the restart. */
static void end_broker_without_directory(struct replica_watch *w)
{
    bool is_ready;
    pid_t pid = w->o.find_broker(w->o.ctx, &is_ready);

    if (!w->has_io_error || !pid || pid != w->reading_for || pid == w->ended_pid)
        return;
    log_event(LOG_ERROR, "log_directory_failed", "dir=%s pid=%d", w->data_dir, (int)pid);
    w->ended_pid = pid;
    w->o.send_signal(w->o.ctx, SIGKILL);
}

static void on_read_done(struct loop_task *t)
{
    struct replica_watch *w = container_of(t, struct replica_watch, read_done);

    json_decref(w->status);
    w->status = w->result;
    w->is_reading = false;
    if (w->is_abandoned) {
        destroy_watch(w);
        return;
    }
    end_broker_without_directory(w);
    evaluate_status(w);
}

json_t *replica_watch_load_status(const char *path)
{
    OWNED_BUF text = { 0 };

    if (fs_read_untrusted(path, STATUS_BYTES_MAX, &text))
        return NULL;
    return json_loadb(buf_text(&text), text.n, 0, NULL);
}

static void *read_file(void *arg)
{
    struct replica_watch *w = arg;
    struct stat ignored;

    w->result = replica_watch_load_status(w->path);
    w->has_io_error = stat(w->data_dir, &ignored) < 0 && errno == EIO;
    atomic_store(&w->is_file_open, false);
    loop_post(w->o.loop, &w->read_done);
    return NULL;
}

static bool start_reading(struct replica_watch *w, pid_t pid)
{
    pthread_t thread;

    w->reading_for = pid;
    atomic_store(&w->is_file_open, true);
    w->is_reading = pthread_create(&thread, NULL, read_file, w) == 0;
    if (w->is_reading)
        pthread_detach(thread);
    else
        atomic_store(&w->is_file_open, false);
    return w->is_reading;
}

/* The file is read once more after the broker's exit, for its last events. */
static void on_timer(struct loop_timer *t)
{
    struct replica_watch *w = container_of(t, struct replica_watch, timer);
    bool is_ready;
    pid_t pid = w->o.find_broker(w->o.ctx, &is_ready);

    loop_timer_in(w->o.loop, t, verify_is_active(&w->verify) ? VERIFYING_READ_MS : READ_MS);
    if (w->is_reading || (!pid && !w->last_pid) || !start_reading(w, pid))
        evaluate_status(w); /* deadlines pass without a file too */
    w->last_pid = pid;
}

static void acknowledge_events(struct replica_watch *w, const json_t *last)
{
    size_t count = json_array_size(w->events);

    while (count && !is_not_after(json_array_get(w->events, count - 1), last))
        count--;
    for (; count; count--)
        json_array_remove(w->events, 0);
}

void replica_watch_want(struct replica_watch *w, const json_t *wanted)
{
    struct verify_progress asked;

    acknowledge_events(w, json_object_get(wanted, "lastEvent"));
    if (!verify_progress_decode(json_object_get(wanted, "verification"), &asked)) {
        if (verify_is_active(&w->verify)) /* klammd no longer waits for it */
            verify_progress_done(&w->verify.progress);
    } else if (asked.id == w->verify.progress.id) {
        verify_progress_done(&asked);
    } else {
        verify_begin(&w->verify, &asked, loop_now_ms(w->o.loop));
        loop_timer_in(w->o.loop, &w->timer, 0);
    }
}

void replica_watch_report(const struct replica_watch *w, json_t *seen, size_t *event_budget)
{
    json_t *events = json_array();

    /* Copies, because another thread sends the report. */
    for (size_t i = 0; i < json_array_size(w->events) && *event_budget; i++, --*event_budget)
        json_array_append_new(events, json_deep_copy(json_array_get(w->events, i)));
    if (json_array_size(events))
        json_object_set(seen, "replicaEvents", events);
    json_decref(events);
    if (w->problems)
        json_object_set_new(seen, "problems", json_deep_copy(w->problems));
    if (w->verify.progress.id) {
        json_t *progress = verify_progress_encode(&w->verify.progress);

        json_object_set_new(seen, "verification", json_deep_copy(progress));
        json_decref(progress);
    }
}

void replica_watch_wait_idle(const struct replica_watch *w)
{
    for (int ms = 0; ms < IDLE_WAIT_MS && atomic_load(&w->is_file_open); ms++)
        (void)poll(NULL, 0, 1);
}

struct replica_watch *replica_watch_new(const struct replica_watch_options *o)
{
    struct replica_watch *w = mem_new(struct replica_watch);

    w->o = *o;
    w->data_dir = mem_printf("%s/data", o->dir);
    w->path = mem_printf("%s/replica-status.json", w->data_dir);
    w->events = json_array();
    w->timer.fire = on_timer;
    w->read_done.run = on_read_done;
    loop_timer_in(o->loop, &w->timer, VERIFYING_READ_MS);
    return w;
}

struct replica_watch *replica_watch_free(struct replica_watch *w)
{
    if (!w)
        return NULL;
    loop_timer_clear(w->o.loop, &w->timer);
    if (w->is_reading)
        w->is_abandoned = true;
    else
        destroy_watch(w);
    return NULL;
}
