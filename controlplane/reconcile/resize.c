#include "controlplane/reconcile/resize.h"

static json_t *list_highest_ids(struct cluster *cluster)
{
    json_t *ids = json_array();

    list_each (node, &cluster->processes) {
        const struct process *p = list_item(node, struct process, node);
        bool highest = p->kind == PROCESS_BROKER;

        list_each (at, &cluster->processes) {
            const struct process *q = list_item(at, struct process, node);

            highest &= q->kind != PROCESS_BROKER || strcmp(q->subnet_id, p->subnet_id) != 0 ||
                       q->node_id <= p->node_id;
        }
        if (highest)
            json_array_append_new(ids, json_integer(p->node_id));
    }
    return ids;
}

const char *resize_operation_type(const struct cluster *c, int32_t brokers)
{
    return brokers > c->brokers_n ? RESIZE_INCREASE : RESIZE_DECREASE;
}

void resize_plan(struct cluster *c, struct operation *o, int32_t brokers, bool fill, int64_t since)
{
    json_object_set_new(o->source, "numberOfBrokerNodes", json_integer(c->brokers_n));
    json_object_set_new(o->target, "numberOfBrokerNodes", json_integer(brokers));
    json_object_set_new(o->plan, "since", json_integer(since));
    if (brokers < c->brokers_n) {
        json_object_set_new(o->plan, "remove", list_highest_ids(c));
        return;
    }
    json_object_set_new(o->plan, "count", json_integer(brokers));
    json_object_set_new(o->plan, "fill", json_boolean(fill));
    c->brokers_n = brokers;
    store_set_spec(c, "numberOfBrokerNodes", json_integer(brokers));
}
