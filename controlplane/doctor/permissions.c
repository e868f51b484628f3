/* Warns if IAM users and roles are checked less strictly than on AWS. */
#include "api/doctor/finding.h"
#include "controlplane/doctor/doctor.h"

void doctor_permissions(struct doctor *d)
{
    size_t identities = json_object_size(store_identities(d->store, "user")) +
                        json_object_size(store_identities(d->store, "role"));

    if (identities && !d->config->strict_permissions)
        finding_add(d->findings, FINDING_WARNING, "permissions", "klammd",
                    "IAM users and roles can call some operations without all the permissions that AWS "
                    "requires\n"
                    "For example, they can tag a new secret without secretsmanager:TagResource. Grant the "
                    "permissions that docs/guides/iam.md lists, then set `strict_permissions: true` in "
                    "klammd.yaml and restart klammd.");
}
