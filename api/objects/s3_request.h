/* s3_request - signs a request to one bucket, sends it, and repeats it after transient failures. */
#ifndef KLAMM_API_OBJECTS_S3_REQUEST_H
#define KLAMM_API_OBJECTS_S3_REQUEST_H

#include "api/objects/backend.h"
#include "api/objects/s3_transport.h"

enum { S3_ATTEMPTS_MAX = 4 };

struct s3_store {
    struct object_store store;
    struct s3_transport *transport;
    bool tls;
    char *host;        /* HOST[:PORT], after the bucket if it is virtual-hosted */
    char *bucket_path; /* "/BUCKET", or "" if it is virtual-hosted */
    char *prefix;      /* "", or with a final '/' */
    char *region;
    char *credentials_file; /* NULL: the default search */
    atomic_bool lacks_batch_delete;
};

struct s3_request {
    enum s3_action action;
    const char *key;                  /* without the prefix; NULL: the bucket */
    const char *query;                /* encoded; NULL: none */
    const struct object_source *body; /* NULL: none */
    struct s3_range range;
};

/* After success, the caller releases `ret`, which can be NULL. Errors: see s3_judge_response. */
err_t s3_perform_request(struct s3_store *s, const struct s3_request *request, struct s3_document *ret,
                         struct why *reterr);

#endif
