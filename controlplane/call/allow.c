#include "controlplane/call/allow.h"

#include "api/iam/policy.h"
#include "common/invariant.h"
#include "common/log.h"
#include "controlplane/call/context.h"
#include "controlplane/call/service.h"
#include "controlplane/store/access.h"

/* Stands for a policy that cannot be read: it might deny anything. */
#define NOTHING                                                                                    \
    "{\"Version\":\"2012-10-17\",\"Statement\":{\"Effect\":\"Deny\",\"Principal\":\"*\","          \
    "\"Action\":\"*\",\"Resource\":\"*\"}}"

/* --- policies --- */

/* Those that are read for one call. */
struct read {
    struct iam_policy **all;
    unsigned n;
    struct iam_policies policies;
};

static void done(struct read *r)
{
    for (unsigned i = 0; i < r->n; i++)
        (void)iam_policy_free(r->all[i]);
}

static const struct iam_policy *keep(struct read *r, const char *text, enum iam_policy_kind kind)
{
    struct why reason = { "" };

    if (!text)
        return NULL;
    if (iam_policy_parse(str_of(text), kind, &r->all[r->n], &reason)) {
        log_event(LOG_ERROR, "policy_unreadable", "reason=\"%s\"", reason.text);
        MUST(!iam_policy_parse(str_of(NOTHING), IAM_RESOURCE_POLICY, &r->all[r->n], &reason));
    }
    return r->all[r->n++];
}

/* A KMS key's policy is of one key alone, as a role's is of one role: its resource says nothing. */
static const struct iam_policy *keep_strict(struct read *r, const char *text)
{
    json_auto_t *document = json_loads(text, 0, NULL);
    json_t *all = json_object_get(document, "Statement"), *s;
    json_auto_t *statements = json_is_array(all) ? json_incref(all) : json_pack("[O*]", all);
    const struct iam_policy *ret;
    char *without;
    size_t i;

    json_array_foreach(statements, i, s)
    {
        json_object_del(s, "Resource");
        json_object_del(s, "NotResource");
    }
    without = json_dumps(document, JSON_COMPACT);
    ret = keep(r, without ? without : "", IAM_TRUST_POLICY);
    mem_free(without);
    return ret;
}

static void read_policies(struct call *c, const struct deed *d, struct read *r)
{
    const struct caller *who = c->caller;
    const json_t *owner = who->user ? who->user : who->role, *text;
    const char *account = c->config->account_id;
    json_auto_t *texts = access_policies(c->store, account, owner);
    size_t i;

    if (who->administrator)
        json_array_append_new(
            texts, json_string(access_policy_text(access_managed("AdministratorAccess"))));
    r->all = arena_array(c->arena, json_array_size(texts) + 3, sizeof(struct iam_policy *));
    json_array_foreach(texts, i, text)(void) keep(r, json_string_value(text), IAM_IDENTITY_POLICY);
    r->policies.identity = (const struct iam_policy *const *)r->all;
    r->policies.identity_n = r->n;
    r->policies.boundary = keep(r, access_boundary(c->store, account, owner), IAM_IDENTITY_POLICY);
    r->policies.session = keep(r, who->session_policy, IAM_IDENTITY_POLICY);
    r->policies.resource = d->policy && d->strict ? keep_strict(r, d->policy)
                                                  : keep(r, d->policy, IAM_RESOURCE_POLICY);
}

/* --- the answer --- */

/* Which policy it was that denied, or that does not allow. */
static const char *reason_of(struct call *c, const struct deed *d, const struct iam_request *r,
                             const struct iam_policies *p, const struct iam_decision *no)
{
    struct iam_policies fewer = *p;
    const char *kind = no->policy == p->resource   ? "a resource-based policy"
                       : no->policy == p->boundary ? "a permissions boundary"
                       : no->policy == p->session  ? "a session policy"
                                                   : "an identity-based policy";

    if (no->verdict == IAM_EXPLICIT_DENY)
        return arena_printf(c->arena, "with an explicit deny in %s", kind);
    kind = "identity-based policy";
    fewer.session = NULL;
    if (iam_decide(r, &fewer).verdict == IAM_ALLOW)
        kind = "session policy";
    fewer.boundary = NULL;
    if (strcmp(kind, "session policy") != 0 && iam_decide(r, &fewer).verdict == IAM_ALLOW)
        kind = "permissions boundary";
    fewer.resource = NULL;
    if (d->strict && *kind == 'i' && iam_decide(r, &fewer).verdict == IAM_ALLOW)
        kind = "resource-based policy";
    return arena_printf(c->arena, "because no %s allows the %s action", kind, d->action);
}

static void deny(struct call *c, const struct deed *d, const char *reason)
{
    const struct aws_errors *errors = &c->service->protocol->errors;

    call_refuse(c, errors->denied.status, errors->denied.type, "",
                "%sUser: %s is not authorized to perform: %s on resource: %s%s%s", errors->denied.preamble,
                c->caller->arn, d->action, d->spoken ? d->spoken : d->resource, d->trust ? "" : " ",
                d->trust ? "" : reason);
}

bool allow(struct call *c, const struct deed *d)
{
    struct read read = { 0 };
    struct iam_decision decision;
    struct iam_request request;
    bool allowed;

    if (c->caller->administrator && !d->trust)
        return true;
    read_policies(c, d, &read);
    context_read(c, d, d->request_tags, &request);
    decision = iam_decide(&request, &read.policies);
    allowed = decision.verdict == IAM_ALLOW || (d->deny_only && decision.verdict == IAM_IMPLICIT_DENY);
    if (!allowed)
        deny(c, d, reason_of(c, d, &request, &read.policies, &decision));
    done(&read);
    return allowed;
}

const char *allow_arn(struct call *c, const char *service, const char *resource)
{
    return arena_printf(c->arena, "arn:aws:%s:%s:%s:%s", service, c->config->region,
                        c->config->account_id, resource);
}

const char *allow_member(const struct call *c, const char *name)
{
    return json_string_value(json_object_get(c->body, name));
}
