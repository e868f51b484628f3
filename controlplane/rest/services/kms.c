/* KMS. */
#include "controlplane/aws/secrets/kms.h"
#include "controlplane/msk/scram.h"
#include "controlplane/permissions/rows.h"
#include "controlplane/rest/protocols.h"
#include "controlplane/rest/services/kms_models.h"

static const struct permission permissions[] = {
    ROW("CreateKey", ON(NEW_KEY, NOTHING), TAGS(ADDED, MEMBER("Tags[]")),
        KEYS(KEY("kms:BypassPolicyLockoutSafetyCheck", MEMBER("BypassPolicyLockoutSafetyCheck")))),
    ROW("CreateKey", ACTION("kms:TagResource"), ON(NEW_KEY, NOTHING), TAGS(ADDED, MEMBER("Tags[]")),
        IF(MEMBER("Tags[]")), STRICT),
    ROW("ListKeys"),
    ROW("ListAliases"),
    ROW("DescribeKey", ON(KEY, MEMBER("KeyId")),
        KEYS(KEY("kms:RequestAlias", DERIVED(derive_request_alias)))),
    ROW("PutKeyPolicy", ON(KEY, MEMBER("KeyId")),
        KEYS(KEY("kms:BypassPolicyLockoutSafetyCheck", MEMBER("BypassPolicyLockoutSafetyCheck")))),
    ROW("EnableKeyRotation", ON(KEY, MEMBER("KeyId")),
        KEYS(KEY("kms:RotationPeriodInDays", MEMBER("RotationPeriodInDays")))),
    ROW("ScheduleKeyDeletion", ON(KEY, MEMBER("KeyId")),
        KEYS(KEY("kms:ScheduleKeyDeletionPendingWindowInDays", MEMBER("PendingWindowInDays")))),
    ROW("CancelKeyDeletion", ON(KEY, MEMBER("KeyId"))),
    ROW("DisableKey", ON(KEY, MEMBER("KeyId"))),
    ROW("DisableKeyRotation", ON(KEY, MEMBER("KeyId"))),
    ROW("EnableKey", ON(KEY, MEMBER("KeyId"))),
    ROW("GetKeyPolicy", ON(KEY, MEMBER("KeyId"))),
    ROW("GetKeyRotationStatus", ON(KEY, MEMBER("KeyId"))),
    ROW("ListKeyPolicies", ON(KEY, MEMBER("KeyId"))),
    ROW("ListResourceTags", ON(KEY, MEMBER("KeyId"))),
    ROW("UpdateKeyDescription", ON(KEY, MEMBER("KeyId"))),
    ROW("TagResource", ON(KEY, MEMBER("KeyId")), TAGS(ADDED, MEMBER("Tags[]"))),
    ROW("UntagResource", ON(KEY, MEMBER("KeyId")), TAGS(KEYS, MEMBER("TagKeys[]"))),
    ROW("CreateAlias", ON(ALIAS, MEMBER("AliasName"))),
    ROW("CreateAlias", ON(KEY, MEMBER("TargetKeyId"))),
    ROW("UpdateAlias", ON(ALIAS, MEMBER("AliasName"))),
    ROW("UpdateAlias", ON(KEY, MEMBER("AliasName"))),
    ROW("UpdateAlias", ON(KEY, MEMBER("TargetKeyId"))),
    ROW("DeleteAlias", ON(ALIAS, MEMBER("AliasName"))),
    ROW("DeleteAlias", ON(KEY, MEMBER("AliasName"))),
    { .operation = NULL },
};

const struct aws_service kms_service = {
    .id = 5, .signing_name = "kms", .title = "KMS",
    .protocol = &target_protocol, .target_prefix = "TrentService.", .message_member = "message",
    .operations = kms_operations, .permissions = permissions, .models = kms_models, .tags = &kms_tags,
    .has_dry_runs = true, .after_change = scram_follow,
};
