#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/socket.h>

#include "common/endian.h"
#include "common/threads/stream_internal.h"
#include "common/tls/tls.h"

enum {
    READ_BUDGET = 1024 * 1024, /* per turn of the thread; then its other streams are served */
    SEND_BUDGET = 1024 * 1024,
    READ_MIN = 16 * 1024,
    /* A frame of this size gets a buffer of its own, so that no part of it has to be copied. */
    OWN_BUFFER_BYTES = 48 * 1024,
    ACKNOWLEDGED_BYTES_MAX = 64 * 1024,
    /* The owner is not woken only to learn that a smaller output without files has been sent. */
    URGENT_OUTPUT_BYTES = 16 * 1024,
};

/* What one call of stream_serve has done. */
struct progress {
    struct stream_news news;
    struct stream_input **inputs_tail;
    struct stream_output **outputs_tail;
    unsigned inputs_n;
    size_t room;     /* of ahead_max */
    size_t capacity; /* of the inputs in `news` */
    bool has_more, is_urgent;
};

static void stop_reading(struct stream *s, struct progress *p)
{
    s->is_stopped = true;
    p->news.wants_recall = true;
}

/* --- sending --- */

static void send_outputs(struct stream *s, struct progress *p, int64_t now_ns)
{
    while (s->sending && !s->is_blocked && !s->is_broken) {
        struct stream_output *o = s->sending;
        err_t e;

        if (!o->begun_ns)
            o->begun_ns = now_ns;
        e = p->news.sent < SEND_BUDGET ? output_send(&o->out, s->o.fd, s->o.tls, SEND_BUDGET, &p->news.sent)
                                       : ERR_BUSY;
        if (e) {
            p->has_more |= e == ERR_BUSY;
            s->is_blocked = e == ERR_AGAIN;
            s->is_broken = e == ERR_CLOSED;
            break;
        }
        now_ns = o->ended_ns = clock_mono_ns();
        p->is_urgent |= o->size > URGENT_OUTPUT_BYTES;
        s->sending = o->next;
        if (!s->sending)
            s->sending_tail = &s->sending;
        o->next = NULL;
        *p->outputs_tail = o;
        p->outputs_tail = &o->next;
    }
    if (s->is_broken) {
        stop_reading(s, p);
        p->news.has_failed = p->news.is_closing = true;
    }
}

/* --- reading --- */

/* The size of the frame at `at` with its prefix; 0 if the prefix is incomplete. */
static size_t peek_frame(const struct stream_input *in, size_t at)
{
    if (!in || in->n - at < STREAM_SIZE_BYTES)
        return 0;
    return STREAM_SIZE_BYTES + (size_t)be32_get(in->bytes + at);
}

/* How many bytes a buffer should hold that begins with a frame of `frame_n` bytes (0: unknown). A large
 * frame is read up to the size of the next one. */
static size_t choose_fill(const struct stream *s, size_t frame_n)
{
    size_t n = frame_n && frame_n <= s->frame_max ? frame_n : s->last_frame_n;

    return n >= OWN_BUFFER_BYTES || n + STREAM_SIZE_BYTES > s->read_n ? n + STREAM_SIZE_BYTES : s->read_n;
}

static void give_input(struct stream *s, struct stream_input *in)
{
    if (!in)
        return;
    pthread_mutex_lock(&s->thread->lock);
    stream_buffers_give(s->thread, in);
    pthread_mutex_unlock(&s->thread->lock);
}

/* A new buffer with the bytes of `from` (may be NULL) from `at` on; NULL if memory is short. */
static struct stream_input *copy_rest(struct stream *s, const struct stream_input *from, size_t at)
{
    size_t n = from ? from->n - at : 0, fill = choose_fill(s, peek_frame(from, at));
    struct stream_input *in = stream_buffers_take(s->thread, fill > n ? fill : n);

    if (in && n) {
        memcpy(in->bytes, from->bytes + at, n);
        in->n = n;
    }
    return in;
}

/* Delivers the whole frames at the start of the buffer. */
static void cut_frames(struct stream *s, struct progress *p)
{
    struct stream_input *in = s->partial, *rest = NULL;
    size_t whole = 0, n;

    while ((n = peek_frame(in, whole)) && n <= s->frame_max && n <= in->n - whole) {
        whole += n;
        s->last_frame_n = n;
    }
    if (n > s->frame_max)
        stop_reading(s, p);
    if (!whole)
        return;
    if (whole < in->n && !(rest = copy_rest(s, in, whole))) {
        stop_reading(s, p);
        p->news.is_closing = true;
        return;
    }
    for (size_t at = 0; s->o.inspect && at < whole; at += n) {
        n = peek_frame(in, at);
        s->o.inspect(slice_make(in->bytes + at + STREAM_SIZE_BYTES, n - STREAM_SIZE_BYTES), &in->notes);
    }
    s->partial = rest;
    in->n = whole;
    in->stream = s;
    in->refs = 1;
    in->received_ns = clock_mono_ns();
    *p->inputs_tail = in;
    p->inputs_tail = &in->next;
    p->inputs_n++;
    p->capacity += in->capacity;
}

/* Returns how much to read; 0 if memory is short. */
static size_t make_room(struct stream *s)
{
    size_t fill = choose_fill(s, peek_frame(s->partial, 0));

    if (!s->partial || s->partial->capacity < fill) {
        struct stream_input *in = copy_rest(s, s->partial, 0);

        if (!in)
            return 0;
        give_input(s, s->partial);
        s->partial = in;
    }
    /* A guess that is too low costs a copy of what has been read. */
    if (!peek_frame(s->partial, 0) && s->last_frame_n >= OWN_BUFFER_BYTES)
        fill = READ_MIN;
    return fill - s->partial->n;
}

/* A client that writes a frame in pieces with Nagle's algorithm holds the last piece back until the one
 * before is acknowledged, which the kernel delays by up to 40 ms. */
static void acknowledge_part(const struct stream *s)
{
    size_t n = s->partial ? s->partial->n : 0;

    if (n && peek_frame(s->partial, 0) < n + ACKNOWLEDGED_BYTES_MAX)
        (void)setsockopt(s->o.fd, IPPROTO_TCP, TCP_QUICKACK, &(int){ 1 }, sizeof(int));
}

static void adapt_read_size(struct stream *s, size_t asked, size_t got)
{
    if (got == asked && 2 * s->read_n <= s->read_max)
        s->read_n *= 2;
    else if (4 * got < s->read_n && s->read_n > READ_MIN)
        s->read_n /= 2;
}

static void read_once(struct stream *s, struct progress *p)
{
    size_t asked = make_room(s);
    uint8_t *to;
    ssize_t n;

    if (!asked) {
        stop_reading(s, p);
        p->news.is_closing = true;
        return;
    }
    to = s->partial->bytes + s->partial->n;
    n = s->o.tls ? tls_recv(s->o.tls, to, asked) : recv(s->o.fd, to, asked, 0);
    s->has_input = n == (ssize_t)asked;
    if (n > 0) {
        s->partial->n += (size_t)n;
        p->news.received += (size_t)n;
        adapt_read_size(s, asked, (size_t)n);
        cut_frames(s, p);
    } else if (!n || (errno != EAGAIN && errno != EINTR)) {
        stop_reading(s, p);
        p->news.has_ended = p->news.is_closing = true;
    }
}

static void read_frames(struct stream *s, struct progress *p)
{
    while (s->has_input && !s->is_stopped && p->capacity < p->room && p->news.received < READ_BUDGET)
        read_once(s, p);
    if (s->partial && !s->partial->n) {
        give_input(s, s->partial);
        s->partial = NULL;
    }
    if (!s->has_input && p->news.received)
        acknowledge_part(s);
}

/* --- one turn --- */

static void take_work(struct stream *s, struct progress *p)
{
    pthread_mutex_lock(&s->thread->lock);
    if (s->queued) {
        *s->sending_tail = s->queued;
        s->sending_tail = s->queued_tail;
        s->queued = NULL;
        s->queued_tail = &s->queued;
    }
    list_remove(&s->runnable);
    p->room = s->is_paused ? 0 : s->ahead_max - s->ahead;
    pthread_mutex_unlock(&s->thread->lock);
}

static void merge_news(struct stream *s, const struct progress *p)
{
    struct stream_news *to = &s->news;

    if (p->news.inputs) {
        *s->inputs_tail = p->news.inputs;
        s->inputs_tail = p->inputs_tail;
    }
    if (p->news.outputs) {
        *s->outputs_tail = p->news.outputs;
        s->outputs_tail = p->outputs_tail;
    }
    to->received += p->news.received;
    to->sent += p->news.sent;
    to->busy_ns += p->news.busy_ns;
    to->wants_recall |= p->news.wants_recall;
    to->is_closing |= p->news.is_closing;
    to->has_ended |= p->news.has_ended;
    to->has_failed |= p->news.has_failed;
}

/* Returns whether the stream is paused. */
static bool publish_progress(struct stream *s, const struct progress *p, int64_t now_ns)
{
    struct stream_thread *t = s->thread;
    bool has_news = p->news.received || p->news.sent || p->news.inputs || p->news.wants_recall, is_paused;

    pthread_mutex_lock(&t->lock);
    merge_news(s, p);
    s->refs += p->inputs_n;
    s->ahead += p->capacity;
    s->is_paused |= s->ahead >= s->ahead_max;
    is_paused = s->is_paused;
    if (has_news && list_empty(&s->reports))
        list_push(&t->reports, &s->reports);
    if ((p->has_more || (s->has_input && !s->is_stopped && !is_paused)) && list_empty(&s->runnable))
        list_push(&t->runnable, &s->runnable);
    pthread_mutex_unlock(&t->lock);
    if (has_news && !t->unreported_ns)
        t->unreported_ns = now_ns;
    t->is_urgent |= p->is_urgent || p->news.inputs || p->news.wants_recall;
    return is_paused;
}

/* A stopped stream leaves the epoll set, which would report its hangup in every turn. */
static bool watch_socket(struct stream *s, bool is_paused)
{
    struct epoll_event event = { .data.ptr = s };
    int op = s->is_watched ? EPOLL_CTL_MOD : EPOLL_CTL_ADD;

    event.events = (is_paused ? 0 : EPOLLIN) | (s->is_blocked ? EPOLLOUT : 0) | EPOLLRDHUP;
    if (s->is_stopped ? !s->is_watched : s->is_watched && event.events == s->events)
        return true;
    if (epoll_ctl(s->thread->epoll_fd, s->is_stopped ? EPOLL_CTL_DEL : op, s->o.fd, &event) < 0)
        return false;
    s->is_watched = !s->is_stopped;
    s->events = event.events;
    return true;
}

static void serve_locked(struct stream *s, uint32_t events)
{
    struct progress p = { .inputs_tail = &p.news.inputs, .outputs_tail = &p.news.outputs };
    int64_t began_ns = clock_mono_ns(), now_ns;

    take_work(s, &p);
    s->is_blocked &= !(events & EPOLLOUT);
    s->has_input |= (events & EPOLLIN) != 0;
    send_outputs(s, &p, began_ns);
    s->has_input |= p.news.sent && s->o.tls && tls_has_more(s->o.tls); /* a send can resume reading */
    if (!s->read_n) { /* the first turn: `partial` is what the owner had not processed */
        s->read_n = READ_MIN;
        cut_frames(s, &p);
    }
    read_frames(s, &p);
    if (events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR)) {
        stop_reading(s, &p);
        p.news.is_closing = true;
    }
    now_ns = clock_mono_ns();
    p.news.busy_ns = now_ns - began_ns;
    if (watch_socket(s, publish_progress(s, &p, now_ns)))
        return;
    p = (struct progress){ .news.is_closing = true };
    stop_reading(s, &p);
    (void)publish_progress(s, &p, now_ns);
}

void stream_serve(struct stream *s, uint32_t events)
{
    pthread_mutex_lock(&s->io_lock);
    if (!s->is_recalled)
        serve_locked(s, events);
    pthread_mutex_unlock(&s->io_lock);
}
