#include "controlplane/health/health_metrics.h"

#include "common/json.h"
#include "controlplane/health/checks.h"

static void put_value(const struct health *h, struct metrics *m, int64_t value)
{
    struct metric_label l = { "cluster", str_of(h->cluster->name) };

    metrics_sample(m, &l, 1, (double)value);
}

static void put_severity(const struct health *h, struct metrics *m)
{
    put_value(h, m, h->severity);
}

static void put_offline(const struct health *h, struct metrics *m)
{
    if (h->view)
        put_value(h, m, h->view->offline.count);
}

static void put_under_min_isr(const struct health *h, struct metrics *m)
{
    if (h->view)
        put_value(h, m, h->view->under_min_isr.count);
}

static void put_quorum(const struct health *h, struct metrics *m)
{
    if (h->quorum != QUORUM_UNKNOWN)
        put_value(h, m, h->quorum == QUORUM_AVAILABLE);
}

/* Prometheus rejects two samples with the same labels. */
static void put_causes(const struct health *h, struct metrics *m)
{
    json_t *written = json_object();

    for (size_t i = 0; i < json_array_size(h->causes); i++) {
        const json_t *cause = json_array_get(h->causes, i);
        const char *code = json_get_text_or_empty(cause, "code"),
                   *node = json_get_text_or_empty(cause, "node");
        OWNED_MEM char *key = mem_printf("%s/%s", code, node);
        struct metric_label l[] = { { "cluster", str_of(h->cluster->name) },
                                    { "code", str_of(code) },
                                    { "node", str_of(node) } };

        if (health_cause_severity(cause) == HEALTH_OK || json_object_get(written, key))
            continue;
        json_object_set_new(written, key, json_true());
        metrics_sample(m, l, *node ? 3 : 2, health_cause_severity(cause));
    }
    json_decref(written);
}

static const struct {
    const char *name, *help;
    void (*put)(const struct health *h, struct metrics *m);
} families[] = {
    { "klamm_cluster_health", "Health of each cluster: 0 is OK, 1 BUSY, 2 WARNING and 3 CRITICAL.",
      put_severity },
    { "klamm_cluster_health_cause", "Severity of each health cause, from 1 to 3, by code and node.",
      put_causes },
    { "klamm_cluster_offline_partitions", "Number of partitions without a leader. Absent if unknown.",
      put_offline },
    { "klamm_cluster_under_min_isr_partitions",
      "Number of partitions with a leader that are below their minimum ISR. Absent if unknown.",
      put_under_min_isr },
    { "klamm_cluster_quorum_available", "Whether the controller quorum is available. Absent if unknown.",
      put_quorum },
};

void health_put_metrics(struct store *s, const struct config *config, struct metrics *m)
{
    OWNED_MEM struct health *all = NULL;
    size_t n = 0, at = 0;

    list_each (node, store_clusters(s))
        n++;
    all = mem_zero((n + 1) * sizeof(*all));
    list_each (node, store_clusters(s))
        health_of_cluster(s, config, list_item(node, struct cluster, node), &all[at++]);
    for (size_t f = 0; f < ARRAY_LEN(families); f++) {
        metrics_family(m, families[f].name, "gauge", families[f].help);
        for (size_t i = 0; i < n; i++)
            families[f].put(&all[i], m);
    }
    for (size_t i = 0; i < n; i++)
        health_done(&all[i]);
}
