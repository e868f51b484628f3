#include "controlplane/health/monitor.h"

#include <string.h>

#include "common/clock.h"
#include "common/json.h"
#include "common/log.h"
#include "common/map.h"
#include "controlplane/fleet/fleet_internal.h"
#include "controlplane/health/checks.h"
#include "controlplane/health/history.h"
#include "controlplane/store/event.h"
#include "controlplane/store/placement.h"
#include "controlplane/store/replica.h"
#include "controlplane/store/replicator.h"

#define DOCUMENT_PREFIX "health/"

enum {
    ROUND_MS = 1000,
    STALL_MS = 4000,
    SLICE_ITEMS = 100, /* nodes and clusters together */
    SLICES_MAX = 50,
};

struct tracked_cluster {
    struct list node;
    char *document_id;
    struct health_history history;
    bool exists; /* set during a round */
};

struct health_monitor {
    struct store *store;
    struct fleet *fleet;
    const struct config *config;
    struct event *timer;
    int64_t ticked_ms;
    unsigned slice, slices;
    struct list clusters;
    struct map by_document_id;
};

static struct tracked_cluster *track_cluster(struct health_monitor *m, const char *document_id)
{
    struct tracked_cluster *t = map_get_str(&m->by_document_id, str_of(document_id));

    if (t)
        return t;
    t = mem_new(struct tracked_cluster);
    t->document_id = mem_strdup(document_id);
    history_init(&t->history,
                 json_object_get(json_object_get(store_resources(m->store), document_id), "recorded"));
    list_push(&m->clusters, &t->node);
    (void)map_set(&m->by_document_id, document_id, strlen(document_id), t);
    return t;
}

static void untrack_cluster(struct health_monitor *m, struct tracked_cluster *t)
{
    (void)map_remove(&m->by_document_id, t->document_id, strlen(t->document_id));
    list_remove(&t->node);
    history_done(&t->history);
    mem_free(t->document_id);
    mem_free(t);
}

static void commit_changes(struct health_monitor *m)
{
    struct why reason;

    if (store_commit(m->store, &reason))
        fleet_stop_broken(&reason);
    fleet_wake(m->fleet);
}

static void store_transitions(struct health_monitor *m, const struct cluster *c, struct tracked_cluster *t,
                              const json_t *events)
{
    store_begin(m->store);
    for (size_t i = 0; i < json_array_size(events); i++) {
        const json_t *event = json_array_get(events, i);
        const char *type = json_get_text_or_empty(event, "type"),
                   *message = json_get_text_or_empty(event, "message");

        store_put_event(m->store, c->arn, type, json_incref(json_object_get(event, "detail")), "%s", message);
        log_event(LOG_INFO, "health_event", "cluster=%s type=%s message=\"%s\"", c->name, type, message);
    }
    if (json_object_size(t->history.recorded))
        store_put_resource(m->store, t->document_id,
                           json_pack("{s:o}", "recorded", json_deep_copy(t->history.recorded)));
    else
        store_remove_resource(m->store, t->document_id);
    commit_changes(m);
}

static void watch_cluster(struct health_monitor *m, const struct cluster *c)
{
    OWNED_MEM char *document_id = mem_printf(DOCUMENT_PREFIX "%s", c->uuid);
    struct tracked_cluster *t = track_cluster(m, document_id);
    struct health h;
    json_t *events;

    t->exists = true;
    health_of_cluster(m->store, m->config, c, &h);
    events = history_step(&t->history, &h);
    health_done(&h);
    if (json_array_size(events))
        store_transitions(m, c, t, events);
    json_decref(events);
}

static void forget_deleted_clusters(struct health_monitor *m)
{
    list_each (node, &m->clusters) {
        struct tracked_cluster *t = list_item(node, struct tracked_cluster, node);

        if (t->exists) {
            t->exists = false;
            continue;
        }
        if (json_object_get(store_resources(m->store), t->document_id)) {
            store_begin(m->store);
            store_remove_resource(m->store, t->document_id);
            commit_changes(m);
        }
        untrack_cluster(m, t);
    }
}

/* By a hash, so that additions and removals during a round move nothing else to another slice. */
static bool is_in_slice(const struct health_monitor *m, const char *key)
{
    return map_hash(0, key, strlen(key)) % m->slices == m->slice;
}

static bool has_processes(struct store *s, const struct node *n)
{
    const struct process *p = placement_first_on(s, n->name);

    while (p && p->seen == SEEN_GONE)
        p = p->next_on_host;
    return p;
}

/* A node that is unreachable stays so when klammd stalls; any other node gets a new timeout. */
static void watch_nodes(struct health_monitor *m, int64_t now_ms, bool is_held)
{
    bool has_stalled = now_ms - m->ticked_ms > STALL_MS;
    bool watches_all = !list_empty(store_replicators(m->store)); /* a replicator can move to any node */

    list_each (node, store_nodes(m->store)) {
        struct node *n = list_item(node, struct node, node);

        if (is_held || !n->expected_ms ||
            (has_stalled && liveness_of(n, m->ticked_ms) != LIVENESS_UNREACHABLE))
            n->expected_ms = now_ms;
        if (is_held || !is_in_slice(m, n->name))
            continue;
        if (!watches_all && !has_processes(m->store, n))
            n->expected_ms = now_ms;
        else if (!n->reported_ms || n->has_hung_up || now_ms - n->reported_ms >= LIVENESS_PROBE_MS)
            fleet_answer_poll(n);
    }
    m->ticked_ms = now_ms;
}

static void watch_clusters(struct health_monitor *m)
{
    struct why reason;

    store_begin_batch(m->store); /* the loss of a zone affects every cluster, and a commit may go to etcd */
    list_each (node, store_clusters(m->store)) {
        const struct cluster *c = list_item(node, struct cluster, node);

        if (is_in_slice(m, c->uuid))
            watch_cluster(m, c);
    }
    if (m->slice + 1 == m->slices)
        forget_deleted_clusters(m);
    if (store_end_batch(m->store, &reason))
        fleet_stop_broken(&reason);
}

static void begin_round(struct health_monitor *m)
{
    unsigned items = 0, slices, ms;

    list_each (node, store_nodes(m->store))
        items++;
    list_each (node, store_clusters(m->store))
        items++;
    slices = items < SLICE_ITEMS * SLICES_MAX ? 1 + items / SLICE_ITEMS : SLICES_MAX;
    ms = ROUND_MS / slices;
    if (slices != m->slices)
        event_add(m->timer, &(struct timeval){ ms / 1000, (suseconds_t)(ms % 1000) * 1000 });
    m->slices = slices;
    m->slice = 0;
}

static void on_tick(evutil_socket_t fd, short what, void *ctx)
{
    struct health_monitor *m = ctx;
    bool is_held = store_trouble(m->store); /* reports are refused, and no event can be stored */

    (void)fd;
    (void)what;
    watch_nodes(m, clock_mono_ms(), is_held);
    if (!is_held)
        watch_clusters(m);
    if (is_held || ++m->slice == m->slices) /* only a complete round shows which clusters are deleted */
        begin_round(m);
}

struct health_monitor *health_monitor_new(struct event_base *base, struct store *s, struct fleet *f,
                                          const struct config *config)
{
    struct health_monitor *m = mem_new(struct health_monitor);
    json_t *document;
    const char *id;

    *m = (struct health_monitor){ .store = s, .fleet = f, .config = config, .ticked_ms = clock_mono_ms() };
    list_init(&m->clusters);
    json_object_foreach (store_resources(s), id, document)
        if (strncmp(id, DOCUMENT_PREFIX, strlen(DOCUMENT_PREFIX)) == 0)
            (void)track_cluster(m, id);
    m->timer = event_new(base, -1, EV_PERSIST, on_tick, m);
    begin_round(m);
    return m;
}

struct health_monitor *health_monitor_free(struct health_monitor *m)
{
    if (!m)
        return NULL;
    event_free(m->timer);
    while (!list_empty(&m->clusters))
        untrack_cluster(m, list_item(m->clusters.next, struct tracked_cluster, node));
    map_done(&m->by_document_id);
    mem_free(m);
    return NULL;
}
