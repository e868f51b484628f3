#include "broker/net/ip_rates.h"

#include <unistd.h>

#include "broker/net/accept_rate.h"
#include "common/map_values.h"
#include "common/mem.h"

struct ip_limit {
    double a_second;
};

struct ip_held {
    struct list node;
    int fd;
    int64_t until_ms;
};

void ip_rates_clear(struct ip_rates *r)
{
    map_free_values(&r->limits);
    r->has_default = false;
}

void ip_rates_limit(struct ip_rates *r, const uint8_t *peer, uint8_t peer_n, double a_second)
{
    struct ip_limit *l;

    if (!peer_n) {
        r->has_default = true;
        r->of_others = a_second;
        return;
    }
    l = mem_new(struct ip_limit);
    l->a_second = a_second;
    mem_free(map_set(&r->limits, peer, peer_n, l));
}

/* False: connections of the address may come as fast as they like. */
static bool limit_of(const struct ip_rates *r, const uint8_t *peer, uint8_t peer_n, double *ret)
{
    const struct ip_limit *l = map_get(&r->limits, peer, peer_n);

    *ret = l ? l->a_second : r->of_others;
    return l || r->has_default;
}

static struct accept_rate *rate_of(struct ip_rates *r, const uint8_t *peer, uint8_t peer_n)
{
    struct accept_rate *a = map_get(&r->seen, peer, peer_n);

    if (a)
        return a;
    if (r->seen.n >= IP_RATES_ADDRESSES_MAX) /* all begin anew, as after ten seconds of silence */
        map_free_values(&r->seen);
    a = mem_new(struct accept_rate);
    (void)map_set(&r->seen, peer, peer_n, a);
    return a;
}

static struct ip_held *oldest(struct ip_rates *r)
{
    return r->held.next && !list_empty(&r->held) ? list_item(r->held.next, struct ip_held, node) : NULL;
}

static void let_go(struct ip_rates *r, struct ip_held *h)
{
    list_remove(&h->node);
    r->held_n--;
    close(h->fd);
    mem_free(h);
}

/* A wait is at most a window, so those who came first go first, but for a moment. */
static void close_due(struct loop_timer *t)
{
    struct ip_rates *r = container_of(t, struct ip_rates, close);
    struct ip_held *h;

    while ((h = oldest(r)) && h->until_ms <= loop_now_ms(r->loop))
        let_go(r, h);
    if (h)
        loop_timer_set(r->loop, t, h->until_ms);
}

bool ip_rates_hold(struct ip_rates *r, int fd, const uint8_t *peer, uint8_t peer_n)
{
    struct accept_rate *a;
    struct ip_held *h;
    int64_t wait_ms;
    double limit;

    if ((!r->has_default && !r->limits.n) || !limit_of(r, peer, peer_n, &limit))
        return false;
    a = rate_of(r, peer, peer_n);
    wait_ms = accept_rate_note(a, loop_now_ms(r->loop), (int64_t)limit);
    if (!wait_ms)
        return false;
    accept_rate_forget(a);
    if (!r->held.next)
        list_init(&r->held);
    if (r->held_n == IP_RATES_HELD_MAX)
        let_go(r, oldest(r));
    h = mem_new(struct ip_held);
    h->fd = fd;
    h->until_ms = loop_now_ms(r->loop) + wait_ms;
    list_push(&r->held, &h->node);
    r->held_n++;
    r->close.fire = close_due;
    loop_timer_set(r->loop, &r->close, oldest(r)->until_ms);
    return true;
}

void ip_rates_done(struct ip_rates *r)
{
    while (oldest(r))
        let_go(r, oldest(r));
    if (r->loop)
        loop_timer_clear(r->loop, &r->close);
    map_free_values(&r->limits);
    map_free_values(&r->seen);
}
