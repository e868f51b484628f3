#include "controlplane/fleet/capacity/type_properties.h"

#include "api/config/config_keys.h"

enum { TIERED_SEGMENT_BYTES = 128 << 20 };

static int at_least(int low, int n)
{
    return n < low ? low : n;
}

/* MSK's thread counts for tiered and Express clusters (docs/reference/instance-types.md). */
static void add_threads(const struct instance_type *t, json_t *to)
{
    bool express = instance_type_is_express(t);

    json_object_set_new(to, "num.io.threads", json_sprintf("%d", at_least(8, t->vcpus * (express ? 2 : 1))));
    json_object_set_new(to, "num.network.threads",
                        json_sprintf("%d", express ? at_least(8, t->vcpus) : at_least(5, t->vcpus / 2)));
    json_object_set_new(to, "num.replica.fetchers", json_sprintf("%d", at_least(2, t->vcpus / 4)));
    json_object_set_new(to, "num.recovery.threads.per.data.dir", json_sprintf("%d", at_least(2, t->vcpus)));
}

static void add_network(const struct instance_type *t, json_t *to)
{
    bool express = instance_type_is_express(t);
    long long link = t->network_mbps * 1000000LL / 8;

    json_object_set_new(to, "klamm.network.ingress.bytes.per.second",
                        json_sprintf("%lld", express ? t->ingress_kb_per_s * 1000LL : link));
    json_object_set_new(to, "klamm.network.egress.bytes.per.second",
                        json_sprintf("%lld", express ? t->egress_kb_per_s * 1000LL : link));
}

/* MSK's defaults for tiered clusters. */
static void add_storage_mode(const struct cluster_spec *spec, const struct instance_type *t, json_t *to)
{
    if (spec->is_express)
        json_object_set_new(to, "klamm.express", json_string("true"));
    if (!t || !spec->is_tiered)
        return;
    if (!spec->is_express) /* Express brokers have a default of their own */
        json_object_set_new(to, "log.segment.bytes", json_sprintf("%d", TIERED_SEGMENT_BYTES));
    json_object_set_new(to, "remote.log.reader.threads", json_sprintf("%d", at_least(10, t->vcpus * 2 / 3)));
}

void type_properties_add_defaults(const struct cluster_spec *spec, const struct instance_type *t, json_t *to)
{
    if (t) {
        add_threads(t, to);
        add_network(t, to);
    }
    add_storage_mode(spec, t, to);
}

void type_properties_add_request_memory(const struct instance_type *t, json_t *to)
{
    const char *configured = json_string_value(json_object_get(to, "socket.request.max.bytes"));
    int64_t bytes = ((int64_t)t->memory_gib << 30) / 8, largest;

    if (configured && config_parse_int64(configured, &largest) && largest > bytes)
        bytes = largest;
    json_object_set_new(to, "queued.max.request.bytes", json_sprintf("%lld", (long long)bytes));
}
