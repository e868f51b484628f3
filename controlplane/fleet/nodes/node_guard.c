#include "controlplane/fleet/nodes/node_guard.h"

#include "common/json.h"
#include "controlplane/fleet/transfer/transfer.h"
#include "controlplane/reconcile/plan.h"
#include "controlplane/reconcile/wish.h"
#include "controlplane/store/elastic.h"
#include "controlplane/store/node_state.h"

enum { BETWEEN_POLLS_MS = 2000, REPORT_AGE_MS_MAX = 10000, NAMED_MAX = 8 };

bool node_guard_is_present(const struct node *n, int64_t now_ms)
{
    if (!n || n->removed_ms || !n->heard || n->has_hung_up)
        return false;
    return n->reported_ms && now_ms - n->reported_ms < REPORT_AGE_MS_MAX &&
           (n->session || now_ms - n->silent_since_ms < BETWEEN_POLLS_MS);
}

bool node_guard_hosts(const char *node, const struct process *p)
{
    return p->wanted != WANTED_GONE && p->cluster->state != CLUSTER_DELETING && strcmp(p->host, node) == 0;
}

bool node_guard_covers(const char *node, const struct cluster *c)
{
    for (struct list *at = c->processes.next; at != &c->processes; at = at->next)
        if (node_guard_hosts(node, list_item(at, struct process, node)))
            return c->state != CLUSTER_FAILED;
    return false;
}

static bool lists_text(const json_t *texts, const char *text)
{
    for (size_t i = 0; i < json_array_size(texts); i++)
        if (strcmp(json_string_value(json_array_get(texts, i)), text) == 0)
            return true;
    return false;
}

bool node_guard_accepts_cluster(const json_t *accepted, const char *cluster)
{
    return lists_text(accepted, cluster);
}

static bool receives_controller(struct store *s, const char *node, const struct cluster *c)
{
    for (struct list *at = c->processes.next; at != &c->processes; at = at->next) {
        const char *other = transfer_other_node(s, list_item(at, struct process, node));

        if (other && strcmp(other, node) == 0)
            return true;
    }
    return false;
}

static err_t check_idle(struct store *s, const char *node, bool scaling_yields, struct why *reterr)
{
    list_each (at, store_clusters(s)) {
        const struct cluster *c = list_item(at, struct cluster, node);
        const struct operation *o;

        if (receives_controller(s, node, c))
            return why(reterr, ERR_BUSY, "A controller of cluster %s is moving. The move must end first.",
                       c->name);
        if (!node_guard_covers(node, c))
            continue;
        o = store_active_operation(s, c);
        if (scaling_yields && (o ? operation_is_automatic(o) : rebalance_is_automatic(c)))
            continue;
        if (c->state != CLUSTER_ACTIVE && c->state != CLUSTER_HEALING)
            return why(reterr, ERR_BUSY, "Cluster %s is %s%s%s. Its operation must end first.", c->name,
                       store_cluster_state_name(c->state), o ? ": " : "", o ? o->type : "");
        if (rebalance_under_way(c))
            return why(reterr, ERR_BUSY, "Cluster %s is being rebalanced. The rebalance must end first.",
                       c->name);
    }
    return ERR_OK;
}

err_t node_guard_check_idle(struct store *s, const char *node, struct why *reterr)
{
    return check_idle(s, node, false, reterr);
}

err_t node_guard_check_start(struct store *s, const char *node, struct why *reterr)
{
    return check_idle(s, node, true, reterr);
}

/* G3: why the process does not count, to follow the name of its node; NULL if it does. */
static const char *find_exclusion(struct store *s, const struct process *p, int64_t now_ms)
{
    struct node_state state = node_state_get(s, p->host);

    if (state.maintenance == NODE_MAINTENANCE_ENTERING || state.maintenance == NODE_MAINTENANCE_ACTIVE)
        return "is in maintenance";
    if (state.drain == NODE_DRAIN_RUNNING)
        return "is being drained";
    if (!node_guard_is_present(store_node(s, str_of(p->host)), now_ms))
        return "is disconnected";
    if (p->wanted == WANTED_RUN && p->seen == SEEN_RUNNING)
        return NULL;
    return p->kind == PROCESS_BROKER ? "has a broker that is not ready"
                                     : "has a controller that is not ready";
}

static json_t *list_accepted_topics(const json_t *accepted, const char *cluster)
{
    size_t length = strlen(cluster);
    json_t *topics = json_array();

    for (size_t i = 0; i < json_array_size(accepted); i++) {
        const char *text = json_string_value(json_array_get(accepted, i));

        if (strncmp(text, cluster, length) == 0 && text[length] == '/')
            json_array_append_new(topics, json_string(text + length + 1));
    }
    return topics;
}

json_t *node_guard_request(struct store *s, const struct cluster *c, const char *node, const json_t *accepted,
                           int64_t now_ms)
{
    json_t *brokers = json_array(), *controllers = json_array(), *excluded = json_array();
    json_t *nodes = json_array();

    for (struct list *at = c->processes.next; at != &c->processes; at = at->next) {
        const struct process *p = list_item(at, struct process, node);
        OWNED_MEM char *text = NULL;
        const char *exclusion;

        if (strcmp(p->host, node) == 0) {
            json_array_append_new(p->kind == PROCESS_BROKER ? brokers : controllers,
                                  json_integer(p->node_id));
            continue;
        }
        exclusion = find_exclusion(s, p, now_ms);
        if (!exclusion)
            continue;
        json_array_append_new(excluded, json_integer(p->node_id));
        text = mem_printf("%s %s", p->host, exclusion);
        if (!lists_text(nodes, text))
            json_array_append_new(nodes, json_string(text));
    }
    return json_pack("{s:o, s:o, s:o, s:o, s:o}", "brokers", brokers, "controllers", controllers, "excluded",
                     excluded, "excludedNodes", nodes, "acceptedTopics",
                     list_accepted_topics(accepted, c->name));
}

void node_guard_name_partitions(const json_t *list, size_t max, struct buf *ret)
{
    const json_t *topics = json_object_get(list, "topics");
    long long count = json_get_int(list, "count");
    size_t named = 0;

    buf_printf(ret, "%lld partition%s (", count, count == 1 ? "" : "s");
    for (size_t i = 0; i < json_array_size(topics); i++) {
        const json_t *topic = json_array_get(topics, i), *indexes = json_object_get(topic, "partitions");

        /* Leaves room for one partition of each later topic, so that a large topic hides no others. */
        for (size_t k = 0; k < json_array_size(indexes) && named < max; k++) {
            if (k && named + json_array_size(topics) - i > max)
                break;
            buf_printf(ret, "%s%s-%lld", named++ ? ", " : "", json_get_text_or_empty(topic, "topicName"),
                       (long long)json_integer_value(json_array_get(indexes, k)));
        }
    }
    if (count > (long long)named)
        buf_printf(ret, " and %lld more", count - (long long)named);
    buf_put_text(ret, ")");
}

/* G4 */
static bool check_known(const char *cluster, const json_t *answer, struct buf *ret)
{
    const char *message = json_get_text_or_empty(answer, "message");

    if (!json_object_get(answer, "error") && json_is_array(json_object_get(answer, "currentVoters")) &&
        json_is_integer(json_object_get(json_object_get(answer, "unsafe"), "count")))
        return true;
    buf_printf(ret, "%sThe state of cluster %s is unknown: %s.", ret->n ? " " : "", cluster,
               *message ? message : "its agent's answer is incomplete");
    return false;
}

/* G1 */
static void check_partitions(const char *cluster, const json_t *answer, struct buf *ret)
{
    const json_t *unsafe = json_object_get(answer, "unsafe");

    if (!json_get_int(unsafe, "count"))
        return;
    buf_printf(ret, "%sIn cluster %s, ", ret->n ? " " : "", cluster);
    node_guard_name_partitions(unsafe, NAMED_MAX, ret);
    buf_put_text(ret, " would be offline or have fewer in-sync replicas than min.insync.replicas.");
}

/* G2 */
static void check_quorum(const char *cluster, const json_t *request, const json_t *answer, struct buf *ret)
{
    const json_t *stopping = json_object_get(request, "controllers");
    const json_t *current = json_object_get(answer, "currentVoters");
    long long voters = json_get_int(answer, "voters"), remaining = 0;

    for (size_t i = 0; i < json_array_size(current); i++) {
        int32_t id = (int32_t)json_integer_value(json_array_get(current, i));

        remaining += !plan_names(stopping, id) && !plan_names(json_object_get(request, "excluded"), id);
    }
    if (json_array_size(stopping) && remaining <= voters / 2)
        buf_printf(ret, "%sThe metadata quorum of cluster %s would have %lld of %lld controllers, but needs "
                        "%lld.",
                   ret->n ? " " : "", cluster, remaining, voters, voters / 2 + 1);
}

bool node_guard_judge(const json_t *results, const json_t *accepted, bool partitions, struct buf *ret)
{
    size_t start = ret->n;

    for (size_t i = 0; i < json_array_size(results); i++) {
        const json_t *result = json_array_get(results, i), *request = json_object_get(result, "request");
        const json_t *answer = json_object_get(result, "answer");
        const json_t *nodes = json_object_get(request, "excludedNodes");
        const char *cluster = json_get_text_or_empty(result, "clusterName");
        size_t before = ret->n;

        if (node_guard_accepts_cluster(accepted, cluster) ||
            (!partitions && !json_array_size(json_object_get(request, "controllers"))))
            continue;
        if (check_known(cluster, answer, ret)) {
            if (partitions)
                check_partitions(cluster, answer, ret);
            check_quorum(cluster, request, answer, ret);
        }
        for (size_t k = 0; ret->n > before && k < json_array_size(nodes) && k < NAMED_MAX; k++)
            buf_printf(ret, " Node %s.", json_string_value(json_array_get(nodes, k)));
    }
    return ret->n == start;
}

static bool are_controllers_current(const json_t *request, const json_t *answer)
{
    const json_t *ids = json_object_get(request, "controllers");

    for (size_t i = 0; i < json_array_size(ids); i++)
        if (!plan_names(json_object_get(answer, "currentVoters"),
                        (int32_t)json_integer_value(json_array_get(ids, i))))
            return false;
    return true;
}

bool node_guard_is_restored(const json_t *results, struct buf *ret)
{
    size_t start = ret->n;

    for (size_t i = 0; i < json_array_size(results) && ret->n == start; i++) {
        const json_t *result = json_array_get(results, i), *answer = json_object_get(result, "answer");
        const char *cluster = json_get_text_or_empty(result, "clusterName");

        if (!check_known(cluster, answer, ret))
            break;
        if (json_get_int(answer, "behind"))
            buf_printf(ret, "In cluster %s, %lld partitions are catching up.", cluster,
                       json_get_int(answer, "behind"));
        else if (!are_controllers_current(json_object_get(result, "request"), answer))
            buf_printf(ret, "A controller of cluster %s is catching up.", cluster);
        else if (json_get_int(answer, "displaced"))
            buf_printf(ret, "In cluster %s, the leadership of %lld partitions is moving back.", cluster,
                       json_get_int(answer, "displaced"));
    }
    return ret->n == start;
}
