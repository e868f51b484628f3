/* s3_request - signs a request to one bucket, sends it, and repeats it after transient failures. */
#ifndef KLAMM_API_OBJECTS_S3_REQUEST_H
#define KLAMM_API_OBJECTS_S3_REQUEST_H

#include "api/objects/backend.h"
#include "api/objects/s3_transport.h"

enum { S3_ATTEMPTS_MAX = 4 }; /* unless `retry_ms` allows more */

struct s3_store {
    struct object_store store;
    struct s3_transport *transport;
    bool tls;
    char *host;        /* HOST[:PORT], after the bucket if it is virtual-hosted */
    char *bucket_path; /* "/BUCKET", or "" if it is virtual-hosted */
    char *bucket;
    char *prefix;      /* "", or with a final '/' */
    char *region;
    char *credentials_file; /* NULL: the default search */
    bool temporary_credentials;
    char *encryption, *kms_key_id, *storage_class; /* NULL: the default */
    int64_t retry_ms;
    /* Until these monotonic times, the server is assumed to lack a call. */
    _Atomic int64_t lacks_batch_delete_until_ms, lacks_put_new_until_ms;
};

struct s3_request {
    enum s3_action action;
    const char *key;                  /* without the prefix; NULL: the bucket */
    const char *query;                /* encoded; NULL: none */
    const struct object_source *body; /* NULL: none */
    struct s3_range range;
    const char *source_key; /* for S3_COPY, without the prefix */
    int64_t source_bytes;
};

/* After success, the caller releases `ret`, which can be NULL. Errors: see s3_judge_response. */
err_t s3_perform_request(struct s3_store *s, const struct s3_request *request, struct s3_document *ret,
                         struct why *reterr);

#endif
