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
#include "controlplane/store/marks.h"
#include "controlplane/store/placement.h"
#include "controlplane/store/replica.h"
#include "controlplane/store/tasks.h"

enum {
    ROUND_MS = 1000,
    LATE_MS = 20,
    STALL_MS = 4000,
    HEALTHY_MS = 10000, /* between assessments of a healthy cluster that nothing has marked */
    RETURN_MS = 3000,   /* after the first report of one node, to wait for that of the others */
    SLICE_ITEMS = 100,  /* nodes and clusters together */
    SLICES_MAX = 10,
};

struct health_monitor {
    struct store *store;
    struct fleet *fleet;
    const struct config *config;
    struct event *timer;
    int64_t ticked_ms, returned_ms;
    size_t reporting_n, counted_n; /* nodes that have reported: in the last round, and so far in this one */
    unsigned slice, slices;
    struct map histories; /* by UUID */
};

static struct health_history *get_history(struct health_monitor *m, const char *uuid)
{
    struct health_history *history = map_get_str(&m->histories, str_of(uuid));

    if (history)
        return history;
    history = mem_new(struct health_history);
    history_init(history, json_object_get(store_document(m->store, DOCUMENT_HEALTH, uuid), "recorded"));
    (void)map_set(&m->histories, uuid, strlen(uuid), history);
    return history;
}

static void commit_changes(struct health_monitor *m)
{
    struct why reason;

    if (store_commit(m->store, &reason))
        fleet_stop_broken(&reason);
}

static void store_transitions(struct health_monitor *m, const struct cluster *c, const json_t *recorded,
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
    store_put_document(m->store, DOCUMENT_HEALTH, c->uuid,
                       json_object_size(recorded) ? json_pack("{s:o}", "recorded", json_deep_copy(recorded))
                                                  : NULL);
    commit_changes(m);
}

static void watch_cluster(struct health_monitor *m, struct cluster *c)
{
    struct health_history *history = get_history(m, c->uuid);
    struct health h;
    json_t *events;

    health_of_cluster(m->store, m->config, c, &h);
    events = history_step(history, &h);
    if (h.severity == HEALTH_OK && !json_object_size(history->recorded))
        c->health_due_ms = h.mono_ms + HEALTHY_MS;
    health_done(&h);
    if (json_array_size(events))
        store_transitions(m, c, history->recorded, events);
    json_decref(events);
}

static void forget_deleted_clusters(struct health_monitor *m)
{
    struct slice key;
    void *history;
    size_t at = 0;

    while (m->histories.n > store_marks(m->store)->clusters.members_n &&
           map_next(&m->histories, &at, &key, &history)) {
        OWNED_MEM char *uuid = mem_strndup((const char *)key.p, key.n);

        if (store_cluster_by_uuid(m->store, str_of(uuid)))
            continue;
        if (store_document(m->store, DOCUMENT_HEALTH, uuid)) {
            store_begin(m->store);
            store_put_document(m->store, DOCUMENT_HEALTH, uuid, NULL);
            commit_changes(m);
        }
        history_done(history);
        mem_free(map_remove(&m->histories, uuid, strlen(uuid)));
        at = 0;
    }
}

static void watch_node(struct health_monitor *m, struct node *n, int64_t now_ms)
{
    bool watches_all = !list_empty(store_owners(m->store)); /* a task can move to any node */

    m->counted_n += n->reported_ms != 0;
    if (!n->reported_ms && n->expected_ms < m->returned_ms + RETURN_MS - LIVENESS_TIMEOUT_MS &&
        liveness_of(n, now_ms) != LIVENESS_UNREACHABLE)
        n->expected_ms = m->returned_ms + RETURN_MS - LIVENESS_TIMEOUT_MS;
    if (n->reported_ms && !n->has_hung_up && now_ms - n->reported_ms < LIVENESS_PROBE_MS)
        return;
    if (!watches_all && !placement_has_processes(m->store, n->name)) {
        n->expected_ms = now_ms;
        return;
    }
    if (!n->session || n->has_hung_up || now_ms - n->reported_ms >= LIVENESS_TIMEOUT_MS)
        for (struct process *p = placement_first_on(m->store, n->name); p; p = p->next_on_host)
            p->cluster->health_due_ms = 0;
    fleet_answer_poll(n);
}

/* A node that is unreachable stays so when klammd stalls; any other node gets a new timeout. A busy klammd
 * asks for reports and reads them late, so the delay of its own timer does not count against a node. */
static void watch_nodes(struct health_monitor *m, int64_t now_ms, bool is_held)
{
    bool has_stalled = now_ms - m->ticked_ms > STALL_MS;
    int64_t late_ms = now_ms - m->ticked_ms - ROUND_MS / m->slices;
    unsigned i = 0;

    if (late_ms > LATE_MS && m->returned_ms)
        m->returned_ms = m->returned_ms + late_ms < now_ms ? m->returned_ms + late_ms : now_ms;
    list_each (node, store_nodes(m->store)) {
        struct node *n = list_item(node, struct node, node);
        bool is_in_slice = i++ % m->slices == m->slice;

        if (is_held || (is_in_slice && !n->expected_ms))
            n->expected_ms = now_ms;
        else if (late_ms > LATE_MS && n->expected_ms)
            liveness_extend(n, m->ticked_ms, has_stalled ? LIVENESS_TIMEOUT_MS + late_ms : late_ms, now_ms);
        if (!is_held && is_in_slice)
            watch_node(m, n, now_ms);
    }
    m->ticked_ms = now_ms;
}

static void watch_clusters(struct health_monitor *m)
{
    struct why reason;
    unsigned i = 0;

    store_begin_batch(m->store); /* the loss of a zone affects every cluster, and a commit may go to etcd */
    list_each (node, store_clusters(m->store)) {
        struct cluster *c = list_item(node, struct cluster, node);

        if (i++ % m->slices == m->slice && c->health_due_ms <= m->ticked_ms)
            watch_cluster(m, c);
    }
    if (m->slice + 1 == m->slices)
        forget_deleted_clusters(m);
    if (store_end_batch(m->store, &reason))
        fleet_stop_broken(&reason);
}

static void begin_round(struct health_monitor *m)
{
    size_t items = store_marks(m->store)->nodes.members_n + store_marks(m->store)->clusters.members_n;
    unsigned slices = items / SLICE_ITEMS < SLICES_MAX ? 1 + (unsigned)items / SLICE_ITEMS : SLICES_MAX;
    unsigned ms = ROUND_MS / slices;

    if (m->counted_n > m->reporting_n)
        m->returned_ms = clock_mono_ms();
    m->reporting_n = m->counted_n > m->reporting_n ? m->counted_n : m->reporting_n;
    m->counted_n = 0;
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
    if (is_held || ++m->slice == m->slices)
        begin_round(m);
}

struct health_monitor *health_monitor_new(struct event_base *base, struct store *s, struct fleet *f,
                                          const struct config *config)
{
    struct health_monitor *m = mem_new(struct health_monitor);
    json_t *document;
    const char *id;

    *m = (struct health_monitor){ .store = s, .fleet = f, .config = config, .ticked_ms = clock_mono_ms() };
    json_object_foreach (store_documents(s, DOCUMENT_HEALTH), id, document)
        (void)get_history(m, id);
    m->timer = event_new(base, -1, EV_PERSIST, on_tick, m);
    begin_round(m);
    return m;
}

struct health_monitor *health_monitor_free(struct health_monitor *m)
{
    struct slice uuid;
    void *history;

    if (!m)
        return NULL;
    event_free(m->timer);
    for (size_t at = 0; map_next(&m->histories, &at, &uuid, &history);) {
        history_done(history);
        mem_free(history);
    }
    map_done(&m->histories);
    mem_free(m);
    return NULL;
}
