/* Permission checks on a KMS key that klamm makes on the caller's behalf, outside the KMS API. */
#include "controlplane/aws/secrets/kms.h"

/* AWS managed keys admit every principal of the account that comes through the service. An explicit Deny
 * in the caller's own policies still applies. */
#define AWS_MANAGED_POLICY                                                                                   \
    "{\"Version\":\"2012-10-17\",\"Statement\":{\"Effect\":\"Allow\",\"Principal\":\"*\","                   \
    "\"Action\":\"kms:*\",\"Resource\":\"*\"}}"

enum { CONDITION_KEYS_MAX = 24 };

static void add_values(struct deed *d, const char *name, const struct str *values, unsigned n)
{
    if (n)
        d->more[d->more_n++] = (struct iam_key){ str_of(name), values, n };
}

static void add_value(struct call *c, struct deed *d, const char *name, const char *value)
{
    struct str *one = arena_new(c->arena, struct str);

    *one = str_of(value);
    add_values(d, name, one, value != NULL);
}

static void add_aliases(struct call *c, struct deed *d)
{
    size_t all;
    const char **arns = document_list(c, DOCUMENT_KMS, kms_arn(c, "alias", ""), &all);
    struct str *names = arena_array(c->arena, all + 1, sizeof(*names));
    unsigned n = 0;

    for (size_t i = 0; i < all; i++) {
        const char *target = json_string_value(json_object_get(document_find(c, arns[i]), "target"));

        if (target && strcmp(target, d->resource) == 0)
            names[n++] = str_of(strstr(arns[i], "alias/"));
    }
    add_values(d, "kms:ResourceAliases", names, n);
}

struct deed kms_deed(struct call *c, const char *action, const char *arn, const json_t *key)
{
    struct deed d = {
        .action = action,
        .resource = arn,
        .tags = json_object_get(key, "tags"),
        .policy = json_string_value(json_object_get(key, "policy")),
        .strict = true,
        .more = arena_array(c->arena, CONDITION_KEYS_MAX, sizeof(struct iam_key)),
    };

    add_value(c, &d, "kms:CallerAccount", c->config->account_id);
    add_value(c, &d, "kms:KeyOrigin", "AWS_KMS");
    add_value(c, &d, "kms:KeySpec", "SYMMETRIC_DEFAULT");
    add_value(c, &d, "kms:KeyUsage", "ENCRYPT_DECRYPT");
    add_value(c, &d, "kms:CustomerMasterKeySpec", "SYMMETRIC_DEFAULT");
    add_value(c, &d, "kms:CustomerMasterKeyUsage", "ENCRYPT_DECRYPT");
    add_value(c, &d, "kms:MultiRegion", "false");
    add_aliases(c, &d);
    return d;
}

/* Adds the condition keys of a request that an AWS service, such as "kafka", makes for the caller. */
static struct deed deed_via_service(struct call *c, const char *action, const char *arn, const char *service)
{
    struct deed d = kms_deed(c, action, arn, document_find(c, arn));
    const char *principal = arena_printf(c->arena, "%s.amazonaws.com", service);

    if (kms_is_aws_managed(c, arn))
        d.policy = AWS_MANAGED_POLICY;
    add_value(c, &d, "kms:ViaService",
              arena_printf(c->arena, "%s.%s.amazonaws.com", service, c->config->region));
    add_value(c, &d, "aws:ViaAWSService", "true");
    add_value(c, &d, "aws:CalledVia", principal);
    add_value(c, &d, "aws:CalledViaFirst", principal);
    add_value(c, &d, "aws:CalledViaLast", principal);
    return d;
}

bool kms_allow_grant_to_msk(struct call *c, const char *arn)
{
    struct deed d = deed_via_service(c, "kms:CreateGrant", arn, "kafka");

    d.deny_only = !c->config->strict_permissions;
    add_value(c, &d, "kms:GrantIsForAWSResource", "true");
    add_value(c, &d, "kms:GrantOperations", "Decrypt");
    return allow(c, &d);
}

bool kms_allow_for_secret(struct call *c, const char *action, const struct kms_secret_use *use)
{
    static const struct str context_keys[] = { { "SecretARN", 9 }, { "SecretVersionId", 15 } };
    struct deed d = deed_via_service(c, action, use->key, "secretsmanager");

    add_value(c, &d, "kms:EncryptionAlgorithm", "SYMMETRIC_DEFAULT");
    add_value(c, &d, "kms:EncryptionContext:SecretARN", use->secret);
    add_value(c, &d, "kms:EncryptionContext:SecretVersionId", use->version);
    add_values(&d, "kms:EncryptionContextKeys", context_keys, ARRAY_LEN(context_keys));
    add_value(c, &d, "kms:RequestAlias", use->key_id ? strstr(use->key_id, "alias/") : NULL);
    return allow(c, &d);
}
