#include "controlplane/fleet/loop.h"

#include <stdlib.h>

#include "common/clock.h"
#include "common/log.h"
#include "controlplane/fleet/handing.h"
#include "controlplane/fleet/heartbeats.h"
#include "controlplane/fleet/security/admission.h"
#include "controlplane/fleet/steps.h"
#include "controlplane/store/marks.h"

enum {
    TICK_MS = 1000,
    SILENCE_MS = 2000, /* an agent that is working polls again sooner */
    NODES_PER_BATCH = 64,
    DAY_MS = 86400 * 1000,
};

static int64_t find_due_ms(int64_t in_ms)
{
    return in_ms ? clock_mono_ms() + in_ms : 0;
}

/* --- changes that affect many clusters --- */

/* Logged once when it begins, and once when it ends. */
static bool is_held(struct fleet *f)
{
    const char *trouble = store_trouble(f->store);

    if (!trouble != !f->held)
        log_event(trouble ? LOG_ERROR : LOG_INFO, "changes_nothing", "reason=\"%s\"",
                  trouble ? trouble : "over");
    if (f->held && !trouble) {
        marks_note_global_change(f->store);
        agenda_mark_all(&store_marks(f->store)->nodes);
    }
    f->held = trouble;
    return trouble;
}

static void mark_for_catalog(struct fleet *f)
{
    const struct book_edition *edition = book_catalog_edition(f->catalog);
    int64_t day = clock_wall_ms() / DAY_MS;

    if (f->loop.day != day)
        agenda_mark_all(&store_marks(f->store)->clusters);
    f->loop.day = day;
    if (f->loop.edition.number == edition->number && f->loop.edition.restrictions == edition->restrictions)
        return;
    if (!f->loop.edition.number) /* their polls have been waiting for the catalog */
        agenda_mark_all(&store_marks(f->store)->nodes);
    f->loop.edition = *edition;
    list_each (at, store_clusters(f->store))
        if (admission_uses_iam(list_item(at, struct cluster, node)))
            marks_add_cluster(list_item(at, struct cluster, node));
}

static void mark_waiting_clusters(struct store *s)
{
    if (!store_marks(s)->has_capacity)
        return;
    store_marks(s)->has_capacity = false;
    list_each (at, store_clusters(s)) {
        const struct cluster *c = list_item(at, struct cluster, node);

        if (c->scaling_refusal || (c->state_code && strcmp(c->state_code, "WaitingForCapacity") == 0))
            marks_add_cluster(c);
    }
}

/* --- a turn --- */

static void step_cluster_and_set_timer(struct fleet *f, struct cluster *c)
{
    int64_t again_ms;

    f->counters.cluster_steps++;
    if (steps_advance_cluster(f, c, &again_ms))
        agenda_set_timer(&store_marks(f->store)->clusters, &c->agenda, find_due_ms(again_ms));
}

static void step_due_clusters(struct fleet *f, int64_t until_ms)
{
    struct agenda_item *item;

    while ((item = agenda_take(&store_marks(f->store)->clusters, clock_mono_ms()))) {
        struct cluster *c = list_item(item, struct cluster, agenda);

        c->health_due_ms = 0;
        list_each (at, &c->processes)
            marks_add_node(f->store, store_node(f->store, str_of(list_item(at, struct process, node)->host)));
        step_cluster_and_set_timer(f, c);
        if (clock_mono_ms() >= until_ms)
            return;
    }
}

/* A change of a security group can affect every node, so their digests share a transaction. */
static void step_nodes(struct fleet *f, struct node **nodes, size_t n)
{
    struct why reason;

    f->counters.node_steps += (int64_t)n;
    for (size_t i = 0; i < n; i++)
        agenda_set_timer(&store_marks(f->store)->nodes, &nodes[i]->agenda,
                         find_due_ms(steps_advance_node(f, nodes[i])));
    if (firewalls_publish(&f->firewalls, nodes, n, &reason))
        fleet_stop_broken(&reason);
}

static void step_due_nodes(struct fleet *f, int64_t until_ms)
{
    struct node *nodes[NODES_PER_BATCH];
    struct agenda_item *item;
    size_t n;

    firewalls_refresh(&f->firewalls);
    do {
        for (n = 0; n < NODES_PER_BATCH &&
                    (item = agenda_take(&store_marks(f->store)->nodes, clock_mono_ms()));
             n++)
            nodes[n] = list_item(item, struct node, agenda);
        step_nodes(f, nodes, n);
        for (size_t i = 0; i < n; i++) {
            heartbeats_end(nodes[i]);
            (void)fleet_answer_news(nodes[i]);
        }
    } while (n && clock_mono_ms() < until_ms);
}

static int64_t add_wait(int64_t again_ms, const struct agenda *a)
{
    int64_t wait_ms = agenda_get_wait_ms(a, clock_mono_ms());

    return wait_ms >= 0 && wait_ms < again_ms ? wait_ms : again_ms;
}

static void take_turn(struct fleet *f, bool is_complete)
{
    struct marks *m = store_marks(f->store);
    int64_t again_ms =
        steps_sooner(book_catalog_update(f->catalog, clock_wall_ms(), clock_mono_ms()), TICK_MS);

    mark_for_catalog(f);
    if (is_held(f)) {
        list_each (at, store_nodes(f->store))
            (void)fleet_answer_news(list_item(at, struct node, node));
        again_ms = steps_sooner(handings_look(f), again_ms);
    } else {
        again_ms = steps_sooner(steps_begin_turn(f), again_ms);
        mark_waiting_clusters(f->store);
        step_due_clusters(f, is_complete || !f->loop.has_begun ? INT64_MAX : clock_mono_ms() + LOOP_TURN_MS);
        f->loop.has_begun = true;
        again_ms = steps_sooner(steps_end_clusters(f), again_ms);
        step_due_nodes(f, is_complete ? INT64_MAX : clock_mono_ms() + LOOP_TURN_MS);
        again_ms = steps_sooner(handings_look(f), again_ms);
        again_ms = m->has_orphans ? 0 : add_wait(add_wait(again_ms, &m->clusters), &m->nodes);
    }
    event_add(f->loop.later, &(struct timeval){ again_ms / 1000, again_ms % 1000 * 1000 });
}

static void on_turn(evutil_socket_t fd, short what, void *ctx)
{
    (void)fd;
    (void)what;
    take_turn(ctx, false);
}

void fleet_repeat_revocations(struct fleet *f, const json_t *copy)
{
    struct why reason;

    if (revocations_repeat(&f->revocations, copy, clock_wall_ms(), &reason))
        fleet_stop_broken(&reason);
    take_turn(f, true);
}

/* --- every second --- */

static void notice_silent_nodes(struct fleet *f)
{
    int64_t now_ms = clock_mono_ms();

    list_each (at, store_nodes(f->store)) {
        struct node *n = list_item(at, struct node, node);

        if (n->session || n->is_silent || now_ms - n->silent_since_ms < SILENCE_MS)
            continue;
        n->is_silent = true;
        marks_add_node_and_clusters(f->store, n);
    }
}

static void count_miss(struct fleet *f, const char *kind, const char *name)
{
    f->counters.missed++;
    log_event(LOG_WARN, "reconcile_missed",
              "%s=%s reason=\"the background sweep found work to do\"", kind, name);
}

static void sweep_item(struct fleet *f, struct agenda_item *item, bool is_cluster)
{
    int64_t writes = store_count_writes(f->store);

    if (is_cluster) {
        struct cluster *c = list_item(item, struct cluster, agenda);
        OWNED_MEM char *name = mem_strdup(c->name);
        size_t unconfirmed = json_object_size(f->unconfirmed);

        step_cluster_and_set_timer(f, c);
        if (store_count_writes(f->store) != writes || json_object_size(f->unconfirmed) != unconfirmed)
            count_miss(f, "cluster", name);
    } else {
        struct node *n = list_item(item, struct node, agenda);

        step_nodes(f, &n, 1);
        if (fleet_answer_news(n) || store_count_writes(f->store) != writes)
            count_miss(f, "node", n->name);
    }
}

/* An item that will be stepped soon anyway is skipped. `credit` carries the fraction of an item. */
static void sweep_agenda(struct fleet *f, struct agenda *a, int64_t *credit)
{
    *credit += (int64_t)a->members_n * TICK_MS;
    for (; *credit >= f->loop.sweep_ms; *credit -= f->loop.sweep_ms) {
        struct agenda_item *item = agenda_rotate(a);

        if (item && !item->mark && (!item->due_ms || item->due_ms > clock_mono_ms() + LOOP_SWEEP_MS))
            sweep_item(f, item, a == &store_marks(f->store)->clusters);
    }
}

static void on_tick(evutil_socket_t fd, short what, void *ctx)
{
    struct fleet *f = ctx;
    struct marks *m = store_marks(f->store);

    (void)fd;
    (void)what;
    notice_silent_nodes(f);
    take_turn(f, false);
    if (f->held)
        return;
    sweep_agenda(f, &m->clusters, &f->loop.cluster_credit);
    if (list_empty(&m->clusters.marked)) /* otherwise nodes are about to be marked */
        sweep_agenda(f, &m->nodes, &f->loop.node_credit);
}

static void wake_loop(void *ctx)
{
    fleet_wake(ctx);
}

void fleet_loop_start(struct fleet *f)
{
    const char *sweep = getenv("KLAMM_TEST_SWEEP_MS");
    struct marks *m = store_marks(f->store);

    f->loop.sweep_ms = sweep && strtol(sweep, NULL, 10) > 0 ? strtol(sweep, NULL, 10) : LOOP_SWEEP_MS;
    f->loop.wake = evtimer_new(f->base, on_turn, f);
    f->loop.later = evtimer_new(f->base, on_turn, f);
    f->loop.tick = event_new(f->base, -1, EV_PERSIST, on_tick, f);
    event_add(f->loop.tick, &(struct timeval){ TICK_MS / 1000, 0 });
    m->clusters.wake = m->nodes.wake = wake_loop;
    m->clusters.ctx = m->nodes.ctx = f;
    marks_note_global_change(f->store);
    agenda_mark_all(&m->nodes);
    event_active(f->loop.wake, 0, 0);
}

void fleet_loop_stop(struct fleet *f)
{
    store_marks(f->store)->clusters.wake = store_marks(f->store)->nodes.wake = NULL;
    event_free(f->loop.wake);
    event_free(f->loop.later);
    event_free(f->loop.tick);
}
