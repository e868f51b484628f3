#include "controlplane/fleet/objects/keeper.h"

#include <event2/event.h>
#include <string.h>

#include "api/agent/objects.h"
#include "common/clock.h"
#include "common/json.h"
#include "common/rng.h"
#include "controlplane/fleet/encryption/key_wrap.h"
#include "controlplane/fleet/encryption/status.h"
#include "controlplane/fleet/objects/claims.h"
#include "controlplane/fleet/objects/restores.h"
#include "controlplane/fleet/objects/tasks.h"
#include "controlplane/objects/folder.h"
#include "controlplane/objects/objects.h"
#include "controlplane/store/copy.h"
#include "controlplane/store/event.h"
#include "controlplane/store/marks.h"

enum { FILES_CHECK_S = 2, CALL_THREADS = 2, COPY_THREADS = 2, RESTORE_CHECK_MS = 1000 };

static err_t fetch_credentials(void *ctx, struct object_store *store, struct why *reterr)
{
    struct object_keeper *k = ctx;

    return object_store_get_credentials(store, &k->fetched, reterr);
}

static void finish_refresh(void *ctx, err_t e, const char *reason)
{
    struct object_keeper *k = ctx;

    k->is_refreshing = false;
    if (e != ERR_CLOSED && k->refreshes && store_files_set_credentials(&k->files, k->fetched, reason))
        k->o.files_changed(k->o.ctx);
    k->fetched = credentials_free(k->fetched);
}

/* The client caches the credentials, so most of these jobs send no request. */
static void start_refresh(struct object_keeper *k)
{
    if (!k->refreshes || k->is_refreshing)
        return;
    k->is_refreshing = true;
    object_jobs_submit(k->refreshes,
                       &(struct object_job){ .run = fetch_credentials, .done = finish_refresh, .ctx = k });
}

static void check_files(evutil_socket_t fd, short what, void *ctx)
{
    struct object_keeper *k = ctx;

    (void)fd;
    (void)what;
    start_refresh(k);
    if (store_files_refresh(&k->files, &k->o.config->objects))
        k->o.files_changed(k->o.ctx);
}

err_t object_keeper_init(struct object_keeper *k, const struct object_keeper_options *o, struct why *reterr)
{
    *k = (struct object_keeper){ .o = *o, .keys = { o->store, o->sealing, false } };
    if (!objects_are_configured(o->config))
        return ERR_OK;
    k->descriptions = object_jobs_new(o->base, o->config, 1);
    k->purges = object_jobs_new(o->base, o->config, 1);
    k->calls = object_jobs_new(o->base, o->config, CALL_THREADS);
    k->copies = object_jobs_new(o->base, o->config, COPY_THREADS);
    k->verdicts = verdicts_new(o->base, o->config);
    if (o->config->objects.temporary_credentials)
        k->refreshes = object_jobs_new(o->base, o->config, 1);
    if (!k->descriptions || !k->purges || !k->calls || !k->copies || !k->verdicts ||
        (o->config->objects.temporary_credentials && !k->refreshes))
        return why(reterr, ERR_NOMEM, "cannot start the threads for the object store");
    (void)store_files_refresh(&k->files, &o->config->objects);
    start_refresh(k);
    if (o->config->objects.credentials_file || k->refreshes) {
        k->files_timer = event_new(o->base, -1, EV_PERSIST, check_files, k);
        event_add(k->files_timer, &(struct timeval){ FILES_CHECK_S, 0 });
    }
    return ERR_OK;
}

void object_keeper_end_calls(struct object_keeper *k)
{
    k->calls = object_jobs_free(k->calls);
    verdicts_close(k->verdicts);
}

void object_keeper_done(struct object_keeper *k)
{
    struct object_jobs *refreshes = k->refreshes;

    k->refreshes = NULL; /* the last job must not wake the agents' polls */
    object_jobs_free(refreshes);
    object_keeper_end_calls(k);
    object_jobs_free(k->descriptions);
    object_jobs_free(k->purges);
    object_jobs_free(k->copies);
    verdicts_free(k->verdicts);
    object_tasks_done(k);
    if (k->files_timer)
        event_free(k->files_timer);
    store_files_done(&k->files);
    json_decref(k->survey);
}

err_t object_keeper_unwrap_key(const struct object_keeper *k, const json_t *wrapped,
                               uint8_t ret[VOLUME_KEY_BYTES], struct why *reterr)
{
    const char *kms_key = json_get_text_or_empty(wrapped, "kmsKey");

    if (key_wrap_state(k->o.store, kms_key, clock_wall_ms()) != WRAPPING_ENABLED)
        return why(reterr, ERR_CONFLICT,
                   "The objects are encrypted, and their KMS key %s is not enabled or does not exist. Enable "
                   "it, or restore klammd from a backup that has it.",
                   kms_key);
    if (!k->o.sealing || !key_unwrap(k->o.store, k->o.sealing, wrapped, ret))
        return why(reterr, ERR_CONFLICT,
                   "The objects are encrypted, and this klammd cannot decrypt their data key. Restore klammd "
                   "from a backup of the installation that created the cluster.");
    return ERR_OK;
}

/* Returns NULL if the key cannot be wrapped. */
static json_t *wrap_key(const struct object_keeper *k, const struct cluster *c, const char *folder,
                        const uint8_t key[VOLUME_KEY_BYTES])
{
    json_t *entry = json_pack("{s:o}", "id", json_sprintf("objects-%s", folder));

    if (k->o.sealing && key_wrap(k->o.store, k->o.sealing, data_keys_kms_key(c), key, entry))
        return entry;
    json_decref(entry);
    return NULL;
}

/* After a restore of klammd, an existing cluster can already have objects. A directory is removed when it is
 * empty, so it gets its description before a broker opens it. */
static bool needs_check(const struct object_keeper *k, const struct cluster *c)
{
    return (store_generation(k->o.store) && c->state != CLUSTER_CREATING) ||
           objects_config_get_directory(&k->o.config->objects);
}

static void create_claim(struct object_keeper *k, const struct cluster *c)
{
    json_t *claim = claim_new(k->o.config, c, c->uuid, needs_check(k, c) ? FOLDER_CHECKING : FOLDER_ACTIVE);
    uint8_t key[VOLUME_KEY_BYTES];
    bool failed = false;

    if (encryption_mode_of(k->o.store, k->o.config, c) != ENCRYPTION_NONE) {
        rng_system(key, sizeof(key));
        failed = json_object_set_new(claim, "key", wrap_key(k, c, c->uuid, key)) != 0;
        explicit_bzero(key, sizeof(key));
    }
    if (!needs_check(k, c))
        json_object_set_new(claim, "generation", json_integer(store_generation(k->o.store)));
    if (failed) { /* its processes are withheld, and give the reason */
        json_decref(claim);
        return;
    }
    key_store_begin(&k->keys);
    claims_update(k->o.store, c->uuid, claim);
}

static void follow_kms_key(struct object_keeper *k, const struct cluster *c, const json_t *claim)
{
    const json_t *entry = json_object_get(claim, "key");
    uint8_t key[VOLUME_KEY_BYTES];
    json_t *rewrapped;

    if (!entry || !*data_keys_kms_key(c) ||
        strcmp(json_get_text_or_empty(entry, "kmsKey"), data_keys_kms_key(c)) == 0 ||
        object_keeper_unwrap_key(k, entry, key, NULL))
        return;
    rewrapped = wrap_key(k, c, json_get_text_or_empty(claim, "folder"), key);
    explicit_bzero(key, sizeof(key));
    if (!rewrapped)
        return;
    key_store_begin(&k->keys);
    claims_update(k->o.store, c->uuid, json_pack("{s:o}", "key", rewrapped));
}

/* O4: the backup can be older than a takeover of the folder. */
static bool may_be_superseded(struct store *s, const struct cluster *c, const json_t *claim)
{
    return cluster_get_spec(c)->is_express && claim_get_phase(claim) == FOLDER_ACTIVE &&
           json_integer_value(json_object_get(claim, "generation")) != store_generation(s);
}

static enum folder_cluster classify_cluster(const struct cluster *c)
{
    if (!c)
        return FOLDER_CLUSTER_GONE;
    return c->state == CLUSTER_CREATING || c->state == CLUSTER_FAILED || c->state == CLUSTER_DELETING
               ? FOLDER_CLUSTER_OTHER
               : FOLDER_CLUSTER_SERVING;
}

static bool is_being_restored(struct store *s, const char *folder)
{
    const char *uuid;
    json_t *claim;

    json_object_foreach (claims_get_all(s), uuid, claim) {
        const struct cluster *c = claim_find_cluster(s, claim);

        if (claim_has_folder(claim, folder) && c && c->state == CLUSTER_CREATING)
            return true;
    }
    return false;
}

/* After a failed restore, a source that runs again is an ordinary cluster. */
static void release_source(struct object_keeper *k, struct cluster *c, const json_t *claim)
{
    if (!json_object_get(claim, "isSource") || c->state != CLUSTER_ACTIVE ||
        !claims_find_running_process(k->o.store, c) ||
        is_being_restored(k->o.store, json_get_text_or_empty(claim, "folder")))
        return;
    key_store_begin(&k->keys);
    claims_update(k->o.store, c->uuid, json_pack("{s:n}", "isSource"));
}

static void advance_phase(struct object_keeper *k, const char *uuid, const json_t *claim)
{
    struct store *s = k->o.store;
    const char *arn = json_get_text_or_empty(claim, "arn");
    enum folder_phase phase = claim_get_phase(claim);
    enum folder_phase next =
        folder_choose_phase(phase, classify_cluster(claim_find_cluster(s, claim)), claim_get_use(claim));

    if (next == phase)
        return;
    key_store_begin(&k->keys);
    if (next == FOLDER_ACTIVE) {
        store_put_event(s, arn, "RESTORE_COMPLETED", NULL, "The cluster was restored from the object store.");
        claims_update(s, uuid, json_pack("{s:n}", "restore"));
    } else if (next == FOLDER_KEPT) {
        store_put_event(s, arn, "OBJECTS_KEPT", NULL,
                        "The objects in " FOLDER_ROOT "%s are kept, because a restore of them has not "
                        "completed.",
                        json_get_text_or_empty(claim, "folder"));
    } else if (next == FOLDER_DELETING) {
        claims_update(s, uuid, json_pack("{s:I, s:n}", "deletedMs", (json_int_t)clock_wall_ms(), "key"));
        if (json_object_get(claim, "key") && key_chain_is_prepared(s))
            key_chain_note_scrub_needed(s);
    }
    claims_set_phase(s, uuid, next);
}

static err_t advance_claim(struct object_keeper *k, const char *uuid, int64_t *again_ms, struct why *reterr)
{
    int64_t task_ms;

    if (claims_find(k->o.store, uuid))
        advance_phase(k, uuid, claims_find(k->o.store, uuid));
    if (key_store_commit(&k->keys, reterr))
        return ERR_IO;
    task_ms = object_tasks_start(k, uuid);
    if (task_ms && (!*again_ms || task_ms < *again_ms))
        *again_ms = task_ms;
    return ERR_OK;
}

err_t object_keeper_look_at_cluster(struct object_keeper *k, struct cluster *c, int64_t *ret_again_ms,
                                    struct why *reterr)
{
    struct store *s = k->o.store;
    const json_t *own;

    *ret_again_ms = 0;
    if (!objects_are_configured(k->o.config))
        return ERR_OK;
    object_tasks_collect(k, c->uuid);
    /* A restore and its source depend on each other, and neither marks the other. */
    if (restores_advance(k, c, claims_find(s, c->uuid)) ||
        json_object_get(claims_find(s, c->uuid), "isSource"))
        *ret_again_ms = RESTORE_CHECK_MS;
    release_source(k, c, claims_find(s, c->uuid));
    own = claims_find(s, c->uuid);
    if (own && may_be_superseded(s, c, own)) {
        key_store_begin(&k->keys);
        claims_set_phase(s, c->uuid, FOLDER_CHECKING);
    } else if (own) {
        follow_kms_key(k, c, own);
    } else if (cluster_get_spec(c)->is_tiered) {
        create_claim(k, c);
    }
    return advance_claim(k, c->uuid, ret_again_ms, reterr);
}

err_t object_keeper_look_at_orphans(struct object_keeper *k, int64_t *ret_again_ms, struct why *reterr)
{
    json_t *all = objects_are_configured(k->o.config) ? json_incref(claims_get_all(k->o.store)) : NULL;
    const char *uuid;
    json_t *claim;
    err_t e = ERR_OK;

    *ret_again_ms = 0;
    json_object_foreach (all, uuid, claim) {
        if (e || claim_find_cluster(k->o.store, claim))
            continue;
        object_tasks_collect(k, uuid);
        e = advance_claim(k, uuid, ret_again_ms, reterr);
    }
    json_decref(all);
    return e;
}
