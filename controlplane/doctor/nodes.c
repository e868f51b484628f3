/* What is wrong with nodes: what klammd sees of them, and what their agents have found. */
#include <string.h>

#include "api/doctor/finding.h"
#include "common/version.h"
#include "controlplane/doctor/doctor.h"
#include "controlplane/fleet/liveness.h"
#include "controlplane/fleet/strays.h"
#include "controlplane/store/node_state.h"

enum {
    CLOCK_MS = 1000,
    RECONNECT_MS = 60000, /* for agents to find a klammd that has just started or become the leader */
};

static unsigned processes_on(struct store *s, const struct node *n)
{
    unsigned ret = 0;

    list_each (node, store_clusters(s)) {
        struct cluster *c = list_item(node, struct cluster, node);

        list_each (at, &c->processes)
            ret += strcmp(list_item(at, struct process, node)->host, n->name) == 0;
    }
    return ret;
}

static bool has_broker_on(struct cluster *c, const struct node *n)
{
    list_each (at, &c->processes) {
        const struct process *p = list_item(at, struct process, node);

        if (p->kind == PROCESS_BROKER && strcmp(p->host, n->name) == 0)
            return true;
    }
    return false;
}

static void explain_recovery(struct store *s, const struct node *n, struct buf *to)
{
    bool has_express = false, has_tiered = false;

    list_each (node, store_clusters(s)) {
        struct cluster *c = list_item(node, struct cluster, node);

        if (cluster_get_spec(c)->is_tiered && has_broker_on(c, n))
            *(cluster_get_spec(c)->is_express ? &has_express : &has_tiered) = true;
    }
    if (has_express)
        buf_put_text(to, " Express partitions without another replica then recover from the newest restore "
                         "point, and lose the records after it.");
    if (has_tiered)
        buf_put_text(to, " Tiered partitions without another replica then keep only their uploaded records, "
                         "and wait until you set klamm.recovery.accept.loss=true on their topic.");
}

static void say_away(struct doctor *d, const struct node *n, const char *subject)
{
    int64_t since_ms = n->reported_ms ? n->reported_ms : n->silent_since_ms;
    OWNED_MEM char *span = finding_span(d->mono_ms - since_ms);
    unsigned placed = processes_on(d->store, n);
    OWNED_MEM char *what = placed > 1 ? mem_printf("%u brokers and controllers are", placed)
                           : placed   ? mem_strdup("1 broker or controller is")
                                      : mem_strdup("no brokers or controllers are");
    OWNED_BUF recovery = { 0 };

    if (n->heard || d->mono_ms - since_ms >= RECONNECT_MS) {
        buf_printf(&recovery,
                   " If the machine is permanently lost, run `klamm node remove %s --data-is-lost`.",
                   n->name);
        explain_recovery(d->store, n, &recovery);
    }
    finding_add(
        d->findings, placed ? FINDING_ERROR : FINDING_WARNING, "agent", subject,
        "the node's agent has been disconnected for %s%s; %s assigned to this node\n"
        "On that machine, run `systemctl start klamm-agent`. If the agent does not start, run `klamm doctor "
        "--host` there.%s",
        span, n->heard ? "" : " (since klammd started)", what, buf_text(&recovery));
}

/* The silence of an agent says nothing about its node while klammd refuses it. */
static void report_unheard_node(struct doctor *d, const char *subject, const char *trouble)
{
    finding_add(d->findings, FINDING_UNKNOWN, "agent", subject,
                "the state of the node and its brokers is unknown, because klammd is not accepting reports. "
                "%s\nFix that first. Until then, `klamm doctor --host` on a node checks its brokers.",
                trouble);
}

static void look_at_clock(struct doctor *d, const json_t *answer, const char *subject)
{
    int64_t ahead_ms = json_integer_value(json_object_get(answer, "aheadMs"));
    OWNED_MEM char *span = finding_span(ahead_ms < 0 ? -ahead_ms : ahead_ms);

    if (ahead_ms > CLOCK_MS || ahead_ms < -CLOCK_MS)
        finding_add(d->findings, FINDING_ERROR, "clock", subject,
                    "the node's clock is %s %s klammd's clock\n"
                    "Synchronize the clocks of all machines, for example with `timedatectl set-ntp true`.",
                    span, ahead_ms > 0 ? "ahead of" : "behind");
}

static void look_at_version(struct doctor *d, const json_t *answer, const char *subject)
{
    const char *version = json_string_value(json_object_get(answer, "version"));

    if (version && strcmp(version, version_text()) != 0)
        finding_add(d->findings, FINDING_WARNING, "version", subject,
                    "the node's agent is version %s, but klammd is version %s\n"
                    "Upgrade the older of the two. Always upgrade klammd before the agents.",
                    version, version_text());
}

/* What runs there though klammd, which was restored from a backup, does not know it. */
static void look_at_strays(struct doctor *d, const struct node *n, const char *subject)
{
    size_t strays = json_array_size(strays_of(d->store, n->name));

    if (strays)
        finding_add(d->findings, FINDING_WARNING, "unknown", subject,
                    "the node runs %zu brokers and controllers that klammd has no record of, because klammd "
                    "was restored from an older backup\n"
                    "They keep running, but klammd cannot manage them. List them with `klamm node list -o "
                    "json`, and copy their topics to a cluster that klammd manages.",
                    strays);
}

static bool has_answered(const struct doctor *d, const struct node *n)
{
    const json_t *answer = json_object_get(d->told, n->name);

    return answer && !json_object_get(answer, "error");
}

static void look_at_answer(struct doctor *d, const struct node *n, const char *subject)
{
    const json_t *answer = json_object_get(d->told, n->name);

    if (!n->examines) {
        finding_add(d->findings, FINDING_UNKNOWN, "node", subject,
                    "the node's agent is too old to run diagnostic checks\n"
                    "Upgrade klamm-agent on that node. For the node's basic status, run `klamm node list`.");
    } else if (!has_answered(d, n)) {
        finding_add(d->findings, FINDING_UNKNOWN, "node", subject,
                    "the node's agent did not return its diagnostic results in time\n"
                    "Run `klamm doctor --host` on that machine.");
    } else {
        look_at_clock(d, answer, subject);
        look_at_version(d, answer, subject);
        findings_take(d->findings, json_object_get(answer, "findings"));
    }
}

/* Brokers of a cluster are spread over zones. */
static void look_at_zones(struct doctor *d)
{
    for (unsigned i = 0; i < d->config->subnets_n; i++) {
        const char *zone = d->config->subnets[i].zone;
        OWNED_MEM char *subject = mem_printf("zone %s", zone);
        bool found = false;

        for (unsigned j = 0; j < i; j++)
            found |= strcmp(d->config->subnets[j].zone, zone) == 0;
        list_each (node, store_nodes(d->store)) {
            const struct node *n = list_item(node, struct node, node);

            found |= !n->removed_ms && strcmp(n->zone, zone) == 0;
        }
        if (!found)
            finding_add(d->findings, FINDING_WARNING, "zone", subject,
                        "the zone has no nodes, so no broker can be placed in it\n"
                        "To add a node, create a token with `klamm node token`, then run `klamm-agent join "
                        "TOKEN --zone %s` on the new machine.",
                        zone);
    }
}

void doctor_nodes(struct doctor *d)
{
    const char *trouble = store_trouble(d->store);

    look_at_zones(d);
    list_each (node, store_nodes(d->store)) {
        const struct node *n = list_item(node, struct node, node);
        OWNED_MEM char *subject = mem_printf("node %s", n->name);

        if (n->removed_ms)
            continue;
        if (has_answered(d, n) || liveness_is_connected(n, d->mono_ms))
            look_at_answer(d, n, subject);
        else if (trouble)
            report_unheard_node(d, subject, trouble);
        else if (!node_state_in_maintenance(d->store, n->name))
            say_away(d, n, subject);
        look_at_strays(d, n, subject);
    }
}
