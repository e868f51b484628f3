#include "broker/net/jwks_source.h"

#include <pthread.h>
#include <stdatomic.h>
#include <time.h>

#include "broker/net/jwks_fetch.h"
#include "common/backoff.h"
#include "common/clock.h"
#include "common/fs.h"
#include "common/log.h"

enum { REST_MS_MIN = 100 };

struct jwks_source {
    struct jwks_source_options o;
    struct jwks_fetch *fetch; /* NULL for a file */
    struct buf text;          /* of the keys in force; empty before the first */
    int64_t failed_ms;        /* when the file became unreadable; 0 while it is readable */
    int64_t retry_ms;         /* the delay after the next failure of the URL */
    pthread_t thread;
    pthread_mutex_t lock; /* guards what follows, up to `next` */
    pthread_cond_t wake;
    bool ends, hurried;
    bool tried;                  /* the first attempt has ended */
    bool starting;               /* jwks_source_new takes the keys, not the loop */
    int64_t hurry_allowed_ms;    /* the earliest time of the next extra request */
    _Atomic(struct jwks *) next; /* fetched, not taken by the loop yet */
    struct loop_task take;
};

/* Also after the source is gone: then nobody wants them. */
static void take(struct loop_task *t)
{
    struct jwks_source *s = container_of(t, struct jwks_source, take);
    struct jwks *k = atomic_exchange(&s->next, NULL);

    if (s->o.fresh) {
        s->o.fresh(s->o.ctx, k);
        return;
    }
    jwks_free(k);
    mem_free(s);
}

/* The task is under way as long as nobody has taken the last one. */
static void hand_over(struct jwks_source *s, struct jwks *k)
{
    struct jwks *untaken;

    pthread_mutex_lock(&s->lock);
    untaken = atomic_exchange(&s->next, k);
    if (!untaken && !s->starting)
        loop_post(s->o.loop, &s->take);
    pthread_mutex_unlock(&s->lock);
    jwks_free(untaken);
}

static err_t install_keys(struct jwks_source *s, struct str text, struct why *reterr)
{
    struct jwks *k;
    err_t e;

    if (s->text.n && slice_eq(buf_slice(&s->text), slice_make(text.p, text.n)))
        return ERR_OK;
    e = jwks_parse(text, &k, reterr);
    if (e)
        return e;
    buf_clear(&s->text);
    buf_put(&s->text, text.p, text.n);
    log_event(jwks_count(k) ? LOG_INFO : LOG_WARN, "jwks_loaded", "listener=%s keys=%zu", s->o.listener,
              jwks_count(k));
    hand_over(s, k);
    return ERR_OK;
}

static err_t load_keys(struct jwks_source *s, struct why *reterr)
{
    OWNED_BUF b = { 0 };
    err_t e;

    if (s->fetch) {
        e = jwks_fetch_get(s->fetch, s->o.config->url, &b, reterr);
    } else {
        e = fs_read_all(fs_posix(), s->o.config->path, JWKS_BYTES_MAX, &b);
        if (e)
            (void)why(reterr, e, "%s", fs_error_text(e));
    }
    return e ? e : install_keys(s, str_make((const char *)b.p, b.n), reterr);
}

/* Returns the time until the next attempt. */
static int64_t refresh_file(struct jwks_source *s)
{
    static const struct str none = STR_LIT("{\"keys\":[]}");
    struct why reason = { "" };
    err_t e = load_keys(s, &reason);

    if (!e || err_is_shortage(e)) { /* running out of descriptors says nothing about the file */
        s->failed_ms = 0;
    } else if (!s->failed_ms) {
        s->failed_ms = clock_mono_ms();
        log_event(LOG_WARN, "jwks_not_fetched", "listener=%s reason=\"%s\"", s->o.listener, reason.text);
    } else if (clock_mono_ms() - s->failed_ms >= JWKS_FILE_GRACE_MS) {
        (void)install_keys(s, none, NULL);
    }
    return JWKS_FILE_MS;
}

/* Returns the time until the next attempt. */
static int64_t refresh_url(struct jwks_source *s)
{
    const struct config_oauth *c = s->o.config;
    struct why reason = { "" };
    int64_t ms = s->retry_ms > REST_MS_MIN ? s->retry_ms : REST_MS_MIN;

    if (!load_keys(s, &reason)) {
        s->retry_ms = c->retry_ms;
        return c->refresh_ms;
    }
    /* Not the URL: it may have a password. */
    log_event(LOG_WARN, "jwks_not_fetched", "listener=%s reason=\"%s\"", s->o.listener, reason.text);
    s->retry_ms = backoff_next_ms(ms, REST_MS_MIN, c->retry_ms_max);
    return ms;
}

/* With the lock held. */
static void wait_until(struct jwks_source *s, int64_t until_ms)
{
    struct timespec until = { .tv_sec = until_ms / 1000, .tv_nsec = until_ms % 1000 * 1000000 };

    (void)pthread_cond_clockwait(&s->wake, &s->lock, CLOCK_MONOTONIC, &until);
}

/* False: it ends. */
static bool rest(struct jwks_source *s, int64_t ms)
{
    int64_t until_ms = clock_after_ms(clock_mono_ms(), ms > REST_MS_MIN ? ms : REST_MS_MIN);
    bool ends;

    pthread_mutex_lock(&s->lock);
    s->tried = true;
    pthread_cond_broadcast(&s->wake);
    while (!s->ends) {
        if (s->hurried && s->hurry_allowed_ms < until_ms)
            until_ms = s->hurry_allowed_ms;
        if (clock_mono_ms() >= until_ms)
            break;
        wait_until(s, until_ms);
    }
    if (s->hurried)
        s->hurry_allowed_ms = clock_mono_ms() + JWKS_HURRY_MS;
    s->hurried = false;
    ends = s->ends;
    pthread_mutex_unlock(&s->lock);
    return !ends;
}

/* Anybody may send tokens with made-up keys: they must not make us ask all the time. */
void jwks_source_hurry(void *source)
{
    struct jwks_source *s = source;

    pthread_mutex_lock(&s->lock);
    if (!s->hurried)
        pthread_cond_broadcast(&s->wake);
    s->hurried = true;
    pthread_mutex_unlock(&s->lock);
}

static void *run(void *ctx)
{
    struct jwks_source *s = ctx;

    while (rest(s, s->fetch ? refresh_url(s) : refresh_file(s)))
        ;
    return NULL;
}

/* Clients treat a failed login as fatal, so the listener should not open before it has its keys. */
static struct jwks *await_first_keys(struct jwks_source *s)
{
    int64_t until_ms = clock_mono_ms() + JWKS_START_MS;
    struct jwks *k;

    pthread_mutex_lock(&s->lock);
    while (!s->tried && clock_mono_ms() < until_ms)
        wait_until(s, until_ms);
    k = atomic_exchange(&s->next, NULL);
    s->starting = false;
    pthread_mutex_unlock(&s->lock);
    return k;
}

/* Frees all but `s` itself and `next`. */
static void release_members(struct jwks_source *s)
{
    pthread_cond_destroy(&s->wake);
    pthread_mutex_destroy(&s->lock);
    jwks_fetch_free(s->fetch);
    buf_done(&s->text);
}

static void discard(struct jwks_source *s)
{
    release_members(s);
    jwks_free(atomic_load(&s->next));
    mem_free(s);
}

/* Everything but the thread. */
static err_t prepare(const struct jwks_source_options *o, struct jwks_source **ret, struct why *reterr)
{
    struct jwks_source *s = mem_new(struct jwks_source);
    struct why reason = { "" };
    err_t e;

    s->o = *o;
    s->take.run = take;
    s->starting = true;
    s->retry_ms = o->config->retry_ms;
    pthread_mutex_init(&s->lock, NULL);
    pthread_cond_init(&s->wake, NULL);
    e = o->config->path ? load_keys(s, &reason) : jwks_fetch_new(o->config->tls, &s->fetch, &reason);
    if (e) {
        discard(s);
        (void)why(reterr, e, "listener %s: sasl.oauthbearer.jwks.endpoint.url: %s", o->listener, reason.text);
        return e;
    }
    *ret = s;
    return ERR_OK;
}

err_t jwks_source_check(const struct jwks_source_options *o, struct why *reterr)
{
    struct jwks_source *s;
    err_t e = prepare(o, &s, reterr);

    if (!e)
        discard(s);
    return e;
}

err_t jwks_source_new(const struct jwks_source_options *o, struct jwks_source **ret, struct jwks **ret_keys,
                      struct why *reterr)
{
    struct jwks_source *s;
    err_t e = prepare(o, &s, reterr);

    if (e)
        return e;
    if (pthread_create(&s->thread, NULL, run, s) != 0) {
        discard(s);
        return why(reterr, ERR_NOMEM, "listener %s: cannot start the thread that fetches the signing keys",
                   o->listener);
    }
    *ret_keys = await_first_keys(s);
    *ret = s;
    return ERR_OK;
}

struct jwks_source *jwks_source_free(struct jwks_source *s)
{
    if (!s)
        return NULL;
    pthread_mutex_lock(&s->lock);
    s->ends = true;
    pthread_cond_broadcast(&s->wake);
    pthread_mutex_unlock(&s->lock);
    pthread_join(s->thread, NULL);
    release_members(s);
    s->o.fresh = NULL;
    if (!atomic_load(&s->next))
        mem_free(s); /* else `take` does */
    return NULL;
}
