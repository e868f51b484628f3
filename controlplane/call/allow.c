#include "controlplane/call/allow.h"

#include <time.h>

#include "api/iam/policy.h"
#include "common/invariant.h"
#include "common/log.h"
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
    json_t *document = json_loads(text, 0, NULL), *all = json_object_get(document, "Statement"),
           *statements = json_is_array(all) ? json_incref(all) : json_pack("[O*]", all), *s;
    const struct iam_policy *ret;
    char *without;
    size_t i;

    json_array_foreach(statements, i, s)
    {
        json_object_del(s, "Resource");
        json_object_del(s, "NotResource");
    }
    json_decref(statements);
    without = json_dumps(document, JSON_COMPACT);
    ret = keep(r, without ? without : "", IAM_TRUST_POLICY);
    json_decref(document);
    mem_free(without);
    return ret;
}

static void read_policies(struct call *c, const struct deed *d, struct read *r)
{
    const struct caller *who = c->caller;
    const json_t *owner = who->user ? who->user : who->role, *text;
    const char *account = c->config->account_id;
    json_t *texts = access_policies(c->store, account, owner);
    size_t i;

    if (who->administrator)
        json_array_append_new(
            texts, json_string(access_policy_text(access_managed("AdministratorAccess"))));
    r->all = arena_array(c->arena, json_array_size(texts) + 3, sizeof(struct iam_policy *));
    json_array_foreach(texts, i, text)(void) keep(r, json_string_value(text), IAM_IDENTITY_POLICY);
    json_decref(texts);
    r->policies.identity = (const struct iam_policy *const *)r->all;
    r->policies.identity_n = r->n;
    r->policies.boundary = keep(r, access_boundary(c->store, account, owner), IAM_IDENTITY_POLICY);
    r->policies.session = keep(r, who->session_policy, IAM_IDENTITY_POLICY);
    r->policies.resource = d->policy && d->strict ? keep_strict(r, d->policy)
                                                  : keep(r, d->policy, IAM_RESOURCE_POLICY);
}

/* --- the request's context --- */

struct context {
    struct call *c;
    struct iam_key *keys;
    unsigned n;
};

static void put_n(struct context *x, const char *name, const struct str *values, unsigned n)
{
    x->keys[x->n++] = (struct iam_key){ str_of(name), values, n };
}

static void put(struct context *x, const char *name, const char *value)
{
    struct str *one = arena_new(x->c->arena, struct str);

    *one = str_of(value);
    if (value)
        put_n(x, name, one, 1);
}

/* aws:ResourceTag/team for each of {"team": ..}. */
static void put_tags(struct context *x, const char *prefix, const json_t *tags)
{
    const char *key;
    json_t *value;

    json_object_foreach ((json_t *)(uintptr_t)tags, key, value)
        put(x, arena_printf(x->c->arena, "%s/%s", prefix, key), json_string_value(value));
}

static void put_tag_keys(struct context *x, const json_t *tags)
{
    struct str *keys = arena_array(x->c->arena, json_object_size(tags) + 1, sizeof(*keys));
    unsigned n = 0;
    const char *key;
    json_t *value;

    json_object_foreach ((json_t *)(uintptr_t)tags, key, value)
        keys[n++] = str_of(key);
    if (n)
        put_n(x, "aws:TagKeys", keys, n);
}

static const char *now_text(struct call *c)
{
    time_t seconds = c->now_ms / 1000;
    struct tm tm;
    char text[32];

    gmtime_r(&seconds, &tm);
    (void)strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%SZ", &tm);
    return arena_printf(c->arena, "%s", text);
}

static void put_caller(struct context *x)
{
    struct call *c = x->c;
    const struct caller *who = c->caller;
    const json_t *owner = who->user ? who->user : who->role;

    put(x, "aws:PrincipalAccount", c->config->account_id);
    put(x, "aws:PrincipalArn", who->role ? who->role_arn : who->arn);
    put(x, "aws:PrincipalType", who->role ? "AssumedRole" : "User");
    put(x, "aws:userid", who->id);
    if (!who->role)
        put(x, "aws:username",
            who->user ? json_string_value(json_object_get(who->user, "name")) : who->id);
    put_tags(x, "aws:PrincipalTag", who->session_tags);
    put_tags(x, "aws:PrincipalTag", json_object_get(owner, "tags"));
}

static void put_request(struct context *x)
{
    struct call *c = x->c;

    put(x, "aws:CurrentTime", now_text(c));
    put(x, "aws:EpochTime", arena_printf(c->arena, "%lld", (long long)c->now_ms / 1000));
    put(x, "aws:RequestedRegion", c->config->region);
    put(x, "aws:SecureTransport", c->secure ? "true" : "false");
    put(x, "aws:SourceIp", c->source_ip);
}

/* Tags that a call gives: {"a": "b"}, or a list of {Key, Value}. NULL: none; else a new object. */
static json_t *tags_given(struct call *c)
{
    const json_t *given = json_object_get(c->body, "tags"), *tag;
    json_t *tags;
    size_t i;

    if (json_is_object(given))
        return json_deep_copy(given);
    tags = json_object();
    json_array_foreach(json_object_get(c->body, "Tags"), i, tag)
    {
        const char *key = json_string_value(json_object_get(tag, "Key")),
                   *kms = json_string_value(json_object_get(tag, "TagKey"));
        json_t *value = json_object_get(tag, key ? "Value" : "TagValue");

        if (key || kms)
            json_object_set(tags, key ? key : kms, value);
    }
    return tags;
}

static void read_context(struct call *c, const struct deed *d, const json_t *given,
                         struct iam_request *r)
{
    const struct caller *who = c->caller;
    const json_t *owner = who->user ? who->user : who->role;
    size_t most = 16 + json_object_size(json_object_get(owner, "tags")) +
                  json_object_size(who->session_tags) + json_object_size(d->tags) +
                  json_object_size(given) + d->more_n;
    struct context x = { c, arena_array(c->arena, most, sizeof(struct iam_key)), 0 };

    put_caller(&x);
    put_request(&x);
    put_tags(&x, "aws:ResourceTag", d->tags);
    put_tags(&x, "aws:RequestTag", given);
    put_tag_keys(&x, given);
    for (unsigned i = 0; i < d->more_n; i++)
        x.keys[x.n++] = d->more[i];
    *r = (struct iam_request){ .action = str_of(d->action),
                               .resource = str_of(d->resource),
                               .principal = str_of(who->arn),
                               .role = str_of(who->role_arn),
                               .keys = x.keys,
                               .keys_n = x.n };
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
    const char *sentence =
        arena_printf(c->arena, "User: %s is not authorized to perform: %s on resource: %s%s%s",
                     c->caller->arn, d->action, d->spoken ? d->spoken : d->resource,
                     d->trust ? "" : " ", d->trust ? "" : reason);

    switch (c->service) {
    case CALL_KAFKA:
        call_refuse(c, 403, "AccessDeniedException", "", "%s", sentence);
        break;
    case CALL_SCALING:
    case CALL_KMS:
    case CALL_SECRETS:
    case CALL_PCA:
        call_refuse(c, 400, "AccessDeniedException", "", "%s", sentence);
        break;
    case CALL_EC2:
        call_refuse(c, 403, "UnauthorizedOperation", "",
                    "You are not authorized to perform this operation. %s", sentence);
        break;
    case CALL_STS:
    case CALL_IAM:
        call_refuse(c, 403, "AccessDenied", "", "%s", sentence);
        break;
    }
}

bool allow(struct call *c, const struct deed *d)
{
    struct read read = { 0 };
    struct iam_decision decision;
    struct iam_request request;
    json_t *given;

    if (c->caller->administrator && !d->trust)
        return true;
    given = tags_given(c);
    read_policies(c, d, &read);
    read_context(c, d, given, &request);
    decision = iam_decide(&request, &read.policies);
    if (decision.verdict != IAM_ALLOW)
        deny(c, d, reason_of(c, d, &request, &read.policies, &decision));
    done(&read);
    json_decref(given);
    return decision.verdict == IAM_ALLOW;
}

struct deed allow_operation(struct call *c, const char *service, const char *operation)
{
    return (struct deed){ .action = arena_printf(c->arena, "%s:%s", service, operation), .resource = "*" };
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

bool allow_has_prefix(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}
