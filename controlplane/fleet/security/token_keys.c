#include "controlplane/fleet/security/token_keys.h"

#include <stdio.h>

#include <openssl/crypto.h>

#include "api/rest/security.h"
#include "common/json.h"
#include "controlplane/store/access.h"
#include "controlplane/store/marks.h"

/* How long klammd waits for the brokers to get a new generation. */
enum { SWITCH_MS_MAX = 24 * 3600 * 1000 };

static json_t *get_record(struct store *s)
{
    return store_document(s, DOCUMENT_TOKEN_KEYS, "");
}

static int64_t get_upgrade_time(struct store *s, int64_t now_ms)
{
    if (get_record(s))
        return json_get_int(get_record(s), "upgraded");
    return list_empty(store_nodes(s)) ? 0 : now_ms;
}

/* Whether tokens of the generation before `next` can still be valid. */
static bool predecessor_is_in_use(const json_t *next, int64_t now_ms)
{
    return now_ms - json_get_int(next, "since") < (int64_t)SWITCH_MS_MAX + IAM_SESSION_MS_MAX;
}

/* --- the stored record --- */

static int64_t count_removed_nodes(struct store *s)
{
    int64_t n = 0;

    list_each (node, store_nodes(s))
        n += list_item(node, struct node, node)->removed_ms != 0;
    return n;
}

static void begin_generation(struct store *s, json_t *record, int64_t now_ms)
{
    json_t *all = json_object_get(record, "generations");
    int64_t last_ms = json_get_int(json_array_get(all, json_array_size(all) - 1), "since");

    while (json_array_size(all) > 1 && !predecessor_is_in_use(json_array_get(all, 1), now_ms))
        (void)json_array_remove(all, 0);
    /* A name must not repeat, even if the clock was set back. */
    (void)json_array_append_new(all, json_pack("{s:I, s:I}", "since",
                                               (json_int_t)(now_ms > last_ms ? now_ms : last_ms + 1),
                                               "revision", (json_int_t)store_revision(s)));
}

/* Gives each new cluster the slot with the fewest clusters, and drops the entries of deleted clusters. */
static void assign_slots(struct store *s, json_t *record)
{
    json_t *slots = json_object(), *slot;
    unsigned users[IAM_TOKEN_SLOTS] = { 0 };
    const char *uuid;

    json_object_foreach (json_object_get(record, "slots"), uuid, slot) {
        if (!store_cluster_by_uuid(s, str_of(uuid)))
            continue;
        users[(uint64_t)json_integer_value(slot) % IAM_TOKEN_SLOTS]++;
        (void)json_object_set(slots, uuid, slot);
    }
    list_each (node, store_clusters(s)) {
        unsigned best = 0;

        uuid = list_item(node, struct cluster, node)->uuid;
        if (json_object_get(slots, uuid))
            continue;
        for (unsigned i = 1; i < IAM_TOKEN_SLOTS; i++)
            if (users[i] < users[best])
                best = i;
        users[best]++;
        (void)json_object_set_new(slots, uuid, json_integer(best));
    }
    (void)json_object_set_new(record, "slots", slots);
}

bool token_keys_has_slot(struct store *s, const struct cluster *c)
{
    return json_object_get(json_object_get(get_record(s), "slots"), c->uuid);
}

err_t token_keys_update(struct store *s, const struct cluster *c, int64_t now_ms, struct why *reterr)
{
    const json_t *old = get_record(s);
    int64_t removed = count_removed_nodes(s);
    bool needs_slot = c && !token_keys_has_slot(s, c);
    bool needs_generation = old && json_get_int(old, "removed") != removed;
    json_t *record;

    if ((old && !needs_slot && !needs_generation) || !store_has_room(s))
        return ERR_OK;
    record = old ? json_deep_copy(old)
                 : json_pack("{s:I, s:{}, s:[{s:i, s:i}]}", "upgraded",
                             (json_int_t)get_upgrade_time(s, now_ms), "slots", "generations", "since", 0,
                             "revision", 0);
    (void)json_object_set_new(record, "removed", json_integer(removed));
    if (needs_generation) {
        begin_generation(s, record, now_ms);
        marks_note_global_change(s);
    }
    if (needs_slot)
        assign_slots(s, record);
    store_begin(s);
    store_put_document(s, DOCUMENT_TOKEN_KEYS, "", record);
    return store_commit(s, reterr);
}

/* --- the keys --- */

struct broker_census {
    int64_t oldest_files; /* the lowest files revision of a running broker */
    bool has_legacy;      /* a broker may be of an earlier release */
};

static void count_broker(struct store *s, const struct process *p, struct broker_census *census)
{
    const struct node *host = store_node(s, str_of(p->host));

    if (p->kind != PROCESS_BROKER || p->wanted == WANTED_GONE || !host || host->removed_ms)
        return;
    census->has_legacy |= !p->confirms;
    if (p->seen == SEEN_RUNNING && p->files_revision < census->oldest_files)
        census->oldest_files = p->files_revision;
}

/* Looks at the brokers that accept IAM clients. */
static struct broker_census take_census(struct store *s)
{
    struct broker_census census = { .oldest_files = INT64_MAX };

    list_each (node, store_clusters(s)) {
        struct cluster *c = list_item(node, struct cluster, node);

        if (c->state == CLUSTER_DELETING || !cluster_get_spec(c)->security.iam)
            continue;
        list_each (at, &c->processes)
            count_broker(s, list_item(at, struct process, node), &census);
    }
    return census;
}

static void derive_keys(struct store *s, const uint8_t sealing[SEAL_KEY_BYTES], int64_t now_ms,
                        struct iam_token_issuer *ret)
{
    *ret = (struct iam_token_issuer){ .upgraded_ms = get_upgrade_time(s, now_ms) };
    seal_derive(sealing, str_of("session token issuer"), ret->root);
    access_token_key(sealing, ret->legacy_seal);
}

void token_keys_issuer(struct store *s, const uint8_t sealing[SEAL_KEY_BYTES], int64_t now_ms,
                       struct iam_token_issuer *ret)
{
    const json_t *all = json_object_get(get_record(s), "generations");
    struct broker_census census = take_census(s);

    derive_keys(s, sealing, now_ms, ret);
    ret->legacy_envelope = ret->upgraded_ms && census.has_legacy;
    for (size_t i = 0; i < json_array_size(all); i++) {
        const json_t *g = json_array_get(all, i);

        if (!i || census.oldest_files > json_get_int(g, "revision") ||
            now_ms - json_get_int(g, "since") >= SWITCH_MS_MAX)
            ret->generation = json_get_int(g, "since");
    }
}

void token_keys_add_to_book(json_t *book, struct store *s, const uint8_t sealing[SEAL_KEY_BYTES],
                            const struct cluster *c, bool legacy, int64_t now_ms)
{
    const json_t *all = json_object_get(get_record(s), "generations");
    unsigned slot = (unsigned)json_get_int(json_object_get(get_record(s), "slots"), c->uuid);
    int64_t current = json_get_int(json_array_get(all, json_array_size(all) - 1), "since");
    struct iam_token_issuer issuer;
    json_t *sessions, *legacy_seal;

    derive_keys(s, sealing, now_ms, &issuer);
    sessions = iam_token_sessions(&issuer, slot, issuer.upgraded_ms && cluster_get_spec(c)->security.iam);
    legacy_seal = legacy ? json_object_get(sessions, "legacySeal") : NULL;
    for (size_t i = 0; i < json_array_size(all); i++) {
        const json_t *next = json_array_get(all, i + 1);
        int64_t generation = json_get_int(json_array_get(all, i), "since");
        char name[24];

        (void)snprintf(name, sizeof(name), "%lld", (long long)generation);
        /* The current generation is listed only if "seal" is needed for the legacy seal. */
        if (next ? cluster_get_spec(c)->security.iam && predecessor_is_in_use(next, now_ms)
                 : legacy_seal != NULL)
            (void)json_object_set_new(json_object_get(sessions, "seals"), name,
                                      iam_token_slot_seal(&issuer, slot, generation));
    }
    (void)json_object_set_new(book, "seal",
                              legacy_seal ? json_incref(legacy_seal)
                                          : iam_token_slot_seal(&issuer, slot, current));
    (void)json_object_set_new(book, "sessions", sessions);
    OPENSSL_cleanse(&issuer, sizeof(issuer));
}
