/* stream_internal - what the files of streams share.
 *
 *   streams.c         the pool and its decisions, on the loop
 *   stream.c          the owner's calls, on the loop
 *   stream_thread.c   a network thread and its queues
 *   stream_io.c       reading and sending, on the thread
 *   stream_buffers.c  memory that the loop and the thread share
 *
 * stream.io_lock is taken before stream_thread.lock. The latter is never held during I/O. */
#ifndef KLAMM_COMMON_THREADS_STREAM_INTERNAL_H
#define KLAMM_COMMON_THREADS_STREAM_INTERNAL_H

#include <pthread.h>

#include "common/list.h"
#include "common/loop.h"
#include "common/threads/stream.h"

enum { STREAM_SIZE_BYTES = 4, STREAM_SPARES_MAX = 64 };

struct stream_thread {
    struct loop *loop; /* of the owners */
    pthread_t thread;
    char name[16];
    int epoll_fd, wake_fd;

    /* The loop's. */
    struct list streams; /* stream.node */
    unsigned streams_n;
    struct loop_task wake;
    int64_t busy_ns;     /* as reported */

    pthread_mutex_t lock;
    struct list runnable; /* stream.runnable */
    struct list reports;  /* stream.reports: these have news */
    struct list recalled; /* stream.runnable: the thread has yet to drop its reference */
    struct loop_task report;
    bool is_report_posted, is_sleeping, is_stopping;
    struct stream_input *spares[STREAM_SPARES_MAX]; /* the most recently used last */
    unsigned spares_n;
    size_t spare_bytes;

    /* The thread's. */
    int64_t unreported_ns; /* since when news has been waiting; 0: none is */
    bool is_urgent;        /* the owner is waiting for some of it */
};

struct stream {
    struct stream_options o;
    struct stream_thread *thread;
    size_t frame_max, ahead_max, read_max;
    unsigned refs; /* guarded by thread->lock: the thread's, the owner's and one per delivered input */

    /* The loop's. */
    struct list node;
    int64_t window_busy_ns; /* in the pool's current window */
    unsigned idle_windows;

    /* Guarded by thread->lock. */
    struct list runnable, reports;
    struct stream_news news;
    struct stream_input **inputs_tail;
    struct stream_output **outputs_tail;
    struct stream_output *queued, **queued_tail;
    size_t ahead; /* the capacity of its delivered inputs */
    bool is_paused; /* by `ahead` */

    pthread_mutex_t io_lock; /* guards the rest, the socket and the SSL object */
    bool is_recalled;
    bool is_stopped;  /* nothing more is read */
    bool is_blocked;  /* the socket is full */
    bool is_broken;   /* nothing more is sent */
    bool has_input;   /* a read may succeed */
    bool is_watched;
    uint32_t events;
    struct stream_input *partial; /* begins with an incomplete frame; may be NULL */
    size_t read_n, last_frame_n;
    struct stream_output *sending, **sending_tail;
};

/* stream_thread.c */
/* Returns NULL if the thread cannot be started. */
struct stream_thread *stream_thread_new(struct loop *loop, unsigned number);
/* After all its streams have been recalled and their inputs released. */
void stream_thread_free(struct stream_thread *t);
/* For the loop, with t->lock held: the thread looks at `s` after the end of this turn. */
void stream_thread_schedule(struct stream *s);
/* For the loop, with t->lock held: moves the news out of `s`. */
void stream_take_news(struct stream *s, struct stream_news *ret);

/* stream_io.c */
/* For the thread: does a bounded amount of work. `events` are those of epoll, or 0. */
void stream_serve(struct stream *s, uint32_t events);

/* stream_buffers.c */
/* An input of at least `n` bytes, or NULL. Takes t->lock. */
struct stream_input *stream_buffers_take(struct stream_thread *t, size_t n);
/* With t->lock held. */
void stream_buffers_give(struct stream_thread *t, struct stream_input *in);
/* Frees the spare inputs. Takes t->lock. */
void stream_buffers_trim(struct stream_thread *t);
/* With t->lock held. */
void stream_unref(struct stream *s);

/* stream.c */
struct stream *stream_new(struct stream_thread *t, const struct stream_options *o);

#endif
