#include "agent/supervise/process_objects.h"

#include <string.h>

#include "agent/supervise/process_internal.h"
#include "agent/supervise/wanted_file.h"
#include "common/hex.h"
#include "common/json.h"
#include "common/log.h"

#define WAITING_FOR_KEY "waiting for klammd to send the data key of the object store"

static bool lacks_key(const struct process *p)
{
    return json_is_true(json_object_get(p->wanted.objects, "encrypted")) && !p->objects.has_key;
}

static bool is_held(const struct process *p)
{
    return json_is_true(json_object_get(p->wanted.objects, "restoreHold")) && process_volume_is_formatted(p);
}

static void keep_unread_file(const json_t *held, json_t *offered, const char *member)
{
    if (json_object_get(offered, member) && !*json_get_text_or_empty(offered, member))
        json_object_set(offered, member, json_object_get(held, member));
}

void process_objects_want(struct process *p, struct wanted_process *w)
{
    struct why reason;

    keep_unread_file(p->wanted.objects, w->objects, "credentials");
    keep_unread_file(p->wanted.objects, w->objects, "ca");
    if (w->revision != p->wanted.revision || p->wanted.gone)
        return;
    if (w->objects != p->wanted.objects && !json_equal(w->objects, p->wanted.objects)) {
        json_decref(p->wanted.objects);
        p->wanted.objects = json_incref(w->objects);
        if (wanted_file_keep(p->dir, &p->wanted, &reason))
            log_event(LOG_ERROR, "wanted_not_kept", "id=%s reason=\"%s\"", p->wanted.id, reason.text);
    }
    if (store_access_write_files(&p->wanted, p->dir, &reason))
        log_event(LOG_ERROR, "files_not_handed", "id=%s reason=\"%s\"", p->wanted.id, reason.text);
}

bool process_objects_take_key(struct process *p, const json_t *keys)
{
    uint8_t key[VOLUME_KEY_BYTES];

    if (volume_keys_find(keys, p->wanted.id, OBJECTS_KEY_ID, key)) {
        hex_encode(key, OBJECTS_KEY_BYTES, p->objects.key);
        p->objects.has_key = true;
    }
    explicit_bzero(key, sizeof(key));
    if (!p->objects.is_waiting || lacks_key(p) || is_held(p))
        return false;
    p->objects.is_waiting = false;
    return true;
}

err_t process_objects_prepare(struct process *p, struct why *reterr)
{
    p->objects.is_waiting = lacks_key(p) || is_held(p);
    if (p->objects.is_waiting)
        return why(reterr, ERR_AGAIN, "%s", is_held(p) ? OBJECTS_DOWNLOADED : WAITING_FOR_KEY);
    return store_access_write_files(&p->wanted, p->dir, reterr);
}

void process_objects_adopt(struct process *p)
{
    if (lacks_key(p))
        p->objects.has_key = store_access_recover_key(p->pid, p->objects.key);
}

void process_objects_report(const struct process *p, struct seen_process *seen)
{
    bool is_restoring = p->pidfd.fd >= 0 && *json_get_text_or_empty(p->wanted.objects, "restorePoint") &&
                        !process_volume_is_formatted(p);

    if (p->wanted.gone || p->wanted.stopped || (!p->objects.is_waiting && !is_restoring))
        return;
    mem_free(seen->reason);
    seen->reason = mem_strdup(is_restoring ? OBJECTS_RESTORING
                              : is_held(p) ? OBJECTS_DOWNLOADED
                                           : WAITING_FOR_KEY);
}
