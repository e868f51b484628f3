#include "controlplane/collect/samples.h"

#include <stdio.h>

/* No process has this ID. Samples with the same source replace each other, which keeps Sum correct in the
 * minute in which a controller or a group coordinator changes. */
enum { SOURCE_CLUSTER = 0 };

static void add_metric(struct samples *s, const struct metric_definition *d, const char *const *labels,
                       double value)
{
    struct metric_dimension dimensions[2 + METRIC_LABELS_MAX] = { { "Cluster Name", s->cluster->name } };
    struct metric_id id = { d->namespace, d->name, dimensions, 1 };
    struct metric_batch **batch = d->shape->is_single ? &s->single : &s->own;
    int32_t node_id = s->broker ? s->broker->node_id : SOURCE_CLUSTER;
    char broker_id[12];

    if (d->shape->has_broker_id) {
        (void)snprintf(broker_id, sizeof(broker_id), "%d", node_id);
        dimensions[id.dimensions_n++] = (struct metric_dimension){ "Broker ID", broker_id };
    }
    for (size_t i = 0; i < d->shape->labels_n; i++)
        dimensions[id.dimensions_n++] = (struct metric_dimension){ d->shape->labels[i], labels[i] };
    if (!*batch)
        *batch = metric_batch_new(s->cluster->name, d->shape->is_single ? SOURCE_CLUSTER : node_id);
    (void)metric_batch_add(*batch, &id, d->unit, s->time_s, value);
}

void samples_add(struct samples *s, const char *name, const char *const *labels, size_t labels_n,
                 double value)
{
    enum metric_level level = metric_level_parse(cluster_get_spec(s->cluster)->monitoring_level);
    const struct metric_definition *d = NULL;

    while (value >= 0 && (d = metric_catalog_next(d, name, labels_n, level)))
        if (d->shape->is_of_controller == !s->broker)
            add_metric(s, d, labels, value);
}

bool samples_commit(struct samples *s, struct metric_history *history)
{
    bool has_own = !s->own || metric_history_add(history, s->own);
    bool has_single = !s->single || metric_history_add(history, s->single);

    s->own = s->single = NULL;
    return has_own && has_single;
}
