/* s3_transport - sends single HTTP requests over a pool of connections, with deadlines. Any thread. */
#ifndef KLAMM_API_OBJECTS_S3_TRANSPORT_H
#define KLAMM_API_OBJECTS_S3_TRANSPORT_H

#include "api/objects/options.h"
#include "api/objects/s3_response.h"

struct s3_transport;

struct s3_http_request {
    const char *method, *url;
    struct slice headers;             /* "Name: value" lines, each followed by a NUL */
    const struct object_source *body; /* NULL: none */
    bool needs_new_connection;
    int64_t copied_bytes; /* that the server copies before it responds */
    bool bypasses_proxy;
};

/* ERR_UNSUPPORTED without libcurl, ERR_NOMEM without a free file descriptor. */
err_t s3_transport_new(const struct object_settings *settings, struct s3_transport **ret, struct why *reterr);
void s3_transport_free(struct s3_transport *t);

/* Ends current and future transfers with ERR_CLOSED, and current and future pauses. */
void s3_transport_interrupt(struct s3_transport *t);
void s3_transport_pause(const struct s3_transport *t, int ms);

/* Succeeds if `response` is ready to be judged, whatever its status. */
struct s3_verdict s3_transport_send(struct s3_transport *t, const struct s3_http_request *request,
                                    struct s3_response *response, struct why *reterr);

#endif
