/* Serves CloudWatch's calls in the protocol that the client chose. */
#include "common/text.h"
#include "controlplane/aws/cloudwatch/wire.h"
#include "controlplane/call/target.h"
#include "controlplane/rest/dispatch.h"
#include "controlplane/rest/protocols.h"

#define CBOR_PATH "/service/" WIRE_SERVICE "/operation/"
#define CBOR_PROTOCOL "rpc-v2-cbor"

static enum wire_protocol detect_protocol(const struct http_request *r)
{
    if (http_header(r, "Smithy-Protocol"))
        return WIRE_CBOR;
    return http_header(r, "X-Amz-Target") ? WIRE_JSON : WIRE_QUERY;
}

static const char *strip_prefix(const char *text, const char *prefix)
{
    return text_has_prefix(text, prefix) ? text + strlen(prefix) : NULL;
}

/* Returns NULL if the request does not name an operation in the way that its protocol prescribes. */
static const char *read_operation(struct arena *a, const struct http_request *r, const json_t *form)
{
    enum wire_protocol protocol = detect_protocol(r);

    if (!str_is(r->method, "POST") && (protocol != WIRE_QUERY || !str_is(r->method, "GET")))
        return NULL;
    if (protocol == WIRE_CBOR)
        return strcmp(http_header(r, "Smithy-Protocol"), CBOR_PROTOCOL) == 0
                   ? strip_prefix(arena_text(a, r->path), CBOR_PATH)
                   : NULL;
    if (!str_is(r->path, "/"))
        return NULL;
    if (protocol == WIRE_JSON)
        return strip_prefix(http_header(r, "X-Amz-Target"), WIRE_SERVICE ".");
    return json_string_value(json_object_get(form, "Action"));
}

static json_t *read_request(const struct http_request *r, struct why *reterr)
{
    return wire_read(detect_protocol(r),
                     str_is(r->method, "GET") ? slice_make(r->query.p, r->query.n) : r->body, reterr);
}

static const struct aws_operation *find_operation(const struct aws_service *s, const struct http_request *r)
{
    OWNED_ARENA arena = { 0 };
    struct why ignored;
    json_auto_t *form = detect_protocol(r) == WIRE_QUERY ? read_request(r, &ignored) : NULL;

    return service_find_operation(s, read_operation(&arena, r, form));
}

static void read_members(struct call *c, json_t *request)
{
    struct why reason = { "" };
    err_t e =
        shape_read(c->wire->operation->input, request, c->wire->protocol == WIRE_QUERY, &c->body, &reason);

    if (e == ERR_NOT_FOUND)
        target_refuse(c, "MissingParameter", "%s", reason.text);
    else if (e)
        target_refuse(c, e == ERR_MALFORMED ? "MalformedInput" : "ValidationError", "%s", reason.text);
}

static void decode_request(struct call *c, const struct http_request *r)
{
    struct why reason = { "" };
    json_auto_t *request = read_request(r, &reason);
    const char *name = read_operation(c->arena, r, request);
    struct wire_format *format = arena_new(c->arena, struct wire_format);
    const struct shape_operation *o;

    c->operation = service_find_operation(c->service, name);
    o = c->operation ? shape_find_operation(name) : NULL;
    *format = (struct wire_format){ detect_protocol(r), o, arena_printf(c->arena, "%s", r->id) };
    c->wire = format;
    c->action = o ? o->name : NULL;
    if (name && !o)
        dispatch_refuse_operation(c, "InvalidAction", name);
    else if (http_header(r, "Content-Encoding") && !request)
        target_refuse(c, "InvalidAction", "Compressed requests, which SDKs send for PutMetricData, are not "
                                          "supported by klamm. " CALL_SEE_GUIDE);
    else if (!request)
        target_refuse(c, "MalformedInput", "%s", reason.text);
    else if (!o)
        target_refuse(c, "MissingAction",
                      "The request names no operation. Send POST / with the parameter Action or the header "
                      "X-Amz-Target: " WIRE_SERVICE ".OPERATION, or POST " CBOR_PATH "OPERATION with the "
                      "header Smithy-Protocol: " CBOR_PROTOCOL ".");
    else
        read_members(c, request);
}

static void send_reply(struct http_request *r, const struct call *c)
{
    enum wire_protocol protocol = detect_protocol(r);
    OWNED_BUF body = { 0 };

    if (protocol == WIRE_CBOR)
        http_answer_header(r, "Smithy-Protocol", CBOR_PROTOCOL);
    if (call_refused(c)) {
        struct wire_error e = wire_find_error(c->error_type, c->status);
        const char *fault = e.status >= 500 ? "Receiver" : "Sender";

        if (protocol != WIRE_QUERY)
            http_answer_header(r, "x-amzn-query-error", arena_printf(c->arena, "%s;%s", e.code, fault));
        wire_print_error(protocol, &e, c->why.text, r->id, &body);
    } else if (!c->xml.n) {
        wire_print_result(c->wire, c->answer, &body);
    }
    http_reply(r, c->status, NULL, wire_content_type(protocol), buf_slice(body.n ? &body : &c->xml));
}

const struct aws_protocol cloudwatch_protocol = {
    find_operation, decode_request, NULL, send_reply,
    { QUERY_ERRORS, .expired_token = "ExpiredTokenException",
      .unknown_key = { 403, "InvalidClientTokenId", "" }, .denied = { 403, "AccessDenied", "" } },
};
