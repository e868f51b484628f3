#include "controlplane/fleet/encryption/delivery.h"

#include <stdio.h>
#include <string.h>

#include "api/agent/messages.h"
#include "common/clock.h"
#include "common/json.h"
#include "common/log.h"
#include "controlplane/fleet/encryption/key_wrap.h"
#include "controlplane/fleet/encryption/status.h"
#include "controlplane/reconcile/plan.h"
#include "controlplane/store/event.h"
#include "controlplane/store/scrub.h"
#include "controlplane/store/sober.h"

/* A scrub rewrites the whole database, so it may take at most 1/SCRUB_SHARE of klammd's time. */
enum { SCRUB_SHARE = 20, SCRUB_RETRY_MS = 10000, DELETION_CHECK_MS = 60000 };

void key_delivery_init(struct key_delivery *d, struct store *s, const struct config *config,
                       const uint8_t *sealing)
{
    *d = (struct key_delivery){ .keys = { s, sealing, false }, .config = config, .nodes = json_object() };
}

void key_delivery_done(struct key_delivery *d)
{
    json_decref(d->nodes);
    d->nodes = NULL;
}

static json_t *get_node_state(struct key_delivery *d, const struct node *n)
{
    if (!json_object_get(d->nodes, n->name))
        json_object_set_new(d->nodes, n->name, json_object());
    return json_object_get(d->nodes, n->name);
}

/* Returns whether keys can be stored now. */
static bool prepare_chain(struct key_delivery *d)
{
    if (!d->keys.sealing || store_trouble(d->keys.store))
        return false;
    if (!key_chain_is_prepared(d->keys.store)) {
        key_store_begin(&d->keys);
        key_chain_prepare(d->keys.store, d->keys.sealing, clock_wall_ms());
    }
    return true;
}

/* --- reports --- */

/* Returns true if something other than the progress has changed. */
static bool note_process(struct process *p, const struct seen_encryption *now)
{
    const struct seen_encryption *old = encryption_of_process(p);
    bool news = strcmp(p->encryption.host, p->host) != 0 || old->state != now->state ||
                old->locked != now->locked || old->needs_key != now->needs_key ||
                strcmp(old->key_id, now->key_id) != 0;

    if (now->copied_bytes > old->copied_bytes)
        p->encryption.copied_ms = clock_mono_ms();
    p->encryption.seen = *now;
    (void)snprintf(p->encryption.host, sizeof(p->encryption.host), "%s", p->host);
    return news;
}

/* `p` is NULL if the process is not in the store. */
static void note_key(struct key_delivery *d, const struct process *p, const struct volume_name *volume,
                     const struct seen_encryption *e)
{
    const struct operation *o = p ? store_active_operation(d->keys.store, p->cluster) : NULL;

    if (!data_keys_find(d->keys.store, volume, e->key_id) && key_chain_recovery_since_ms(d->keys.store))
        (void)data_keys_recover(&d->keys, volume, e->key_id);
    if (e->state == ENCRYPTED_YES && data_keys_mark_in_use(&d->keys, volume, e->key_id) && o &&
        plan_encrypts(o))
        store_put_event(d->keys.store, p->cluster->arn, "VOLUME_ENCRYPTED",
                        json_pack("{s:s}", "node", volume->node),
                        "The volume of %s %d on node %s is now encrypted.", store_process_kind_name(p->kind),
                        p->node_id, volume->node);
}

static json_t *new_request(const json_t *old, const char *key_id)
{
    bool repeated = strcmp(json_get_text_or_empty(old, "keyId"), key_id) == 0;

    return json_pack("{s:s, s:b, s:I}", "keyId", key_id, "open", true, "sentMs",
                     repeated ? json_integer_value(json_object_get(old, "sentMs")) : 0);
}

static void note_node(struct key_delivery *d, const struct node *n, const json_t *facts)
{
    struct node_encryption encryption;

    if (facts && !node_encryption_decode(facts, &encryption, NULL))
        encryption_put_node(&d->keys, n->name, &encryption);
}

err_t key_delivery_take_report(struct key_delivery *d, const struct node *n, const json_t *report,
                               bool *ret_news, struct why *reterr)
{
    const json_t *processes = json_object_get(report, "processes");
    json_t *state = get_node_state(d, n), *reported = json_object(), *requests = json_object();
    bool writable = prepare_chain(d);

    for (size_t i = 0; i < json_array_size(processes) && i < AGENT_PROCESSES_MAX; i++) {
        const json_t *item = json_array_get(processes, i);
        const struct volume_name volume = { json_get_text_or_empty(item, "id"), n->name };
        struct process *p = store_process(d->keys.store, str_of(volume.process_id));
        struct seen_process seen;

        if (strcmp(json_get_text_or_empty(item, "state"), "gone") == 0)
            continue;
        json_object_set_new(reported, volume.process_id, json_true());
        if (seen_decode(item, &seen, NULL))
            continue;
        if (p && strcmp(p->host, n->name) == 0)
            *ret_news |= note_process(p, &seen.encryption);
        if (writable && *seen.encryption.key_id)
            note_key(d, p, &volume, &seen.encryption);
        if (seen.encryption.needs_key)
            json_object_set_new(requests, seen.id,
                                new_request(json_object_get(json_object_get(state, "requests"), seen.id),
                                            seen.encryption.key_id));
        seen_done(&seen);
    }
    if (writable)
        note_node(d, n, json_object_get(report, "node"));
    *ret_news |= d->keys.in_transaction || json_object_size(requests) ||
                 !json_equal(reported, json_object_get(state, "reported"));
    json_object_set_new(state, "reported", reported);
    json_object_set_new(state, "requests", requests);
    return key_store_commit(&d->keys, reterr);
}

/* --- polls --- */

static const json_t *find_usable_key(struct key_delivery *d, const struct volume_name *volume,
                                     const char *key_id)
{
    const json_t *entry = data_keys_find(d->keys.store, volume, key_id);

    if (!d->keys.sealing || !json_object_get(entry, "wrapped"))
        return NULL;
    return key_wrap_state(d->keys.store, json_get_text_or_empty(entry, "kmsKey"), clock_wall_ms()) ==
                   WRAPPING_ENABLED
               ? entry
               : NULL;
}

/* Whether the key is to be sent now in response to a request. */
static bool is_key_due(struct key_delivery *d, const struct volume_name *volume, const json_t *request)
{
    int64_t sent_ms = json_integer_value(json_object_get(request, "sentMs"));

    return json_is_true(json_object_get(request, "open")) &&
           (!sent_ms || clock_mono_ms() - sent_ms >= DELIVERY_RESEND_MS) &&
           find_usable_key(d, volume, json_get_text_or_empty(request, "keyId"));
}

void key_delivery_add_key(struct key_delivery *d, const struct volume_name *volume, const char *key_id,
                          json_t *keys)
{
    const json_t *entry = find_usable_key(d, volume, key_id);
    uint8_t key[VOLUME_KEY_BYTES];
    bool unwrapped;

    if (!entry)
        return;
    unwrapped = key_unwrap(d->keys.store, d->keys.sealing, entry, key);
    if (unwrapped)
        volume_keys_add(keys, volume->process_id, key_id, key);
    explicit_bzero(key, sizeof(key));
    log_event(unwrapped ? LOG_INFO : LOG_ERROR, unwrapped ? "data_key_sent" : "data_key_unreadable",
              "process=%s node=%s key_id=%s", volume->process_id, volume->node, key_id);
}

bool key_delivery_has_news(struct key_delivery *d, const struct node *n)
{
    json_t *state = json_object_get(d->nodes, n->name), *request;
    const char *id;

    if (json_is_true(json_object_get(state, "incomplete")) && !store_trouble(d->keys.store))
        return true;
    json_object_foreach (json_object_get(state, "requests"), id, request)
        if (is_key_due(d, &(struct volume_name){ id, n->name }, request))
            return true;
    return false;
}

static void add_keys(struct key_delivery *d, const struct node *n, json_t *response)
{
    json_t *keys = json_array(), *request;
    const char *id;

    json_object_foreach (json_object_get(get_node_state(d, n), "requests"), id, request) {
        const struct volume_name volume = { id, n->name };

        if (!is_key_due(d, &volume, request))
            continue;
        key_delivery_add_key(d, &volume, json_get_text_or_empty(request, "keyId"), keys);
        json_object_set_new(request, "open", json_false());
        json_object_set_new(request, "sentMs", json_integer(clock_mono_ms()));
    }
    if (json_array_size(keys))
        json_object_set(response, "keys", keys);
    json_decref(keys);
}

static bool is_converting(struct store *s, const struct process *p, const struct node *n)
{
    const struct operation *o = store_active_operation(s, p->cluster);

    return o && plan_encrypts(o) && plan_covers(o, p) && plan_has_touched(o, p) &&
           strcmp(p->host, n->name) == 0;
}

/* Returns false if the process needs a key that cannot be stored at the moment. */
static bool add_encryption(struct key_delivery *d, const struct node *n, json_t *wanted)
{
    struct store *s = d->keys.store;
    const struct volume_name volume = { json_get_text_or_empty(wanted, "id"), n->name };
    const struct process *p = store_process(s, str_of(volume.process_id));
    struct wanted_encryption w = { 0 };

    if (!p || json_is_true(json_object_get(wanted, "gone")))
        return true;
    w.convert = is_converting(s, p, n);
    w.mode = w.convert ? ENCRYPTION_REQUIRED : encryption_mode_of(s, d->config, p->cluster);
    if (w.mode == ENCRYPTION_NONE)
        return true;
    if (!data_keys_find(s, &volume, NULL) && d->keys.sealing && p->cluster->state != CLUSTER_DELETING) {
        if (!prepare_chain(d))
            return false;
        (void)data_keys_generate(&d->keys, p->cluster, &volume);
    }
    (void)snprintf(w.key_id, sizeof(w.key_id), "%s",
                   json_get_text_or_empty(data_keys_find(s, &volume, NULL), "id"));
    wanted_encryption_encode(&w, wanted);
    return true;
}

err_t key_delivery_answer_poll(struct key_delivery *d, const struct node *n, json_t *response,
                               struct why *reterr)
{
    json_t *processes = json_object_get(response, "processes"), *state = get_node_state(d, n), *ids;
    bool incomplete = false;

    add_keys(d, n, response);
    ids = json_object();
    for (size_t i = 0; i < json_array_size(processes);) {
        json_t *wanted = json_array_get(processes, i);

        if (!json_is_true(json_object_get(wanted, "gone")))
            json_object_set_new(ids, json_get_text_or_empty(wanted, "id"), json_true());
        if (add_encryption(d, n, wanted)) {
            i++;
        } else {
            incomplete = true;
            json_array_remove(processes, i);
        }
    }
    json_object_set_new(state, "wanted", ids);
    json_object_set_new(state, "incomplete", json_boolean(incomplete));
    return key_store_commit(&d->keys, reterr);
}

/* --- the reconcile loop --- */

static bool is_absent(void *ctx, const struct volume_name *volume)
{
    const json_t *state = json_object_get(((struct key_delivery *)ctx)->nodes, volume->node);
    const json_t *reported = json_object_get(state, "reported"), *wanted = json_object_get(state, "wanted");

    return reported && wanted && !json_object_get(reported, volume->process_id) &&
           !json_object_get(wanted, volume->process_id);
}

static void report_problem(struct key_delivery *d, const struct cluster *c)
{
    struct store *s = d->keys.store;
    const char *before = data_keys_reported_problem(s, c);
    struct encryption_problem problem;
    bool found = encryption_find_problem(s, c, clock_wall_ms(), &problem);

    /* A missing key is known only from reports, which klammd does not have just after it starts. */
    if (!found && strcmp(before, "DataKeyMissing") == 0 && encryption_count(c).unknown)
        return;
    if (strcmp(before, found ? problem.code : "") == 0 ||
        !data_keys_set_reported_problem(&d->keys, c, found ? problem.code : ""))
        return;
    if (found) {
        log_event(LOG_WARN, "data_keys_unavailable", "cluster=%s code=%s", c->name, problem.code);
        store_put_event(s, c->arn, "DATA_KEYS_UNAVAILABLE", json_pack("{s:s}", "code", problem.code), "%s",
                        problem.message);
    } else {
        store_put_event(s, c->arn, "DATA_KEYS_AVAILABLE", NULL, "Volumes can be unlocked and created again.");
    }
}

static bool is_recovery_over(struct key_delivery *d)
{
    struct store *s = d->keys.store;
    int64_t since_ms = key_chain_recovery_since_ms(s);

    if (!since_ms || clock_wall_ms() - since_ms < DELIVERY_RECOVERY_MS || !sober_is_steady(s))
        return false;
    list_each (node, store_nodes(s)) {
        const struct node *n = list_item(node, struct node, node);

        if (!n->removed_ms && !json_object_get(json_object_get(d->nodes, n->name), "reported"))
            return false;
    }
    return true;
}

static err_t scrub_store(struct key_delivery *d, int64_t *ret_again_ms, struct why *reterr)
{
    int64_t began_ms = clock_mono_ms();
    struct why reason;

    if (began_ms < d->scrub_after_ms) {
        *ret_again_ms = d->scrub_after_ms - began_ms;
        return ERR_OK;
    }
    if (store_scrub(d->keys.store, &reason)) {
        log_event(LOG_WARN, "store_not_scrubbed", "reason=\"%s\" retry_ms=%d", reason.text, SCRUB_RETRY_MS);
        d->scrub_after_ms = clock_mono_ms() + SCRUB_RETRY_MS;
        *ret_again_ms = SCRUB_RETRY_MS;
        return ERR_OK;
    }
    d->scrub_after_ms = began_ms + (clock_mono_ms() - began_ms) * SCRUB_SHARE;
    key_store_begin(&d->keys);
    key_chain_note_scrubbed(d->keys.store);
    return key_store_commit(&d->keys, reterr);
}

err_t key_delivery_look_at_cluster(struct key_delivery *d, const struct cluster *c, int64_t *ret_again_ms,
                                   struct why *reterr)
{
    *ret_again_ms = 0;
    if (!prepare_chain(d))
        return ERR_OK;
    if (key_wrap_state(d->keys.store, data_keys_kms_key(c), clock_wall_ms()) >= WRAPPING_PENDING_DELETION)
        *ret_again_ms = DELETION_CHECK_MS;
    if (data_keys_sweep(&d->keys, c->uuid, is_absent, d))
        *ret_again_ms = DELIVERY_RESEND_MS;
    report_problem(d, c);
    return key_store_commit(&d->keys, reterr);
}

int64_t key_delivery_look_at_node(const struct key_delivery *d, const struct node *n)
{
    return json_object_size(json_object_get(json_object_get(d->nodes, n->name), "requests"))
               ? DELIVERY_RESEND_MS
               : 0;
}

err_t key_delivery_look(struct key_delivery *d, bool has_orphans, int64_t *ret_again_ms, struct why *reterr)
{
    struct store *s = d->keys.store;
    const char *uuid;
    json_t *all = has_orphans ? store_documents(s, DOCUMENT_VOLUME_KEYS) : NULL, *document;
    void *next;
    err_t e;

    *ret_again_ms = 0;
    if (!prepare_chain(d))
        return ERR_OK;
    json_object_foreach_safe (all, next, uuid, document)
        if (!store_cluster_by_uuid(s, str_of(uuid)))
            (void)data_keys_sweep(&d->keys, uuid, is_absent, d);
    if (has_orphans && is_recovery_over(d)) {
        key_store_begin(&d->keys);
        key_chain_end_recovery(s);
    }
    e = key_store_commit(&d->keys, reterr);
    return !e && key_chain_needs_scrub(s) ? scrub_store(d, ret_again_ms, reterr) : e;
}
