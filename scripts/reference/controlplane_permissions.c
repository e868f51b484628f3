/* Prints the additional permission checks of every API operation, one in each line. The fields, separated by
 * tabs: the operation's own action, the additional action, its resource if the two actions are the same,
 * "conditional" if the check depends on the request, and "strict" if it depends on strict_permissions. */
#include <stdio.h>
#include <string.h>

#include "controlplane/permissions/table.h"
#include "controlplane/rest/services.h"

/* The second resources on which an operation checks its own action. */
static const char *const second_resources[RESOURCE_TYPES] = {
    [RESOURCE_CONFIGURATION] = "the configuration",
    [RESOURCE_CONNECTION] = "the VPC connection",
    [RESOURCE_KEY] = "the key",
    [RESOURCE_NEW_CONNECTION] = "the new VPC connection",
    [RESOURCE_NEW_EC2] = "the new resource",
    [RESOURCE_OPERATION_CLUSTER] = "the operation's cluster",
    [RESOURCE_RENAMED_GROUP] = "the new ARN",
    [RESOURCE_RENAMED_USER] = "the new ARN",
    [RESOURCE_RULE] = "each rule",
    [RESOURCE_VPC] = "the VPC",
};

static bool print_check(struct call *c, const struct permission *first, const struct permission *row)
{
    const char *own = permission_action(c, first), *action = permission_action(c, row);
    const char *resource = strcmp(own, action) == 0 ? second_resources[row->resource] : "";

    if (!resource) {
        (void)fprintf(stderr, "%s: add resource type %d to second_resources\n", own, (int)row->resource);
        return false;
    }
    return printf("%s\t%s\t%s\t%s\t%s\n", own, action, resource,
                  row->when.origin == SOURCE_NONE ? "" : "conditional", row->strict ? "strict" : "") > 0;
}

int main(void)
{
    OWNED_ARENA arena = { 0 };
    bool ok = true;

    for (const struct aws_service *const *service = aws_services; *service; service++) {
        struct call c = { .service = *service, .arena = &arena };

        for (const struct permission *row = c.service->permissions; row->operation; row++) {
            const struct permission *first = permission_find(c.service, row->operation);

            if (row != first && !print_check(&c, first, row))
                ok = false;
        }
    }
    return ok ? 0 : 1;
}
