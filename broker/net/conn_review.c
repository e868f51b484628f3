/* Closes the connections whose credentials or certificates were revoked.
 *
 * A pass over the connections starts only after a change, and runs in short slices between which the loop
 * serves requests. A change during a pass requests one more pass, so that every pass ends. */
#include <arpa/inet.h>

#include "broker/net/conn.h"
#include "common/log.h"
#include "common/tls/tls_revoked.h"

enum {
    POLL_MS = 250,
    SLICE_NS = 2 * 1000 * 1000,
    SLICE_CLOSES_MAX = 64, /* their sockets are closed later in the turn, outside the slice's time */
};

void conn_revoke(struct conn *c, const char *reason)
{
    const char *name = c->principal_name ? c->principal_name : "ANONYMOUS";
    char address[INET6_ADDRSTRLEN] = "?";

    if (c->closing)
        return;
    (void)inet_ntop(c->peer_n == 4 ? AF_INET : AF_INET6, c->peer, address, sizeof(address));
    /* The name of an IAM session continues after a space with its policy and tags. */
    log_event(LOG_INFO, "connection_revoked", "listener=%s client=%s principal=\"%s:%.*s\" reason=\"%s\"",
              c->l->name, address, c->principal_type ? c->principal_type : "User",
              (int)strcspn(name, c->principal_type ? " " : ""), name, reason);
    conn_close(c, reason);
}

bool conn_review_certificate(struct conn *c)
{
    const struct listener *l = c->l;
    const char *reason = NULL;

    if (l->o.reviews_certificates) {
        conn_take_back(c);
        reason = tls_revoked_check(c->tls, l->o.tls);
    }
    c->tls_edition = l->review.tls_edition;
    if (reason)
        conn_revoke(c, reason);
    return !reason;
}

/* Returns false if it closed the connection. */
static bool review_connection(struct conn *c, struct arena *a)
{
    const struct login_reviewer *logins = &c->l->o.logins;
    const char *reason;

    if (c->closing)
        return true;
    if (c->tls && c->tls_edition != c->l->review.tls_edition && !conn_review_certificate(c))
        return false;
    reason = logins->check && c->session ? logins->check(logins->ctx, c->session, a) : NULL;
    if (reason)
        conn_revoke(c, reason);
    return !reason;
}

static void start_pass(struct listener *l)
{
    struct review *r = &l->review;

    r->started = r->requested;
    /* `unchecked` is empty: it replaces `checked` as the head of the ring. */
    list_push(&r->checked, &r->unchecked);
    list_remove(&r->checked);
    loop_timer_in(l->o.loop, &r->slice, 0);
}

static void run_slice(struct loop_timer *t)
{
    struct listener *l = container_of(t, struct listener, review.slice);
    struct review *r = &l->review;
    int64_t end_ns = clock_mono_ns() + SLICE_NS;
    OWNED_ARENA a = { 0 };
    unsigned closed = 0;

    while (!list_empty(&r->unchecked)) {
        struct conn *c = list_item(r->unchecked.next, struct conn, review);

        list_remove(&c->review);
        list_push(&r->checked, &c->review);
        closed += !review_connection(c, &a);
        arena_clear(&a);
        if (closed == SLICE_CLOSES_MAX || clock_mono_ns() > end_ns) {
            loop_timer_in(l->o.loop, t, 1);
            return;
        }
    }
    r->finished = r->started;
    if (r->requested > r->finished)
        start_pass(l);
}

void conn_review_request(struct listener *l)
{
    struct review *r = &l->review;

    r->requested = r->started + 1;
    if (r->finished == r->started)
        start_pass(l);
}

static err_t refresh_logins(struct listener *l)
{
    bool changed = false;
    err_t e = l->o.logins.refresh ? l->o.logins.refresh(l->o.logins.ctx, &changed) : ERR_OK;

    if (changed)
        conn_review_request(l);
    return e;
}

static void poll_logins(struct loop_timer *t)
{
    struct listener *l = container_of(t, struct listener, review.poll);

    (void)refresh_logins(l); /* the source has logged it */
    loop_timer_in(l->o.loop, t, POLL_MS);
}

err_t listener_confirm(struct listener *l, uint64_t round)
{
    struct review *r = &l->review;

    if (r->round != round) {
        err_t e = refresh_logins(l);

        if (e)
            return e;
        r->round = round;
        r->round_pass = r->requested;
    }
    return r->finished >= r->round_pass ? ERR_OK : ERR_AGAIN;
}

void conn_review_init(struct listener *l)
{
    struct review *r = &l->review;

    list_init(&r->checked);
    list_init(&r->unchecked);
    r->slice.fire = run_slice;
    r->poll.fire = poll_logins;
    if (l->o.logins.refresh)
        loop_timer_in(l->o.loop, &r->poll, POLL_MS);
}

void conn_review_done(struct listener *l)
{
    loop_timer_clear(l->o.loop, &l->review.poll);
    loop_timer_clear(l->o.loop, &l->review.slice);
}
