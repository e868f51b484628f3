/* KlammListFindings: what is wrong in the whole installation. Every agent that is there looks at
 * its node first. */
#include <unistd.h>

#include "api/doctor/disk.h"
#include "api/doctor/finding.h"
#include "api/doctor/program.h"
#include "common/clock.h"
#include "controlplane/admin/admin_handlers.h"
#include "controlplane/admin/control_plane.h"
#include "controlplane/doctor/doctor.h"
#include "controlplane/objects/objects.h"

/* Together with the examination of the nodes, this keeps the call under 10 seconds. */
enum { STORE_PROBE_MS = 2000 };

static unsigned count(const struct list *all)
{
    unsigned n = 0;

    for (const struct list *at = all->next; at != all; at = at->next)
        n++;
    return n;
}

static unsigned count_nodes(struct store *s)
{
    unsigned n = 0;

    list_each (node, store_nodes(s))
        n += !list_item(node, struct node, node)->removed_ms;
    return n;
}

/* Its disk: what hangs there hangs klammd anyway. */
static void look_at_klammd(struct doctor *d)
{
    const struct disk disk = { "klammd", d->config->data_dir, "no cluster can be created or changed" };

    disk_look_at_room(&disk, d->findings);
    if (program_is_replaced(getpid()))
        finding_add(d->findings, FINDING_WARNING, "version", "klammd",
                    "klammd is still running a program that has been replaced\n"
                    "Run `systemctl restart klammd`. The restart does not affect brokers.");
}

static void finish(struct call *c, const json_t *told)
{
    struct doctor d = { c->store, c->config, clock_mono_ms(), told, json_array() };
    json_t *notices = doctor_exposure(&d);
    json_auto_t *control_plane = member_describe(c->member, c->config);

    look_at_klammd(&d);
    control_plane_add_findings(control_plane, d.findings);
    control_plane_check_backups(control_plane, notices);
    findings_take(d.findings, c->given);
    doctor_certificates(&d, c->fleet);
    doctor_nodes(&d);
    doctor_clusters(&d);
    doctor_tasks(&d);
    doctor_policies(&d);
    doctor_permissions(&d);
    doctor_secrets(&d);
    doctor_encryption(&d, notices);
    doctor_delivery(&d);
    doctor_alarms(&d, c->alarms);
    doctor_throughput(&d, notices);
    doctor_logs(&d, c->logs, notices);
    doctor_firewall(&d, notices);
    doctor_metric_history(&d, c->metrics, notices);
    c->answer =
        json_pack("{s:o, s:{s:i, s:i}}", "findings", findings_sorted(d.findings), "lookedAt",
                  "nodes", count_nodes(c->store), "clusters", count(store_clusters(c->store)));
    json_object_set_new(c->answer, "notices", notices);
    json_object_set_new(json_object_get(c->answer, "lookedAt"), "versions",
                        doctor_versions(&d, control_plane));
    if (json_object_get(control_plane, "backupAgeSeconds"))
        json_object_set(json_object_get(c->answer, "lookedAt"), "backupAgeSeconds",
                        json_object_get(control_plane, "backupAgeSeconds"));
    doctor_isolation(&d, json_object_get(c->answer, "notices"));
    json_decref(d.findings);
}

void rest_klamm_list_findings(struct call *c)
{
    struct doctor d = { .store = c->store, .config = c->config };

    if (objects_are_configured(c->config) && !c->object_checked) {
        c->object_check.timeout_ms = STORE_PROBE_MS;
        return;
    }
    d.findings = c->given = json_array();
    doctor_object_store(&d, c->object_checked);
    c->finish = finish;
}
