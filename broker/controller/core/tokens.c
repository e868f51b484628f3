/* Delegation tokens: CreateDelegationToken, RenewDelegationToken, ExpireDelegationToken, and the
 * end of those whose time is over. Without delegation.token.secret.key there are none. */
#include "broker/controller/core/core.h"

#include "api/kafka/msg/create_delegation_token.h"
#include "api/kafka/msg/expire_delegation_token.h"
#include "api/kafka/msg/remove_delegation_token_record.h"
#include "api/kafka/msg/renew_delegation_token.h"
#include "broker/metadata/tokens.h"
#include "broker/security/authorizer.h"
#include "common/clock.h"

enum {
    TOKENS_SINCE = 14,           /* metadata.version */
    TOKEN_BYTES_MAX = 256 << 10, /* its record, which is one with all renewers */
    EXPIRY_MS = 86400000,
    LIFETIME_MS = 604800000,
    CHECK_MS = 3600000,
};

typedef struct kf_delegation_token_record token;

static const char *secret_key(const struct core *c)
{
    const char *key = core_config_text(c, "delegation.token.secret.key");

    return key && *key ? key : NULL;
}

static int64_t expiry_time(const struct core *c)
{
    return core_config_int(c, "delegation.token.expiry.time.ms", EXPIRY_MS);
}

/* What a client asks for counts as far as the limit goes. */
static int64_t at_most(int64_t asked_ms, int64_t limit_ms)
{
    return asked_ms > 0 && asked_ms < limit_ms ? asked_ms : limit_ms;
}

static int64_t earlier(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

/* A broker has refused those who have not said who they are, and speaks for the others. */
static int16_t check(const struct call *k)
{
    if (!k->who || k->who->by_token || (!k->who->forwarded && str_is(k->who->name, "ANONYMOUS")))
        return KF_ERR_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED;
    if (!secret_key(k->c))
        return KF_ERR_DELEGATION_TOKEN_AUTH_DISABLED;
    return core_level(k->c) < TOKENS_SINCE ? KF_ERR_UNSUPPORTED_VERSION : KF_ERR_NONE;
}

static struct principal requester_of(const struct call *k)
{
    return k->who ? (struct principal){ k->who->type, k->who->name } : (struct principal){ 0 };
}

/* --- CreateDelegationToken --- */

static bool may_create_for(const struct call *k, struct str owner, struct str requester)
{
    return str_eq(owner, requester) || !k->who->asker ||
           asker_may(k->who->asker, ACL_CREATE_TOKENS, ACL_USER, owner);
}

static int16_t put_renewers(struct call *k, const struct kf_create_delegation_token_request *q,
                            token *t)
{
    t->renewers = arena_array(k->a, (size_t)q->renewers_n + 1, sizeof(*t->renewers));
    for (int32_t i = 0; i < q->renewers_n; i++) {
        if (!str_is(q->renewers[i].principal_type, "User"))
            return KF_ERR_INVALID_PRINCIPAL_TYPE;
        t->renewers[t->renewers_n++] =
            principal_text(k->a, (struct principal){ q->renewers[i].principal_type,
                                                     q->renewers[i].principal_name });
    }
    return KF_ERR_NONE;
}

static int16_t put_token(struct call *k, const token *t)
{
    int before = k->out->n;

    records_put(k->out, RECORD_DELEGATION_TOKEN, 0, t);
    if (records_at(k->out, before).n <= TOKEN_BYTES_MAX)
        return KF_ERR_NONE;
    records_cut(k->out, before);
    return KF_ERR_INVALID_REQUEST;
}

static int16_t create(struct call *k, const struct kf_create_delegation_token_request *q, token *t)
{
    int64_t limit = core_config_int(k->c, "delegation.token.max.lifetime.ms", LIFETIME_MS);
    struct uuid id = core_new_id(k->c);
    struct uuid_text text = uuid_print(&id);
    int16_t error = put_renewers(k, q, t);

    if (error)
        return error;
    t->token_id = arena_str(k->a, str_of(text.text));
    t->issue_timestamp = k->wall_ms;
    t->max_timestamp = clock_after_ms(k->wall_ms, at_most(q->max_lifetime_ms, limit));
    t->expiration_timestamp =
        earlier(t->max_timestamp, clock_after_ms(k->wall_ms, expiry_time(k->c)));
    return put_token(k, t);
}

static void tell(struct call *k, const token *t, struct kf_create_delegation_token_response *m)
{
    struct token_hmac *h = arena_new(k->a, struct token_hmac);

    *h = token_hmac(secret_key(k->c), t->token_id);
    m->issue_timestamp_ms = t->issue_timestamp;
    m->expiry_timestamp_ms = t->expiration_timestamp;
    m->max_timestamp_ms = t->max_timestamp;
    m->token_id = t->token_id;
    m->hmac = slice_make(h->p, sizeof(h->p));
}

void decide_create_delegation_token(struct call *k, const void *request, void *response)
{
    const struct kf_create_delegation_token_request *q = request;
    struct principal requester = requester_of(k), owner = token_wanted_owner(q, requester);
    int16_t error = check(k);
    token t;

    kf_init(&kf_delegation_token_record_schema, &t);
    t.owner = principal_text(k->a, owner);
    t.requester = principal_text(k->a, requester);
    if (error != KF_ERR_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED &&
        !may_create_for(k, t.owner, t.requester))
        error = KF_ERR_DELEGATION_TOKEN_AUTHORIZATION_FAILED;
    if (!error)
        error = create(k, q, &t);
    token_refuse_creation(k->version, error, owner, requester, response);
    if (!error)
        tell(k, &t, response);
}

/* --- RenewDelegationToken, ExpireDelegationToken --- */

static int16_t find(struct call *k, struct slice hmac, token *ret)
{
    int16_t error = check(k);

    if (error)
        return error;
    if (!token_find(k->c->image, k->a, secret_key(k->c), hmac, ret))
        return KF_ERR_DELEGATION_TOKEN_NOT_FOUND;
    return KF_ERR_NONE;
}

static int16_t check_owner(const struct call *k, const token *t)
{
    return token_is_of(t, principal_text(k->a, requester_of(k)))
               ? KF_ERR_NONE
               : KF_ERR_DELEGATION_TOKEN_OWNER_MISMATCH;
}

/* To `at_ms`, but never beyond the token's last day. */
static int16_t move_expiry(struct call *k, token *t, int64_t at_ms, int64_t *ret_ms)
{
    int16_t error;

    t->expiration_timestamp = earlier(t->max_timestamp, at_ms);
    error = put_token(k, t);
    if (!error)
        *ret_ms = t->expiration_timestamp;
    return error;
}

static int64_t refused_time(int16_t error)
{
    return error == KF_ERR_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED ? -1 : 0;
}

void decide_renew_delegation_token(struct call *k, const void *request, void *response)
{
    const struct kf_renew_delegation_token_request *q = request;
    struct kf_renew_delegation_token_response *m = response;
    int64_t ms = at_most(q->renew_period_ms, expiry_time(k->c));
    token t;
    int16_t error = find(k, q->hmac, &t);

    if (!error && token_is_over(&t, k->wall_ms))
        error = KF_ERR_DELEGATION_TOKEN_EXPIRED;
    if (!error)
        error = check_owner(k, &t);
    m->expiry_timestamp_ms = refused_time(error);
    m->error_code =
        error ? error : move_expiry(k, &t, clock_after_ms(k->wall_ms, ms), &m->expiry_timestamp_ms);
}

static void remove_token(struct call *k, const token *t)
{
    records_put(k->out, RECORD_REMOVE_DELEGATION_TOKEN, 0,
                &(struct kf_remove_delegation_token_record){ t->token_id });
}

/* A time below 0 ends the token at once, also one that is over already. */
void decide_expire_delegation_token(struct call *k, const void *request, void *response)
{
    const struct kf_expire_delegation_token_request *q = request;
    struct kf_expire_delegation_token_response *m = response;
    int64_t ms = q->expiry_time_period_ms;
    token t;
    int16_t error = find(k, q->hmac, &t);

    if (!error)
        error = check_owner(k, &t);
    if (!error && ms >= 0 && token_is_over(&t, k->wall_ms))
        error = KF_ERR_DELEGATION_TOKEN_EXPIRED;
    m->expiry_timestamp_ms = refused_time(error);
    if (!error && ms < 0) {
        m->expiry_timestamp_ms = k->wall_ms;
        remove_token(k, &t);
    } else if (!error) {
        error = move_expiry(k, &t, clock_after_ms(k->wall_ms, ms), &m->expiry_timestamp_ms);
    }
    m->error_code = error;
}

/* --- those whose time is over --- */

int64_t tokens_tick(struct call *k)
{
    struct core *c = k->c;
    int before = k->out->n;
    size_t at = 0;
    token t;

    if (k->now_ms < c->tokens_at_ms)
        return c->tokens_at_ms;
    while (secret_key(c) && k->out->n - before < RECORDS_PER_CALL_MAX &&
           token_next(c->image, k->a, &at, &t))
        if (token_is_over(&t, k->wall_ms))
            remove_token(k, &t);
    if (k->out->n > before)
        c->acted = "delegation_tokens_expired";
    c->tokens_at_ms = clock_after_ms(
        k->now_ms, k->out->n - before == RECORDS_PER_CALL_MAX
                       ? 1
                       : core_config_int(c, "delegation.token.expiry.check.interval.ms", CHECK_MS));
    return c->tokens_at_ms;
}
