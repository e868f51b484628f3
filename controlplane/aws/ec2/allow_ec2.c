/* IAM actions and resources of EC2. */
#include "controlplane/aws/ec2/ec2.h"
#include "controlplane/call/allow.h"

static const char *ec2_arn(struct call *c, const char *id)
{
    static const char *const kinds[][2] = { { "sgr-", "security-group-rule" },
                                            { "sg-", "security-group" },
                                            { "subnet-", "subnet" },
                                            { "vpc-", "vpc" } };

    for (unsigned i = 0; i < ARRAY_LEN(kinds); i++)
        if (allow_has_prefix(id, kinds[i][0]))
            return allow_arn(c, "ec2", arena_printf(c->arena, "%s/%s", kinds[i][1], id));
    return allow_arn(c, "ec2", arena_printf(c->arena, "*/%s", id));
}

static bool allow_on_ec2(struct call *c, const char *action, const char *id)
{
    return allow(c, &(struct deed){
                        .action = action, .resource = ec2_arn(c, id), .tags = ec2_tags_of(c, id) });
}

static bool allow_on_tagged(struct call *c, const char *action)
{
    struct str id;

    for (unsigned i = 0; (id = ec2_numbered(c, "ResourceId", i)).p; i++)
        if (!allow_on_ec2(c, action, arena_text(c->arena, id)))
            return false;
    return true;
}

bool allow_ec2(struct call *c, const char *operation)
{
    const char *action = arena_printf(c->arena, "ec2:%s", operation), *group;

    if (allow_has_prefix(operation, "Describe"))
        return allow(c, &(struct deed){ .action = action, .resource = "*" });
    if (strcmp(operation, "CreateSecurityGroup") == 0)
        return allow(c, &(struct deed){ .action = action,
                                        .resource = allow_arn(c, "ec2", "security-group/*") }) &&
               allow_on_ec2(c, action, c->config->vpc_id);
    if (strcmp(operation, "CreateTags") == 0 || strcmp(operation, "DeleteTags") == 0)
        return allow_on_tagged(c, action);
    return ec2_named_group(c, &group) && allow_on_ec2(c, action, group);
}
