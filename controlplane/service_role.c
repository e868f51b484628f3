#include "controlplane/service_role.h"

#include "api/iam/condition_keys.h"
#include "common/json.h"
#include "controlplane/aws/secrets/secrets.h"
#include "controlplane/call/sts_session.h"
#include "controlplane/permissions/permissions.h"
#include "controlplane/rest/services.h"
#include "controlplane/store/access.h"

#define SERVICE_PRINCIPAL "kafka.amazonaws.com"

enum { CALLER_SESSION_MS = 300000 };

static const json_t *find_role(const struct role_use *u)
{
    const char *name = strrchr(u->role_arn, '/');
    const json_t *role = name ? access_find(u->store, "role", name + 1) : NULL;
    OWNED_MEM char *arn = role ? access_arn(u->config->account_id, "role", role) : NULL;

    return arn && strcmp(arn, u->role_arn) == 0 ? role : NULL;
}

static bool trusts_service(const struct role_use *u, const json_t *role)
{
    const struct str account = str_of(u->config->account_id), source = str_of(u->owner_arn);
    const struct str service = str_of(SERVICE_PRINCIPAL), yes = str_of("true");
    const struct iam_key keys[] = {
        { str_of("aws:SourceAccount"), &account, 1 },
        { str_of("aws:SourceArn"), &source, 1 },
        { str_of("aws:PrincipalServiceName"), &service, 1 },
        { str_of("aws:PrincipalIsAWSService"), &yes, 1 },
        { str_of("sts:RoleSessionName"), &account, 1 },
    };
    const struct iam_facts facts = { .now_ms = u->now_ms,
                                     .region = str_of(u->config->region),
                                     .secure = true,
                                     .resource = str_of(u->role_arn),
                                     .resource_tags = json_object_get(role, "tags") };
    struct iam_request request = { .action = str_of("sts:AssumeRole"),
                                   .resource = str_of(u->role_arn),
                                   .principal = service };
    OWNED(iam_policy) trust = NULL;
    OWNED_ARENA arena = { 0 };
    struct why ignored;

    if (iam_policy_parse(str_of(json_get_text_or_empty(role, "trust")), IAM_TRUST_POLICY, &trust, &ignored))
        return false;
    iam_global_keys(&facts, keys, ARRAY_LEN(keys), &arena, &request);
    return iam_decide(&request, &(struct iam_policies){ .resource = trust }).verdict == IAM_ALLOW;
}

static err_t assume_role(const struct role_use *u, const char **ret_id, struct why *reterr)
{
    const json_t *role = u->call ? NULL : find_role(u);

    if (u->call) {
        *ret_id = u->call->caller->id;
        return ERR_OK;
    }
    if (!role)
        return why(reterr, ERR_NOT_FOUND, "The service execution role %.200s does not exist.", u->role_arn);
    if (!trusts_service(u, role))
        return why(reterr, ERR_INVALID,
                   "The trust policy of the service execution role %.200s does not allow sts:AssumeRole for "
                   "the service " SERVICE_PRINCIPAL ".",
                   u->role_arn);
    *ret_id = json_get_text_or_empty(role, "id");
    return ERR_OK;
}

/* As on MSK, the session is named after the account, so a quota for it survives every renewal. */
static struct call begin_call(const struct role_use *u, struct arena *arena, const struct aws_service *s)
{
    const char *account = u->config->account_id;
    struct caller *who = arena_new(arena, struct caller);

    if (u->call)
        return (struct call){ .store = u->store, .config = u->config, .arena = arena, .now_ms = u->now_ms,
                              .service = s, .caller = u->call->caller, .secure = u->call->secure,
                              .access_key = u->call->access_key, .source_ip = u->call->source_ip,
                              .user_agent = u->call->user_agent, .referer = u->call->referer };
    *who = (struct caller){ .role = find_role(u), .role_arn = u->role_arn, .session = true,
                            .issued_ms = u->now_ms };
    who->owner_id = json_get_text_or_empty(who->role, "id");
    who->id = arena_printf(arena, "%s:%s", who->owner_id, account);
    who->arn = arena_printf(arena, "arn:aws:sts::%s:assumed-role/%s/%s", account,
                            json_get_text_or_empty(who->role, "name"), account);
    return (struct call){ .store = u->store, .config = u->config, .arena = arena, .now_ms = u->now_ms,
                          .service = s, .caller = who, .secure = true };
}

static err_t read_secret(const struct role_use *u, const char *secret_arn, struct buf *ret,
                         struct why *reterr)
{
    OWNED_ARENA arena = { 0 };
    struct call c = begin_call(u, &arena, &secrets_service);
    const char *text;
    err_t e = ERR_OK;

    c.body = json_pack("{s:s}", "SecretId", secret_arn);
    if (permissions_check(&c, "GetSecretValue"))
        secret_get_value(&c);
    text = json_string_value(json_object_get(c.answer, "SecretString"));
    if (call_refused(&c) && strcmp(c.error_type, "AccessDeniedException") == 0)
        e = why(reterr, ERR_INVALID, "%s.", c.why.text);
    else if (call_refused(&c))
        e = why(reterr, ERR_INVALID, "The secret %.200s cannot be read: %s", secret_arn, c.why.text);
    else if (!text)
        e = why(reterr, ERR_INVALID, "The secret %.200s is binary; it must be a string.", secret_arn);
    else
        buf_put_text(ret, text);
    json_decref(c.body);
    json_decref(c.answer);
    return e;
}

/* Returns patterns for the managed clusters of a CreateReplicator request, and for their resources. */
static json_t *list_cluster_resources(const json_t *request)
{
    json_t *patterns = json_array(), *side;
    size_t i;

    json_array_foreach (json_object_get(request, "kafkaClusters"), i, side) {
        const char *path =
            strchr(json_get_text_or_empty(json_object_get(side, "amazonMskCluster"), "mskClusterArn"), '/');

        if (path)
            json_array_append_new(patterns, json_sprintf("arn:aws:kafka:*:*:*%s*", path));
    }
    return patterns;
}

/* A node receives the caller's session, so it must work only at the brokers of the request's clusters. A
 * session has only one policy, so an existing one is extended. */
static json_t *build_session_policy(const struct call *c)
{
    const struct caller *who = c->caller;
    json_t *policy = who->session_policy ? json_loads(who->session_policy, 0, NULL)
                                         : json_pack("{s:s, s:{s:s, s:s, s:s}}", "Version", "2012-10-17",
                                                     "Statement", "Effect", "Allow", "Action", "*",
                                                     "Resource", "*");
    json_t *given = json_object_get(policy, "Statement");
    json_t *all = json_pack("[{s:s, s:s, s:s}, {s:s, s:s, s:o}]", "Effect", "Deny", "NotAction",
                            "kafka-cluster:*", "Resource", "*", "Effect", "Deny", "Action", "*",
                            "NotResource", list_cluster_resources(c->body));

    (void)(json_is_array(given) ? json_array_extend(all, given) : json_array_append(all, given));
    json_object_set_new(policy, "Statement", all);
    return policy;
}

static err_t start_session(const struct role_use *u, int64_t expires_ms, json_t **ret, struct why *reterr)
{
    OWNED_ARENA arena = { 0 };
    struct call c = begin_call(u, &arena, &sts_service);
    const struct caller *who = c.caller;
    const char *owner = who->role_arn ? who->role_arn : who->arn;
    json_auto_t *policy = u->call ? build_session_policy(u->call) : NULL;
    struct iam_token token = { .principal = str_of(who->arn), .role = str_of(owner), .policy = policy,
                               .tags = who->session_tags, .source_identity = str_of(who->source_identity),
                               .expires_ms = u->call ? u->now_ms + CALLER_SESSION_MS : expires_ms };
    json_auto_t *credentials = session_new(&c, &token);

    if (!credentials)
        return why(reterr, ERR_INVALID, "No session of %.200s can be started: %s", owner, c.why.text);
    *ret = json_pack("{s:s, s:s, s:s}", "accessKeyId", json_get_text_or_empty(credentials, "AccessKeyId"),
                     "secretAccessKey", json_get_text_or_empty(credentials, "SecretAccessKey"),
                     "sessionToken", json_get_text_or_empty(credentials, "SessionToken"));
    return ERR_OK;
}

const struct role_functions service_role_functions = { assume_role, read_secret, start_session };
