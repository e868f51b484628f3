/* Delegation tokens (KIP-48): the controller makes, renews and ends them, the broker tells of them.
 * They are for who has proved by SASL or a certificate who he is, and not by another token. */
#include "api/kafka/msg/create_delegation_token.h"
#include "api/kafka/msg/describe_delegation_token.h"
#include "api/kafka/msg/expire_delegation_token.h"
#include "api/kafka/msg/renew_delegation_token.h"
#include "broker/handlers/shared/allow.h"
#include "broker/handlers/shared/forward.h"
#include "broker/handlers/handlers.h"
#include "broker/metadata/tokens.h"

enum { REQUESTER_SINCE = 3 };

typedef struct kf_describe_delegation_token_response_described_delegation_token token_out;

static bool may_ask(const struct request *r)
{
    return !r->by_token && !str_is(r->principal_name, "ANONYMOUS");
}

static struct principal client_of(const struct request *r)
{
    return (struct principal){ r->principal_type, r->principal_name };
}

/* --- to the controller --- */

static bool may_create_for(struct broker *b, const struct request *r, struct principal owner)
{
    struct str name = principal_text(r->arena, owner);

    return str_eq(name, principal_text(r->arena, client_of(r))) ||
           allow(allow_asker(b, r), ACL_CREATE_TOKENS, ACL_USER, name);
}

static int16_t check_creation(struct broker *b, const struct request *r, struct principal owner,
                              const struct kf_create_delegation_token_request *q)
{
    if (!may_ask(r))
        return KF_ERR_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED;
    if (!may_create_for(b, r, owner))
        return KF_ERR_DELEGATION_TOKEN_AUTHORIZATION_FAILED;
    for (int32_t i = 0; i < q->renewers_n; i++)
        if (!str_is(q->renewers[i].principal_type, "User"))
            return KF_ERR_INVALID_PRINCIPAL_TYPE;
    return KF_ERR_NONE;
}

void api_create_delegation_token(struct broker *b, struct request *r)
{
    struct kf_create_delegation_token_request *q =
        REQUEST_DECODE(r, kf_create_delegation_token_request);
    struct kf_create_delegation_token_response *m;
    struct principal owner;
    int16_t error;

    if (!q)
        return;
    owner = token_wanted_owner(q, client_of(r));
    error = check_creation(b, r, owner, q);
    if (!error) {
        api_forward(b, r);
        return;
    }
    m = MESSAGE_NEW(r->arena, kf_create_delegation_token_response);
    token_refuse_creation(r->api_version, error, owner, client_of(r), m);
    request_reply(r, &kf_create_delegation_token_response_schema, m);
}

void api_renew_delegation_token(struct broker *b, struct request *r)
{
    struct kf_renew_delegation_token_response *m;

    if (!REQUEST_DECODE(r, kf_renew_delegation_token_request))
        return;
    if (may_ask(r)) {
        api_forward(b, r);
        return;
    }
    m = MESSAGE_NEW(r->arena, kf_renew_delegation_token_response);
    m->error_code = KF_ERR_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED;
    m->expiry_timestamp_ms = -1;
    request_reply(r, &kf_renew_delegation_token_response_schema, m);
}

void api_expire_delegation_token(struct broker *b, struct request *r)
{
    struct kf_expire_delegation_token_response *m;

    if (!REQUEST_DECODE(r, kf_expire_delegation_token_request))
        return;
    if (may_ask(r)) {
        api_forward(b, r);
        return;
    }
    m = MESSAGE_NEW(r->arena, kf_expire_delegation_token_response);
    m->error_code = KF_ERR_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED;
    m->expiry_timestamp_ms = -1;
    request_reply(r, &kf_expire_delegation_token_response_schema, m);
}

/* --- DescribeDelegationToken --- */

static void collect_owners(const struct kf_describe_delegation_token_request *q, struct arena *a,
                           struct map *ret)
{
    for (int32_t i = 0; i < q->owners_n; i++) {
        struct str owner =
            principal_text(a, (struct principal){ q->owners[i].principal_type, q->owners[i].principal_name });

        (void)map_set(ret, owner.p, owner.n, ret);
    }
}

/* As token_is_of, for any of `owners`. */
static bool is_asked_for(const struct map *owners, const struct kf_delegation_token_record *t)
{
    bool found = map_get_str(owners, t->owner) != NULL;

    for (int32_t i = 0; i < t->renewers_n && !found; i++)
        found = map_get_str(owners, t->renewers[i]) != NULL;
    return found;
}

static bool may_see(const struct request *r, const struct asker *who,
                    const struct kf_delegation_token_record *t)
{
    return !who || token_is_of(t, principal_text(r->arena, client_of(r))) ||
           asker_may_quietly(who, ACL_DESCRIBE, ACL_DELEGATION_TOKEN, t->token_id) ||
           asker_may_quietly(who, ACL_DESCRIBE_TOKENS, ACL_USER, t->owner);
}

static void put_renewers(const struct kf_delegation_token_record *t, struct arena *a,
                         token_out *out)
{
    out->renewers = arena_array(a, (size_t)t->renewers_n + 1, sizeof(*out->renewers));
    for (int32_t i = 0; i < t->renewers_n; i++) {
        struct principal p = principal_of(t->renewers[i]);

        out->renewers[out->renewers_n++] = (__typeof__(*out->renewers)){ p.type, p.name };
    }
}

static void put_token(const struct request *r, const char *key,
                      const struct kf_delegation_token_record *t, token_out *out)
{
    struct principal owner = principal_of(t->owner), requester = principal_of(t->requester);
    struct token_hmac *h = arena_new(r->arena, struct token_hmac);

    *h = token_hmac(key, t->token_id);
    kf_init(&kf_describe_delegation_token_response_described_delegation_token_schema, out);
    out->principal_type = owner.type;
    out->principal_name = owner.name;
    if (r->api_version >= REQUESTER_SINCE) {
        out->token_requester_principal_type = requester.type;
        out->token_requester_principal_name = requester.name;
    }
    out->issue_timestamp = t->issue_timestamp;
    out->expiry_timestamp = t->expiration_timestamp;
    out->max_timestamp = t->max_timestamp;
    out->token_id = t->token_id;
    out->hmac = slice_make(h->p, sizeof(h->p));
    put_renewers(t, r->arena, out);
}

static void put_tokens(struct broker *b, const struct request *r, const char *key,
                       const struct kf_describe_delegation_token_request *q,
                       struct kf_describe_delegation_token_response *m)
{
    const struct asker *who = allow_asker(b, r);
    struct kf_delegation_token_record t;
    struct map owners = { 0 };
    size_t n = 0;

    collect_owners(q, r->arena, &owners);
    for (size_t at = 0; token_next(b->image, r->arena, &at, &t);)
        n++;
    m->tokens = arena_array(r->arena, n + 1, sizeof(*m->tokens));
    for (size_t at = 0; token_next(b->image, r->arena, &at, &t);)
        if ((q->owners_n < 0 || is_asked_for(&owners, &t)) && may_see(r, who, &t))
            put_token(r, key, &t, &m->tokens[m->tokens_n++]);
    map_done(&owners);
}

void api_describe_delegation_token(struct broker *b, struct request *r)
{
    struct kf_describe_delegation_token_request *q =
        REQUEST_DECODE(r, kf_describe_delegation_token_request);
    const char *key = config_get(b->config, "delegation.token.secret.key");
    struct kf_describe_delegation_token_response *m;

    if (!q)
        return;
    m = MESSAGE_NEW(r->arena, kf_describe_delegation_token_response);
    if (!may_ask(r))
        m->error_code = KF_ERR_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED;
    else if (!key || !*key)
        m->error_code = KF_ERR_DELEGATION_TOKEN_AUTH_DISABLED;
    else
        put_tokens(b, r, key, q, m);
    request_reply(r, &kf_describe_delegation_token_response_schema, m);
}
