#include "broker/net/request_memory.h"

#include "api/kafka/api_keys.h"
#include "broker/net/conn.h"
#include "common/invariant.h"
#include "common/log.h"

enum { EVICT_EVERY_MS = 250, LOG_AGAIN_MS = 60000 };

static size_t large_part(size_t n)
{
    return n > REQUEST_LARGE_BYTES ? n : 0;
}

static bool fits(const struct request_memory *m, const struct reservation *r, size_t n)
{
    size_t other_large = m->by_large - large_part(r->bytes);

    if (m->used - r->bytes + n > m->budget)
        return false;
    return !large_part(n) || !other_large || other_large + n <= m->budget / 4 * 3;
}

static void resize(struct request_memory *m, struct reservation *r, size_t n)
{
    INVARIANT(!reservation_waits(r) && r->bytes <= m->used);
    m->used = m->used - r->bytes + n;
    m->by_large = m->by_large - large_part(r->bytes) + large_part(n);
    r->bytes = n;
    r->begun_ms = r->read_ms = loop_now_ms(m->loop);
    list_remove(&r->holder);
    if (n)
        list_push(&m->holders, &r->holder);
}

static void stop_waiting(struct request_memory *m, struct reservation *r)
{
    if (reservation_waits(r))
        m->by_waiting -= r->bytes;
    list_remove(&r->waiter);
}

/* Within each of the two sizes nobody overtakes. */
static void grant(struct loop_task *t)
{
    struct request_memory *m = container_of(t, struct request_memory, grant);
    bool large_waits = false;

    list_each (node, &m->waiting) {
        struct reservation *r = list_item(node, struct reservation, waiter);
        bool large = large_part(r->wanted) != 0;

        if (large && large_waits)
            continue;
        if (!fits(m, r, r->wanted) && m->used > m->by_waiting) {
            if (!large)
                return;
            large_waits = true;
            continue;
        }
        stop_waiting(m, r);
        resize(m, r, r->wanted);
        conn_wake(container_of(r, struct conn, reservation));
    }
}

/* A client chooses how long a Fetch or a JoinGroup waits. A Produce waits for the disk, as it should. */
static bool is_parked_long(const struct conn *c, int64_t now_ms)
{
    return c->request && c->request->r.api_key != KF_API_PRODUCE &&
           now_ms - c->reservation.started_ms >= REQUEST_SILENT_MS;
}

static void evict(struct loop_timer *t)
{
    struct request_memory *m = container_of(t, struct request_memory, evict);
    int64_t now_ms = loop_now_ms(m->loop);
    size_t parked = 0;

    if (list_empty(&m->waiting))
        return;
    list_each (node, &m->holders) {
        struct reservation *r = list_item(node, struct reservation, holder);
        struct conn *c = container_of(r, struct conn, reservation);
        bool is_parked = is_parked_long(c, now_ms);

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
            r->begun_ms = r->read_ms = now_ms;
        else if (now_ms - r->read_ms >= REQUEST_SILENT_MS || now_ms - r->begun_ms >= REQUEST_SLOW_MS)
            conn_close(c, "closed to free memory: the client stopped sending in the middle of a request, and "
                          "other requests need its memory");
    }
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
    INVARIANT(!m->used && list_empty(&m->waiting));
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
    if (m && (!list_empty(&m->waiting) || m->used - c->reservation.bytes + n > m->budget / 2))
        return false;
    return reservation_try(m, c, n);
}

void reservation_await(struct request_memory *m, struct conn *c, size_t n)
{
    struct reservation *r = &c->reservation;
    int64_t now_ms = loop_now_ms(m->loop);

    INVARIANT(!reservation_waits(r));
    r->wanted = n;
    m->by_waiting += r->bytes;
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
