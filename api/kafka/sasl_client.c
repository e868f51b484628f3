#include "api/kafka/sasl_client.h"

#include <openssl/crypto.h>
#include <pthread.h>
#include <stdatomic.h>

#include "api/kafka/api_keys.h"
#include "api/kafka/errors.h"
#include "api/kafka/msg/sasl_authenticate.h"
#include "api/kafka/msg/sasl_handshake.h"
#include "api/kafka/sasl_client_iam.h"
#include "api/kafka/sasl_client_oauth.h"
#include "api/kafka/scram.h"
#include "common/base64.h"
#include "common/clock.h"
#include "common/mem.h"

struct sasl_login {
    atomic_uint refs;
    char *mechanism, *user, *password;
    char *region, *session_token; /* with IAM, where the user and the password are an access key */
    struct sasl_tokens *tokens;   /* with OAUTHBEARER */
    void (*failed)(const char *ctx, const char *reason);
    const char *ctx;
    pthread_mutex_t
        lock; /* guards what follows: the last salted password, which took thousands of hashes */
    struct buf salt;
    int32_t iterations;
    struct scram_key salted;
};

enum step { HANDSHAKE, FIRST, FINAL, THROUGH };

struct sasl_client {
    struct sasl_login *login;
    char *host;
    enum step step;
    struct kf_sasl_handshake_request handshake;
    struct kf_sasl_authenticate_request authenticate;
    struct buf token, bare; /* `bare`: what SCRAM signs, or the OAuth token */
    struct scram_key server_signature;
    char nonce[SCRAM_NONCE_N];
    int64_t lifetime_ms;
};

static bool is_plain(const char *mechanism)
{
    return strcmp(mechanism, "PLAIN") == 0;
}

bool sasl_client_knows(const char *mechanism)
{
    return is_plain(mechanism) || strcmp(mechanism, "SCRAM-SHA-256") == 0 ||
           strcmp(mechanism, "SCRAM-SHA-512") == 0;
}

static enum scram_hash hash_of(const struct sasl_login *l)
{
    return strcmp(l->mechanism, "SCRAM-SHA-256") == 0 ? SCRAM_SHA_256 : SCRAM_SHA_512;
}

struct sasl_login *sasl_login_new(const char *mechanism, const char *user, const char *password)
{
    struct sasl_login *l = mem_new(struct sasl_login);

    atomic_init(&l->refs, 1);
    pthread_mutex_init(&l->lock, NULL);
    l->mechanism = mem_strdup(mechanism);
    l->user = mem_strdup(user);
    l->password = mem_strdup(password);
    return l;
}

struct sasl_login *sasl_login_new_iam(const struct msk_iam_key *key)
{
    struct sasl_login *l = sasl_login_new(MSK_IAM_MECHANISM, key->access_key_id, key->secret_access_key);

    l->region = mem_strdup(key->region);
    l->session_token = key->session_token ? mem_strdup(key->session_token) : NULL;
    return l;
}

struct sasl_login *sasl_login_new_oauth(const char *client_id, struct sasl_tokens *tokens)
{
    struct sasl_login *l = sasl_login_new(OAUTH_MECHANISM, client_id, "");

    l->tokens = tokens;
    return l;
}

void sasl_login_tell(struct sasl_login *l, void (*failed)(const char *ctx, const char *reason),
                     const char *ctx)
{
    l->failed = failed;
    l->ctx = ctx;
}

struct sasl_login *sasl_login_ref(struct sasl_login *l)
{
    if (l)
        atomic_fetch_add(&l->refs, 1);
    return l;
}

struct sasl_login *sasl_login_free(struct sasl_login *l)
{
    if (!l || atomic_fetch_sub(&l->refs, 1) > 1)
        return NULL;
    OPENSSL_cleanse(l->password, strlen(l->password));
    OPENSSL_cleanse(&l->salted, sizeof(l->salted));
    if (l->session_token)
        OPENSSL_cleanse(l->session_token, strlen(l->session_token));
    if (l->tokens)
        l->tokens->release(l->tokens);
    mem_free(l->session_token);
    mem_free(l->region);
    mem_free(l->mechanism);
    mem_free(l->user);
    mem_free(l->password);
    buf_done(&l->salt);
    pthread_mutex_destroy(&l->lock);
    mem_free(l);
    return NULL;
}

struct sasl_client *sasl_client_new(struct sasl_login *l)
{
    struct sasl_client *c = mem_new(struct sasl_client);

    c->login = sasl_login_ref(l);
    c->handshake.mechanism = str_of(l->mechanism);
    return c;
}

void sasl_client_set_host(struct sasl_client *c, const char *host)
{
    if (c)
        c->host = mem_strdup(host);
}

struct sasl_client *sasl_client_free(struct sasl_client *c)
{
    if (!c)
        return NULL;
    if (c->token.p)
        OPENSSL_cleanse(c->token.p, c->token.n);
    if (c->bare.p)
        OPENSSL_cleanse(c->bare.p, c->bare.n);
    buf_done(&c->token);
    buf_done(&c->bare);
    sasl_login_free(c->login);
    mem_free(c->host);
    mem_free(c);
    return NULL;
}

int64_t sasl_client_lifetime_ms(const struct sasl_client *c)
{
    return c->lifetime_ms;
}

err_t sasl_client_prepare(struct sasl_client *c, struct why *reterr)
{
    struct sasl_tokens *tokens = c ? c->login->tokens : NULL;

    return tokens && !c->bare.n ? tokens->get(tokens, &c->bare, reterr) : ERR_OK;
}

static void put_first(struct sasl_client *c)
{
    const struct sasl_login *l = c->login;

    if (l->tokens) {
        buf_printf(&c->token, "n,,\1auth=Bearer %s\1%s\1", buf_text(&c->bare), l->tokens->extensions);
        return;
    }
    if (l->region) {
        struct msk_iam_key key = { l->region, l->user, l->password, l->session_token };

        msk_iam_put_request(&key, c->host, clock_wall_ms(), &c->token);
        return;
    }
    if (is_plain(l->mechanism)) {
        buf_put_u8(&c->token, 0);
        buf_put_text(&c->token, l->user);
        buf_put_u8(&c->token, 0);
        buf_put_text(&c->token, l->password);
        return;
    }
    scram_nonce(c->nonce);
    buf_put_text(&c->bare, "n=");
    scram_put_name(&c->bare, str_of(l->user));
    buf_printf(&c->bare, ",r=%.*s", SCRAM_NONCE_N, c->nonce);
    buf_put_text(&c->token, "n,,");
    buf_put(&c->token, c->bare.p, c->bare.n);
}

bool sasl_client_request(struct sasl_client *c, int16_t *ret_api_key, const void **ret_msg)
{
    if (c->step == THROUGH)
        return false;
    *ret_api_key = c->step == HANDSHAKE ? KF_API_SASL_HANDSHAKE : KF_API_SASL_AUTHENTICATE;
    *ret_msg = &c->handshake;
    if (c->step == HANDSHAKE)
        return true;
    if (c->step == FIRST)
        put_first(c);
    c->authenticate.auth_bytes = buf_slice(&c->token);
    *ret_msg = &c->authenticate;
    return true;
}

static err_t on_handshake(struct sasl_client *c, const struct kf_sasl_handshake_response *m,
                          struct why *reterr)
{
    OWNED_BUF names = { 0 };

    c->step = FIRST;
    if (!m->error_code)
        return ERR_OK;
    for (int32_t i = 0; i < m->mechanisms_n; i++)
        buf_printf(&names, "%s%.*s", i ? ", " : "", STR_ARG(m->mechanisms[i]));
    return why(reterr, ERR_UNSUPPORTED, "the node rejected SASL mechanism %s: %s; enabled mechanisms: %s",
               c->login->mechanism, kf_error_name(m->error_code),
               names.n ? buf_text(&names) : "none");
}

/* A hash is made thousands of times for each salt, of which a server has one for a user. */
static bool salt_password(struct sasl_login *l, const struct buf *salt, int32_t iterations,
                          struct scram_key *ret)
{
    bool ok = true;

    pthread_mutex_lock(&l->lock);
    if (l->iterations != iterations || !slice_eq(buf_slice(&l->salt), buf_slice(salt))) {
        ok = scram_salt_password(hash_of(l), str_of(l->password), buf_slice(salt), iterations,
                                 &l->salted);
        buf_clear(&l->salt);
        buf_put(&l->salt, salt->p, salt->n);
        l->iterations = ok ? iterations : 0;
    }
    *ret = l->salted;
    pthread_mutex_unlock(&l->lock);
    return ok;
}

/* The proof of the client, and the signature that the server must answer with. */
static bool sign(struct sasl_client *c, const struct scram_key *salted, struct buf *text,
                 struct scram_key *ret_proof)
{
    enum scram_hash h = hash_of(c->login);
    struct scram_key stored, server, signature = { 0 };
    size_t n = scram_key_n(h);
    bool ok = scram_keys(h, slice_make(salted->p, n), ret_proof, &stored, &server) &&
              scram_hmac(h, slice_make(stored.p, n), buf_slice(text), &signature) &&
              scram_hmac(h, slice_make(server.p, n), buf_slice(text), &c->server_signature);

    for (size_t i = 0; i < n; i++)
        ret_proof->p[i] ^= signature.p[i];
    return ok;
}

static err_t on_server_first(struct sasl_client *c, struct str message, struct why *reterr)
{
    struct scram_server_first f;
    struct scram_key salted, proof;
    OWNED_BUF salt = { 0 }, text = { 0 };
    size_t unsigned_n;

    if (!scram_read_server_first(message, &f) || !base64_read(f.salt, &salt) ||
        f.nonce.n <= SCRAM_NONCE_N || memcmp(f.nonce.p, c->nonce, SCRAM_NONCE_N) != 0)
        return why(reterr, ERR_MALFORMED, "the node sent an invalid %s challenge", c->login->mechanism);
    if (f.iterations < SCRAM_ITERATIONS_MIN || f.iterations > SCRAM_ITERATIONS_MAX)
        return why(reterr, ERR_INVALID,
                   "the node requires %d iterations for %s, but the allowed range is %d to %d",
                   f.iterations, c->login->mechanism, SCRAM_ITERATIONS_MIN, SCRAM_ITERATIONS_MAX);
    buf_clear(&c->token);
    buf_printf(&c->token, "c=biws,r=%.*s", STR_ARG(f.nonce));
    unsigned_n = c->token.n;
    buf_put(&text, c->bare.p, c->bare.n);
    buf_printf(&text, ",%.*s,", STR_ARG(message));
    buf_put(&text, c->token.p, unsigned_n);
    if (!salt_password(c->login, &salt, f.iterations, &salted) || !sign(c, &salted, &text, &proof))
        return why(reterr, ERR_NOMEM, "out of memory during SCRAM authentication");
    buf_put_text(&c->token, ",p=");
    base64_put(&c->token, slice_make(proof.p, scram_key_n(hash_of(c->login))));
    OPENSSL_cleanse(&salted, sizeof(salted));
    c->step = FINAL;
    return ERR_OK;
}

static err_t on_server_final(struct sasl_client *c, struct str message, struct why *reterr)
{
    size_t n = scram_key_n(hash_of(c->login));
    OWNED_BUF expected = { 0 };

    buf_put_text(&expected, "v=");
    base64_put(&expected, slice_make(c->server_signature.p, n));
    if (message.n < expected.n || CRYPTO_memcmp(message.p, expected.p, expected.n) != 0)
        return why(reterr, ERR_UNAUTHENTICATED, "the node's SCRAM server signature for user %s is invalid",
                   c->login->user);
    c->step = THROUGH;
    return ERR_OK;
}

/* A server rejects a token with a challenge, and sends the error code once the client acknowledges that. */
static err_t receive_token_verdict(struct sasl_client *c, const struct kf_sasl_authenticate_response *m,
                                   struct why *reterr)
{
    struct str message = m->error_message;

    if (!m->error_code && c->step == FIRST) {
        c->step = m->auth_bytes.n ? FINAL : THROUGH;
        c->lifetime_ms = m->session_lifetime_ms;
        OPENSSL_cleanse(c->token.p, c->token.n);
        buf_clear(&c->token);
        buf_put_u8(&c->token, 1);
        return ERR_OK;
    }
    c->login->tokens->note_rejection(c->login->tokens);
    if (!message.n || memmem(message.p, message.n, c->bare.p, c->bare.n))
        message = str_of("");
    return why(reterr, ERR_UNAUTHENTICATED, "the node rejected the OAuth token of client %s: %s %.*s",
               c->login->user, kf_error_name(m->error_code), STR_ARG(message));
}

static err_t take_answer(struct sasl_client *c, const void *msg, struct why *reterr)
{
    const struct kf_sasl_authenticate_response *m = msg;
    struct str token;

    if (c->step == HANDSHAKE)
        return on_handshake(c, msg, reterr);
    if (c->login->tokens)
        return receive_token_verdict(c, m, reterr);
    if (m->error_code)
        return why(reterr, ERR_UNAUTHENTICATED, "the node rejected authentication as user %s: %s %.*s",
                   c->login->user, kf_error_name(m->error_code), STR_ARG(m->error_message));
    c->lifetime_ms = m->session_lifetime_ms;
    token = str_make((const char *)m->auth_bytes.p, m->auth_bytes.n);
    if (c->login->region && !msk_iam_is_acceptance(m->auth_bytes))
        return why(reterr, ERR_MALFORMED, "the node sent an invalid %s response", c->login->mechanism);
    if (c->login->region || is_plain(c->login->mechanism)) {
        c->step = THROUGH;
        return ERR_OK;
    }
    return c->step == FIRST ? on_server_first(c, token, reterr) : on_server_final(c, token, reterr);
}

err_t sasl_client_answer(struct sasl_client *c, const void *msg, struct why *reterr)
{
    struct why reason = { "" };
    err_t e = take_answer(c, msg, &reason);

    if (e && c->login->failed)
        c->login->failed(c->login->ctx, reason.text);
    return e ? why(reterr, e, "%s", reason.text) : ERR_OK;
}
