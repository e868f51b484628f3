/* stream - a connection that its owner on an event loop has lent to a network thread.
 *
 *   socket -> [thread: read, decrypt, cut] -> inputs of whole frames -> owner
 *   socket <- [thread: read files, encrypt, send] <- outputs <--------- owner
 *
 * A frame is a four-byte big-endian size and that many bytes. The thread makes no decisions. When it meets
 * anything but ordinary traffic, such as an error, the end of the input or an unusually large frame, it asks
 * the owner to recall the stream and continue inline.
 *
 * Invariants:
 *   T1  from stream_lend to stream_recall, the owner uses neither the socket nor its SSL object
 *   T2  no byte is lost, repeated or reordered by lending or recalling
 *   T3  the inputs that a stream has produced and the owner has not released take at most stream_memory
 *
 * All functions are for the loop's thread. streams.h decides which connections to lend. */
#ifndef KLAMM_COMMON_THREADS_STREAM_H
#define KLAMM_COMMON_THREADS_STREAM_H

#include "common/slice.h"
#include "common/threads/output.h"

struct stream;

/* A buffer of received bytes. */
struct stream_input {
    struct stream_input *next;
    struct stream *stream; /* NULL: an ordinary allocation, which mem_free frees and nobody shares */
    size_t capacity, n;
    unsigned refs;
    int64_t received_ns;
    struct buf notes; /* see stream_options.inspect */
    uint8_t bytes[];
};

struct stream_output {
    struct stream_output *next;
    struct output out;
    size_t size, memory; /* output_left and bytes.n when it was passed to stream_send */
    int64_t begun_ns, ended_ns; /* of sending; 0: not yet */
};

/* Everything in it belongs to the receiver. */
struct stream_news {
    struct stream_input *inputs;   /* whole frames, oldest first */
    struct stream_output *outputs; /* completely sent, oldest first */
    size_t received, sent;         /* bytes since the last news */
    int64_t busy_ns;               /* the thread's time since the last news */
    bool wants_recall;
    bool is_closing; /* the peer has hung up, or the connection has failed: do not lend it again */
    bool has_ended;  /* a read has returned the end of the input, or an error */
    bool has_failed; /* a send has failed: close the connection */
};

/* The size of a connection's frames and its traffic. Owners embed it; the zero struct is a new connection. */
struct stream_usage {
    size_t largest_frame_n; /* maintained by the owner: the largest that has arrived completely */
    int64_t window, bytes;
    bool is_heavy; /* lend it at the next opportunity */
};

struct stream_options {
    int fd;
    SSL *tls;            /* NULL: plaintext */
    struct slice unread; /* received but not yet processed; starts with a frame; copied */
    struct stream_usage *usage; /* kept */
    /* Called on the thread for each frame, without its size, while that is in the cache. It may append to the
     * notes of the frame's input, and must use nothing else. May be NULL. */
    void (*inspect)(struct slice frame, struct buf *notes);
    /* Called in a turn of the loop, never from a function of this module. It may recall the stream. */
    void (*report)(void *ctx, struct stream_news *news);
    void *ctx;
};

/* The largest frame, with its prefix, that a stream lent now would accept, and the limit of `unread`. */
size_t stream_frame_max(const struct stream_usage *u);
/* The bound of T3 for a stream lent now. */
size_t stream_memory(const struct stream_usage *u);

/* Moves the contents of `out`, of which nothing has been sent, to the thread. */
void stream_send(struct stream *s, struct output *out);

/* Ends the loan and frees `s`; waits if the thread is in a system call for it. In `ret`, the last input
 * may be an ordinary allocation that holds an incomplete frame, and the last outputs may be unsent or partly
 * sent. The SSL object may hold more input. */
void stream_recall(struct stream *s, struct stream_news *ret);

/* Only for an input whose `stream` is set. It stays valid after the stream has been recalled. */
struct stream_input *stream_input_ref(struct stream_input *in);
/* Drops a reference, or frees an ordinary allocation. Accepts NULL; returns NULL. */
struct stream_input *stream_input_unref(struct stream_input *in);

#endif
