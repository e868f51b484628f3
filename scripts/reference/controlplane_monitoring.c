/* Prints the CloudWatch metrics and the event types as JSON, for monitoring.py. */
#include <stdio.h>

#include "api/agent/metric_catalog.h"
#include "controlplane/collect/replicator_window.h"
#include "controlplane/store/event_types.h"

static json_t *list_cluster_metrics(void)
{
    size_t n;
    const struct metric_definition *all = metric_catalog_list(&n);
    json_t *list = json_array();

    for (const struct metric_definition *d = all; d < all + n; d++) {
        json_t *dimensions = d->shape->has_broker_id ? json_pack("[s]", "Broker ID") : json_array();

        for (size_t i = 0; i < d->shape->labels_n; i++)
            json_array_append_new(dimensions, json_string(d->shape->labels[i]));
        json_array_append_new(list, json_pack("{s:s, s:s, s:s, s:o, s:i, s:s?}", "table", d->namespace,
                                              "name", d->name, "unit", d->unit, "dimensions", dimensions,
                                              "level", (int)d->level, "description", d->description));
    }
    return list;
}

static json_t *list_replicator_metrics(void)
{
    static const char *const dimensions[] = {
        [SCOPE_SOURCE] = "ClusterAlias", [SCOPE_TARGET] = "ClusterAlias", [SCOPE_TOPIC] = "Topic"
    };
    size_t n;
    const struct replicator_metric *all = replicator_list_metrics(&n);
    json_t *list = json_array();

    for (const struct replicator_metric *m = all; m < all + n; m++)
        json_array_append_new(list, json_pack("{s:s, s:s, s:s, s:[s*], s:i, s:s?}", "table", "replicator",
                                              "name", m->name, "unit", m->unit, "dimensions",
                                              dimensions[m->scope], "level", (int)METRIC_LEVEL_DEFAULT,
                                              "description", m->description));
    return list;
}

static json_t *list_event_types(void)
{
    size_t n;
    const struct event_type *all = event_types_list(&n);
    json_t *list = json_array();

    for (size_t i = 0; i < n; i++)
        json_array_append_new(list, json_pack("[s, s?]", all[i].name, all[i].description));
    return list;
}

int main(void)
{
    json_auto_t *tables = json_pack("{s:o, s:o, s:o}", "cluster", list_cluster_metrics(), "replicator",
                                    list_replicator_metrics(), "events", list_event_types());

    return json_dumpf(tables, stdout, JSON_COMPACT) != 0;
}
