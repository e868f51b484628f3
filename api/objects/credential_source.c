#include "api/objects/credential_source.h"

#include <jansson.h>
#include <stdlib.h>

#include "api/aws/sigv4.h"
#include "api/iam/value.h"
#include "api/objects/options.h"
#include "common/fs.h"
#include "common/net.h"
#include "common/utf8.h"

#define TOKEN_FILE "AWS_WEB_IDENTITY_TOKEN_FILE"
#define RELATIVE_URI "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"
#define FULL_URI "AWS_CONTAINER_CREDENTIALS_FULL_URI"
#define ECS_HOST "169.254.170.2"

enum { TOKEN_BYTES_MAX = 32 << 10, QUOTED_TOKEN_BYTES = 8 };

static const char *get_variable(const char *name, const char *otherwise)
{
    const char *value = getenv(name);

    return value && *value ? value : otherwise;
}

bool credential_source_exists(void)
{
    return get_variable(TOKEN_FILE, get_variable(RELATIVE_URI, get_variable(FULL_URI, NULL))) != NULL;
}

bool credential_is_header_safe(const char *text)
{
    for (; text && *text; text++)
        if ((unsigned char)*text <= ' ' || (unsigned char)*text > '~')
            return false;
    return true;
}

static void wipe_buffer(struct buf *b)
{
    if (b->n)
        explicit_bzero(b->p, b->n);
    buf_done(b);
}

static err_t read_token(const char *path, struct buf *ret, struct why *reterr)
{
    __attribute__((cleanup(wipe_buffer))) struct buf text = { 0 };
    err_t e = fs_read_all(fs_posix(), path, TOKEN_BYTES_MAX, &text);
    struct str token = utf8_trim(str_of(buf_text(&text)));

    if (e || !token.n)
        return why(reterr, ERR_UNAUTHENTICATED, "token file %s: %s", path,
                   e ? fs_error_text(e) : "the file is empty");
    buf_put(ret, token.p, token.n);
    return ERR_OK;
}

static void put_parameter(struct buf *form, const char *name, const char *value)
{
    buf_printf(form, "&%s=", name);
    uri_encode(str_of(value), false, form);
}

static err_t prepare_sts_request(struct credential_request *r, const char *region, struct why *reterr)
{
    const char *endpoint = get_variable("AWS_ENDPOINT_URL_STS", get_variable("AWS_ENDPOINT_URL", NULL));
    const char *role = get_variable("AWS_ROLE_ARN", NULL);

    if (!role)
        return why(reterr, ERR_UNAUTHENTICATED, TOKEN_FILE " is set, but AWS_ROLE_ARN is not");
    if (endpoint && !object_find_url_host(endpoint).n)
        return why(reterr, ERR_UNAUTHENTICATED,
                   "AWS_ENDPOINT_URL_STS or AWS_ENDPOINT_URL must be an https:// or http:// URL");
    if (read_token(get_variable(TOKEN_FILE, ""), &r->token, reterr))
        return ERR_UNAUTHENTICATED;
    r->is_sts = true;
    r->url = endpoint ? mem_strdup(endpoint)
                      : mem_printf("https://sts.%s.amazonaws.com%s/", region,
                                   strncmp(region, "cn-", strlen("cn-")) == 0 ? ".cn" : "");
    buf_put_text(&r->headers, "Content-Type: application/x-www-form-urlencoded");
    buf_put_u8(&r->headers, 0);
    buf_put_text(&r->body, "Action=AssumeRoleWithWebIdentity&Version=2011-06-15");
    put_parameter(&r->body, "RoleArn", role);
    put_parameter(&r->body, "RoleSessionName", get_variable("AWS_ROLE_SESSION_NAME", "klamm"));
    put_parameter(&r->body, "WebIdentityToken", buf_text(&r->token));
    return ERR_OK;
}

/* Without TLS, keys may come only from this machine: from a loopback address, or the agent of ECS or EKS. */
static bool is_safe_container_url(const char *url)
{
    static const char *const hosts[] = { "localhost", "[::1]", ECS_HOST, "169.254.170.23", "[fd00:ec2::23]" };
    struct str host = object_find_url_host(url);
    OWNED_MEM char *name = NULL;

    if (!host.n)
        return false;
    for (size_t i = 0; i < ARRAY_LEN(hosts); i++)
        if (str_is(host, hosts[i]))
            return true;
    name = mem_strndup(host.p, host.n);
    return strncmp(url, "https://", strlen("https://")) == 0 ||
           (net_family(name) == AF_INET && strncmp(name, "127.", strlen("127.")) == 0);
}

static err_t prepare_container_request(struct credential_request *r, struct why *reterr)
{
    const char *path = get_variable(RELATIVE_URI, NULL);
    const char *token_file = get_variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", NULL);

    if (path && *path != '/')
        return why(reterr, ERR_UNAUTHENTICATED, RELATIVE_URI " must begin with '/'");
    r->url = path ? mem_printf("http://" ECS_HOST "%s", path) : mem_strdup(get_variable(FULL_URI, ""));
    if (!is_safe_container_url(r->url))
        return why(reterr, ERR_UNAUTHENTICATED,
                   FULL_URI " must be an https:// URL, or an http:// URL of a loopback, ECS or EKS address");
    if (!token_file)
        buf_put_text(&r->token, get_variable("AWS_CONTAINER_AUTHORIZATION_TOKEN", ""));
    else if (read_token(token_file, &r->token, reterr))
        return ERR_UNAUTHENTICATED;
    if (strpbrk(buf_text(&r->token), "\r\n"))
        return why(reterr, ERR_UNAUTHENTICATED, "the container's authorization token contains a line break");
    if (r->token.n) {
        buf_printf(&r->headers, "Authorization: %s", buf_text(&r->token));
        buf_put_u8(&r->headers, 0);
    }
    return ERR_OK;
}

err_t credential_request_init(struct credential_request *ret, const char *region, struct why *reterr)
{
    *ret = (struct credential_request){ 0 };
    if (!credential_source_exists())
        return why(reterr, ERR_UNAUTHENTICATED,
                   "the environment has none of " TOKEN_FILE ", " RELATIVE_URI " and " FULL_URI);
    return get_variable(TOKEN_FILE, NULL) ? prepare_sts_request(ret, region, reterr)
                                          : prepare_container_request(ret, reterr);
}

void credential_request_done(struct credential_request *r)
{
    mem_free(r->url);
    wipe_buffer(&r->token);
    wipe_buffer(&r->headers);
    wipe_buffer(&r->body);
    *r = (struct credential_request){ 0 };
}

/* A service can quote the token that it rejects. */
static bool quotes_token(const char *message, const struct buf *token)
{
    size_t n = token->n < QUOTED_TOKEN_BYTES ? token->n : QUOTED_TOKEN_BYTES;

    return n && memmem(message, strlen(message), token->p, n);
}

static struct s3_verdict judge_refusal(const struct credential_request *request, int status,
                                       const struct s3_error *error, struct why *reterr)
{
    bool is_transient = status >= 500 || status == 408 || status == 429 ||
                        strcmp(error->code, "IDPCommunicationError") == 0 ||
                        strncmp(error->code, "Throttling", strlen("Throttling")) == 0;
    bool has_message = *error->message && !quotes_token(error->message, &request->token);

    return (struct s3_verdict){ why(reterr, is_transient ? ERR_BUSY : ERR_UNAUTHENTICATED, "%s (HTTP %d%s%s)",
                                    has_message ? error->message : "the request was refused", status,
                                    *error->code ? " " : "", error->code),
                                is_transient };
}

static bool is_valid_field(const char *text)
{
    return text && *text && credential_is_header_safe(text);
}

struct s3_verdict credential_parse_response(const struct credential_request *request, int status,
                                            struct slice body, struct credentials **ret,
                                            int64_t *ret_expiry_ms, struct why *reterr)
{
    static const char *const members[S3_KEY_FIELDS] = { "AccessKeyId", "SecretAccessKey", "Token",
                                                        "Expiration" };
    json_t *json = request->is_sts || !body.n ? NULL : json_loadb((const char *)body.p, body.n, 0, NULL);
    OWNED_S3_DOCUMENT d = { 0 };
    const char *fields[S3_KEY_FIELDS];
    struct s3_verdict verdict = { ERR_OK, false };

    if (request->is_sts)
        (void)s3_parse_document(body, &d); /* a malformed document has no fields */
    for (int i = 0; i < S3_KEY_FIELDS; i++)
        fields[i] = json ? json_string_value(json_object_get(json, members[i])) : d.key_fields[i];
    *ret_expiry_ms = 0;
    if (status != 200) {
        verdict = judge_refusal(request, status, &d.error, reterr);
    } else if (!is_valid_field(fields[S3_KEY_ID]) || !is_valid_field(fields[S3_KEY_SECRET]) ||
               !is_valid_field(fields[S3_KEY_TOKEN]) ||
               (fields[S3_KEY_EXPIRY] && !iam_date_read(str_of(fields[S3_KEY_EXPIRY]), ret_expiry_ms))) {
        verdict = (struct s3_verdict){ why(reterr, ERR_IO, "the response has no valid credentials"), true };
    } else {
        *ret = credentials_new(fields[S3_KEY_ID], fields[S3_KEY_SECRET], fields[S3_KEY_TOKEN]);
    }
    json_decref(json);
    return verdict;
}
