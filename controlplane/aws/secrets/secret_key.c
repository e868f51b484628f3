/* Which KMS key protects a secret, and the re-encryption of its versions when that changes. */
#include "common/json.h"
#include "common/log.h"
#include "controlplane/aws/secrets/secrets.h"

/* The SecretVersionId in the encryption context when Secrets Manager tests the access to a new key. */
#define VALIDATION_VERSION "RequestToValidateKeyAccess"

const char *secret_key_id(const json_t *secret)
{
    const char *id = json_get_text(secret, "kmsKeyId");

    return id ? id : "alias/aws/secretsmanager";
}

bool secret_allow_new_value(struct call *c, const struct kms_secret_use *use)
{
    return kms_allow_for_secret(c, "kms:GenerateDataKey", use) && kms_allow_for_secret(c, "kms:Decrypt", use);
}

static bool may_reencrypt(struct call *c, const struct kms_secret_use *to, const json_t *version)
{
    const struct kms_secret_use from = { json_get_text(version, "key"), NULL, to->secret, to->version };

    return kms_allow_for_secret(c, "kms:Encrypt", to) && kms_allow_for_secret(c, "kms:Decrypt", &from);
}

/* Re-encrypts the staged versions in `secret`, a copy, and returns whether any changed. As on AWS, a version
 * that cannot be re-encrypted keeps its key and the call goes on. Otherwise a secret whose key is lost could
 * never be given another. */
static bool reencrypt(struct call *c, const char *arn, json_t *secret, const char *key, bool for_caller)
{
    static const char *const stages[] = { SECRET_CURRENT, SECRET_PENDING, SECRET_PREVIOUS };
    bool changed = false;

    for (size_t i = 0; i < ARRAY_LEN(stages); i++) {
        const char *id = secret_version_at(secret, stages[i]);
        json_t *version = id ? json_object_get(json_object_get(secret, "versions"), id) : NULL;
        const struct kms_secret_use to = { key, secret_key_id(secret), arn, id };
        struct call attempt = *c;

        if (!version || strcmp(json_get_text(version, "key"), key) == 0)
            continue;
        if ((!for_caller || may_reencrypt(&attempt, &to, version)) &&
            secret_reseal_version(&attempt, arn, id, version, key))
            changed = true;
        else
            log_event(LOG_WARN, "secret_not_reencrypted", "arn=%s stage=%s reason=\"%s\"", arn, stages[i],
                      attempt.why.text);
    }
    return changed;
}

void secret_set_key(struct call *c, const char *arn, json_t *secret, const char *id)
{
    struct kms_secret_use use = { .secret = arn, .version = VALIDATION_VERSION };
    const char *state;

    if (*id)
        json_object_set_new(secret, "kmsKeyId", json_string(id));
    else
        json_object_del(secret, "kmsKeyId");
    use.key_id = secret_key_id(secret);
    use.key = kms_find(c, use.key_id, "InvalidParameterException");
    if (!use.key || !secret_allow_new_value(c, &use))
        return;
    state = kms_unusable_state(c, use.key);
    if (state)
        target_refuse(c, "EncryptionFailure", "The KMS key %s is %s.", use.key, state);
    else
        (void)reencrypt(c, arn, secret, use.key, true);
}

void secret_finish_key_changes(struct call *c)
{
    size_t n;
    const char **arns = document_list(c, DOCUMENT_SECRET, "", &n);

    for (size_t i = 0; i < n; i++) {
        json_t *secret = json_deep_copy(document_find(c, arns[i]));
        const char *key = kms_lookup(c, secret_key_id(secret));

        if (key && reencrypt(c, arns[i], secret, key, false))
            document_put(c, arns[i], secret);
        else
            json_decref(secret);
    }
}
