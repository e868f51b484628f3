#include "controlplane/call/context.h"

#include "api/iam/condition_keys.h"

/* An administrator has no user document; the key ID serves as the user name. */
static struct str get_user_name(const struct caller *who)
{
    if (who->role)
        return str_make(NULL, 0);
    return str_of(who->user ? json_string_value(json_object_get(who->user, "name")) : who->id);
}

void context_read(struct call *c, const struct deed *d, const json_t *given, struct iam_request *r)
{
    const struct caller *who = c->caller;
    struct iam_facts facts = {
        .principal_arn = str_of(who->role ? who->role_arn : who->arn),
        .user_name = get_user_name(who),
        .user_id = str_of(who->id),
        .temporary = who->session,
        .issued_ms = who->issued_ms,
        .source_identity = str_of(who->source_identity),
        .session_tags = who->session_tags,
        .principal_tags = json_object_get(who->user ? who->user : who->role, "tags"),
        .now_ms = c->now_ms,
        .region = str_of(c->config->region),
        .source_ip = str_of(c->source_ip),
        .user_agent = str_of(c->user_agent),
        .referer = str_of(c->referer),
        .secure = c->secure,
        .request_tags = given,
        .resource = str_of(d->resource),
        .resource_tags = d->tags,
    };

    *r = (struct iam_request){ .action = str_of(d->action),
                               .resource = str_of(d->resource),
                               .principal = str_of(who->arn),
                               .role = str_of(who->role_arn) };
    iam_global_keys(&facts, d->more, d->more_n, c->arena, r);
}
