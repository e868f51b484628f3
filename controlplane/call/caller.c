#include "controlplane/call/caller.h"

#include "common/json.h"
#include "controlplane/call/documents.h"
#include "controlplane/call/sts_session.h"
#include "controlplane/store/access.h"

enum { USE_MS = 3600 * 1000 };

/* Read once: taking the authority's key apart costs more than all else of a call. */
bool caller_sealing_key(struct call *c, uint8_t ret[SEAL_KEY_BYTES])
{
    static struct {
        const struct config *of;
        uint8_t key[SEAL_KEY_BYTES];
    } known;

    if (known.of != c->config) {
        if (!document_load_sealing_key(c, "ServiceFailure", known.key))
            return false;
        known.of = c->config;
    }
    memcpy(ret, known.key, SEAL_KEY_BYTES);
    return true;
}

/* klammd.yaml has keys and no users: the key is the name. */
static void be_administrator(struct call *c, struct caller *who, const char *key)
{
    who->administrator = true;
    who->arn = arena_printf(c->arena, "arn:aws:iam::%s:user/%s", c->config->account_id, key);
    who->id = who->owner_id = key;
}

static void be_user(struct call *c, struct caller *who, const json_t *user)
{
    OWNED_MEM char *arn = access_arn(c->config->account_id, "user", user);

    who->user = user;
    who->arn = arena_printf(c->arena, "%s", arn);
    who->id = who->owner_id = json_get_text(user, "id");
}

/* The secret of a user's key, in the arena; NULL: refused. */
static const char *unseal(struct call *c, const char *id, const json_t *key)
{
    uint8_t sealing[SEAL_KEY_BYTES];
    OWNED_BUF secret = { 0 };

    if (!caller_sealing_key(c, sealing))
        return NULL;
    if (!seal_break(sealing, id, json_get_text(key, "secret"), &secret))
        return arena_text(c->arena, str_make((char *)secret.p, secret.n));
    call_refuse(c, 500, "ServiceFailure", "",
                "The access key %s cannot be decrypted, because it was encrypted by a different klammd "
                "installation.",
                id);
    return NULL;
}

bool caller_find(struct call *c, const struct sigv4_claim *claim, const char **ret_secret)
{
    const char *id = arena_text(c->arena, claim->access_key);
    const json_t *key = access_key(c->store, id),
                 *user = key ? access_find(c->store, "user", json_get_text(key, "user")) : NULL;
    struct caller *who = arena_new(c->arena, struct caller);

    c->caller = who;
    *ret_secret = config_secret(c->config, claim->access_key);
    if (*ret_secret) {
        be_administrator(c, who, id);
        return true;
    }
    if (strncmp(id, SESSION_PREFIX, sizeof(SESSION_PREFIX) - 1) == 0)
        return session_find(c, claim, who, ret_secret);
    if (!user || !json_is_true(json_object_get(key, "active")) || claim->session_token.n)
        return false;
    be_user(c, who, user);
    *ret_secret = unseal(c, id, key);
    return *ret_secret;
}

void caller_done(const struct caller *who)
{
    if (!who)
        return;
    json_decref(who->session_tags);
    json_decref(who->transitive_keys);
}

/* --- when a key was used last --- */

const json_t *caller_last_seen(struct call *c, const char *key_id)
{
    return store_document(c->store, DOCUMENT_ACCESS_KEY_USE, key_id);
}

void caller_seen(struct call *c, const struct sigv4_claim *claim)
{
    const char *id = arena_text(c->arena, claim->access_key);
    const json_t *last = caller_last_seen(c, id);
    bool again = last && str_is(claim->service, json_get_text(last, "service")) &&
                 c->now_ms - json_integer_value(json_object_get(last, "at")) < USE_MS;

    if (!c->caller->user || c->caller->session || again || !store_has_room(c->store))
        return;
    store_begin(c->store);
    store_put_document(c->store, DOCUMENT_ACCESS_KEY_USE, id,
                       json_pack("{s:I, s:s, s:s}", "at", (json_int_t)c->now_ms / 1000 * 1000,
                                 "service", arena_text(c->arena, claim->service), "region",
                                 arena_text(c->arena, claim->region)));
    call_commit(c);
}

void caller_forget(struct call *c, const char *key_id)
{
    document_put_as(c, DOCUMENT_ACCESS_KEY_USE, key_id, NULL);
}
