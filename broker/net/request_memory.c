#include "broker/net/request_memory.h"

#include "api/kafka/api_keys.h"
#include "broker/net/conn.h"
#include "common/invariant.h"
#include "common/log.h"

enum { EVICT_EVERY_MS = 250, LOG_AGAIN_MS = 60000 };

static enum frame_class classify_frame(size_t n)
{
    if (n > REQUEST_LARGE_BYTES)
        return FRAME_LARGE;
    return n > REQUEST_MEDIUM_BYTES ? FRAME_MEDIUM : FRAME_SMALL;
}

static size_t sum_used(const struct request_memory *m)
{
    return m->used[FRAME_LARGE] + m->used[FRAME_MEDIUM] + m->used[FRAME_SMALL];
}

/* M2: each class, together with the larger ones, has a ceiling. */
static bool fits(const struct request_memory *m, const struct reservation *r, size_t n)
{
    static const size_t sixteenths[FRAME_CLASSES] = { 12, 15, 16 };
    enum frame_class wanted = classify_frame(n), held = classify_frame(r->bytes);
    size_t sum = 0;

    for (enum frame_class k = FRAME_LARGE; k < FRAME_CLASSES; k++) {
        size_t ceiling = m->budget / 16 * sixteenths[k];

        sum += m->used[k] + (k == wanted ? n : 0) - (k == held ? r->bytes : 0);
        if (sum > ceiling && k >= wanted)
            return false;
        if (sum > ceiling)
            sum = ceiling;
    }
    return true;
}

static void resize(struct request_memory *m, struct reservation *r, size_t n)
{
    INVARIANT(!reservation_waits(r) && r->bytes <= m->used[classify_frame(r->bytes)]);
    m->used[classify_frame(r->bytes)] -= r->bytes;
    m->used[classify_frame(n)] += n;
    r->bytes = n;
    r->progress_ms = loop_now_ms(m->loop);
    list_remove(&r->holder);
    if (n)
        list_push(&m->holders, &r->holder);
}

static void stop_waiting(struct request_memory *m, struct reservation *r)
{
    if (reservation_waits(r))
        m->by_waiting[classify_frame(r->bytes)] -= r->bytes;
    list_remove(&r->waiter);
}

static void grant(struct loop_task *t)
{
    struct request_memory *m = container_of(t, struct request_memory, grant);
    bool is_blocked[FRAME_CLASSES] = { false };

    list_each (node, &m->waiting) {
        struct reservation *r = list_item(node, struct reservation, waiter);
        enum frame_class k = classify_frame(r->wanted);

        is_blocked[k] = is_blocked[k] || (!fits(m, r, r->wanted) && m->used[k] > m->by_waiting[k]);
        if (is_blocked[k])
            continue;
        stop_waiting(m, r);
        resize(m, r, r->wanted);
        conn_wake(container_of(r, struct conn, reservation));
    }
}

/* A client chooses how long a Fetch or a JoinGroup waits. A Produce waits for the disk, as it should. */
static bool is_parked_long(const struct conn *c, int64_t now_ms)
{
    return c->request && c->request->r.api_key != KF_API_PRODUCE &&
           now_ms - c->reservation.started_ms >= REQUEST_PARKED_MS;
}

/* A connection is not read while its responses are backed up, so reading them is progress too. */
static bool is_stalled(const struct conn *c, int64_t now_ms)
{
    return now_ms - c->reservation.progress_ms >= REQUEST_STALLED_MS &&
           now_ms - c->backlog.progress_ms >= REQUEST_STALLED_MS;
}

/* A large frame is served once the other large ones have gone (M1), so it has no claim on smaller ones. */
static bool is_awaited_by_smaller_frames(const struct request_memory *m)
{
    list_each (node, &m->waiting)
        if (classify_frame(list_item(node, struct reservation, waiter)->wanted) != FRAME_LARGE)
            return true;
    return false;
}

static void evict(struct loop_timer *t)
{
    struct request_memory *m = container_of(t, struct request_memory, evict);
    int64_t now_ms = loop_now_ms(m->loop);
    bool is_late = now_ms - t->at_ms > REQUEST_STALLED_MS / 2; /* the broker itself was paused */
    bool claims_all = is_awaited_by_smaller_frames(m);
    size_t parked = 0;

    if (list_empty(&m->waiting))
        return;
    list_each (node, &m->holders) {
        struct reservation *r = list_item(node, struct reservation, holder);
        struct conn *c = container_of(r, struct conn, reservation);
        bool is_parked = is_parked_long(c, now_ms) && (claims_all || classify_frame(r->bytes) == FRAME_LARGE);

        if (c->loan.stream) { /* its read-ahead is optional */
            c->loan.wants_recall = true;
            conn_wake(c);
            continue;
        }
        if (is_parked && parked + r->bytes > m->budget / 4) {
            conn_close(c, "closed to free memory: a request on this connection has waited a long time, and "
                          "other requests need its memory");
            continue;
        }
        parked += is_parked ? r->bytes : 0;
        if (conn_is_paused_by_broker(c) || c->effects_n)
            r->progress_ms = now_ms;
        else if (!is_late && is_stalled(c, now_ms))
            conn_close(c, "closed to free memory: the client stopped sending in the middle of a request, and "
                          "other requests need its memory");
    }
    loop_defer(m->loop, &m->grant); /* a connection that moved to another class may have made room */
    loop_timer_in(m->loop, t, EVICT_EVERY_MS);
}

void request_memory_init(struct request_memory *m, struct loop *loop)
{
    *m = (struct request_memory){ .loop = loop, .grant.run = grant, .evict.fire = evict };
    list_init(&m->holders);
    list_init(&m->waiting);
}

void request_memory_done(struct request_memory *m)
{
    INVARIANT(!sum_used(m) && list_empty(&m->waiting));
    loop_undefer(m->loop, &m->grant);
    loop_timer_clear(m->loop, &m->evict);
}

void reservation_init(struct reservation *r)
{
    *r = (struct reservation){ 0 };
    list_init(&r->holder);
    list_init(&r->waiter);
}

bool reservation_try(struct request_memory *m, struct conn *c, size_t n)
{
    struct reservation *r = &c->reservation;

    if (!m || n <= IN_BYTES_MIN || n <= r->bytes)
        return true;
    if (!list_empty(&m->waiting) || !fits(m, r, n))
        return false;
    resize(m, r, n);
    return true;
}

bool reservation_try_optional(struct request_memory *m, struct conn *c, size_t n)
{
    if (m && (!list_empty(&m->waiting) || sum_used(m) - c->reservation.bytes + n > m->budget / 2))
        return false;
    return reservation_try(m, c, n);
}

void reservation_await(struct request_memory *m, struct conn *c, size_t n)
{
    struct reservation *r = &c->reservation;
    int64_t now_ms = loop_now_ms(m->loop);

    INVARIANT(!reservation_waits(r));
    r->wanted = n;
    m->by_waiting[classify_frame(r->bytes)] += r->bytes;
    list_push(&m->waiting, &r->waiter);
    loop_defer(m->loop, &m->grant);
    if (!m->evict.slot)
        loop_timer_in(m->loop, &m->evict, EVICT_EVERY_MS);
    if (m->logged_ms && now_ms - m->logged_ms < LOG_AGAIN_MS)
        return;
    m->logged_ms = now_ms;
    log_event(LOG_WARN, "requests_wait", "reason=queued.max.request.bytes limit=%zu", m->budget);
}

void reservation_release(struct request_memory *m, struct conn *c)
{
    struct reservation *r = &c->reservation;

    if (!r->bytes && !reservation_waits(r))
        return;
    stop_waiting(m, r);
    resize(m, r, 0);
    if (!list_empty(&m->waiting))
        loop_defer(m->loop, &m->grant);
}
