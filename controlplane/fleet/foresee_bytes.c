/* How much a change copies, and how long that takes: estimates, never promises. */
#include <stdarg.h>
#include <stdio.h>

#include "controlplane/fleet/capacity.h"
#include "controlplane/fleet/foresee_internal.h"
#include "controlplane/reconcile/plan.h"

void foresee_risk(struct foresight *f, enum foresee_risk level, const char *format, ...)
{
    char text[512];
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    if (level > f->risk)
        f->risk = level;
    for (size_t i = 0; i < json_array_size(f->risks); i++)
        if (strcmp(json_string_value(json_array_get(f->risks, i)), text) == 0)
            return;
    if (json_array_size(f->risks) < FORESEE_RISKS_MAX)
        json_array_append_new(f->risks, json_string(text));
}

struct amounts {
    int64_t all, going;   /* bytes on all brokers, and on those that are drained */
    int64_t above;        /* bytes that stand above the mean */
    int brokers, added, drained;
    bool unknown;
};

static bool is_new(const struct foreseen *x, const struct process *p)
{
    OWNED_MEM char *id = store_process_id(p);

    return !store_process(x->original, str_of(id));
}

static void add(struct foreseen *x, const struct process *p, struct amounts *ret)
{
    bool drained = plan_names(json_object_get(x->cluster->rebalance, "drain"), p->node_id);
    bool added = is_new(x, p);

    ret->brokers++;
    ret->added += added;
    ret->drained += drained;
    ret->all += capacity_estimate_copy(p);
    ret->going += drained ? capacity_estimate_copy(p) : 0;
    ret->unknown |= !added && !p->total_bytes;
}

static struct amounts amounts_of(struct foreseen *x)
{
    struct amounts ret = { 0 };
    int64_t mean;

    list_each(node, &x->cluster->processes) {
        const struct process *p = list_item(node, struct process, node);

        if (p->kind == PROCESS_BROKER && p->wanted == WANTED_RUN)
            add(x, p, &ret);
    }
    mean = ret.brokers ? ret.all / ret.brokers : 0;
    list_each(node, &x->cluster->processes) {
        const struct process *p = list_item(node, struct process, node);

        if (p->kind == PROCESS_BROKER && p->wanted == WANTED_RUN && capacity_estimate_copy(p) > mean)
            ret.above += capacity_estimate_copy(p) - mean;
    }
    return ret;
}

static void copy(struct foreseen *x, int64_t bytes, int receivers)
{
    int64_t rate = json_integer_value(json_object_get(x->cluster->rebalance, "rate"));

    if (!rate)
        rate = FORESEE_RATE;
    x->ret->bytes += bytes;
    x->ret->seconds += (double)bytes / (double)rate / (receivers > 0 ? receivers : 1);
}

void foresee_move(struct foreseen *x)
{
    struct amounts a = amounts_of(x);

    if (json_object_get(x->cluster->rebalance, "mustBeEmpty")) {
        foresee_risk(x->ret, FORESEE_MEDIUM,
                     "Rebalancing is PAUSED, so no partition moves. The operation fails unless the brokers "
                     "to be removed are already empty.");
        return;
    }
    x->ret->unknown |= a.unknown;
    foresee_risk(x->ret, FORESEE_LOW, "%s",
                 cluster_get_spec(x->cluster)->is_express
                     ? "A new replica copies only the records that are not in the object store yet. "
                       "Compacted topics are copied in full, which this estimate does not include."
                     : "Copying partitions is throttled, but still competes with client traffic for disk and "
                       "network bandwidth.");
    if (a.drained)
        copy(x, a.going, a.brokers - a.drained);
    else if (a.added)
        copy(x, a.all / a.brokers * a.added, a.added);
    else
        copy(x, a.above, 1);
}

void foresee_copy(struct foreseen *x, const struct process *p)
{
    x->ret->unknown |= !p->total_bytes;
    copy(x, capacity_estimate_copy(p), 1);
}
