/* STS. */
#include "controlplane/aws/iam/sts.h"
#include "controlplane/permissions/rows.h"
#include "controlplane/rest/protocols.h"
#include "controlplane/rest/services/sts_models.h"

static const struct permission permissions[] = {
    ROW("GetCallerIdentity", UNRESTRICTED),
    ROW("GetSessionToken", UNRESTRICTED),
    ROW("AssumeRole", ON(ASSUMED_ROLE, MEMBER("RoleArn")), TAGS(ADDED, MEMBER("Tags[]"))),
    ROW("AssumeRole", ACTION("sts:TagSession"), ON(ASSUMED_ROLE, MEMBER("RoleArn")),
        TAGS(ADDED, MEMBER("Tags[]")), IF(DERIVED(derive_has_session_tags))),
    ROW("AssumeRole", ACTION("sts:SetSourceIdentity"), ON(ASSUMED_ROLE, MEMBER("RoleArn")),
        TAGS(ADDED, MEMBER("Tags[]")), IF(DERIVED(derive_source_identity))),
    { .operation = NULL },
};

const struct aws_service sts_service = {
    .id = 2, .signing_name = "sts", .title = "STS", .is_global = true,
    .protocol = &query_protocol, .xml_namespace = "https://sts.amazonaws.com/doc/2011-06-15/",
    .operations = sts_operations, .permissions = permissions, .models = sts_models,
};
