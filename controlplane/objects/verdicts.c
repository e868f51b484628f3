#include "controlplane/objects/verdicts.h"

#include <event2/event.h>
#include <string.h>

#include "api/agent/objects.h"
#include "api/rest/restore.h"
#include "common/clock.h"
#include "common/list.h"
#include "common/mem.h"
#include "controlplane/objects/jobs.h"
#include "controlplane/objects/points.h"

enum {
    THREADS = 2,
    CHECKS_MAX = 256,
    WAIT_S = 10,
    RETRY_MS = 120000,
    FRESH_FACTOR = 10,
    FRESH_MS_MIN = 1000,
    FRESH_MS_MAX = 600000,
    TRANSIENT_MS = 5000, /* a point lasts for at least one interval after the next */
};

struct verdicts {
    struct event_base *base;
    struct object_jobs *jobs; /* NULL once closed */
    struct list checks, waits;
    size_t running_n;
};

struct check {
    struct list link;
    struct verdicts *all;
    json_t *query, *verdict;
    json_t *private_query; /* for the thread */
    uint8_t key[OBJECTS_KEY_BYTES];
    bool has_key, is_running;
    int64_t requested_ms, ended_ms;
};

struct verdict_wait {
    struct list link;
    json_t *queries;
    struct event *deadline;
    void (*done)(void *ctx);
    void *ctx;
};

static struct check *find_check(const struct verdicts *all, const json_t *query)
{
    for (struct list *link = all->checks.next; link != &all->checks; link = link->next)
        if (json_equal(list_item(link, struct check, link)->query, query))
            return list_item(link, struct check, link);
    return NULL;
}

static void free_check(struct check *c)
{
    list_remove(&c->link);
    json_decref(c->query);
    json_decref(c->private_query);
    json_decref(c->verdict);
    mem_free(c);
}

static void forget_checks(struct verdicts *all, int64_t age_ms)
{
    for (struct list *link = all->checks.next; link != &all->checks;) {
        struct check *c = list_item(link, struct check, link);

        link = link->next;
        if (!c->is_running && clock_mono_ms() - c->ended_ms >= age_ms)
            free_check(c);
    }
}

const json_t *verdicts_find(const struct verdicts *all, const json_t *query, bool must_be_fresh)
{
    const struct check *c = find_check(all, query);
    int64_t age_ms = c ? clock_mono_ms() - c->ended_ms : 0;

    if (!c || c->is_running || !all->jobs || age_ms >= FRESH_MS_MAX)
        return NULL;
    if (age_ms >= TRANSIENT_MS && json_is_true(json_object_get(c->verdict, "isTransient")))
        return NULL;
    if (!must_be_fresh || age_ms < FRESH_MS_MIN)
        return c->verdict;
    if (json_object_get(c->verdict, "error"))
        return NULL;
    return age_ms < FRESH_FACTOR * (c->ended_ms - c->requested_ms) ? c->verdict : NULL;
}

bool verdicts_is_checking(const struct verdicts *all, const json_t *query)
{
    const struct check *c = find_check(all, query);

    return c && c->is_running;
}

/* --- waits --- */

void verdicts_cancel_wait(struct verdict_wait *w)
{
    list_remove(&w->link);
    event_free(w->deadline);
    json_decref(w->queries);
    mem_free(w);
}

static void end_wait(evutil_socket_t fd, short what, void *ctx)
{
    struct verdict_wait ended = *(struct verdict_wait *)ctx;

    (void)fd;
    (void)what;
    verdicts_cancel_wait(ctx);
    ended.done(ended.ctx);
}

static void wake_if_over(const struct verdicts *all, struct verdict_wait *w)
{
    for (size_t i = 0; i < json_array_size(w->queries); i++)
        if (verdicts_is_checking(all, json_array_get(w->queries, i)))
            return;
    event_active(w->deadline, EV_TIMEOUT, 0);
}

struct verdict_wait *verdicts_wait(struct verdicts *all, const json_t *queries, void (*done)(void *ctx),
                                   void *ctx)
{
    struct verdict_wait *w = mem_new(struct verdict_wait);

    *w = (struct verdict_wait){ .queries = json_deep_copy(queries), .done = done, .ctx = ctx };
    w->deadline = evtimer_new(all->base, end_wait, w);
    event_add(w->deadline, &(struct timeval){ WAIT_S, 0 });
    list_push(&all->waits, &w->link);
    wake_if_over(all, w);
    return w;
}

/* --- checks --- */

static err_t run_check(void *ctx, struct object_store *store, struct why *reterr)
{
    struct check *c = ctx;

    return points_check(store, c->private_query, c->has_key ? c->key : NULL, &c->verdict, reterr);
}

/* A result that others would reuse must not contradict a later one. */
static void correct_shared_check(const struct check *c)
{
    json_auto_t *query = json_copy(c->query);
    struct check *shared = json_object_del(query, RESTORE_CHECK_TOKEN) ? NULL : find_check(c->all, query);

    if (shared && !shared->is_running) {
        json_decref(shared->verdict);
        shared->verdict = json_incref(c->verdict);
    }
}

static void finish_check(void *ctx, err_t e, const char *reason)
{
    struct check *c = ctx;

    explicit_bzero(c->key, sizeof(c->key));
    if (e)
        c->verdict = json_pack("{s:s}", "error", reason);
    else
        correct_shared_check(c);
    c->is_running = false;
    c->ended_ms = clock_mono_ms();
    c->all->running_n--;
    list_each (link, &c->all->waits)
        wake_if_over(c->all, list_item(link, struct verdict_wait, link));
}

void verdicts_start(struct verdicts *all, const json_t *query, const uint8_t *key)
{
    struct check *c = find_check(all, query);

    if (!all->jobs || (c && c->is_running))
        return;
    if (c)
        free_check(c);
    forget_checks(all, FRESH_MS_MAX);
    if (all->running_n == CHECKS_MAX)
        return;
    c = mem_new(struct check);
    *c = (struct check){ .all = all, .query = json_deep_copy(query), .private_query = json_deep_copy(query),
                         .has_key = key != NULL, .is_running = true, .requested_ms = clock_mono_ms() };
    if (key)
        memcpy(c->key, key, sizeof(c->key));
    list_push(&all->checks, &c->link);
    all->running_n++;
    object_jobs_submit(all->jobs, &(struct object_job){ .retry_ms = RETRY_MS, .run = run_check,
                                                        .done = finish_check, .ctx = c });
}

struct verdicts *verdicts_new(struct event_base *base, const struct config *config)
{
    struct verdicts *all = mem_new(struct verdicts);

    all->base = base;
    list_init(&all->checks);
    list_init(&all->waits);
    all->jobs = object_jobs_new(base, config, THREADS);
    return all->jobs ? all : verdicts_free(all);
}

void verdicts_close(struct verdicts *all)
{
    if (!all)
        return;
    all->jobs = object_jobs_free(all->jobs);
    while (!list_empty(&all->waits))
        end_wait(-1, 0, list_item(all->waits.next, struct verdict_wait, link));
}

struct verdicts *verdicts_free(struct verdicts *all)
{
    verdicts_close(all);
    if (all)
        forget_checks(all, 0);
    mem_free(all);
    return NULL;
}
