#include "agent/supervise/process.h"

#include <signal.h>
#include <stdio.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "agent/network/addresses.h"
#include "agent/supervise/graves.h"
#include "agent/supervise/handed.h"
#include "agent/supervise/journal.h"
#include "agent/supervise/process_internal.h"
#include "agent/supervise/process_metrics.h"
#include "agent/supervise/process_volume.h"
#include "agent/supervise/spawn.h"
#include "agent/supervise/wanted_file.h"
#include "agent/watch/notice.h"
#include "api/kafka/routes.h"
#include "common/fs.h"
#include "common/log.h"
#include "common/rng.h"

enum { SPAWN_FAILED_CODE = 125, JOURNAL_MS = 30000 };

static void feed(struct process *p, struct supervise_event e);

static void feed_type(struct process *p, enum supervise_event_type type, int code)
{
    feed(p, (struct supervise_event){ .type = type, .code = code,
                                      .formatted = process_volume_is_formatted(p) });
}

/* The last line of its log says best why it ended. */
static void note_reason(struct process *p, int code)
{
    char line[PROCESS_REASON_BYTES - sizeof("exited with code -2147483648: ")];

    if (journal_last_line(p->dir, line, sizeof(line)))
        (void)snprintf(p->reason, sizeof(p->reason), "exited with code %d: %s", code, line);
    else
        (void)snprintf(p->reason, sizeof(p->reason), "exited with code %d", code);
}

/* Leaders need not wait for the session to end. One that stopped as asked has handed over itself, and a
 * cluster that is deleted leads nothing. */
static void tell_of_death(struct process *p, int code)
{
    int64_t epoch = p->probe.broker && code && !p->wanted.gone ? notice_epoch(p->dir) : -1;

    if (epoch >= 0)
        notice_begin(&p->notice, p->wanted.voters, p->wanted.node_id, epoch);
}

static void on_pidfd(struct loop_watch *w, uint32_t events)
{
    struct process *p = container_of(w, struct process, pidfd);
    int code = spawn_exit_code(p->pid);

    (void)events;
    loop_unwatch(p->o->loop, &p->pidfd);
    close(p->pidfd.fd);
    p->pidfd.fd = -1;
    access_stopped(&p->access);
    probe_end(&p->probe);
    pulse_end(&p->pulse);
    usage_end(&p->usage);
    p->view = view_watch_free(p->view);
    sync_end(&p->sync);
    if (p->core.state == SUPERVISE_STARTING || p->core.state == SUPERVISE_RUNNING || code)
        note_reason(p, code);
    if (p->core.state != SUPERVISE_FORMATTING) {
        log_event(LOG_INFO, "process_exited", "id=%s pid=%d code=%d", p->wanted.id, p->pid, code);
        tell_of_death(p, code);
    }
    feed_type(p, SUPERVISE_EXITED, code);
}

static bool watch(struct process *p, int fd)
{
    p->pidfd = (struct loop_watch){ fd, EPOLLIN, on_pidfd };
    return loop_watch(p->o->loop, &p->pidfd) == ERR_OK;
}

/* Said again with every look at the journal: interfaces come and go, and neighbours forget. */
static void hold_address(struct process *p)
{
    struct why reason = { "" };

    p->addressed = p->wanted.gone || p->wanted.stopped || process_host_hold(p, &reason) == ERR_OK;
    if (!p->addressed)
        log_event(LOG_ERROR, "address_not_held", "id=%s reason=\"%s\"", p->wanted.id, reason.text);
}

/* The same. */
static void monitor(struct process *p)
{
    struct why reason = { "" };

    p->monitored = p->wanted.gone ||
                   exporters_want(&p->exporters, process_listens_at(p), &p->wanted.monitoring, &reason);
    if (!p->monitored)
        log_event(LOG_ERROR, "monitoring_not_switched", "id=%s reason=\"%s\"", p->wanted.id, reason.text);
}

/* The same. */
static void hand_files(struct process *p)
{
    struct why reason = { "" };

    p->handed = p->wanted.gone || access_write(&p->access, &p->wanted, &reason) == ERR_OK;
    if (p->handed && !p->wanted.gone)
        p->handed = store_access_write_files(&p->wanted, p->dir, &reason) == ERR_OK;
    if (!p->handed)
        log_event(LOG_ERROR, "files_not_handed", "id=%s reason=\"%s\"", p->wanted.id, reason.text);
    if (handed_security(p->wanted.files, p->security, &reason))
        log_event(LOG_ERROR, "certificate_unusable", "id=%s reason=\"%s\"", p->wanted.id, reason.text);
}

/* What is said to a running process by files. */
static void tell_by_files(struct process *p)
{
    hold_address(p);
    process_volume_limit(p);
    monitor(p);
    hand_files(p);
    process_update_throughput(p);
}

/* One that the agent before started as it died: it was not to be found yet, but it holds the lock. */
static bool is_here_already(struct process *p, err_t e, int *ret_fd)
{
    p->adopted = e == ERR_BUSY && spawn_find(p->dir, &p->pid, ret_fd, &p->launched);
    if (p->adopted)
        process_adopt(p);
    return p->adopted;
}

/* Formats or launches; what cannot be started has ended, with a code of our own. */
static void spawn(struct process *p, bool format)
{
    struct why reason = { "" };
    int fd = -1;
    err_t e = process_launch(p, format, &fd, &reason);
    bool adopted = is_here_already(p, e, &fd);

    if (e == ERR_AGAIN && (p->host.is_waiting || p->volume.is_waiting || p->objects.is_waiting)) {
        probe_end(&p->probe);
        feed_type(p, SUPERVISE_BLOCKED, 0);
        return;
    }
    if (e && !adopted) {
        (void)snprintf(p->reason, sizeof(p->reason), "%s", reason.text);
        log_event(LOG_ERROR, "spawn_failed", "id=%s reason=\"%s\"", p->wanted.id, reason.text);
        feed_type(p, SUPERVISE_EXITED, SPAWN_FAILED_CODE);
        return;
    }
    if (!format || adopted)
        log_event(LOG_INFO, adopted ? "process_adopted" : "process_launched", "id=%s pid=%d", p->wanted.id,
                  p->pid);
    if (watch(p, fd))
        return;
    log_event(LOG_ERROR, "watch_failed", "id=%s pid=%d", p->wanted.id, p->pid);
    (void)syscall(SYS_pidfd_send_signal, fd, SIGKILL, NULL, 0);
    close(fd);
    p->pidfd.fd = -1;
    feed_type(p, SUPERVISE_EXITED, SPAWN_FAILED_CODE);
}

static void signal_process(struct process *p, int number)
{
    if (p->pidfd.fd >= 0 && syscall(SYS_pidfd_send_signal, p->pidfd.fd, number, NULL, 0) < 0)
        log_event(LOG_WARN, "signal_failed", "id=%s signal=%d", p->wanted.id, number);
}

/* The core knows of nothing that runs. But a child of an agent before, caught between its fork and its
 * pid file, may have come to light since: it holds the lock, and is killed here. */
static err_t make_sure_it_is_dead(struct process *p, struct why *reterr)
{
    int64_t launched;
    int fd, lock;

    if (!fs_exists(p->dir))
        return ERR_OK;
    if (spawn_find(p->dir, &p->pid, &fd, &launched)) {
        (void)syscall(SYS_pidfd_send_signal, fd, SIGKILL, NULL, 0);
        close(fd);
    }
    lock = spawn_lock(p->dir);
    if (lock < 0)
        return why(reterr, ERR_BUSY, "%s: a process is still running in this directory", p->dir);
    close(lock); /* this loop alone starts processes here */
    return ERR_OK;
}

static void remove_volume(struct process *p)
{
    struct why reason = { "" };
    err_t e = make_sure_it_is_dead(p, &reason);

    process_volume_leave(p);
    if (!e)
        e = address_release(p->dir, &reason);
    if (!e)
        e = cgroup_remove(p->dir, &reason);
    if (!e && fs_exists(p->dir))
        graves_add(p->o->volumes->data_dir, p->wanted.id, p->wanted.revision);
    if (!e)
        e = process_volume_remove(p, &reason);
    if (e) {
        (void)snprintf(p->reason, sizeof(p->reason), "%s", reason.text);
        log_event(LOG_ERROR, "volume_remove_failed", "id=%s reason=\"%s\"", p->wanted.id, reason.text);
    } else {
        log_event(LOG_INFO, "volume_removed", "id=%s revision=%lld", p->wanted.id,
                  (long long)p->wanted.revision);
    }
    feed_type(p, SUPERVISE_REMOVED, e != ERR_OK);
}

/* The agent ends and its processes with it: no mount and no cgroup stays for who may never come back, and no
 * address, for another node may have the process by then. */
static void release(struct process *p)
{
    struct why reason;

    if (address_release(p->dir, &reason))
        log_event(LOG_ERROR, "address_not_released", "id=%s reason=\"%s\"", p->wanted.id, reason.text);
    process_volume_release(p);
    if (cgroup_remove(p->dir, &reason))
        log_event(LOG_ERROR, "cgroup_not_removed", "id=%s reason=\"%s\"", p->wanted.id, reason.text);
}

static void feed(struct process *p, struct supervise_event e)
{
    unsigned effects;

    e.now_ms = loop_now_ms(p->o->loop);
    rng_system(&e.random, sizeof(e.random));
    effects = supervise_step(&p->core, &e);
    if (effects & SUPERVISE_SET_TIMER)
        loop_timer_set(p->o->loop, &p->timer, p->core.timer_ms);
    else if (effects)
        loop_timer_clear(p->o->loop, &p->timer);
    if (effects && p->core.state == SUPERVISE_STOPPED)
        release(p);
    if (effects & SUPERVISE_REPORT)
        p->o->changed(p->o->ctx);
    if (effects & SUPERVISE_PROBE)
        probe_begin(&p->probe);
    if (effects & SUPERVISE_TERM)
        signal_process(p, SIGTERM);
    if (effects & SUPERVISE_KILL)
        signal_process(p, SIGKILL);
    /* These feed again: they come last. */
    if (effects & (SUPERVISE_FORMAT | SUPERVISE_LAUNCH))
        spawn(p, effects & SUPERVISE_FORMAT);
    if (effects & SUPERVISE_REMOVE)
        remove_volume(p);
}

static void on_timer(struct loop_timer *t)
{
    feed_type(container_of(t, struct process, timer), SUPERVISE_TIMER, 0);
}

static void on_journal(struct loop_timer *t)
{
    struct process *p = container_of(t, struct process, journal);

    journal_rotate(p->dir, JOURNAL_BYTES_MAX);
    loop_timer_in(p->o->loop, t, JOURNAL_MS);
    if (p->pidfd.fd >= 0)
        hold_address(p);
    process_update_throughput(p);
    if (process_was_told(p))
        return;
    tell_by_files(p);
    if (process_was_told(p))
        p->o->changed(p->o->ctx);
}

static void restart(struct process *p)
{
    log_event(LOG_INFO, "process_restarts", "id=%s pid=%d restart=%lld", p->wanted.id, p->pid,
              (long long)p->wanted.restart);
    sync_end(&p->sync);
    feed_type(p, SUPERVISE_RESTART, 0);
}

/* One that was launched here and is not ready serves nobody: it is not waited with. */
static void restart_when_due(struct process *p)
{
    bool ready = p->core.state == SUPERVISE_RUNNING;

    if (p->pidfd.fd < 0 && p->launched < p->wanted.restart)
        feed_type(p, SUPERVISE_RESTART, 0); /* one that fails is tried anew at once */
    if (!process_is_to_restart(p) || (p->adopted && !ready)) /* on_ready looks again */
        return;
    if (p->probe.broker && ready)
        sync_begin(&p->sync, SYNC_MAY_STOP);
    else
        restart(p);
}

void process_follow_address(struct process *p)
{
    enum relocation_action action = process_host_decide(p);

    process_host_restore(p);
    if (action == RELOCATION_NOTHING)
        return;
    if (action == RELOCATION_LAUNCH) {
        p->host.is_waiting = false;
        p->reason[0] = '\0';
        feed_type(p, SUPERVISE_RESTART, 0);
    } else if (p->core.state == SUPERVISE_STARTING || p->core.state == SUPERVISE_RUNNING) {
        log_event(LOG_INFO, "process_changes_address", "id=%s from=%s", p->wanted.id, p->host.launched);
        restart(p);
    }
    if (action == RELOCATION_RESTART_QUICKLY)
        feed_type(p, SUPERVISE_HURRY, 0);
}

static void on_volume_ready(struct process *p)
{
    if (p->pidfd.fd < 0)
        feed_type(p, SUPERVISE_RESTART, 0);
    else
        restart_when_due(p);
}

static void on_sync_reached(struct sync *s)
{
    struct process *p = container_of(s, struct process, sync);

    if (process_is_to_restart(p))
        restart(p);
    else
        p->o->changed(p->o->ctx);
}

static void on_sync_waits(struct sync *s)
{
    struct process *p = container_of(s, struct process, sync);

    log_event(LOG_INFO, "process_waits", "id=%s reason=\"%s\"", p->wanted.id, s->reason);
    p->o->changed(p->o->ctx);
}

static void on_usage(struct usage *u)
{
    struct process *p = container_of(u, struct process, usage);

    p->o->changed(p->o->ctx);
}

static void on_ready(struct probe *probe)
{
    struct process *p = container_of(probe, struct process, probe);

    log_event(LOG_INFO, "process_ready", "id=%s pid=%d", p->wanted.id, p->pid);
    p->reason[0] = '\0';
    pulse_begin(&p->pulse, p->pid);
    if (p->probe.broker) {
        sync_begin(&p->sync, SYNC_CAUGHT_UP);
        usage_begin(&p->usage);
        view_watch_free(p->view);
        p->view = view_watch_new(&(struct view_watch_options){
            p->o->loop, p->wanted.address, p->wanted.port, p->wanted.node_id, p->security, p->o->changed,
            p->o->ctx });
    }
    feed_type(p, SUPERVISE_READY, 0);
    restart_when_due(p);
}

/* Its end closes its connections, so clients look elsewhere; what it leads moves as at any death. */
static void on_still(struct pulse *pulse)
{
    struct process *p = container_of(pulse, struct process, pulse);

    if (process_host_is_missing(p)) { /* the question could not reach it */
        pulse_begin(&p->pulse, p->pid);
        return;
    }
    log_event(LOG_WARN, "process_stands_still", "id=%s pid=%d silence_ms=%d", p->wanted.id, p->pid,
              PULSE_SILENCE_MS);
    signal_process(p, SIGKILL);
}

static void on_start(struct loop_task *t)
{
    struct process *p = container_of(t, struct process, start);
    int fd = -1;
    bool alive = spawn_find(p->dir, &p->pid, &fd, &p->launched) && watch(p, fd);

    p->adopted = alive;
    if (alive) {
        log_event(LOG_INFO, "process_adopted", "id=%s pid=%d", p->wanted.id, p->pid);
        process_adopt(p);
        process_volume_adopt(p);
    } else {
        access_stopped(&p->access);
    }
    if (alive || !p->held)
        feed(p, (struct supervise_event){ .type = SUPERVISE_START, .alive = alive,
                                          .formatted = process_volume_is_formatted(p) });
}

void process_hold(struct process *p, bool hold)
{
    if (p->held && !hold && p->core.state == SUPERVISE_NEW)
        loop_defer(p->o->loop, &p->start);
    p->held = hold && (p->wanted.files || p->wanted.objects);
}

static pid_t find_broker(void *ctx, bool *ret_is_ready)
{
    const struct process *p = ctx;

    *ret_is_ready = p->core.state == SUPERVISE_RUNNING;
    return p->pidfd.fd >= 0 ? p->pid : 0;
}

static void signal_broker(void *ctx, int number)
{
    signal_process(ctx, number);
}

static void on_replicas_changed(void *ctx)
{
    const struct process *p = ctx;

    p->o->changed(p->o->ctx);
}

err_t process_new(const struct process_options *o, struct wanted_process *w, struct process **ret,
                  struct why *reterr)
{
    struct process *p = mem_new(struct process);
    err_t e = ERR_OK;

    p->o = o;
    p->pidfd.fd = -1;
    p->dir = volume_path(o->volumes->data_dir, w->id);
    p->timer.fire = on_timer;
    p->journal.fire = on_journal;
    p->start.run = on_start;
    /* A tombstone of what was never here, or is gone already, leaves no trace. */
    if (!w->gone || fs_exists(p->dir))
        e = wanted_file_keep(p->dir, w, reterr);
    if (e && !w->gone) { /* a tombstone is obeyed on a full disk too */
        mem_free(p->dir);
        mem_free(p);
        return e;
    }
    p->wanted = *w;
    *w = (struct wanted_process){ 0 };
    p->core.want_gone = p->wanted.gone;
    p->core.want_stopped = p->wanted.stopped;
    p->exporters = (struct exporters){ .loop = o->loop, .id = p->wanted.id, .dir = p->dir };
    p->security = kf_security_new();
    p->routes = mem_printf("%s/files/" WANTED_ROUTES, p->dir);
    routes_add(p->routes);
    engine_read_host(p->dir, p->host.launched);
    access_begin(&p->access, o->loop, p->dir, o->volumes->data_dir, o->changed, o->ctx);
    process_volume_begin(p, on_volume_ready);
    tell_by_files(p);
    p->probe = (struct probe){ .node_id = p->wanted.node_id, .broker = !strcmp(p->wanted.kind, "broker"),
                               .ready = on_ready };
    p->pulse = (struct pulse){ .still = on_still };
    p->usage = (struct usage){ .node_id = p->wanted.node_id, .changed = on_usage };
    p->sync = (struct sync){ .node_id = p->wanted.node_id, .reached = on_sync_reached,
                             .waits = on_sync_waits };
    p->probe.link = p->pulse.link = p->usage.link = p->sync.link =
        (struct kf_link){ .loop = o->loop, .host = p->wanted.address, .port = p->wanted.port,
                          .security = p->security, .client_id = "klamm-agent" };
    p->notice = (struct notice){ .loop = o->loop, .security = p->security };
    if (p->probe.broker)
        p->replicas = replica_watch_new(&(struct replica_watch_options){
            o->loop, p->dir, find_broker, signal_broker, on_replicas_changed, p });
    loop_defer(o->loop, &p->start);
    loop_timer_in(o->loop, &p->journal, JOURNAL_MS);
    *ret = p;
    return ERR_OK;
}

struct process *process_free(struct process *p)
{
    if (!p)
        return NULL;
    probe_end(&p->probe);
    pulse_end(&p->pulse);
    usage_end(&p->usage);
    exporters_end(&p->exporters);
    sync_end(&p->sync);
    notice_end(&p->notice);
    access_end(&p->access);
    process_volume_end(p);
    replica_watch_free(p->replicas);
    view_watch_free(p->view);
    space_guard_remove(p->o->space_guard, p->dir);
    loop_timer_clear(p->o->loop, &p->timer);
    loop_timer_clear(p->o->loop, &p->journal);
    loop_undefer(p->o->loop, &p->start);
    if (p->pidfd.fd >= 0) {
        loop_unwatch(p->o->loop, &p->pidfd);
        close(p->pidfd.fd);
    }
    kf_security_free(p->security);
    routes_remove(p->routes);
    mem_free(p->routes);
    wanted_done(&p->wanted);
    explicit_bzero(&p->objects, sizeof(p->objects));
    mem_free(p->dir);
    mem_free(p);
    return NULL;
}

/* Of the same wish: whatever else the process is about, who may log in changes now. */
static void take_files(struct process *p, struct wanted_process *w)
{
    struct why reason;
    json_t *old = p->wanted.files;

    p->wanted.files = w->files;
    p->wanted.files_revision = w->files_revision;
    p->wanted.shares_identities = w->shares_identities;
    w->files = old;
    if (wanted_file_keep(p->dir, &p->wanted, &reason)) /* klammd says it again to the next agent */
        log_event(LOG_ERROR, "wanted_not_kept", "id=%s reason=\"%s\"", p->wanted.id, reason.text);
    hand_files(p);
    p->o->changed(p->o->ctx);
}

void process_want(struct process *p, struct wanted_process *w)
{
    struct why reason;

    process_hold(p, false);
    if (w->revision == p->wanted.revision && access_is_update(&p->wanted, w) && !p->wanted.gone)
        take_files(p, w);
    process_want_throughput(p, w);
    process_want_level(p, w);
    process_objects_want(p, w);
    if (process_host_take(p, w)) {
        monitor(p);
        process_follow_address(p);
    }
    /* Older or the same: a stale instruction does nothing. And nothing comes back from gone. */
    if (w->revision <= p->wanted.revision || (p->wanted.gone && !w->gone))
        return;
    if (wanted_file_keep(p->dir, w, &reason)) {
        log_event(LOG_ERROR, "wanted_not_kept", "id=%s reason=\"%s\"", w->id, reason.text);
        if (!w->gone && access_is_update(&p->wanted, w))
            take_files(p, w);
        if (!w->gone) /* klammd says it again with the next poll */
            return;
    }
    wanted_done(&p->wanted);
    p->wanted = *w;
    *w = (struct wanted_process){ 0 };
    p->probe.link.host = p->pulse.link.host = p->sync.link.host = p->usage.link.host = p->wanted.address;
    p->probe.link.port = p->pulse.link.port = p->sync.link.port = p->usage.link.port = p->wanted.port;
    p->exporters.id = p->wanted.id;
    if (p->wanted.gone) {
        exporters_end(&p->exporters);
        notice_end(&p->notice);
        sync_end(&p->sync);
        feed_type(p, SUPERVISE_WANT_GONE, 0);
        return;
    }
    tell_by_files(p);
    if (p->wanted.stopped)
        sync_end(&p->sync);
    feed_type(p, p->wanted.stopped ? SUPERVISE_WANT_STOPPED : SUPERVISE_WANT_RUN, 0);
    process_follow_address(p);
    restart_when_due(p);
    p->o->changed(p->o->ctx);
}

static bool is_superseded(const struct process *p, const json_t *clusters)
{
    struct str cluster = str_make(p->wanted.id, strcspn(p->wanted.id, "/"));

    for (size_t i = 0; i < json_array_size(clusters); i++)
        if (json_is_string(json_array_get(clusters, i)) &&
            str_is(cluster, json_string_value(json_array_get(clusters, i))))
            return true;
    return false;
}

void process_take_objects(struct process *p, const json_t *response)
{
    struct why reason;

    if (!p->wanted.gone && !p->wanted.stopped && is_superseded(p, json_object_get(response, "superseded"))) {
        log_event(LOG_WARN, "process_superseded", "id=%s", p->wanted.id);
        p->wanted.stopped = true;
        if (wanted_file_keep(p->dir, &p->wanted, &reason))
            log_event(LOG_ERROR, "wanted_not_kept", "id=%s reason=\"%s\"", p->wanted.id, reason.text);
        sync_end(&p->sync);
        feed_type(p, SUPERVISE_WANT_STOPPED, 0);
    }
    if (process_objects_take_key(p, json_object_get(response, "objectKeys")))
        on_volume_ready(p);
}

void process_shutdown(struct process *p)
{
    process_hold(p, false);
    feed_type(p, SUPERVISE_SHUTDOWN, 0);
}

const char *process_id(const struct process *p)
{
    return p->wanted.id;
}

const char *process_address(const struct process *p, uint16_t *ret_port,
                            const struct kf_security **ret_security)
{
    *ret_port = p->wanted.port;
    *ret_security = p->security;
    return p->wanted.address;
}

struct kf_security *process_cluster_security(const struct process *p, const char *cluster_id)
{
    struct kf_security *s;

    if (p->wanted.gone || (cluster_id && strcmp(p->wanted.cluster_id, cluster_id) != 0))
        return NULL;
    s = kf_security_new();
    (void)handed_security(p->wanted.files, s, NULL);
    return s;
}

bool process_is_controller(const struct process *p)
{
    return !p->probe.broker;
}

void process_want_replicas(struct process *p, const json_t *replicas)
{
    if (p->replicas)
        replica_watch_want(p->replicas, json_object_get(replicas, p->wanted.id));
}

bool process_shares_identities(const struct process *p)
{
    return p->wanted.shares_identities;
}

bool process_is_gone(const struct process *p)
{
    return p->core.state == SUPERVISE_GONE;
}

bool process_is_wanted_anew(const struct process *p, const struct wanted_process *w)
{
    return process_is_gone(p) && !w->gone && w->revision > p->wanted.revision;
}

bool process_is_down(const struct process *p)
{
    return p->pidfd.fd < 0 && p->core.state != SUPERVISE_NEW;
}
