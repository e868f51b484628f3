/* Logs that are not stored or not delivered. */
#include "api/doctor/finding.h"
#include "api/objects/remedy.h"
#include "common/json.h"
#include "controlplane/doctor/doctor.h"
#include "controlplane/logs/bucket.h"
#include "controlplane/logs/group.h"
#include "controlplane/logs/service.h"
#include "controlplane/store/tasks.h"

enum { RECENT_MS = 3600 * 1000 };

static void check_delivery(struct doctor *d, const struct cluster *c)
{
    OWNED_MEM char *subject = mem_printf("cluster %s", c->name);
    const char *group = log_group_of_spec(c->spec);

    if (!group && !log_bucket_of_spec(c->spec).name)
        return;
    if (group && !log_group_find(d->store, d->config, group))
        finding_add(d->findings, FINDING_WARNING, "logs", subject,
                    "broker logs are not delivered, because the log group %.200s does not exist\n"
                    "Create the group again, or run `klamm cluster monitor %s --no-log-group`.",
                    group, c->name);
    list_each(link, &c->processes) {
        const struct process *p = list_item(link, struct process, node);
        const struct node *n = store_node(d->store, str_of(p->host));

        if (p->kind == PROCESS_BROKER && n && n->heard && !n->sends_logs)
            finding_add(d->findings, FINDING_WARNING, "logs", subject,
                        "the log of broker %d is not delivered, because the agent of node %s is too old\n"
                        "Upgrade klamm-agent on that node.",
                        p->node_id, n->name);
    }
}

static void check_task_group(struct doctor *d, const struct task_owner *o)
{
    OWNED_MEM char *subject = mem_printf("%s %s", o->kind->name, o->name);
    const char *group = log_group_of_destinations(o->logs);

    if (group && !log_group_find(d->store, d->config, group))
        finding_add(d->findings, FINDING_WARNING, "logs", subject,
                    "its log is not delivered, because the log group %.200s does not exist\n"
                    "Create the group again, or turn off the delivery.",
                    group);
}

static const struct task_kind *find_kind_of_destination(const char *destination)
{
    task_kinds_each(kind) {
        OWNED_MEM char *folder = mem_printf("/%s/", kind->log_folder);

        if (strstr(destination, folder))
            return kind;
    }
    return NULL;
}

static void report_task_bucket(struct doctor *d, const struct task_kind *kind, const char *id,
                               const char *reason)
{
    const struct task_owner *o = store_find_owner(d->store, id);
    OWNED_MEM char *subject = mem_printf("%s%s %s", o ? "" : "deleted ", kind->name, o ? o->name : id);

    finding_add(d->findings, FINDING_WARNING, "logs", subject,
                "its log is not delivered to %s\n%s klammd keeps the lines for up to 15 days.", reason,
                object_find_remedy(reason));
}

/* A deleted cluster's lines are kept too, and nothing else reports their failure. */
static void check_buckets(struct doctor *d, json_t *failures)
{
    const char *destination;
    json_t *failure;

    json_object_foreach (failures, destination, failure) {
        const char *uuid = json_get_text_or_empty(failure, "cluster"),
                   *reason = json_get_text_or_empty(failure, "reason");
        const struct task_kind *kind = find_kind_of_destination(destination);
        const char *name = NULL;
        OWNED_MEM char *subject = NULL;

        list_each(link, store_clusters(d->store))
            if (strcmp(list_item(link, struct cluster, node)->uuid, uuid) == 0)
                name = list_item(link, struct cluster, node)->name;
        if (!name && kind) {
            report_task_bucket(d, kind, uuid, reason);
            continue;
        }
        subject = name ? mem_printf("cluster %s", name) : mem_printf("deleted cluster %s", uuid);
        finding_add(d->findings, FINDING_WARNING, "logs", subject,
                    "broker logs are not delivered to %s\n%s klammd keeps the lines for up to 15 days.",
                    reason, object_find_remedy(reason));
    }
}

void doctor_logs(struct doctor *d, const struct log_service *logs, json_t *notices)
{
    const struct log_status *s = logs ? log_service_status(logs) : NULL;

    list_each(link, store_clusters(d->store))
        check_delivery(d, list_item(link, struct cluster, node));
    list_each(link, store_owners(d->store))
        check_task_group(d, list_item(link, struct task_owner, node));
    if (!s)
        return;
    check_buckets(d, log_service_get_delivery_failures(logs));
    if (*s->failure.text)
        finding_add(d->findings, FINDING_WARNING, "logs", "klammd",
                    "log lines cannot be stored: %s\n"
                    "Check the disk of data_dir. The agents retry until the lines are rotated out.",
                    s->failure.text);
    if (s->file.reset_ms && d->mono_ms - s->file.reset_ms < RECENT_MS)
        finding_add(notices, FINDING_WARNING, "logs", "klammd",
                    "stored logs were lost in the last hour: %s\n"
                    "Check the disk of data_dir. The agents send the lines that the nodes still have.",
                    s->file.reset.text);
    if (s->evicted_ms && d->mono_ms - s->evicted_ms < RECENT_MS)
        finding_add(notices, FINDING_WARNING, "logs", "klammd",
                    "logs.db is full, so the oldest lines of the noisiest clusters are deleted early\n%s",
                    s->file.is_disk_low ? "Free some space on the disk of data_dir."
                                        : "To keep more, raise logs.max_size in klammd.yaml.");
}
