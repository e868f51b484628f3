/* Finds volumes that are not encrypted, and keys that klammd cannot send. */
#include "api/doctor/finding.h"
#include "common/clock.h"
#include "controlplane/doctor/doctor.h"
#include "controlplane/fleet/encryption/status.h"
#include "controlplane/fleet/objects/claims.h"

#define CHECK "encryption"

static const struct process *find_example(const struct cluster *c, enum encryption_state state)
{
    list_each (node, &c->processes) {
        const struct process *p = list_item(node, struct process, node);

        if (p->wanted != WANTED_GONE && encryption_of_process(p)->state == state)
            return p;
    }
    return NULL;
}

/* Unencrypted volumes are a finding if klammd.yaml requires encryption or if some of the cluster's volumes
 * are encrypted. Otherwise, encryption is merely not in effect, which is a notice. */
static void check_volumes(struct doctor *d, json_t *notices, const struct cluster *c, const char *subject)
{
    const struct process *plain = find_example(c, ENCRYPTED_NO);
    const struct process *p = plain ? plain : find_example(c, ENCRYPTED_UNKNOWN);
    bool expected = d->config->encryption_at_rest == CONFIG_ENCRYPTION_REQUIRED ||
                    (plain && encryption_count(c).encrypted);
    const json_t *claim = claims_find(d->store, c->uuid);
    OWNED_MEM char *summary = encryption_summarize(c), *remedy = NULL;
    struct why reason;

    if (!p)
        return;
    if (plain && claim && !json_object_get(claim, "key"))
        remedy = mem_strdup("Its objects are not encrypted either, which cannot be changed. Copy its topics "
                            "to a new, encrypted cluster.");
    else if (encryption_check_node(d->store, p->host, &reason))
        remedy = mem_printf("Fix the node first (%s). Then run `klamm cluster encrypt %s`.", reason.text,
                            c->name);
    else
        remedy = mem_printf("Run `klamm cluster encrypt %s%s`.", c->name, plain ? "" : " --status");
    finding_add(expected ? d->findings : notices, plain ? FINDING_WARNING : FINDING_UNKNOWN, CHECK, subject,
                "%s (%s %d on node %s: %s)\n%s", summary, store_process_kind_name(p->kind), p->node_id,
                p->host, encryption_explain_process(p), remedy);
}

static void check_cluster(struct doctor *d, json_t *notices, const struct cluster *c)
{
    OWNED_MEM char *subject = mem_printf("cluster %s", c->name);
    struct encryption_problem problem;

    if (encryption_find_problem(d->store, c, clock_wall_ms(), &problem))
        finding_add(d->findings, problem.waiting || problem.permanent ? FINDING_ERROR : FINDING_WARNING,
                    CHECK, subject, "klammd cannot send the keys of the cluster's volumes\n%s",
                    problem.message);
    if (c->state != CLUSTER_CREATING && c->state != CLUSTER_DELETING && c->state != CLUSTER_FAILED)
        check_volumes(d, notices, c, subject);
}

static void check_node(struct doctor *d, json_t *notices, const struct node *n)
{
    bool required = d->config->encryption_at_rest == CONFIG_ENCRYPTION_REQUIRED;
    OWNED_MEM char *subject = mem_printf("node %s", n->name);
    struct why reason;

    if (encryption_check_node(d->store, n->name, &reason))
        finding_add(required ? d->findings : notices, FINDING_WARNING, CHECK, subject,
                    "%s\nUntil this is fixed, %s. See docs/guides/encryption.md for the requirements.",
                    reason.text,
                    required ? "nothing new is placed on the node" : "its new volumes are not encrypted");
}

void doctor_encryption(struct doctor *d, json_t *notices)
{
    list_each (node, store_clusters(d->store))
        check_cluster(d, notices, list_item(node, struct cluster, node));
    if (d->config->encryption_at_rest == CONFIG_ENCRYPTION_OFF)
        return;
    list_each (node, store_nodes(d->store))
        if (!list_item(node, struct node, node)->removed_ms)
            check_node(d, notices, list_item(node, struct node, node));
}
