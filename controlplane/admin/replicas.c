/* Another number of replicas for a topic: klamm's own call, for MSK has none. docs/reference/klamm-api.md. */
#include "controlplane/admin/admin.h"
#include "controlplane/admin/admin_handlers.h"
#include "controlplane/fleet/rebalance.h"
#include "controlplane/fleet/replicas/throttles.h"
#include "controlplane/spec/storage_mode.h"

/* An agent of an earlier release would add the replicas without a throttle. */
static void check_agents(struct call *c, const struct cluster *cluster)
{
    list_each(node, &cluster->processes) {
        const struct process *p = list_item(node, struct process, node);
        const struct node *n = store_node(c->store, str_of(p->host));

        if (p->kind == PROCESS_BROKER && n && n->heard && n->administers <= ADMIN_THROTTLE_REPLICAS) {
            call_bad(c, "rateMiB", "rateMiB: the agent of node %s is too old. Upgrade klamm-agent.", n->name);
            return;
        }
    }
}

static void check_rate(struct call *c, const struct cluster *cluster)
{
    const json_t *rate = json_object_get(c->body, "rateMiB");

    if (rate && (json_integer_value(rate) < 1 || json_integer_value(rate) > REBALANCE_RATE_MIB_MAX))
        call_bad(c, "rateMiB", "rateMiB: must be an integer from 1 to %d.", REBALANCE_RATE_MIB_MAX);
    else if (rate && cluster)
        check_agents(c, cluster);
}

/* Returns the throttle rate for a valid request in bytes per second, or 0 for the default. */
static int64_t choose_rate(const struct call *c, const struct cluster *cluster)
{
    const json_t *rate = json_object_get(c->body, "rateMiB");

    if (rate)
        return json_integer_value(rate) << 20;
    return rebalance_under_way(cluster) ? json_integer_value(json_object_get(cluster->rebalance, "rate")) : 0;
}

/* A refused request must not change the rate of copies that are in progress. */
static void end_request(struct call *c, const char *topic, bool accepted)
{
    const struct cluster *cluster = store_cluster(c->store, c->parameters[0]);

    if (c->dry || !cluster || !store_has_room(c->store))
        return;
    store_begin(c->store);
    throttles_end_request(c->store, cluster, topic, accepted ? choose_rate(c, cluster) : -1);
    call_commit(c);
}

static void finish(struct call *c, const json_t *answer)
{
    const char *topic = arena_text(c->arena, c->parameters[1]);
    json_t *replicas = json_object_get(c->body, "replicationFactor");

    end_request(c, topic, !json_object_get(answer, "error"));
    if (!admin_is_good(c, answer))
        return;
    admin_event(c, "TOPIC_UPDATED",
                json_pack("{s:s, s:O}", "topicName", topic, "replicationFactor", replicas),
                "The replication factor of topic %s was set to %lld.", topic,
                (long long)json_integer_value(replicas));
    c->answer = json_pack("{s:s, s:O, s:O}", "topicName", topic, "replicationFactor", replicas,
                          "partitionsChanged", json_object_get(answer, "count"));
}

void rest_klamm_set_replicas(struct call *c)
{
    json_t *with =
        json_pack("{s:o}", "topicName", json_stringn(c->parameters[1].p, c->parameters[1].n));
    json_t *replicas = json_object_get(c->body, "replicationFactor");
    const struct cluster *cluster = store_cluster(c->store, c->parameters[0]);

    if (!with || c->parameters[1].n > ASK_TOPIC_MAX)
        call_bad(c, "topicName", "topicName: must be a UTF-8 string of at most %d characters.",
                 ASK_TOPIC_MAX);
    if (!replicas || json_is_null(replicas))
        call_bad(c, "replicationFactor",
                 "The request is missing a required parameter: replicationFactor.");
    else if (!json_is_integer(replicas) || json_integer_value(replicas) < 1 ||
             json_integer_value(replicas) > INT16_MAX)
        call_bad(c, "replicationFactor", "replicationFactor: must be an integer from 1 to %d.",
                 INT16_MAX);
    else if (cluster && cluster_get_spec(cluster)->is_express &&
             json_integer_value(replicas) != EXPRESS_ZONES)
        call_bad(c, "replicationFactor", "replicationFactor: must be %d on Express brokers.",
                 EXPRESS_ZONES);
    if (!with)
        with = json_object();
    json_object_set(with, "replicas", replicas);
    check_rate(c, cluster);
    if (cluster && !call_refused(c))
        json_object_set_new(with, "rate", json_integer(choose_rate(c, cluster)));
    admin_ask(c, ADMIN_SET_REPLICAS, with, finish);
    if (call_refused(c) || c->dry)
        return;
    store_begin(c->store);
    throttles_add(c->store, c->asked, arena_text(c->arena, c->parameters[1]));
    call_commit(c);
    fleet_wake(c->fleet);
}
