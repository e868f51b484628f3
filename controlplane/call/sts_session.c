#include "controlplane/call/sts_session.h"

#include "common/base64.h"
#include "controlplane/call/documents.h"
#include "controlplane/fleet/security/token_keys.h"
#include "controlplane/store/access.h"
#include "controlplane/store/copy.h"

enum { SECRET_BYTES = 30 }; /* 40 characters */

static char *sorted(const json_t *o)
{
    return o ? json_dumps(o, JSON_COMPACT | JSON_SORT_KEYS) : NULL;
}

/* The secret depends on the token's content, which protects the unsigned tokens of earlier releases. The
 * formula must not change, because their holders already have the secret. */
static const char *secret_of(struct call *c, const uint8_t sealing[SEAL_KEY_BYTES],
                             const struct iam_token *t)
{
    uint8_t own[SEAL_KEY_BYTES], bytes[SEAL_KEY_BYTES];
    char *policy = sorted(t->policy), *tags = sorted(t->tags);
    OWNED_BUF all = { 0 };
    OWNED_BUF text = { 0 };

    buf_printf(&all, "%.*s\n%.*s\n%.*s\n%lld\n%s\n%s", STR_ARG(t->id), STR_ARG(t->principal),
               STR_ARG(t->role), (long long)t->expires_ms, policy ? policy : "", tags ? tags : "");
    mem_free(policy);
    mem_free(tags);
    seal_derive(sealing, str_of("session secrets"), own);
    seal_derive(own, str_make((char *)all.p, all.n), bytes);
    base64_put(&text, slice_make(bytes, SECRET_BYTES));
    return arena_text(c->arena, str_make((char *)text.p, text.n));
}

json_t *session_new(struct call *c, struct iam_token *t)
{
    uint8_t sealing[SEAL_KEY_BYTES];
    struct iam_token_issuer issuer;
    OWNED_BUF token = { 0 };
    const char *secret;
    err_t e;

    /* Brokers would accept the token, although this klammd misses all later revocations. */
    if (store_replaced(c->store))
        call_refuse(c, 503, "ServiceUnavailable", "", "%s", store_trouble(c->store));
    if (call_refused(c) || !caller_sealing_key(c, sealing))
        return NULL;
    t->id = str_of(entity_id(c, SESSION_PREFIX, 16));
    if (!t->owner_id.p)
        t->owner_id = str_of(c->caller->owner_id);
    secret = secret_of(c, sealing, t);
    token_keys_issuer(c->store, sealing, c->now_ms, &issuer);
    e = iam_token_issue(t, str_of(secret), str_of(c->config->region), &issuer, c->now_ms, &token);
    if (e)
        call_refuse(c, 400, "PackedPolicyTooLarge", "",
                    "The session policy and tags are too large to fit in a session token.");
    return e ? NULL
             : json_pack("{s:s, s:s, s:s, s:o}", "AccessKeyId", t->id.p, "SecretAccessKey", secret,
                         "SessionToken", buf_text(&token), "Expiration",
                         entity_time(t->expires_ms));
}

/* --- the way back --- */

static bool find_administrator(struct call *c, const struct iam_token *t, struct caller *who)
{
    for (unsigned i = 0; i < c->config->keys_n; i++) {
        const char *id = c->config->keys[i].id;

        if (str_is(t->role, arena_printf(c->arena, "arn:aws:iam::%s:user/%s", c->config->account_id, id)) &&
            iam_token_is_owned_by(t, str_of(id), 0)) {
            who->administrator = true;
            who->id = id;
            return true;
        }
    }
    return false;
}

/* Finds the role or user of the session. One that was created again under the same name does not count. */
static bool find_owner(struct call *c, const struct iam_token *t, struct caller *who)
{
    const char *arn = arena_text(c->arena, t->role), *name = strrchr(arn, '/');
    bool role = !str_eq(t->role, t->principal);
    const json_t *owner = name ? access_find(c->store, role ? "role" : "user", name + 1) : NULL;
    const char *id = json_string_value(json_object_get(owner, "id"));
    OWNED_MEM char *owner_arn =
        owner ? access_arn(c->config->account_id, role ? "role" : "user", owner) : NULL;

    if (!owner)
        return !role && find_administrator(c, t, who);
    if (strcmp(owner_arn, arn) != 0 ||
        !iam_token_is_owned_by(t, str_of(id), json_integer_value(json_object_get(owner, "created"))))
        return false;
    who->user = role ? NULL : owner;
    who->role = role ? owner : NULL;
    who->role_arn = role ? arn : NULL;
    who->id = id;
    return true;
}

static void take(struct call *c, const struct iam_token *t, struct caller *who)
{
    char *policy = sorted(t->policy);

    who->session = true;
    who->arn = arena_text(c->arena, t->principal);
    who->session_policy = policy ? arena_printf(c->arena, "%s", policy) : NULL;
    who->session_tags = json_incref((json_t *)(uintptr_t)t->tags);
    who->transitive_keys = json_incref((json_t *)(uintptr_t)t->transitive);
    who->source_identity = t->source_identity.n ? arena_text(c->arena, t->source_identity) : NULL;
    who->issued_ms = t->issued_ms;
    who->owner_id = who->id;
    if (who->role)
        who->id = arena_printf(c->arena, "%s:%s", who->id, strrchr(who->arn, '/') + 1);
    mem_free(policy);
}

bool session_find(struct call *c, const struct sigv4_claim *claim, struct caller *who,
                  const char **ret_secret)
{
    struct str text =
        claim->session_token.n ? claim->session_token : call_query(c, "X-Amz-Security-Token", 0);
    uint8_t sealing[SEAL_KEY_BYTES];
    struct iam_token_issuer issuer;
    struct iam_token t;
    bool good;
    err_t e;

    if (!text.n || !caller_sealing_key(c, sealing))
        return false;
    token_keys_issuer(c->store, sealing, c->now_ms, &issuer);
    e = iam_token_redeem(text, &issuer, c->now_ms, &t);
    if (e == ERR_STALE)
        call_refuse(c, 403, c->service->protocol->errors.expired_token, "",
                    "The security token included in the request is expired");
    if (e)
        return false;
    /* A user's session has a policy only if it was made for brokers (controlplane/service_role.c). Here, the
     * policy would not restrict an administrator. */
    good = str_eq(t.id, claim->access_key) && find_owner(c, &t, who) && (who->role || !t.policy);
    if (good) {
        take(c, &t, who);
        *ret_secret = secret_of(c, sealing, &t);
    }
    iam_token_done(&t);
    /* As AWS has it: without a second factor these keys are none of IAM's. */
    return good && (!c->service->refuses_user_sessions || who->role);
}
