#include "controlplane/fleet/replicators/replicators.h"

#include "common/clock.h"
#include "common/invariant.h"
#include "common/json.h"
#include "controlplane/fleet/fleet_internal.h"
#include "controlplane/fleet/replicators/client.h"
#include "controlplane/fleet/replicators/runner.h"
#include "controlplane/fleet/replicators/tracker.h"

struct replicator_runner {
    struct fleet *fleet;
    void (*wake_fleet)(struct fleet *f);
    void (*stop)(const struct why *reason);
    struct tracker_context context;
    struct map trackers; /* by replicator ID */
    struct event *timer; /* pending while there are replicators */
    struct event *wake;
};

static struct tracker *find_tracker(struct replicator_runner *runner, const struct replicator *r)
{
    struct tracker *t = map_get_str(&runner->trackers, str_of(r->id));

    if (!t) {
        t = tracker_new(clock_mono_ms());
        (void)map_set(&runner->trackers, r->id, strlen(r->id), t);
    }
    return t;
}

static bool is_on_node(const struct replicator *r, const struct node *n)
{
    return r->host && strcmp(r->host, n->name) == 0;
}

/* --- the loop --- */

static void advance_replicator(struct replicator_runner *runner, struct replicator *r)
{
    OWNED_MEM char *id = mem_strdup(r->id);
    struct tracker *t = find_tracker(runner, r);
    enum tracker_result result;
    struct why reason;

    if (tracker_advance(t, &runner->context, r, clock_mono_ms(), &result, &reason))
        runner->stop(&reason);
    if (result == TRACKER_REMOVED)
        (void)tracker_free(map_remove(&runner->trackers, id, strlen(id)));
    if (result != TRACKER_UNCHANGED)
        runner->wake_fleet(runner->fleet);
}

static void advance_all(evutil_socket_t fd, short what, void *ctx)
{
    static const struct timeval interval = { 1, 0 };
    struct replicator_runner *runner = ctx;
    struct list *replicators = store_replicators(runner->fleet->store);

    (void)fd;
    (void)what;
    hosts_check_contact(&runner->context.hosts, clock_mono_ms());
    list_each(link, replicators)
        advance_replicator(runner, list_item(link, struct replicator, node));
    if (!list_empty(replicators) && !evtimer_pending(runner->timer, NULL))
        event_add(runner->timer, &interval);
}

struct replicator_runner *replicator_runner_new(struct fleet *f, void (*wake)(struct fleet *f),
                                                void (*stop)(const struct why *reason))
{
    struct replicator_runner *runner = mem_new(struct replicator_runner);

    *runner = (struct replicator_runner){ .fleet = f, .wake_fleet = wake, .stop = stop };
    runner->context = (struct tracker_context){
        .hosts = { .store = f->store, .config = f->config, .cut_off_ms = f->since_ms },
        .seal_key = f->seal,
        .ca = f->ca,
    };
    runner->timer = evtimer_new(f->base, advance_all, runner);
    runner->wake = event_new(f->base, -1, 0, advance_all, runner);
    event_active(runner->wake, 0, 0);
    return runner;
}

struct replicator_runner *replicator_runner_free(struct replicator_runner *runner)
{
    struct slice id;
    size_t at = 0;
    void *tracker;

    if (!runner)
        return NULL;
    while (map_next(&runner->trackers, &at, &id, &tracker))
        (void)tracker_free(tracker);
    map_done(&runner->trackers);
    hosts_done(&runner->context.hosts);
    event_free(runner->timer);
    event_free(runner->wake);
    mem_free(runner);
    return NULL;
}

void replicators_set_role_functions(struct fleet *f, const struct role_functions *functions)
{
    f->replicators->context.role_functions = functions;
}

/* --- agents --- */

void replicator_runner_take_poll(struct replicator_runner *runner, const struct node *n, const json_t *poll)
{
    hosts_take_poll(&runner->context.hosts, n, poll);
}

void replicator_runner_answer_poll(struct replicator_runner *runner, const struct node *n, json_t *answer)
{
    json_t *items = json_array();
    bool is_complete = true;

    list_each(link, store_replicators(runner->fleet->store)) {
        const struct replicator *r = list_item(link, struct replicator, node);
        struct tracker *t;

        if (!is_on_node(r, n) || r->state == REPLICATOR_DELETING || r->state == REPLICATOR_FAILED)
            continue;
        t = find_tracker(runner, r);
        /* An incomplete list would stop a process, and an outdated spec would claim the new revision. */
        if (t->desired.spec && !t->is_outdated) {
            json_array_append_new(items, desired_encode(&t->desired, r));
        } else {
            t->was_withheld = true;
            is_complete = false;
        }
    }
    if (is_complete)
        json_object_set(answer, AGENT_REPLICATORS, items);
    json_decref(items);
}

static const json_t *find_item(const json_t *items, const char *id)
{
    for (size_t i = 0; i < json_array_size(items); i++)
        if (strcmp(json_get_text_or_empty(json_array_get(items, i), "id"), id) == 0)
            return json_array_get(items, i);
    return NULL;
}

void replicator_runner_take_report(struct replicator_runner *runner, const struct node *n,
                                   const json_t *report)
{
    const json_t *items = json_object_get(report, AGENT_REPLICATORS);

    list_each(link, store_replicators(runner->fleet->store)) {
        const struct replicator *r = list_item(link, struct replicator, node);
        const json_t *item = is_on_node(r, n) ? find_item(items, r->id) : NULL;
        struct seen_replicator seen;

        /* Without a usable item, the last status expires and becomes unknown. */
        if (!is_on_node(r, n) || !json_is_array(items) || (item && seen_replicator_decode(item, &seen, NULL)))
            continue;
        process_view_take_report(&find_tracker(runner, r)->process, r, item ? &seen : NULL, clock_mono_ms(),
                                 clock_wall_ms());
        event_active(runner->wake, 0, 0);
    }
}

/* --- the API --- */

struct replicator_observation replicators_observe(struct fleet *f, const struct replicator *r)
{
    const struct tracker *t = map_get_str(&f->replicators->trackers, str_of(r->id));

    if (!t)
        return (struct replicator_observation){ .node = r->host };
    return (struct replicator_observation){
        .node = r->host,
        .status = t->process.status,
        .reported_ms = t->process.status_wall_ms,
        .is_fresh = tracker_has_fresh_status(t, f->store, r, clock_mono_ms()),
    };
}

void replicators_notify_change(struct fleet *f, const struct replicator *r)
{
    find_tracker(f->replicators, r)->is_outdated = true;
    event_active(f->replicators->wake, 0, 0);
    f->replicators->wake_fleet(f);
}

err_t replicators_check_cluster(struct fleet *f, const char *arn, const char *role_arn, const json_t *cluster,
                                struct why *reterr)
{
    const struct role_use use = { f->replicators->context.role_functions, f->store, f->config, role_arn, arn,
                                  clock_wall_ms() };
    OWNED_BUF routes = { 0 };
    struct trouble trouble;
    const char *role_id;
    err_t e;

    INVARIANT(use.functions);
    e = use.functions->assume(&use, &role_id, reterr);
    if (e)
        return e;
    json_decref(client_build(&use, ca_bundle(f->ca), cluster, &routes, &trouble));
    return trouble.code ? why(reterr, ERR_INVALID, "%s", trouble.why.text) : ERR_OK;
}
