#include "api/replicator/oauth_login.h"

#include <pthread.h>
#include <stdatomic.h>

#include "api/kafka/sasl_client_oauth.h"
#include "api/objects/options.h"
#include "api/replicator/oauth_request.h"
#include "common/backoff.h"
#include "common/clock.h"
#include "common/json.h"
#include "common/log.h"
#include "common/mem.h"
#include "common/text.h"
#include "common/tls/store_cipher.h"

enum {
    PAUSE_MS_MIN = 1000, /* after a failed request */
    PAUSE_MS_MAX = 15000,
    /* A broker ends a session when its token expires, so a login waits this long for a newer one. */
    REFRESH_WAIT_MS = 1000,
};

struct token_cache {
    struct sasl_tokens tokens;
    atomic_uint references; /* the login's, and the thread's */
    struct oauth_request request;
    struct buf extensions;
    pthread_mutex_t lock; /* guards what follows */
    struct buf token;
    bool is_fetching;
    int64_t requested_ms, refresh_ms, expiry_ms, pause_ms;
    struct why failure; /* of the last request */
};

static void release_cache(struct sasl_tokens *tokens)
{
    struct token_cache *c = container_of(tokens, struct token_cache, tokens);

    if (atomic_fetch_sub(&c->references, 1) > 1)
        return;
    oauth_request_done(&c->request);
    buf_done(&c->extensions);
    store_wipe(&c->token);
    pthread_mutex_destroy(&c->lock);
    mem_free(c);
}

/* With the lock held. */
static void note_failure(struct token_cache *c, const char *reason)
{
    (void)why(&c->failure, ERR_UNAUTHENTICATED, "%s", reason);
    c->pause_ms = backoff_next_ms(c->pause_ms, PAUSE_MS_MIN, PAUSE_MS_MAX);
    c->refresh_ms = clock_mono_ms() + c->pause_ms;
}

/* With the lock held. The margin keeps a token from expiring on its way to a broker. */
static void store_token(struct token_cache *c, struct buf token, int64_t lifetime_ms)
{
    int64_t now_ms = clock_mono_ms();

    store_wipe(&c->token);
    c->token = token;
    c->refresh_ms = now_ms + lifetime_ms / 2;
    c->expiry_ms = now_ms + lifetime_ms - lifetime_ms / 20;
    c->pause_ms = 0;
}

static void *fetch_token(void *ctx)
{
    struct token_cache *c = ctx;
    struct buf token = { 0 };
    struct why reason = { "" };
    int64_t lifetime_ms = 0;
    err_t e = oauth_request_send(&c->request, &token, &lifetime_ms, &reason);

    if (e)
        log_event(LOG_WARN, "oauth_token_not_fetched", "host=%.*s reason=\"%s\"",
                  STR_ARG(object_find_url_host(c->request.url)), reason.text);
    pthread_mutex_lock(&c->lock);
    if (e)
        note_failure(c, reason.text);
    else
        store_token(c, token, lifetime_ms);
    c->is_fetching = false;
    pthread_mutex_unlock(&c->lock);
    release_cache(&c->tokens);
    return NULL;
}

/* With the lock held, so the thread cannot release its reference before it is counted. */
static void start_fetch(struct token_cache *c, int64_t now_ms)
{
    pthread_t thread;

    if (pthread_create(&thread, NULL, fetch_token, c) != 0) {
        note_failure(c, "cannot start a thread");
        return;
    }
    atomic_fetch_add(&c->references, 1);
    c->is_fetching = true;
    c->requested_ms = now_ms;
    (void)pthread_detach(thread);
}

static err_t get_token(struct sasl_tokens *tokens, struct buf *ret, struct why *reterr)
{
    struct token_cache *c = container_of(tokens, struct token_cache, tokens);
    int64_t now_ms = clock_mono_ms();
    err_t e = ERR_OK;

    pthread_mutex_lock(&c->lock);
    if (!c->is_fetching && now_ms >= c->refresh_ms)
        start_fetch(c, now_ms);
    if (now_ms < c->expiry_ms && (!c->is_fetching || now_ms >= c->requested_ms + REFRESH_WAIT_MS))
        buf_put(ret, c->token.p, c->token.n);
    else
        e = why(reterr, c->is_fetching ? ERR_AGAIN : ERR_UNAUTHENTICATED,
                "cannot get a token from the OAuth token endpoint at %.*s: %s",
                STR_ARG(object_find_url_host(c->request.url)),
                c->is_fetching ? "it has not responded in time" : c->failure.text);
    pthread_mutex_unlock(&c->lock);
    return e;
}

/* A new token helps after a rotation of the signing keys. The pause protects the endpoint if it does not. */
static void note_rejection(struct sasl_tokens *tokens)
{
    struct token_cache *c = container_of(tokens, struct token_cache, tokens);

    pthread_mutex_lock(&c->lock);
    if (c->refresh_ms > c->requested_ms + PAUSE_MS_MAX)
        c->refresh_ms = c->requested_ms + PAUSE_MS_MAX;
    pthread_mutex_unlock(&c->lock);
}

struct sasl_login *oauth_login_new(const struct oauth_settings *settings)
{
    struct token_cache *c = mem_new(struct token_cache);
    const char *name;
    const json_t *value;

    atomic_init(&c->references, 1);
    pthread_mutex_init(&c->lock, NULL);
    oauth_request_init(&c->request, settings);
    json_object_foreach (settings->client, name, value)
        if (text_has_prefix(name, OAUTH_EXTENSION_PREFIX))
            buf_printf(&c->extensions, "%s=%s\1", name + strlen(OAUTH_EXTENSION_PREFIX),
                       json_string_value(value));
    c->tokens = (struct sasl_tokens){ get_token, note_rejection, release_cache, buf_text(&c->extensions) };
    return sasl_login_new_oauth(json_get_text(settings->client, "client_id"), &c->tokens);
}
