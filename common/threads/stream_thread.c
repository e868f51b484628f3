#include <errno.h>
#include <stdio.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "common/invariant.h"
#include "common/threads/stream_internal.h"

enum {
    EVENTS_PER_TURN = 128,
    /* A thread that stays busy reports at these intervals: urgent news, and the rest. */
    URGENT_NS = 500 * 1000,
    LAZY_MS = 4,
    NS_PER_MS = 1000 * 1000,
};

/* --- on the loop --- */

void stream_take_news(struct stream *s, struct stream_news *ret)
{
    *ret = s->news;
    s->news = (struct stream_news){ 0 };
    s->inputs_tail = &s->news.inputs;
    s->outputs_tail = &s->news.outputs;
    list_remove(&s->reports);
    s->window_busy_ns += ret->busy_ns;
    s->thread->busy_ns += ret->busy_ns;
}

/* News that arrives meanwhile is left to the next report, so that the turn ends. */
static void deliver_news(struct loop_task *task)
{
    struct stream_thread *t = container_of(task, struct stream_thread, report);

    pthread_mutex_lock(&t->lock);
    t->is_report_posted = false;
    for (unsigned left = t->streams_n; left && !list_empty(&t->reports); left--) {
        struct stream *s = list_item(t->reports.next, struct stream, reports);
        struct stream_news news;

        stream_take_news(s, &news);
        pthread_mutex_unlock(&t->lock);
        s->idle_windows = 0;
        s->o.report(s->o.ctx, &news);
        pthread_mutex_lock(&t->lock);
    }
    pthread_mutex_unlock(&t->lock);
}

static void wake_if_sleeping(struct loop_task *task)
{
    struct stream_thread *t = container_of(task, struct stream_thread, wake);
    bool is_sleeping;

    pthread_mutex_lock(&t->lock);
    is_sleeping = t->is_sleeping;
    t->is_sleeping = false;
    pthread_mutex_unlock(&t->lock);
    if (is_sleeping)
        (void)eventfd_write(t->wake_fd, 1);
}

void stream_thread_schedule(struct stream *s)
{
    struct stream_thread *t = s->thread;

    if (list_empty(&s->runnable))
        list_push(&t->runnable, &s->runnable);
    if (t->is_sleeping)
        loop_defer(t->loop, &t->wake);
}

/* --- on the thread --- */

static void post_report(struct stream_thread *t)
{
    bool posts;

    pthread_mutex_lock(&t->lock);
    posts = !t->is_report_posted && !list_empty(&t->reports);
    t->is_report_posted |= posts;
    pthread_mutex_unlock(&t->lock);
    if (posts)
        loop_post(t->loop, &t->report);
    t->unreported_ns = 0;
    t->is_urgent = false;
}

static void report_if_due(struct stream_thread *t)
{
    if (t->unreported_ns &&
        clock_mono_ns() - t->unreported_ns >= (t->is_urgent ? URGENT_NS : LAZY_MS * NS_PER_MS))
        post_report(t);
}

/* With t->lock held. No event that epoll returns from now on can name these streams. */
static void drop_recalled(struct stream_thread *t)
{
    list_each(node, &t->recalled) {
        list_remove(node);
        stream_unref(list_item(node, struct stream, runnable));
    }
}

/* Returns the number of events, or -1 when the thread must stop. */
static int await_events(struct stream_thread *t, struct epoll_event *events)
{
    bool sleeps, stops;
    int n;

    pthread_mutex_lock(&t->lock);
    drop_recalled(t);
    stops = t->is_stopping;
    t->is_sleeping = sleeps = list_empty(&t->runnable);
    pthread_mutex_unlock(&t->lock);
    if (stops)
        return -1;
    if (sleeps && t->is_urgent)
        post_report(t);
    n = epoll_wait(t->epoll_fd, events, EVENTS_PER_TURN, !sleeps ? 0 : t->unreported_ns ? LAZY_MS : -1);
    INVARIANT(n >= 0 || errno == EINTR);
    return n < 0 ? 0 : n;
}

/* Serves the streams that were runnable at the start, each once. */
static void serve_runnable(struct stream_thread *t)
{
    unsigned left = 0;

    pthread_mutex_lock(&t->lock);
    for (const struct list *node = t->runnable.next; node != &t->runnable; node = node->next)
        left++;
    for (; left && !list_empty(&t->runnable); left--) {
        struct stream *s = list_item(t->runnable.next, struct stream, runnable);

        pthread_mutex_unlock(&t->lock);
        stream_serve(s, 0);
        report_if_due(t);
        pthread_mutex_lock(&t->lock);
    }
    pthread_mutex_unlock(&t->lock);
}

static void *serve_streams(void *arg)
{
    struct stream_thread *t = arg;
    struct epoll_event events[EVENTS_PER_TURN];
    int n;

    (void)pthread_setname_np(pthread_self(), t->name);
    while ((n = await_events(t, events)) >= 0) {
        pthread_mutex_lock(&t->lock);
        t->is_sleeping = false;
        pthread_mutex_unlock(&t->lock);
        for (int i = 0; i < n; i++) {
            if (events[i].data.ptr)
                stream_serve(events[i].data.ptr, events[i].events);
            report_if_due(t);
        }
        serve_runnable(t);
        report_if_due(t);
    }
    return NULL;
}

/* --- life cycle --- */

static void destroy_thread(struct stream_thread *t)
{
    if (t->epoll_fd >= 0)
        close(t->epoll_fd);
    if (t->wake_fd >= 0)
        close(t->wake_fd);
    pthread_mutex_destroy(&t->lock);
    mem_free(t);
}

struct stream_thread *stream_thread_new(struct loop *loop, unsigned number)
{
    struct stream_thread *t = mem_new(struct stream_thread);
    /* Edge-triggered, so that the counter never has to be read. */
    struct epoll_event wake = { .events = EPOLLIN | EPOLLET };

    (void)snprintf(t->name, sizeof(t->name), "klamm-net-%u", number % 1000);
    t->loop = loop;
    t->wake.run = wake_if_sleeping;
    t->report.run = deliver_news;
    list_init(&t->streams);
    list_init(&t->runnable);
    list_init(&t->reports);
    list_init(&t->recalled);
    pthread_mutex_init(&t->lock, NULL);
    t->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
    t->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (t->epoll_fd < 0 || t->wake_fd < 0 || epoll_ctl(t->epoll_fd, EPOLL_CTL_ADD, t->wake_fd, &wake) < 0 ||
        pthread_create(&t->thread, NULL, serve_streams, t)) {
        destroy_thread(t);
        return NULL;
    }
    return t;
}

void stream_thread_free(struct stream_thread *t)
{
    INVARIANT(!t->streams_n);
    pthread_mutex_lock(&t->lock);
    t->is_stopping = true;
    pthread_mutex_unlock(&t->lock);
    (void)eventfd_write(t->wake_fd, 1);
    pthread_join(t->thread, NULL);
    loop_unpost(t->loop, &t->report);
    loop_undefer(t->loop, &t->wake);
    stream_buffers_trim(t);
    destroy_thread(t);
}
