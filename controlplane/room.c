#include "controlplane/room.h"

#include <stdlib.h>
#include <strings.h>

#include "common/buf.h"
#include "common/mem.h"
#include "controlplane/aws/cloudwatch/wire.h"
#include "controlplane/call/form.h"
#include "controlplane/store/replica.h"

/* Whether an operation stores nothing. */
static bool reads(const char *operation)
{
    static const char *const words[] = { "Describe", "List", "Get", "Filter", "AssumeRole", "Validate" };

    for (unsigned i = 0; i < ARRAY_LEN(words); i++)
        if (strncmp(operation, words[i], strlen(words[i])) == 0)
            return true;
    return false;
}

/* The action of a form, which any parameter may stand before. */
static bool form_reads(struct slice body)
{
    OWNED_BUF text = { 0 };
    const char *at;

    buf_put_u8(&text, '&');
    buf_put(&text, body.p, body.n);
    at = strstr(buf_text(&text), "&Action=");
    return at && reads(at + strlen("&Action="));
}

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

/* Returns the operation that the path of a CBOR request names, or NULL. */
static const char *find_cbor_operation(const struct http_request *r)
{
    static const char prefix[] = "/service/" WIRE_SERVICE "/operation/";
    size_t n = sizeof(prefix) - 1;

    return r->path.n > n && memcmp(r->path.p, prefix, n) == 0 ? r->path.p + n : NULL;
}

/* KlammSearchRecords uses POST only to keep its filter out of the URL. */
static bool is_record_search(const struct http_request *r)
{
    static const char prefix[] = "/klamm/v1/clusters/", suffix[] = "/records/search";
    size_t before = sizeof(prefix) - 1, after = sizeof(suffix) - 1;

    return str_is(r->method, "POST") && r->path.n > before + after &&
           memcmp(r->path.p, prefix, before) == 0 &&
           memcmp(r->path.p + r->path.n - after, suffix, after) == 0;
}

/* The services beside MSK name their operation in a header, in a form or in the query. */
bool room_is_change(const struct http_request *r)
{
    const char *target = http_header(r, "x-amz-target"), *dry = http_header(r, "x-klamm-dry-run"),
               *dot = target ? strrchr(target, '.') : NULL;

    if ((dry && strcmp(dry, "true") == 0) || str_is(r->path, "/klamm/v1/console/links"))
        return false;
    if (http_header(r, "smithy-protocol") && find_cbor_operation(r))
        return !reads(find_cbor_operation(r));
    if (str_is(r->method, "GET"))
        return has_action_in_query(r) && !form_reads(slice_make(r->query.p, r->query.n));
    if (dot)
        return !reads(dot + 1);
    return !is_record_search(r) && (!is_form(r) || !form_reads(r->body));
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

/* The AWS SDKs number their attempts. */
static bool is_retry(const struct http_request *r)
{
    const char *header = http_header(r, "amz-sdk-request"), *at = header ? strstr(header, "attempt=") : NULL;

    return at && strtol(at + strlen("attempt="), NULL, 10) > 1;
}

bool room_refuses(struct store *s, struct http_request *r)
{
    const char *trouble = room_is_change(r) ? store_trouble(s) : NULL;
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
