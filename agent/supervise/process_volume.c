#include "agent/supervise/process_volume.h"

#include "agent/supervise/process_internal.h"
#include "common/fs.h"
#include "common/log.h"

static struct volume_owner owner_of(const struct process *p)
{
    return (struct volume_owner){ p->wanted.id, p->wanted.cluster_id, p->wanted.node_id, p->wanted.revision };
}

bool process_volume_is_formatted(const struct process *p)
{
    OWNED_MEM char *path = mem_printf("%s/data/meta.properties", p->dir);

    return fs_exists(path);
}

err_t process_volume_up(struct process *p, struct why *reterr)
{
    struct volume_owner owner = owner_of(p);
    err_t e = volume_up(p->o->volumes, &owner, p->wanted.volume_bytes, reterr);

    if (!e)
        space_guard_add(p->o->space_guard, p->dir);
    return e;
}

void process_volume_adopt(struct process *p)
{
    space_guard_add(p->o->space_guard, p->dir);
}

void process_volume_limit(struct process *p)
{
    struct volume_owner owner = owner_of(p);
    struct why reason = { "" };

    if (p->wanted.gone || !p->wanted.volume_bytes) {
        p->volume.limited = true;
        return;
    }
    p->volume.limited = volume_grow(p->o->volumes, &owner, p->wanted.volume_bytes, &reason) == ERR_OK;
    if (!p->volume.limited)
        log_event(LOG_ERROR, "volume_not_limited", "id=%s reason=\"%s\"", p->wanted.id, reason.text);
}

void process_volume_leave(struct process *p)
{
    space_guard_remove(p->o->space_guard, p->dir);
    if (p->replicas)
        replica_watch_wait_idle(p->replicas);
}

void process_volume_release(struct process *p)
{
    struct volume_owner owner = owner_of(p);
    struct why reason;

    process_volume_leave(p);
    if (volume_down(p->o->volumes, &owner, &reason))
        log_event(LOG_ERROR, "volume_not_released", "id=%s reason=\"%s\"", p->wanted.id, reason.text);
}

err_t process_volume_remove(struct process *p, struct why *reterr)
{
    struct volume_owner owner = owner_of(p);

    return volume_gone(p->o->volumes, &owner, reterr);
}
