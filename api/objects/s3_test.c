#include <netinet/in.h>
#include <stdlib.h>
#include <unistd.h>

#include "api/objects/probe.h"
#include "api/objects/remedy.h"
#include "api/objects/s3_request.h"
#include "common/fs.h"
#include "common/net.h"
#include "tests/lib/object_checks.h"
#include "tests/lib/scripted_http.h"

#define ERROR_XML(code) "<Error><Code>" code "</Code><Message>From the server.</Message></Error>"
#define FAILURE(http_status, code) { .status = (http_status), .body = ERROR_XML(code) }
#define STORED { .status = 200, .headers = "ETag: \"e\"\r\n" }
#define RANGE(range, text) { .status = 206, .headers = "Content-Range: bytes " range "\r\n", .body = (text) }
#define WHOLE(text) { .status = 200, .headers = "ETag: e\r\n", .body = (text) }
#define ABSENT FAILURE(404, "NoSuchKey")
#define COPIED { .status = 200, .body = "<CopyObjectResult><ETag>e</ETag></CopyObjectResult>" }
#define OBJECT(key) "<Contents><Key>" key "</Key><Size>7</Size></Contents>"
#define FOLDER(key) "<CommonPrefixes><Prefix>" key "</Prefix></CommonPrefixes>"
#define LISTING_XML(body) "<ListBucketResult>" body "</ListBucketResult>"
#define NEXT(token) "<IsTruncated>true</IsTruncated><NextContinuationToken>" token "</NextContinuationToken>"
#define LAST "<IsTruncated>false</IsTruncated>"
#define PAGE(text) { .status = 200, .body = LISTING_XML(text) }
#define DELETED(errors) { .status = 200, .body = "<DeleteResult>" errors "</DeleteResult>" }

#define SCRIPT(...)                                                \
    do {                                                           \
        const struct scripted_reply replies[] = { __VA_ARGS__ };   \
        scripted_http_set(server, replies, ARRAY_LEN(replies));    \
    } while (0)
#define assert_requests(n) assert_int_equal(scripted_http_count_requests(server), (n))
#define assert_sent(index, part) assert_non_null(strstr(scripted_http_get_request(server, (index)), (part)))
#define assert_not_sent(index, part) assert_null(strstr(scripted_http_get_request(server, (index)), (part)))

/* Only a hang reaches the long timeout. It exceeds the limit of the whole test program. */
enum { LONG_TIMEOUT_MS = 600000, SHORT_TIMEOUT_MS = 50 };

static struct scripted_http *server;
static struct object_store *store;
static char *endpoint, *credentials_file;
static struct object_store_options options;
static uint8_t got[4];

static void write_credentials(const char *id, const char *more)
{
    OWNED_MEM char *text =
        mem_printf("[default]\naws_access_key_id = %s\naws_secret_access_key = hidden\n%s", id, more);

    assert_ok(fs_put(credentials_file, slice_of_text(text), 0600));
}

static void reopen_store(const char *origin, uint16_t port)
{
    mem_free(endpoint);
    options.endpoint = endpoint = mem_printf("%s:%u", origin, port);
    store = object_store_free(store);
    assert_object_ok(object_store_new(&options, &store, &reason));
}

static int start_server(void **state)
{
    static const char *const variables[] = {
        "KLAMM_CREDENTIALS_FILE", "AWS_ACCESS_KEY_ID", "AWS_SHARED_CREDENTIALS_FILE",
        "AWS_CONFIG_FILE",        "AWS_PROFILE",       "AWS_DEFAULT_PROFILE",
        "AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
        "AWS_CONTAINER_CREDENTIALS_FULL_URI",
    };
    OWNED_MEM char *home = test_dir();

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(variables); i++)
        assert_int_equal(unsetenv(variables[i]), 0);
    assert_int_equal(setenv("HOME", home, 1), 0);
    assert_int_equal(setenv("AWS_EC2_METADATA_DISABLED", "true", 1), 0);
    credentials_file = mem_printf("%s/credentials", home);
    write_credentials("FIRST", "");
    options = (struct object_store_options){ .bucket = "bucket", .prefix = "p", .region = "eu-west-1",
                                             .credentials_file = credentials_file,
                                             .timeout_ms = LONG_TIMEOUT_MS };
    server = scripted_http_start();
    reopen_store("http://127.0.0.1", scripted_http_port(server));
    return 0;
}

static int stop_server(void **state)
{
    (void)state;
    scripted_http_stop(server); /* first, because its thread can still be interrupting the store */
    store = object_store_free(store);
    mem_free(credentials_file);
    return 0;
}

static err_t put_hello(struct why *reterr)
{
    return object_put_bytes(store, "a/b", slice_of_text("hello"), reterr);
}

static err_t get_range(struct why *reterr)
{
    return object_get(store, "a/b", 2, got, sizeof(got), reterr);
}

static bool ignore_child(void *arg, struct str name, int64_t bytes)
{
    (void)arg;
    (void)name;
    (void)bytes;
    return true;
}

static err_t list_folder(struct why *reterr)
{
    return object_list(store, &(struct object_listing){ .folder = "a/", .visit = ignore_child }, reterr);
}

static err_t delete_pair(struct why *reterr)
{
    return object_delete(store, (const char *[]){ "a/1", "a/2" }, 2, reterr);
}

static void requests_are_signed_and_share_a_connection(void **state)
{
    (void)state;
    SCRIPT(STORED, RANGE("2-5/9", "2345"), STORED);
    assert_object_ok(put_hello(&reason));
    assert_object_ok(get_range(&reason));
    assert_object_ok(put_hello(&reason));
    assert_sent(0, "PUT /bucket/p/a/b HTTP/1.1\r\n");
    assert_sent(0, "\r\nContent-MD5: XUFAKrxLKna5cZ2REBfFkg==\r\n");
    assert_sent(0, "\r\nX-Amz-Content-Sha256: UNSIGNED-PAYLOAD\r\n");
    assert_sent(0, "/eu-west-1/s3/aws4_request, SignedHeaders=content-md5;content-type;host;");
    assert_sent(0, "\r\n\r\nhello");
    assert_sent(1, "GET /bucket/p/a/b HTTP/1.1\r\n");
    assert_sent(1, "\r\nRange: bytes=2-5\r\n");
    assert_memory_equal(got, "2345", 4);
    assert_int_equal(scripted_http_count_connections(server), 1);
}

static void a_virtual_hosted_bucket_is_in_the_host_name(void **state)
{
    (void)state;
    options.virtual_hosted = true;
    reopen_store("http://localhost", scripted_http_port(server));
    SCRIPT(STORED, PAGE(LAST));
    assert_object_ok(put_hello(&reason));
    assert_object_ok(list_folder(&reason));
    assert_sent(0, "PUT /p/a/b HTTP/1.1\r\nHost: bucket.localhost:");
    assert_sent(1, "GET /?delimiter=");
}

static void changed_credentials_take_effect(void **state)
{
    (void)state;
    SCRIPT(STORED);
    assert_object_ok(put_hello(&reason));
    write_credentials("SECOND", "aws_session_token = token\n");
    assert_object_ok(put_hello(&reason));
    assert_sent(0, "Credential=FIRST/");
    assert_sent(1, "Credential=SECOND/");
    assert_sent(1, "\r\nX-Amz-Security-Token: token\r\n");
    write_credentials("A B", "");
    assert_object_result(ERR_UNAUTHENTICATED, "invalid character", put_hello(&reason));
    assert_int_equal(unlink(credentials_file), 0);
    assert_object_result(ERR_UNAUTHENTICATED, credentials_file, put_hello(&reason));
    options.credentials_file = NULL;
    reopen_store("http://127.0.0.1", scripted_http_port(server));
    assert_object_result(ERR_UNAUTHENTICATED, "no credentials found", put_hello(&reason));
    assert_requests(2);
}

static void transient_failures_are_retried(void **state)
{
    (void)state;
    SCRIPT(FAILURE(500, "InternalError"), FAILURE(503, "SlowDown"),
           { .status = 200, .headers = "ETag: e\r\n", .body = "  " ERROR_XML("InternalError") }, STORED);
    assert_object_ok(put_hello(&reason));
    assert_sent(3, "\r\n\r\nhello");
    assert_int_equal(scripted_http_count_connections(server), 4);
    assert_int_equal(object_store_count(store).requests[OBJECT_PUT], 4);
    assert_int_equal(object_store_count(store).failures[OBJECT_PUT], 3);
}

static void a_denied_write_is_attempted_twice(void **state)
{
    (void)state;
    SCRIPT(FAILURE(403, "AccessDenied"), STORED);
    assert_object_ok(put_hello(&reason));
    SCRIPT(FAILURE(403, "AccessDenied"));
    assert_object_result(ERR_FORBIDDEN, "AccessDenied", put_hello(&reason));
    assert_requests(2);
}

static void attempts_are_bounded(void **state)
{
    (void)state;
    SCRIPT(FAILURE(503, "SlowDown"));
    assert_object_result(ERR_BUSY, "'a/b': From the server. (HTTP 503 SlowDown); gave up after 4 attempts",
                         put_hello(&reason));
    assert_requests(S3_ATTEMPTS_MAX);
}

static void a_put_is_sent_again_on_a_closed_connection(void **state)
{
    (void)state;
    SCRIPT(STORED, { .fault = SCRIPTED_DROP }, STORED);
    assert_object_ok(put_hello(&reason));
    assert_object_ok(put_hello(&reason));
    assert_sent(2, "\r\n\r\nhello");
}

static void any_web_server_does_not_pass_for_a_store(void **state)
{
    (void)state;
    SCRIPT({ .status = 200 }, { .status = 200, .headers = "ETag: e\r\n", .body = "<html/>" }, STORED);
    assert_object_ok(put_hello(&reason));
    assert_requests(3);
}

static void permanent_failures_name_their_cause(void **state)
{
    static const struct {
        struct scripted_reply reply;
        err_t error;
        const char *text;
    } cases[] = {
        { FAILURE(404, "NoSuchKey"), ERR_NOT_FOUND, "the object does not exist" },
        { FAILURE(404, "NoSuchBucket"), ERR_UNREACHABLE, "the bucket does not exist" },
        { { .status = 404, .body = "<html>" }, ERR_UNREACHABLE, "check the endpoint" },
        { FAILURE(416, "InvalidRange"), ERR_OUT_OF_RANGE, "shorter" },
        { RANGE("2-3/4", "23"), ERR_OUT_OF_RANGE, "only 4 bytes" },
        { FAILURE(403, "AccessDenied"), ERR_FORBIDDEN, "From the server. (HTTP 403 AccessDenied)" },
        { FAILURE(403, "InvalidAccessKeyId"), ERR_UNAUTHENTICATED, "access key ID" },
        { FAILURE(403, "SignatureDoesNotMatch"), ERR_UNAUTHENTICATED, "secret access key" },
        { FAILURE(403, "RequestTimeTooSkewed"), ERR_UNAUTHENTICATED, "clock" },
        { FAILURE(400, "ExpiredToken"), ERR_UNAUTHENTICATED, "expired" },
        { FAILURE(507, "XMinioStorageFull"), ERR_NO_SPACE, "XMinioStorageFull" },
        { FAILURE(400, "Unheard"), ERR_IO, "Unheard" },
        { { .status = 301, .headers = "x-amz-bucket-region: ap-south-1\r\n" }, ERR_UNREACHABLE,
          "region is ap-south-1" },
        { { .status = 400,
            .body = "<Error><Code>AuthorizationHeaderMalformed</Code><Region>us-west-2</Region></Error>" },
          ERR_UNREACHABLE, "region is us-west-2" },
        { { .status = 307, .headers = "Location: /elsewhere\r\n" }, ERR_UNREACHABLE, "redirected" },
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        SCRIPT(cases[i].reply);
        assert_object_result(cases[i].error, cases[i].text, get_range(&reason));
        assert_requests(1);
    }
}

static void a_broken_range_is_read_again(void **state)
{
    (void)state;
    SCRIPT({ 206, "Content-Range: bytes 2-5/9\r\n", "xxxx", .fault = SCRIPTED_CUT }, RANGE("2-5/9", "xx"),
           RANGE("2-5/9", "xxxxx"), RANGE("2-5/*", "2345"));
    assert_object_ok(get_range(&reason));
    assert_memory_equal(got, "2345", 4);
    assert_requests(4);
}

static void another_range_is_never_accepted(void **state)
{
    (void)state;
    SCRIPT({ .status = 200, .body = "0123" }, { .status = 206, .body = "0123" }, RANGE("2-3/9", "23"),
           RANGE("0-3/9", "0123"));
    assert_object_result(ERR_IO, "Content-Range does not match", get_range(&reason));
    assert_requests(4);
}

static void responses_are_bounded(void **state)
{
    OWNED_MEM char *body = mem_printf(LISTING_XML(LAST) "%*s", S3_DOCUMENT_BYTES_MAX, "");
    OWNED_MEM char *headers = mem_printf("A: %040000d\r\nB: %040000d\r\n", 0, 0);

    (void)state;
    SCRIPT({ .status = 200, .body = body }, { .status = 200, .headers = headers, .body = LISTING_XML(LAST) },
           PAGE(LAST));
    assert_object_ok(list_folder(&reason));
    assert_requests(3);
}

static void a_silent_server_times_out(void **state)
{
    (void)state;
    options.timeout_ms = SHORT_TIMEOUT_MS;
    reopen_store("http://127.0.0.1", scripted_http_port(server));
    SCRIPT({ .fault = SCRIPTED_HANG });
    assert_object_result(ERR_TIMEOUT, "silent for 50 ms", put_hello(&reason));
    assert_int_equal(object_store_count(store).failures[OBJECT_PUT], S3_ATTEMPTS_MAX);
}

/* The server has seen the first connection end before it answers on the second. */
static void an_abandoned_attempt_resets_its_connection(void **state)
{
    (void)state;
    options.timeout_ms = 500;
    reopen_store("http://127.0.0.1", scripted_http_port(server));
    SCRIPT({ .fault = SCRIPTED_HANG }, STORED);
    assert_object_ok(put_hello(&reason));
    assert_true(scripted_http_count_resets(server) > 0);
}

static void a_trickling_server_times_out(void **state)
{
    (void)state;
    options.timeout_ms = SHORT_TIMEOUT_MS;
    reopen_store("http://127.0.0.1", scripted_http_port(server));
    SCRIPT({ .status = 200, .fault = SCRIPTED_TRICKLE });
    assert_object_result(ERR_TIMEOUT, "gave up", list_folder(&reason));
}

static void interrupt_store(void *arg)
{
    object_store_interrupt(arg);
}

static void an_interrupt_ends_a_transfer(void **state)
{
    (void)state;
    SCRIPT({ .fault = SCRIPTED_HANG, .notify = interrupt_store, .arg = store });
    assert_object_result(ERR_CLOSED, "interrupted", get_range(&reason));
    assert_int_equal(object_store_count(store).failures[OBJECT_GET], 0);
}

static void an_interrupt_ends_the_backoff(void **state)
{
    (void)state;
    SCRIPT({ .status = 500, .notify = interrupt_store, .arg = store }, { .fault = SCRIPTED_HANG });
    assert_object_result(ERR_CLOSED, "interrupted", get_range(&reason));
    s3_transport_pause(container_of(store, struct s3_store, store)->transport, LONG_TIMEOUT_MS);
}

static void a_closed_port_is_unreachable(void **state)
{
    struct sockaddr_in address = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    (void)state;
    assert_int_equal(bind(fd, (struct sockaddr *)&address, sizeof(address)), 0);
    reopen_store("http://127.0.0.1", net_port(fd));
    assert_object_result(ERR_UNREACHABLE, "the connection failed", put_hello(&reason));
    close(fd);
}

static void tls_failures_name_their_cause(void **state)
{
    (void)state;
    reopen_store("https://127.0.0.1", scripted_http_port(server));
    assert_object_result(ERR_UNREACHABLE, "TLS handshake failed", put_hello(&reason));
}

static void a_listing_follows_pages_and_filters_names(void **state)
{
    (void)state;
    SCRIPT(PAGE(NEXT("t+/=") OBJECT("p/a/") OBJECT("p/a/1") OBJECT("p/a/2")
                OBJECT("p/a/3 x") FOLDER("p/a/4/")),
           { 200, NULL, LISTING_XML(LAST OBJECT("p/a/5") OBJECT("p/a/6")), .fault = SCRIPTED_CUT },
           PAGE(NEXT("u")), PAGE(LAST OBJECT("p/a/5") OBJECT("p/b/8") OBJECT("p/a/9/1") OBJECT("p")));
    assert_listing(store, "a/", "1", "2:7 4/ 5:7");
    assert_sent(0, "GET /bucket?delimiter=%2F&list-type=2&prefix=p%2Fa%2F&start-after=p%2Fa%2F1 HTTP");
    assert_sent(1, "&continuation-token=t%2B%2F%3D HTTP");
    assert_sent(2, "&continuation-token=t%2B%2F%3D HTTP");
    assert_sent(3, "&continuation-token=u HTTP");
}

static void a_listing_that_loops_fails(void **state)
{
    (void)state;
    SCRIPT(PAGE(NEXT("a")), PAGE(NEXT("b")), PAGE(NEXT("c")), PAGE(NEXT("b")), PAGE(LAST));
    assert_object_result(ERR_IO, "does not advance", list_folder(&reason));
}

static void a_failed_listing_is_not_an_empty_folder(void **state)
{
    (void)state;
    SCRIPT({ .status = 200 }, FAILURE(200, "InternalError"), FAILURE(404, "NoSuchKey"));
    assert_object_result(ERR_IO, "NoSuchKey", list_folder(&reason));
    assert_requests(3);
}

static void a_deletion_can_fail_inside_a_200(void **state)
{
    (void)state;
    SCRIPT(DELETED(ERROR_XML("InternalError")), DELETED(ERROR_XML("NoSuchKey")));
    assert_object_ok(delete_pair(&reason));
    assert_sent(1, "POST /bucket?delete= HTTP/1.1\r\n");
    assert_sent(1, "\r\nContent-MD5: ");
    assert_sent(1, "<Object><Key>p/a/1</Key></Object><Object><Key>p/a/2</Key></Object></Delete>");
    SCRIPT(DELETED("<Error><Key>p/a/2</Key><Code>AccessDenied</Code></Error>"));
    assert_object_result(ERR_FORBIDDEN, "key p/a/2", delete_pair(&reason));
    assert_requests(1);
}

static void single_deletions_replace_a_missing_batch_call(void **state)
{
    (void)state;
    SCRIPT(FAILURE(501, "NotImplemented"), FAILURE(404, "NoSuchKey"), { .status = 204 });
    assert_object_ok(delete_pair(&reason));
    assert_sent(1, "DELETE /bucket/p/a/1 HTTP");
    assert_sent(2, "DELETE /bucket/p/a/2 HTTP");
    SCRIPT(FAILURE(404, "NoSuchBucket"));
    assert_object_result(ERR_UNREACHABLE, "bucket does not exist", delete_pair(&reason));
    assert_sent(0, "DELETE /bucket/p/a/1 HTTP");
}

static void single_deletions_follow_any_refusal_of_the_batch_call(void **state)
{
    static const struct scripted_reply refusals[] = {
        FAILURE(400, "InvalidArgument"), FAILURE(400, "InvalidRequest"), FAILURE(400, "MalformedXML"),
        { .status = 403 }, { .status = 404 }, { .status = 405 }, { .status = 413 }, { .status = 200 },
        DELETED(ERROR_XML("NotImplemented")),
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(refusals); i++) {
        reopen_store("http://127.0.0.1", scripted_http_port(server));
        SCRIPT(refusals[i], { .status = 204 });
        assert_object_ok(delete_pair(&reason));
        assert_sent(2, "DELETE /bucket/p/a/2 HTTP");
    }
}

static void a_refusal_of_both_deletions_keeps_the_batch_call(void **state)
{
    (void)state;
    SCRIPT({ .status = 403 }, { .status = 403 }, FAILURE(400, "ExpiredToken"));
    assert_object_result(ERR_FORBIDDEN, "HTTP 403", delete_pair(&reason));
    assert_object_result(ERR_UNAUTHENTICATED, "expired", delete_pair(&reason));
    assert_sent(2, "POST ");
    assert_requests(3);
}

static void a_whole_object_can_arrive_with_status_200(void **state)
{
    (void)state;
    SCRIPT(WHOLE("01234"), { .status = 200, .body = "html" }, WHOLE("0123"));
    assert_object_ok(object_get(store, "a/b", 0, got, sizeof(got), &reason));
    assert_memory_equal(got, "0123", 4);
    assert_requests(3);
    SCRIPT(WHOLE("012"));
    assert_object_result(ERR_OUT_OF_RANGE, "only 3", object_get(store, "a/b", 0, got, sizeof(got), &reason));
    SCRIPT(WHOLE("0123"), { .status = 200, .headers = "Content-Range: bytes 2-5/9\r\n", .body = "2345" });
    assert_object_ok(get_range(&reason));
    assert_memory_equal(got, "2345", 4);
}

static void a_long_retry_outlasts_an_outage(void **state)
{
    (void)state;
    options.retry_ms = LONG_TIMEOUT_MS;
    reopen_store("http://127.0.0.1", scripted_http_port(server));
    SCRIPT(FAILURE(503, "SlowDown"), { .status = 502 }, { .status = 504 }, { .status = 500 },
           FAILURE(403, "AccessDenied"));
    assert_object_result(ERR_FORBIDDEN, "AccessDenied", put_hello(&reason));
    assert_requests(S3_ATTEMPTS_MAX + 1);
}

static err_t put_new_hello(struct why *reterr)
{
    return object_put_new_bytes(store, "a/b", slice_of_text("hello"), reterr);
}

static void a_new_object_is_written_conditionally(void **state)
{
    (void)state;
    SCRIPT(ABSENT, FAILURE(409, "ConditionalRequestConflict"), FAILURE(412, "PreconditionFailed"));
    assert_object_result(ERR_EXISTS, "already exists", put_new_hello(&reason));
    assert_sent(2, "\r\nIf-None-Match: *\r\n");
    SCRIPT(RANGE("0-0/9", "0"), STORED); /* this store would ignore the condition */
    assert_object_result(ERR_EXISTS, "already exists", put_new_hello(&reason));
    assert_requests(1);
}

static void a_plain_put_replaces_a_rejected_condition(void **state)
{
    (void)state;
    SCRIPT(ABSENT, FAILURE(400, "InvalidArgument"), FAILURE(400, "InvalidArgument"));
    assert_object_result(ERR_IO, "InvalidArgument", put_new_hello(&reason));
    SCRIPT(ABSENT, FAILURE(501, "NotImplemented"), STORED, ABSENT, STORED);
    assert_object_ok(put_new_hello(&reason));
    assert_object_ok(put_new_hello(&reason));
    assert_sent(1, "If-None-Match");
    assert_not_sent(2, "If-None-Match");
    assert_not_sent(4, "If-None-Match");
}

static void a_copy_can_fail_inside_a_200(void **state)
{
    (void)state;
    SCRIPT(RANGE("4-4/5", "o"), FAILURE(200, "InternalError"), COPIED);
    assert_object_ok(object_copy(store, "a/b", "c", 5, &reason));
    assert_sent(2, "PUT /bucket/p/c HTTP");
    assert_sent(2, "\r\nX-Amz-Copy-Source: /bucket/p/a/b\r\n");
    assert_sent(2, "\r\nContent-Length: 0\r\n");
    assert_requests(3);
}

static void a_download_replaces_a_missing_copy_call(void **state)
{
    static const struct scripted_reply refusals[] = { FAILURE(501, "NotImplemented"), STORED };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(refusals); i++) {
        SCRIPT(RANGE("4-4/5", "o"), refusals[i], RANGE("0-4/5", "hello"), STORED);
        assert_object_ok(object_copy(store, "a/b", "c", 5, &reason));
        assert_sent(3, "\r\n\r\nhello");
    }
    SCRIPT(RANGE("4-4/5", "o"), refusals[0], ABSENT);
    assert_object_result(ERR_NOT_FOUND, "does not exist", object_copy(store, "a/b", "c", 5, &reason));
}

static void writes_carry_the_encryption_and_large_copies_the_class(void **state)
{
    (void)state;
    options.encryption = "aws:kms";
    options.kms_key_id = "alias/k";
    options.storage_class = "STANDARD_IA";
    reopen_store("http://127.0.0.1", scripted_http_port(server));
    SCRIPT(STORED, ABSENT, STORED, RANGE("131071-131071/131072", "x"), COPIED, DELETED(""));
    assert_object_ok(put_hello(&reason));
    assert_object_ok(put_new_hello(&reason));
    assert_object_ok(object_copy(store, "a/b", "c", OBJECT_STORAGE_CLASS_BYTES_MIN, &reason));
    assert_object_ok(delete_pair(&reason));
    for (size_t i = 0; i < 6; i += 2) {
        assert_sent(i, "\r\nX-Amz-Server-Side-Encryption: aws:kms\r\n");
        assert_sent(i, "\r\nX-Amz-Server-Side-Encryption-Aws-Kms-Key-Id: alias/k\r\n");
        assert_sent(i, ";x-amz-server-side-encryption;");
        assert_not_sent(i + 1, "Encryption"); /* S3 refuses the header in other requests */
    }
    assert_not_sent(0, "Storage-Class");
    assert_sent(4, "\r\nX-Amz-Storage-Class: STANDARD_IA\r\n");
    SCRIPT(FAILURE(400, "InvalidStorageClass"));
    assert_object_result(ERR_IO, "storage class", object_probe(store, &reason));
    assert_sent(0, "\r\nX-Amz-Storage-Class: STANDARD_IA\r\n");
}

static void only_the_configured_proxy_is_used(void **state)
{
    OWNED_MEM char *proxy = mem_printf("http://user:p%%40ss@127.0.0.1:%u", scripted_http_port(server));
    struct why cause;

    (void)state;
    assert_int_equal(setenv("http_proxy", proxy, 1), 0);
    assert_int_equal(setenv("no_proxy", "", 1), 0);
    SCRIPT(STORED);
    assert_object_ok(put_hello(&reason));
    assert_sent(0, "PUT /bucket/");
    assert_int_equal(unsetenv("http_proxy"), 0);
    assert_int_equal(setenv("no_proxy", "*", 1), 0);
    options.proxy = proxy;
    reopen_store("http://127.0.0.1", scripted_http_port(server));
    assert_object_ok(put_hello(&reason));
    assert_sent(1, "PUT http://127.0.0.1:");
    assert_sent(1, "\r\nProxy-Authorization: Basic dXNlcjpwQHNz\r\n");
    reopen_store("https://127.0.0.1", scripted_http_port(server));
    SCRIPT({ .status = 407 });
    assert_object_result(ERR_UNREACHABLE, "the proxy requires", put_hello(&reason));
    assert_sent(0, "CONNECT 127.0.0.1:");
    assert_requests(1);
    SCRIPT({ .status = 403 });
    assert_int_equal(put_hello(&cause), ERR_UNREACHABLE);
    assert_non_null(strstr(object_find_remedy(cause.text), "object_store.proxy"));
    assert_null(strstr(cause.text, "user:"));
}

#define S3_TEST(name) cmocka_unit_test_setup_teardown(name, start_server, stop_server)

TEST_MAIN(S3_TEST(requests_are_signed_and_share_a_connection),
          S3_TEST(a_virtual_hosted_bucket_is_in_the_host_name), S3_TEST(changed_credentials_take_effect),
          S3_TEST(transient_failures_are_retried), S3_TEST(attempts_are_bounded),
          S3_TEST(a_denied_write_is_attempted_twice),
          S3_TEST(a_put_is_sent_again_on_a_closed_connection),
          S3_TEST(any_web_server_does_not_pass_for_a_store),
          S3_TEST(permanent_failures_name_their_cause), S3_TEST(a_broken_range_is_read_again),
          S3_TEST(another_range_is_never_accepted), S3_TEST(responses_are_bounded),
          S3_TEST(a_silent_server_times_out), S3_TEST(a_trickling_server_times_out),
          S3_TEST(an_abandoned_attempt_resets_its_connection),
          S3_TEST(an_interrupt_ends_a_transfer), S3_TEST(an_interrupt_ends_the_backoff),
          S3_TEST(a_closed_port_is_unreachable), S3_TEST(tls_failures_name_their_cause),
          S3_TEST(a_listing_follows_pages_and_filters_names), S3_TEST(a_listing_that_loops_fails),
          S3_TEST(a_failed_listing_is_not_an_empty_folder), S3_TEST(a_deletion_can_fail_inside_a_200),
          S3_TEST(single_deletions_replace_a_missing_batch_call),
          S3_TEST(single_deletions_follow_any_refusal_of_the_batch_call),
          S3_TEST(a_refusal_of_both_deletions_keeps_the_batch_call),
          S3_TEST(a_whole_object_can_arrive_with_status_200), S3_TEST(a_long_retry_outlasts_an_outage),
          S3_TEST(a_new_object_is_written_conditionally), S3_TEST(a_plain_put_replaces_a_rejected_condition),
          S3_TEST(writes_carry_the_encryption_and_large_copies_the_class),
          S3_TEST(only_the_configured_proxy_is_used),
          S3_TEST(a_copy_can_fail_inside_a_200), S3_TEST(a_download_replaces_a_missing_copy_call))
