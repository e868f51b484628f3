/* AssumeRole: whom a role trusts gets keys that may do what the role may. */
#include "controlplane/aws/iam/iam.h"
#include "controlplane/aws/iam/sts.h"
#include "controlplane/call/allow.h"
#include "controlplane/call/sts_session.h"

enum { SECONDS_LEAST = 900, SECONDS_MOST = 43200, SECONDS_USUAL = 3600, CHAIN_MOST = 3600 };

static const struct tag_names tag_names = { "Key", "Value", "ValidationError", 50 };

/* --- the session's own policy --- */

static void add_statements(json_t *all, const char *text)
{
    json_t *document = json_loads(text, 0, NULL), *s = json_object_get(document, "Statement");

    if (json_is_array(s))
        json_array_extend(all, s);
    else
        json_array_append(all, s);
    json_decref(document);
}

/* Those of Policy and PolicyArns as one, new; NULL: there are none, or refused. */
static json_t *session_policy(struct call *c)
{
    const char *text = json_object_get(c->body, "Policy")
                           ? entity_document(c, "Policy", IAM_IDENTITY_POLICY)
                           : NULL;
    json_t *statements = json_array(), *one;
    size_t i;

    if (text)
        add_statements(statements, text);
    json_array_foreach(json_object_get(c->body, "PolicyArns"), i, one)
    {
        const char *arn = text_of(one, "arn");
        const json_t *policy = arn ? access_policy(c->store, c->config->account_id, arn) : NULL;

        if (policy)
            add_statements(statements, access_policy_text(policy));
        else
            entity_invalid(c, "PolicyArn %.200s does not exist or is not attachable.",
                           arn ? arn : "");
    }
    if (json_array_size(statements) && !call_refused(c))
        return json_pack("{s:s, s:o}", "Version", "2012-10-17", "Statement", statements);
    json_decref(statements);
    return NULL;
}

/* --- the role --- */

/* What a role that is not there says: nobody hears which there are. */
#define TRUSTS_NOBODY                                                                              \
    "{\"Version\":\"2012-10-17\",\"Statement\":[{\"Effect\":\"Deny\",\"Principal\":\"*\","         \
    "\"Action\":\"*\"}]}"

static const json_t *role_of(struct call *c, const char *arn)
{
    const char *name = strrchr(arn, '/');
    const json_t *role = name ? access_find(c->store, "role", name + 1) : NULL;

    return role && strcmp(entity_arn(c, &entity_role, role), arn) == 0 ? role : NULL;
}

static bool may(struct call *c, const char *action, const char *arn, const json_t *role)
{
    struct str values[] = { str_of(text_of(c->body, "RoleSessionName")),
                            str_of(text_of(c->body, "ExternalId")) };
    struct iam_key keys[] = { { str_of("sts:RoleSessionName"), &values[0], 1 },
                              { str_of("sts:ExternalId"), &values[1], 1 } };
    struct deed d = { .action = action,
                      .resource = arn,
                      .tags = json_object_get(role, "tags"),
                      .policy = role ? text_of(role, "trust") : TRUSTS_NOBODY,
                      .strict = true,
                      .trust = true,
                      .more = keys,
                      .more_n = values[1].p ? 2 : 1 };

    return allow(c, &d);
}

static int64_t end_of(struct call *c, const json_t *role)
{
    json_int_t seconds =
        entity_number(c, "DurationSeconds", SECONDS_LEAST, SECONDS_MOST, SECONDS_USUAL);

    if (role && seconds > json_integer_value(json_object_get(role, "session")))
        entity_invalid(c,
                       "The requested DurationSeconds exceeds the MaxSessionDuration set for this "
                       "role.");
    else if (c->caller->role && seconds > CHAIN_MOST)
        entity_invalid(c,
                       "The requested DurationSeconds exceeds the 1 hour session limit for roles "
                       "assumed by role chaining.");
    return c->now_ms + seconds * 1000;
}

static void answer(struct call *c, const json_t *role, struct iam_token *t, const char *session)
{
    json_t *credentials = session_new(c, t);

    if (credentials)
        c->answer = json_pack(
            "{s:o, s:{s:s, s:s}}", "Credentials", credentials, "AssumedRoleUser", "AssumedRoleId",
            arena_printf(c->arena, "%s:%s", text_of(role, "id"), session), "Arn", t->principal.p);
}

void sts_assume_role(struct call *c)
{
    const char *arn = entity_text(c, "RoleArn", 2048, true),
               *session = entity_name(c, "RoleSessionName", 64, true);
    const json_t *role = arn ? role_of(c, arn) : NULL;
    json_t *policy = session_policy(c), *tags = tags_added(c, &tag_names, NULL);
    struct iam_token t = { .role = str_of(arn), .policy = policy };

    if (session && strlen(session) < 2)
        entity_invalid(c,
                       "1 validation error detected: Value '%s' at 'roleSessionName' failed to "
                       "satisfy constraint: Member must have length greater than or equal to 2",
                       session);
    if (text_of(c->body, "TokenCode"))
        entity_refuse(c, 403, "AccessDenied",
                      "MultiFactorAuthentication failed with invalid MFA one time pass code. ");
    if (!call_refused(c) && may(c, "sts:AssumeRole", arn, role) &&
        (!json_object_size(tags) || may(c, "sts:TagSession", arn, role)))
        t.expires_ms = end_of(c, role);
    if (!call_refused(c)) {
        t.owner_id = str_of(text_of(role, "id"));
        t.tags = json_object_size(tags) ? tags : NULL;
        t.principal = str_of(arena_printf(c->arena, "arn:aws:sts::%s:assumed-role/%s/%s",
                                          c->config->account_id, text_of(role, "name"), session));
        answer(c, role, &t, session);
    }
    json_decref(policy);
    json_decref(tags);
}
