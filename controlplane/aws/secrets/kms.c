#include "controlplane/aws/secrets/kms.h"

#include "common/json.h"
#include "common/log.h"
#include "common/text.h"
#include "controlplane/store/sober.h"

#define NOT_FOUND "NotFoundException"
#define BAD_STATE "KMSInvalidStateException"

enum { DAY_MS = 86400 * 1000, DESCRIPTION_MAX = 8192, DAYS_MIN = 7, DAYS_MAX = 30 };
enum { SERVICE_NAME_MAX = 64, AWS_MANAGED_KEYS_MAX = 200 };

const struct tag_rules kms_tags = {
    "Tags", "TagKey", "TagValue", 50, "TagException", .malformed = "SerializationException"
};

static bool is_in(const json_t *key, const char *state)
{
    return strcmp(json_get_text(key, "state"), state) == 0;
}

/* --- making --- */

static const char *default_policy(struct call *c)
{
    return arena_printf(c->arena,
                        "{\n  \"Version\" : \"2012-10-17\",\n  \"Id\" : \"key-default-1\",\n"
                        "  \"Statement\" : [ {\n    \"Sid\" : \"Enable IAM User Permissions\",\n"
                        "    \"Effect\" : \"Allow\",\n    \"Principal\" : {\n"
                        "      \"AWS\" : \"arn:aws:iam::%s:root\"\n    },\n"
                        "    \"Action\" : \"kms:*\",\n    \"Resource\" : \"*\"\n  } ]\n}",
                        c->config->account_id);
}

/* Returns the ARN of a new key, or NULL if the call was refused. `policy` NULL: the default policy. */
static const char *make_key(struct call *c, const char *manager, const char *description,
                            const char *policy, json_t *tags)
{
    const char *arn = kms_arn(c, "key", document_uuid(c));
    json_t *key = json_pack("{s:I, s:s, s:s, s:s, s:i, s:s, s:o}", "created", (json_int_t)c->now_ms,
                            "description", description, "state", "Enabled", "manager", manager,
                            "rotationDays", 0, "policy", default_policy(c), "tags", tags);

    if (!store_has_room(c->store)) /* a call that only reads may need a key of AWS's own */
        call_refuse(c, 500, "KMSInternalException", "",
                    "The key cannot be created because klammd's disk is full.");
    if (!call_refused(c) && (!policy || kms_set_policy(c, arn, key, policy)))
        json_object_set_new(key, "material", kms_new_material(c, arn, "KMSInternalException"));
    if (call_refused(c)) {
        json_decref(key);
        return NULL;
    }
    document_put(c, arn, key);
    log_event(LOG_INFO, "key_created", "arn=%s", arn);
    return arn;
}

static json_t *metadata(struct call *c, const char *arn)
{
    const json_t *key = document_find(c, arn);
    json_t *m =
        json_pack("{s:s, s:s, s:s, s:o, s:b, s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:[s], s:b}", "AWSAccountId",
                  c->config->account_id, "KeyId", strrchr(arn, '/') + 1, "Arn", arn, "CreationDate",
                  target_seconds(json_get_int(key, "created")), "Enabled", is_in(key, "Enabled"),
                  "Description", json_get_text(key, "description"), "KeyUsage", "ENCRYPT_DECRYPT", "KeyState",
                  json_get_text(key, "state"), "Origin", "AWS_KMS", "KeyManager",
                  json_get_text(key, "manager"), "CustomerMasterKeySpec", "SYMMETRIC_DEFAULT", "KeySpec",
                  "SYMMETRIC_DEFAULT", "EncryptionAlgorithms", "SYMMETRIC_DEFAULT", "MultiRegion", false);

    if (is_in(key, "PendingDeletion"))
        json_object_set_new(m, "DeletionDate", target_seconds(json_get_int(key, "deletionMs")));
    return m;
}

/* klamm's keys are all of one kind. */
static void check_kind(struct call *c)
{
    static const char *const only[][2] = { { "KeyUsage", "ENCRYPT_DECRYPT" },
                                           { "KeySpec", "SYMMETRIC_DEFAULT" },
                                           { "CustomerMasterKeySpec", "SYMMETRIC_DEFAULT" },
                                           { "Origin", "AWS_KMS" },
                                           { "CustomKeyStoreId", "" },
                                           { "XksKeyId", "" } };

    for (unsigned i = 0; i < ARRAY_LEN(only); i++) {
        const char *given = target_text(c, only[i][0], false);

        if (given && strcmp(given, only[i][1]) != 0)
            target_refuse(c, "UnsupportedOperationException",
                          "%s: klamm supports only symmetric encryption keys that it generates itself.",
                          only[i][0]);
    }
    if (target_bool(c, "MultiRegion", false))
        target_refuse(c, "UnsupportedOperationException",
                      "MultiRegion: multi-Region keys are not supported by klamm.");
}

/* The text of the body's Policy, or NULL. It can be longer than target_text permits. */
static const char *policy_given(struct call *c)
{
    const json_t *policy = json_object_get(c->body, "Policy");

    if (policy && !json_is_null(policy) && !json_is_string(policy))
        target_refuse(c, "SerializationException", "Policy must be a string.");
    return json_string_value(policy);
}

static const char *description_given(struct call *c)
{
    const char *text = json_get_text(c->body, "Description");

    if (text && strlen(text) > DESCRIPTION_MAX)
        target_bad(c, "Description: must have at most %d characters.", DESCRIPTION_MAX);
    return text ? text : "";
}

static void create_key(struct call *c)
{
    json_auto_t *tags = tags_add(c, &kms_tags, NULL);
    const char *policy = policy_given(c), *description = description_given(c),
               *arn;

    check_kind(c);
    arn = call_refused(c) ? NULL : make_key(c, "CUSTOMER", description, policy, json_incref(tags));
    if (arn)
        c->answer = json_pack("{s:o}", "KeyMetadata", metadata(c, arn));
}

/* --- finding --- */

/* One whose days are over is gone; it is destroyed when the clock can be trusted with that. */
static const char *unless_over(struct call *c, const char *arn)
{
    const json_t *key = document_find(c, arn);

    if (!key || !is_in(key, "PendingDeletion") || json_get_int(key, "deletionMs") > c->now_ms)
        return key ? arn : NULL;
    if (store_has_room(c->store) && sober_is_steady(c->store)) {
        kms_drop_aliases(c, arn);
        document_remove(c, arn);
        log_event(LOG_INFO, "key_deleted", "arn=%s", arn);
    }
    return NULL;
}

static const char *arn_of_id(struct call *c, const char *id)
{
    return strncmp(id, "arn:", 4) == 0     ? arena_printf(c->arena, "%s", id)
           : strncmp(id, "alias/", 6) == 0 ? kms_arn(c, "alias", id + 6)
                                           : kms_arn(c, "key", id);
}

/* Whether `arn` is the ARN of a key or alias of this account. */
static bool is_under(struct call *c, const char *arn, const char *kind)
{
    const char *prefix = kms_arn(c, kind, "");

    return strncmp(arn, prefix, strlen(prefix)) == 0 && arn[strlen(prefix)];
}

const char *kms_lookup(struct call *c, const char *id)
{
    const char *arn = arn_of_id(c, id);

    if (is_under(c, arn, "alias"))
        arn = json_get_text(document_find(c, arn), "target");
    /* The store also holds the documents of other services, under their ARNs. */
    if (!arn || !is_under(c, arn, "key") || !document_find(c, arn))
        return NULL;
    return arena_printf(c->arena, "%s", arn);
}

/* Even a read-only caller can cause such a key to be created, so names and number are limited. Other modules
 * recognize their documents by a part of the ARN, such as ":vpc-connection/", which a name must not have. */
static bool can_make_aws_managed_key(struct call *c, const char *alias)
{
    const char *prefix = kms_arn(c, "alias", "aws/"), *service;
    size_t length, existing;

    if (!text_has_prefix(alias, prefix))
        return false;
    service = alias + strlen(prefix);
    length = strspn(service, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/_-");
    if (!length || service[length] || length > SERVICE_NAME_MAX)
        return false;
    (void)document_list(c, DOCUMENT_KMS, prefix, &existing);
    return existing < AWS_MANAGED_KEYS_MAX || strcmp(service, "kafka") == 0 ||
           strcmp(service, "secretsmanager") == 0;
}

static const char *make_aws_managed_key(struct call *c, const char *alias)
{
    const char *key = make_key(c, "AWS", "Default key that protects data when no other key is defined",
                               NULL, json_object());

    if (key)
        document_put(c, alias,
                     json_pack("{s:s, s:I, s:I}", "target", key, "created", (json_int_t)c->now_ms,
                               "updated", (json_int_t)c->now_ms));
    return key;
}

const char *kms_find(struct call *c, const char *id, const char *type)
{
    const char *arn = arn_of_id(c, id), *key = kms_lookup(c, id);

    if (!key && can_make_aws_managed_key(c, arn))
        key = make_aws_managed_key(c, arn);
    key = key ? unless_over(c, key) : NULL;
    if (!key && !call_refused(c))
        target_refuse(c, type,
                      strstr(arn, ":alias/") ? "Alias %s is not found." : "Key '%s' does not exist",
                      arn);
    return key;
}

bool kms_is_aws_managed(struct call *c, const char *arn)
{
    const char *manager = json_get_text(document_find(c, arn), "manager");

    return manager && strcmp(manager, "AWS") == 0;
}

/* The ARN of KeyId, for what changes a key that is not to be deleted when `changes`. */
static const char *named(struct call *c, bool changes)
{
    const char *id = target_text(c, "KeyId", true), *arn = id ? kms_find(c, id, NOT_FOUND) : NULL;

    if (arn && changes && is_in(document_find(c, arn), "PendingDeletion"))
        target_refuse(c, BAD_STATE, "%s is pending deletion.", arn);
    return call_refused(c) ? NULL : arn;
}

/* Like named(c, true), for a change that only customer managed keys accept. */
static const char *named_customer_key(struct call *c)
{
    const char *arn = named(c, true);

    if (!arn || !kms_is_aws_managed(c, arn))
        return arn;
    target_refuse(c, "AccessDeniedException", "%s is an AWS managed key, which cannot be changed.", arn);
    return NULL;
}

/* Calls that only change something answer nothing. */
static void change(struct call *c, const char *arn, json_t *members)
{
    document_put(c, arn, document_with(document_find(c, arn), members));
    fleet_wake(c->fleet); /* the key's state decides whether volumes can be unlocked */
}

static void describe_key(struct call *c)
{
    const char *arn = named(c, false);

    if (json_array_size(json_object_get(c->body, "GrantTokens")))
        target_bad(c, "GrantTokens: grants are not supported by klamm.");
    else if (arn)
        c->answer = json_pack("{s:o}", "KeyMetadata", metadata(c, arn));
}

/* No other account shares keys with this one. */
static bool asks_for_own_keys(struct call *c)
{
    const json_t *owners = json_object_get(c->body, "ResourceOwners");

    return !json_array_size(owners) || members_list_has(owners, "SELF");
}

static void list_keys(struct call *c)
{
    const char **arns, *prefix = kms_arn(c, "key", "");
    json_t *keys = json_array();
    struct page page;
    size_t n;

    c->answer = json_pack("{s:o, s:b}", "Keys", keys, "Truncated", false);
    if (!document_page(c, "Limit", 1000, "Marker", "InvalidMarkerException", &page) ||
        !asks_for_own_keys(c))
        return;
    arns = document_list(c, DOCUMENT_KMS, prefix, &n);
    for (size_t i = 0; i < n; i++)
        if (unless_over(c, arns[i]) && page_take(&page, arns[i]))
            json_array_append_new(keys, json_pack("{s:s, s:s}", "KeyId", arns[i] + strlen(prefix),
                                                  "KeyArn", arns[i]));
    if (page.more) {
        json_object_set_new(c->answer, "Truncated", json_true());
        json_object_set_new(c->answer, "NextMarker", page_token_print(page.last));
    }
}

/* --- what is kept of it --- */

static bool check_policy_name(struct call *c)
{
    const char *name = target_text(c, "PolicyName", false);

    if (name && strcmp(name, "default") != 0)
        target_refuse(c, NOT_FOUND, "PolicyName: a key has only one policy, named default.");
    return !call_refused(c);
}

static void get_key_policy(struct call *c)
{
    const char *arn = named(c, false);

    if (arn && check_policy_name(c))
        c->answer =
            json_pack("{s:O, s:s}", "Policy", json_object_get(document_find(c, arn), "policy"),
                      "PolicyName", "default");
}

static void put_key_policy(struct call *c)
{
    const char *arn = named_customer_key(c), *policy = policy_given(c);
    json_t *key;

    if (!policy)
        target_bad(c, "Policy: must be a string.");
    if (!check_policy_name(c))
        return;
    key = json_deep_copy(document_find(c, arn));
    if (kms_set_policy(c, arn, key, policy))
        document_put(c, arn, key);
    else
        json_decref(key);
}

static void list_key_policies(struct call *c)
{
    if (named(c, false))
        c->answer = json_pack("{s:[s], s:b}", "PolicyNames", "default", "Truncated", false);
}

static void get_key_rotation_status(struct call *c)
{
    const char *arn = named(c, false);
    json_int_t days = arn ? json_get_int(document_find(c, arn), "rotationDays") : 0;

    if (!arn)
        return;
    c->answer =
        json_pack("{s:b, s:s}", "KeyRotationEnabled", days > 0, "KeyId", strrchr(arn, '/') + 1);
    if (!days)
        return;
    json_object_set_new(c->answer, "RotationPeriodInDays", json_integer(days));
    json_object_set_new(c->answer, "NextRotationDate",
                        target_seconds(kms_next_rotation_ms(document_find(c, arn), c->now_ms)));
}

/* `days` 0 disables rotation. Changing the period of a rotating key does not start a new period. */
static void set_rotation(struct call *c, json_int_t days)
{
    const char *arn = named_customer_key(c);
    json_t *members;

    if (!arn || !kms_rotate_if_due(c, arn, "KMSInternalException"))
        return;
    members = json_pack("{s:I}", "rotationDays", days);
    if (!json_get_int(document_find(c, arn), "rotationDays"))
        json_object_set_new(members, "periodStartMs", json_integer(c->now_ms));
    change(c, arn, members);
}

static void enable_key_rotation(struct call *c)
{
    set_rotation(c, target_number(c, "RotationPeriodInDays", 90, 2560, 365));
}

static void disable_key_rotation(struct call *c)
{
    set_rotation(c, 0);
}

static void update_key_description(struct call *c)
{
    const char *arn = named_customer_key(c), *description = description_given(c);

    if (!call_refused(c))
        change(c, arn, json_pack("{s:s}", "description", description));
}

/* Also for an AWS managed key, which older releases allowed to be disabled. */
static void enable_key(struct call *c)
{
    const char *arn = named(c, true);

    if (arn)
        change(c, arn, json_pack("{s:s}", "state", "Enabled"));
}

static void disable_key(struct call *c)
{
    const char *arn = named_customer_key(c);

    if (arn)
        change(c, arn, json_pack("{s:s}", "state", "Disabled"));
}

static void list_resource_tags(struct call *c)
{
    const char *arn = named(c, false);

    if (arn)
        c->answer =
            json_pack("{s:o, s:b}", "Tags", tags_list(&kms_tags, tags_find(c, arn)), "Truncated", false);
}

static void tag_resource(struct call *c)
{
    tags_tag_document(c, &kms_tags, named_customer_key(c));
}

static void untag_resource(struct call *c)
{
    tags_untag_document(c, &kms_tags, named(c, true));
}

/* --- its end --- */

static void schedule_key_deletion(struct call *c)
{
    json_int_t days = target_number(c, "PendingWindowInDays", DAYS_MIN, DAYS_MAX, DAYS_MAX),
               at_ms = c->now_ms + days * DAY_MS;
    const char *arn = named_customer_key(c);

    if (!arn)
        return;
    c->answer =
        json_pack("{s:s, s:o, s:s, s:I}", "KeyId", arn, "DeletionDate", target_seconds(at_ms),
                  "KeyState", "PendingDeletion", "PendingWindowInDays", days);
    change(c, arn, json_pack("{s:s, s:I}", "state", "PendingDeletion", "deletionMs", at_ms));
    log_event(LOG_INFO, "key_deletion_scheduled", "arn=%s days=%lld", arn, (long long)days);
}

/* As AWS has it, the key is disabled then. */
static void cancel_key_deletion(struct call *c)
{
    const char *arn = named(c, false);

    if (arn && !is_in(document_find(c, arn), "PendingDeletion"))
        target_refuse(c, BAD_STATE, "%s is not pending deletion.", arn);
    if (call_refused(c))
        return;
    c->answer = json_pack("{s:s}", "KeyId", arn);
    change(c, arn, json_pack("{s:s}", "state", "Disabled"));
}

const struct aws_operation kms_operations[] = {
    CHANGES("CreateKey", create_key),
    READS("DescribeKey", describe_key),
    READS("ListKeys", list_keys),
    READS("GetKeyPolicy", get_key_policy),
    CHANGES("PutKeyPolicy", put_key_policy),
    READS("ListKeyPolicies", list_key_policies),
    READS("GetKeyRotationStatus", get_key_rotation_status),
    CHANGES("EnableKeyRotation", enable_key_rotation),
    CHANGES("DisableKeyRotation", disable_key_rotation),
    CHANGES("UpdateKeyDescription", update_key_description),
    CHANGES("EnableKey", enable_key),
    CHANGES("DisableKey", disable_key),
    READS("ListResourceTags", list_resource_tags),
    CHANGES("TagResource", tag_resource),
    CHANGES("UntagResource", untag_resource),
    CHANGES("ScheduleKeyDeletion", schedule_key_deletion),
    CHANGES("CancelKeyDeletion", cancel_key_deletion),
    CHANGES("CreateAlias", kms_create_alias),
    CHANGES("UpdateAlias", kms_update_alias),
    CHANGES("DeleteAlias", kms_delete_alias),
    READS("ListAliases", kms_list_aliases),
    { .name = NULL },
};
