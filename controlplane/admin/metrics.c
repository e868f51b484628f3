#include "controlplane/admin/metrics.h"

#include <stdio.h>

#include "common/clock.h"
#include "common/metrics/metrics_process.h"
#include "controlplane/admin/control_plane.h"
#include "controlplane/admin/discovery.h"
#include "controlplane/admin/metrics_tokens.h"
#include "controlplane/fleet/agents.h"
#include "controlplane/fleet/liveness.h"
#include "controlplane/fleet/security/expiry.h"
#include "controlplane/fleet/tasks/task_page.h"
#include "controlplane/fleet/trust.h"
#include "controlplane/health/health_metrics.h"
#include "controlplane/store/node_state.h"
#include "controlplane/store/operations.h"

enum { KINDS = 2, SEEN_UNKNOWN = SEEN_GONE + 1, SEEN_STATES, NUMBER_TEXT = 12 };

static void put_clusters(struct store *s, struct metrics *m)
{
    unsigned by_state[CLUSTER_STATES + 1] = { 0 }; /* the last is MAINTENANCE, which is not stored */

    metrics_family(m, "klamm_cluster_state", "gauge",
                   "Current state of each cluster, given by the state label. The value is always 1.");
    list_each (node, store_clusters(s)) {
        const struct cluster *c = list_item(node, struct cluster, node);
        const char *state = node_state_cluster_state(s, c);
        struct metric_label l[] = { { "cluster", str_of(c->name) }, { "state", str_of(state) } };

        by_state[strcmp(state, "MAINTENANCE") == 0 ? CLUSTER_STATES : c->state]++;
        metrics_sample(m, l, 2, 1);
    }
    metrics_family(m, "klamm_clusters", "gauge", "Number of clusters, by state.");
    for (int i = 0; i <= CLUSTER_STATES; i++) {
        const char *name =
            i < CLUSTER_STATES ? store_cluster_state_name((enum cluster_state)i) : "MAINTENANCE";
        struct metric_label l = { "state", str_of(name) };

        metrics_sample(m, &l, 1, by_state[i]);
    }
}

static void put_processes_of(struct store *s, const struct cluster *c, struct metrics *m)
{
    unsigned n[KINDS][SEEN_STATES] = { 0 };

    list_each (node, &((struct cluster *)(uintptr_t)c)->processes) {
        const struct process *p = list_item(node, struct process, node);
        const char *state = liveness_process_state(store_node(s, str_of(p->host)), p, clock_mono_ms());

        n[p->kind == PROCESS_BROKER][strcmp(state, "unknown") == 0 ? SEEN_UNKNOWN : (int)p->seen]++;
    }
    for (int k = 0; k < KINDS; k++)
        for (int i = 0; i < SEEN_STATES; i++) {
            struct metric_label l[] = {
                { "cluster", str_of(c->name) },
                { "kind",
                  str_of(store_process_kind_name(k ? PROCESS_BROKER : PROCESS_CONTROLLER)) },
                { "seen", str_of(i == SEEN_UNKNOWN ? "unknown" : store_seen_name((enum process_seen)i)) },
            };

            if (n[k][i])
                metrics_sample(m, l, 3, n[k][i]);
        }
}

static void put_processes(struct store *s, struct metrics *m)
{
    metrics_family(m, "klamm_cluster_processes", "gauge",
                   "Number of processes, by cluster, kind and seen (the reported state, or unknown).");
    list_each (node, store_clusters(s))
        put_processes_of(s, list_item(node, struct cluster, node), m);
}

static double used(const struct process *p)
{
    return (double)p->used_bytes;
}

static double total(const struct process *p)
{
    return (double)p->total_bytes;
}

static double partitions(const struct process *p)
{
    return (double)p->replicas;
}

/* What brokers tell of themselves, of those that have. */
static void put_brokers(struct store *s, struct metrics *m, const char *family, const char *help,
                        double (*value)(const struct process *p))
{
    char number[NUMBER_TEXT];

    metrics_family(m, family, "gauge", help);
    list_each (node, store_clusters(s)) {
        struct cluster *c = list_item(node, struct cluster, node);

        list_each (at, &c->processes) {
            const struct process *p = list_item(at, struct process, node);
            struct metric_label l[] = { { "cluster", str_of(c->name) }, { "broker", { 0 } } };

            if (p->kind != PROCESS_BROKER || !p->total_bytes ||
                !liveness_is_current(store_node(s, str_of(p->host)), clock_mono_ms()))
                continue;
            l[1].value =
                str_make(number, (size_t)snprintf(number, sizeof(number), "%d", p->node_id));
            metrics_sample(m, l, 2, value(p));
        }
    }
}

static void put_operations(struct store *s, struct metrics *m)
{
    const char *type, *state;
    json_t *states, *n;

    metrics_family(m, "klamm_operations", "gauge",
                   "Number of cluster operations that klammd has on record, by type and state.");
    json_object_foreach (store_count_operations(s), type, states)
        json_object_foreach (states, state, n) {
            struct metric_label l[] = { { "type", str_of(type) }, { "state", str_of(state) } };

            if (json_integer_value(n))
                metrics_sample(m, l, 2, (double)json_integer_value(n));
        }
}

static void put_nodes(struct store *s, struct metrics *m)
{
    static const char *const names[] = { "AWAY", "CONNECTED", "REMOVED" };
    unsigned by_state[ARRAY_LEN(names)] = { 0 };

    list_each (node, store_nodes(s)) {
        const struct node *n = list_item(node, struct node, node);

        by_state[n->removed_ms ? 2 : liveness_is_connected(n, clock_mono_ms())]++;
    }
    metrics_family(m, "klamm_nodes", "gauge", "Number of nodes, by state: CONNECTED, AWAY or REMOVED.");
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        struct metric_label l = { "state", str_of(names[i]) };

        metrics_sample(m, &l, 1, by_state[i]);
    }
}

static void put_connections(struct store *s, struct metrics *m)
{
    metrics_family(m, "klamm_node_connected", "gauge",
                   "Whether an agent is connected, by node, zone and state (the administrative state).");
    list_each (node, store_nodes(s)) {
        const struct node *n = list_item(node, struct node, node);
        struct metric_label l[] = { { "node", str_of(n->name) },
                                    { "zone", str_of(n->zone) },
                                    { "state", str_of(node_state_name(node_state_get(s, n->name))) } };

        if (!n->removed_ms)
            metrics_sample(m, l, ARRAY_LEN(l), liveness_is_connected(n, clock_mono_ms()));
    }
}

static void put_work(const struct fleet_counters *c, struct metrics *m)
{
    metrics_family(m, "klamm_reconcile_cluster_steps_total", "counter",
                   "Number of times that klammd has examined a cluster.");
    metrics_sample(m, NULL, 0, (double)c->cluster_steps);
    metrics_family(m, "klamm_reconcile_node_steps_total", "counter",
                   "Number of times that klammd has examined a node.");
    metrics_sample(m, NULL, 0, (double)c->node_steps);
    metrics_family(m, "klamm_reconcile_missed_total", "counter",
                   "Number of times that only the background sweep found work to do. It should be 0.");
    metrics_sample(m, NULL, 0, (double)c->missed);
    metrics_family(m, "klamm_agent_polls_total", "counter",
                   "Number of requests from agents for their desired state.");
    metrics_sample(m, NULL, 0, (double)c->polls);
    metrics_family(m, "klamm_agent_reports_total", "counter",
                   "Number of complete reports from agents.");
    metrics_sample(m, NULL, 0, (double)c->reports);
    metrics_family(m, "klamm_agent_heartbeats_total", "counter",
                   "Number of heartbeats from agents of unchanged nodes.");
    metrics_sample(m, NULL, 0, (double)c->heartbeats);
}

static void put_expiries(struct store *s, const struct ca *ca, struct metrics *m)
{
    size_t n;
    OWNED_MEM struct expiry *all = expiry_list(ca, s, &n);

    metrics_family(m, "klamm_certificate_expiry_timestamp_seconds", "gauge",
                   "Unix time at which a CA expires, by ca: klammd, or the ARN of a client CA in use.");
    for (size_t i = 0; i < n; i++) {
        struct metric_label l = { "ca", str_of(all[i].arn ? all[i].arn : "klammd") };

        metrics_sample(m, &l, 1, (double)all[i].at_ms / 1000);
    }
}

static void render(struct store *s, const struct config *config, struct fleet *fleet, struct member *member,
                   struct metrics *m)
{
    json_auto_t *control_plane = member_describe(member, config);

    put_clusters(s, m);
    put_processes(s, m);
    health_put_metrics(s, config, m);
    put_brokers(s, m, "klamm_broker_volume_used_bytes", "Bytes used on a broker's volume.",
                used);
    put_brokers(s, m, "klamm_broker_volume_total_bytes", "Size of a broker's volume, in bytes.", total);
    put_brokers(s, m, "klamm_broker_partitions",
                "Number of partition replicas on a broker, both leaders and followers.",
                partitions);
    put_operations(s, m);
    put_nodes(s, m);
    put_connections(s, m);
    put_work(fleet_get_counters(fleet), m);
    put_expiries(s, fleet_rotation(fleet)->ca, m);
    task_page_put(s, fleet, m);
    control_plane_put_metrics(control_plane, m);
    metrics_process(m);
}

static void reply_metrics(struct store *store, const struct config *config, struct fleet *fleet,
                          struct member *member, struct http_request *r)
{
    OWNED_BUF text = { 0 };
    struct metrics m = { .out = &text };

    render(store, config, fleet, member, &m);
    if (m.full)
        http_reply(r, 503, NULL, NULL, slice_make(NULL, 0));
    else
        http_reply(r, 200, NULL, "text/plain; version=0.0.4; charset=utf-8", buf_slice(&text));
}

bool metrics_handle(struct store *store, const struct config *config, struct fleet *fleet,
                    struct member *member, struct http_request *r)
{
    bool is_page = str_is(r->path, "/metrics"), is_kafka = str_is(r->path, "/metrics/targets/kafka");

    if (!str_is(r->method, "GET") || !(is_page || is_kafka || str_is(r->path, "/metrics/targets/nodes")))
        return false;
    if (http_is_secure(r) && !metrics_tokens_admit(store, http_header(r, "Authorization"))) {
        http_answer_header(r, "WWW-Authenticate", "Bearer realm=\"klammd\"");
        http_reply_json(r, 401, NULL,
                        json_pack("{s:s}", "message",
                                  "This request needs a valid bearer token. Create one with `klamm "
                                  "metrics add-token NAME`."));
    } else if (is_page) {
        reply_metrics(store, config, fleet, member, r);
    } else {
        http_reply_json(r, 200, NULL, discovery_targets(store, is_kafka ? DISCOVERY_JMX : DISCOVERY_NODE));
    }
    return true;
}
