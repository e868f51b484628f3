#include "controlplane/fleet/tasks/runner.h"

#include "common/clock.h"
#include "common/invariant.h"
#include "common/json.h"
#include "controlplane/fleet/fleet_internal.h"
#include "controlplane/fleet/tasks/tasks.h"
#include "controlplane/fleet/tasks/tracker.h"

struct task_runner {
    struct fleet *fleet;
    void (*wake_fleet)(struct fleet *f);
    void (*stop)(const struct why *reason);
    const struct task_driver *drivers;
    struct task_environment environment;
    struct hosts hosts;
    struct list due;     /* of trackers */
    struct event *timer; /* pending while there are owners */
    struct event *wake;
};

static struct owner_tracker *find_tracker(struct task_runner *runner, struct task_owner *o)
{
    return tracker_attach(o, tasks_get_driver(runner->fleet, o->kind), clock_mono_ms());
}

static void mark_due(struct task_runner *runner, struct task_owner *o)
{
    struct owner_tracker *tracker = find_tracker(runner, o);

    if (list_empty(&tracker->due))
        list_push(&runner->due, &tracker->due);
    event_active(runner->wake, 0, 0);
}

/* --- the loop --- */

static void advance_due(evutil_socket_t fd, short what, void *ctx)
{
    static const struct timeval interval = { 1, 0 };
    struct task_runner *runner = ctx;

    (void)fd;
    (void)what;
    hosts_check_contact(&runner->hosts, clock_mono_ms());
    list_each(link, &runner->due) {
        struct task_owner *o = list_item(link, struct owner_tracker, due)->owner;
        struct why reason;
        bool has_changed;

        list_remove(link);
        if (tracker_advance(find_tracker(runner, o), &runner->environment, &runner->hosts, clock_mono_ms(),
                            &has_changed, &reason))
            runner->stop(&reason);
        if (has_changed)
            runner->wake_fleet(runner->fleet);
    }
    if (!list_empty(store_owners(runner->fleet->store)) && !evtimer_pending(runner->timer, NULL))
        event_add(runner->timer, &interval);
}

static void advance_all(evutil_socket_t fd, short what, void *ctx)
{
    struct task_runner *runner = ctx;

    list_each(link, store_owners(runner->fleet->store))
        mark_due(runner, list_item(link, struct task_owner, node));
    advance_due(fd, what, ctx);
}

struct task_runner *task_runner_new(struct fleet *f, void (*wake)(struct fleet *f),
                                    void (*stop)(const struct why *reason))
{
    struct task_runner *runner = mem_new(struct task_runner);

    *runner = (struct task_runner){
        .fleet = f,
        .wake_fleet = wake,
        .stop = stop,
        .environment = { .store = f->store, .config = f->config, .seal_key = f->seal, .ca = f->ca },
        .hosts = { .store = f->store, .config = f->config, .cut_off_ms = f->since_ms },
        .timer = evtimer_new(f->base, advance_all, runner),
        .wake = event_new(f->base, -1, 0, advance_due, runner),
    };
    list_init(&runner->due);
    event_active(runner->timer, 0, 0);
    return runner;
}

struct task_runner *task_runner_free(struct task_runner *runner)
{
    if (!runner)
        return NULL;
    list_each(link, store_owners(runner->fleet->store))
        tracker_detach(list_item(link, struct task_owner, node));
    hosts_done(&runner->hosts);
    event_free(runner->timer);
    event_free(runner->wake);
    mem_free(runner);
    return NULL;
}

void tasks_set_drivers(struct fleet *f, const struct task_driver *drivers,
                       const struct role_functions *functions)
{
    f->tasks->drivers = drivers;
    f->tasks->environment.role_functions = functions;
}

const struct task_driver *tasks_get_driver(const struct fleet *f, const struct task_kind *kind)
{
    const struct task_driver *driver = f->tasks->drivers;

    while (driver && driver->kind && strcmp(driver->kind, kind->name) != 0)
        driver++;
    INVARIANT(driver && driver->kind);
    return driver;
}

const struct task_environment *tasks_get_environment(const struct fleet *f)
{
    return &f->tasks->environment;
}

/* --- agents --- */

void task_runner_take_poll(struct task_runner *runner, const struct node *n, const json_t *poll)
{
    hosts_take_poll(&runner->hosts, n, poll);
}

static json_t *encode_task(const struct task *t, const struct desired *d)
{
    json_auto_t *spec = json_copy(d->spec);

    json_object_set_new(spec, "generation", json_integer(t->generation));
    json_object_set_new(spec, "revision", json_integer(t->revision));
    if (t->index)
        json_object_set_new(spec, "index", json_integer(t->index));
    return wanted_task_encode(&(struct wanted_task){ t->owner->id, t->index, spec, t->owner->cpus,
                                                     t->owner->peak_bytes, d->routes, t->address, t->port });
}

void task_runner_answer_poll(struct task_runner *runner, const struct node *n, json_t *answer)
{
    task_kinds_each(kind)
        json_object_set_new(answer, kind->plural, json_array());
    for (struct task *t = store_first_task_on(runner->fleet->store, n->name); t; t = t->next_on_host) {
        const struct owner_tracker *tracker = find_tracker(runner, t->owner);
        const char *member = t->owner->kind->plural;

        if (!store_owner_is_active(t->owner) || t->index >= t->owner->count)
            continue;
        /* An incomplete list would stop a process, and an outdated spec would claim the new revision. */
        if (!tracker->desired.spec || tracker->is_outdated) {
            t->tracker->was_withheld = true;
            json_object_del(answer, member);
        } else if (json_object_get(answer, member)) {
            json_array_append_new(json_object_get(answer, member), encode_task(t, &tracker->desired));
        }
    }
}

void task_runner_take_report(struct task_runner *runner, const struct node *n, const json_t *report)
{
    hosts_take_report(&runner->hosts, n, report);
    for (struct task *t = store_first_task_on(runner->fleet->store, n->name); t; t = t->next_on_host) {
        const json_t *items = json_object_get(report, t->owner->kind->plural);
        const json_t *item = task_find_item(items, t->owner->id, t->index);
        struct seen_task seen;

        /* Without a usable item, the last status expires and becomes unknown. */
        if (!json_is_array(items) || (item && seen_task_decode(t->owner->kind, item, &seen, NULL)))
            continue;
        mark_due(runner, t->owner);
        process_view_take_report(&t->tracker->process, t, item ? &seen : NULL, clock_mono_ms(),
                                 clock_wall_ms());
    }
}

/* --- the API --- */

void tasks_notify_change(struct fleet *f, struct task_owner *o)
{
    mark_due(f->tasks, o);
    o->tracker->is_outdated = true;
    f->tasks->wake_fleet(f);
}

struct task_observation tasks_observe(struct fleet *f, const struct task *t)
{
    t = store_find_task(f->store, t->host, t->id);
    if (!t || !t->tracker)
        return (struct task_observation){ 0 };
    return (struct task_observation){ t->tracker->process.status, t->tracker->process.status_wall_ms,
                                      tracker_get_fresh_status(f->store, t, clock_mono_ms()) != NULL };
}

const json_t *tasks_find_current_status(struct fleet *f, const struct task *t)
{
    struct task_observation o = tasks_observe(f, t);

    return o.is_fresh && !json_has_text(o.status, "state", "FENCED") ? o.status : NULL;
}

void tasks_record_metrics(struct fleet *f, struct metric_history *h, int64_t wall_ms)
{
    list_each(link, store_owners(f->store)) {
        const struct task_owner *o = list_item(link, struct task_owner, node);

        for (int i = 0; i < o->tasks_n; i++) {
            const struct task *t = o->tasks[i];
            const json_t *status = tasks_find_current_status(f, t);

            if (status && o->tracker->driver->record_metrics)
                o->tracker->driver->record_metrics(t, status, &t->tracker->metrics, h, wall_ms);
        }
    }
}
