/* klamm's own call: how clusters are, in sentences, with the numbers that people look at first. Of what
 * klammd knows anyway: nobody is asked. */
#include "api/agent/replicas.h"
#include "common/clock.h"
#include "controlplane/admin/admin_handlers.h"
#include "controlplane/fleet/act.h"

enum {
    MINUTES = 60,
    FULL_WARNING = 80, FULL_CRITICAL = 90, /* percent of a volume */
    DAYS_WARNING = 14, DAYS_CRITICAL = 2,
    AGENT_AWAY_MS = 3000, /* longer than the pause between two polls */
};

enum severity { HEALTH_OK, HEALTH_BUSY, HEALTH_WARNING, HEALTH_CRITICAL };

struct health {
    struct call *c;
    const struct cluster *cluster;
    enum severity worst;
    json_t *sentences;
    int all[2], running[2]; /* by kind */
    const struct process *fullest, *soonest;
    double days; /* until `soonest` is full */
    int64_t under_replicated, offline;
    int64_t problems[PROBLEM_KINDS];
    double bytes_in, bytes_out, messages_in; /* a second */
};

static void say(struct health *h, enum severity s, const char *text)
{
    json_t *sentence = json_string(text);

    /* The worst comes first. */
    if (s > h->worst)
        json_array_insert_new(h->sentences, 0, sentence);
    else
        json_array_append_new(h->sentences, sentence);
    h->worst = s > h->worst ? s : h->worst;
}
#define SAY(h, s, ...) say(h, s, arena_printf((h)->c->arena, __VA_ARGS__))

static double share(const struct process *p)
{
    return p->total_bytes ? 100.0 * (double)p->used_bytes / (double)p->total_bytes : 0;
}

static void count_volume(struct health *h, const struct process *p)
{
    double days = forecast_days(&p->forecast, clock_mono_ms(), p->used_bytes, p->total_bytes);

    if (!p->total_bytes)
        return;
    if (!h->fullest || share(p) > share(h->fullest))
        h->fullest = p;
    if (days >= 0 && (!h->soonest || days < h->days)) {
        h->soonest = p;
        h->days = days;
    }
}

/* A sample that is older than two minutes says nothing of now. */
static void count_figures(struct health *h, const struct process *p)
{
    const struct hour_sample *s = p->hour && p->hour->n ? hour_at(p->hour, p->hour->n - 1) : NULL;

    if (!p->hour || p->seen != SEEN_RUNNING)
        return;
    h->under_replicated += p->hour->last.under_replicated;
    if (!p->problems) /* its agent or the broker is of an older release */
        h->offline += p->hour->last.offline;
    if (s && h->c->now_ms - s->at_ms < 120000) {
        h->bytes_in += (double)s->bytes_in;
        h->bytes_out += (double)s->bytes_out;
        h->messages_in += (double)s->messages_in;
    }
}

static void count(struct health *h)
{
    list_each (node, &((struct cluster *)(uintptr_t)h->cluster)->processes) {
        const struct process *p = list_item(node, struct process, node);

        h->all[p->kind]++;
        h->running[p->kind] += p->seen == SEEN_RUNNING;
        if (p->kind != PROCESS_BROKER)
            continue;
        count_volume(h, p);
        count_figures(h, p);
    }
}

/* --- sentences --- */

static void say_state(struct health *h)
{
    const struct cluster *c = h->cluster;

    if (c->state == CLUSTER_FAILED)
        say(h, HEALTH_CRITICAL, c->state_message ? c->state_message : "The cluster has failed.");
    else if (c->state_message)
        say(h, c->state == CLUSTER_ACTIVE ? HEALTH_OK : HEALTH_WARNING, c->state_message);
    else if (c->state == CLUSTER_HEALING)
        say(h, HEALTH_WARNING, "The cluster is recovering from a failure.");
    else if (c->state != CLUSTER_ACTIVE)
        SAY(h, HEALTH_BUSY, "The cluster is %s.",
            c->state == CLUSTER_CREATING   ? "being created"
            : c->state == CLUSTER_DELETING ? "being deleted"
                                           : "being updated and remains available");
}

/* Those that an operation launches or restarts are away as planned. */
static enum severity away(const struct health *h, int kind)
{
    enum cluster_state s = h->cluster->state;

    if (!h->running[kind])
        return HEALTH_CRITICAL;
    return s == CLUSTER_UPDATING || s == CLUSTER_REBOOTING ? HEALTH_BUSY : HEALTH_WARNING;
}

static void say_processes(struct health *h)
{
    static const char *const words[] = { [PROCESS_CONTROLLER] = "controllers",
                                         [PROCESS_BROKER] = "brokers" };

    for (int kind = PROCESS_BROKER; kind >= PROCESS_CONTROLLER; kind--)
        if (h->running[kind] < h->all[kind] && h->cluster->state != CLUSTER_CREATING)
            SAY(h, away(h, kind), "%d of %d %s are running and in sync.", h->running[kind], h->all[kind],
                words[kind]);
    if (h->offline)
        SAY(h, HEALTH_CRITICAL, "%lld replica%s %s offline because a disk failed.", (long long)h->offline,
            h->offline == 1 ? "" : "s", h->offline == 1 ? "is" : "are");
    if (h->under_replicated)
        SAY(h, HEALTH_WARNING, "%lld partition%s a replica that is out of sync.",
            (long long)h->under_replicated,
            h->under_replicated == 1 ? " has" : "s have");
}

static const json_t *find_example(const struct process *p, enum replica_problem kind)
{
    const json_t *examples = json_object_get(p->problems, "replicas");

    for (size_t i = 0; i < json_array_size(examples); i++)
        if (strcmp(json_string_value(json_object_get(json_array_get(examples, i), "kind")),
                   replica_problem_name(kind)) == 0)
            return json_array_get(examples, i);
    return NULL;
}

static void report_problem(struct health *h, const struct process *p, enum replica_problem kind)
{
    int64_t n = replica_problems_count(p->problems, kind);
    const json_t *example = find_example(p, kind);
    const char *name = !example ? ""
        : arena_printf(h->c->arena, " (%s%s-%lld)", n > 1 ? "such as " : "",
                       json_string_value(json_object_get(example, "topic")),
                       (long long)json_integer_value(json_object_get(example, "partition")));

    h->problems[kind] += n;
    if (n)
        SAY(h, HEALTH_CRITICAL, "%lld replica%s on broker %d %s %s%s.", (long long)n, n == 1 ? "" : "s",
            p->node_id, n == 1 ? "is" : "are", replica_problem_phrase(kind), name);
}

/* A managed broker has one log directory, and exits when that fails. The agent gives the reason. */
static void report_outage(struct health *h, const struct process *p)
{
    if (!p->is_down || !p->said)
        return;
    if (!p->problems)
        h->problems[PROBLEM_OFFLINE] += p->replicas;
    SAY(h, HEALTH_WARNING, "Broker %d is down, so its replicas are offline: %s.", p->node_id, p->said);
}

static void report_replicas(struct health *h)
{
    if (h->cluster->state == CLUSTER_CREATING || h->cluster->state == CLUSTER_DELETING)
        return;
    list_each (node, &((struct cluster *)(uintptr_t)h->cluster)->processes) {
        const struct process *p = list_item(node, struct process, node);
        const struct node *n = store_node(h->c->store, str_of(p->host));

        if (p->kind != PROCESS_BROKER || p->wanted != WANTED_RUN)
            continue;
        for (int kind = 0; kind < PROBLEM_KINDS; kind++)
            report_problem(h, p, kind);
        report_outage(h, p);
        if (p->writes_stopped)
            SAY(h, HEALTH_CRITICAL, "Broker %d is rejecting writes: the disk of node %s is nearly full.",
                p->node_id, p->host);
        if (n && !n->session && clock_mono_ms() - n->silent_since_ms >= AGENT_AWAY_MS)
            SAY(h, HEALTH_WARNING, "The state of the replicas on broker %d is unknown: the agent of node %s "
                "is not connected.", p->node_id, p->host);
    }
}

static void say_volumes(struct health *h)
{
    if (h->fullest && share(h->fullest) >= FULL_WARNING)
        SAY(h, share(h->fullest) >= FULL_CRITICAL ? HEALTH_CRITICAL : HEALTH_WARNING,
            "The volume of broker %d is %.0f %% full.", h->fullest->node_id, share(h->fullest));
    if (h->soonest && h->days < 0.1)
        SAY(h, HEALTH_CRITICAL, "The volume of broker %d will be full within 3 hours at the current growth "
            "rate.", h->soonest->node_id);
    else if (h->soonest && h->days < DAYS_WARNING)
        SAY(h, h->days < DAYS_CRITICAL ? HEALTH_CRITICAL : HEALTH_WARNING,
            "The volume of broker %d will be full in %.1f days at the current growth rate.",
            h->soonest->node_id,
            h->days);
    if (h->cluster->scaling_refusal)
        SAY(h, HEALTH_WARNING, "Storage autoscaling cannot expand the volumes: %s",
            h->cluster->scaling_refusal);
}

static void say_good(struct health *h)
{
    if (!h->worst && h->cluster->state == CLUSTER_ACTIVE)
        SAY(h, HEALTH_OK, "All %d brokers are in sync, and no volume is filling up.",
            h->all[PROCESS_BROKER]);
}

/* --- the last hour --- */

/* Bytes in of all brokers, minute by minute, oldest first; null where nobody has told. */
static json_t *minutes(const struct health *h)
{
    double sums[MINUTES] = { 0 };
    bool known[MINUTES] = { false };
    json_t *ret = json_array();

    list_each (node, &((struct cluster *)(uintptr_t)h->cluster)->processes) {
        const struct process *p = list_item(node, struct process, node);
        const struct hour_sample *s;
        double of[MINUTES] = { 0 };
        unsigned n[MINUTES] = { 0 };

        for (unsigned i = 0; p->hour && (s = hour_at(p->hour, i)); i++) {
            int64_t age = (h->c->now_ms - s->at_ms) / 60000;

            if (age >= 0 && age < MINUTES) {
                of[age] += (double)s->bytes_in;
                n[age]++;
            }
        }
        for (int i = 0; i < MINUTES; i++)
            if (n[i]) {
                sums[i] += of[i] / n[i];
                known[i] = true;
            }
    }
    for (int i = MINUTES; i--;)
        json_array_append_new(ret, known[i] ? json_integer((json_int_t)sums[i]) : json_null());
    return ret;
}

/* --- the answer --- */

static json_t *volume(const struct process *p)
{
    return p ? json_pack("{s:i, s:f}", "brokerId", p->node_id, "utilization", share(p)) : json_null();
}

static json_t *item(struct call *c, const struct cluster *cluster)
{
    static const char *const severities[] = { "OK", "BUSY", "WARNING", "CRITICAL" };
    struct health h = { .c = c, .cluster = cluster, .sentences = json_array() };
    const struct operation *o = act_operation(c->store, cluster);
    json_t *ret;

    count(&h);
    say_state(&h);
    say_processes(&h);
    report_replicas(&h);
    say_volumes(&h);
    say_good(&h);
    ret = json_pack("{s:s, s:s, s:s, s:s, s:o, s:i, s:i, s:i, s:i}", "clusterArn", cluster->arn,
                    "clusterName", cluster->name, "state", store_cluster_state_name(cluster->state),
                    "severity", severities[h.worst], "sentences", h.sentences, "brokers",
                    h.all[PROCESS_BROKER],
                    "brokersRunning", h.running[PROCESS_BROKER], "controllers", h.all[PROCESS_CONTROLLER],
                    "controllersRunning", h.running[PROCESS_CONTROLLER]);
    json_object_set_new(ret, "underReplicatedPartitions", json_integer(h.under_replicated));
    json_object_set_new(ret, "damagedReplicas", json_integer(h.problems[PROBLEM_DAMAGED]));
    json_object_set_new(ret, "offlineReplicas", json_integer(h.problems[PROBLEM_OFFLINE] + h.offline));
    json_object_set_new(ret, "differingReplicas", json_integer(h.problems[PROBLEM_DIFFERS]));
    json_object_set_new(ret, "bytesInPerSecond", json_integer((json_int_t)h.bytes_in));
    json_object_set_new(ret, "bytesOutPerSecond", json_integer((json_int_t)h.bytes_out));
    json_object_set_new(ret, "messagesInPerSecond", json_integer((json_int_t)h.messages_in));
    json_object_set_new(ret, "bytesInByMinute", minutes(&h));
    json_object_set_new(ret, "fullestVolume", volume(h.fullest));
    if (h.soonest)
        json_object_set_new(ret, "daysToFull", json_real(h.days));
    if (o)
        json_object_set_new(ret, "operation", json_pack("{s:s, s:s, s:s*}", "operationArn", o->arn,
                                                        "operationType", o->type, "step", o->step));
    return ret;
}

void rest_klamm_list_health(struct call *c)
{
    struct str only = call_query(c, "clusterArn", 0);
    json_t *items = json_array();
    unsigned n = 0;
    struct page page;

    c->answer = json_pack("{s:o}", "clusters", items);
    if (only.p && !store_cluster(c->store, only))
        call_refuse(c, 404, "NotFoundException", "clusterArn", "There is no such cluster: %.*s",
                    STR_ARG(only));
    if (call_refused(c) || !call_page(c, &page))
        return;
    list_each (node, store_clusters(c->store)) {
        const struct cluster *cluster = list_item(node, struct cluster, node);

        if (only.p && !str_is(only, cluster->arn))
            continue;
        if (page_take(&page, arena_printf(c->arena, "%u", n++)))
            json_array_append_new(items, item(c, cluster));
    }
    page_end(c, &page);
}
