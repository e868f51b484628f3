/* REST-JSON: the method and the path select the operation. */
#include "api/aws/sigv4.h"
#include "common/text.h"
#include "controlplane/permissions/models.h"
#include "controlplane/rest/dispatch.h"
#include "controlplane/rest/protocols.h"

struct route_match {
    const struct aws_operation *operation;      /* NULL if no route matches */
    struct str parameters[CALL_PARAMETERS_MAX]; /* still escaped */
    bool has_other_method;                      /* no route matches, but one has this path */
};

/* The path is cut before it is unescaped: an ARN's own slashes are %2F. */
static bool match_pattern(const char *pattern, struct str path, struct str *ret_parameters)
{
    struct str p = str_of(pattern + 1);
    unsigned n = 0;

    path = str_make(path.p + 1, path.n - 1);
    while (p.n && path.n) {
        struct str want = uri_cut(&p, '/'), got = uri_cut(&path, '/');

        if (!str_is(want, "{}")) {
            if (!str_eq(want, got))
                return false;
        } else if (!got.n) {
            return false;
        } else {
            ret_parameters[n++] = got;
        }
    }
    return !p.n && !path.n;
}

static struct route_match match_route(const struct aws_service *s, const struct http_request *r)
{
    struct str path = r->path;
    bool has_other_method = false;

    if (path.n > 1 && path.p[path.n - 1] == '/')
        path.n--;
    for (const struct aws_operation *o = s->operations; o->name && str_has_prefix(path, "/"); o++) {
        struct route_match match = { .operation = o };

        if (!match_pattern(o->pattern, path, match.parameters))
            continue;
        if (str_is(r->method, o->method))
            return match;
        has_other_method = true;
    }
    return (struct route_match){ .has_other_method = has_other_method };
}

static const struct aws_operation *find_operation(const struct aws_service *s, const struct http_request *r)
{
    return match_route(s, r).operation;
}

static void unescape_parameters(struct call *c, const struct str parameters[CALL_PARAMETERS_MAX])
{
    for (int i = 0; i < CALL_PARAMETERS_MAX && parameters[i].p; i++) {
        OWNED_BUF plain = { 0 };

        if (uri_decode(parameters[i], false, &plain))
            call_bad(c, "", "The path contains invalid percent-encoding: %.*s", STR_ARG(parameters[i]));
        c->parameters[i] = arena_str(c->arena, str_make((char *)plain.p, plain.n));
    }
}

static void decode_request(struct call *c, const struct http_request *r)
{
    struct route_match match = match_route(c->service, r);

    c->operation = match.operation;
    c->action = c->operation ? c->operation->name : NULL;
    if (match.has_other_method)
        call_refuse(c, 405, "MethodNotAllowedException", "", "Method %.*s is not allowed for this path.",
                    STR_ARG(r->method));
    else if (!c->operation)
        call_refuse(c, 404, "UnknownOperationException", "",
                    "No API operation matches %.*s %.*s. " CALL_SEE_GUIDE, STR_ARG(r->method),
                    STR_ARG(r->path));
    else if (!c->operation->handle)
        call_bad(c, "", "%s is not supported by klamm. " CALL_SEE_GUIDE, c->action);
    else
        unescape_parameters(c, match.parameters);
    if (!call_refused(c))
        dispatch_body(c, r->body);
}

static void send_reply(struct http_request *r, const struct call *c)
{
    if (call_refused(c))
        http_reply_json(r, c->status, c->error_type,
                        json_pack("{s:o, s:o*, s:s*}", "message", call_format_reason(c), "invalidParameter",
                                  c->invalid_parameter[0] ? json_string(c->invalid_parameter) : NULL,
                                  "kafkaError", c->kafka_error));
    else if (c->answer)
        http_reply_json(r, c->status, NULL, json_incref(c->answer));
    else
        http_reply(r, c->status, NULL, NULL, slice_make(NULL, 0));
}

const struct aws_protocol path_protocol = {
    find_operation, decode_request, model_filter_json, send_reply,
    { JSON_AUTHENTICATION_ERRORS, .invalid_request = "BadRequestException",
      .no_dry_run = "BadRequestException", .denied = { 403, "AccessDeniedException", "" } },
};
