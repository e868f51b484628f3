#include "agent/supervise/process_volume.h"

#include <signal.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "agent/supervise/process_volume_convert.h"
#include "agent/supervise/process_volume_state.h"
#include "agent/volume/encrypted.h"
#include "agent/volume/ext4.h"
#include "agent/volume/ext4_check.h"
#include "common/fs.h"
#include "common/log.h"

enum { CHECK_MS = 1000, BUSY_CHECK_MS = 20 };

bool process_volume_is_formatted(const struct process *p)
{
    OWNED_MEM char *path = mem_printf("%s/data/meta.properties", p->dir);

    return fs_exists(path);
}

/* A controller has no limit file. Its few writes come out of the guard's reserve. */
static void guard_space(struct process *p)
{
    if (p->wanted.volume_bytes)
        space_guard_add(p->o->space_guard, p->dir,
                        p->volume.marker.is_encrypted ? VOLUME_ENCRYPTED_IMAGE : VOLUME_IMAGE);
}

static bool lacks_key_id(const struct process *p)
{
    return p->wanted.encryption.mode != ENCRYPTION_NONE && !p->wanted.encryption.key_id[0];
}

/* Unless this claims an encrypted volume, volume_up creates an unencrypted one. */
static err_t claim_new_volume(struct process *p, struct why *reterr)
{
    const struct wanted_encryption *wanted = &p->wanted.encryption;
    struct volume_owner owner = process_volume_get_owner(p);
    enum volume_driver driver = VOLUME_DIRECTORY;
    struct why reason;
    err_t e;

    if (wanted->mode == ENCRYPTION_NONE)
        return ERR_OK;
    e = process_volume_choose_driver(p, &driver, &reason);
    if (e && e != ERR_UNSUPPORTED)
        return why(reterr, e, "%s", reason.text);
    if (e) {
        if (wanted->mode == ENCRYPTION_REQUIRED)
            return why(reterr, ERR_UNSUPPORTED, "encryption at rest is required, but %s", reason.text);
        log_event(LOG_WARN, "volume_not_encrypted", "id=%s reason=\"%s\"", p->wanted.id, reason.text);
        return ERR_OK;
    }
    if (lacks_key_id(p))
        return why(&p->volume.reason, ERR_AGAIN, "waiting for klammd to assign a key to the volume");
    return encrypted_begin(p->o->volumes, &owner, driver, wanted->key_id, reterr);
}

static bool is_being_checked(const struct process *p)
{
    OWNED_MEM char *root = mem_printf("%s/" VOLUME_ENCRYPTED_ROOT, p->dir);

    return p->volume.marker.is_encrypted && ext4_check_is_running(root);
}

/* Sets `lacks_key`. An earlier reason, such as a wrong key, says more than the new one. */
static err_t mount_volume(struct process *p, struct why *reterr)
{
    struct process_volume *v = &p->volume;
    struct volume_owner owner = process_volume_get_owner(p);
    struct why reason = { "" };
    err_t e = volume_up(p->o->volumes, &owner, p->wanted.volume_bytes, &reason);

    (void)process_volume_read_marker(p, NULL);
    if (e == ERR_FORBIDDEN && !v->lacks_key) {
        log_event(LOG_INFO, "volume_needs_key", "id=%s key_id=%s", p->wanted.id, v->marker.encryption.key_id);
        v->reason = reason;
        p->o->changed(p->o->ctx);
    }
    if (v->marker.is_encrypted)
        v->lacks_key = e == ERR_FORBIDDEN;
    if (!e)
        guard_space(p);
    if (e == ERR_FORBIDDEN)
        return ERR_AGAIN;
    if (e == ERR_BUSY && is_being_checked(p)) {
        p->o->changed(p->o->ctx);
        return why(&v->reason, ERR_AGAIN, "%s", reason.text);
    }
    return e ? why(reterr, e == ERR_AGAIN ? ERR_IO : e, "%s", reason.text) : ERR_OK;
}

err_t process_volume_up(struct process *p, struct why *reterr)
{
    struct process_volume *v = &p->volume;
    err_t e = process_volume_read_marker(p, NULL) == ERR_NOT_FOUND ? claim_new_volume(p, reterr) : ERR_OK;

    if (!e && v->phase != CONVERT_FINISHING)
        e = mount_volume(p, reterr);
    if (!e && convert_delays_launch(p))
        e = why(&v->reason, ERR_AGAIN, "the volume is being converted");
    v->is_waiting = e == ERR_AGAIN;
    loop_timer_in(p->o->loop, &v->timer, 0);
    return v->is_waiting ? why(reterr, e, "%s", v->reason.text) : e;
}

void process_take_key(struct process *p, const json_t *keys)
{
    struct process_volume *v = &p->volume;
    struct volume_owner owner = process_volume_get_owner(p);
    uint8_t key[VOLUME_KEY_BYTES];
    struct why reason = { "" };
    err_t e;

    if (!v->lacks_key || v->retry_ms || p->wanted.gone || p->core.shutdown ||
        !volume_keys_find(keys, p->wanted.id, v->marker.encryption.key_id, key))
        return;
    e = v->marker.is_encrypted ? encrypted_open(p->o->volumes, &owner, p->wanted.volume_bytes, key, &reason)
                               : convert_take_key(p, key, &reason);
    explicit_bzero(key, sizeof(key));
    (void)process_volume_read_marker(p, NULL);
    v->lacks_key = e != ERR_OK;
    if (e) { /* asking again at once would make klammd answer at once, in a tight loop */
        v->reason = reason;
        log_event(LOG_ERROR, "volume_not_unlocked", "id=%s reason=\"%s\"", p->wanted.id, reason.text);
        process_volume_back_off(p);
    } else {
        v->failures = 0;
        log_event(LOG_INFO, "volume_key_used", "id=%s", p->wanted.id);
    }
    loop_timer_in(p->o->loop, &v->timer, 0);
    p->o->changed(p->o->ctx);
}

/* An idle process would notice only at its next write. The next launch mounts the volume again. */
static void kill_if_shut_down(struct process *p)
{
    OWNED_MEM char *root = mem_printf("%s/" VOLUME_ENCRYPTED_ROOT, p->dir);
    const struct volume_marker *m = &p->volume.marker;

    if (p->pidfd.fd < 0 || !m->is_encrypted || m->encryption.driver == VOLUME_DIRECTORY ||
        !ext4_has_shut_down(root))
        return;
    log_event(LOG_ERROR, "log_directory_failed", "dir=%s/data pid=%d", p->dir, (int)p->pid);
    (void)syscall(SYS_pidfd_send_signal, p->pidfd.fd, SIGKILL, NULL, 0);
}

static bool must_wait(const struct process *p)
{
    const struct process_volume *v = &p->volume;

    if (is_being_checked(p))
        return true;
    return v->exists ? (v->lacks_key && v->marker.is_encrypted) || v->phase == CONVERT_FINISHING
                     : lacks_key_id(p);
}

static void on_timer(struct loop_timer *t)
{
    struct process *p = container_of(t, struct process, volume.timer);
    struct process_volume *v = &p->volume;

    if (p->wanted.gone || p->core.shutdown)
        return;
    if (v->retry_ms && loop_now_ms(p->o->loop) >= v->retry_ms) {
        v->retry_ms = 0;
        p->o->changed(p->o->ctx);
    }
    kill_if_shut_down(p);
    convert_advance(p);
    if (v->marker.encryption.key_id[0] || process_volume_is_converting(p))
        loop_timer_in(p->o->loop, t, v->conversion && v->phase != CONVERT_READY ? BUSY_CHECK_MS : CHECK_MS);
    if (v->is_waiting && !must_wait(p)) {
        v->is_waiting = false;
        v->resume(p);
    }
}

void process_volume_begin(struct process *p, void (*resume)(struct process *p))
{
    p->volume.resume = resume;
    p->volume.timer.fire = on_timer;
}

void process_volume_end(struct process *p)
{
    p->volume.conversion = conversion_free(p->volume.conversion);
    loop_timer_clear(p->o->loop, &p->volume.timer);
}

void process_volume_adopt(struct process *p)
{
    guard_space(p);
    loop_timer_in(p->o->loop, &p->volume.timer, 0);
}

void process_volume_limit(struct process *p)
{
    struct volume_owner owner = process_volume_get_owner(p);
    struct why reason = { "" };

    (void)process_volume_read_marker(p, NULL);
    loop_timer_in(p->o->loop, &p->volume.timer, 0);
    if (p->wanted.gone || !p->wanted.volume_bytes) {
        p->volume.limited = true;
        return;
    }
    p->volume.limited = volume_grow(p->o->volumes, &owner, p->wanted.volume_bytes, &reason) == ERR_OK;
    if (p->volume.limited)
        return;
    log_event(LOG_ERROR, "volume_not_limited", "id=%s reason=\"%s\"", p->wanted.id, reason.text);
    if (!p->volume.lacks_key && p->volume.marker.is_encrypted)
        p->volume.reason = reason;
}

void process_volume_leave(struct process *p)
{
    convert_pause(p);
    p->volume.lacks_key = p->volume.is_waiting = false;
    space_guard_remove(p->o->space_guard, p->dir);
    if (p->replicas)
        replica_watch_wait_idle(p->replicas);
}

void process_volume_release(struct process *p)
{
    struct volume_owner owner = process_volume_get_owner(p);
    struct why reason = { "" };
    err_t e;

    if (p->volume.marker.is_encrypted && !p->core.shutdown) {
        e = mount_volume(p, &reason); /* after a reboot, this asks for the key */
    } else {
        process_volume_leave(p);
        e = volume_down(p->o->volumes, &owner, &reason);
    }
    if (e && e != ERR_AGAIN)
        log_event(LOG_ERROR, "volume_not_released", "id=%s reason=\"%s\"", p->wanted.id, reason.text);
}

err_t process_volume_remove(struct process *p, struct why *reterr)
{
    struct volume_owner owner = process_volume_get_owner(p);

    return volume_gone(p->o->volumes, &owner, reterr);
}

bool process_volume_needs_restart(const struct process *p)
{
    if (process_volume_is_converting(p))
        return p->volume.phase == CONVERT_READY;
    return p->launched < p->wanted.restart && p->volume.failed_revision != p->wanted.revision;
}
