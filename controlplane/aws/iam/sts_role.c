/* AssumeRole: whom a role trusts gets keys that may do what the role may. */
#include <ctype.h>

#include "common/json.h"
#include "controlplane/aws/iam/iam.h"
#include "controlplane/aws/iam/sts.h"
#include "controlplane/call/caller.h"
#include "controlplane/call/form.h"

enum { SECONDS_LEAST = 900, SECONDS_MOST = 43200, SECONDS_USUAL = 3600, CHAIN_MOST = 3600 };
enum { POLICY_ARNS_MAX = 10, EXTERNAL_ID_MAX = 1224, NAME_MAX_CHARACTERS = 64 };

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
    const json_t *arns = sts_read_list(c, "PolicyArns", POLICY_ARNS_MAX);
    json_t *statements = json_array(), *one;
    size_t i;

    if (text)
        add_statements(statements, text);
    json_array_foreach(arns, i, one)
    {
        const char *arn = json_get_text(one, "arn");
        const json_t *policy = arn ? access_policy(c->store, c->config->account_id, arn) : NULL;

        if (policy)
            add_statements(statements, access_policy_text(policy));
        else
            entity_invalid(c, "PolicyArn %.200s does not exist or is not attachable.",
                           arn ? arn : "");
    }
    json_array_foreach(statements, i, one)
        (void)json_object_del(one, "Sid"); /* two policies may use the same one */
    if ((text || arns) && !call_refused(c))
        return json_pack("{s:s, s:o}", "Version", "2012-10-17", "Statement", statements);
    json_decref(statements);
    return NULL;
}

/* --- the role --- */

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

static const char *read_name(struct call *c, const char *member, bool required)
{
    const char *name = entity_name(c, member, NAME_MAX_CHARACTERS, required);

    if (name && strlen(name) == 1)
        entity_invalid(c,
                       "1 validation error detected: Value '%s' at '%c%s' failed to satisfy constraint: "
                       "Member must have length greater than or equal to 2",
                       name, tolower((unsigned char)*member), member + 1);
    return name;
}

/* Once set, it stays the same along a chain of roles. */
static const char *read_source_identity(struct call *c)
{
    const char *given = read_name(c, "SourceIdentity", false), *inherited = c->caller->source_identity;

    if (given && inherited && strcmp(given, inherited) != 0)
        entity_invalid(c, "SourceIdentity is already set for the calling session, and cannot be changed.");
    return inherited ? inherited : given;
}

static void issue_for_role(struct call *c, const json_t *role, struct iam_token *t, const char *session)
{
    const char *id = json_get_text(role, "id");

    t->owner_id = str_of(id);
    t->principal = str_of(arena_printf(c->arena, "arn:aws:sts::%s:assumed-role/%s/%s", c->config->account_id,
                                       json_get_text(role, "name"), session));
    t->expires_ms = end_of(c, role);
    sts_issue(c, t);
    if (call_refused(c))
        return;
    (void)json_object_set_new(c->answer, "AssumedRoleUser",
                              json_pack("{s:s, s:s}", "AssumedRoleId",
                                        arena_printf(c->arena, "%s:%s", id, session), "Arn", t->principal.p));
    if (t->source_identity.p)
        (void)json_object_set_new(c->answer, "SourceIdentity", json_string(t->source_identity.p));
}

void sts_assume_role(struct call *c)
{
    const char *arn = entity_text(c, "RoleArn", 2048, true), *session = read_name(c, "RoleSessionName", true);
    const json_t *role = arn ? entity_find_role(c, arn) : NULL;
    json_auto_t *policy = session_policy(c), *tags = json_object(), *transitive = json_array();
    struct iam_token t = { .role = str_of(arn), .policy = policy };

    t.source_identity = str_of(read_source_identity(c));
    (void)entity_text(c, "ExternalId", EXTERNAL_ID_MAX, false);
    if (sts_read_list(c, "ProvidedContexts", FORM_PAIRS_MAX))
        entity_invalid(c, "ProvidedContexts is not supported by klamm.");
    sts_read_common(c, &t);
    sts_read_tags(c, tags, transitive);
    t.tags = json_object_size(tags) ? tags : NULL;
    t.transitive = json_array_size(transitive) ? transitive : NULL;
    if (!call_refused(c) && role) /* the permission check refuses a role that does not exist */
        issue_for_role(c, role, &t, session);
}
