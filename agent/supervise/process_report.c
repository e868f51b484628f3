/* Builds the state of a process that the agent reports to klammd. */
#include "agent/supervise/engine.h"
#include "agent/supervise/process_internal.h"
#include "common/fs.h"
#include "common/version.h"

/* What runs was launched for a newer restart than is wanted, and with other properties. */
static bool is_ahead(const struct process *p)
{
    OWNED_MEM char *path = NULL;
    OWNED_BUF text = { 0 };

    if (p->pidfd.fd < 0 || p->launched <= p->wanted.restart || p->wanted.gone || p->wanted.stopped)
        return false;
    path = mem_printf("%s/server.properties", p->dir);
    return fs_read_all(fs_posix(), path, ENGINE_PROPERTIES_BYTES_MAX, &text) ||
           engine_is_outdated(&p->wanted, p->dir, buf_slice(&text));
}

void process_seen(const struct process *p, struct seen_process *ret)
{
    /* One that is to be restarted, or catches up, is not there yet. */
    bool there = p->core.state == SUPERVISE_RUNNING && !sync_under_way(&p->sync) &&
                 !process_is_to_restart(p) && process_was_told(p);
    const char *state = p->core.state == SUPERVISE_RUNNING && !there ? "starting" : supervise_seen(&p->core);
    const char *reason = p->sync.reason[0] ? p->sync.reason : p->reason;

    *ret = (struct seen_process){
        .id = mem_strdup(p->wanted.id), .state = mem_strdup(state),
        .reason = *reason ? mem_strdup(reason) : NULL,
        .revision = p->wanted.revision, .files_revision = p->handed ? p->wanted.files_revision : 0,
        .applied_revision = access_applied(&p->access), .confirms = !p->access.is_legacy,
        .used_bytes = p->usage.used_bytes, .total_bytes = p->usage.total_bytes,
        .replicas = p->usage.replicas, .ahead = is_ahead(p), .figures = p->usage.figures,
        .going = p->wanted.gone && !process_is_gone(p),
        .throughput = p->pidfd.fd >= 0 ? p->throughput : (struct throughput){ 0 },
    };
    process_objects_report(p, ret);
    process_volume_report(p, ret);
}

void process_tell_place(const struct process *p, json_t *seen)
{
    char version[VERSION_BYTES];

    json_object_set_new(seen, "cluster", json_string(p->wanted.cluster_name));
    json_object_set_new(seen, "address", json_string(p->wanted.address));
    process_host_report(p, seen);
    if (p->pidfd.fd >= 0)
        json_object_set_new(seen, "isolation", isolation_report_encode(&p->isolation));
    if (p->pidfd.fd >= 0 && p->core.state == SUPERVISE_RUNNING) /* a new child may not have called exec yet */
        json_object_set_new(seen, "version", json_string(version_of_process(p->pid, version)));
}

void process_report_replicas(const struct process *p, json_t *seen, size_t *event_budget)
{
    if (p->replicas)
        replica_watch_report(p->replicas, seen, event_budget);
    view_watch_report(p->view, seen);
    if (p->replicas && p->core.state != SUPERVISE_RUNNING && p->core.failures && p->reason[0])
        json_object_set_new(seen, "down", json_true());
    if (space_guard_has_stopped(p->o->space_guard, p->dir))
        json_object_set_new(seen, "writesStopped", json_true());
}
