/* Notices about clusters that accept unauthenticated or unencrypted clients. */
#include "api/doctor/finding.h"
#include "api/rest/exposure.h"
#include "controlplane/doctor/doctor.h"

static void add_notice(json_t *notices, const struct cluster *c)
{
    const json_t *before = cluster_get_spec(c)->listeners_before;
    const char *problem = exposure_problem(c->spec);
    OWNED_MEM char *subject = mem_printf("cluster %s", c->name),
                   *remedy = exposure_remedy(c->spec, c->name);

    if (problem)
        finding_add(notices, FINDING_WARNING, "exposure", subject, "the cluster %s\n%s", problem,
                    remedy);
    else if (before && exposure_problem(before))
        finding_add(
            notices, FINDING_WARNING, "exposure", subject,
            "the cluster still %s\nThis ends when the security update in progress finishes.",
            exposure_problem(before));
}

json_t *doctor_exposure(struct doctor *d)
{
    json_t *notices = json_array();

    list_each (node, store_clusters(d->store)) {
        const struct cluster *c = list_item(node, struct cluster, node);

        if (c->state != CLUSTER_DELETING && c->state != CLUSTER_FAILED)
            add_notice(notices, c);
    }
    return notices;
}
