#include "controlplane/aws/iam/sts.h"

#include "common/json.h"
#include "controlplane/aws/iam/iam.h"
#include "controlplane/call/caller.h"
#include "controlplane/call/form.h"
#include "controlplane/call/sts_session.h"

enum { SECONDS_LEAST = 900, SECONDS_MOST = 129600, SECONDS_USUAL = 43200 };

enum { PADDED_BYTES_MAX = 4096 };

const json_t *sts_read_list(struct call *c, const char *member, unsigned most)
{
    const json_t *list = json_object_get(c->body, member);

    if (!list || (json_is_string(list) && !json_string_length(list))) /* how a form sends an empty list */
        return NULL;
    if (json_is_array(list) && json_array_size(list) <= most)
        return list;
    entity_invalid(c, "%s must be a list of at most %u items.", member, most);
    return NULL;
}

void sts_read_common(struct call *c, struct iam_token *t)
{
    t->min_bytes = (size_t)entity_number(c, "MinimumSessionTokenSize", 0, PADDED_BYTES_MAX, 0);
    if (json_object_get(c->body, "SerialNumber") || json_object_get(c->body, "TokenCode"))
        entity_refuse(c, 403, "AccessDenied",
                      "MultiFactorAuthentication failed: SerialNumber and TokenCode are not supported by "
                      "klamm, which has no MFA devices.");
}

void sts_issue(struct call *c, struct iam_token *t)
{
    json_t *credentials = call_refused(c) ? NULL : session_new(c, t);
    json_int_t bytes = (json_int_t)json_string_length(json_object_get(credentials, "SessionToken"));
    json_int_t percent = (100 * bytes + IAM_TOKEN_BYTES_MAX - 1) / IAM_TOKEN_BYTES_MAX;

    if (!credentials)
        return;
    c->answer = json_pack("{s:o, s:I, s:I}", "Credentials", credentials, "SessionTokenSize", bytes,
                          "SessionTokenUtilization", percent);
    if (t->policy || t->tags)
        (void)json_object_set_new(c->answer, "PackedPolicySize", json_integer(percent));
}

/* Nobody needs a permission for it. */
static void get_caller_identity(struct call *c)
{
    c->answer = json_pack("{s:s, s:s, s:s}", "Arn", c->caller->arn, "UserId", c->caller->id,
                          "Account", c->config->account_id);
}

/* Nor for this: the keys may do what the user may. */
static void get_session_token(struct call *c)
{
    json_int_t seconds =
        entity_number(c, "DurationSeconds", SECONDS_LEAST, SECONDS_MOST, SECONDS_USUAL);
    struct iam_token t = { .principal = str_of(c->caller->arn),
                           .role = str_of(c->caller->arn),
                           .expires_ms = c->now_ms + seconds * 1000 };

    if (c->caller->session)
        entity_refuse(c, 403, "AccessDenied",
                      "Cannot call GetSessionToken with session credentials");
    sts_read_common(c, &t);
    sts_issue(c, &t);
}

const struct aws_operation sts_operations[] = {
    READS("GetCallerIdentity", get_caller_identity),
    READS("GetSessionToken", get_session_token, .discloses = true),
    TRANSIENT("AssumeRole", sts_assume_role),
    { .name = NULL },
};

bool sts_refuse_unsigned(struct call *c, struct str form)
{
    struct why ignored;
    json_auto_t *request = form_read(form, &ignored);
    const char *name = json_get_text_or_empty(request, "Action");

    if (strcmp(name, "AssumeRoleWithWebIdentity") == 0 || strcmp(name, "AssumeRoleWithSAML") == 0)
        call_refuse(c, 400, "InvalidAction", "",
                    "The STS operation %s is not supported by klamm. " CALL_SEE_GUIDE, name);
    return call_refused(c);
}
