#include "common/threads/output.h"

#include <errno.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/socket.h>

#include "common/fs.h"
#include "common/invariant.h"
#include "common/mem.h"
#include "common/tls/tls.h"

/* What the socket does not take of a piece is read again, so a piece is not much larger than a socket's
 * initial buffer. */
enum { PIECE_BYTES = 128 * 1024 };

struct sink {
    int fd;
    SSL *tls;
    bool has_sendfile;
};

void output_done(struct output *o)
{
    INVARIANT(o->ranges_released == o->ranges_n);
    buf_done(&o->bytes);
    mem_free(o->ranges);
    *o = (struct output){ 0 };
}

static void push_range(struct output *o, const struct output_range *r)
{
    MEM_MAKE_ROOM(o->ranges, o->ranges_n, o->ranges_capacity, 8);
    o->ranges[o->ranges_n++] = *r;
    o->range_bytes += r->n;
}

void output_add_range(struct output *o, struct output_range r)
{
    INVARIANT(r.n > 0);
    r.at = o->bytes.n;
    push_range(o, &r);
}

void output_append(struct output *o, struct output *from)
{
    INVARIANT(!from->sent && !from->ranges_sent);
    for (unsigned i = 0; i < from->ranges_n; i++) {
        from->ranges[i].at += o->bytes.n;
        push_range(o, &from->ranges[i]);
    }
    if (from->bytes.n)
        buf_put(&o->bytes, from->bytes.p, from->bytes.n);
    from->ranges_released = from->ranges_n;
    output_done(from);
}

static size_t choose_smaller(size_t a, size_t b)
{
    return a < b ? a : b;
}

/* The position in `bytes` at which the range `i` goes, or their end. */
static size_t find_boundary(const struct output *o, unsigned i)
{
    return i < o->ranges_n ? o->ranges[i].at : o->bytes.n;
}

static void advance(struct output *o, size_t n)
{
    while (n) {
        size_t step = choose_smaller(n, find_boundary(o, o->ranges_sent) - o->sent);
        struct output_range *r;

        o->sent += step;
        n -= step;
        if (!n)
            return;
        r = &o->ranges[o->ranges_sent];
        step = choose_smaller(n, r->n);
        r->position += (int64_t)step;
        r->n -= step;
        o->range_bytes -= step;
        o->ranges_sent += !r->n;
        n -= step;
    }
}

static bool is_current(const struct output_range *r)
{
    return !r->is_valid || r->is_valid(r);
}

static bool suits_sendfile(const struct sink *to, const struct output_range *r)
{
    return to->has_sendfile && r->n > OUTPUT_COPY_MAX;
}

static ssize_t send_bytes(const struct sink *to, const void *p, size_t n, bool has_more)
{
    return to->tls ? tls_send(to->tls, p, n) : send(to->fd, p, n, MSG_NOSIGNAL | (has_more ? MSG_MORE : 0));
}

static ssize_t send_range(const struct sink *to, struct output_range *r, size_t budget)
{
    size_t n = choose_smaller(r->n, budget);
    int64_t position = r->position;
    off_t offset = r->position;
    ssize_t sent;

    if (!is_current(r))
        return 0;
    sent = to->tls ? tls_sendfile(to->tls, r->fd, &position, n) : sendfile(to->fd, r->fd, &offset, n);
    if (!is_current(r))
        return 0;
    r->is_unreadable = sent < 0 && errno == EIO; /* sockets never report it */
    return sent;
}

/* Validity is checked after the read, so the bytes cannot belong to what has replaced the range. */
static bool read_range(struct output_range *r, uint8_t *to, size_t n)
{
    err_t e = fs_pread(fs_posix(), r->fd, to, n, r->position);

    if (!is_current(r))
        return false;
    r->is_unreadable = e != ERR_OK;
    return !e;
}

/* After a partial send, the next piece begins with the same bytes, as TLS requires. Not inlined, so that
 * only its callers that need the piece touch that much of the stack. */
static __attribute__((noinline)) ssize_t send_piece(struct output *o, const struct sink *to)
{
    uint8_t piece[PIECE_BYTES];
    size_t n = 0, at = o->sent;

    for (unsigned i = o->ranges_sent; n < sizeof(piece); i++) {
        size_t step = choose_smaller(find_boundary(o, i) - at, sizeof(piece) - n);

        if (step)
            memcpy(piece + n, o->bytes.p + at, step);
        n += step;
        at += step;
        if (i == o->ranges_n || n == sizeof(piece) || suits_sendfile(to, &o->ranges[i]))
            break;
        step = choose_smaller(o->ranges[i].n, sizeof(piece) - n);
        if (!read_range(&o->ranges[i], piece + n, step))
            return 0;
        n += step;
    }
    return send_bytes(to, piece, n, n < output_left(o));
}

static ssize_t send_next(struct output *o, const struct sink *to, size_t budget)
{
    struct output_range *r = o->ranges_sent < o->ranges_n ? &o->ranges[o->ranges_sent] : NULL;
    size_t before = find_boundary(o, o->ranges_sent) - o->sent;

    if (r && before < PIECE_BYTES && !suits_sendfile(to, r))
        return send_piece(o, to);
    if (r && !before)
        return send_range(to, r, budget);
    return send_bytes(to, o->bytes.p + o->sent, choose_smaller(before, budget), r != NULL);
}

err_t output_send(struct output *o, int fd, SSL *tls, size_t budget, size_t *sent)
{
    struct sink to = { fd, tls, !tls || (o->range_bytes && tls_is_in_kernel(tls)) };
    size_t total = 0;

    INVARIANT(budget >= PIECE_BYTES);
    while (output_left(o)) {
        ssize_t n;

        if (total >= budget)
            return ERR_BUSY;
        n = send_next(o, &to, budget);
        if (n <= 0) /* 0: also a file that is shorter than its range */
            return n < 0 && (errno == EAGAIN || errno == EINTR) ? ERR_AGAIN : ERR_CLOSED;
        advance(o, (size_t)n);
        total += (size_t)n;
        *sent += (size_t)n;
    }
    return ERR_OK;
}
