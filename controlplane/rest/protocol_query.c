/* The query protocol and EC2's variant of it: a form in the body or, for GET, in the query. */
#include "common/json.h"
#include "controlplane/call/form.h"
#include "controlplane/permissions/models.h"
#include "controlplane/rest/dispatch.h"
#include "controlplane/rest/protocols.h"

#define XML_DECLARATION "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"
#define XML_TYPE "text/xml;charset=UTF-8"

static struct str get_form(const struct http_request *r)
{
    return str_is(r->method, "POST") ? str_make((const char *)r->body.p, r->body.n) : r->query;
}

static const struct aws_operation *find_operation(const struct aws_service *s, const struct http_request *r)
{
    struct why ignored;
    json_auto_t *form = form_read(get_form(r), &ignored);

    return service_find_operation(s, json_get_text(form, "Action"));
}

/* Everything reads the parsed form, so the last value of a repeated parameter counts everywhere. */
static void decode_form(struct call *c, const struct http_request *r, const char *malformed_type)
{
    struct why reason = { "" };
    const char *name;

    if (!str_is(r->path, "/")) {
        call_refuse(c, 404, "InvalidAction", "",
                    "The path %.*s was not found. Send requests for this service to the path /.",
                    (int)(r->path.n < 80 ? r->path.n : 80), r->path.p);
        return;
    }
    c->query = get_form(r);
    c->body = form_read(c->query, &reason);
    name = json_get_text_or_empty(c->body, "Action");
    c->operation = service_find_operation(c->service, name);
    if (!c->body)
        call_refuse(c, 400, malformed_type, "", "%s", reason.text);
    else if (!*name)
        call_refuse(c, 400, "MissingAction", "", "The request must contain the parameter Action.");
    else if (!c->operation)
        dispatch_refuse_operation(c, "InvalidAction", name);
    else
        c->action = c->operation->name;
}

static void decode_query(struct call *c, const struct http_request *r)
{
    decode_form(c, r, "MalformedInput");
}

static void decode_ec2(struct call *c, const struct http_request *r)
{
    decode_form(c, r, "InvalidParameterValue");
}

static void put_error(struct buf *b, const struct call *c)
{
    buf_printf(b, "<Code>%s</Code><Message>", c->error_type);
    form_print_text(b, str_of(c->why.text));
    buf_put_text(b, "</Message></Error>");
}

static void reply_query(struct http_request *r, const struct call *c)
{
    OWNED_BUF b = { 0 };

    if (call_refused(c)) {
        buf_printf(&b, XML_DECLARATION "<ErrorResponse xmlns=\"%s\"><Error><Type>Sender</Type>",
                   c->service->xml_namespace);
        put_error(&b, c);
        buf_printf(&b, "<RequestId>%s</RequestId></ErrorResponse>", r->id);
    } else {
        buf_printf(&b, XML_DECLARATION "<%sResponse xmlns=\"%s\">", c->action, c->service->xml_namespace);
        if (c->answer) {
            buf_printf(&b, "<%sResult>", c->action);
            form_print(c->answer, &b);
            buf_printf(&b, "</%sResult>", c->action);
        }
        buf_printf(&b, "<ResponseMetadata><RequestId>%s</RequestId></ResponseMetadata></%sResponse>", r->id,
                   c->action);
    }
    http_reply(r, c->status, NULL, XML_TYPE, buf_slice(&b));
}

static void reply_ec2(struct http_request *r, const struct call *c)
{
    OWNED_BUF b = { 0 };

    if (call_refused(c)) {
        buf_put_text(&b, XML_DECLARATION "<Response><Errors><Error>");
        put_error(&b, c);
        buf_printf(&b, "</Errors><RequestID>%s</RequestID></Response>", r->id);
    } else {
        buf_printf(&b, XML_DECLARATION "<%sResponse xmlns=\"%s\"><requestId>%s</requestId>", c->action,
                   c->service->xml_namespace, r->id);
        buf_put(&b, c->xml.p, c->xml.n);
        buf_printf(&b, "</%sResponse>", c->action);
    }
    http_reply(r, c->status, NULL, XML_TYPE, buf_slice(&b));
}

const struct aws_protocol query_protocol = {
    find_operation, decode_query, model_filter_json, reply_query,
    { QUERY_ERRORS, .expired_token = "ExpiredToken", .unknown_key = { 403, "InvalidClientTokenId", "" },
      .denied = { 403, "AccessDenied", "" } },
};

const struct aws_protocol ec2_protocol = {
    find_operation, decode_ec2, model_filter_ec2, reply_ec2,
    { QUERY_ERRORS, .expired_token = "ExpiredToken", .unknown_key = { 401, "AuthFailure", "" },
      .denied = { 403, "UnauthorizedOperation", "You are not authorized to perform this operation. " } },
};
