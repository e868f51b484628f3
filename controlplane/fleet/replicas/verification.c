#include "controlplane/fleet/replicas/verification.h"

#include <string.h>

#include "api/agent/replicas.h"
#include "common/clock.h"
#include "common/json.h"
#include "controlplane/fleet/replicas/verification_result.h"
#include "controlplane/store/event.h"
#include "controlplane/store/marks.h"

#define STARTED "VERIFICATION_STARTED"

static json_t *get_brokers(const struct cluster *c)
{
    return json_object_get(c->verification, "brokers");
}

bool verification_is_running(const struct cluster *c)
{
    return get_brokers(c) != NULL;
}

static void set_running(struct cluster *c, int64_t id, int64_t started_ms, int64_t mono_ms)
{
    const struct verify_progress waiting = { .id = id };
    json_t *brokers = json_array();

    list_each (node, &c->processes) {
        const struct process *p = list_item(node, struct process, node);

        if (p->kind == PROCESS_BROKER && p->wanted == WANTED_RUN)
            json_array_append_new(brokers, json_pack("{si ss so}", "brokerId", p->node_id, "node", p->host,
                                                     "progress", verify_progress_encode(&waiting)));
    }
    store_set_json(&c->verification, json_pack("{sI sI sI so}", "id", (json_int_t)id, "startedMs",
                                               (json_int_t)started_ms, "askedMonoMs", (json_int_t)mono_ms,
                                               "brokers", brokers));
}

void verification_start(struct store *s, struct cluster *c, int64_t mono_ms)
{
    int64_t id = store_next_revision(s);

    marks_add_cluster(c);
    set_running(c, id, clock_wall_ms(), mono_ms);
    list_each (node, &c->processes) {
        const struct process *p = list_item(node, struct process, node);
        struct node *n = p->kind == PROCESS_BROKER ? store_node(s, str_of(p->host)) : NULL;

        if (!n)
            continue;
        n->revision = id; /* answers its agent's poll */
        store_put_node(s, n);
    }
    store_put_event(s, c->arn, STARTED, json_pack("{sI}", "verificationId", (json_int_t)id),
                    "Verification of all replicas started.");
}

static void set_ended(struct cluster *c, int64_t ended_ms, json_t *result)
{
    store_set_json(&c->verification,
                   json_pack("{sI sI sI sO}", "id", (json_int_t)json_get_int(result, "id"), "startedMs",
                             (json_int_t)json_get_int(c->verification, "startedMs"), "endedMs",
                             (json_int_t)ended_ms, "result", result));
}

struct restoring {
    struct cluster *cluster;
    int64_t mono_ms;
};

static void replay_event(void *ctx, const struct event *e)
{
    const struct restoring *r = ctx;

    if (strcmp(e->type, STARTED) == 0)
        set_running(r->cluster, json_get_int(e->detail, "verificationId"), e->at_ms, r->mono_ms);
    else
        set_ended(r->cluster, e->at_ms, json_object_get(e->detail, "verification"));
}

void verification_restore(struct store *s, struct cluster *c, int64_t mono_ms)
{
    store_events_of_type(s, c->arn, "VERIFICATION_", replay_event, &(struct restoring){ c, mono_ms });
}

static bool is_entry_of(const json_t *entry, const struct process *p)
{
    return p->kind == PROCESS_BROKER && json_get_int(entry, "brokerId") == p->node_id &&
           strcmp(json_string_value(json_object_get(entry, "node")), p->host) == 0;
}

static bool is_entry_over(const json_t *entry)
{
    struct verify_progress progress;
    bool is_over = !verify_progress_decode(json_object_get(entry, "progress"), &progress) ||
                   verify_progress_is_over(&progress);

    verify_progress_done(&progress);
    return is_over;
}

static json_t *find_open_entry(const struct process *p)
{
    json_t *entry;
    size_t i;

    json_array_foreach (get_brokers(p->cluster), i, entry)
        if (is_entry_of(entry, p))
            return is_entry_over(entry) ? NULL : entry;
    return NULL;
}

json_t *verification_of_process(const struct process *p)
{
    return json_incref(json_object_get(find_open_entry(p), "progress"));
}

bool verification_take_report(const struct process *p, const json_t *reported)
{
    json_t *entry = find_open_entry(p);
    struct verify_progress progress;

    if (!entry || !verify_progress_decode(reported, &progress))
        return false;
    if (progress.id == json_get_int(p->cluster->verification, "id"))
        json_object_set_new(entry, "progress", verify_progress_encode(&progress));
    verify_progress_done(&progress);
    return is_entry_over(entry);
}

static bool is_still_placed(struct cluster *c, const json_t *entry)
{
    list_each (node, &c->processes) {
        const struct process *p = list_item(node, struct process, node);

        if (is_entry_of(entry, p))
            return p->wanted == WANTED_RUN;
    }
    return false;
}

/* Why no result will come for the entry, or NULL. */
static const char *find_obstacle(struct store *s, struct cluster *c, const json_t *entry,
                                 enum verify_state state, int64_t mono_ms)
{
    const struct node *n = store_node(s, str_of(json_string_value(json_object_get(entry, "node"))));

    if (!is_still_placed(c, entry))
        return "the broker was removed or moved during the verification";
    if (!n || n->removed_ms || (!n->session && mono_ms - n->silent_since_ms >= VERIFICATION_AWAY_MS))
        return "the node's agent is not connected";
    if (n->heard && !n->verifies)
        return "the node's agent runs an older release that cannot verify replicas; upgrade klamm-agent on "
               "that node";
    if (state == VERIFY_WAITING &&
        mono_ms - json_get_int(c->verification, "askedMonoMs") >= VERIFICATION_ANSWER_MS)
        return "the node's agent did not respond";
    return NULL;
}

static void record_result(struct store *s, struct cluster *c)
{
    json_t *result = verification_summarize(c);

    store_put_event(s, c->arn, "VERIFICATION_ENDED",
                    json_pack("{sI sO}", "verificationId", (json_int_t)json_get_int(result, "id"),
                              "verification", result),
                    "Verification ended. %s", json_string_value(json_object_get(result, "message")));
    set_ended(c, clock_wall_ms(), result);
    json_decref(result);
}

void verification_advance(struct store *s, struct cluster *c, int64_t mono_ms)
{
    bool is_over = true;
    json_t *entry;
    size_t i;

    json_array_foreach (get_brokers(c), i, entry) {
        struct verify_progress progress;
        const char *obstacle;

        if (is_entry_over(entry) || !verify_progress_decode(json_object_get(entry, "progress"), &progress))
            continue;
        obstacle = find_obstacle(s, c, entry, progress.state, mono_ms);
        if (obstacle) {
            verify_progress_give_up(&progress, obstacle);
            json_object_set_new(entry, "progress", verify_progress_encode(&progress));
        }
        is_over &= obstacle != NULL;
        verify_progress_done(&progress);
    }
    if (is_over)
        record_result(s, c);
}

json_t *verification_summarize(const struct cluster *c)
{
    if (!verification_is_running(c))
        return json_deep_copy(json_object_get(c->verification, "result"));
    return verification_result_new(json_get_int(c->verification, "id"), get_brokers(c));
}
