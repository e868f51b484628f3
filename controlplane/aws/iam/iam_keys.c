/* Access keys of users. A secret is told once, when it is made, and kept sealed under its key's id.
 */
#include "controlplane/aws/iam/iam.h"

#include "common/json.h"
#include "common/log.h"
#include "controlplane/call/caller.h"
#include "controlplane/call/documents.h"

#define SECRET_ALPHABET "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"

enum { KEYS_MOST = 2, SECRET_CHARACTERS = 40, ID_MOST = 128 };

/* The user that is named, or who calls. */
static const json_t *user_of(struct call *c, const struct entity_kind *k)
{
    if (json_get_text(c->body, "UserName"))
        return entity_named(c, k);
    if (!c->caller->user)
        entity_invalid(c, "Must specify userName when calling with non-User credentials");
    return c->caller->user;
}

unsigned iam_count_keys(struct call *c, const char *user)
{
    unsigned n = 0;
    const char *id;
    json_t *key;

    json_object_foreach (store_identities(c->store, "access-key"), id, key)
        n += strcmp(json_get_text(key, "user"), user) == 0;
    return n;
}

static json_t *told(const char *id, const json_t *user, const json_t *key)
{
    return json_pack("{s:O, s:s, s:s, s:o}", "UserName", json_object_get(user, "name"), "AccessKeyId", id,
                     "Status", json_get_bool(key, "active") ? "Active" : "Inactive", "CreateDate",
                     entity_time(json_get_int(key, "created")));
}

void iam_create_key(struct call *c, const struct entity_kind *k)
{
    const json_t *user = user_of(c, k);
    const char *name = user ? entity_key(c, user) : "", *id, *secret;
    uint8_t sealing[SEAL_KEY_BYTES];
    OWNED_MEM char *sealed = NULL;
    json_t *key, *answer;

    if (user && iam_count_keys(c, name) >= KEYS_MOST)
        entity_full(c, "Cannot exceed quota for AccessKeysPerUser: %d", KEYS_MOST);
    if (call_refused(c) || !caller_sealing_key(c, sealing))
        return;
    id = entity_id(c, "AKIA", 16);
    secret = document_make_random(c, SECRET_ALPHABET, SECRET_CHARACTERS);
    sealed = seal(sealing, id, slice_make(secret, strlen(secret)));
    key = json_pack("{s:s, s:I, s:b, s:s}", "user", name, "created",
                    (json_int_t)c->now_ms / 1000 * 1000, "active", 1, "secret", sealed);
    answer = told(id, user, key);
    json_object_set_new(answer, "SecretAccessKey", json_string(secret));
    c->answer = json_pack("{s:o}", "AccessKey", answer);
    store_begin(c->store);
    store_put_identity(c->store, "access-key", id, key);
    call_commit(c);
    log_event(LOG_INFO, "access_key_created", "id=%s user=%s", id, name);
}

void iam_list_keys(struct call *c, const struct entity_kind *k)
{
    const json_t *user = user_of(c, k);
    json_t *list = json_array(), *key;
    const char *name = user ? entity_key(c, user) : "", *id;

    c->answer = json_pack("{s:o, s:b}", "AccessKeyMetadata", list, "IsTruncated", false);
    json_object_foreach (store_identities(c->store, "access-key"), id, key)
        if (strcmp(json_get_text(key, "user"), name) == 0)
            json_array_append_new(list, told(id, user, key));
}

/* The id of the key that AccessKeyId names, which is the user's. */
static const char *named(struct call *c, const struct entity_kind *k)
{
    const json_t *user = user_of(c, k), *key;
    const char *id = entity_name(c, "AccessKeyId", ID_MOST, true);

    if (call_refused(c))
        return NULL;
    key = access_key(c->store, id);
    if (!key || strcmp(json_get_text(key, "user"), entity_key(c, user)) != 0)
        entity_missing(c, "The Access Key with id %s cannot be found.", id);
    return call_refused(c) ? NULL : id;
}

void iam_update_key(struct call *c, const struct entity_kind *k)
{
    const char *id = named(c, k), *status = entity_text(c, "Status", 16, true);
    bool active = status && strcmp(status, "Active") == 0;

    if (status && !active && strcmp(status, "Inactive") != 0)
        entity_invalid(c,
                       "1 validation error detected: Value '%s' at 'status' failed to satisfy "
                       "constraint: Member must satisfy enum value set: [Active, Inactive]",
                       status);
    if (call_refused(c))
        return;
    store_begin(c->store);
    store_put_identity(
        c->store, "access-key", id,
        document_with(access_key(c->store, id), json_pack("{s:b}", "active", active)));
    call_commit(c);
}

void iam_delete_key(struct call *c, const struct entity_kind *k)
{
    const char *id = named(c, k);

    if (!id)
        return;
    store_begin(c->store);
    store_remove_identity(c->store, "access-key", id);
    call_commit(c);
    caller_forget(c, id);
    log_event(LOG_INFO, "access_key_deleted", "id=%s", id);
}

void iam_key_last_used(struct call *c, const struct entity_kind *k)
{
    const char *id = entity_name(c, "AccessKeyId", ID_MOST, true);
    const json_t *key = id ? access_key(c->store, id) : NULL,
                 *user = key ? access_find(c->store, k->key, json_get_text(key, "user")) : NULL, *last;
    json_t *told;

    if (id && !user)
        entity_missing(c, "The Access Key with id %s cannot be found.", id);
    if (call_refused(c))
        return;
    last = caller_last_seen(c, id);
    told = json_pack("{s:s, s:s}", "ServiceName", last ? json_get_text(last, "service") : "N/A", "Region",
                     last ? json_get_text(last, "region") : "N/A");
    if (last)
        json_object_set_new(told, "LastUsedDate", entity_time(json_get_int(last, "at")));
    c->answer = json_pack("{s:O, s:o}", "UserName", json_object_get(user, "name"),
                          "AccessKeyLastUsed", told);
}
