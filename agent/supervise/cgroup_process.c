#include "agent/supervise/cgroup_process.h"

#include "agent/supervise/cgroup_io.h"
#include "agent/supervise/process_internal.h"
#include "agent/supervise/wanted_file.h"
#include "common/log.h"

void process_limit_throughput(struct process *p)
{
    struct throughput before = p->throughput;
    int64_t mib = p->wanted.throughput_mib;

    if (p->wanted.gone || strcmp(p->wanted.kind, "broker") != 0)
        return;
    p->throughput = cgroup_io_limit(p->o->cgroups, p->dir, p->wanted.id, p->pid, mib);
    if (before.mib == p->throughput.mib && strcmp(before.problem, p->throughput.problem) == 0)
        return;
    if (mib && p->throughput.problem[0])
        log_event(LOG_ERROR, "throughput_not_limited", "id=%s reason=\"%s\"", p->wanted.id,
                  p->throughput.problem);
    if (mib || before.mib)
        p->o->changed(p->o->ctx);
}

void process_update_throughput(struct process *p)
{
    if (p->pidfd.fd >= 0 && (p->throughput.mib != p->wanted.throughput_mib || p->throughput.problem[0]))
        process_limit_throughput(p);
}

void process_want_throughput(struct process *p, const struct wanted_process *w)
{
    struct why reason;

    if (w->revision != p->wanted.revision || w->throughput_mib == p->wanted.throughput_mib || p->wanted.gone)
        return;
    p->wanted.throughput_mib = w->throughput_mib;
    if (wanted_file_keep(p->dir, &p->wanted, &reason))
        log_event(LOG_ERROR, "wanted_not_kept", "id=%s reason=\"%s\"", p->wanted.id, reason.text);
    process_update_throughput(p);
}
