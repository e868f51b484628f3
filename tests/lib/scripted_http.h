/* scripted_http - an HTTP/1.1 server on 127.0.0.1 that gives prepared replies, from its own thread. */
#ifndef KLAMM_TESTS_LIB_SCRIPTED_HTTP_H
#define KLAMM_TESTS_LIB_SCRIPTED_HTTP_H

#include "common/buf.h"

enum scripted_fault {
    SCRIPTED_NO_FAULT,
    SCRIPTED_CUT,     /* closes the connection after half of the body */
    SCRIPTED_HANG,    /* never replies */
    SCRIPTED_TRICKLE, /* sends one byte every 10 ms, and never finishes the body */
    SCRIPTED_DROP,    /* closes the connection without a reply */
};

struct scripted_reply {
    int status;
    const char *headers; /* each ends with CR LF; NULL: none */
    const char *body;    /* NULL: empty */
    enum scripted_fault fault;
    void (*notify)(void *arg); /* called on the server's thread after the reply; NULL: none */
    void *arg;
};

struct scripted_http;

/* Without a script, the server closes each connection. It does the same to a client that begins with TLS. */
struct scripted_http *scripted_http_start(void);
void scripted_http_stop(struct scripted_http *h);
uint16_t scripted_http_port(const struct scripted_http *h);

/* Copies the replies, but not their strings, and forgets earlier requests. The last reply is repeated. */
void scripted_http_set(struct scripted_http *h, const struct scripted_reply *replies, size_t n);

size_t scripted_http_count_requests(struct scripted_http *h);
size_t scripted_http_count_connections(struct scripted_http *h);
size_t scripted_http_count_resets(struct scripted_http *h); /* connections that clients have reset */
/* The head and the body of a request, borrowed until the next script. */
const char *scripted_http_get_request(struct scripted_http *h, size_t index);

#endif
