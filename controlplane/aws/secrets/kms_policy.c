/* Checks of a new key policy. */
#include "controlplane/aws/secrets/kms.h"
#include "controlplane/call/new_policy.h"
#include "controlplane/spec/policy.h"

#define MALFORMED "MalformedPolicyDocumentException"

/* Whether the statement's Resource or NotResource element selects the key. */
static bool covers_key(const json_t *statement, const char *arn)
{
    const char *element = json_object_get(statement, "Resource") ? "Resource" : "NotResource";
    json_auto_t *document = json_pack("{s:{s:s, s:s, s:O}}", "Statement", "Effect", "Allow", "Action", "*",
                                      element, json_object_get(statement, element));
    const struct iam_request request = { .action = str_of("kms:DescribeKey"), .resource = str_of(arn) };
    OWNED(iam_policy) policy = NULL;
    const struct iam_policy *policies[1];
    struct why reason;
    err_t e = iam_policy_read(document, IAM_IDENTITY_POLICY, &policy, &reason);

    if (e)
        return false;
    policies[0] = policy;
    return iam_decide(&request, &(struct iam_policies){ .identity = policies, .identity_n = 1 }).verdict ==
           IAM_ALLOW;
}

/* Key policies are evaluated without their resources (allow.h), so a statement about another resource would
 * apply to this key. On AWS it has no effect. */
static void check_resources(struct call *c, const char *arn, const char *policy)
{
    json_t *document = json_loads(policy, 0, NULL), *all = json_object_get(document, "Statement");
    size_t n = json_is_array(all) ? json_array_size(all) : 1;

    for (size_t i = 0; i < n; i++)
        if (!covers_key(json_is_array(all) ? json_array_get(all, i) : all, arn))
            target_refuse(c, MALFORMED,
                          "Policy: the Resource of statement %zu does not include this key. In a key policy, "
                          "use \"Resource\": \"*\".",
                          i);
    json_decref(document);
}

static void check_lockout(struct call *c, const char *arn, const json_t *key)
{
    struct deed d = kms_deed(c, "kms:PutKeyPolicy", arn, key);
    struct call trial = *c;

    if (!allow(&trial, &d))
        target_refuse(c, MALFORMED,
                      "The new key policy will not allow you to update the key policy in the future. To "
                      "apply it anyway, set BypassPolicyLockoutSafetyCheck.");
}

const char *kms_accept_policy(struct call *c, const char *policy)
{
    struct refusal refusal = { 0 };
    struct why reason;

    if (!policy_check(policy, &refusal)) {
        target_refuse(c, MALFORMED, "%s", refusal.why.text);
        return NULL;
    }
    policy = new_policy_accept(c, policy, IAM_RESOURCE_POLICY, &reason);
    if (!policy)
        target_refuse(c, MALFORMED, "%s", reason.text);
    return policy;
}

bool kms_set_policy(struct call *c, const char *arn, json_t *key, const char *policy)
{
    bool bypass = target_bool(c, "BypassPolicyLockoutSafetyCheck", false);

    policy = kms_accept_policy(c, policy);
    if (policy)
        check_resources(c, arn, policy);
    if (call_refused(c))
        return false;
    json_object_set_new(key, "policy", json_string(policy));
    if (!bypass)
        check_lockout(c, arn, key);
    return !call_refused(c);
}
