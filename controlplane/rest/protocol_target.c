/* JSON 1.1: POST / with the operation in the header X-Amz-Target. */
#include "common/text.h"
#include "controlplane/call/target.h"
#include "controlplane/permissions/models.h"
#include "controlplane/rest/dispatch.h"
#include "controlplane/rest/protocols.h"

/* Returns "" if the header is missing or belongs to another service. */
static const char *read_name(const struct aws_service *s, const struct http_request *r)
{
    const char *target = http_header(r, "X-Amz-Target");

    return target && text_has_prefix(target, s->target_prefix) ? target + strlen(s->target_prefix) : "";
}

static const struct aws_operation *find_operation(const struct aws_service *s, const struct http_request *r)
{
    return service_find_operation(s, read_name(s, r));
}

static void decode_request(struct call *c, const struct http_request *r)
{
    const char *target = http_header(r, "X-Amz-Target"), *name = read_name(c->service, r);
    const char *dot = target ? strrchr(target, '.') : NULL;

    c->action = dot ? dot + 1 : NULL;
    c->operation = service_find_operation(c->service, name);
    if (!str_is(r->path, "/") || !str_is(r->method, "POST"))
        call_refuse(c, 404, "UnknownOperationException", "",
                    "This service accepts only POST requests to the path /.");
    dispatch_body(c, r->body);
    if (call_refused(c) && c->status == 400)
        c->error_type = "SerializationException";
    if (!*name)
        target_refuse(c, "UnknownOperationException",
                      "X-Amz-Target: '%.80s' is not an operation of this service.", target ? target : "");
    else if (!c->operation)
        dispatch_refuse_operation(c, "UnknownOperationException", name);
}

static void send_reply(struct http_request *r, const struct call *c)
{
    json_auto_t *body = call_refused(c) ? json_pack("{s:s, s:o}", "__type", c->error_type,
                                                    c->service->message_member, call_format_reason(c))
                                        : json_incref(c->answer);
    OWNED_MEM char *text = json_dumps(body, JSON_COMPACT);

    http_reply(r, call_refused(c) && c->status < 500 ? 400 : c->status, NULL, "application/x-amz-json-1.1",
               slice_make(text, text ? strlen(text) : 0));
}

const struct aws_protocol target_protocol = {
    find_operation, decode_request, model_filter_json, send_reply,
    { JSON_AUTHENTICATION_ERRORS, .invalid_request = "ValidationException",
      .no_dry_run = "InvalidParameterException", .denied = { 400, "AccessDeniedException", "" } },
};
