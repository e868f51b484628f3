/* Finds secrets that do not have the effect that their settings suggest. */
#include "api/doctor/finding.h"
#include "common/json.h"
#include "controlplane/aws/secrets/secrets.h"
#include "controlplane/doctor/doctor.h"
#include "controlplane/store/scram_users.h"

static void check_associations(struct doctor *d, const struct cluster *cluster)
{
    OWNED_MEM char *subject = mem_printf("cluster %s", cluster->name);
    const char *arn;
    json_t *entry;

    json_object_foreach (scram_users_stored(d->store, cluster), arn, entry) {
        const char *problem = json_get_text(entry, "problem"), *name = json_get_text(entry, "name");

        if (problem && name)
            finding_add(d->findings, FINDING_WARNING, "secret", subject,
                        "user %s can still log in with an old password, although the secret %s cannot be "
                        "used: %s\n"
                        "To remove the user, run `aws kafka batch-disassociate-scram-secret`. To keep the "
                        "user, repair the secret.",
                        name, arn, problem);
        else if (problem)
            finding_add(d->findings, FINDING_WARNING, "secret", subject,
                        "the associated secret %s defines no user: %s\n"
                        "Repair the secret, or run `aws kafka batch-disassociate-scram-secret`.",
                        arn, problem);
    }
}

static void check_key(struct doctor *d, struct call *c, const char *arn)
{
    const json_t *secret = document_find(c, arn);
    const char *actual = secret_current_key(c, arn), *reported = kms_lookup(c, secret_key_id(secret));

    if (!actual || json_object_get(secret, "deletionMs") || (reported && strcmp(actual, reported) == 0))
        return;
    finding_add(d->findings, FINDING_WARNING, "secret",
                arena_printf(c->arena, "secret %s", json_get_text(secret, "name")),
                "the current value is encrypted with the KMS key %s, not with the secret's key %s\n"
                "Call UpdateSecret with KmsKeyId as a caller that may use both keys, or store a new value.",
                actual, secret_key_id(secret));
}

void doctor_secrets(struct doctor *d)
{
    OWNED_ARENA arena = { 0 };
    struct call c = { .store = d->store, .config = d->config, .arena = &arena };
    size_t n;
    const char **arns = document_list(&c, DOCUMENT_SECRET, "", &n);

    list_each (node, store_clusters(d->store))
        check_associations(d, list_item(node, struct cluster, node));
    for (size_t i = 0; i < n; i++)
        check_key(d, &c, arns[i]);
}
