/* s3_response - collects one HTTP response from an S3 server, and decides what it means. No I/O. */
#ifndef KLAMM_API_OBJECTS_S3_RESPONSE_H
#define KLAMM_API_OBJECTS_S3_RESPONSE_H

#include "api/objects/s3_xml.h"

enum s3_action { S3_PUT, S3_GET, S3_LIST, S3_DELETE_MANY, S3_DELETE_ONE, S3_PUT_NEW, S3_COPY,
                 S3_CREDENTIALS /* only collected; see credential_source.h */ };

/* The destination of a ranged GET. */
struct s3_range {
    int64_t position;
    uint8_t *p;
    size_t n;
};

/* The caller sets the first two members, and zeroes the rest. */
struct s3_response {
    enum s3_action action;
    struct s3_range range;

    int status;
    bool has_etag, has_content_range, is_encrypted;
    int64_t first, last, total; /* from Content-Range; `total` is -1 if unknown */
    int64_t content_length;     /* -1 if unknown */
    char region[64];
    size_t header_bytes;
    size_t received; /* bytes written to `range` */
    struct buf body; /* any other body */
    bool is_refused; /* one of the next two functions has returned false */
};

/* Each returns false if the rest of the response is not wanted, for example because it is too large. */
bool s3_response_add_header(struct s3_response *r, struct str line);
bool s3_response_add_body(struct s3_response *r, struct slice bytes);
void s3_response_done(struct s3_response *r);

struct s3_verdict {
    err_t error;
    bool is_transient; /* another attempt can succeed */
};

/* Judges a response that is complete or refused. Fills `ret`, which the caller releases. The error is one of
 * those in object_store.h, or ERR_UNSUPPORTED if the server may lack S3_DELETE_MANY, S3_PUT_NEW or S3_COPY.
 * A simpler request then either succeeds or shows the real cause. */
struct s3_verdict s3_judge_response(const struct s3_response *r, struct s3_document *ret, struct why *reterr);

#endif
