#include "agent/supervise/process_volume_convert.h"

#include <string.h>
#include <unistd.h>

#include "agent/supervise/process_volume_state.h"
#include "agent/supervise/spawn.h"
#include "agent/volume/encrypted.h"
#include "agent/volume/limit.h"
#include "common/log.h"

enum { PROGRESS_MS = 1000 };

static bool has_file(const struct process *p, const char *name)
{
    OWNED_MEM char *path = mem_printf("%s/%s", p->dir, name);

    return fs_exists(path);
}

bool convert_has_old_data(const struct process *p)
{
    return p->volume.marker.is_encrypted && (p->volume.marker.has_plain || has_file(p, VOLUME_RETIRED));
}

static void enter_phase(struct process *p, enum convert_phase phase)
{
    static const char *const names[] = { "idle", "copying", "ready", "finishing", "deleting" };

    p->volume.phase = phase;
    log_event(LOG_INFO, "volume_conversion", "id=%s phase=%s", p->wanted.id, names[phase]);
    p->o->changed(p->o->ctx);
}

static void start_step(struct process *p, enum convert_phase phase, enum conversion_step step)
{
    struct process_volume *v = &p->volume;

    if (!v->conversion)
        v->conversion = conversion_new(p->dir, v->marker.encryption.driver);
    enter_phase(p, phase);
    conversion_start(v->conversion, step);
    loop_timer_in(p->o->loop, &v->timer, 0);
}

void convert_pause(struct process *p)
{
    p->volume.conversion = conversion_free(p->volume.conversion);
    if (p->volume.phase != CONVERT_IDLE)
        enter_phase(p, CONVERT_IDLE);
}

static void delete_copy(struct process *p)
{
    struct volume_owner owner = process_volume_get_owner(p);
    struct why reason;

    convert_pause(p);
    p->volume.lacks_key = false;
    if (encrypted_abandon(p->o->volumes, &owner, &reason)) {
        log_event(LOG_ERROR, "volume_copy_not_deleted", "id=%s reason=\"%s\"", p->wanted.id, reason.text);
        process_volume_back_off(p);
    }
    (void)process_volume_read_marker(p, NULL);
    p->o->changed(p->o->ctx);
}

static void fail_conversion(struct process *p, const struct why *reason)
{
    (void)why(&p->volume.reason, ERR_IO, "the volume was not converted: %s", reason->text);
    log_event(LOG_ERROR, "volume_conversion_failed", "id=%s reason=\"%s\"", p->wanted.id, reason->text);
    p->volume.failed_revision = p->wanted.revision;
    delete_copy(p);
}

err_t convert_take_key(struct process *p, const uint8_t *key, struct why *reterr)
{
    struct volume_owner owner = process_volume_get_owner(p);
    err_t e = volume_up(p->o->volumes, &owner, p->wanted.volume_bytes, reterr);

    if (!e)
        e = encrypted_open(p->o->volumes, &owner, p->wanted.volume_bytes, key, reterr);
    if (e == ERR_FORBIDDEN)
        return e;
    if (!e)
        e = process_volume_read_marker(p, reterr);
    if (e)
        fail_conversion(p, reterr);
    else
        start_step(p, CONVERT_COPYING, CONVERSION_COPY_AHEAD);
    return ERR_OK;
}

/* After a restart of the agent, the kernel usually still has the target's key. */
static void begin_conversion(struct process *p)
{
    struct process_volume *v = &p->volume;
    struct volume_owner owner = process_volume_get_owner(p);
    enum volume_driver driver = VOLUME_DIRECTORY;
    struct why reason = { "" };
    err_t e = ERR_OK;

    if (!v->marker.encryption.key_id[0]) {
        e = process_volume_choose_driver(p, &driver, &reason);
        if (!e)
            e = encrypted_begin(p->o->volumes, &owner, driver, p->wanted.encryption.key_id, &reason);
        if (!e)
            e = process_volume_read_marker(p, &reason);
    }
    if (e) {
        fail_conversion(p, &reason);
    } else if (convert_take_key(p, NULL, &reason)) {
        v->lacks_key = true;
        (void)why(&v->reason, ERR_AGAIN, "waiting for a key from klammd to convert the volume");
        p->o->changed(p->o->ctx);
    }
}

bool convert_delays_launch(struct process *p)
{
    struct volume_owner owner = process_volume_get_owner(p);
    struct why reason;
    int lock;

    if (p->volume.phase != CONVERT_READY || !process_volume_is_converting(p) ||
        !has_file(p, "data/meta.properties"))
        return p->volume.phase == CONVERT_FINISHING;
    lock = spawn_lock(p->dir);
    if (lock < 0) /* a child of an earlier agent is running, and the launch will adopt it */
        return false;
    close(lock);
    if (encrypted_open(p->o->volumes, &owner, p->wanted.volume_bytes, NULL, &reason)) {
        fail_conversion(p, &reason);
        return false;
    }
    start_step(p, CONVERT_FINISHING, CONVERSION_FINISH);
    return true;
}

/* The next launch retires the old storage and mounts the new one. */
static err_t switch_volumes(struct process *p, struct why *reterr)
{
    struct volume_owner owner = process_volume_get_owner(p);
    err_t e;

    if (!has_file(p, VOLUME_ENCRYPTED_ROOT "/data/meta.properties"))
        return why(reterr, ERR_CORRUPT, "the copy has no meta.properties");
    e = encrypted_switch(p->o->volumes, &owner, reterr);
    (void)process_volume_read_marker(p, NULL);
    if (!p->volume.marker.is_encrypted)
        return e ? e : why(reterr, ERR_IO, "%s: cannot read volume.json", p->dir);
    log_event(LOG_INFO, "volume_converted", "id=%s", p->wanted.id);
    convert_pause(p);
    space_guard_remove(p->o->space_guard, p->dir);
    (void)limit_set_stopped(p->dir, false); /* the guard decides again, if the new volume is sparse */
    if (p->replicas)
        replica_watch_wait_idle(p->replicas);
    return ERR_OK;
}

static void poll_step(struct process *p)
{
    struct process_volume *v = &p->volume;
    struct why reason = { "" };
    err_t e = conversion_poll(v->conversion, &reason);

    if (e == ERR_AGAIN) {
        if (loop_now_ms(p->o->loop) - v->reported_ms >= PROGRESS_MS) {
            v->reported_ms = loop_now_ms(p->o->loop);
            p->o->changed(p->o->ctx);
        }
    } else if (v->phase == CONVERT_DELETING) {
        convert_pause(p);
        if (e) {
            log_event(LOG_ERROR, "old_volume_not_deleted", "id=%s reason=\"%s\"", p->wanted.id, reason.text);
            process_volume_back_off(p);
        }
    } else if (e || (v->phase == CONVERT_FINISHING && switch_volumes(p, &reason))) {
        fail_conversion(p, &reason);
    } else if (v->phase == CONVERT_COPYING) {
        enter_phase(p, CONVERT_READY);
        v->resume(p);
    }
}

/* Whether there is a copy that the desired state does not ask for. */
static bool has_stale_copy(const struct process *p)
{
    const struct volume_marker *m = &p->volume.marker;

    return !m->is_encrypted && m->encryption.key_id[0] &&
           (!process_volume_is_converting(p) ||
            strcmp(m->encryption.key_id, p->wanted.encryption.key_id) != 0);
}

void convert_advance(struct process *p)
{
    struct process_volume *v = &p->volume;

    if (has_stale_copy(p)) {
        convert_pause(p);
        if (!v->retry_ms)
            delete_copy(p);
    } else if (v->phase != CONVERT_IDLE && v->phase != CONVERT_READY) {
        poll_step(p);
    }
    if (v->phase != CONVERT_IDLE || v->retry_ms || v->lacks_key)
        return;
    if (convert_has_old_data(p) && !v->marker.has_plain)
        start_step(p, CONVERT_DELETING, CONVERSION_DELETE_OLD);
    else if (process_volume_is_converting(p) && p->wanted.encryption.key_id[0] && !p->wanted.stopped &&
             p->core.state != SUPERVISE_NEW)
        begin_conversion(p);
}
