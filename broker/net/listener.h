/* listener - accepts connections, cuts frames, hands requests on, sends replies.
 *
 * One request per connection is in the works at a time (Kafka's ordering rule);
 * while it is, the connection is not read. A handler answers at once or later,
 * exactly once, through request_reply or its kin; the request and its arena live
 * until then. A handler that has done its work and only waits to answer says so
 * (request_let_next): the next request is served meanwhile, answers stay in order.
 * All of it runs on the loop given: the data plane's reactor and the controller's thread
 * each have listeners of their own. Network threads may read and write the sockets (`streams`), but handlers
 * never run there. */
#ifndef KLAMM_BROKER_NET_LISTENER_H
#define KLAMM_BROKER_NET_LISTENER_H

#include <netinet/in.h>
#include <openssl/types.h>

#include "api/kafka/codec.h"
#include "common/cidr.h"
#include "common/list.h"
#include "common/loop.h"

struct listener;
struct conn;
struct conn_limits;
struct log_span;
struct request_counters;
struct principal_rules;
struct request;
struct stream_input;
struct streams;

/* Who sees each request and each answer. */
struct request_judge {
    /* Of what request_decode has read; it may be changed. False: the request is answered. */
    bool (*asked)(struct request *r, void *msg);
    /* Before request_reply writes it: `msg`, or another in the arena. */
    const void *(*answering)(struct request *r, const void *msg);
};

/* Accounts for the time that connections occupy the loop (KIP-124): reading, handling and sending. It is
 * charged to the connection's next request that is answered, refused or cancelled. Requests without a
 * response and those that `greet` serves are free. */
struct request_meter {
    bool enabled; /* false: the clock is not read */
    /* Returns for how many milliseconds the client is throttled (request_throttle). */
    int32_t (*charge)(struct request *r, int64_t ns);
};

struct request {
    struct conn *conn;
    int16_t api_key, api_version;
    bool flexible;             /* tagged fields in headers and body */
    int32_t correlation_id;
    struct str client_id;      /* "" when null */
    struct slice frame;        /* header and body as received, without the size */
    struct cursor body;
    struct arena *arena;       /* dies with the request */
    const char *listener_name;
    bool privileged;           /* a controller or the inter-broker listener */
    uint8_t fetch_kind;        /* of a Fetch: enum request_kind; 0: it has not said */
    int32_t throttle_ms;       /* see request_throttle */
    uint8_t peer_address[16];
    uint8_t peer_address_n;    /* 4 or 16 */
    struct str principal_type, principal_name; /* "User" "ANONYMOUS" where nobody asks */
    bool by_token;             /* it has logged in by a delegation token (KIP-48) */
    void **session;            /* of the connection, for `greet`: NULL at first (request_watch_conn) */
    void *ctx;                 /* of the listener */
    const struct request_judge *judge; /* NULL: nobody; set before it is decoded */
    void *judged;              /* the judge's */
    /* Free for the handler that parks the request. */
    void *parked;
    /* Called when the peer goes away while the request is parked (or NULL); afterwards
     * the request is gone and must not be answered. */
    void (*cancelled)(struct request *r);
    /* Its peer expects no answer (acks=0), so an orderly close does not cancel it or the frames behind it. */
    bool one_way;
};

typedef void (*request_fn)(struct request *r);

/* Decides whether the logins that `greet` admitted are still valid. */
struct login_reviewer {
    /* Reloads the credentials if they have changed, and sets `ret_changed` if a login may have become
     * invalid since the last call. Returns an error while the current credentials cannot be loaded. */
    err_t (*refresh)(void *ctx, bool *ret_changed);
    /* Returns NULL if the login of `session` (request.session) is valid, or else the reason. */
    const char *(*check)(void *ctx, void *session, struct arena *a);
    void *ctx;
};

struct listener_options {
    struct loop *loop;
    const char *name;          /* "PLAINTEXT", "CONTROLLER" */
    const char *host;          /* "" is all addresses */
    uint16_t port;             /* 0: the kernel picks (tests) */
    bool controller;           /* which APIs are valid here (api_keys.h) */
    bool privileged;
    /* Only the nodes and agents of a managed cluster connect here, so no limit on connections applies. On a
     * broker, a peer that does not authenticate is CONFIG_MANAGED_PRINCIPAL. */
    bool is_management;
    size_t request_bytes_max;  /* socket.request.max.bytes */
    int64_t idle_ms_max;       /* connections.max.idle.ms */
    uint32_t connections_max;  /* who comes then waits until another has gone */
    struct conn_limits *limits; /* with other listeners; NULL: none. kept */
    struct request_counters *counters; /* NULL: nobody counts; kept */
    const struct request_meter *meter; /* NULL: none; kept */
    struct streams *streams;   /* network threads for busy connections; NULL: none; kept */
    void (*inspect)(struct slice frame, struct buf *notes); /* stream_options.inspect */
    bool paused;               /* bound, but nobody is accepted until listener_resume */
    request_fn handle;
    /* Serves a connection until request_admit, and its SASL requests ever after; NULL: all are
     * User:ANONYMOUS and go to `handle` at once. */
    request_fn greet;
    size_t greet_bytes_max;    /* of a frame until then */
    struct login_reviewer logins; /* all zero: a login is never checked again */
    bool reviews_certificates; /* listener_set_tls closes the connections that are no longer trusted */
    SSL_CTX *tls;              /* clients speak TLS (common/tls/tls.h); counted; NULL: plain text */
    /* Whose a connection with a client certificate is, where nobody greets; NULL: the certificate's
     * name; kept. */
    const struct principal_rules *principal_rules;
    void *ctx;
};

err_t listener_new(const struct listener_options *o, struct listener **ret, struct why *reterr);
/* Closes the listener and its connections; parked requests are cancelled. */
struct listener *listener_free(struct listener *l);
DEFINE_OWNED(listener)
void listener_resume(struct listener *l);
/* New connections begin with `c`, which is counted; open ones go on, subject to
 * `reviews_certificates`. The listener has spoken TLS from its start. */
void listener_set_tls(struct listener *l, SSL_CTX *c);
/* Nobody is accepted any more and those who are there are cut off. Until it is freed it may be said again. */
void listener_shut(struct listener *l);
bool listener_is_shut(const struct listener *l);
/* From now on clients from these networks alone are let in; who is there from elsewhere is cut off.
 * Copied. */
void listener_let_in(struct listener *l, const struct cidr *from, unsigned n);
/* Whether every revocation that preceded the first call with this `round` (not 0) has taken effect.
 * ERR_AGAIN: connections are still being checked; call again. Other errors are those of `logins.refresh`. */
err_t listener_confirm(struct listener *l, uint64_t round);
/* Closes each current client connection after the response to its next request that calls
 * request_allow_reconnect. All responses up to that one are delivered, and later requests are not processed,
 * so the client can safely repeat them.
 * Does nothing on a privileged listener. */
void listener_ask_to_reconnect(struct listener *l);
/* Returns a client ID, which the caller frees, for a sender that uses one connection to a node at a time.
 * When that sender reconnects, the node's listener drops the requests of its older connections. */
char *listener_make_sender_id(int32_t node_id, const char *purpose);
uint16_t listener_port(const struct listener *l);
uint32_t listener_connections(const struct listener *l);

/* Decodes a request's body into its arena; malformed ones close the connection, and those that the
 * judge refuses are answered: NULL. */
void *request_decode(struct request *r, const struct kf_schema *s, size_t bytes);
#define REQUEST_DECODE(r, name) \
    ((struct name *)request_decode((r), &name##_schema, sizeof(struct name)))
/* Refuses a request that exceeds the limits of its API (api/kafka/request_limits.h): answers it, or closes
 * the connection. */
void request_refuse_too_large(struct request *r);
/* Encodes header and body by the request's version and frees the request. An encoding
 * failure is ours: the connection is closed and the failure logged. */
void request_reply(struct request *r, const struct kf_schema *s, const void *msg);
/* Replies with defaults and the response's top-level error_code. `message` may be NULL, and is dropped if the
 * response has no error_message. */
void request_reply_error(struct request *r, int16_t error, const char *message);
/* For Produce and Fetch, after `one_way` is set. A connection that has produced with acks=0 is never closed,
 * because its client would not resend anything. */
void request_allow_reconnect(struct request *r);
/* No answer: acks=0 produce. The next frame is read. */
void request_done(struct request *r);
/* The effects of `r` are done, its answer comes later (`cancelled` is set): the next frame of the
 * connection is handled now. What `r` had in its frame is gone: frame, body, client_id and what
 * was decoded to point into it. Up to OPEN_REQUESTS_MAX wait at a time. */
void request_let_next(struct request *r);
/* request_let_next for a Produce request whose batches are queued but not yet appended. Until
 * request_end_effects or its answer, a following request of another API waits, so that it sees them. */
void request_let_next_produce(struct request *r);
void request_end_effects(struct request *r);
/* Whether `r` is being handled and a network thread has read its frame. */
bool request_has_shared_frame(const struct request *r);
/* While `r` is being handled: a reference that keeps its frame in memory (stream_input_unref), or NULL unless
 * request_has_shared_frame. */
struct stream_input *request_share_frame(struct request *r);
/* Whether the connection has had its share of this turn. A handler that can should go on in a later turn, and
 * call request_resume then. */
bool request_should_yield(const struct request *r);
void request_resume(struct request *r);
/* No further request of the connection is read for `ms` (KIP-219); answers go out. */
void request_mute(struct request *r, int64_t ms);
/* request_mute, and the response's throttle_time_ms will be at least `ms`. */
void request_throttle(struct request *r, int32_t ms);
/* Work for a parked request begins; the time until its answer in this turn counts for the request quota.
 * request_resume implies it. */
void request_begin_work(struct request *r);
/* Adds time that another thread has spent on `r` to its request quota. */
void request_charge(struct request *r, int64_t ns);
/* The connection is `name`'s from its next request on, for `ms` (0: for good): after that it must be
 * admitted again, under the same name, before `handle` serves it. `by_token`: request.by_token. */
void request_admit(struct request *r, struct str name, bool by_token, int64_t ms);
/* A number that the connection keeps for who paces its writes (broker/replica/write_pace.h); 0 at first. */
double *request_clear_ms(struct request *r);
/* Returns this machine's address, in the arena, if the client is a neighbor (common/neighbor.h), or NULL. */
const char *request_find_direct_host(const struct request *r);
/* Monotonic times from which a transaction coordinator can tell that a request may be late (README.md). */
struct conn_history {
    int64_t opened_ns;
    int64_t txn_request_ns; /* of the last request_note_txn; at first, opened_ns */
};
/* For a producer's request to its coordinator. Returns the connection's history before this request. */
struct conn_history request_note_txn(struct request *r);
/* Something that ends with a connection. */
struct conn_end {
    struct list node;
    void (*closed)(struct conn_end *e); /* it is off the connection's list */
};
/* `e` (its node initialised) belongs to the request's connection now, and to no other; list_remove
 * takes it off. */
void request_watch_conn(struct request *r, struct conn_end *e);
/* Malformed or unanswerable: the connection is closed, after the pending effects of its other requests. */
void request_close(struct request *r, const char *reason);
/* A body already encoded, and file ranges to be inserted at body positions (Fetch):
 * `body` is moved, spans are moved. */
void request_reply_raw(struct request *r, struct buf *body, struct log_span *spans, const size_t *at,
                       unsigned spans_n);
/* The same, but where borrowed[i] is not empty, it is copied in place of spans[i], which is empty. */
void request_reply_mixed(struct request *r, struct buf *body, struct log_span *spans,
                         const struct slice *borrowed, const size_t *at, unsigned spans_n);
/* Whether unsent responses hold so much memory that further ones should use as little as they can. */
bool request_has_tight_memory(const struct request *r);

#endif
