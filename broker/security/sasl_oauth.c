#include "broker/security/sasl_oauth.h"

#include <math.h>
#include <strings.h>

#include "common/json.h"
#include "common/utf8.h"

enum { A = 1 }; /* ^A parts the message */

/* A claim in seconds; false when it is no number, or one that nobody lives to see. */
static bool read_time(const json_t *claims, const char *name, int64_t *ret_ms)
{
    const json_t *v = json_object_get(claims, name);
    double seconds = json_number_value(v);

    if (!json_is_number(v) || !(fabs(seconds) < 1e14))
        return false;
    *ret_ms = (int64_t)llround(seconds * 1000);
    return true;
}

static const char *check_times(const struct sasl_oauth *o, const json_t *claims, int64_t now_ms,
                               int64_t *ret_expires_ms)
{
    int64_t issued, begins;
    bool has_issued = json_object_get(claims, "iat"), has_begin = json_object_get(claims, "nbf");

    if (!read_time(claims, "exp", ret_expires_ms))
        return "the token has no valid expiration time (exp)";
    if (*ret_expires_ms <= now_ms - o->skew_ms)
        return "the token has expired";
    if ((has_issued || o->is_signed) && !read_time(claims, "iat", &issued))
        return "the token has no valid issue time (iat)";
    if (has_issued && !o->is_signed && issued > now_ms + o->skew_ms)
        return "the token's issue time (iat) is in the future";
    if (has_issued && issued >= *ret_expires_ms)
        return "the token's expiration time (exp) is not after its issue time (iat)";
    if (o->is_signed && has_begin &&
        (!read_time(claims, "nbf", &begins) || begins > now_ms + o->skew_ms))
        return "the token is not valid yet (nbf)";
    return NULL;
}

static bool is_listed(const char *list, const char *item)
{
    size_t n = strlen(item);

    for (const char *at = list; at && *at;) {
        const char *comma = strchr(at, ',');
        struct str one = utf8_trim(str_make(at, comma ? (size_t)(comma - at) : strlen(at)));

        if (one.n == n && memcmp(one.p, item, n) == 0)
            return true;
        at = comma ? comma + 1 : NULL;
    }
    return false;
}

/* A token without an audience is for all, if nobody expects one. */
static bool is_for_us(const struct sasl_oauth *o, const json_t *claims)
{
    const json_t *v = json_object_get(claims, "aud"), *one;
    size_t i;

    if (!v)
        return !o->audience || !*o->audience;
    if (json_is_string(v))
        return is_listed(o->audience, json_string_value(v));
    json_array_foreach(v, i, one) if (json_is_string(one) &&
                                      is_listed(o->audience, json_string_value(one))) return true;
    return false;
}

static bool has_word(const json_t *scope, const char *word, size_t n)
{
    const json_t *one;
    size_t i;

    if (json_is_string(scope)) {
        const char *text = json_string_value(scope);

        while (*text) {
            size_t word_n = strcspn(text, " ");

            if (word_n == n && memcmp(text, word, n) == 0)
                return true;
            text += word_n + strspn(text + word_n, " ");
        }
        return false;
    }
    json_array_foreach(scope, i, one) if (json_is_string(one) &&
                                          strlen(json_string_value(one)) == n &&
                                          memcmp(json_string_value(one), word, n) == 0) return true;
    return false;
}

static bool has_scope(const struct sasl_oauth *o, const json_t *claims)
{
    const json_t *scope = json_object_get(claims, o->scope_claim);
    const char *at = o->scope ? o->scope : "";

    for (at += strspn(at, " "); *at; at += strspn(at, " ")) {
        size_t n = strcspn(at, " ");

        if (!has_word(scope, at, n))
            return false;
        at += n;
    }
    return true;
}

static const char *check_origin(const struct sasl_oauth *o, const struct jwt *t, struct buf *ret_signer)
{
    const char *algorithm = json_get_text(t->header, "alg");
    const char *issuer = json_get_text(t->claims, "iss");

    if (!o->is_signed)
        return algorithm && strcmp(algorithm, "none") == 0 && !t->signature.n
                   ? NULL
                   : "the token is signed, but the broker has no keys to verify it: "
                     "sasl.oauthbearer.jwks.endpoint.url is not set";
    if (!o->keys || !jwt_is_signed(t, o->keys, ret_signer)) {
        if (o->missed)
            o->missed(o->missed_ctx);
        return "the token's signature does not match any key in the JSON Web Key Set";
    }
    if (o->issuer && (!issuer || strcmp(issuer, o->issuer) != 0))
        return "the token's issuer (iss) is not the expected issuer";
    return is_for_us(o, t->claims) ? NULL : "the token's audience (aud) is not an expected audience";
}

static const char *check_signer(void *ctx, struct sasl_check *c)
{
    const struct sasl_oauth *o = ctx;

    return o->keys && jwks_has_signer(o->keys, c->credential)
               ? NULL
               : "the key that signed the token is no longer in the JSON Web Key Set";
}

/* Returns NULL after filling in `l`, or else a reason for the log, which never repeats the token. */
static const char *check_token(const struct sasl_oauth *o, struct str token, struct sasl_login *l)
{
    OWNED_BUF signer = { 0 };
    struct jwt t;
    const char *fault, *name;

    if (jwt_read(token, &t))
        return "the token is not a valid JSON Web Token";
    name = json_get_text(t.claims, o->name_claim);
    fault = check_origin(o, &t, &signer);
    if (!fault)
        fault = check_times(o, t.claims, l->now_ms, &l->expires_ms);
    if (!fault && (!name || !utf8_trim(str_of(name)).n))
        fault = "the token's subject claim is missing or empty";
    if (!fault && !has_scope(o, t.claims))
        fault = "the token does not have the required scope";
    if (!fault)
        l->name = arena_str(l->arena, str_of(name));
    if (!fault && signer.n) {
        l->credential = slice_make(memcpy(arena_alloc(l->arena, signer.n), signer.p, signer.n), signer.n);
        l->revalidate = check_signer;
    }
    jwt_done(&t);
    return fault;
}

/* The value of a field that begins with `name`, up to the next ^A; null when there is none. */
static struct str field(struct str m, const char *name)
{
    size_t n = strlen(name);

    for (size_t i = 0; i + 1 + n < m.n; i++)
        if (m.p[i] == A && memcmp(m.p + i + 1, name, n) == 0) {
            const char *value = m.p + i + 1 + n, *end = memchr(value, A, m.n - i - 1 - n);

            return end ? str_make(value, (size_t)(end - value)) : str_make(NULL, 0);
        }
    return str_make(NULL, 0);
}

/* "n,[a=NAME],^Aauth=Bearer TOKEN^A^A" */
struct str sasl_oauth_bearer(struct str m, struct str *ret_authzid)
{
    const char *comma = m.n > 4 ? memchr(m.p + 2, ',', m.n - 2) : NULL;
    size_t name_n = comma ? (size_t)(comma - m.p - 2) : 0;
    struct str none = { 0 }, value;

    *ret_authzid = none;
    if (!comma || memcmp(m.p, "n,", 2) != 0 || m.p[m.n - 1] != A || m.p[m.n - 2] != A ||
        (name_n && (name_n < 3 || memcmp(m.p + 2, "a=", 2) != 0)))
        return none;
    if (name_n)
        *ret_authzid = str_make(m.p + 4, name_n - 2);
    value = field(str_make(comma + 1, m.n - name_n - 3), "auth=");
    if (value.n < 8 || strncasecmp(value.p, "Bearer ", 7) != 0)
        return none;
    for (value = str_make(value.p + 7, value.n - 7); value.n && *value.p == ' ';)
        value = str_make(value.p + 1, value.n - 1);
    return value;
}

enum sasl_verdict sasl_oauth_token(void *ctx, struct sasl_login *l, struct slice token)
{
    static const char invalid[] = "{\"status\":\"invalid_token\"}";
    struct str authzid, text = sasl_oauth_bearer(str_make((const char *)token.p, token.n), &authzid);

    if (l->state) { /* it has read the refusal */
        l->refusal = token.n == 1 && token.p[0] == A ? invalid : NULL;
        return SASL_REFUSED;
    }
    if (!text.p)
        return SASL_REFUSED;
    l->detail = check_token(ctx, text, l);
    if (l->detail) {
        l->state = l;
        l->answer = slice_make(invalid, sizeof(invalid) - 1);
        return SASL_MORE;
    }
    if (!authzid.n || str_eq(authzid, l->name))
        return SASL_PROVED;
    l->refusal = arena_printf(
        l->arena,
        "Authentication failed: Client requested an authorization id (%.*s) that is different "
        "from the token's principal name (%.*s)",
        STR_ARG(authzid), STR_ARG(l->name));
    return SASL_REFUSED;
}
