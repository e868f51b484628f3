/* IAM actions and resources of Secrets Manager. */
#include "controlplane/aws/secrets/secrets.h"

/* Returns the ARN of a secret. For one that does not exist, "??????" replaces the random suffix. */
static const char *secret_arn(struct call *c, const char *id)
{
    const char *found = secret_named(c, id);

    if (found)
        return found;
    return allow_has_prefix(id, "arn:")
               ? id
               : allow_arn(c, "secretsmanager", arena_printf(c->arena, "secret:%s-??????", id));
}

/* Whether the operation decrypts a secret's value. */
static bool opens_value(const char *operation)
{
    return strcmp(operation, "GetSecretValue") == 0 || strcmp(operation, "BatchGetSecretValue") == 0;
}

static bool seals_value(struct call *c)
{
    return allow_member(c, "SecretString") || allow_member(c, "SecretBinary");
}

/* Reading or writing a value also needs permission to use its KMS key, unless AWS manages that key. */
static bool allow_sealing(struct call *c, const char *operation, const json_t *secret)
{
    const char *given = allow_member(c, "KmsKeyId"),
               *key = given ? given : json_string_value(json_object_get(secret, "kmsKeyId"));
    struct deed d = { .action = "kms:GenerateDataKey" };

    if (!key || strstr(key, "alias/aws/") || (!opens_value(operation) && !seals_value(c)))
        return true;
    if (!opens_value(operation) && !allow_on_key(c, &d, key))
        return false;
    d = (struct deed){ .action = "kms:Decrypt" };
    return allow_on_key(c, &d, key);
}

bool allow_secret(struct call *c, const char *operation)
{
    struct deed d = allow_operation(c, "secretsmanager", operation);
    const char *id = allow_member(c, strcmp(operation, "CreateSecret") == 0 ? "Name" : "SecretId");
    const json_t *secret;

    if (id) {
        d.resource = secret_arn(c, id);
        d.spoken = id;
        secret = document_find(c, d.resource);
        d.tags = json_object_get(secret, "tags");
        d.policy = json_string_value(json_object_get(secret, "policy"));
        return allow(c, &d) && allow_sealing(c, operation, secret);
    }
    return allow(c, &d);
}
