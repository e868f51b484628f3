#include "controlplane/rest/dispatch.h"

#include "controlplane/permissions/models.h"
#include "controlplane/permissions/permissions.h"
#include "controlplane/rest/dry.h"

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

void dispatch_refuse_operation(struct call *c, const char *type, const char *name)
{
    if (c->service->refuse_operation)
        c->service->refuse_operation(c, name);
    else
        call_refuse(c, 400, type, "", "The %s operation %.80s is not supported by klamm.", c->service->title,
                    name);
    call_refuse(c, 400, type, "", CALL_SEE_GUIDE);
}

void dispatch_operation(struct call *c)
{
    const struct aws_service *s = c->service;
    bool is_dry = c->dry && c->operation->effect != AWS_READS;

    if (is_dry && !s->has_dry_runs) {
        call_refuse(c, 400, s->protocol->errors.no_dry_run, "",
                    DRY_HEADER ": %s does not support dry runs. No changes were made.", c->operation->name);
        return;
    }
    if (!model_filter(c) || !permissions_check(c, c->operation->name) || (s->admit && !s->admit(c)))
        return;
    if (is_dry)
        dry_run(c);
    else
        c->operation->handle(c);
}
