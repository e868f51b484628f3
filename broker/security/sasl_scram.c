#include "broker/security/sasl_scram.h"

#include "common/base64.h"

struct exchange {
    struct scram_credential credential;
    bool known, token;
    struct str name, nonce, bare, server_first;
};

/* Kafka's tools make salts of as many letters, and use as many iterations. */
static void make_up(const struct sasl_scram *m, struct str name, struct arena *a,
                    struct scram_credential *ret)
{
    size_t n = scram_key_n(m->hash);
    struct scram_key *k = arena_array(a, 2, sizeof(*k));

    (void)scram_hmac(m->hash, slice_make(m->secret, sizeof(m->secret)), slice_make(name.p, name.n),
                     k);
    (void)scram_hmac(m->hash, slice_make(m->secret, sizeof(m->secret)), slice_make(k->p, n), k + 1);
    for (size_t i = 0; i < SCRAM_NONCE_N; i++)
        k->p[i] = (uint8_t)"0123456789abcdefghijklmnopqrstuvwxyz"[k->p[i] % 36];
    *ret = (struct scram_credential){ .salt = slice_make(k->p, SCRAM_NONCE_N),
                                      .stored_key = slice_make(k[1].p, n),
                                      .server_key = slice_make(k[1].p, n),
                                      .iterations = SCRAM_ITERATIONS_MIN };
}

static void look_up(const struct sasl_scram *m, bool token, struct arena *a, struct exchange *x)
{
    struct scram_credential made_up;

    make_up(m, x->name, a, &made_up);
    x->known = m->find(m->ctx, m->hash, x->name, token, a, &x->credential) &&
               x->credential.iterations >= SCRAM_ITERATIONS_MIN;
    if (!x->known)
        x->credential = made_up;
}

static enum sasl_verdict on_first(const struct sasl_scram *m, struct sasl_login *l,
                                  struct slice token)
{
    struct str message = arena_str(l->arena, str_make((const char *)token.p, token.n));
    struct exchange *x = arena_new(l->arena, struct exchange);
    char nonce[SCRAM_NONCE_N];
    struct scram_client_first f;
    OWNED_BUF name = { 0 }, salt = { 0 };

    if (!scram_read_client_first(message, &f) || !scram_read_name(f.name, &name))
        return SASL_REFUSED;
    x->name = arena_str(l->arena, str_make((const char *)name.p, name.n));
    if (f.authzid.n && !str_eq(f.authzid, x->name)) {
        l->refusal =
            "Authentication failed: Client requested an authorization id that is different from "
            "username";
        return SASL_REFUSED;
    }
    x->token = f.token;
    look_up(m, f.token, l->arena, x);
    scram_nonce(nonce);
    base64_put(&salt, x->credential.salt);
    x->bare = f.bare;
    x->nonce = str_of(arena_printf(l->arena, "%.*s%.*s", STR_ARG(f.nonce), SCRAM_NONCE_N, nonce));
    x->server_first = str_of(arena_printf(l->arena, "r=%.*s,s=%s,i=%d", STR_ARG(x->nonce),
                                          buf_text(&salt), x->credential.iterations));
    l->state = x;
    l->answer = slice_make(x->server_first.p, x->server_first.n);
    return SASL_MORE;
}

/* The start of sasl_login.credential. The name of the user or the ID of the token follows. */
struct fingerprint {
    bool token;
    struct scram_key digest; /* of the stored key, which changes with the password and with the salt */
};

static struct fingerprint make_fingerprint(const struct sasl_scram *m, bool token,
                                           const struct scram_credential *c)
{
    struct fingerprint f = { .token = token };

    if (!token) /* a token's ID is never reused */
        (void)scram_hmac(m->hash, slice_make(m->secret, sizeof(m->secret)), c->stored_key, &f.digest);
    return f;
}

static struct slice describe_credential(const struct sasl_scram *m, const struct exchange *x, struct arena *a)
{
    struct fingerprint f = make_fingerprint(m, x->token, &x->credential);
    uint8_t *p = arena_alloc(a, sizeof(f) + x->name.n);

    memcpy(p, &f, sizeof(f));
    if (x->name.n)
        memcpy(p + sizeof(f), x->name.p, x->name.n);
    return slice_make(p, sizeof(f) + x->name.n);
}

/* Returns NULL if `credential` is still the current one, which is then in `ret`; else the reason. */
static const char *find_again(const struct sasl_scram *m, struct slice credential, struct arena *a,
                              struct scram_credential *ret)
{
    struct fingerprint then, now;
    struct str name = str_make((const char *)credential.p + sizeof(then), credential.n - sizeof(then));

    memcpy(&then, credential.p, sizeof(then));
    if (!m->find(m->ctx, m->hash, name, then.token, a, ret))
        return then.token ? "the delegation token was removed" : "the SCRAM user was deleted";
    now = make_fingerprint(m, then.token, ret);
    return memcmp(then.digest.p, now.digest.p, sizeof(now.digest.p)) ? "the SCRAM credential was replaced"
                                                                     : NULL;
}

static const char *revalidate(void *ctx, struct sasl_check *c)
{
    struct scram_credential now;
    const char *reason = find_again(ctx, c->credential, c->arena, &now);

    if (reason)
        return reason;
    if (now.expires_ms && now.expires_ms <= c->now_ms)
        return "the delegation token expired";
    c->again_ms = now.expires_ms;
    return NULL;
}

static enum sasl_verdict on_final(const struct sasl_scram *m, struct sasl_login *l,
                                  struct slice token)
{
    const struct exchange *x = l->state;
    struct scram_client_final f;
    OWNED_BUF proof = { 0 }, text = { 0 }, answer = { 0 };
    struct scram_credential current;
    struct scram_key signature;

    if (!scram_read_client_final(str_make((const char *)token.p, token.n), &f) ||
        !str_eq(f.nonce, x->nonce) || !base64_read(f.proof, &proof))
        return SASL_REFUSED;
    buf_printf(&text, "%.*s,%.*s,%.*s", STR_ARG(x->bare), STR_ARG(x->server_first),
               STR_ARG(f.signed_part));
    if (!scram_proves(m->hash, x->credential.stored_key, buf_slice(&proof), buf_slice(&text)) ||
        !x->known || !scram_hmac(m->hash, x->credential.server_key, buf_slice(&text), &signature))
        return SASL_REFUSED;
    /* The client may have waited any length of time since its first message. */
    l->credential = describe_credential(m, x, l->arena);
    l->detail = find_again(m, l->credential, l->arena, &current);
    if (l->detail)
        return SASL_REFUSED;
    l->revalidate = revalidate;
    buf_put(&answer, "v=", 2);
    base64_put(&answer, slice_make(signature.p, scram_key_n(m->hash)));
    l->answer =
        slice_make(arena_text(l->arena, str_make((const char *)answer.p, answer.n)), answer.n);
    l->name = x->credential.owner.p ? x->credential.owner : x->name;
    l->expires_ms = current.expires_ms;
    l->by_token = x->credential.owner.p;
    return SASL_PROVED;
}

enum sasl_verdict sasl_scram_token(void *ctx, struct sasl_login *l, struct slice token)
{
    return l->state ? on_final(ctx, l, token) : on_first(ctx, l, token);
}
