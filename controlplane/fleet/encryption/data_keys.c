#include "controlplane/fleet/encryption/data_keys.h"

#include <string.h>

#include "common/clock.h"
#include "common/json.h"
#include "common/log.h"
#include "controlplane/fleet/encryption/key_wrap.h"
#include "controlplane/store/event.h"
#include "controlplane/store/sober.h"

void key_store_begin(struct key_store *k)
{
    if (!k->in_transaction)
        store_begin(k->store);
    k->in_transaction = true;
}

err_t key_store_commit(struct key_store *k, struct why *reterr)
{
    bool begun = k->in_transaction;

    k->in_transaction = false;
    return begun ? store_commit(k->store, reterr) : ERR_OK;
}

/* `id` is the UUID of a cluster, or the ID of one of its processes. */
static json_t *find_document(struct store *s, const char *id)
{
    return json_object_getn(store_documents(s, DOCUMENT_VOLUME_KEYS), id, strcspn(id, "/"));
}

static void put_document(struct key_store *k, const char *id, json_t *document)
{
    OWNED_MEM char *uuid = mem_strndup(id, strcspn(id, "/"));

    key_store_begin(k);
    store_put_document(k->store, DOCUMENT_VOLUME_KEYS, uuid, document);
}

static char *format_volume(const struct volume_name *volume)
{
    return mem_printf("%s %s", volume->process_id, volume->node);
}

static json_t *find_entry(const json_t *document, const struct volume_name *volume, const char *key_id)
{
    OWNED_MEM char *name = format_volume(volume);
    const json_t *entries = json_object_get(json_object_get(document, "volumes"), name);

    for (size_t i = json_array_size(entries); i--;)
        if (!key_id || strcmp(json_get_text_or_empty(json_array_get(entries, i), "id"), key_id) == 0)
            return json_array_get(entries, i);
    return NULL;
}

const char *data_keys_named_kms_key(const struct cluster *c)
{
    const json_t *info = json_object_get(c->spec, "encryptionInfo");

    return json_get_text_or_empty(json_object_get(info, "encryptionAtRest"), "dataVolumeKMSKeyId");
}

const char *data_keys_kms_key(const struct cluster *c)
{
    if (!c)
        return "";
    return *json_get_text_or_empty(c->spec, SPEC_VOLUME_KMS_KEY)
               ? json_get_text_or_empty(c->spec, SPEC_VOLUME_KMS_KEY)
               : data_keys_named_kms_key(c);
}

static bool is_in_use(const json_t *entries)
{
    for (size_t i = 0; i < json_array_size(entries); i++)
        if (json_get_bool(json_array_get(entries, i), "inUse"))
            return true;
    return false;
}

bool data_keys_are_in_use(struct store *s, const struct cluster *c)
{
    json_t *volumes = json_object_get(find_document(s, c->uuid), "volumes"), *entries;
    const char *name;

    json_object_foreach (volumes, name, entries)
        if (is_in_use(entries))
            return true;
    return false;
}

const json_t *data_keys_find(struct store *s, const struct volume_name *volume, const char *key_id)
{
    const json_t *entry = find_entry(find_document(s, volume->process_id), volume, key_id);

    return key_id || json_object_get(entry, "wrapped") || json_get_bool(entry, "inUse") ? entry : NULL;
}

/* Wipes `key`, and takes `entry` over. */
static bool add_entry(struct key_store *k, const struct cluster *c, const struct volume_name *volume,
                      json_t *entry, uint8_t key[VOLUME_KEY_BYTES])
{
    bool wrapped = key_wrap(k->store, k->sealing, data_keys_kms_key(c), key, entry);
    OWNED_MEM char *name = format_volume(volume);
    json_t *document, *volumes;

    explicit_bzero(key, VOLUME_KEY_BYTES);
    if (!wrapped) {
        json_decref(entry);
        return false;
    }
    document = json_deep_copy(find_document(k->store, volume->process_id));
    if (!document)
        document = json_pack("{s:{}}", "volumes");
    if (c)
        json_object_set_new(document, "managed", json_true());
    volumes = json_object_get(document, "volumes");
    if (!json_object_get(volumes, name))
        json_object_set_new(volumes, name, json_array());
    json_array_append_new(json_object_get(volumes, name), entry);
    put_document(k, volume->process_id, document);
    return true;
}

static bool can_wrap(struct key_store *k, const struct cluster *c)
{
    static const uint8_t nothing[VOLUME_KEY_BYTES];
    json_t *trial = json_object();
    bool wrapped = key_wrap_state(k->store, data_keys_kms_key(c), clock_wall_ms()) != WRAPPING_DELETED &&
                   key_wrap(k->store, k->sealing, data_keys_kms_key(c), nothing, trial);

    json_decref(trial);
    return wrapped;
}

bool data_keys_generate(struct key_store *k, const struct cluster *c, const struct volume_name *volume)
{
    uint8_t key[VOLUME_KEY_BYTES];
    char id[VOLUME_KEY_ID_MAX];

    if (!can_wrap(k, c)) /* checked first, so that repeated attempts do not use up the chain */
        return false;
    key_store_begin(k);
    return key_chain_next(k->store, k->sealing, volume, id, key) &&
           add_entry(k, c, volume, json_pack("{s:s}", "id", id), key);
}

bool data_keys_recover(struct key_store *k, const struct volume_name *volume, const char *key_id)
{
    const struct cluster *c =
        store_cluster_by_uuid(k->store, str_make(volume->process_id, strcspn(volume->process_id, "/")));
    bool stray = !store_process(k->store, str_of(volume->process_id));
    uint8_t key[VOLUME_KEY_BYTES];

    if ((c && c->state == CLUSTER_DELETING) || !can_wrap(k, c) ||
        !key_chain_recover(k->store, k->sealing, volume, key_id, key) ||
        !add_entry(k, c, volume, json_pack("{s:s, s:b}", "id", key_id, "stray", stray), key))
        return false;
    log_event(LOG_WARN, "data_key_recovered", "process=%s node=%s key_id=%s", volume->process_id,
              volume->node, key_id);
    if (c)
        store_put_event(k->store, c->arn, "DATA_KEY_RECOVERED", json_pack("{s:s}", "node", volume->node),
                        "The data key of %s on node %s is newer than the backup, and was recovered.",
                        strchr(volume->process_id, '/') + 1, volume->node);
    return true;
}

bool data_keys_mark_in_use(struct key_store *k, const struct volume_name *volume, const char *key_id)
{
    const json_t *entry = data_keys_find(k->store, volume, key_id);
    json_t *document;

    if (!entry || json_get_bool(entry, "inUse"))
        return false;
    document = json_deep_copy(find_document(k->store, volume->process_id));
    json_object_set_new(find_entry(document, volume, key_id), "inUse", json_true());
    put_document(k, volume->process_id, document);
    return true;
}

const char *data_keys_reported_problem(struct store *s, const struct cluster *c)
{
    return json_get_text_or_empty(find_document(s, c->uuid), "problem");
}

bool data_keys_set_reported_problem(struct key_store *k, const struct cluster *c, const char *code)
{
    json_t *document = json_deep_copy(find_document(k->store, c->uuid));

    if (!document)
        return false;
    json_object_set_new(document, "problem", json_string(code));
    put_document(k, c->uuid, document);
    return true;
}

/* --- destruction --- */

struct sweep {
    struct key_store *keys;
    volume_is_absent_fn is_absent;
    void *ctx;
    const struct cluster *cluster; /* NULL: it is not in the store */
    json_t *document;              /* the stored document, which is changed in place */
    bool changed, is_waiting;
};

/* Returns why the volume's keys are to be destroyed, or NULL if they are needed. */
static const char *find_reason_to_destroy(struct sweep *w, const struct volume_name *volume, bool stray)
{
    const struct process *p = store_process(w->keys->store, str_of(volume->process_id));
    const struct node *n = store_node(w->keys->store, str_of(volume->node));

    if (w->cluster ? w->cluster->state == CLUSTER_DELETING : json_get_bool(w->document, "managed"))
        return "the cluster was deleted";
    if (n && n->removed_ms)
        return "the node was removed";
    if (!p) /* klammd never deletes a stray, so an agent that omits one has only failed to load it */
        return stray ? NULL : "the broker was removed";
    if (strcmp(p->host, volume->node) == 0)
        return NULL;
    if (w->is_absent(w->ctx, volume))
        return "the volume was deleted";
    w->is_waiting = true;
    return NULL;
}

static void note_destroyed(struct sweep *w, const struct volume_name *volume, const json_t *entry,
                           const char *reason)
{
    struct store *s = w->keys->store;

    key_store_begin(w->keys);
    key_chain_note_destroyed(s, json_get_text_or_empty(entry, "id"));
    w->changed = true;
    if (!json_get_bool(entry, "inUse") || !json_object_get(entry, "wrapped"))
        return;
    log_event(LOG_INFO, "data_key_destroyed", "process=%s node=%s reason=\"%s\"", volume->process_id,
              volume->node, reason);
    if (w->cluster)
        store_put_event(s, w->cluster->arn, "DATA_KEY_DESTROYED", json_pack("{s:s}", "node", volume->node),
                        "The data key of %s on node %s was destroyed, because %s.",
                        strchr(volume->process_id, '/') + 1, volume->node, reason);
}

/* KMS removes an expired key only when a call refers to it, so the end of the waiting period counts too,
 * unless the clock has jumped. */
static bool is_deleted_for_good(struct store *s, const char *kms_key)
{
    return key_wrap_state(s, kms_key, clock_wall_ms()) == WRAPPING_DELETED &&
           (!store_document(s, DOCUMENT_KMS, kms_key) || sober_is_steady(s));
}

static void follow_kms_key(struct sweep *w, const struct volume_name *volume, json_t *entry)
{
    struct key_store *k = w->keys;
    const char *old = json_get_text_or_empty(entry, "kmsKey"), *wanted = data_keys_kms_key(w->cluster);
    uint8_t key[VOLUME_KEY_BYTES];

    if (!json_object_get(entry, "wrapped"))
        return;
    if (is_deleted_for_good(k->store, old)) {
        note_destroyed(w, volume, entry, "its KMS key was deleted");
        json_object_del(entry, "wrapped");
    } else if (strcmp(old, wanted) != 0 && key_unwrap(k->store, k->sealing, entry, key)) {
        if (key_wrap(k->store, k->sealing, wanted, key, entry)) {
            key_store_begin(k);
            key_chain_note_scrub_needed(k->store);
            w->changed = true;
        }
        explicit_bzero(key, sizeof(key));
    }
}

/* Returns true if the volume's keys were destroyed. */
static bool sweep_volume(struct sweep *w, const char *name, json_t *entries)
{
    OWNED_MEM char *process_id = mem_strndup(name, strcspn(name, " "));
    const struct volume_name volume = { process_id, name + strlen(process_id) + 1 };
    const char *reason =
        find_reason_to_destroy(w, &volume, json_get_bool(json_array_get(entries, 0), "stray"));

    for (size_t i = 0; i < json_array_size(entries); i++) {
        if (reason)
            note_destroyed(w, &volume, json_array_get(entries, i), reason);
        else
            follow_kms_key(w, &volume, json_array_get(entries, i));
    }
    return reason != NULL;
}

bool data_keys_sweep(struct key_store *k, const char *uuid, volume_is_absent_fn is_absent, void *ctx)
{
    struct sweep w = { .keys = k, .is_absent = is_absent, .ctx = ctx,
                       .cluster = store_cluster_by_uuid(k->store, str_of(uuid)),
                       .document = find_document(k->store, uuid) };
    json_t *volumes = json_object_get(w.document, "volumes"), *entries;
    const char *name;
    void *next;

    json_object_foreach_safe (volumes, next, name, entries)
        if (sweep_volume(&w, name, entries))
            json_object_del(volumes, name);
    if (w.changed)
        put_document(k, uuid, json_object_size(volumes) ? json_incref(w.document) : NULL);
    return w.is_waiting;
}
