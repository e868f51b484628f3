#include "controlplane/rest/services.h"

#include "common/text.h"
#include "controlplane/aws/cloudwatch/wire.h"
#include "controlplane/aws/ec2/ec2.h"
#include "controlplane/aws/iam/iam.h"
#include "controlplane/aws/iam/sts.h"
#include "controlplane/aws/logs/operations.h"
#include "controlplane/aws/pca/pca.h"
#include "controlplane/aws/secrets/kms.h"
#include "controlplane/aws/secrets/secrets.h"
#include "controlplane/call/allow.h"
#include "controlplane/call/form.h"
#include "controlplane/fleet/handing.h"
#include "controlplane/fleet/security/book_catalog.h"
#include "controlplane/msk/scaling.h"
#include "controlplane/permissions/models.h"
#include "controlplane/permissions/permissions.h"
#include "controlplane/permissions/table.h"
#include "controlplane/rest/dry.h"

static const struct target_service *const services[] = { [CALL_SCALING] = &scaling_service,
                                                         [CALL_KMS] = &kms_service,
                                                         [CALL_SECRETS] = &secrets_service,
                                                         [CALL_PCA] = &pca_service,
                                                         [CALL_LOGS] = &logs_service };

static const struct target_service *service_of(const struct call *c)
{
    return services[c->service];
}

bool target_is_known(const char *target)
{
    for (size_t i = 0; i < ARRAY_LEN(services); i++)
        if (services[i] && text_has_prefix(target, services[i]->prefix))
            return true;
    return text_has_prefix(target, WIRE_SERVICE ".");
}

static void refuse_operation(struct call *c, const char *type, const char *name)
{
    static const char *const titles[] = { [CALL_STS] = "STS",
                                          [CALL_SCALING] = "Application Auto Scaling",
                                          [CALL_IAM] = "IAM",
                                          [CALL_KMS] = "KMS",
                                          [CALL_SECRETS] = "Secrets Manager",
                                          [CALL_PCA] = "Private CA",
                                          [CALL_LOGS] = "CloudWatch Logs" };

    if (c->service == CALL_EC2)
        ec2_refuse_action(c, name);
    else
        call_refuse(c, 400, type, "", "The %s operation %.80s is not supported by klamm.", titles[c->service],
                    name);
    call_refuse(c, 400, type, "", CALL_SEE_GUIDE);
}

const char *target_operation(const struct call *c)
{
    const char *prefix = service_of(c)->prefix;

    return c->target && strncmp(c->target, prefix, strlen(prefix)) == 0 ? c->target + strlen(prefix)
                                                                        : "";
}

bool target_changes(const struct call *c)
{
    static const char *const reads[] = { "Describe", "List", "Get", "Filter" };

    for (unsigned i = 0; i < ARRAY_LEN(reads); i++)
        if (strncmp(target_operation(c), reads[i], strlen(reads[i])) == 0)
            return false;
    return true;
}

void target_dispatch(struct call *c)
{
    const struct target_operation *o = service_of(c)->operations;
    const char *name = target_operation(c);

    while (o->name && strcmp(name, o->name) != 0)
        o++;
    if (!*name)
        target_refuse(c, "UnknownOperationException",
                      "X-Amz-Target: '%.80s' is not an operation of this service.",
                      c->target ? c->target : "");
    else if (!o->name || !o->handle)
        refuse_operation(c, "UnknownOperationException", name);
    else if (model_filter(c, name) && permissions_check(c, name))
        o->handle(c);
}

json_t *target_refusal(const struct call *c)
{
    const char *message = service_of(c)->message;
    json_t *body = json_pack("{s:s, s:s}", "__type", c->error_type, message, c->why.text);

    return body ? body
                : json_pack("{s:s, s:s}", "__type", c->error_type, message,
                            "The request contains text that is not valid UTF-8.");
}

/* Only MSK's API and what stands beside it in JSON have plans (dry.h). */
static bool changes(struct str action)
{
    static const char *const reads[] = { "Describe", "List", "Get" };

    for (unsigned i = 0; i < ARRAY_LEN(reads); i++)
        if (action.n > strlen(reads[i]) && memcmp(action.p, reads[i], strlen(reads[i])) == 0)
            return false;
    return true;
}

/* Sets c->body and returns the action, or NULL if the call was refused. The form is parsed once, so the
 * last value of a repeated parameter counts everywhere. */
static const char *read_form(struct call *c)
{
    struct why reason = { "" };
    const char *action;

    c->body = form_read(c->query, &reason);
    action = json_string_value(json_object_get(c->body, "Action"));
    if (!c->body)
        call_refuse(c, 400, c->service == CALL_EC2 ? "InvalidParameterValue" : "MalformedInput", "", "%s",
                    reason.text);
    else if (!action || !*action)
        call_refuse(c, 400, "MissingAction", "", "The request must contain the parameter Action.");
    else if (c->dry && changes(str_of(action)))
        call_refuse(c, 400, "InvalidParameterCombination", "",
                    DRY_HEADER ": %.80s does not support dry runs. No changes were made.", action);
    return call_refused(c) ? NULL : action;
}

void query_dispatch(struct call *c)
{
    const char *action = read_form(c);
    const struct permission *row = action ? permission_find(c->service, action) : NULL;

    if (action && !row)
        refuse_operation(c, "InvalidAction", action);
    if (!row)
        return;
    c->action = row->operation;
    if (!model_filter(c, c->action) || !permissions_check(c, c->action))
        return;
    if (c->service == CALL_EC2)
        ec2_dispatch(c);
    else if (c->service == CALL_STS)
        sts_dispatch(c);
    else if (handing_refuses(c->fleet, str_of(c->action)))
        call_refuse(c, 409, "LimitExceeded", "",
                    "The users, roles, groups, policies and access keys of this installation have reached "
                    "their size limit of %d MiB. Delete some of them, or remove tags.",
                    BOOK_CATALOG_BYTES_MAX >> 20);
    else
        iam_dispatch(c);
}
