#include "api/objects/s3_response.h"

#include <inttypes.h>
#include <strings.h>

#include "common/bulk_copy.h"
#include "common/mem.h"
#include "common/printable.h"
#include "common/utf8.h"

enum { HEADER_BYTES_MAX = 64 << 10, ERROR_BYTES_MAX = 64 << 10 };

/* Consumes `prefix`, in any case, if `text` begins with it. */
static bool take_prefix(struct str *text, const char *prefix)
{
    size_t n = strlen(prefix);

    if (text->n < n || strncasecmp(text->p, prefix, n) != 0)
        return false;
    *text = str_make(text->p + n, text->n - n);
    return true;
}

/* An interim response, such as 100 Continue, says nothing about the final one. */
static void parse_status_line(struct s3_response *r, struct str text)
{
    int64_t status;

    while (text.n && text.p[0] != ' ')
        text = str_make(text.p + 1, text.n - 1);
    text = utf8_trim(text);
    status = s3_take_number(&text);
    r->status = status >= 100 && status <= 999 ? (int)status : 0;
    r->has_etag = r->has_content_range = r->is_encrypted = false;
    r->content_length = -1;
    r->region[0] = '\0';
}

/* The form is "bytes FIRST-LAST/TOTAL", where TOTAL can be an asterisk. */
static bool parse_content_range(struct s3_response *r, struct str text)
{
    if (!take_prefix(&text, "bytes "))
        return false;
    r->first = s3_take_number(&text);
    if (r->first < 0 || !take_prefix(&text, "-"))
        return false;
    r->last = s3_take_number(&text);
    if (r->last < r->first || !take_prefix(&text, "/"))
        return false;
    r->total = s3_take_number(&text);
    return r->total < 0 ? str_is(text, "*") : !text.n && r->total > r->last;
}

static int64_t parse_content_length(struct str text)
{
    int64_t bytes = s3_take_number(&text);

    return text.n ? -1 : bytes;
}

bool s3_response_add_header(struct s3_response *r, struct str line)
{
    r->header_bytes += line.n;
    if (r->header_bytes > HEADER_BYTES_MAX) {
        r->is_refused = true;
        return false;
    }
    if (r->received || r->body.n) /* a trailer must not change the meaning of the body */
        return true;
    if (take_prefix(&line, "HTTP/"))
        parse_status_line(r, line);
    else if (take_prefix(&line, "Content-Range:"))
        r->has_content_range = parse_content_range(r, utf8_trim(line));
    else if (take_prefix(&line, "Content-Length:"))
        r->content_length = parse_content_length(utf8_trim(line));
    else if (take_prefix(&line, "ETag:"))
        r->has_etag = true;
    else if (take_prefix(&line, "x-amz-server-side-encryption:"))
        r->is_encrypted = true;
    else if (take_prefix(&line, "x-amz-bucket-region:"))
        printable_copy(utf8_trim(line), sizeof(r->region) - 1, r->region);
    return true;
}

/* RFC 9110 lets a server ignore Range. Some do if the range covers the object. Any web server can answer 200,
 * but only a store adds an ETag. */
static bool is_whole_object(const struct s3_response *r)
{
    return r->status == 200 && r->has_etag && !r->has_content_range && r->range.position == 0;
}

static bool has_object_data(const struct s3_response *r)
{
    return r->status == 206 || (r->status == 200 && r->has_content_range) || is_whole_object(r);
}

static bool is_requested_range(const struct s3_response *r)
{
    if (is_whole_object(r))
        return r->content_length < 0 || (uint64_t)r->content_length == r->range.n;
    return r->has_content_range && r->first == r->range.position &&
           (uint64_t)(r->last - r->first) + 1 == r->range.n;
}

bool s3_response_add_body(struct s3_response *r, struct slice bytes)
{
    bool has_result = r->status == 200 && (r->action == S3_LIST || r->action == S3_DELETE_MANY);

    if (!bytes.n)
        return true;
    if (r->action == S3_GET && has_object_data(r)) {
        r->is_refused |= !is_requested_range(r) || bytes.n > r->range.n - r->received;
        if (!r->is_refused) {
            bulk_copy(r->range.p + r->received, bytes.p, bytes.n);
            r->received += bytes.n;
        }
    } else {
        r->is_refused |= r->body.n + bytes.n > (has_result ? S3_DOCUMENT_BYTES_MAX : ERROR_BYTES_MAX);
        if (!r->is_refused)
            buf_put(&r->body, bytes.p, bytes.n);
    }
    return !r->is_refused;
}

void s3_response_done(struct s3_response *r)
{
    buf_done(&r->body);
}

struct known_error {
    const char *code;
    struct s3_verdict verdict;
    const char *text; /* NULL: the server's message. A server can quote credentials when it rejects them. */
};

#define WRONG_REGION "the bucket is in another region; check the region and the endpoint"

static const struct known_error known_errors[] = {
    { "NoSuchKey", { ERR_NOT_FOUND, false }, "the object does not exist" },
    { "NoSuchBucket", { ERR_UNREACHABLE, false }, "the bucket does not exist" },
    { "InvalidRange", { ERR_OUT_OF_RANGE, false }, "the object is shorter than the requested range" },
    { "InvalidAccessKeyId", { ERR_UNAUTHENTICATED, false }, "the server does not know the access key ID" },
    { "SignatureDoesNotMatch", { ERR_UNAUTHENTICATED, false },
      "the server rejected the signature; check the secret access key" },
    { "ExpiredToken", { ERR_UNAUTHENTICATED, false }, "the session token has expired" },
    { "TokenRefreshRequired", { ERR_UNAUTHENTICATED, false }, "the session token has expired" },
    { "InvalidToken", { ERR_UNAUTHENTICATED, false }, "the session token is invalid" },
    { "InvalidTokenId", { ERR_UNAUTHENTICATED, false }, "the session token is invalid" },
    { "RequestTimeTooSkewed", { ERR_UNAUTHENTICATED, false },
      "this machine's clock differs too much from the server's; synchronize the clocks" },
    { "AuthorizationHeaderMalformed", { ERR_UNREACHABLE, false },
      "the server rejected the scope of the signature; check the region" },
    { "PermanentRedirect", { ERR_UNREACHABLE, false }, WRONG_REGION },
    { "IllegalLocationConstraintException", { ERR_UNREACHABLE, false }, WRONG_REGION },
    { "InvalidRegion", { ERR_UNREACHABLE, false }, WRONG_REGION },
    { "AccessDenied", { ERR_FORBIDDEN, false }, NULL },
    { "InvalidObjectState", { ERR_UNSUPPORTED, false },
      "the object is archived, and must be restored first" },
    { "InvalidStorageClass", { ERR_IO, false }, "the server does not have the configured storage class" },
    { "KMS.ThrottlingException", { ERR_BUSY, true }, NULL },
    { "ThrottlingException", { ERR_BUSY, true }, NULL },
    { "QuotaExceeded", { ERR_NO_SPACE, false }, NULL },
    { "XMinioAdminBucketQuotaExceeded", { ERR_NO_SPACE, false }, NULL },
    { "EntityTooLarge", { ERR_TOO_LARGE, false }, NULL },
    { "BadDigest", { ERR_IO, true }, "the data that the server received does not match its checksum" },
    { "IncompleteBody", { ERR_IO, true }, NULL },
    { "InternalError", { ERR_IO, true }, NULL },
    { "RequestTimeout", { ERR_TIMEOUT, true }, NULL },
    { "OperationAborted", { ERR_BUSY, true }, NULL },
    { "ConditionalRequestConflict", { ERR_BUSY, true }, NULL },
    { "ServiceUnavailable", { ERR_BUSY, true }, NULL },
    { "SlowDown", { ERR_BUSY, true }, NULL },
};

static struct known_error classify_status(int status)
{
    if (status >= 300 && status < 400)
        return (struct known_error){ .verdict = { ERR_UNREACHABLE, false },
                                     .text = "the request was redirected; check the region and endpoint" };
    switch (status) {
    case 401:
        return (struct known_error){ .verdict = { ERR_UNAUTHENTICATED, false },
                                     .text = "the server rejected the credentials" };
    case 403:
        return (struct known_error){ .verdict = { ERR_FORBIDDEN, false } };
    case 404: /* without NoSuchKey, this can come from a proxy, and proves nothing about the object */
        return (struct known_error){ .verdict = { ERR_UNREACHABLE, false },
                                     .text = "the bucket was not found; check the endpoint and the bucket" };
    case 407:
        return (struct known_error){ .verdict = { ERR_UNREACHABLE, false },
                                     .text = "the proxy requires a valid user name and password" };
    case 408:
    case 504:
        return (struct known_error){ .verdict = { ERR_TIMEOUT, true } };
    case 416:
        return (struct known_error){ .verdict = { ERR_OUT_OF_RANGE, false },
                                     .text = "the object is shorter than the requested range" };
    case 429:
    case 503:
        return (struct known_error){ .verdict = { ERR_BUSY, true } };
    case 507:
        return (struct known_error){ .verdict = { ERR_NO_SPACE, false } };
    case 501:
        return (struct known_error){ .verdict = { ERR_IO, false } };
    default: /* an error inside a successful response counts as 500 */
        return (struct known_error){ .verdict = { ERR_IO, status < 300 || status >= 500 } };
    }
}

/* Stores and gateways refuse a call that they lack with many codes: InvalidArgument, InvalidRequest,
 * MalformedXML, MethodNotAllowed, or none. `code` is not one of the known errors. */
static bool may_lack_call(const struct s3_response *r, const char *code, struct s3_verdict verdict)
{
    if (r->action != S3_DELETE_MANY && r->action != S3_PUT_NEW && r->action != S3_COPY)
        return false;
    if (r->status == 501 || strcmp(code, "NotImplemented") == 0)
        return true;
    if (r->action == S3_PUT_NEW)
        return r->status == 400;
    return r->status / 100 == 4 && r->status != 401 && r->status != 407 && !verdict.is_transient;
}

static struct known_error classify_error(const struct s3_response *r, const char *code)
{
    struct known_error found = classify_status(r->status);

    for (size_t i = 0; i < ARRAY_LEN(known_errors); i++)
        if (strcmp(code, known_errors[i].code) == 0)
            found = known_errors[i];
    if (r->action == S3_PUT_NEW && r->status == 412)
        found = (struct known_error){ .verdict = { ERR_EXISTS, false }, .text = "the object already exists" };
    else if (r->action == S3_PUT_NEW && r->status == 409) /* a concurrent write has not finished */
        found.verdict = (struct s3_verdict){ ERR_BUSY, true };
    else if (!found.code && may_lack_call(r, code, found.verdict))
        found.verdict = (struct s3_verdict){ ERR_UNSUPPORTED, false };
    else if (r->action == S3_DELETE_ONE && found.verdict.error == ERR_NOT_FOUND)
        found.verdict.error = ERR_OK;
    else if (r->action != S3_GET && r->action != S3_COPY &&
             (found.verdict.error == ERR_NOT_FOUND || found.verdict.error == ERR_OUT_OF_RANGE))
        found.verdict.error = ERR_IO;
    return found;
}

static struct s3_verdict judge_error(const struct s3_response *r, const struct s3_document *d,
                                     struct why *reterr)
{
    struct known_error known = classify_error(r, d->error.code);
    const char *region = *r->region ? r->region : d->error.region;
    OWNED_BUF text = { 0 };

    if (known.text || *d->error.message)
        buf_put_text(&text, known.text ? known.text : d->error.message);
    else
        buf_put_text(&text, "the server refused the request");
    buf_printf(&text, " (HTTP %d%s%s", r->status, *d->error.code ? " " : "", d->error.code);
    if (*region && known.verdict.error == ERR_UNREACHABLE)
        buf_printf(&text, "; the server's region is %s", region);
    if (d->type == S3_DOCUMENT_DELETION)
        buf_printf(&text, "; key %s", d->error.key);
    why(reterr, known.verdict.error, "%s)", buf_text(&text));
    return known.verdict;
}

static struct s3_verdict judge_range(const struct s3_response *r, struct why *reterr)
{
    int64_t total = is_whole_object(r) ? r->content_length : r->total;
    bool is_rest = is_whole_object(r) ? total >= 0
                                      : r->has_content_range && r->first == r->range.position &&
                                            total - 1 == r->last;

    if (!has_object_data(r) || (is_whole_object(r) && total > (int64_t)r->range.n))
        return (struct s3_verdict){
            why(reterr, ERR_IO, "the server ignored the Range header (HTTP %d)", r->status), true
        };
    if (is_requested_range(r) && r->received == r->range.n && !r->is_refused)
        return (struct s3_verdict){ ERR_OK, false };
    if (is_rest && (uint64_t)(total - r->range.position) < r->range.n)
        return (struct s3_verdict){
            why(reterr, ERR_OUT_OF_RANGE, "the object has only %" PRId64 " bytes", total), false
        };
    return (struct s3_verdict){
        why(reterr, ERR_IO, "the response's %s does not match the requested range",
            is_requested_range(r) ? "length" : "Content-Range"),
        true
    };
}

static bool is_expected_result(const struct s3_response *r, const struct s3_document *d)
{
    switch (r->action) {
    case S3_PUT:
    case S3_PUT_NEW: /* any web server can answer 200, but only a store adds an ETag */
        return r->status == 200 && r->has_etag && d->type == S3_DOCUMENT_NONE;
    case S3_COPY:
        return r->status == 200 && d->type == S3_DOCUMENT_COPY;
    case S3_LIST:
        return r->status == 200 && d->type == S3_DOCUMENT_LISTING;
    case S3_DELETE_MANY:
        return r->status == 200 && d->type == S3_DOCUMENT_DELETION;
    case S3_DELETE_ONE:
        return (r->status == 200 || r->status == 204) && d->type == S3_DOCUMENT_NONE;
    case S3_GET:
    case S3_CREDENTIALS:
        break;
    }
    return false;
}

struct s3_verdict s3_judge_response(const struct s3_response *r, struct s3_document *ret, struct why *reterr)
{
    bool is_parsed = s3_parse_document(buf_slice(&r->body), ret) == ERR_OK;

    if (r->header_bytes > HEADER_BYTES_MAX)
        return (struct s3_verdict){ why(reterr, ERR_IO, "the response's headers are too large"), true };
    /* The body of a successful GET is data, even if it looks like an error. */
    if (r->action == S3_GET && r->status / 100 == 2 && (r->has_etag || !ret->has_error))
        return judge_range(r, reterr);
    if (r->status / 100 != 2 || ret->has_error)
        return judge_error(r, ret, reterr);
    if (r->is_refused)
        return (struct s3_verdict){ why(reterr, ERR_IO, "the response is too large"), true };
    if (is_parsed && is_expected_result(r, ret))
        return (struct s3_verdict){ ERR_OK, false };
    /* The server may have ignored the query or the source, so nothing shows that the work was done. */
    if (is_parsed && ret->type == S3_DOCUMENT_NONE && (r->action == S3_DELETE_MANY || r->action == S3_COPY))
        return (struct s3_verdict){ why(reterr, ERR_UNSUPPORTED, "the response has no result"), false };
    return (struct s3_verdict){
        why(reterr, ERR_IO, "the response is not valid for S3 (HTTP %d); check the endpoint", r->status), true
    };
}
