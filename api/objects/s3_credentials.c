#include "api/objects/s3_credentials.h"

#include <pthread.h>

#include "api/objects/credential_cache.h"
#include "common/clock.h"

enum { WAIT_MS = 20 };

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct credential_cache cache;

static struct s3_verdict fetch_credentials(const struct s3_store *s, struct credentials **ret,
                                           int64_t *ret_expiry_ms, struct why *reterr)
{
    struct s3_response response = { .action = S3_CREDENTIALS };
    struct credential_request request;
    struct why cause = { "" };
    struct s3_verdict verdict = { credential_request_init(&request, s->region, &cause), false };
    const char *service = "";

    if (!verdict.error) {
        struct slice form = buf_slice(&request.body);
        struct object_source body = object_make_source(&form);
        struct s3_http_request http = {
            .method = request.is_sts ? "POST" : "GET",
            .url = request.url,
            .headers = buf_slice(&request.headers),
            .body = request.is_sts ? &body : NULL,
            .bypasses_proxy = !request.is_sts,
        };

        service = request.is_sts ? " from STS" : " from the container endpoint";
        verdict = s3_transport_send(s->transport, &http, &response, &cause);
    }
    if (!verdict.error)
        verdict = credential_parse_response(&request, response.status, buf_slice(&response.body), ret,
                                            ret_expiry_ms, &cause);
    if (response.body.n)
        explicit_bzero(response.body.p, response.body.n);
    s3_response_done(&response);
    credential_request_done(&request);
    (void)why(reterr, verdict.error, "cannot get temporary credentials%s: %s", service, cause.text);
    return verdict;
}

/* Called with the lock, which it releases during the request. */
static void refresh_cache(const struct s3_store *s)
{
    struct credentials *fresh = NULL;
    struct s3_verdict verdict;
    int64_t expiry_ms = 0;
    struct why cause;

    pthread_mutex_unlock(&lock);
    verdict = fetch_credentials(s, &fresh, &expiry_ms, &cause);
    pthread_mutex_lock(&lock);
    if (verdict.error)
        credential_cache_fail(&cache, verdict, cause.text, clock_wall_ms());
    else
        credential_cache_store(&cache, fresh, expiry_ms, clock_wall_ms());
}

/* Returns ERR_AGAIN if the caller should ask again. */
static struct s3_verdict consult_cache(const struct s3_store *s, struct credentials **ret, struct why *reterr)
{
    struct s3_verdict verdict = { ERR_AGAIN, false };
    enum credential_step step;

    pthread_mutex_lock(&lock);
    step = credential_cache_decide(&cache, clock_wall_ms());
    if (step == CREDENTIAL_REFRESH) {
        refresh_cache(s);
    } else if (step == CREDENTIAL_USE) {
        *ret = credentials_new(cache.credentials->access_key, cache.credentials->secret,
                               cache.credentials->session_token);
        verdict.error = ERR_OK;
    } else if (step == CREDENTIAL_FAIL) {
        verdict = cache.failure;
        *reterr = cache.cause;
    }
    pthread_mutex_unlock(&lock);
    if (step == CREDENTIAL_WAIT)
        s3_transport_pause(s->transport, WAIT_MS);
    return verdict;
}

static struct s3_verdict load_temporary(const struct s3_store *s, struct credentials **ret,
                                        struct why *reterr)
{
    while (!object_check_interrupt(&s->store, reterr)) {
        struct s3_verdict verdict = consult_cache(s, ret, reterr);

        if (verdict.error != ERR_AGAIN)
            return verdict;
    }
    return (struct s3_verdict){ ERR_CLOSED, false };
}

/* Reading the file costs little next to a request, and a rotated key takes effect at once. */
struct s3_verdict s3_credentials_load(const struct s3_store *s, struct credentials **ret, struct why *reterr)
{
    struct why cause = { "" };
    err_t e;

    if (s->temporary_credentials)
        return load_temporary(s, ret, reterr);
    e = credentials_find(s->credentials_file, NULL, ret, &cause);
    if (e == ERR_NOT_FOUND && !s->credentials_file && credential_source_exists())
        return load_temporary(s, ret, reterr);
    if (e == ERR_NOT_FOUND && !s->credentials_file)
        e = why(reterr, ERR_UNAUTHENTICATED,
                "no credentials found: configure a credentials file, set AWS_ACCESS_KEY_ID and "
                "AWS_SECRET_ACCESS_KEY, or provide a web identity token or a container endpoint");
    else if (e)
        e = why(reterr, e == ERR_NOMEM ? ERR_BUSY : ERR_UNAUTHENTICATED, "%s", cause.text);
    else if (!credential_is_header_safe((*ret)->access_key) ||
             !credential_is_header_safe((*ret)->session_token))
        e = why(reterr, ERR_UNAUTHENTICATED,
                "the access key ID or the session token contains a space or an invalid character");
    return (struct s3_verdict){ e, false };
}

err_t s3_credentials_check_refresh(struct why *reterr)
{
    err_t e;

    pthread_mutex_lock(&lock);
    e = cache.failure.error;
    if (e)
        *reterr = cache.cause;
    pthread_mutex_unlock(&lock);
    return e;
}

void s3_credentials_reject(const struct credentials *c)
{
    pthread_mutex_lock(&lock);
    if (cache.credentials && strcmp(cache.credentials->access_key, c->access_key) == 0)
        credential_cache_reject(&cache);
    pthread_mutex_unlock(&lock);
}

void s3_credentials_forget(void)
{
    credentials_free(cache.credentials);
    cache = (struct credential_cache){ 0 };
}
