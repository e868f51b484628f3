#include "broker/net/conn.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include "api/kafka/api_keys.h"
#include "broker/net/conn_request.h"
#include "broker/net/request_accounting.h"
#include "common/clock.h"
#include "common/invariant.h"
#include "common/log.h"
#include "common/loop_load.h"
#include "common/threads/streams.h"
#include "common/tls/tls.h"

enum {
    SIZE_BYTES = 4,
    FRAME_BYTES_MIN = 8, /* api key, version, correlation id */
    GUESS_SLACK = 1024,
    GUESS_BYTES_MAX = 64 << 10,
    READS_PER_TURN = 8,  /* of one connection, the others wait */
    ACKNOWLEDGED_BYTES_MAX = 64 << 10,
};

void conn_wake(struct conn *c)
{
    if (!c->zombie)
        loop_defer(c->l->o.loop, &c->turn);
}

void conn_close(struct conn *c, const char *reason)
{
    if (c->zombie || c->closing)
        return;
    log_event(LOG_DEBUG, "connection_closed", "listener=%s reason=\"%s\"", c->l->name, reason);
    c->closing = true;
    conn_wake(c);
}

/* Returns whether the connection may have been waiting for this. */
static bool end_effects(struct conn *c, struct request_slot *s)
{
    c->effects_n -= s->has_effects;
    s->has_effects = false;
    c->awaits_effects &= c->effects_n > 0;
    return !c->effects_n;
}

static struct request_slot *open_pop(struct conn *c)
{
    struct request_slot *s = c->oldest;

    (void)end_effects(c, s);
    c->oldest = s->next;
    if (!c->oldest)
        c->youngest = NULL;
    c->open_n--;
    c->arenas_n -= s->counted;
    s->counted = 0;
    return s;
}

/* Adds the arena of a request that stays open to the backlog. */
static void count_arena(struct conn *c, struct request_slot *s)
{
    if (s->arena.used <= BACKLOG_FREE_BYTES || s->arena.used == s->counted)
        return;
    c->arenas_n += s->arena.used - s->counted;
    s->counted = s->arena.used;
    backlog_update(c);
}

static void give_back(struct listener *l, struct request_slot *s)
{
    buf_done(&s->held);
    s->answered = false;
    listener_give_request(l, s);
}

/* The oldest ones that have their answers go out (C5). */
static void release_in_order(struct conn *c)
{
    while (c->oldest && c->oldest->answered) {
        struct request_slot *s = open_pop(c);

        c->held_n -= s->held.n;
        if (s->held.n && !c->closing)
            conn_out_put(c, &s->held);
        conn_timing_queue_response(c, s);
        give_back(c->l, s);
    }
}

static void conn_free(struct conn *c)
{
    mem_free(c->principal_name);
    mem_free(c);
}

static void zombie_done(struct conn *c)
{
    give_back(NULL, open_pop(c));
    stream_input_unref(c->in);
    conn_free(c);
}

void conn_request_over(struct request *r)
{
    struct request_slot *s = (struct request_slot *)r;
    struct conn *c = r->conn;

    INVARIANT(!s->answered && c->oldest);
    if (!c->zombie)
        conn_timing_answer(c, s);
    if (c->request == s)
        c->request = NULL;
    s->answered = true;
    (void)end_effects(c, s);
    if (c->zombie) {
        zombie_done(c);
        return;
    }
    c->held_n += s->held.n;
    if (s != c->oldest) /* its arena lives on behind the older ones */
        count_arena(c, s);
    release_in_order(c);
    backlog_update(c);
    conn_wake(c);
}

void request_let_next(struct request *r)
{
    struct conn *c = r->conn;

    INVARIANT(c->request == (struct request_slot *)r && r->cancelled);
    c->request = NULL;
    count_arena(c, (struct request_slot *)r);
    r->frame = slice_make(NULL, 0);
    r->body = cursor_over(r->frame);
    if (conn_is_metered(c)) {
        r->client_id = arena_str(r->arena, r->client_id);
    } else {
        r->client_id = str_make("", 0);
        ((struct request_slot *)r)->chargeable = false;
    }
    if (c->in_handler)
        return;
    request_end_work(r);
    conn_timing_note_ready(c, c->l->load->turn_ns);
    conn_wake(c);
}

void request_let_next_produce(struct request *r)
{
    ((struct request_slot *)r)->has_effects = true;
    r->conn->effects_n++;
    request_let_next(r);
}

void request_end_effects(struct request *r)
{
    if (end_effects(r->conn, (struct request_slot *)r))
        conn_wake(r->conn);
}

/* The handler may still hold the request: without a way to take it back, it keeps
 * what it needs until it answers into the void. */
static void become_zombie(struct conn *c)
{
    c->zombie = true;
    c->l = NULL;
    c->request->r.ctx = NULL;
    c->request->r.listener_name = "";
}

/* All but the one in the works that cannot be taken back. */
static void cancel_requests(struct conn *c)
{
    struct listener *l = c->l;

    while (c->oldest && (c->oldest != c->request || c->request->r.cancelled)) {
        struct request_slot *s = open_pop(c);

        if (!s->answered) {
            (void)conn_meter_charge(&s->r);
            s->r.cancelled(&s->r);
        }
        if (s == c->request)
            c->request = NULL;
        give_back(l, s);
    }
}

void request_watch_conn(struct request *r, struct conn_end *e)
{
    list_remove(&e->node);
    list_push(&r->conn->ends, &e->node);
}

static void tell_ends(struct conn *c)
{
    while (!list_empty(&c->ends)) {
        struct conn_end *e = list_item(c->ends.next, struct conn_end, node);

        list_remove(&e->node);
        e->closed(e);
    }
}

void conn_destroy(struct conn *c)
{
    struct listener *l = c->l;

    INVARIANT(!c->in_handler);
    conn_end_loan(c);
    loop_unwatch(l->o.loop, &c->watch);
    loop_undefer(l->o.loop, &c->turn);
    loop_timer_clear(l->o.loop, &c->mute);
    tls_free(c->tls);
    close(c->watch.fd);
    list_remove(&c->node);
    list_remove(&c->review);
    list_remove(&c->sender.node);
    l->conns_n--;
    conn_limits_count(l, c->peer, c->peer_n, -1);
    reservation_release(c->memory, c);
    backlog_leave(c);
    conn_out_done(c);
    conn_set_login_method(c, LOGIN_PENDING);
    cancel_requests(c);
    tell_ends(c);
    conn_timing_done(c); /* last, because the callbacks above may answer requests */
    if (c->request) {
        become_zombie(c);
        return;
    }
    if (c->in)
        listener_give_in(l, c->in);
    conn_free(c);
}

static size_t in_left(const struct conn *c)
{
    return c->in_n - c->taken;
}

/* The announced size of the next frame with its prefix; 0 when not known yet. */
static size_t next_frame(struct conn *c)
{
    uint32_t n;

    if (in_left(c) < SIZE_BYTES)
        return 0;
    n = be32_get(c->in->bytes + c->taken);
    if ((n < FRAME_BYTES_MIN && !c->raw) || n > conn_frame_bytes_max(c)) {
        conn_tls_suspect(c, c->in->bytes + c->taken);
        c->awaits_effects = c->effects_n > 0;
        if (!c->awaits_effects)
            conn_close(c, "the request is too short, or exceeds the size limit");
        return 0;
    }
    return SIZE_BYTES + (size_t)n;
}

bool conn_is_paused_by_broker(const struct conn *c)
{
    return c->request || c->mute.slot || c->open_n >= OPEN_REQUESTS_MAX || c->awaits_effects ||
           c->arenas_n > ARENA_BYTES_PAUSE || reservation_waits(&c->reservation);
}

/* Why no frame is cut now: the broker has paused the connection, or too much waits to go out. */
static bool is_full(const struct conn *c)
{
    return conn_is_paused_by_broker(c) || c->blocked || conn_out_left(c) > OUT_BYTES_PAUSE;
}

/* A stream's inputs can outlast it, in the connection's queue and in requests with pending effects. */
static void release_unused_memory(struct conn *c)
{
    if (!c->in && !c->loan.stream && !c->loan.oldest && !c->effects_n)
        reservation_release(c->memory, c);
}

static void drop_empty_buffer(struct conn *c)
{
    if (!c->in || c->request || in_left(c))
        return;
    listener_give_in(c->l, c->in);
    c->in = NULL;
    c->in_n = c->taken = 0;
    release_unused_memory(c);
}

static bool has_input(const struct conn *c)
{
    return c->in || c->loan.oldest;
}

/* Metadata that is computed early and then held (C5) can reach the client after newer metadata from another
 * broker. librdkafka then returns to the former leader, and may stay there. */
static bool must_wait(const struct conn *c, uint16_t api_key)
{
    return (c->effects_n && api_key != KF_API_PRODUCE) || (c->oldest && api_key == KF_API_METADATA);
}

/* The size of the next frame with its prefix, if it is complete and may be started (C6, C7); else 0. */
static size_t find_frame(struct conn *c)
{
    size_t n;

    if (c->loan.oldest)
        drop_empty_buffer(c);
    if (c->loan.oldest && !c->in) {
        c->in = conn_take_input(c);
        c->in_n = c->in->n;
    }
    n = next_frame(c);
    if (!n || in_left(c) < n)
        return 0;
    c->awaits_effects = must_wait(c, be16_get(c->in->bytes + c->taken + SIZE_BYTES));
    return c->awaits_effects ? 0 : n;
}

bool request_should_yield(const struct request *r)
{
    struct request_slot *s = (struct request_slot *)(uintptr_t)r;
    int64_t now_ns = clock_mono_ns();
    bool yields = now_ns > r->conn->yield_ns;

    conn_meter_sample(r->conn, yields);
    if (yields) {
        count_arena(r->conn, s);
        conn_timing_yield(&s->r, now_ns);
    }
    return yields;
}

void request_resume(struct request *r)
{
    r->conn->yield_ns = clock_mono_ns() + TURN_SHARE_NS;
    request_begin_work(r);
}

/* A share that began in an earlier turn is over. The mute timer resumes one that has used it up. */
static bool has_share_left(struct conn *c)
{
    struct loop *loop = c->l->o.loop;
    int64_t now_ns = c->timing.is_clock_fresh ? c->timing.clock_ns : clock_mono_ns();

    c->timing.clock_ns = now_ns;
    c->timing.is_clock_fresh = false;
    if (c->share_turn_ms != loop_now_ms(loop)) {
        c->share_turn_ms = loop_now_ms(loop);
        c->yield_ns = now_ns + TURN_SHARE_NS;
    }
    if (now_ns <= c->yield_ns && !(c->backlog.of && c->backlog.of->evicted_n))
        return true;
    loop_timer_in(loop, &c->mute, 1);
    return false;
}

static void cut_frames(struct conn *c)
{
    size_t n;

    c->in_handler = true;
    c->timing.is_clock_fresh = false;
    while (!c->closing && !is_full(c) && (n = find_frame(c)) && has_share_left(c)) {
        uint8_t *frame = c->in->bytes + c->taken + SIZE_BYTES;

        c->taken += n;
        c->last_frame_n = n;
        if (n > c->loan.usage.largest_frame_n)
            c->loan.usage.largest_frame_n = n;
        listener_touch(c->l, c);
        c->reservation.progress_ms = c->reservation.started_ms = c->active_ms;
        conn_start_request(c, slice_make(frame, n - SIZE_BYTES));
        if (c->request)
            count_arena(c, c->request);
    }
    c->in_handler = false;
    drop_empty_buffer(c);
}

/* A buffer of at least `n` bytes with what is there moved to its front. */
static bool regrow(struct conn *c, size_t n)
{
    size_t left = c->in ? in_left(c) : 0;
    struct stream_input *b = c->in;

    if (!b || b->capacity < n) {
        b = listener_take_in(c->l, n);
        if (!b)
            return false;
    }
    if (left)
        memmove(b->bytes, c->in->bytes + c->taken, left);
    if (c->in && b != c->in)
        listener_give_in(c->l, c->in);
    c->in = b;
    c->in_n = left;
    c->taken = 0;
    return true;
}

/* Small frames vary in size, and asking for too little costs a second read. */
static size_t guess_frame(const struct conn *c)
{
    size_t largest = c->loan.usage.largest_frame_n;

    if (largest > GUESS_BYTES_MAX)
        largest = GUESS_BYTES_MAX;
    return (c->last_frame_n > largest ? c->last_frame_n : largest) + GUESS_SLACK;
}

/* How much to ask the socket for, and room for it. A frame's announced size is believed
 * up to four times what already arrived (C3); the guess is a size that did arrive once. */
static size_t make_room(struct conn *c)
{
    size_t left = c->in ? in_left(c) : 0, frame = c->in ? next_frame(c) : 0;
    size_t want = frame ? frame : guess_frame(c);
    size_t believed = 4 * left > IN_BYTES_MIN ? 4 * left : IN_BYTES_MIN;

    if (c->closing)
        return 0;
    if (frame && !reservation_try(c->memory, c, frame)) {
        reservation_await(c->memory, c, frame);
        return 0;
    }
    if (!frame && c->memory && (want > REQUEST_LARGE_BYTES || !reservation_try(c->memory, c, want)))
        want = 0; /* a guess is not worth waiting for */
    if (frame && want > believed && want > c->last_frame_n)
        want = believed > c->last_frame_n ? believed : c->last_frame_n;
    if (want < IN_BYTES_MIN)
        want = IN_BYTES_MIN;
    INVARIANT(want > left && !c->loan.oldest && !(c->in && c->in->stream));
    if ((!c->in || c->taken + want > c->in->capacity) && !regrow(c, want))
        return 0;
    return want - left;
}

/* Clients that write a request in pieces and leave Nagle's algorithm on (librdkafka by TLS) hold the last
 * piece back until the one before is acknowledged, which the kernel delays by up to 40 ms. */
static void acknowledge_part(struct conn *c)
{
    size_t left = c->in ? in_left(c) : 0, frame = left ? next_frame(c) : 0;

    if (left && (!frame || left < frame) && frame < left + ACKNOWLEDGED_BYTES_MAX)
        (void)setsockopt(c->watch.fd, IPPROTO_TCP, TCP_QUICKACK, &(int){ 1 }, sizeof(int));
}

static void read_some(struct conn *c)
{
    for (int i = 0; i < READS_PER_TURN; i++) {
        size_t asked = make_room(c);
        ssize_t n;

        if (c->closing || reservation_waits(&c->reservation))
            return;
        if (!asked) {
            conn_close(c, "not enough memory for the request");
            return;
        }
        n = c->tls ? conn_tls_recv(c, c->in->bytes + c->in_n, asked)
                   : recv(c->watch.fd, c->in->bytes + c->in_n, asked, 0);
        if (n < 0 && (errno == EAGAIN || errno == EINTR)) {
            drop_empty_buffer(c);
            return;
        }
        if (n <= 0) {
            c->eof = true;
            conn_wake(c);
            return;
        }
        c->in_n += (size_t)n;
        listener_count(c->l, LISTENER_BYTES_IN, (uint64_t)n);
        reservation_note_received(&c->reservation, (size_t)n, loop_now_ms(c->l->o.loop));
        streams_note_traffic(c->l->o.streams, &c->loan.usage, (size_t)n);
        cut_frames(c);
        acknowledge_part(c);
        /* A full read in the middle of a large frame has more behind it. */
        if ((size_t)n < asked || !c->in || c->closing || is_full(c))
            return;
    }
}

/* What `tls` holds is read in the next turn: a socket that can be written to makes one. */
static void want_events(struct conn *c, uint32_t events)
{
    (void)loop_rewatch(c->l->o.loop, &c->watch, events);
}

static bool cancels_on_close(const struct conn *c)
{
    return c->request && !c->request->r.one_way;
}

static void on_ready(struct loop_watch *w, uint32_t events)
{
    struct conn *c = container_of(w, struct conn, watch);

    if (c->closing)
        return;
    if ((events & (EPOLLERR | EPOLLHUP)) || ((events & EPOLLRDHUP) && cancels_on_close(c))) {
        conn_close(c, "the connection to the client was lost");
        return;
    }
    if (c->linger_until_ms) {
        conn_wake(c);
        return;
    }
    if (events & EPOLLOUT) {
        c->blocked = false;
        conn_wake(c);
    }
    if (!(events & (EPOLLIN | EPOLLRDHUP)) && !c->tls_more)
        return;
    conn_meter_start(c);
    conn_timing_note_ready(c, c->l->load->ready_ns);
    /* A request that ended earlier in this turn may have left whole frames in the buffer. */
    if (has_input(c) && !c->request)
        cut_frames(c);
    if (c->eof || is_full(c))
        want_events(c, (w->events & EPOLLOUT) |
                           (c->eof || c->blocked || !cancels_on_close(c) ? 0 : EPOLLRDHUP));
    else if (!c->closing)
        read_some(c);
    conn_meter_sample(c, true);
}

static void end_of_turn(struct loop_task *t)
{
    struct conn *c = container_of(t, struct conn, turn);
    err_t e = ERR_OK;

    conn_meter_start(c);
    if (!c->closing && (c->loan.wants_recall || c->eof))
        conn_take_back(c);
    if (!c->closing && !c->blocked)
        e = conn_flush(c);
    c->blocked = e == ERR_AGAIN || c->blocked;
    if (c->closing || (e && e != ERR_AGAIN)) {
        conn_destroy(c);
        return;
    }
    if (c->loan.usage.is_heavy)
        conn_lend(c);
    if (!c->blocked && !c->request && has_input(c) && !c->is_reconnecting)
        cut_frames(c);
    conn_meter_sample(c, true);
    if (c->loan.stream)
        return;
    drop_empty_buffer(c); /* a peer that reads its response slowly must not hold the request's memory */
    release_unused_memory(c);
    c->eof |= c->loan.has_input_ended && !is_full(c);
    if (c->blocked)
        want_events(c, EPOLLOUT);
    else if (!c->eof || c->oldest || conn_out_left(c))
        want_events(c, c->eof ? 0 : EPOLLIN | EPOLLRDHUP | (c->tls_more && !is_full(c) ? EPOLLOUT : 0));
    else if (conn_linger(c))
        want_events(c, EPOLLIN);
    else
        conn_close(c, "the client closed the connection");
}

static void mute_over(struct loop_timer *t)
{
    struct conn *c = container_of(t, struct conn, mute);

    conn_timing_note_ready(c, t->at_ms * 1000000);
    conn_wake(c);
}

void request_mute(struct request *r, int64_t ms)
{
    struct conn *c = r->conn;
    int64_t at = c->zombie ? 0 : loop_now_ms(c->l->o.loop) + ms;

    if (!c->eof) /* request_is_last is no throttle */
        conn_timing_throttle(r, ms);
    if (!c->zombie && (!c->mute.slot || c->mute.at_ms < at))
        loop_timer_set(c->l->o.loop, &c->mute, at);
}

double *request_clear_ms(struct request *r)
{
    return &r->conn->clear_ms;
}

struct conn *conn_new(struct listener *l, int fd, const uint8_t *peer, uint8_t peer_n)
{
    struct conn *c = mem_new(struct conn);

    c->l = l;
    c->watch = (struct loop_watch){ .fd = fd, .events = EPOLLIN | EPOLLRDHUP, .ready = on_ready };
    c->turn.run = end_of_turn;
    c->mute.fire = mute_over;
    c->history.opened_ns = c->history.txn_request_ns = clock_mono_ns();
    c->peer_n = peer_n;
    memcpy(c->peer, peer, peer_n);
    list_init(&c->node);
    list_init(&c->ends);
    list_init(&c->sender.node);
    c->memory = conn_limits_memory(l);
    reservation_init(&c->reservation);
    c->backlog.of = conn_limits_backlog(l);
    list_init(&c->backlog.node);
    l->conns_n++;
    if (loop_watch(l->o.loop, &c->watch)) {
        l->conns_n--;
        mem_free(c);
        return NULL;
    }
    conn_limits_count(l, peer, peer_n, 1);
    conn_set_login_method(c, l->o.greet ? LOGIN_PENDING : LOGIN_NONE);
    list_push(&l->review.checked, &c->review);
    listener_touch(l, c);
    return c;
}

void request_done(struct request *r)
{
    conn_meter_discard(r->conn);
    conn_request_over(r);
}

void request_close(struct request *r, const char *reason)
{
    struct conn *c = r->conn;

    if (!c->zombie && !c->closing)
        log_event(LOG_INFO, "request_refused", "listener=%s api=%d version=%d reason=\"%s\"",
                  c->l->name, r->api_key, r->api_version, reason);
    (void)conn_meter_charge(r);
    if (c->effects_n > ((struct request_slot *)r)->has_effects)
        request_is_last(r); /* the batches of other requests are appended first */
    else
        conn_close(c, reason);
    conn_request_over(r);
}
