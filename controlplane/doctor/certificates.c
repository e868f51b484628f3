#include "controlplane/doctor/doctor.h"

#include "api/doctor/finding.h"
#include "common/clock.h"
#include "controlplane/fleet/security/expiry.h"
#include "controlplane/fleet/security/identities.h"
#include "controlplane/fleet/trust.h"

static void check_rotation(struct doctor *d, const struct rotation *r)
{
    struct rotation_status status;
    json_t *wait;
    size_t i;

    rotation_describe(r, &status);
    json_array_foreach (status.waits, i, wait)
        finding_add(d->findings, FINDING_WARNING, "ca-rotation",
                    json_string_value(json_object_get(wait, "subject")),
                    "the CA rotation is waiting: %s\n"
                    "Follow it with `klamm ca status`. The old CA cannot be retired until this is resolved.",
                    json_string_value(json_object_get(wait, "reason")));
    json_decref(status.waits);
}

static void check_shared_keys(struct doctor *d, struct cluster *c)
{
    list_each (node, &c->processes) {
        const struct process *p = list_item(node, struct process, node);
        OWNED_MEM char *subject = NULL;

        if (!identities_has_shared_key(d->store, p))
            continue;
        subject = mem_printf("%s %d of cluster %s", store_process_kind_name(p->kind), p->node_id, c->name);
        finding_add(d->findings, FINDING_WARNING, "node-key", subject,
                    "a removed node may hold a copy of its previous key, which is not revoked yet\n"
                    "Make sure that the agent of node %s is connected. The key is revoked a few seconds "
                    "after the agent has received the new one.",
                    p->host);
    }
}

void doctor_certificates(struct doctor *d, const struct fleet *f)
{
    const struct rotation *r = fleet_rotation(f);

    expiry_add_findings(r->ca, d->store, clock_wall_ms(), d->findings);
    check_rotation(d, r);
    list_each (node, store_clusters(d->store))
        check_shared_keys(d, list_item(node, struct cluster, node));
}
