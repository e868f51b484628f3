/* IAM actions and resources of KMS. */
#include "controlplane/aws/secrets/kms.h"

static const char *key_arn(struct call *c, const char *id)
{
    const char *named = allow_has_prefix(id, "arn:") ? id
                        : allow_has_prefix(id, "alias/")
                            ? allow_arn(c, "kms", id)
                            : allow_arn(c, "kms", arena_printf(c->arena, "key/%s", id));
    const json_t *alias = strstr(named, ":alias/") ? document_find(c, named) : NULL;
    const char *target = json_string_value(json_object_get(alias, "target"));

    return target ? arena_printf(c->arena, "%s", target) : named;
}

bool allow_on_key(struct call *c, struct deed *d, const char *id)
{
    const json_t *key;

    d->resource = key_arn(c, id);
    key = document_find(c, d->resource);
    d->tags = json_object_get(key, "tags");
    d->policy = json_string_value(json_object_get(key, "policy"));
    d->strict = d->policy != NULL;
    return allow(c, d);
}

/* Checks every member that can name a key or an alias, whether or not the operation reads it. */
bool allow_key(struct call *c, const char *operation)
{
    static const char *const members[] = { "KeyId", "TargetKeyId" };
    struct deed d = allow_operation(c, "kms", operation);
    const char *alias = allow_member(c, "AliasName");
    struct deed on_alias = d;
    bool named = alias != NULL;

    if (alias) {
        on_alias.resource = allow_arn(c, "kms", alias);
        if (!allow(c, &on_alias) ||
            (document_find(c, on_alias.resource) && !allow_on_key(c, &d, alias)))
            return false;
    }
    for (unsigned i = 0; i < ARRAY_LEN(members); i++) {
        const char *id = allow_member(c, members[i]);

        named |= id != NULL;
        if (id && !allow_on_key(c, &d, id))
            return false;
    }
    return named || allow(c, &d);
}
