#include "api/objects/credential_cache.h"

enum {
    ASSUMED_LIFETIME_MS = 10 * 60 * 1000,
    PAUSE_MS_MIN = 1000, /* between two refreshes */
    PAUSE_MS_MAX = 30000,
    URGENT_PAUSE_MS = 200, /* without credentials; less than all attempts of a request take */
};

static bool has_credentials(const struct credential_cache *c, int64_t now_ms)
{
    return c->credentials && now_ms < c->expiry_ms;
}

enum credential_step credential_cache_decide(struct credential_cache *c, int64_t now_ms)
{
    bool is_due = now_ms >= c->refresh_ms || now_ms < c->attempted_ms; /* the clock can be set back */

    if (is_due && !c->is_refreshing) {
        c->is_refreshing = true;
        return CREDENTIAL_REFRESH;
    }
    if (has_credentials(c, now_ms))
        return CREDENTIAL_USE;
    return c->is_refreshing ? CREDENTIAL_WAIT : CREDENTIAL_FAIL;
}

void credential_cache_store(struct credential_cache *c, struct credentials *credentials, int64_t expiry_ms,
                            int64_t now_ms)
{
    /* If new credentials appear to have expired, this machine's clock may be ahead. The store decides. */
    int64_t lifetime_ms = expiry_ms ? expiry_ms - now_ms : ASSUMED_LIFETIME_MS;

    if (lifetime_ms / 2 < PAUSE_MS_MIN)
        lifetime_ms = 2 * (int64_t)PAUSE_MS_MIN;
    credentials_free(c->credentials);
    *c = (struct credential_cache){ .credentials = credentials, .expiry_ms = now_ms + lifetime_ms,
                                    .attempted_ms = now_ms, .refresh_ms = now_ms + lifetime_ms / 2 };
}

void credential_cache_fail(struct credential_cache *c, struct s3_verdict failure, const char *cause,
                           int64_t now_ms)
{
    int64_t pause_ms = failure.is_transient ? URGENT_PAUSE_MS : PAUSE_MS_MIN;

    c->is_refreshing = false;
    if (failure.error == ERR_CLOSED)
        return;
    if (has_credentials(c, now_ms) && (c->expiry_ms - now_ms) / 4 > pause_ms)
        pause_ms = (c->expiry_ms - now_ms) / 4;
    c->attempted_ms = now_ms;
    c->refresh_ms = now_ms + (pause_ms < PAUSE_MS_MAX ? pause_ms : PAUSE_MS_MAX);
    c->failure = failure;
    (void)why(&c->cause, failure.error, "%s", cause);
}

void credential_cache_reject(struct credential_cache *c)
{
    if (c->refresh_ms > c->attempted_ms + PAUSE_MS_MIN)
        c->refresh_ms = c->attempted_ms + PAUSE_MS_MIN;
}
