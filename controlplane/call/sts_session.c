#include "controlplane/call/sts_session.h"

#include "common/base64.h"
#include "controlplane/call/documents.h"
#include "controlplane/store/access.h"

enum { SECRET_BYTES = 30 }; /* 40 characters */

static char *sorted(const json_t *o)
{
    return o ? json_dumps(o, JSON_COMPACT | JSON_SORT_KEYS) : NULL;
}

/* Whatever else stood in the token, the secret would be another. */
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
    uint8_t sealing[SEAL_KEY_BYTES], tokens[SEAL_KEY_BYTES];
    OWNED_BUF token = { 0 };
    const char *secret;
    err_t e;

    if (!caller_sealing_key(c, sealing))
        return NULL;
    t->id = str_of(entity_id(c, SESSION_PREFIX, 16));
    secret = secret_of(c, sealing, t);
    access_token_key(sealing, tokens);
    e = iam_token_seal(t, str_of(secret), str_of(c->config->region), tokens, c->now_ms, &token);
    if (e)
        call_refuse(c, 400, "PackedPolicyTooLarge", "",
                    "The session policy and tags are too large to fit in a session token.");
    return e ? NULL
             : json_pack("{s:s, s:s, s:s, s:o}", "AccessKeyId", t->id.p, "SecretAccessKey", secret,
                         "SessionToken", buf_text(&token), "Expiration",
                         entity_time(t->expires_ms));
}

/* --- the way back --- */

/* Whoever `arn` names, if he was there when the session began. */
static bool find_owner(struct call *c, const struct iam_token *t, struct caller *who)
{
    const char *arn = arena_text(c->arena, t->role), *name = strrchr(arn, '/');
    bool role = strstr(arn, ":role/") != NULL;
    const json_t *owner = name ? access_find(c->store, role ? "role" : "user", name + 1) : NULL;
    OWNED_MEM char *owner_arn =
        owner ? access_arn(c->config->account_id, role ? "role" : "user", owner) : NULL;

    if (!owner && name && !role && config_secret(c->config, str_of(name + 1))) {
        who->administrator = true;
        who->id = name + 1;
        return true;
    }
    if (!owner || strcmp(owner_arn, arn) != 0 ||
        json_integer_value(json_object_get(owner, "created")) > t->issued_ms)
        return false;
    who->user = role ? NULL : owner;
    who->role = role ? owner : NULL;
    who->role_arn = role ? arn : NULL;
    who->id = json_string_value(json_object_get(owner, "id"));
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

static void refuse_old(struct call *c)
{
    bool query = c->service == CALL_EC2 || c->service == CALL_STS || c->service == CALL_IAM;

    call_refuse(c, 403, query ? "ExpiredToken" : "ExpiredTokenException", "",
                "The security token included in the request is expired");
}

bool session_find(struct call *c, const struct sigv4_claim *claim, struct caller *who,
                  const char **ret_secret)
{
    struct str text =
        claim->session_token.n ? claim->session_token : call_query(c, "X-Amz-Security-Token", 0);
    uint8_t sealing[SEAL_KEY_BYTES], tokens[SEAL_KEY_BYTES];
    struct iam_token t;
    bool good;
    err_t e;

    if (!text.n || !caller_sealing_key(c, sealing))
        return false;
    access_token_key(sealing, tokens);
    e = iam_token_open(text, tokens, c->now_ms, &t);
    if (e == ERR_STALE)
        refuse_old(c);
    if (e)
        return false;
    good = str_eq(t.id, claim->access_key) && find_owner(c, &t, who);
    if (good) {
        take(c, &t, who);
        *ret_secret = secret_of(c, sealing, &t);
    }
    iam_token_done(&t);
    /* As AWS has it: without a second factor these keys are none of IAM's. */
    return good && (c->service != CALL_IAM || who->role);
}
