#include "controlplane/fleet/objects/tasks.h"

#include <stdio.h>
#include <string.h>

#include "common/backoff.h"
#include "common/clock.h"
#include "common/json.h"
#include "common/log.h"
#include "controlplane/fleet/objects/claims.h"
#include "controlplane/fleet/objects/keeper.h"
#include "controlplane/fleet/objects/restores.h"
#include "controlplane/objects/folder.h"
#include "controlplane/objects/points.h"
#include "controlplane/store/copy.h"
#include "controlplane/store/event.h"
#include "controlplane/store/marks.h"

enum {
    VERIFY_MS = 60000,
    RETRY_MS_MIN = 1000,
    RETRY_MS_MAX = 30000,
    /* Longer than the interval between restore points. It exposes a source that runs with a wrong clock. */
    WATCH_MS = 12000,
    COPY_RETRY_MS = 300000,
};

struct task {
    struct object_keeper *keeper;
    char *uuid;
    enum folder_phase phase;
    enum { TASK_IDLE, TASK_RUNNING, TASK_FINISHED } state;
    int64_t due_ms, retry_ms;      /* retry_ms is 0 unless the last attempt failed */
    int64_t changes;               /* the cluster's, when it was last described */
    int64_t began_wall_ms;
    json_t *claim, *description;   /* private copies for the thread */
    json_t *found;                 /* an earlier description of the same cluster, or the copied point */
    uint8_t key[VOLUME_KEY_BYTES]; /* while it copies */
    atomic_bool is_cancelled;
    err_t error;
    struct why reason;
};

/* --- on a thread --- */

/* ERR_STALE: the source has written another restore point. */
static err_t check_point(const struct task *t, struct object_store *store, struct why *reterr)
{
    const json_t *chosen = json_object_get(t->claim, "restore");
    const char *newest =
        json_get_text_or_empty(chosen, json_object_get(chosen, "newest") ? "newest" : "name");
    json_t *points = json_array();
    err_t e = points_list(store, json_get_text_or_empty(t->claim, "folder"), points, reterr);
    bool is_newest = false;

    for (size_t i = 0; i < json_array_size(points); i++)
        is_newest |=
            strcmp(json_get_text_or_empty(json_array_get(json_array_get(points, i), 0), "name"), newest) == 0;
    json_decref(points);
    return e || is_newest ? e : why(reterr, ERR_STALE, "the restore point is no longer the newest");
}

/* The description comes first, so that no objects exist without one. */
static err_t copy_point(struct task *t, struct object_store *store, struct why *reterr)
{
    const json_t *restore = json_object_get(t->claim, "restore");
    struct points_destination to = { json_get_text_or_empty(t->claim, "folder"),
                                     json_is_true(json_object_get(restore, "partial")), &t->is_cancelled };
    err_t e = folder_write_description(store, to.folder, t->description, reterr);

    if (!e)
        e = points_copy(store, claim_get_copy(t->claim), json_object_get(t->claim, "key") ? t->key : NULL,
                        &to, &t->found, reterr);
    if (!e)
        restores_share_directory(&t->keeper->o.config->objects, to.folder);
    return e;
}

static err_t run_task(void *ctx, struct object_store *store, struct why *reterr)
{
    struct task *t = ctx;
    const char *folder = json_get_text_or_empty(t->claim, "folder");
    err_t e = ERR_OK;

    if (t->phase == FOLDER_DELETING)
        return folder_purge(store, folder, t->description, reterr);
    if (t->phase == FOLDER_WATCHING)
        return check_point(t, store, reterr);
    if (t->phase == FOLDER_COPYING)
        return copy_point(t, store, reterr);
    if (t->phase == FOLDER_CLAIMING && !claim_get_copy(t->claim))
        e = check_point(t, store, reterr);
    if (t->phase == FOLDER_CHECKING) {
        e = folder_read_description(store, folder, &t->found, reterr);
        if (!e && strcmp(json_get_text_or_empty(t->found, "owner"), t->uuid) != 0)
            return why(reterr, ERR_CONFLICT, "%s", json_get_text_or_empty(t->found, "arn"));
        if (e != ERR_NOT_FOUND)
            return e;
        e = ERR_OK;
    }
    return e ? e : folder_write_description(store, folder, t->description, reterr);
}

/* --- results --- */

static void finish_task(void *ctx, err_t e, const char *reason)
{
    struct task *t = ctx;
    const struct cluster *c = store_cluster_by_uuid(t->keeper->o.store, str_of(t->uuid));

    explicit_bzero(t->key, sizeof(t->key));
    marks_add_cluster(c);
    store_marks(t->keeper->o.store)->has_orphans |= !c;
    t->state = TASK_FINISHED;
    t->error = e;
    (void)snprintf(t->reason.text, sizeof(t->reason.text), "%s", reason);
    t->keeper->o.wake(t->keeper->o.ctx);
}

static void apply_failure(struct task *t)
{
    struct object_keeper *k = t->keeper;
    struct cluster *c = claim_find_cluster(k->o.store, t->claim);
    bool is_purge = t->phase == FOLDER_DELETING;

    if (t->error == ERR_CONFLICT) {
        key_store_begin(&k->keys);
        claims_supersede(k->o.store, t->uuid, t->reason.text, clock_wall_ms());
    } else if (t->phase == FOLDER_COPYING && c && c->state == CLUSTER_CREATING) {
        OWNED_MEM char *message = mem_printf("The restore point cannot be copied: %s", t->reason.text);

        key_store_begin(&k->keys);
        claims_stop_cluster(k->o.store, c, "CopyFailed", message, clock_wall_ms());
    } else if (t->error == ERR_STALE && c && c->state == CLUSTER_CREATING) {
        key_store_begin(&k->keys);
        claims_stop_cluster(k->o.store, c, "SourceStillRunning",
                            "The source cluster is still writing restore points, and has not been changed. "
                            "To restore it anyway, stop its brokers and restore again.",
                            clock_wall_ms());
    } else if (!t->retry_ms) {
        log_event(LOG_WARN, is_purge ? "objects_not_deleted" : "cluster_description_not_stored",
                  "cluster=%s reason=\"%s\"", json_get_text_or_empty(t->claim, "name"), t->reason.text);
    }
    t->retry_ms = backoff_next_ms(t->retry_ms, RETRY_MS_MIN, RETRY_MS_MAX);
    t->due_ms = clock_mono_ms() + t->retry_ms;
}

static void apply_purge(struct task *t)
{
    struct object_keeper *k = t->keeper;
    int64_t age_ms = t->began_wall_ms - json_integer_value(json_object_get(t->claim, "deletedMs"));
    int64_t pause_ms = folder_choose_sweep_pause_ms(age_ms);

    t->due_ms = clock_mono_ms() + pause_ms;
    if (!json_object_get(t->claim, "purged")) {
        key_store_begin(&k->keys);
        log_event(LOG_INFO, "objects_deleted", "cluster=%s", json_get_text_or_empty(t->claim, "name"));
        store_put_event(k->o.store, json_get_text_or_empty(t->claim, "arn"), "OBJECTS_DELETED", NULL,
                        "The cluster's objects were deleted from the object store.");
        claims_update(k->o.store, t->uuid, json_pack("{s:b}", "purged", true));
    }
    if (!pause_ms) {
        key_store_begin(&k->keys);
        claims_set_phase(k->o.store, t->uuid, FOLDER_FORGOTTEN);
    }
}

static void apply_copy(struct task *t)
{
    struct object_keeper *k = t->keeper;
    json_t *restore = json_deep_copy(json_object_get(t->claim, "restore"));

    json_object_update(restore, t->found);
    key_store_begin(&k->keys);
    store_put_event(k->o.store, json_get_text_or_empty(t->claim, "arn"), "RESTORE_COPIED", NULL,
                    "The restore point %s and its objects were copied.",
                    json_get_text_or_empty(t->found, "name"));
    claims_update(k->o.store, t->uuid, json_pack("{s:o}", "restore", restore));
}

static void apply_success(struct task *t)
{
    struct object_keeper *k = t->keeper;

    t->retry_ms = 0;
    t->due_ms = clock_mono_ms() + VERIFY_MS;
    if (t->phase == FOLDER_DELETING)
        apply_purge(t);
    if (t->phase == FOLDER_COPYING)
        apply_copy(t);
    if (t->phase == FOLDER_WATCHING || t->phase == FOLDER_COPYING) {
        key_store_begin(&k->keys);
        claims_set_phase(k->o.store, t->uuid, FOLDER_DOWNLOADING);
    }
    if (t->phase != FOLDER_CHECKING && t->phase != FOLDER_CLAIMING)
        return;
    key_store_begin(&k->keys);
    /* A new claim to existing objects must use the key that they were written with. */
    if (t->found && !json_object_get(t->claim, "generation"))
        claims_update(k->o.store, t->uuid, json_pack("{s:O?}", "key", json_object_get(t->found, "key")));
    claims_update(k->o.store, t->uuid,
                  json_pack("{s:I}", "generation", (json_int_t)store_generation(k->o.store)));
    if (t->phase == FOLDER_CLAIMING)
        restores_take_over(k->o.store, t->uuid);
    claims_set_phase(k->o.store, t->uuid, t->phase == FOLDER_CHECKING ? FOLDER_ACTIVE : FOLDER_RESTORING);
}

static void free_task(struct task *t)
{
    json_decref(t->claim);
    json_decref(t->description);
    json_decref(t->found);
    mem_free(t->uuid);
    mem_free(t);
}

void object_tasks_collect(struct object_keeper *k, const char *uuid)
{
    struct task *t = map_get_str(&k->tasks, str_of(uuid));
    const json_t *claim = claims_find(k->o.store, uuid);

    if (!t || t->state == TASK_RUNNING)
        return;
    if (claim && t->state == TASK_FINISHED && t->phase == claim_get_phase(claim))
        (t->error ? apply_failure : apply_success)(t);
    t->state = TASK_IDLE;
}

/* --- scheduling --- */

static struct task *get_task(struct object_keeper *k, const char *uuid)
{
    struct task *t = map_get_str(&k->tasks, str_of(uuid));

    if (t)
        return t;
    t = mem_new(struct task);
    *t = (struct task){ .keeper = k, .uuid = mem_strdup(uuid), .phase = FOLDER_FORGOTTEN };
    (void)map_set(&k->tasks, uuid, strlen(uuid), t);
    return t;
}

static bool has_work(const struct object_keeper *k, const char *uuid, const json_t *claim,
                     const struct cluster *c)
{
    OWNED_MEM char *location = objects_config_format_location(&k->o.config->objects);
    enum folder_phase phase = claim_get_phase(claim);

    if (strcmp(location, json_get_text_or_empty(claim, "location")) != 0)
        return false;
    if (phase == FOLDER_DELETING)
        return !claims_find_stray_node(k->o.store, uuid);
    if (folder_is_pending(phase))
        return c && c->state == CLUSTER_CREATING && phase != FOLDER_DOWNLOADING;
    return c && (phase == FOLDER_CHECKING || folder_is_usable(phase));
}

/* Returns whether the description has changed. */
static bool refresh_description(struct task *t, const json_t *claim, const struct cluster *c)
{
    struct store *s = t->keeper->o.store;
    json_t *description;
    bool has_changed;

    if (t->description && c && t->changes == c->changes)
        return false;
    description = c ? claim_describe(s, c, claim)
                    : json_pack("{s:s, s:I}", "owner", t->uuid, "epoch",
                                json_integer_value(json_object_get(claim, "epoch")));
    has_changed = !json_equal(description, t->description);
    store_set_json(&t->description, description);
    t->changes = c ? c->changes : 0;
    return has_changed;
}

static void submit_task(struct object_keeper *k, struct task *t)
{
    struct object_job job = { .run = run_task, .done = finish_task, .ctx = t };
    const json_t *key = json_object_get(t->claim, "key");
    struct why reason;

    t->state = TASK_RUNNING;
    atomic_store(&t->is_cancelled, false);
    if (t->phase != FOLDER_COPYING) {
        object_jobs_submit(t->phase == FOLDER_DELETING ? k->purges : k->descriptions, &job);
    } else if (key && object_keeper_unwrap_key(k, key, t->key, &reason)) {
        finish_task(t, ERR_FORBIDDEN, reason.text);
    } else {
        job.retry_ms = COPY_RETRY_MS;
        object_jobs_submit(k->copies, &job);
    }
}

/* Returns the milliseconds until the task is due, or 0 if it is running or has nothing to do. */
static int64_t start_task(struct object_keeper *k, const char *uuid, const json_t *claim)
{
    const struct cluster *c = claim_find_cluster(k->o.store, claim);
    enum folder_phase phase = claim_get_phase(claim);
    struct task *t = get_task(k, uuid);
    int64_t now_ms = clock_mono_ms();

    if (!c || c->state != CLUSTER_CREATING)
        atomic_store(&t->is_cancelled, true);
    if (t->state != TASK_IDLE || !has_work(k, uuid, claim, c))
        return 0;
    if (t->phase != phase) {
        t->phase = phase;
        t->retry_ms = 0;
        t->due_ms = now_ms + (phase == FOLDER_WATCHING ? WATCH_MS : 0);
    }
    if (refresh_description(t, claim, c) && folder_is_usable(phase) && !t->retry_ms)
        t->due_ms = now_ms;
    if (t->due_ms > now_ms)
        return t->due_ms - now_ms;
    store_set_json(&t->claim, json_deep_copy(claim));
    store_set_json(&t->found, NULL);
    t->began_wall_ms = clock_wall_ms();
    submit_task(k, t);
    return 0;
}

int64_t object_tasks_start(struct object_keeper *k, const char *uuid)
{
    const json_t *claim = claims_find(k->o.store, uuid);
    const struct task *t = map_get_str(&k->tasks, str_of(uuid));

    if (claim)
        return start_task(k, uuid, claim);
    if (t && t->state != TASK_RUNNING)
        free_task(map_remove(&k->tasks, uuid, strlen(uuid)));
    return 0;
}

void object_tasks_done(struct object_keeper *k)
{
    struct slice uuid;
    void *t;

    for (size_t at = 0; map_next(&k->tasks, &at, &uuid, &t);)
        free_task(t);
    map_done(&k->tasks);
}
