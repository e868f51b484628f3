#include "broker/security/sasl_iam.h"

#include <openssl/crypto.h>

#include "broker/security/iam_claim.h"
#include "broker/security/sasl_oauth.h"
#include "common/hex.h"
#include "common/uuid.h"

enum { RECHECK_MS = 60000 };

/* As AWS writes its requests' ids. */
static const char *new_id(struct arena *a)
{
    struct uuid u = uuid_random();

    return arena_printf(a, "%s", hex_format_uuid(u.b).text);
}

static enum sasl_verdict refuse(struct sasl_login *l, const char *fault)
{
    l->refusal = arena_printf(l->arena, "[%s]: Access denied", new_id(l->arena));
    l->detail = fault;
    return SASL_REFUSED;
}

static const char *check_when_and_where(const struct iam_claim *c, const struct iam_book *b,
                                        struct sasl_login *l)
{
    if (!str_eq(c->region, iam_book_region(b)))
        return arena_printf(l->arena,
                            "the request is signed for region %.*s, but the cluster is in region %.*s",
                            STR_ARG(c->region), STR_ARG(iam_book_region(b)));
    if (l->now_ms >= c->until_ms)
        return arena_printf(l->arena, "signature expired: it was created at %.*s; check the client's clock",
                            STR_ARG(c->date_time));
    if (c->signed_ms > l->now_ms + IAM_CLAIM_SKEW_MS)
        return arena_printf(
            l->arena, "signature not yet current: its date, %.*s, is in the future; check the client's clock",
            STR_ARG(c->date_time));
    return NULL;
}

/* What a login keeps for its revalidation, as the credential of struct sasl_login. */
struct login_record {
    int64_t issued_ms; /* of a session; 0 for a long-term key */
    char id[];         /* the unique ID of the session's role or user, if known; or the access key ID */
};

static void record_login(struct sasl_login *l, int64_t issued_ms, struct str id)
{
    size_t n = sizeof(struct login_record) + id.n;
    struct login_record *r = arena_array(l->arena, n, 1);

    r->issued_ms = issued_ms;
    if (id.n)
        memcpy(r->id, id.p, id.n);
    l->credential = slice_make(r, n);
}

/* `t` needs only what iam_token_is_owned_by uses. */
static const char *check_owner(const struct iam_book *b, struct str arn, const struct iam_token *t)
{
    const struct iam_identity *owner = iam_book_role(b, arn);

    if (!owner)
        owner = iam_book_identity(b, arn);
    if (!owner)
        return "the role or user of the session does not exist";
    return iam_token_is_owned_by(t, owner->id, owner->created_ms)
               ? NULL
               : "the session belongs to a deleted role or user of the same name";
}

/* Of temporary credentials: the token says all. */
static const char *open_session(const struct iam_claim *c, const struct iam_book *b,
                                struct sasl_login *l, uint8_t key[IAM_KEY_BYTES])
{
    struct iam_token t;
    err_t e = iam_token_verify(c->token, iam_book_seal(b), iam_book_sessions(b), l->now_ms, &t);
    const char *fault = "the session token is not valid for this access key or signature date";

    if (e)
        return e == ERR_STALE ? "the session token has expired"
                              : "the session token was not issued by this klamm installation";
    if (t.issued_ms > 0 && str_eq(t.id, c->access_key) && iam_signing_find(t.signing, c->date, key))
        fault = check_owner(b, t.principal, &t);
    if (!fault) {
        l->name = iam_principal_of(&t, l->arena);
        l->more_n = l->name.n - t.principal.n;
        l->expires_ms = t.expires_ms;
        record_login(l, t.issued_ms, t.owner_id);
    }
    iam_token_done(&t);
    return fault;
}

/* An unknown key costs what a known one does. */
static const char *look_up(const struct iam_claim *c, const struct iam_book *b, struct sasl_login *l,
                           uint8_t key[IAM_KEY_BYTES])
{
    struct str principal;

    memset(key, 0, IAM_KEY_BYTES);
    if (c->token.n)
        return open_session(c, b, l, key);
    if (!iam_book_signing(b, c->access_key, c->date, &principal, key))
        return principal.p ? "the broker has no signing key for this access key on the signature date"
                           : "unknown access key";
    l->name = arena_str(l->arena, principal);
    record_login(l, 0, c->access_key);
    return NULL;
}

static const char *check_connect(struct iam_guard *g, struct str name, struct str host, struct arena *a)
{
    struct acl_client who = { .principal_type = STR_LIT(IAM_PRINCIPAL_TYPE),
                              .principal_name = name,
                              .host = host };

    return iam_guard_connects(g, &who)
               ? NULL
               : arena_printf(a, "no policy allows %.*s to perform kafka-cluster:Connect",
                              STR_ARG(iam_principal_arn(name)));
}

/* Only the key's owner matters here: an open connection needs no signing key for the day. */
static const char *check_key(const struct iam_book *b, struct str id, struct str arn)
{
    uint8_t unused[IAM_KEY_BYTES];
    struct str owner;

    (void)iam_book_signing(b, id, str_of(""), &owner, unused);
    if (!owner.p)
        return "the access key was deleted or deactivated";
    return str_eq(owner, arn) ? NULL : "the user of the access key was renamed";
}

static const char *revalidate(void *ctx, struct sasl_check *c)
{
    const struct iam_book *b = iam_guard_book(ctx);
    const size_t id_at = offsetof(struct login_record, id);
    struct str id = str_make((const char *)c->credential.p + id_at, c->credential.n - id_at);
    struct iam_token t = { .owner_id = id.n ? id : str_make(NULL, 0) };
    const char *fault;

    memcpy(&t.issued_ms, c->credential.p, sizeof(t.issued_ms));
    fault = t.issued_ms ? check_owner(b, iam_principal_arn(c->name), &t) : check_key(b, id, c->name);
    if (!fault)
        fault = check_connect(ctx, c->name, c->host, c->arena);
    /* A condition on the time can withdraw Connect without a change of the file. Requests are denied at
     * once then; this closes the connection. */
    c->again_ms = c->now_ms + RECHECK_MS;
    return fault;
}

static const char *check(struct iam_guard *g, const struct iam_claim *c, struct sasl_login *l)
{
    const struct iam_book *b = iam_guard_book(g);
    const char *fault = check_when_and_where(c, b, l), *unknown;
    uint8_t key[IAM_KEY_BYTES];
    bool is_signed;

    if (fault)
        return fault;
    unknown = look_up(c, b, l, key);
    is_signed = iam_claim_is_signed(c, key);
    OPENSSL_cleanse(key, sizeof(key));
    if (unknown)
        return unknown;
    if (!is_signed)
        return "the signature does not match; check the secret access key";
    l->type = IAM_PRINCIPAL_TYPE;
    l->revalidate = revalidate;
    return check_connect(g, l->name, l->host, l->arena);
}

enum sasl_verdict sasl_iam_token(void *ctx, struct sasl_login *l, struct slice token)
{
    struct iam_claim c;
    const char *fault =
        iam_claim_read_json(str_make((const char *)token.p, token.n), l->arena, &c);

    if (!fault)
        fault = check(ctx, &c, l);
    if (fault)
        return refuse(l, fault);
    l->answer = slice_make(NULL, 0);
    l->answer.p = (const uint8_t *)arena_printf(
        l->arena, "{\"version\":\"2020_10_22\",\"request-id\":\"%s\"}", new_id(l->arena));
    l->answer.n = strlen((const char *)l->answer.p);
    return SASL_PROVED;
}

enum sasl_verdict sasl_iam_oauth_token(void *ctx, struct sasl_login *l, struct slice token)
{
    struct str authzid, text = sasl_oauth_bearer(str_make((const char *)token.p, token.n), &authzid);
    const char *fault = "the client sent a malformed OAUTHBEARER message";
    struct iam_claim c;

    if (text.p)
        fault = iam_claim_read_url(text, l->arena, &c);
    if (!fault)
        fault = check(ctx, &c, l);
    if (fault)
        return refuse(l, fault);
    /* The client's library has a new token by then, and renews the session. */
    if (!l->expires_ms || c.until_ms < l->expires_ms)
        l->expires_ms = c.until_ms;
    return SASL_PROVED;
}
