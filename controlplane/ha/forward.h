/* forward - passes an HTTP request to another klammd, and its response back.
 *
 * The request goes unchanged, including its Host header, so its signature stays valid. One more header, which
 * only a klammd of the same installation can create, carries the client's address for policies and the audit
 * log. Everything runs on the event loop. */
#ifndef KLAMM_CONTROLPLANE_HA_FORWARD_H
#define KLAMM_CONTROLPLANE_HA_FORWARD_H

#include "controlplane/http/http.h"
#include "controlplane/store/seal.h"

/* The status with which a klammd that does not lead refuses a request, without having acted on it. */
enum { FORWARD_STATUS_MISDIRECTED = 421 };

struct forwarder;
struct forward;

/* `ca_file` is copied. */
struct forwarder *forwarder_new(struct event_base *base, const char *ca_file,
                                const uint8_t sealing_key[SEAL_KEY_BYTES]);
/* All forwards must have ended. NULL is accepted. */
struct forwarder *forwarder_free(struct forwarder *f);

/* Returns whether another klammd has forwarded `r`. If so, `r` now reports the original client. */
bool forward_accept(const struct forwarder *f, struct http_request *r);

enum forward_outcome {
    FORWARD_ANSWERED,    /* the response has been sent, which ended the request */
    FORWARD_UNPROCESSED, /* the other klammd has certainly not acted on it */
    FORWARD_UNKNOWN,
};

struct forward_options {
    const char *url;   /* https://HOST:PORT */
    struct slice body; /* kept */
    bool is_isolated;  /* use a new connection, so that a failure to connect differs from a lost response */
    void (*done)(void *ctx, enum forward_outcome outcome, const char *reason); /* once, never from within */
    void *ctx;
};

/* `r` must be parked. */
struct forward *forward_start(struct forwarder *f, struct http_request *r, const struct forward_options *o);
/* Ends the forward without calling `done`, and returns what is known of its outcome. */
enum forward_outcome forward_cancel(struct forward *w);

#endif
