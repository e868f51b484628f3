#include "controlplane/rest/dispatch.h"

#include "api/aws/sigv4.h"
#include "controlplane/msk/serverless_view.h"
#include "controlplane/permissions/models.h"
#include "controlplane/permissions/permissions.h"
#include "controlplane/rest/dry.h"
#include "controlplane/rest/routes.h"

static void unescape(struct call *c, struct str parameters[ROUTE_PARAMETERS_MAX])
{
    for (int i = 0; i < ROUTE_PARAMETERS_MAX && parameters[i].p; i++) {
        OWNED_BUF plain = { 0 };

        if (uri_decode(parameters[i], false, &plain))
            call_bad(c, "", "The path contains invalid percent-encoding: %.*s", STR_ARG(parameters[i]));
        c->parameters[i] = arena_str(c->arena, str_make((char *)plain.p, plain.n));
    }
}

void dispatch_body(struct call *c, struct slice body)
{
    json_error_t error;

    if (!body.n) {
        c->body = json_object();
        return;
    }
    c->body = json_loadb((const char *)body.p, body.n, JSON_REJECT_DUPLICATES, &error);
    /* jansson quotes the input, which may be a record or a password, and refusals reach the audit log. */
    if (!c->body && strstr(error.text, " near '"))
        *strstr(error.text, " near '") = '\0';
    if (!c->body)
        call_bad(c, "", "The request body is not valid JSON: line %d, column %d: %s",
                 error.line, error.column,
                 error.text);
    else if (!json_is_object(c->body))
        call_bad(c, "", "The request body must be a JSON object.");
}

void dispatch(struct call *c, struct str method, struct str path, struct slice body)
{
    struct str parameters[ROUTE_PARAMETERS_MAX] = { 0 };
    bool path_known;
    const struct route *route = route_find(method, path, parameters, &path_known);

    c->route = route;
    if (!route && path_known)
        call_refuse(c, 405, "MethodNotAllowedException", "", "Method %.*s is not allowed for this path.",
                    STR_ARG(method));
    else if (!route)
        call_refuse(c, 404, "UnknownOperationException", "",
                    "No API operation matches %.*s %.*s. " CALL_SEE_GUIDE, STR_ARG(method), STR_ARG(path));
    else if (!route->handle)
        call_bad(c, "", "%s is not supported by klamm. " CALL_SEE_GUIDE, route->name);
    if (!call_refused(c))
        unescape(c, parameters);
    if (!call_refused(c))
        dispatch_body(c, body);
    if (call_refused(c) || !model_filter(c, route->name) || !permissions_check(c, route->name))
        return;
    if (!serverless_allows(c, route->name))
        return;
    if (c->dry && !str_is(method, "GET"))
        dry_run(c, route->name, route->handle);
    else
        route->handle(c);
}
