#include "controlplane/rest/unsupported.h"

#include <ctype.h>

#include "common/text.h"
#include "controlplane/aws/cloudwatch/wire_cbor.h"
#include "controlplane/call/form.h"

#define CODE "ServiceNotSupported"
#define JSON_1_0 "application/x-amz-json-1.0"

enum { NAME_BYTES_MAX = 80 };

enum protocol {
    PROTOCOL_REST_JSON,
    PROTOCOL_JSON,
    PROTOCOL_CBOR,
    PROTOCOL_XML, /* query, and REST-XML other than S3's: <ErrorResponse> */
    PROTOCOL_S3,  /* <Error> */
};

/* Product names of the services that MSK configurations commonly use. */
static const struct {
    const char *scope, *title;
} titles[] = {
    { "acm", "Certificate Manager" },
    { "elasticloadbalancing", "Elastic Load Balancing" },
    { "events", "EventBridge" },
    { "firehose", "Data Firehose" },
    { "glue", "Glue" },
    { "kafkaconnect", "MSK Connect" },
    { "lambda", "Lambda" },
    { "route53", "Route 53" },
    { "s3", "S3" },
    { "sns", "SNS" },
    { "ssm", "Systems Manager" },
};

static bool has_content_type(const struct http_request *r, const char *type)
{
    const char *given = http_header(r, "Content-Type");

    return given && str_has_prefix(str_of(given), type);
}

/* Names come from an unauthenticated caller, and go into the answer, a header and the audit log. */
static const char *sanitize(struct arena *a, struct str name)
{
    char *text = arena_printf(a, "%.*s", (int)(name.n < NAME_BYTES_MAX ? name.n : NAME_BYTES_MAX), name.p);

    for (char *p = text; *p; p++)
        if (!isalnum((unsigned char)*p) && !strchr("-_.", *p))
            *p = '?';
    return text;
}

/* Returns the parameter Action of the query protocol, or an empty string. */
static struct str find_action(const struct http_request *r)
{
    static const char key[] = "Action=";
    struct str form = has_content_type(r, "application/x-www-form-urlencoded")
                          ? str_make((const char *)r->body.p, r->body.n)
                          : str_is(r->path, "/") ? r->query : str_of("");

    while (form.n) {
        const char *end = memchr(form.p, '&', form.n);
        size_t n = end ? (size_t)(end - form.p) : form.n;

        if (str_has_prefix(form, key))
            return str_make(form.p + strlen(key), n - strlen(key));
        form = end ? str_make(end + 1, form.n - n - 1) : str_of("");
    }
    return str_of("");
}

static bool is_s3(const struct http_request *r, struct str service)
{
    /* The API that manages the endpoints of S3 on Outposts shares its scope, but is REST-JSON. */
    if (str_is(service, "s3-outposts"))
        return !str_has_prefix(r->path, "/S3Outposts/");
    return str_is(service, "s3") || str_is(service, "s3express") || str_is(service, "s3-object-lambda");
}

static enum protocol detect_protocol(const struct http_request *r, struct str service)
{
    if (is_s3(r, service))
        return str_has_prefix(r->path, "/v20180820/") ? PROTOCOL_XML /* S3 Control */ : PROTOCOL_S3;
    if (http_header(r, "Smithy-Protocol"))
        return PROTOCOL_CBOR;
    if (http_header(r, "X-Amz-Target"))
        return PROTOCOL_JSON;
    if (str_is(service, "route53") || str_is(service, "cloudfront") || find_action(r).n)
        return PROTOCOL_XML;
    return PROTOCOL_REST_JSON;
}

static struct str after_last(struct str s, char separator)
{
    const char *at = memrchr(s.p, separator, s.n);

    return at ? str_make(at + 1, s.n - (size_t)(at + 1 - s.p)) : s;
}

/* Returns an empty string for the REST protocols, whose requests do not name the operation. */
static struct str find_operation(const struct http_request *r, enum protocol protocol)
{
    if (protocol == PROTOCOL_CBOR)
        return after_last(r->path, '/');
    if (protocol == PROTOCOL_JSON)
        return after_last(str_of(http_header(r, "X-Amz-Target")), '.');
    return protocol == PROTOCOL_XML ? find_action(r) : str_of("");
}

static const char *describe_service(struct arena *a, const char *scope)
{
    for (size_t i = 0; i < ARRAY_LEN(titles); i++)
        if (strcmp(scope, titles[i].scope) == 0)
            return arena_printf(a, "%s ('%s')", titles[i].title, scope);
    return arena_printf(a, "'%s'", scope);
}

void unsupported_refuse_service(struct call *c, const struct http_request *r, struct str service)
{
    struct str operation = find_operation(r, detect_protocol(r, service));

    c->other_service = sanitize(c->arena, service);
    c->action = operation.n ? sanitize(c->arena, operation) : NULL;
    call_refuse(c, str_is(r->method, "HEAD") ? 501 : 400, CODE, "",
                "The AWS service %s is not supported by klamm%s. klamm implements MSK ('kafka') and parts of "
                "a few services that MSK depends on. " CALL_SEE_GUIDE,
                describe_service(c->arena, c->other_service),
                c->action ? arena_printf(c->arena, ", so %s was refused", c->action) : "");
}

static void reply_xml(struct http_request *r, const struct call *c, bool is_wrapped)
{
    OWNED_BUF body = { 0 };

    buf_put_text(&body, "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n");
    buf_put_text(&body, is_wrapped ? "<ErrorResponse><Error><Type>Sender</Type>" : "<Error>");
    buf_put_text(&body, "<Code>" CODE "</Code><Message>");
    form_print_text(&body, str_of(c->why.text));
    buf_printf(&body, "</Message>%s<RequestId>%s</RequestId>%s", is_wrapped ? "</Error>" : "", r->id,
               is_wrapped ? "</ErrorResponse>" : "</Error>");
    http_reply(r, c->status, NULL, is_wrapped ? "text/xml" : "application/xml", buf_slice(&body));
}

static void reply_cbor(struct http_request *r, const struct call *c)
{
    static const struct shape text = { .type = SHAPE_STRING };
    static const struct shape_member members[] = { { "__type", &text, true },
                                                   { "message", &text, true },
                                                   { NULL, NULL, false } };
    static const struct shape error = { .type = SHAPE_STRUCTURE, .members = members };
    /* This protocol requires a namespace in the type. */
    json_auto_t *value = json_pack("{s:s, s:s}", "__type", "klamm#" CODE, "message", c->why.text);
    OWNED_BUF body = { 0 };

    wire_cbor_print(&error, value, &body);
    http_answer_header(r, "Smithy-Protocol", "rpc-v2-cbor");
    http_reply(r, c->status, NULL, "application/cbor", buf_slice(&body));
}

static void reply_json(struct http_request *r, const struct call *c, const char *content_type)
{
    /* The message is built from sanitized names, so it needs no escaping. */
    const char *body = arena_printf(c->arena, "{\"__type\":\"" CODE "\",\"message\":\"%s\"}", c->why.text);

    http_reply(r, c->status, CODE, content_type, slice_make(body, strlen(body)));
}

void unsupported_reply(struct http_request *r, const struct call *c)
{
    enum protocol protocol = detect_protocol(r, str_of(c->other_service));

    if (protocol == PROTOCOL_S3)
        http_answer_header(r, "x-amz-request-id", r->id);
    if (str_is(r->method, "HEAD")) {
        http_answer_header(r, "x-amz-error-code", CODE);
        http_answer_header(r, "x-amz-error-message", c->why.text);
    }
    if (protocol == PROTOCOL_S3 || protocol == PROTOCOL_XML)
        reply_xml(r, c, protocol == PROTOCOL_XML);
    else if (protocol == PROTOCOL_CBOR)
        reply_cbor(r, c);
    else if (protocol == PROTOCOL_JSON)
        reply_json(r, c, has_content_type(r, JSON_1_0) ? JSON_1_0 : "application/x-amz-json-1.1");
    else
        reply_json(r, c, "application/json");
}
