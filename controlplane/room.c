#include "controlplane/room.h"

#include <stdlib.h>
#include <strings.h>

#include "common/buf.h"
#include "common/mem.h"
#include "controlplane/aws/cloudwatch/wire.h"
#include "controlplane/call/form.h"
#include "controlplane/rest/api.h"
#include "controlplane/rest/dry.h"
#include "controlplane/store/replica.h"

static bool is_form(const struct http_request *r)
{
    const char *type = http_header(r, "content-type");

    return type && strncasecmp(type, "application/x-www-form-urlencoded", 33) == 0;
}

/* As in a presigned URL of EC2, IAM or STS. */
static bool has_action_in_query(const struct http_request *r)
{
    return str_is(r->path, "/") && r->query.n && memmem(r->query.p, r->query.n, "Action=", 7);
}

static bool is_dry_run(const struct http_request *r)
{
    return str_is(str_of(http_header(r, DRY_HEADER)), "true");
}

/* A leader of a newer release may have an operation that this klammd does not know. */
bool room_is_change(const struct http_request *r)
{
    const struct aws_operation *o = api_find_operation(r);

    return !is_dry_run(r) &&
           (o ? o->effect == AWS_CHANGES : !str_is(r->method, "GET") || has_action_in_query(r));
}

/* In the words of the service that was called. */
void room_refuse(struct http_request *r, int status, const char *reason)
{
    const char *code = status == 503 ? "ServiceUnavailable" : "InternalServerError";
    OWNED_MEM char *type = mem_printf("%sException", code);
    OWNED_MEM char *text = NULL;
    json_t *o;

    if (http_header(r, "smithy-protocol")) {
        struct wire_error e = { code, type, status };
        OWNED_BUF body = { 0 };

        wire_print_error(WIRE_CBOR, &e, reason, r->id, &body);
        http_answer_header(r, "Smithy-Protocol", "rpc-v2-cbor");
        http_reply(r, e.status, NULL, wire_content_type(WIRE_CBOR), buf_slice(&body));
    } else if (http_header(r, "x-amz-target")) {
        o = json_pack("{s:s, s:s}", "__type", type, "message", reason);
        text = json_dumps(o, JSON_COMPACT);
        json_decref(o);
        http_reply(r, status, NULL, "application/x-amz-json-1.1", slice_make(text, text ? strlen(text) : 0));
    } else if (is_form(r) || has_action_in_query(r)) {
        OWNED_BUF xml = { 0 };

        buf_printf(&xml,
                   "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<Response><Errors><Error>"
                   "<Code>%s</Code><Message>",
                   code);
        form_print_text(&xml, str_of(reason));
        buf_put_text(&xml, "</Message></Error></Errors></Response>");
        http_reply(r, status, NULL, "text/xml;charset=UTF-8", buf_slice(&xml));
    } else {
        http_reply_json(r, status, type, json_pack("{s:s}", "message", reason));
    }
}

void room_answer_readiness(struct http_request *r, const char *trouble)
{
    http_reply_json(r, trouble ? 503 : 200, NULL,
                    json_pack("{s:s, s:s*}", "status", trouble ? "unavailable" : "ok", "reason", trouble));
}

/* The AWS SDKs number their attempts. */
static bool is_retry(const struct http_request *r)
{
    const char *header = http_header(r, "amz-sdk-request"), *at = header ? strstr(header, "attempt=") : NULL;

    return at && strtol(at + strlen("attempt="), NULL, 10) > 1;
}

bool room_refuses(struct store *s, struct http_request *r)
{
    const struct aws_operation *o = api_find_operation(r);
    const char *trouble = o && o->effect == AWS_CHANGES && !is_dry_run(r) ? store_trouble(s) : NULL;
    OWNED_MEM char *reason = NULL;

    if (!trouble)
        return false;
    reason = mem_printf("%s Read-only requests still work.%s", trouble,
                        store_is_replica(s) && is_retry(r)
                            ? " An earlier attempt that got no response may have taken effect."
                            : "");
    room_refuse(r, 503, reason);
    return true;
}
