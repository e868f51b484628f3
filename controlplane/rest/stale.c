#include "controlplane/rest/stale.h"

#include "controlplane/call/caller.h"
#include "controlplane/rest/protocols.h"

static void refuse_as_unavailable(struct call *c, const char *detail)
{
    const char *trouble = store_trouble(c->store);
    bool has_suffix = c->service->protocol == &path_protocol || c->service->protocol == &target_protocol;

    call_refuse(c, 503, has_suffix ? "ServiceUnavailableException" : "ServiceUnavailable", "",
                "%s Its copy of the data may be out of date%s", trouble ? trouble : "", detail);
}

/* The keys of klammd.yaml are not in the store. */
void stale_check_call(struct call *c)
{
    if (!c->caller->administrator && (c->operation->discloses || c->operation->effect == AWS_TRANSIENT))
        refuse_as_unavailable(c, ", so it cannot confirm that the caller still has access.");
}

void stale_revise_refusal(struct call *c)
{
    const struct aws_errors *errors = &c->service->protocol->errors;
    OWNED_MEM char *detail = NULL;

    if (!call_refused(c) || c->status >= 500 || c->other_service ||
        strcmp(c->error_type, errors->missing_signature) == 0 ||
        strcmp(c->error_type, errors->incomplete_signature) == 0 ||
        strcmp(c->error_type, errors->wrong_signature) == 0)
        return;
    detail = mem_printf(", and gave this result: %s", c->why.text);
    c->error_type = NULL;
    c->status = 200;
    c->why.text[0] = c->invalid_parameter[0] = '\0';
    refuse_as_unavailable(c, detail);
}
