/* conn - one connection of a listener: bytes in, one request at a time, bytes out.
 *
 *   socket -> [in: one recycled buffer: frame | next frame | part ...]
 *                    ^taken            ^in_n
 *   open requests, oldest first: waits | answered, held | ... | in the works
 *   oldest answered -> [out: chunks of bytes and file ranges] -> socket, once a turn
 *
 * Invariants:
 *   C1  at most one request is in the works, the youngest of the open ones; while it is, no
 *       other frame is cut; the others wait for their answers and need nothing of `in`
 *   C2  a connection without bytes and without a request holds no buffer
 *   C3  memory follows the bytes that arrived, never a length that was announced
 *   C4  a connection is destroyed only in its own end-of-turn task
 *   C5  answers leave in the order of the requests: one that comes early is held
 *   C6  while an open request has pending effects, only Produce requests are started
 *   C7  a Metadata request is started only after all earlier requests have been answered
 *
 * While the socket is lent to a network thread (conn_lend.c), `in` is one of the thread's buffers of whole
 * frames, and `out` is handed to the thread once a turn.
 *
 * Private to broker/net/listener.c and broker/net/conn*.c. */
#ifndef KLAMM_BROKER_NET_CONN_H
#define KLAMM_BROKER_NET_CONN_H

#include "broker/log/log.h"
#include "broker/net/handshakes.h"
#include "broker/net/accept_rate.h"
#include "broker/net/backlog.h"
#include "broker/net/listener.h"
#include "broker/net/request_counters.h"
#include "broker/net/request_memory.h"
#include "common/list.h"
#include "common/threads/stream.h"

enum {
    IN_BYTES_MIN = 16 * 1024,      /* first buffer of a connection */
    OUT_BYTES_PAUSE = 1024 * 1024, /* unsent reply bytes that stop further requests */
    ARENA_BYTES_PAUSE = 16 * 1024 * 1024, /* of waiting requests: the same */
    SPARE_BYTES_MAX = 4 * 1024 * 1024,  /* of spare input buffers, a listener */
    SPARE_OUT_BYTES_MAX = 1024 * 1024,  /* of one spare output buffer */
    SPARE_REQUESTS_MAX = 64,
    OPEN_REQUESTS_MAX = 64,             /* of one connection */
    UNSENT_OF_CONN_MAX = 1024,          /* its part of UNSENT_RESPONSES_MAX */
    TURN_SHARE_NS = 5 * 1000 * 1000,    /* after this, a connection's other frames wait for the next turn */
};

enum timing_state { TIMING_OFF, TIMING_WORKING, TIMING_WAITING, TIMING_YIELDED };

/* See request_accounting.h. */
struct request_timing {
    enum timing_state state;
    bool waits_locally, has_client, has_errors, is_counted;
    int32_t throttle_ms;
    uint32_t bytes;
    int64_t since_ns; /* when `state` began, or the request was answered */
    int64_t queue_ns, local_ns, remote_ns;
    struct request_counter *counter; /* once it is answered */
};

struct conn_timing {
    int64_t ready_ns;    /* since when the next frame has been waiting for the loop alone */
    int64_t clock_ns;    /* when the current frame was cut, or the previous one was finished */
    bool is_clock_fresh; /* the latter */
    struct request_slot *starting;           /* its handler's first call is on the stack */
    uint64_t queued_bytes, sent_bytes;       /* of all responses */
    struct unsent_response *oldest, *newest; /* `newest` is valid if `unsent_n` */
    unsigned unsent_n;
    struct usage_key client;
};

/* A request with what dies with it. */
struct request_slot {
    struct request r; /* first: request_slot_of */
    struct arena arena;
    struct request_slot *next; /* spare, or the younger open one */
    bool answered;             /* `held` waits for the older ones; may be empty (acks=0) */
    bool chargeable;           /* the meter may charge it */
    bool has_effects;          /* pending ones: request_let_next_produce */
    size_t counted;            /* its part of conn.arenas_n */
    struct buf held;
    size_t response_bytes;
    struct request_timing timing;
};

struct conn_loan {
    struct stream *stream; /* NULL: the socket is served inline */
    struct stream_usage usage;
    struct stream_input *oldest, *newest; /* follow conn.in; they may outlast the loan */
    size_t out_n, out_memory; /* the size of the outputs that the thread has, and their part in memory */
    bool wants_recall;
    bool is_final;        /* it stays inline from now on */
    bool has_input_ended; /* behind `newest` */
};

/* See conn_abandoned.c. */
struct conn_sender {
    struct list node; /* of l->senders, or empty */
    uint64_t id_hash;
    bool has_closed_predecessors;
};

struct conn {
    struct loop_watch watch;
    struct loop_task turn; /* end of turn: flush, go on reading, or die */
    struct listener *l;    /* NULL: the listener is gone, only the request is awaited */
    struct list node;      /* of l->conns, least recently active first */
    struct list review;    /* of l->review.checked or unchecked */
    uint64_t tls_edition;  /* l->review.tls_edition when its certificate was last checked */
    int64_t active_ms;
    int64_t yield_ns;      /* when its share of this turn ends */
    int64_t share_turn_ms; /* the loop's time in the turn in which that share began */
    int64_t busy_ns;       /* metered and not yet charged */
    int64_t busy_since_ns; /* 0: the meter is stopped */
    int64_t busy_turn_ms;  /* the loop's time in the turn in which it was started */

    struct stream_input *in;
    size_t in_n;           /* bytes that are there */
    size_t taken;          /* bytes before the frame that is next */
    size_t last_frame_n;   /* guess for the next read */
    struct request_memory *memory; /* NULL: no budget */
    struct reservation reservation; /* of `in`, when it is larger than IN_BYTES_MIN */
    struct request_slot *request; /* in the works, or NULL */
    struct request_slot *oldest, *youngest; /* open: not answered, or held */
    unsigned open_n;
    size_t held_n;         /* bytes of held answers */
    size_t arenas_n;       /* bytes in large arenas of open requests */
    struct backlog_share backlog;

    struct output out;
    struct conn_loan loan;
    unsigned effects_n;    /* open requests with pending effects */
    bool awaits_effects;   /* the next frame waits for open requests (C6, C7) */

    bool closing;          /* nothing more is read; destroyed at the end of the turn */
    bool blocked;          /* the peer does not read: wait for EPOLLOUT */
    bool eof;              /* the peer will send no more: flush, then close */
    bool in_handler;       /* the frame loop is on the stack */
    bool zombie;           /* socket closed, the parked request still runs */
    uint8_t peer[16], peer_n;
    bool knows_direct_address;
    in_addr_t direct_address; /* request_find_direct_host; 0: none */
    char *principal_name;  /* NULL: `greet` has not admitted it, or nobody asks */
    const char *principal_type; /* NULL: "User" */
    bool by_token;         /* a delegation token said so */
    int64_t admitted_until_ms; /* of the loop; 0: for good */
    void *session;         /* request.session */
    bool raw;              /* frames are tokens without a header (request_expect_raw) */
    struct loop_timer mute; /* while it is armed no frame is cut (request_mute) */
    int64_t reconnect_until_ms; /* listener_ask_to_reconnect; 0: not asked */
    bool is_reconnecting;  /* request_allow_reconnect has made a request the last one */
    int64_t linger_until_ms; /* conn_linger; 0: not begun */
    bool has_one_way;      /* it has produced with acks=0 */
    double clear_ms;       /* request_clear_ms */
    struct list ends;      /* conn_end.node: who hears of its end */
    SSL *tls;              /* NULL: plain text */
    bool tls_more;         /* `tls` holds bytes of which the socket says nothing */
    enum login_method login_method;
    struct conn_timing timing;
    struct conn_sender sender;
    struct conn_history history;
};

/* Passes over all connections of a listener, which close the revoked ones. Passes are numbered from 1. */
struct review {
    struct list checked, unchecked; /* `unchecked` is what the current pass has left */
    struct loop_timer poll, slice;
    uint64_t requested, started, finished;
    uint64_t tls_edition;           /* grows with each new context */
    uint64_t round, round_pass;     /* of listener_confirm, and the pass that it waits for */
};

struct listener {
    struct review review;
    struct listener_options o;
    const struct loop_load *load;     /* of o.loop */
    struct listener_counters *counts; /* NULL without o.counters */
    struct loop_watch watch;
    char *name;
    uint16_t port;
    struct list conns;
    uint32_t conns_n;
    struct list senders; /* conn.sender.node, oldest first */
    struct loop_timer idle;
    struct loop_timer retry_accept; /* nobody is accepted while it is armed */
    struct list limited;            /* of o.limits */
    bool chooses;                   /* only who comes from one of these is let in */
    struct cidr *let_in;
    unsigned let_in_n;
    int64_t rate_most;              /* max.connection.creation.rate, own */
    struct accept_rate rate;
    /* 0: never; of the log's last word about each. */
    int64_t failure_told_ms, refusal_told_ms, tls_client_told_ms;
    struct handshakes *handshakes;      /* NULL: plain text */
    bool tls_way_told;
    struct stream_input *spare_in[2]; /* up to IN_BYTES_MIN, above */
    size_t spare_in_bytes;
    struct buf spare_out[4];
    unsigned spare_out_n;
    struct request_slot *spare_requests;
    unsigned spare_requests_n;
};

/* conn.c */
/* Takes over `fd`, but for NULL: it cannot be watched. */
struct conn *conn_new(struct listener *l, int fd, const uint8_t *peer, uint8_t peer_n);
/* Nothing more is read or answered; the end of the turn destroys it. */
void conn_close(struct conn *c, const char *reason);
/* At once; not from within its own handler. */
void conn_destroy(struct conn *c);
/* Asks for the end-of-turn task. */
void conn_wake(struct conn *c);
/* It is not read for a reason that is not its peer's fault: a request is being served, or it waits for
 * memory or for its quota. */
bool conn_is_paused_by_broker(const struct conn *c);
/* The request was answered: its memory goes back, the next frame may be cut. */
void conn_request_over(struct request *r);

/* conn_request.c */
void conn_start_request(struct conn *c, struct slice frame);
/* What the connection may send now; little until it is admitted. */
size_t conn_frame_bytes_max(const struct conn *c);

/* conn_abandoned.c */
/* Call before each request's handler. Returns false if the sender has given the request up. */
bool conn_check_sender(struct conn *c, const struct request *r, bool is_admitted);

/* conn_out.c */
size_t conn_out_left(const struct conn *c); /* with what is held */
/* A held answer's turn has come. */
void conn_out_put(struct conn *c, const struct buf *held);
/* Sends what the socket takes. ERR_AGAIN: it is full, or has had its share of this turn. */
err_t conn_flush(struct conn *c);
void conn_out_done(struct conn *c);
/* Frees all unsent responses of a connection that is closing. */
void conn_out_discard(struct conn *c);
/* Releases the file ranges that have been sent. */
void conn_out_release_sent(struct output *o);

/* conn_lend.c */
/* Lends the socket to a network thread, if the connection's state allows that now. */
void conn_lend(struct conn *c);
/* Serves the socket inline again. Does nothing if it is not lent. */
void conn_take_back(struct conn *c);
/* For a connection that ends: conn_take_back, and drops the inputs that are left. */
void conn_end_loan(struct conn *c);
/* Hands `out` to the thread. */
void conn_send_lent(struct conn *c);
/* Removes `loan.oldest`. */
struct stream_input *conn_take_input(struct conn *c);

/* conn_meter.c. All of them do nothing unless the connection is metered. */
static inline bool conn_is_metered(const struct conn *c)
{
    return c->l && c->l->o.meter && c->l->o.meter->enabled;
}
void conn_meter_start(struct conn *c);
/* Adds the time since the start or the last sample. */
void conn_meter_sample(struct conn *c, bool stop);
void conn_meter_discard(struct conn *c);
/* Charges the metered time to `r`; returns the throttle time. */
int32_t conn_meter_charge(struct request *r);

/* conn_timing.c, in the order of a request's life. */
/* The next frame could not have been handled before `ns`. */
void conn_timing_note_ready(struct conn *c, int64_t ns);
void conn_timing_start(struct conn *c, struct request_slot *s);
/* The handler has returned, with or without an answer. */
void conn_timing_park(struct conn *c);
void conn_timing_yield(struct request *r, int64_t now_ns);
void conn_timing_resume(struct request *r);
/* The request has been waiting for a worker thread. */
void conn_timing_charge(struct request *r);
void conn_timing_throttle(struct request *r, int64_t ms);
/* For request_reply_raw. The Fetch handler counts its errors itself. */
void conn_timing_count_encoded_errors(struct request *r, struct slice body);
void conn_timing_answer(struct conn *c, struct request_slot *s);
/* The response, if there is one, is next in the connection's output. */
void conn_timing_queue_response(struct conn *c, struct request_slot *s);
/* A write that lasted from `begun_ns` to `ended_ns` (0: now) has sent `bytes`. */
void conn_timing_note_sent(struct conn *c, int64_t begun_ns, int64_t ended_ns, size_t bytes);
/* Records the responses that will never be sent. */
void conn_timing_done(struct conn *c);

/* conn_logins.c */
void listener_counts_init(struct listener *l);
void listener_counts_done(struct listener *l);
static inline void listener_count(struct listener *l, enum listener_event event, uint64_t n)
{
    if (l->counts)
        l->counts->events[event].count += n;
}
/* LOGIN_PENDING removes the connection from the counts. */
void conn_set_login_method(struct conn *c, enum login_method method);

/* conn_tls.c: what a connection does otherwise when it has `tls`. */
/* handshaken_fn of a listener. */
void conn_tls_new(void *listener, const struct handshaken *h);
/* As recv(2). */
ssize_t conn_tls_recv(struct conn *c, void *p, size_t n);
/* The first frame makes no sense: says so when it is a greeting of TLS. */
void conn_tls_suspect(struct conn *c, const uint8_t *first);

/* conn_reconnect.c */
/* Call when the last response has been written. Ends the output and discards the input. Returns false when
 * the connection can be closed; otherwise, call it again when the socket is readable or `mute` fires. */
bool conn_linger(struct conn *c);

/* conn_review.c */
void conn_review_init(struct listener *l);
void conn_review_done(struct listener *l);
/* Checks all connections again, over the following turns. */
void conn_review_request(struct listener *l);
/* Checks the peer's certificate against the listener's current context; false: the connection is closing. */
bool conn_review_certificate(struct conn *c);
/* conn_close, with a log line that names the client. */
void conn_revoke(struct conn *c, const char *reason);

/* conn_limits.c. All of them do little without o.limits. */
void conn_limits_join(struct listener *l);
void conn_limits_leave(struct listener *l);
/* The property that keeps who waits from being accepted, and its value; NULL: none does. */
const char *conn_limits_full(const struct listener *l, uint32_t *ret_limit);
/* Whether an address has as many connections as it may. */
bool conn_limits_refuse(const struct listener *l, const uint8_t *peer, uint8_t n, uint32_t *ret_limit);
/* True: its address comes too fast; `fd` is moved, and closed in its time. */
bool conn_limits_hold(struct listener *l, int fd, const uint8_t *peer, uint8_t n);
/* Whether `fd`, just accepted, is among the descriptors that are reserved for logs and peers. */
bool conn_limits_is_reserved(const struct listener *l, int fd);
/* The budget that applies to the connections of `l`; NULL: none. */
struct request_memory *conn_limits_memory(const struct listener *l);
/* The same for their unsent responses. */
struct backlog *conn_limits_backlog(const struct listener *l);
/* One was accepted: for how long nobody else is. */
int64_t conn_limits_came(struct listener *l, int64_t now_ms);
/* A connection of that address began (1), or is over (-1). */
void conn_limits_count(struct listener *l, const uint8_t *peer, uint8_t n, int change);

/* listener.c */
/* The bytes of an address, IPv4 as such wherever it comes from; 4 or 16. */
uint8_t listener_peer_bytes(const struct sockaddr *a, uint8_t *ret);
/* What happens with every client that tries again is told once a minute. */
bool listener_is_to_tell(struct listener *l, int64_t *told_ms);
/* Whether who comes from there may come in (listener_let_in). */
bool listener_lets_in(const struct listener *l, const uint8_t *peer, uint8_t peer_n);
struct stream_input *listener_take_in(struct listener *l, size_t n);
void listener_give_in(struct listener *l, struct stream_input *b);
struct buf listener_take_out(struct listener *l);
void listener_give_out(struct listener *l, struct buf *b);
struct request_slot *listener_take_request(struct listener *l);
void listener_give_request(struct listener *l, struct request_slot *s);
/* The connection did something: it goes to the young end. */
void listener_touch(struct listener *l, struct conn *c);

#endif
