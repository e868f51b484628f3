#include "controlplane/aws/cloudwatch/wire.h"

#include <math.h>
#include <time.h>

#include "common/mem.h"
#include "controlplane/aws/cloudwatch/wire_cbor.h"
#include "controlplane/call/form.h"

#define XML_NAMESPACE "http://monitoring.amazonaws.com/doc/2010-08-01/"

/* GetMetricData takes 500 queries, with names like Q.member.1.MetricStat.Metric.Dimensions.member.1.Name. */
enum { QUERY_PAIRS_MAX = 10000, QUERY_DEPTH_MAX = 9 };

static const struct wire_error errors[] = {
    { "AccessDenied", "AccessDeniedException", 403 },
    { "IncompleteSignature", "IncompleteSignatureException", 400 },
    { "InternalServiceError", "InternalServiceFault", 500 },
    { "InvalidAction", "UnknownOperationException", 400 },
    { "InvalidClientTokenId", "UnrecognizedClientException", 403 },
    { "InvalidFormat", "InvalidFormatFault", 400 },
    { "InvalidParameterCombination", "InvalidParameterCombinationException", 400 },
    { "InvalidParameterValue", "InvalidParameterValueException", 400 },
    { "LimitExceeded", "LimitExceededFault", 400 },
    { "MalformedInput", "SerializationException", 400 },
    { "MissingParameter", "MissingRequiredParameterException", 400 },
    { "ResourceNotFound", "ResourceNotFound", 404 },
    { "ResourceNotFoundException", "ResourceNotFoundException", 404 },
    { "SignatureDoesNotMatch", "InvalidSignatureException", 403 },
    { "Throttling", "ThrottlingException", 400 },
    { "ValidationError", "ValidationException", 400 },
};

static const struct shape text_shape = { .type = SHAPE_STRING };
static const struct shape_member error_members[] = {
    { "__type", &text_shape, true }, { "message", &text_shape, false }, { "Message", &text_shape, false },
    { NULL, NULL, false },
};
static const struct shape error_shape = { .type = SHAPE_STRUCTURE, .members = error_members };
static const struct shape empty_shape = { .type = SHAPE_STRUCTURE, .members = &error_members[3] };

json_t *wire_read(enum wire_protocol protocol, struct slice body, struct why *reterr)
{
    json_error_t error;
    json_t *value;

    if (!body.n)
        return json_object();
    if (protocol == WIRE_QUERY)
        return form_read_limited(str_make((const char *)body.p, body.n), QUERY_PAIRS_MAX, QUERY_DEPTH_MAX,
                                 reterr);
    if (protocol == WIRE_CBOR)
        return wire_cbor_read(body, reterr);
    /* Some SDKs print a large double without a fraction or an exponent. */
    value = json_loadb((const char *)body.p, body.n, JSON_REJECT_DUPLICATES | JSON_DECODE_INT_AS_REAL,
                       &error);
    if (!value)
        why(reterr, ERR_MALFORMED, "The request body is not valid JSON: line %d, column %d: %s", error.line,
            error.column, error.text);
    return value;
}

struct wire_error wire_find_error(const char *type, int status)
{
    for (size_t i = 0; i < ARRAY_LEN(errors); i++)
        if (strcmp(type, errors[i].code) == 0 || strcmp(type, errors[i].name) == 0)
            return errors[i];
    return (struct wire_error){ type, type, status };
}

const char *wire_content_type(enum wire_protocol protocol)
{
    static const char *const types[] = {
        [WIRE_QUERY] = "text/xml",
        [WIRE_JSON] = "application/x-amz-json-1.0",
        [WIRE_CBOR] = "application/cbor",
    };

    return types[protocol];
}

static void print_xml_time(struct buf *b, double seconds)
{
    int64_t ms = llround(seconds * 1000);
    time_t whole = (time_t)floor((double)ms / 1000);
    struct tm t = { 0 };
    char text[40] = "";

    if (gmtime_r(&whole, &t))
        strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%S", &t);
    buf_put_text(b, text);
    if (ms != whole * 1000)
        buf_printf(b, ".%03d", (int)(ms - whole * 1000));
    buf_put_u8(b, 'Z');
}

static void print_xml(const char *name, const struct shape *s, json_t *value, struct buf *b)
{
    const char *key;
    json_t *item;

    buf_printf(b, "<%s>", name);
    switch (s->type) {
    case SHAPE_STRING:
        form_print_text(b, str_make(json_string_value(value), json_string_length(value)));
        break;
    case SHAPE_INTEGER:
    case SHAPE_DOUBLE:
        shape_print_double(b, json_number_value(value));
        break;
    case SHAPE_BOOLEAN:
        buf_put_text(b, json_is_true(value) ? "true" : "false");
        break;
    case SHAPE_TIMESTAMP:
        print_xml_time(b, json_number_value(value));
        break;
    case SHAPE_LIST:
        for (size_t i = 0; i < json_array_size(value); i++)
            print_xml("member", s->item, json_array_get(value, i), b);
        break;
    case SHAPE_MAP:
        json_object_foreach (value, key, item) {
            buf_put_text(b, "<entry><key>");
            form_print_text(b, str_of(key));
            buf_put_text(b, "</key>");
            print_xml("value", s->item, item, b);
            buf_put_text(b, "</entry>");
        }
        break;
    case SHAPE_STRUCTURE:
        for (const struct shape_member *m = s->members; m->name; m++)
            if (shape_member_value(m, value))
                print_xml(m->name, m->shape, shape_member_value(m, value), b);
        break;
    }
    buf_printf(b, "</%s>", name);
}

static int append_dump(const char *bytes, size_t n, void *b)
{
    buf_put(b, bytes, n);
    return 0;
}

static void print_json(const struct shape *s, json_t *value, struct buf *b)
{
    const char *separator = "";

    if (s->type == SHAPE_STRUCTURE) {
        buf_put_u8(b, '{');
        for (const struct shape_member *m = s->members; m->name; m++) {
            if (!shape_member_value(m, value))
                continue;
            buf_printf(b, "%s\"%s\":", separator, m->name);
            print_json(m->shape, shape_member_value(m, value), b);
            separator = ",";
        }
        buf_put_u8(b, '}');
    } else if (s->type == SHAPE_LIST) {
        buf_put_u8(b, '[');
        for (size_t i = 0; i < json_array_size(value); i++) {
            buf_put_text(b, i ? "," : "");
            print_json(s->item, json_array_get(value, i), b);
        }
        buf_put_u8(b, ']');
    } else if (json_is_number(value)) {
        size_t start = b->n;

        shape_print_double(b, json_number_value(value));
        /* Without a fraction, botocore would return a double as an int. */
        if (s->type == SHAPE_DOUBLE && !strpbrk(buf_text(b) + start, ".e"))
            buf_put_text(b, ".0");
    } else {
        json_dump_callback(value, append_dump, b, JSON_COMPACT | JSON_ENCODE_ANY);
    }
}

void wire_print_result(const struct wire_format *f, json_t *result, struct buf *ret)
{
    const struct shape_operation *o = f->operation;
    OWNED_BUF wrapper = { 0 };

    if (f->protocol == WIRE_JSON) {
        print_json(o->output ? o->output : &empty_shape, result, ret);
    } else if (f->protocol == WIRE_CBOR) {
        wire_cbor_print(o->output ? o->output : &empty_shape, result, ret);
    } else {
        buf_printf(ret, "<%sResponse xmlns=\"" XML_NAMESPACE "\">", o->name);
        buf_printf(&wrapper, "%sResult", o->name);
        if (o->output)
            print_xml(buf_text(&wrapper), o->output, result, ret);
        buf_printf(ret, "<ResponseMetadata><RequestId>%s</RequestId></ResponseMetadata></%sResponse>",
                   f->request_id, o->name);
    }
}

/* A message can quote invalid input, or be cut within a character. */
static json_t *make_message(const char *message)
{
    json_t *valid = json_string(message);
    OWNED_BUF ascii = { 0 };

    if (valid)
        return valid;
    for (const char *p = message; *p; p++)
        buf_put_u8(&ascii, (uint8_t)*p < 0x80 ? (uint8_t)*p : '?');
    return json_string(buf_text(&ascii));
}

void wire_print_error(enum wire_protocol protocol, const struct wire_error *e, const char *message,
                      const char *request_id, struct buf *ret)
{
    json_auto_t *body = NULL;

    if (protocol == WIRE_QUERY) {
        buf_printf(ret, "<ErrorResponse xmlns=\"" XML_NAMESPACE "\"><Error><Type>%s</Type><Code>%s</Code>",
                   e->status >= 500 ? "Receiver" : "Sender", e->code);
        buf_put_text(ret, "<Message>");
        form_print_text(ret, str_of(message));
        buf_printf(ret, "</Message></Error><RequestId>%s</RequestId></ErrorResponse>", request_id);
        return;
    }
    body = json_pack("{s:s+, s:o}", "__type", "com.amazonaws.cloudwatch#", e->name,
                     strcmp(e->name, "InternalServiceFault") == 0 ? "Message" : "message",
                     make_message(message));
    if (protocol == WIRE_JSON)
        print_json(&error_shape, body, ret);
    else
        wire_cbor_print(&error_shape, body, ret);
}
