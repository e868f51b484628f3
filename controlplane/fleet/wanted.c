#include "controlplane/fleet/wanted.h"

#include "api/agent/ask.h"
#include "api/agent/messages.h"
#include "api/config/config_keys.h"
#include "api/config/config_rules.h"
#include "api/rest/configuration.h"
#include "api/rest/kafka_version.h"
#include "common/buf.h"
#include "common/limits.h"
#include "common/properties.h"
#include "controlplane/fleet/capacity.h"
#include "controlplane/fleet/capacity/type_properties.h"
#include "controlplane/fleet/network/listeners.h"
#include "controlplane/fleet/rebalance.h"
#include "controlplane/fleet/strays.h"
#include "controlplane/fleet/transfer/leftovers.h"
#include "controlplane/fleet/transfer/transfer.h"
#include "controlplane/reconcile/plan.h"
#include "controlplane/store/placement.h"

/* What is restarted must take one of ASK_PROOF_BYTES, and its head. */
enum { REQUEST_BYTES_MIN = ASK_PROOF_BYTES + 1024, BATCH_BYTES_MIN = 68 };

/* id@host:port of the cluster's controllers. */
static void put_voters(struct buf *b, const struct cluster *c)
{
    for (struct list *n = c->processes.next; n != &c->processes; n = n->next) {
        const struct process *p = list_item(n, struct process, node);

        if (p->kind == PROCESS_CONTROLLER)
            buf_printf(b, "%s%d@%s:%d", b->n ? "," : "", p->node_id, p->address, LISTENERS_CONTROLLER_PORT);
    }
}

/* Zones that hold brokers, as the replicas of a partition are spread over them. */
static int zones(const struct cluster *c)
{
    int n = 0;

    list_each(at, &c->processes) {
        const struct process *p = list_item(at, struct process, node);
        bool first = p->kind == PROCESS_BROKER;

        list_each(before, &c->processes) {
            const struct process *q = list_item(before, struct process, node);

            if (q == p)
                break;
            if (q->kind == PROCESS_BROKER && strcmp(q->zone, p->zone) == 0)
                first = false;
        }
        n += first;
    }
    return n;
}

/* MSK's defaults: a replica in every zone, at most three; with three, one may be away. Sessions are
 * shorter than Kafka's: what is cut off is given up in a blink. */
static json_t *defaults(const struct cluster *c)
{
    int n = zones(c);
    int replicas = n > 3 ? 3 : n < 1 ? 1 : n;
    int in_sync = replicas == 3 ? 2 : 1;

    return json_pack("{s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:s}",
                     "broker.session.timeout.ms", json_sprintf("%d", SESSION_MS),
                     "broker.heartbeat.interval.ms", json_sprintf("%d", HEARTBEAT_MS),
                     "default.replication.factor", json_sprintf("%d", replicas),
                     "min.insync.replicas", json_sprintf("%d", in_sync),
                     "offsets.topic.replication.factor", json_sprintf("%d", replicas),
                     "transaction.state.log.replication.factor", json_sprintf("%d", replicas),
                     "transaction.state.log.min.isr", json_sprintf("%d", in_sync),
                     "replica.selector.class",
                     "org.apache.kafka.common.replica.RackAwareReplicaSelector");
}

/* Sizes that Kafka takes, and with which nothing can be sent. */
static err_t check_sizes(const struct properties *p, struct why *reterr)
{
    static const struct {
        const char *key, *why;
        int64_t least;
    } sizes[] = {
        { "socket.request.max.bytes", "brokers and controllers send each other requests of up to that size",
          REQUEST_BYTES_MIN },
        { "message.max.bytes", "that is the size of the smallest record batch", BATCH_BYTES_MIN },
    };

    for (unsigned i = 0; i < ARRAY_LEN(sizes); i++) {
        const char *text = properties_get(p, sizes[i].key);
        int64_t bytes;

        if (text && config_parse_int64(text, &bytes) && bytes < sizes[i].least)
            return why(reterr, ERR_INVALID, "%s: %s must be at least %lld: %s", sizes[i].key, text,
                       (long long)sizes[i].least, sizes[i].why);
    }
    return ERR_OK;
}

err_t wanted_check(const char *text, struct why *reterr)
{
    OWNED(properties) p = NULL;
    err_t e = properties_parse(str_of(text), &p, reterr);

    for (size_t i = 0; !e && i < properties_n(p); i++) {
        const struct config_key *k = config_broker_key(properties_key(p, i));

        e = k ? config_key_check(k, properties_value(p, i), reterr) : ERR_OK;
    }
    if (!e)
        e = config_rules_check(p, reterr);
    return e ? e : check_sizes(p, reterr);
}

/* The properties of the cluster's configuration, as they were stored: rules that are newer than the
 * text are for the next update, and must not take from a running cluster what it has. */
json_t *wanted_configured(struct store *s, const struct cluster_spec *spec)
{
    const struct configuration *k = store_configuration(s, str_of(spec->configuration_arn));
    const struct configuration_revision *r =
        k ? store_configuration_revision(k, spec->configuration_revision) : NULL;

    return r ? configuration_stored(str_of(r->properties)) : NULL;
}

/* What is handed to the process. False: something is not there yet. */
static bool add_files(struct store *s, const struct identities *i, const struct process *p,
                      struct wanted_process *w)
{
    static const char *const of_controllers[] = { WANTED_IAM, WANTED_ROUTES };

    if (p->wanted == WANTED_GONE || !identities_needed(s, p->cluster))
        return true;
    w->files = json_object();
    if (!identities_files(i, s, p, w->files, &w->files_revision))
        return false;
    if (p->kind == PROCESS_BROKER)
        json_object_update(w->files, p->cluster->handed);
    for (size_t n = 0; p->kind == PROCESS_CONTROLLER && n < ARRAY_LEN(of_controllers); n++) {
        json_t *text = json_object_get(p->cluster->handed, of_controllers[n]);

        if (text)
            json_object_set(w->files, of_controllers[n], text);
    }
    return p->cluster->handed;
}

/* NULL: it cannot be told yet. */
static json_t *encode(struct store *s, const struct identities *i, const struct process *p)
{
    OWNED_MEM char *id = store_process_id(p);
    OWNED_BUF voters = { 0 };
    const struct cluster_spec spec = plan_get_spec(store_active_operation(s, p->cluster), p);
    json_t *properties = defaults(p->cluster), *encoded = NULL;
    const struct placement_amount type = capacity_of_broker(&spec);
    bool broker = p->kind == PROCESS_BROKER;
    const struct instance_type *t = broker ? spec.type : NULL;
    struct seat seat;
    bool seated = seats_find(s, p, &seat);
    struct wanted_process w = {
        .id = id,
        .cluster_id = p->cluster->kafka_id,
        .cluster_name = p->cluster->name,
        .kind = broker ? (char[]){ "broker" } : (char[]){ "controller" },
        .zone = p->zone,
        .address = p->address,
        .host = seat.ports ? (char *)(uintptr_t)seat.host : NULL,
        .release = (char *)(uintptr_t)kafka_version_release(spec.kafka_version),
        .node_id = p->node_id,
        .port = listeners_port(p),
        .revision = p->revision,
        .restart = p->restart,
        .volume_bytes = broker ? type.storage_bytes : 0,
        .cpus = broker ? type.vcpus : 0,
        .memory_bytes = broker ? type.memory_bytes : 0,
        .throughput_mib = broker ? type.throughput_mib : 0,
        .gone = p->wanted == WANTED_GONE,
        .stopped = p->wanted == WANTED_STOPPED,
        .monitoring = { .jmx = spec.exports_jmx, .node = spec.exports_node, .level = spec.monitoring_level,
                        .jmx_port = seats_port(&seat, JMX_EXPORTER_PORT),
                        .node_port = seats_port(&seat, NODE_EXPORTER_PORT) },
        .properties = properties,
    };

    type_properties_add_defaults(&spec, t, properties);
    if (seated)
        listeners_put(&spec, p, &seat, &i->domains, properties);
    json_object_update_new(properties, wanted_configured(s, &spec));
    if (t)
        type_properties_add_request_memory(t, properties);
    put_voters(&voters, p->cluster);
    buf_put_u8(&voters, 0);
    w.voters = (char *)voters.p;
    if ((seated || w.gone) && add_files(s, i, p, &w))
        encoded = wanted_encode(&w);
    json_decref(w.files);
    json_decref(properties);
    return encoded;
}

/* What has moved to another node while this one was away is stopped here, and its volume stays. */
static void add_doubles(struct store *s, const struct identities *i, const struct node *n, json_t *to)
{
    const json_t *strays = strays_of(s, n->name);

    for (size_t at = 0; at < json_array_size(strays); at++) {
        const char *id = json_string_value(json_object_get(json_array_get(strays, at), "id"));
        const struct process *p = store_process(s, str_of(id));
        json_t *wanted = p && strcmp(p->host, n->name) != 0 ? encode(s, i, p) : NULL;

        if (!wanted)
            continue;
        json_object_set_new(wanted, "stopped", json_true());
        json_object_set_new(wanted, "gone", json_false());
        json_object_del(wanted, "files"); /* they hold the keys of the other node */
        json_object_del(wanted, "filesRevision");
        json_array_append_new(to, wanted);
    }
}

/* Adds the processes whose volumes are being copied to the node. */
static void add_incoming(struct store *s, const struct node *n, json_t *to)
{
    if (!json_object_size(transfer_all(s)))
        return;
    list_each (node, store_clusters(s))
        list_each (at, &list_item(node, struct cluster, node)->processes) {
            const struct process *p = list_item(at, struct process, node);
            json_t *wanted = strcmp(p->host, n->name) == 0 ? NULL : transfer_wanted(s, p, n);

            if (wanted)
                json_array_append_new(to, wanted);
        }
}

json_t *wanted_of_node(struct store *s, const struct identities *i, const struct node *n)
{
    json_t *processes = json_array();

    leftovers_of_node(s, n, processes);
    for (const struct process *p = placement_first_on(s, n->name); p; p = p->next_on_host) {
        json_t *wanted = encode(s, i, p);

        if (wanted)
            json_array_append_new(processes, wanted);
    }
    add_incoming(s, n, processes);
    add_doubles(s, i, n, processes);
    return json_pack("{s:I, s:o, s:o}", "revision", (json_int_t)n->revision, "processes", processes,
                     "rebalances", rebalance_of_node(s, n));
}
