#include "api/objects/s3_request.h"

#include <inttypes.h>
#include <openssl/evp.h>
#include <stdio.h>

#include "api/aws/sigv4.h"
#include "api/objects/s3_credentials.h"
#include "common/backoff.h"
#include "common/base64.h"
#include "common/clock.h"
#include "common/rng.h"

enum { DIGEST_CHUNK_BYTES = 256 << 10, FIRST_BACKOFF_MS = 100, BACKOFF_MS_MAX = 3200, HEADERS_MAX = 12 };

static const struct {
    const char *method;
    enum object_operation operation;
} actions[] = {
    [S3_PUT] = { "PUT", OBJECT_PUT },
    [S3_GET] = { "GET", OBJECT_GET },
    [S3_LIST] = { "GET", OBJECT_LIST },
    [S3_DELETE_MANY] = { "POST", OBJECT_DELETE },
    [S3_DELETE_ONE] = { "DELETE", OBJECT_DELETE },
    [S3_PUT_NEW] = { "PUT", OBJECT_PUT },
    [S3_COPY] = { "PUT", OBJECT_PUT },
};

/* The parts of a request that every attempt shares. */
struct call {
    struct s3_store *store;
    const struct s3_request *request;
    const char *path, *url, *md5;
};

/* Appends the value of Content-MD5, the only checksum that every server verifies. The ETag is never
 * compared with it, because that of an encrypted object is not its MD5. */
static err_t compute_md5(const struct s3_store *s, const struct object_source *from, struct buf *ret,
                         struct why *reterr)
{
    OWNED_MEM uint8_t *chunk = mem_resize(NULL, DIGEST_CHUNK_BYTES);
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    bool is_available = context && EVP_DigestInit_ex(context, EVP_md5(), NULL);
    uint8_t digest[EVP_MAX_MD_SIZE];
    unsigned digest_n = 0;
    err_t e = ERR_OK;

    for (int64_t at = 0; is_available && !e && at < from->n; at += DIGEST_CHUNK_BYTES) {
        size_t n = from->n - at < DIGEST_CHUNK_BYTES ? (size_t)(from->n - at) : DIGEST_CHUNK_BYTES;

        e = object_check_interrupt(&s->store, reterr);
        if (!e)
            e = object_read_source(from, at, chunk, n, reterr);
        if (!e)
            is_available = EVP_DigestUpdate(context, chunk, n);
    }
    if (!e && !(is_available && EVP_DigestFinal_ex(context, digest, &digest_n)))
        e = why(reterr, ERR_IO, "OpenSSL cannot compute an MD5 checksum");
    EVP_MD_CTX_free(context);
    if (!e)
        base64_put(ret, slice_make(digest, digest_n));
    return e;
}

static void put_header_line(struct buf *lines, struct str name, struct str value)
{
    buf_printf(lines, "%.*s: %.*s", STR_ARG(name), STR_ARG(value));
    buf_put_u8(lines, 0);
}

static bool is_write(const struct s3_request *request)
{
    return request->action == S3_PUT || request->action == S3_PUT_NEW || request->action == S3_COPY;
}

/* A copy inherits neither the encryption nor the class of its source. Returns the number of headers. */
static unsigned add_write_headers(const struct s3_store *s, const struct s3_request *request,
                                  struct sigv4_header *ret)
{
    const char *const headers[][2] = {
        { "If-None-Match", request->action == S3_PUT_NEW ? "*" : NULL },
        { "X-Amz-Server-Side-Encryption", s->encryption },
        { "X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id", s->kms_key_id },
        { "X-Amz-Storage-Class", request->body->uses_storage_class ? s->storage_class : NULL },
    };
    unsigned n = 0;

    for (size_t i = 0; i < ARRAY_LEN(headers); i++)
        if (headers[i][1])
            ret[n++] = (struct sigv4_header){ str_of(headers[i][0]), str_of(headers[i][1]) };
    return n;
}

/* sigv4_sign escapes the path twice, which S3 does not. Valid keys have nothing to escape. */
static err_t sign_request(const struct call *call, const struct credentials *c, struct buf *ret,
                          struct why *reterr)
{
    const struct s3_request *request = call->request;
    OWNED_BUF authorization = { 0 };
    OWNED_MEM char *source = NULL;
    char timestamp[17], range[64];
    struct sigv4_header headers[HEADERS_MAX];
    struct sigv4_request r = {
        .method = str_of(actions[request->action].method),
        .path = str_of(call->path),
        .query = str_of(request->query ? request->query : ""),
        .headers = headers,
    };

    sigv4_timestamp(clock_wall_ms(), timestamp);
    headers[r.headers_n++] = (struct sigv4_header){ STR_LIT("Host"), str_of(call->store->host) };
    headers[r.headers_n++] = (struct sigv4_header){ STR_LIT("X-Amz-Date"), str_of(timestamp) };
    headers[r.headers_n++] =
        (struct sigv4_header){ STR_LIT("X-Amz-Content-Sha256"), STR_LIT("UNSIGNED-PAYLOAD") };
    if (c->session_token)
        headers[r.headers_n++] =
            (struct sigv4_header){ STR_LIT("X-Amz-Security-Token"), str_of(c->session_token) };
    if (request->body && is_write(request))
        r.headers_n += add_write_headers(call->store, request, headers + r.headers_n);
    if (request->action == S3_COPY) {
        source = mem_printf("/%s/%s%s", call->store->bucket, call->store->prefix, request->source_key);
        headers[r.headers_n++] = (struct sigv4_header){ STR_LIT("X-Amz-Copy-Source"), str_of(source) };
    } else if (request->body) {
        const char *type = request->key ? "application/octet-stream" : "application/xml";

        headers[r.headers_n++] = (struct sigv4_header){ STR_LIT("Content-MD5"), str_of(call->md5) };
        headers[r.headers_n++] = (struct sigv4_header){ STR_LIT("Content-Type"), str_of(type) };
    }
    if (request->action == S3_GET) {
        snprintf(range, sizeof(range), "bytes=%" PRId64 "-%" PRId64, request->range.position,
                 request->range.position + (int64_t)request->range.n - 1);
        headers[r.headers_n++] = (struct sigv4_header){ STR_LIT("Range"), str_of(range) };
    }
    if (sigv4_sign(&r, str_of(c->access_key), str_of(c->secret), str_of(call->store->region), str_of("s3"),
                   &authorization, reterr))
        return ERR_IO;
    for (unsigned i = 0; i < r.headers_n; i++)
        put_header_line(ret, headers[i].name, headers[i].value);
    put_header_line(ret, str_of("Authorization"), str_of(buf_text(&authorization)));
    return ERR_OK;
}

static struct s3_verdict make_attempt(const struct call *call, bool is_retry, struct s3_document *ret,
                                      struct why *reterr)
{
    const struct s3_request *request = call->request;
    struct s3_response response = { .action = request->action, .range = request->range };
    OWNED(credentials) credentials = NULL;
    OWNED_BUF headers = { 0 };
    struct s3_verdict verdict = s3_credentials_load(call->store, &credentials, reterr);

    if (!verdict.error)
        verdict.error = sign_request(call, credentials, &headers, reterr);
    if (!verdict.error) {
        /* A new connection can reach a healthier server behind the same name. */
        struct s3_http_request http = { actions[request->action].method, call->url, buf_slice(&headers),
                                        request->body, is_retry, request->source_bytes, false };

        verdict = s3_transport_send(call->store->transport, &http, &response, reterr);
    }
    if (!verdict.error)
        verdict = s3_judge_response(&response, ret, reterr);
    if (verdict.error == ERR_UNAUTHENTICATED && credentials)
        s3_credentials_reject(credentials);
    if (!verdict.error && is_write(request))
        atomic_store(&call->store->store.ignores_encryption,
                     call->store->encryption && !response.is_encrypted);
    s3_response_done(&response);
    return verdict;
}

static int choose_backoff_ms(int attempt)
{
    int64_t half = backoff_nth_ms((unsigned)attempt - 1, FIRST_BACKOFF_MS, BACKOFF_MS_MAX) / 2;
    uint32_t random;

    rng_system(&random, sizeof(random));
    return (int)backoff_add_jitter(half, half, random);
}

/* MinIO denies a write if a concurrent deletion removes the directory that it has just created for it. */
static bool may_be_race(const struct call *call, struct s3_verdict verdict, int attempt)
{
    return attempt == 1 && verdict.error == ERR_FORBIDDEN &&
           actions[call->request->action].operation == OBJECT_PUT;
}

static err_t repeat_attempts(const struct call *call, struct s3_document *ret, struct why *reterr)
{
    struct s3_store *s = call->store;
    int64_t start_ms = clock_mono_ms();

    for (int attempt = 1; !object_check_interrupt(&s->store, reterr); attempt++) {
        OWNED_S3_DOCUMENT document = { 0 };
        struct why cause = { "" };
        struct s3_verdict verdict = make_attempt(call, attempt > 1, &document, &cause);

        object_count_attempt(&s->store, actions[call->request->action].operation, verdict.error);
        if (!verdict.error && ret) {
            *ret = document;
            document = (struct s3_document){ 0 };
        }
        if (!verdict.error)
            return ERR_OK;
        if (!verdict.is_transient && !may_be_race(call, verdict, attempt))
            return why(reterr, verdict.error, "%s", cause.text);
        if (attempt >= S3_ATTEMPTS_MAX && clock_mono_ms() - start_ms >= s->retry_ms)
            return why(reterr, verdict.error, "%s; gave up after %d attempts", cause.text, attempt);
        s3_transport_pause(s->transport, choose_backoff_ms(attempt));
    }
    return ERR_CLOSED;
}

err_t s3_perform_request(struct s3_store *s, const struct s3_request *request, struct s3_document *ret,
                         struct why *reterr)
{
    OWNED_MEM char *path = request->key ? mem_printf("%s/%s%s", s->bucket_path, s->prefix, request->key)
                                        : mem_strdup(*s->bucket_path ? s->bucket_path : "/");
    OWNED_MEM char *url = mem_printf("%s://%s%s%s%s", s->tls ? "https" : "http", s->host, path,
                                     request->query ? "?" : "", request->query ? request->query : "");
    OWNED_BUF md5 = { 0 };
    err_t e = request->body ? compute_md5(s, request->body, &md5, reterr) : ERR_OK;

    return e ? e : repeat_attempts(&(struct call){ s, request, path, url, buf_text(&md5) }, ret, reterr);
}
