/* Secrets Manager. */
#include "controlplane/aws/secrets/secrets.h"
#include "controlplane/msk/scram.h"
#include "controlplane/permissions/rows.h"
#include "controlplane/rest/protocols.h"
#include "controlplane/rest/services/secrets_models.h"

/* The handlers check the kms: actions at the moment they use a key. */
static const struct permission permissions[] = {
    ROW("CreateSecret", ON(NEW_SECRET, MEMBER("Name")), TAGS(ADDED, MEMBER("Tags[]")),
        KEYS(KEY("secretsmanager:Name", MEMBER("Name")),
        KEY("secretsmanager:Description", MEMBER("Description")),
        KEY("secretsmanager:KmsKeyId", MEMBER("KmsKeyId")),
        KEY("secretsmanager:KmsKeyArn", DERIVED(derive_kms_key_arn)),
        KEY("secretsmanager:Type", MEMBER("Type")),
        KEY("secretsmanager:ForceOverwriteReplicaSecret", MEMBER("ForceOverwriteReplicaSecret")),
        KEY("secretsmanager:AddReplicaRegions", MEMBER("AddReplicaRegions[].Region")))),
    ROW("CreateSecret", ACTION("secretsmanager:TagResource"), ON(NEW_SECRET, MEMBER("Name")),
        TAGS(ADDED, MEMBER("Tags[]")), IF(MEMBER("Tags[]")), STRICT),
    ROW("ListSecrets"),
    ROW("GetRandomPassword"),
    ROW("UpdateSecret", ON(SECRET, MEMBER("SecretId")),
        KEYS(KEY("secretsmanager:Description", MEMBER("Description")),
        KEY("secretsmanager:KmsKeyId", MEMBER("KmsKeyId")),
        KEY("secretsmanager:KmsKeyArn", DERIVED(derive_kms_key_arn)),
        KEY("secretsmanager:Type", MEMBER("Type")))),
    ROW("DeleteSecret", ON(SECRET, MEMBER("SecretId")),
        KEYS(KEY("secretsmanager:RecoveryWindowInDays", MEMBER("RecoveryWindowInDays")),
        KEY("secretsmanager:ForceDeleteWithoutRecovery", MEMBER("ForceDeleteWithoutRecovery")))),
    ROW("GetSecretValue", ON(SECRET, MEMBER("SecretId")),
        KEYS(KEY("secretsmanager:VersionId", MEMBER("VersionId")),
        KEY("secretsmanager:VersionStage", MEMBER("VersionStage")))),
    ROW("UpdateSecretVersionStage", ON(SECRET, MEMBER("SecretId")),
        KEYS(KEY("secretsmanager:VersionStage", MEMBER("VersionStage")))),
    ROW("PutResourcePolicy", ON(SECRET, MEMBER("SecretId")),
        KEYS(KEY("secretsmanager:BlockPublicPolicy", MEMBER("BlockPublicPolicy")))),
    ROW("RotateSecret", ON(SECRET, MEMBER("SecretId")),
        KEYS(KEY("secretsmanager:RotationLambdaARN", MEMBER("RotationLambdaARN")),
        KEY("secretsmanager:RotateImmediately", MEMBER("RotateImmediately")))),
    ROW("CancelRotateSecret", ON(SECRET, MEMBER("SecretId"))),
    ROW("DeleteResourcePolicy", ON(SECRET, MEMBER("SecretId"))),
    ROW("DescribeSecret", ON(SECRET, MEMBER("SecretId"))),
    ROW("GetResourcePolicy", ON(SECRET, MEMBER("SecretId"))),
    ROW("ListSecretVersionIds", ON(SECRET, MEMBER("SecretId"))),
    ROW("PutSecretValue", ON(SECRET, MEMBER("SecretId"))),
    ROW("RestoreSecret", ON(SECRET, MEMBER("SecretId"))),
    ROW("TagResource", ON(SECRET, MEMBER("SecretId")), TAGS(ADDED, MEMBER("Tags[]"))),
    ROW("UntagResource", ON(SECRET, MEMBER("SecretId")), TAGS(KEYS, MEMBER("TagKeys[]"))),
    { .operation = NULL },
};

const struct aws_service secrets_service = {
    .id = 6, .signing_name = "secretsmanager", .title = "Secrets Manager",
    .protocol = &target_protocol, .target_prefix = "secretsmanager.", .message_member = "Message",
    .operations = secrets_operations, .permissions = permissions, .models = secrets_models,
    .has_dry_runs = true, .after_change = scram_follow,
};
