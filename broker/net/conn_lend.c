/* Lends a connection's socket to a network thread, and takes it back (common/threads/stream.h). Requests are
 * started, ordered and answered on the loop either way. */
#include "broker/net/conn.h"
#include "common/invariant.h"
#include "common/threads/streams.h"
#include "common/tls/tls.h"

static void queue_inputs(struct conn *c, struct stream_input *inputs)
{
    struct conn_loan *loan = &c->loan;

    for (struct stream_input *in = inputs; in; in = in->next) {
        *(loan->oldest ? &loan->newest->next : &loan->oldest) = in;
        loan->newest = in;
    }
}

struct stream_input *conn_take_input(struct conn *c)
{
    struct stream_input *in = c->loan.oldest;

    c->loan.oldest = in->next;
    in->next = NULL;
    conn_timing_note_ready(c, in->received_ns);
    return in;
}

/* Accounts for an output that the thread no longer has. What is left of it joins `unsent`. */
static void retire_output(struct conn *c, struct stream_output *o, struct output *unsent)
{
    size_t left = output_left(&o->out);

    c->loan.out_n -= o->size;
    c->loan.out_memory -= o->memory;
    conn_timing_note_sent(c, o->begun_ns, o->ended_ns, o->size - left);
    conn_out_release_sent(&o->out);
    if (!left) {
        listener_give_out(c->l, &o->out.bytes);
        output_done(&o->out);
    } else if (output_left(unsent)) {
        output_append(unsent, &o->out);
    } else {
        *unsent = o->out;
    }
    mem_free(o);
}

static void absorb_news(struct conn *c, const struct stream_news *news, struct output *unsent)
{
    queue_inputs(c, news->inputs);
    for (struct stream_output *o = news->outputs, *next; o; o = next) {
        next = o->next;
        retire_output(c, o, unsent);
    }
    listener_count(c->l, LISTENER_BYTES_IN, news->received);
    if (news->sent)
        c->backlog.progress_ms = loop_now_ms(c->l->o.loop);
    if (conn_is_metered(c))
        c->busy_ns += news->busy_ns;
    c->loan.wants_recall |= news->wants_recall;
    c->loan.is_final |= news->is_closing;
    c->loan.has_input_ended |= news->has_ended;
    if (news->has_failed)
        conn_close(c, "cannot send the response");
}

static void receive_news(void *conn, struct stream_news *news)
{
    struct conn *c = conn;
    struct output unsent = { 0 };

    absorb_news(c, news, &unsent);
    INVARIANT(!output_left(&unsent));
    if (news->outputs)
        backlog_update(c);
    conn_wake(c);
}

void conn_send_lent(struct conn *c)
{
    c->loan.out_n += output_left(&c->out);
    c->loan.out_memory += c->out.bytes.n;
    stream_send(c->loan.stream, &c->out);
}

void conn_take_back(struct conn *c)
{
    struct output unsent = { 0 };
    struct stream_news news;

    if (!c->loan.stream)
        return;
    stream_recall(c->loan.stream, &news);
    c->loan.stream = NULL;
    absorb_news(c, &news, &unsent);
    INVARIANT(!c->loan.out_n && !c->loan.out_memory);
    if (output_left(&unsent)) {
        output_append(&unsent, &c->out);
        c->out = unsent;
    }
    c->loan.wants_recall = false;
    c->tls_more = c->tls && tls_has_more(c->tls);
    c->reservation.progress_ms = loop_now_ms(c->l->o.loop);
    c->watch.events = EPOLLIN | EPOLLRDHUP;
    if (loop_watch(c->l->o.loop, &c->watch))
        conn_close(c, "cannot monitor the connection");
    conn_wake(c);
}

/* A client that has not logged in gets no read-ahead. */
static bool may_lend(const struct conn *c)
{
    if (c->loan.is_final || c->eof || c->closing || c->raw || (c->l->o.greet && !c->principal_name))
        return false;
    return !c->request && !c->effects_n && !c->loan.oldest && !output_left(&c->out) &&
           !reservation_waits(&c->reservation);
}

/* A frame that is larger than any before is completed inline, under the rules for memory (C3). */
static bool fits_stream(const struct conn *c, struct slice unread)
{
    size_t most = stream_frame_max(&c->loan.usage);

    return unread.n <= most &&
           (unread.n < sizeof(uint32_t) || sizeof(uint32_t) + (size_t)be32_get(unread.p) <= most);
}

void conn_lend(struct conn *c)
{
    struct stream_options o = {
        .fd = c->watch.fd, .tls = c->tls, .usage = &c->loan.usage, .report = receive_news, .ctx = c,
        .inspect = c->l->o.inspect,
        .unread = c->in ? slice_make(c->in->bytes + c->taken, c->in_n - c->taken) : slice_make(NULL, 0),
    };

    if (c->loan.stream || !may_lend(c) || !fits_stream(c, o.unread))
        return;
    if (!reservation_try_optional(c->memory, c, stream_memory(&c->loan.usage))) {
        c->loan.usage.is_heavy = false;
        return;
    }
    c->loan.stream = stream_lend(c->l->o.streams, &o);
    if (!c->loan.stream)
        return;
    loop_unwatch(c->l->o.loop, &c->watch);
    if (c->in)
        listener_give_in(c->l, c->in);
    c->in = NULL;
    c->in_n = c->taken = 0;
    c->tls_more = false;
}

/* Responses that had been handed to the thread get the one attempt that an inline connection would have made
 * in an earlier turn. */
void conn_end_loan(struct conn *c)
{
    if (c->loan.stream) {
        c->closing = true;
        conn_out_done(c);
        conn_take_back(c);
        (void)conn_flush(c);
    }
    while (c->loan.oldest)
        stream_input_unref(conn_take_input(c));
}

struct stream_input *request_share_frame(struct request *r)
{
    struct conn *c = r->conn;

    INVARIANT(c->request == (struct request_slot *)r);
    return c->in->stream ? stream_input_ref(c->in) : NULL;
}

bool request_has_shared_frame(const struct request *r)
{
    return r->conn->request == (const struct request_slot *)r && r->conn->in->stream;
}
