#include "controlplane/aws/secrets/secrets.h"

#include "common/log.h"
#include "controlplane/store/sober.h"

enum {
    NAME_BYTES_MAX = 512,
    DESCRIPTION_BYTES_MAX = 2048,
    SUFFIX = 7, /* "-" and six characters behind the name in an ARN */
    DAYS_MIN = 7,
    DAYS_MAX = 30,
    DAY_MS = 86400 * 1000,
};

const struct tag_rules secret_tags = {
    "Tags", "Key", "Value", 50, "InvalidParameterException", .malformed = "SerializationException"
};

static const char *prefix_of(struct call *c)
{
    return arena_printf(c->arena, "arn:aws:secretsmanager:%s:%s:secret:", c->config->region,
                        c->config->account_id);
}

json_t *secret_told(struct call *c, const char *arn, json_t *more)
{
    json_t *ret =
        json_pack("{s:s, s:O}", "ARN", arn, "Name", json_object_get(document_find(c, arn), "name"));

    json_object_update(ret, more);
    json_decref(more);
    return ret;
}

/* --- finding --- */

static json_int_t deletion_of(struct call *c, const char *arn)
{
    return json_integer_value(json_object_get(document_find(c, arn), "deletionMs"));
}

/* One whose days are over is gone; it is destroyed when the clock can be trusted with that. */
static bool is_over(struct call *c, const char *arn)
{
    json_int_t at_ms = deletion_of(c, arn);

    if (!at_ms || at_ms > c->now_ms)
        return false;
    if (store_has_room(c->store) && sober_is_steady(c->store))
        document_remove(c, arn);
    return true;
}

const char *secret_named(struct call *c, const char *id)
{
    const char *prefix = prefix_of(c), **arns;
    size_t n, length = strlen(id);

    arns = document_list(c, DOCUMENT_SECRET, prefix, &n);
    for (size_t i = 0; i < n; i++) {
        const char *name = arns[i] + strlen(prefix);

        if ((strcmp(arns[i], id) == 0 ||
             (strlen(arns[i]) == length + SUFFIX && strncmp(arns[i], id, length) == 0) ||
             (strlen(name) == length + SUFFIX && strncmp(name, id, length) == 0)) &&
            !is_over(c, arns[i]))
            return arns[i];
    }
    return NULL;
}

const char *secret_find(struct call *c, bool deleted)
{
    const char *id = target_text(c, "SecretId", true),
               *arn = id ? secret_named(c, id) : NULL;

    if (id && !arn)
        target_refuse(c, "ResourceNotFoundException",
                      "Secrets Manager can't find the specified secret.");
    else if (arn && !deleted && deletion_of(c, arn))
        secret_unfit(
            c,
            "You can't perform this operation on the secret because it was marked for deletion.");
    return call_refused(c) ? NULL : arn;
}

/* --- making and changing --- */

static bool is_name(const char *s)
{
    size_t n = strspn(s, "/_+=.@-0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ");

    return n && !s[n] && n <= NAME_BYTES_MAX;
}

static const char *name_given(struct call *c)
{
    const char *name = target_text(c, "Name", true), *old;

    if (name && !is_name(name))
        secret_wrong(
            c,
            "Invalid name. Must be a valid name containing alphanumeric characters, or any of the "
            "following: -/_+=.@!");
    if (!name || call_refused(c))
        return NULL;
    old = secret_named(c, name);
    if (old && deletion_of(c, old))
        secret_unfit(
            c,
            "You can't create this secret because a secret with this name is already scheduled for "
            "deletion.");
    return name;
}

/* What CreateSecret and UpdateSecret have in common, into `secret`. */
static void take_settings(struct call *c, const char *arn, json_t *secret)
{
    const char *description = json_string_value(json_object_get(c->body, "Description")),
               *key = target_text(c, "KmsKeyId", false);

    if (description && strlen(description) > DESCRIPTION_BYTES_MAX)
        secret_wrong(c, "Description: must have at most %d characters.", DESCRIPTION_BYTES_MAX);
    else if (description)
        json_object_set_new(secret, "description", json_string(description));
    if (target_text(c, "Type", false))
        secret_wrong(c, "Type: managed external secrets are not supported by klamm.");
    if (key && !call_refused(c))
        secret_set_key(c, arn, secret, key);
    json_object_set_new(secret, "changed", json_integer(c->now_ms));
}

static const char *new_arn(struct call *c, const char *name)
{
    static const char letters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";
    const char *suffix = document_make_random(c, letters, SUFFIX - 1);

    return arena_printf(c->arena, "%s%s-%s", prefix_of(c), name, suffix);
}

/* With the body's value if it has one. Takes `secret` over. */
static void keep(struct call *c, const char *arn, json_t *secret)
{
    json_t *more = json_object();
    const char *version;

    if (!call_refused(c) && secret_is_given(c) &&
        secret_add_version(c, arn, secret, json_pack("[s]", SECRET_CURRENT), &version))
        json_object_set_new(more, "VersionId", json_string(version));
    if (call_refused(c)) {
        json_decref(more);
        json_decref(secret);
        return;
    }
    document_put(c, arn, secret);
    c->answer = secret_told(c, arn, more);
}

/* A retry has the token and the value of a version that exists. It changes nothing: permission to create
 * secrets is not permission to change one. */
static void repeat_creation(struct call *c, const char *arn, const char *name)
{
    const char *token = target_text(c, "ClientRequestToken", false);

    if (token && secret_is_given(c) &&
        json_object_get(json_object_get(document_find(c, arn), "versions"), token))
        keep(c, arn, json_deep_copy(document_find(c, arn)));
    else
        target_refuse(c, "ResourceExistsException",
                      "The operation failed because the secret %s already exists.", name);
}

static void create_secret(struct call *c)
{
    const char *name = name_given(c), *arn = name ? secret_named(c, name) : NULL;
    json_t *secret;

    if (json_array_size(json_object_get(c->body, "AddReplicaRegions")))
        secret_wrong(c, "AddReplicaRegions: replication to other regions is not supported by klamm.");
    if (target_text(c, "CrossAccountPrimaryARN", false))
        secret_wrong(c, "CrossAccountPrimaryARN: replication between accounts is not supported by klamm.");
    if (call_refused(c))
        return;
    if (arn) {
        repeat_creation(c, arn, name);
        return;
    }
    arn = new_arn(c, name);
    secret = json_pack("{s:s, s:I, s:{}, s:o}", "name", name, "created", (json_int_t)c->now_ms, "versions",
                       "tags", tags_add(c, &secret_tags, NULL));
    take_settings(c, arn, secret);
    keep(c, arn, secret);
    if (!call_refused(c))
        log_event(LOG_INFO, "secret_created", "name=%s", name);
}

static void update_secret(struct call *c)
{
    const char *arn = secret_find(c, false);
    json_t *secret;

    if (!arn)
        return;
    secret = json_deep_copy(document_find(c, arn));
    take_settings(c, arn, secret);
    keep(c, arn, secret);
}

static void describe_secret(struct call *c)
{
    const char *arn = secret_find(c, true);
    json_t *more;

    if (!arn)
        return;
    more = secret_described(document_find(c, arn));
    json_object_set_new(more, "VersionIdsToStages", secret_stages(document_find(c, arn)));
    c->answer = secret_told(c, arn, more);
}

/* --- tags --- */

static void tag_resource(struct call *c)
{
    tags_tag_document(c, &secret_tags, secret_find(c, false));
}

static void untag_resource(struct call *c)
{
    tags_untag_document(c, &secret_tags, secret_find(c, false));
}

/* --- its end --- */

static void delete_secret(struct call *c)
{
    bool now = target_bool(c, "ForceDeleteWithoutRecovery", false);
    json_int_t days = target_number(c, "RecoveryWindowInDays", DAYS_MIN, DAYS_MAX, 0),
               at_ms = c->now_ms + (now ? 0 : (days ? days : DAYS_MAX) * DAY_MS);
    const char *arn = secret_find(c, now);

    if (now && days)
        secret_wrong(
            c,
            "You can't use ForceDeleteWithoutRecovery in conjunction with RecoveryWindowInDays.");
    if (call_refused(c))
        return;
    c->answer = secret_told(c, arn, json_pack("{s:o}", "DeletionDate", target_seconds(at_ms)));
    if (now)
        document_remove(c, arn);
    else
        document_put(c, arn,
                     document_with(document_find(c, arn), json_pack("{s:I}", "deletionMs", at_ms)));
    log_event(LOG_INFO, "secret_deleted", "arn=%s days=%lld", arn,
              (long long)((at_ms - c->now_ms) / DAY_MS));
}

static void restore_secret(struct call *c)
{
    const char *arn = secret_find(c, true);

    if (!arn)
        return;
    document_put(c, arn, document_copy_without(document_find(c, arn), "deletionMs"));
    c->answer = secret_told(c, arn, json_object());
}

static void no_rotation(struct call *c)
{
    secret_unfit(
        c,
                 "Secret rotation requires AWS Lambda and is not supported by klamm. To change a secret's "
                 "value, use PutSecretValue.");
}

const struct aws_operation secrets_operations[] = {
    CHANGES("CreateSecret", create_secret),
    READS("DescribeSecret", describe_secret),
    CHANGES("UpdateSecret", update_secret),
    CHANGES("DeleteSecret", delete_secret),
    CHANGES("RestoreSecret", restore_secret),
    READS("ListSecrets", secret_list),
    READS("GetRandomPassword", secret_random_password),
    READS("GetSecretValue", secret_get_value, .discloses = true),
    CHANGES("PutSecretValue", secret_put_value),
    READS("ListSecretVersionIds", secret_list_versions),
    CHANGES("UpdateSecretVersionStage", secret_update_stage),
    READS("GetResourcePolicy", secret_get_policy),
    CHANGES("PutResourcePolicy", secret_put_policy),
    CHANGES("DeleteResourcePolicy", secret_delete_policy),
    CHANGES("TagResource", tag_resource),
    CHANGES("UntagResource", untag_resource),
    CHANGES("RotateSecret", no_rotation),
    CHANGES("CancelRotateSecret", no_rotation),
    { .name = NULL },
};
