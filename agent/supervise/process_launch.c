/* Prepares a process's directory and cgroup, and starts or adopts the broker program. */
#include "agent/supervise/engine.h"
#include "agent/supervise/journal.h"
#include "agent/supervise/process_internal.h"
#include "agent/supervise/process_volume.h"
#include "agent/supervise/spawn.h"
#include "common/log.h"

/* The volume is this process' own, its properties are those of the newest wish. */
static err_t prepare(struct process *p, struct why *reterr)
{
    err_t e = p->o->firewall ? firewall_check_launch(p->o->firewall, p->wanted.id, reterr) : ERR_OK;

    if (!e)
        e = process_host_prepare(p, reterr);
    if (!e)
        e = process_volume_up(p, reterr);
    if (!e)
        e = access_write(&p->access, &p->wanted, reterr);
    if (!e)
        e = process_objects_prepare(p, reterr);
    if (e)
        return e;
    journal_rotate(p->dir, JOURNAL_BYTES_MAX);
    e = engine_write_properties(&p->wanted, p->dir, reterr);
    engine_read_host(p->dir, p->host.launched);
    return e;
}

static void note_limits(struct process *p, err_t e, const struct why *reason)
{
    if (e)
        log_event(LOG_ERROR, "limits_not_set", "id=%s reason=\"%s\"", p->wanted.id, reason->text);
}

/* A broker without limits serves better than none. */
static void make_group(struct process *p, char *ret_join[CGROUP_CONTROLLERS + 1])
{
    const struct cgroup_limits limits = { p->wanted.cpus, p->wanted.memory_bytes };
    struct why reason;

    note_limits(p, cgroup_make(p->o->cgroups, p->dir, p->wanted.id, &limits, ret_join, &reason), &reason);
}

void process_adopt(struct process *p)
{
    const struct cgroup_limits limits = { p->wanted.cpus, p->wanted.memory_bytes };
    struct why reason;

    access_adopted(&p->access);
    process_objects_adopt(p);
    p->isolation = spawn_read_isolation(p->dir);
    if (isolation_adopt(p->dir, &p->isolation, &reason))
        log_event(LOG_ERROR, "files_not_shared", "id=%s reason=\"%s\"", p->wanted.id, reason.text);
    note_limits(p, cgroup_adopt(p->o->cgroups, p->dir, p->wanted.id, &limits, p->pid, &reason), &reason);
    process_limit_throughput(p);
}

static err_t start_program(struct process *p, char *const *args, char *const *join, int *ret_fd,
                           struct why *reterr)
{
    struct store_descriptors store;
    struct spawn_request r = { p->dir, args, join, p->wanted.restart, NULL, &store };
    struct confinement c = { 0 };
    err_t e = store_descriptors_open(&p->wanted, p->objects.key, &store, reterr);

    if (!e && p->o->isolation.node.drops_privileges) {
        e = isolation_prepare(&p->o->isolation, p->dir, args[0], join, &c, reterr);
        if (!e && store.folder >= 0)
            e = confinement_share_folder(&c, store.folder, store.group, reterr);
        r.confinement = &c;
    }
    if (!e)
        e = spawn_start(&r, &p->pid, ret_fd, reterr);
    if (!e)
        p->isolation = confinement_describe(r.confinement);
    confinement_done(&c);
    store_descriptors_close(&store);
    return e;
}

err_t process_launch(struct process *p, bool format, int *ret_fd, struct why *reterr)
{
    char *args[ENGINE_ARGS_MAX], *join[CGROUP_CONTROLLERS + 1];
    err_t e = prepare(p, reterr);

    if (e)
        return e;
    if (format)
        engine_format_args(p->o->broker_program, &p->wanted, p->dir, args);
    else
        engine_run_args(p->o->broker_program, p->dir, args);
    make_group(p, join);
    e = start_program(p, args, join, ret_fd, reterr);
    cgroup_join_done(join);
    engine_args_done(args);
    if (!e)
        p->launched = p->wanted.restart;
    if (!e && !format) {
        access_launched(&p->access);
        process_limit_throughput(p);
    }
    p->adopted = false;
    return e;
}
