/* object_store - immutable objects in an S3 bucket, or in a directory that stands in for one.
 *
 * Every call blocks, so none may run on an event loop. Any number of threads can share a store.
 *
 * A key consists of at most 30 segments separated by '/'. Each segment has 1 to 255 characters from
 * [A-Za-z0-9._-] and does not begin with '.'. Keys are relative to the store's prefix. Any other key gives
 * ERR_INVALID. Do not use one name for both an object and a folder: not every store can hold both.
 *
 * Requests go only to the endpoint, the configured proxy and the source of temporary credentials. Proxy
 * variables and redirects are ignored. A directory has no deadlines.
 *
 * Each attempt has a deadline. A request that fails with a transient error, such as SlowDown, another 5xx
 * status, a timeout or a refused connection, is attempted four times, or for `retry_ms` if that is longer.
 * A write that is denied at its first attempt is attempted once more.
 * A failed call fills `reterr` with the operation, the key and the cause, never with a secret, and returns:
 *
 *   ERR_NOT_FOUND        the object does not exist (a missing bucket or directory is ERR_UNREACHABLE)
 *   ERR_OUT_OF_RANGE     the object is shorter than the requested range
 *   ERR_UNAUTHENTICATED  there are no credentials, or the server rejects them
 *   ERR_FORBIDDEN        the credentials lack a permission
 *   ERR_UNSUPPORTED      the object is archived
 *   ERR_UNREACHABLE, ERR_TIMEOUT, ERR_BUSY, ERR_NO_SPACE, ERR_IO
 *                        the store has failed
 *   ERR_CLOSED           object_store_interrupt was called
 *
 * A put or a deletion that has failed may still take effect, even later. */
#ifndef KLAMM_API_OBJECTS_OBJECT_STORE_H
#define KLAMM_API_OBJECTS_OBJECT_STORE_H

#include <stdbool.h>
#include <stdint.h>

#include "common/buf.h"
#include "common/err.h"
#include "common/slice.h"

enum {
    OBJECT_KEY_MAX = 512,
    OBJECT_STORAGE_CLASS_BYTES_MIN = 128 << 10, /* colder classes bill a smaller object as this large */
};

struct credentials;
struct object_store;

#define OBJECT_DIRECTORY_SCHEME "file://"

/* Returns the path within a file:// endpoint, or NULL for any other endpoint and for NULL. */
const char *object_find_directory(const char *endpoint);

/* The strings are copied. NULL and "" select the default. */
struct object_store_options {
    const char *endpoint;         /* https://HOST[:PORT], http://HOST[:PORT] or file:///DIRECTORY */
    const char *bucket;           /* required, except for a directory */
    const char *prefix;           /* key segments that precede every key; default: none */
    const char *region;           /* default: us-east-1 */
    const char *credentials_file; /* read for each request; default: credentials_find, then temporary ones */
    const char *ca_file;          /* default: the system's certificate authorities */
    bool virtual_hosted;          /* BUCKET.HOST/KEY instead of HOST/BUCKET/KEY */
    int64_t timeout_ms;           /* for one attempt to make progress; 0: 10 s */
    int64_t retry_ms;             /* for one request to outlast transient errors; a directory has none */
    bool temporary_credentials;   /* only those of credential_source.h; excludes `credentials_file` */
    const char *proxy;            /* http://[USER:PASSWORD@]HOST:PORT; default: none */
    const char *encryption;       /* by the server: AES256, aws:kms or aws:kms:dsse; default: the bucket's */
    const char *kms_key_id;       /* for aws:kms and aws:kms:dsse; default: the server's */
    const char *storage_class;    /* see object_source and object_copy; default: the bucket's */
};

/* Checks the options without any I/O. ERR_INVALID: `reterr` names the option. */
err_t object_store_check(const struct object_store_options *o, struct why *reterr);
/* Sends no request, so it succeeds while the store is down. Errors: those of object_store_check, and
 * ERR_UNSUPPORTED if libcurl cannot be loaded, or ERR_NOMEM without a free file descriptor. */
err_t object_store_new(const struct object_store_options *o, struct object_store **ret, struct why *reterr);
/* Current and future calls return ERR_CLOSED at once. Any thread. */
void object_store_interrupt(struct object_store *s);
/* No call may be running. Accepts NULL, and returns NULL. */
struct object_store *object_store_free(struct object_store *s);

/* Returns the credentials that would sign the next request, which the caller frees. It refreshes temporary
 * ones if that is due, with one attempt, and fails while `temporary_credentials` cannot be refreshed, even if
 * requests still use older ones. ERR_UNSUPPORTED for a directory. */
err_t object_store_get_credentials(struct object_store *s, struct credentials **ret, struct why *reterr);

/* Supplies an object's bytes. `read` fills p[0..n) from `position`, and may be asked for a range more than
 * once. Its error ends the put, which returns that error. */
struct object_source {
    int64_t n;
    err_t (*read)(void *arg, int64_t position, uint8_t *p, size_t n);
    void *arg;
    bool uses_storage_class; /* for an object that is large and long-lived enough to be cheaper in it */
};

/* The object appears whole and durable, or not at all. The server verifies a checksum. One call needs less
 * than 2 MiB of memory and makes one request per attempt. ERR_TOO_LARGE above 5 GiB. */
err_t object_put(struct object_store *s, const char *key, const struct object_source *from,
                 struct why *reterr);
err_t object_put_bytes(struct object_store *s, const char *key, struct slice bytes, struct why *reterr);

/* Like object_put, but ERR_EXISTS if the key exists. It makes one GET request more.
 *
 * Of several concurrent calls, at most one creates the object, provided that the store honors If-None-Match,
 * as Amazon S3, MinIO and a directory do. On a store that rejects or ignores that header, an object that
 * existed before the call is still never replaced, but concurrent calls can all succeed.
 *
 * ERR_EXISTS does not prove that another writer came first: a retry can find the object of an earlier attempt
 * whose response was lost. A caller that needs to know writes unique contents, and reads the object back. */
err_t object_put_new(struct object_store *s, const char *key, const struct object_source *from,
                     struct why *reterr);
err_t object_put_new_bytes(struct object_store *s, const char *key, struct slice bytes, struct why *reterr);

/* Copies an object of `bytes` bytes to another key, and replaces any object there. The store does the work if
 * it can; otherwise the data passes through an 8 MiB buffer. ERR_NOT_FOUND if the source does not exist, and
 * ERR_OUT_OF_RANGE if it is shorter. If it is longer, the copy has at least its first `bytes` bytes.
 * A copy of at least OBJECT_STORAGE_CLASS_BYTES_MIN gets the configured storage class. */
err_t object_copy(struct object_store *s, const char *from_key, const char *to_key, int64_t bytes,
                  struct why *reterr);

/* Reads exactly `n` bytes, which is not 0, from `position`. The caller verifies their integrity. */
err_t object_get(struct object_store *s, const char *key, int64_t position, uint8_t *p, size_t n,
                 struct why *reterr);

struct object_listing {
    const char *folder; /* ends with '/'; "" is the top level */
    const char *after;  /* only names that sort after this string; NULL: all */
    /* Called for each direct child, in no particular order. `name` lacks the folder. A child that is itself a
     * folder has `bytes` -1 and no final '/'. Returning false ends the listing with ERR_OK. The function may
     * call the store. Names that are not valid segments are omitted. */
    bool (*visit)(void *arg, struct str name, int64_t bytes);
    void *arg;
};

/* A folder that does not exist is empty, and a folder that is listed as a child can be empty too. Memory does
 * not grow with the number of objects. */
err_t object_list(struct object_store *s, const struct object_listing *l, struct why *reterr);

/* Absent keys count as deleted. After an error, any subset may have been deleted. */
err_t object_delete(struct object_store *s, const char *const *keys, size_t n, struct why *reterr);

enum object_operation { OBJECT_PUT, OBJECT_GET, OBJECT_LIST, OBJECT_DELETE, OBJECT_OPERATIONS };

/* Each attempt counts as a request, as it does on a provider's bill, and a copy counts as a put.
 * ERR_NOT_FOUND, ERR_OUT_OF_RANGE, ERR_EXISTS and ERR_CLOSED do not count as failures. */
struct object_store_counts {
    uint64_t requests[OBJECT_OPERATIONS], failures[OBJECT_OPERATIONS];
};

/* Does not block. */
struct object_store_counts object_store_count(const struct object_store *s);

#endif
