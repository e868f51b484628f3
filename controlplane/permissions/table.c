/* tests/integration/rest/permissions_test.py reads the keys in this file, so use only macros for them. */
#include "controlplane/permissions/table.h"

#include "common/text.h"
#include "controlplane/permissions/rows.h"

/* The keys of all checks on a type of resource, and of all actions of a service. */
#define RESOURCE(type, ...) [RESOURCE_##type] = { __VA_ARGS__ }
#define SERVICE(service, ...) { .prefix = (service), __VA_ARGS__ }

/* Every resource with tags also has aws:ResourceTag. klamm has only one kind of KMS key. AWS does not
 * set iam:PolicyARN for operations on a policy; klamm does, because stored policies may rely on it. */
static const struct {
    const struct condition_key *keys;
} resources[RESOURCE_TYPES] = {
    RESOURCE(USER, KEYS(KEY("iam:ResourceTag", STORED_TAGS))),
    RESOURCE(RENAMED_USER, KEYS(KEY("iam:ResourceTag", STORED_TAGS))),
    RESOURCE(ROLE, KEYS(KEY("iam:ResourceTag", STORED_TAGS))),
    RESOURCE(POLICY, KEYS(KEY("iam:PolicyARN", MEMBER("PolicyArn")))),
    RESOURCE(ASSUMED_ROLE, KEYS(KEY("iam:ResourceTag", STORED_TAGS),
                                KEY("sts:RoleSessionName", MEMBER("RoleSessionName")),
                                KEY("sts:ExternalId", MEMBER("ExternalId")),
                                KEY("sts:SourceIdentity", DERIVED(derive_source_identity)),
                                KEY("sts:TransitiveTagKeys", MEMBER("TransitiveTagKeys[]")))),
    RESOURCE(VPC, KEYS(KEY("ec2:ResourceTag", STORED_TAGS), KEY("ec2:VpcID", STORED("id")),
                       KEY("ec2:Tenancy", CONSTANT("default")))),
    RESOURCE(SUBNET, KEYS(KEY("ec2:ResourceTag", STORED_TAGS), KEY("ec2:SubnetID", STORED("id")),
                          KEY("ec2:Vpc", STORED("vpc")), KEY("ec2:AvailabilityZone", STORED("zone")),
                          KEY("ec2:AvailabilityZoneId", STORED("zone")))),
    RESOURCE(SECURITY_GROUP, KEYS(KEY("ec2:ResourceTag", STORED_TAGS), KEY("ec2:Vpc", STORED("vpc")),
                                  KEY("ec2:SecurityGroupID", STORED("id")))),
    RESOURCE(RULE, KEYS(KEY("ec2:ResourceTag", STORED_TAGS))),
    RESOURCE(KEY, KEYS(KEY("kms:ResourceAliases", STORED("aliases[]")),
                       KEY("kms:KeyOrigin", CONSTANT("AWS_KMS")), KEY("kms:MultiRegion", CONSTANT("false")),
                       KEY("kms:KeySpec", CONSTANT("SYMMETRIC_DEFAULT")),
                       KEY("kms:CustomerMasterKeySpec", CONSTANT("SYMMETRIC_DEFAULT")),
                       KEY("kms:KeyUsage", CONSTANT("ENCRYPT_DECRYPT")),
                       KEY("kms:CustomerMasterKeyUsage", CONSTANT("ENCRYPT_DECRYPT")))),
    RESOURCE(NEW_KEY, KEYS(KEY("kms:KeyOrigin", CONSTANT("AWS_KMS")),
                           KEY("kms:MultiRegion", CONSTANT("false")),
                           KEY("kms:KeySpec", CONSTANT("SYMMETRIC_DEFAULT")),
                           KEY("kms:CustomerMasterKeySpec", CONSTANT("SYMMETRIC_DEFAULT")),
                           KEY("kms:KeyUsage", CONSTANT("ENCRYPT_DECRYPT")),
                           KEY("kms:CustomerMasterKeyUsage", CONSTANT("ENCRYPT_DECRYPT")))),
    RESOURCE(SECRET, KEYS(KEY("secretsmanager:ResourceTag", STORED_TAGS),
                          KEY("secretsmanager:SecretId", STORED("arn")))),
    RESOURCE(NEW_SECRET, KEYS(KEY("secretsmanager:ResourceTag", STORED_TAGS))),
};

static const struct {
    const char *prefix;
    const struct condition_key *keys;
} service_keys[] = {
    SERVICE("ec2:", KEYS(KEY("ec2:Region", DERIVED(derive_region)))),
    SERVICE("kms:", KEYS(KEY("kms:CallerAccount", DERIVED(derive_account)))),
};

const struct permission *permission_find(const struct aws_service *service, const char *operation)
{
    for (const struct permission *row = service->permissions; row->operation; row++)
        if (strcmp(row->operation, operation) == 0)
            return row;
    return NULL;
}

const char *permission_action(struct call *c, const struct permission *row)
{
    const char *own = service_get_own_name(row->operation);

    if (row->action)
        return row->action;
    return arena_printf(c->arena, "%s:%s", own ? "klamm" : service_get_action_prefix(c->service),
                        own ? own : row->operation);
}

const struct condition_key *permission_resource_keys(enum resource_type type)
{
    return resources[type].keys;
}

const struct condition_key *permission_service_keys(const char *action)
{
    for (size_t i = 0; i < ARRAY_LEN(service_keys); i++)
        if (text_has_prefix(action, service_keys[i].prefix))
            return service_keys[i].keys;
    return NULL;
}
