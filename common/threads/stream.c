#include "common/threads/stream.h"

#include <string.h>

#include "common/invariant.h"
#include "common/threads/stream_internal.h"

enum {
    FRAME_MAX_MIN = 64 * 1024,
    AHEAD_FRAMES = 32,
    AHEAD_MIN = 128 * 1024,
    AHEAD_MAX = 2 * 1024 * 1024, /* unless frames are larger; more would push them out of the cache */
    READ_MAX = 256 * 1024,
};

size_t stream_frame_max(const struct stream_usage *u)
{
    size_t n = u->largest_frame_n + u->largest_frame_n / 2;

    return n > FRAME_MAX_MIN ? n : FRAME_MAX_MIN;
}

static size_t compute_ahead_max(const struct stream_usage *u)
{
    size_t n = AHEAD_FRAMES * u->largest_frame_n, least = 3 * u->largest_frame_n;

    n = n < AHEAD_MIN ? AHEAD_MIN : n < AHEAD_MAX ? n : AHEAD_MAX;
    return n > least ? n : least;
}

static size_t compute_read_max(const struct stream_usage *u)
{
    size_t n = compute_ahead_max(u) / 4;

    return n < READ_MAX ? n : READ_MAX;
}

/* One input can cross the limit and another can be incomplete. Capacities round up by less than half. */
size_t stream_memory(const struct stream_usage *u)
{
    size_t frame_max = stream_frame_max(u), read_max = compute_read_max(u);

    return compute_ahead_max(u) + 3 * (frame_max > read_max ? frame_max : read_max);
}

struct stream *stream_new(struct stream_thread *t, const struct stream_options *o)
{
    struct stream_input *unread = o->unread.n ? stream_buffers_take(t, o->unread.n) : NULL;
    struct stream *s;

    if (o->unread.n && !unread)
        return NULL;
    if (unread) {
        memcpy(unread->bytes, o->unread.p, o->unread.n);
        unread->n = o->unread.n;
    }
    s = mem_new(struct stream);
    s->o = *o;
    s->o.unread = slice_make(NULL, 0);
    s->thread = t;
    s->frame_max = stream_frame_max(o->usage);
    s->ahead_max = compute_ahead_max(o->usage);
    s->read_max = compute_read_max(o->usage);
    s->refs = 2;
    s->partial = unread;
    s->has_input = true;
    s->inputs_tail = &s->news.inputs;
    s->outputs_tail = &s->news.outputs;
    s->queued_tail = &s->queued;
    s->sending_tail = &s->sending;
    list_init(&s->runnable);
    list_init(&s->reports);
    pthread_mutex_init(&s->io_lock, NULL);
    list_push(&t->streams, &s->node);
    t->streams_n++;
    pthread_mutex_lock(&t->lock);
    stream_thread_schedule(s);
    pthread_mutex_unlock(&t->lock);
    return s;
}

void stream_send(struct stream *s, struct output *out)
{
    struct stream_output *o = mem_new(struct stream_output);

    INVARIANT(!out->sent && !out->ranges_sent);
    o->out = *out;
    o->size = output_left(out);
    o->memory = out->bytes.n;
    *out = (struct output){ 0 };
    pthread_mutex_lock(&s->thread->lock);
    *s->queued_tail = o;
    s->queued_tail = &o->next;
    stream_thread_schedule(s);
    pthread_mutex_unlock(&s->thread->lock);
}

void stream_recall(struct stream *s, struct stream_news *ret)
{
    struct stream_thread *t = s->thread;

    pthread_mutex_lock(&s->io_lock);
    s->is_recalled = true;
    if (s->is_watched)
        (void)epoll_ctl(t->epoll_fd, EPOLL_CTL_DEL, s->o.fd, NULL);
    pthread_mutex_unlock(&s->io_lock);
    list_remove(&s->node);
    t->streams_n--;
    pthread_mutex_lock(&t->lock);
    *s->inputs_tail = s->partial;
    *s->sending_tail = s->queued;
    *s->outputs_tail = s->sending;
    stream_take_news(s, ret);
    s->is_paused = false; /* so that releasing its inputs does not schedule it */
    list_remove(&s->runnable);
    list_push(&t->recalled, &s->runnable);
    if (t->is_sleeping)
        loop_defer(t->loop, &t->wake);
    stream_unref(s);
    pthread_mutex_unlock(&t->lock);
}

struct stream_input *stream_input_ref(struct stream_input *in)
{
    INVARIANT(in->stream && in->refs > 0);
    in->refs++;
    return in;
}

struct stream_input *stream_input_unref(struct stream_input *in)
{
    struct stream *s = in ? in->stream : NULL;
    struct stream_thread *t;

    if (!s) {
        mem_free(in);
        return NULL;
    }
    if (--in->refs)
        return NULL;
    t = s->thread;
    buf_done(&in->notes);
    pthread_mutex_lock(&t->lock);
    s->ahead -= in->capacity;
    if (s->is_paused && s->ahead <= s->ahead_max / 2) {
        s->is_paused = false;
        stream_thread_schedule(s);
    }
    if (t->streams_n)
        stream_buffers_give(t, in);
    else
        mem_free(in);
    stream_unref(s);
    pthread_mutex_unlock(&t->lock);
    return NULL;
}
