#include "controlplane/aws/iam/sts.h"

#include "controlplane/aws/iam/iam.h"
#include "controlplane/call/caller.h"
#include "controlplane/call/sts_session.h"

enum { SECONDS_LEAST = 900, SECONDS_MOST = 129600, SECONDS_USUAL = 43200 };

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
                           .owner_id = str_of(c->caller->owner_id),
                           .expires_ms = c->now_ms + seconds * 1000 };
    json_t *credentials;

    if (c->caller->session)
        entity_refuse(c, 403, "AccessDenied",
                      "Cannot call GetSessionToken with session credentials");
    if (text_of(c->body, "TokenCode"))
        entity_refuse(c, 403, "AccessDenied",
                      "MultiFactorAuthentication failed with invalid MFA one time pass code. ");
    credentials = call_refused(c) ? NULL : session_new(c, &t);
    if (credentials)
        c->answer = json_pack("{s:o}", "Credentials", credentials);
}

static const struct action {
    const char *name;
    rest_fn handle;
} actions[] = {
    { "GetCallerIdentity", get_caller_identity },
    { "GetSessionToken", get_session_token },
    { "AssumeRole", sts_assume_role },
};

void sts_dispatch(struct call *c)
{
    const char *name = text_of(c->body, "Action");

    for (unsigned i = 0; i < ARRAY_LEN(actions); i++)
        if (strcmp(actions[i].name, name) == 0) {
            c->action = actions[i].name;
            actions[i].handle(c);
            return;
        }
    call_refuse(c, 400, "InvalidAction", "", "The action %.80s is not supported by klamm.", name);
}
