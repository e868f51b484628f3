/* The resource policy of a secret. */
#include "api/iam/public.h"
#include "controlplane/aws/secrets/kms.h"
#include "controlplane/aws/secrets/secrets.h"

/* Returns the ARN of the request's secret, or NULL if the call was refused. */
static const char *find_secret(struct call *c, bool deleted, const char *unknown_policy_error)
{
    const char *name = target_text(c, "PolicyName", false);

    if (name && strcmp(name, "default") != 0)
        target_refuse(c, unknown_policy_error, "PolicyName: a secret has only one policy, named default.");
    return call_refused(c) ? NULL : secret_find(c, deleted);
}

void secret_get_policy(struct call *c)
{
    const char *arn = find_secret(c, true, "ResourceNotFoundException");
    json_t *policy = arn ? json_object_get(document_find(c, arn), "policy") : NULL;

    if (arn)
        c->answer =
            secret_told(c, arn, policy ? json_pack("{s:O}", "ResourcePolicy", policy) : json_object());
}

static void refuse_public(struct call *c, const char *policy)
{
    json_auto_t *document = json_loads(policy, 0, NULL);
    size_t statement;

    if (iam_policy_is_public(document, &statement))
        target_refuse(c, "PublicPolicyException",
                      "BlockPublicPolicy is set, and statement %zu of the resource policy grants broad "
                      "access to the secret. Name specific principals, or add a condition that limits them, "
                      "such as aws:PrincipalAccount.",
                      statement);
}

void secret_put_policy(struct call *c)
{
    const char *arn = find_secret(c, false, "InvalidParameterException"),
               *policy = json_string_value(json_object_get(c->body, "ResourcePolicy"));
    bool block = target_bool(c, "BlockPublicPolicy", false);

    if (policy)
        policy = kms_accept_policy(c, policy);
    else
        secret_wrong(c, "ResourcePolicy: must be a string.");
    if (policy && block)
        refuse_public(c, policy);
    if (call_refused(c))
        return;
    document_put(c, arn, document_with(document_find(c, arn), json_pack("{s:s}", "policy", policy)));
    c->answer = secret_told(c, arn, json_object());
}

void secret_delete_policy(struct call *c)
{
    const char *arn = find_secret(c, false, "InvalidParameterException");

    if (!arn)
        return;
    document_put(c, arn, document_copy_without(document_find(c, arn), "policy"));
    c->answer = secret_told(c, arn, json_object());
}
