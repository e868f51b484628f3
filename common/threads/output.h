/* output - bytes and file ranges on their way to a non-blocking socket, with or without TLS.
 *
 * Large ranges go out by sendfile where the kernel can do that. Everything else is gathered into pieces, so
 * that small ranges share system calls and TLS records. The zero struct is empty. One thread uses an output
 * at a time. */
#ifndef KLAMM_COMMON_THREADS_OUTPUT_H
#define KLAMM_COMMON_THREADS_OUTPUT_H

#include <openssl/types.h>

#include "common/buf.h"
#include "common/err.h"

enum { OUTPUT_COPY_MAX = 64 * 1024 }; /* up to this size, a copy is cheaper than sendfile */

struct output_range {
    size_t at; /* it goes before this position in output.bytes */
    int fd;
    int64_t position;
    size_t n; /* still to be sent */
    /* Whether the file still holds the range; called on the sending thread. May be NULL. */
    bool (*is_valid)(const struct output_range *r);
    void *file;       /* for the owner */
    uint32_t version; /* for the owner */
    bool is_unreadable; /* sending failed because of the file */
};

struct output {
    struct buf bytes;
    size_t sent; /* of `bytes` */
    struct output_range *ranges;
    unsigned ranges_n, ranges_capacity;
    unsigned ranges_sent;     /* so many are complete, */
    unsigned ranges_released; /* and the owner has released so many of those */
    size_t range_bytes;       /* still to be sent */
};

/* Frees the memory. The owner has released all ranges. */
void output_done(struct output *o);
/* Adds a range that is not empty behind the bytes that are there now. Sets its `at`. */
void output_add_range(struct output *o, struct output_range r);
/* Moves the contents of `from`, of which nothing has been sent, to the end of `o`. */
void output_append(struct output *o, struct output *from);

static inline size_t output_left(const struct output *o)
{
    return o->bytes.n - o->sent + o->range_bytes;
}

/* Sends until the output is empty (ERR_OK), the socket is full (ERR_AGAIN) or about `budget` bytes have gone
 * (ERR_BUSY). Returns ERR_CLOSED if the connection is lost, or a range is unreadable or no longer valid.
 * `tls` may be NULL. Adds the number of bytes sent to `*sent`. */
err_t output_send(struct output *o, int fd, SSL *tls, size_t budget, size_t *sent);

#endif
