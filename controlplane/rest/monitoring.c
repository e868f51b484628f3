#include "controlplane/rest/monitoring.h"

#include "common/text.h"
#include "controlplane/aws/cloudwatch/cloudwatch.h"
#include "controlplane/aws/cloudwatch/wire.h"
#include "controlplane/call/allow.h"
#include "controlplane/permissions/permissions.h"
#include "controlplane/rest/dry.h"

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
static const char *read_operation(struct call *c, const struct http_request *r, const json_t *form)
{
    enum wire_protocol protocol = detect_protocol(r);

    if (!str_is(r->method, "POST") && (protocol != WIRE_QUERY || !str_is(r->method, "GET")))
        return NULL;
    if (protocol == WIRE_CBOR)
        return strcmp(http_header(r, "Smithy-Protocol"), CBOR_PROTOCOL) == 0
                   ? strip_prefix(arena_text(c->arena, r->path), CBOR_PATH)
                   : NULL;
    if (!str_is(r->path, "/"))
        return NULL;
    if (protocol == WIRE_JSON)
        return strip_prefix(http_header(r, "X-Amz-Target"), WIRE_SERVICE ".");
    return json_string_value(json_object_get(form, "Action"));
}

static rest_fn find_handler(const char *name)
{
    const struct target_operation *tables[] = { cloudwatch_metric_operations, cloudwatch_alarm_operations };

    for (size_t i = 0; i < ARRAY_LEN(tables); i++)
        for (const struct target_operation *o = tables[i]; o->name; o++)
            if (strcmp(o->name, name) == 0)
                return o->handle;
    return NULL;
}

static bool is_read_only(const char *name)
{
    return text_has_prefix(name, "Describe") || text_has_prefix(name, "List") || text_has_prefix(name, "Get");
}

static void run_operation(struct call *c, const struct shape_operation *o, json_t *request, bool from_text)
{
    struct why reason = { "" };
    err_t e = shape_read(o->input, request, from_text, &c->body, &reason);

    if (e == ERR_NOT_FOUND)
        target_refuse(c, "MissingParameter", "%s", reason.text);
    else if (e)
        target_refuse(c, e == ERR_MALFORMED ? "MalformedInput" : "ValidationError", "%s", reason.text);
    else if (c->dry && !is_read_only(o->name))
        target_refuse(c, "InvalidParameterCombination",
                      DRY_HEADER ": %s does not support dry runs. No changes were made.", o->name);
    else if (!is_read_only(o->name) && store_trouble(c->store))
        call_refuse(c, 503, "ServiceUnavailable", "", "%s", store_trouble(c->store));
    else if (permissions_check(c, o->name))
        find_handler(o->name)(c);
}

void monitoring_dispatch(struct call *c, const struct http_request *r)
{
    enum wire_protocol protocol = detect_protocol(r);
    struct why reason = { "" };
    json_t *request =
        wire_read(protocol, str_is(r->method, "GET") ? slice_make(r->query.p, r->query.n) : r->body, &reason);
    const char *name = read_operation(c, r, request);
    const struct shape_operation *o = name && find_handler(name) ? shape_find_operation(name) : NULL;
    struct wire_format *format = arena_new(c->arena, struct wire_format);

    *format = (struct wire_format){ protocol, o, arena_printf(c->arena, "%s", r->id) };
    c->wire = format;
    c->action = o ? o->name : NULL;
    if (name && !o)
        target_refuse(c, "InvalidAction",
                      "The CloudWatch operation %.80s is not supported by klamm. " CALL_SEE_GUIDE, name);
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
        run_operation(c, o, request, protocol == WIRE_QUERY);
    json_decref(request);
}

int monitoring_status(const struct call *c)
{
    return call_refused(c) ? wire_find_error(c->error_type, c->status).status : c->status;
}

void monitoring_reply(struct http_request *r, const struct call *c)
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
    http_reply(r, monitoring_status(c), NULL, wire_content_type(protocol),
               buf_slice(body.n ? &body : &c->xml));
}
