#include "controlplane/health/checks.h"

#include "common/clock.h"
#include "controlplane/store/node_state.h"

static void list_members(struct store *s, struct health *h)
{
    const struct list *all = &h->cluster->processes;
    size_t n = 0;

    for (const struct list *at = all->next; at != all; at = at->next)
        n++;
    h->members = mem_zero((n + 1) * sizeof(*h->members));
    for (struct list *at = all->next; at != all; at = at->next) {
        const struct process *p = list_item(at, struct process, node);

        h->members[h->members_n++] = (struct health_member){
            .process = p,
            .liveness = liveness_of(store_node(s, str_of(p->host)), h->mono_ms),
            .in_maintenance = node_state_in_maintenance(s, p->host),
        };
    }
}

static bool is_report_awaited(const struct health *h)
{
    for (size_t i = 0; i < h->members_n; i++)
        if (h->members[i].liveness == LIVENESS_AWAITED)
            return true;
    return false;
}

static void report_healthy(struct health *h)
{
    const struct health_uploads *u = &h->uploads;
    OWNED_BUF more = { 0 };

    if (u->is_tiered && u->state == UPLOADS_OK)
        buf_printf(&more, " No upload is failing, and %.1f MiB are waiting to be uploaded.",
                   (double)u->lag_bytes / (1 << 20));
    else if (u->is_tiered)
        buf_printf(&more, " The state of uploads is not yet known.");
    if (u->is_express && u->restore_age_ms >= 0)
        buf_printf(&more, " The newest restore point is %lld s old.", (long long)(u->restore_age_ms / 1000));
    else if (u->is_express)
        buf_printf(&more, " The age of the newest restore point is unknown.");
    health_add(h, HEALTH_OK, "Healthy", NULL, "All %d brokers are in sync, and no volume is filling up.%s",
               h->all[PROCESS_BROKER], buf_text(&more));
}

void health_of_cluster(struct store *s, const struct config *config, const struct cluster *c,
                       struct health *ret)
{
    *ret = (struct health){ .cluster = c, .mono_ms = clock_mono_ms(), .wall_ms = clock_wall_ms() };
    list_members(s, ret);
    if (is_report_awaited(ret)) /* store_trouble makes a system call */
        ret->trouble = store_trouble(s);
    health_assess(ret);
    health_check_encryption(ret, s, config);
    if (*c->log_delivery_failure.text)
        health_add(ret, HEALTH_WARNING, "LogDeliveryFailing", NULL, "Broker logs are not delivered to %s.",
                   c->log_delivery_failure.text);
    if (ret->severity == HEALTH_OK && c->state == CLUSTER_ACTIVE)
        report_healthy(ret);
}
