#include "controlplane/fleet/fleet.h"

#include "common/clock.h"
#include "common/log.h"
#include "controlplane/fleet/act_internal.h"
#include "controlplane/fleet/drain/drain.h"
#include "controlplane/fleet/drain/transfers.h"
#include "controlplane/fleet/fleet_internal.h"
#include "controlplane/fleet/grow.h"
#include "controlplane/fleet/handing.h"
#include "controlplane/fleet/nodes/maintenance_loop.h"
#include "controlplane/fleet/nodes/node_drain.h"
#include "controlplane/fleet/prove.h"
#include "controlplane/fleet/rebalance.h"
#include "controlplane/fleet/replicas/verification.h"
#include "controlplane/fleet/replicators/runner.h"
#include "controlplane/fleet/security/admission.h"
#include "controlplane/fleet/security/token_keys.h"
#include "controlplane/fleet/trust.h"
#include "controlplane/reconcile/progress.h"
#include "controlplane/store/sober.h"

enum { HELD_AGAIN_MS = 1000 };

static void log_action(const struct cluster *c, const struct reconcile_next *next, int64_t now_ms)
{
    switch (next->action) {
    case RECONCILE_ACTIVATE:
        log_event(LOG_INFO, "cluster_active", "name=%s ms=%lld", c->name,
                  (long long)(now_ms - c->created_ms));
        break;
    case RECONCILE_FAIL:
        log_event(LOG_WARN, "cluster_failed", "name=%s reason=\"%s\"", c->name, c->state_message);
        break;
    case RECONCILE_HEAL:
        log_event(LOG_WARN, "cluster_heals", "name=%s reason=\"%s\"", c->name, c->state_message);
        break;
    case RECONCILE_REPLACE:
        log_event(LOG_INFO, "process_replaced", "name=%s message=\"%s\"", c->name, c->state_message);
        break;
    case RECONCILE_FINISH:
    case RECONCILE_ABORT:
        log_event(LOG_INFO, "cluster_updated", "name=%s version=%s", c->name, c->current_version);
        break;
    case RECONCILE_UNDO:
        log_event(LOG_WARN, "update_undone", "name=%s reason=\"%s\"", c->name, c->state_message);
        break;
    case RECONCILE_SAY:
        log_event(LOG_WARN, "cluster_waits", "name=%s reason=\"%s\"", c->name, c->state_message);
        break;
    default:
        break;
    }
}

static struct reconcile_next look(struct fleet *f, struct cluster *c)
{
    const struct operation *o = act_operation(f->store, c);
    struct reconcile_view view = { clock_mono_ms(), f->since_ms, fleet_silent_since_ms, fleet_was_removed, f,
                                   o };

    progress_look(c, o, view.now_ms);
    return reconcile_cluster(c, &view);
}

/* All that can be done for `c` now; returns when to look again though nothing happens, 0: need not. */
static int64_t reconcile(struct fleet *f, struct cluster *c)
{
    for (;;) {
        struct act a = { f->store, f->config, clock_wall_ms() };
        struct reconcile_next next = look(f, c);
        bool forget = next.action == RECONCILE_FORGET;
        struct why reason;
        int64_t again = 0;

        if (next.action == RECONCILE_PROVE) {
            again = prove(f, act_stored(&a, next.process));
            if (again)
                return again;
            continue;
        }
        if (forget)
            log_event(LOG_INFO, "cluster_deleted", "name=%s", c->name);
        if (act_on(&a, c, &next, &again, &reason))
            fleet_stop_broken(&reason);
        if (!forget && !again) /* it is freed; nothing was done but waiting */
            log_action(c, &next, a.now_ms);
        if (forget || again || next.action == RECONCILE_NOTHING)
            return again;
    }
}

/* The certificates of its processes, and who is let in; returns as above. */
static int64_t identify(struct fleet *f, struct cluster *c)
{
    struct why reason;
    int64_t now_ms = clock_wall_ms(), again;

    if (identities_look(&f->identities, f->store, c, sober_now_ms(f->store), &again, &reason) ||
        admission_look(f->store, f->config, f->catalog, c, now_ms, &reason))
        fleet_stop_broken(&reason);
    return again;
}

/* Who carries a cluster's rebalance out; returns when to look again, 0: need not. */
static int64_t place_rebalance(struct fleet *f, struct cluster *c)
{
    struct rebalance_view view = { clock_mono_ms(), fleet_silent_since_ms, fleet_was_removed, f };
    struct why reason;
    int64_t again;

    if (rebalance_place(f->store, c, &view, &again, &reason))
        fleet_stop_broken(&reason);
    return again;
}

/* Returns when to look again; 0: no verification is running. */
static int64_t follow_verification(struct fleet *f, struct cluster *c)
{
    struct why reason;

    if (!verification_is_running(c))
        return 0;
    store_begin(f->store);
    verification_advance(f->store, c, clock_mono_ms());
    if (store_commit(f->store, &reason))
        fleet_stop_broken(&reason);
    return VERIFICATION_CHECK_MS;
}

/* Returns when to look again; 0: no node is being drained. */
static int64_t follow_drains(struct fleet *f)
{
    struct why reason;
    int64_t again;

    if (drain_advance(&(struct act){ f->store, f->config, clock_wall_ms() }, &again, &reason))
        fleet_stop_broken(&reason);
    return again;
}

static int64_t follow_transfers(struct fleet *f)
{
    struct why reason;
    int64_t again;

    if (transfers_look(f, &again, &reason))
        fleet_stop_broken(&reason);
    return again;
}

static int64_t check_throttles(struct fleet *f)
{
    struct why reason;
    int64_t again;

    if (throttles_check(&f->throttles, clock_mono_ms(), &again, &reason))
        fleet_stop_broken(&reason);
    return again;
}

/* Volumes that are to grow by themselves; the reconciler carries on with the operation that is begun. */
static void scale(struct fleet *f, struct cluster *c)
{
    struct act a = { f->store, f->config, clock_wall_ms() };
    struct why reason;
    bool begun;

    if (grow_by_itself(&a, c, &begun, &reason))
        fleet_stop_broken(&reason);
    if (begun)
        fleet_wake(f);
}

/* Returns when to look again; 0: no need. */
static int64_t look_at_keys(struct fleet *f)
{
    struct why reason;
    int64_t again;

    if (key_delivery_look(&f->keys, &again, &reason))
        fleet_stop_broken(&reason);
    return again;
}

/* Returns when to look again; 0: no need. */
static int64_t look_at_objects(struct fleet *f)
{
    struct why reason;
    int64_t again;

    if (object_keeper_look(&f->objects, &again, &reason))
        fleet_stop_broken(&reason);
    return again;
}

/* Returns when to look again; 0: no node is entering or leaving maintenance. */
static int64_t follow_node_operations(struct fleet *f)
{
    struct why reason;
    int64_t again = 0;

    if (node_drain_follow(f->store, &reason) || maintenance_advance(f, &again, &reason))
        fleet_stop_broken(&reason);
    return again;
}

/* The sooner of two times to look again; 0: never. */
static int64_t sooner(int64_t a, int64_t b)
{
    return a && (!b || a < b) ? a : b;
}

static void look_again_in(struct fleet *f, int64_t ms)
{
    event_add(f->later, &(struct timeval){ ms / 1000, ms % 1000 * 1000 });
}

/* Told once when it begins, and when it is over. */
static bool is_held(struct fleet *f)
{
    const char *trouble = store_trouble(f->store);

    if (!trouble != !f->held)
        log_event(trouble ? LOG_ERROR : LOG_INFO, "changes_nothing", "reason=\"%s\"",
                  trouble ? trouble : "over");
    f->held = trouble;
    return trouble;
}

static void reconcile_all(evutil_socket_t fd, short what, void *ctx)
{
    struct fleet *f = ctx;
    struct why reason;
    int64_t soonest = book_catalog_update(f->catalog, clock_wall_ms(), clock_mono_ms());

    (void)fd;
    (void)what;
    if (is_held(f)) {
        look_again_in(f, sooner(sooner(handings_look(f), soonest), HELD_AGAIN_MS));
        fleet_answer_polls(f);
        return;
    }
    soonest = sooner(lost_look(&f->lost, clock_mono_ms()), soonest);
    soonest = sooner(follow_drains(f), soonest);
    soonest = sooner(follow_transfers(f), soonest); /* before a removed node's controller is replaced */
    soonest = sooner(fleet_rotate_ca(f), soonest);
    list_each(node, store_clusters(f->store))
        soonest = sooner(reconcile(f, list_item(node, struct cluster, node)), soonest);
    soonest = sooner(look_at_objects(f), soonest);
    soonest = sooner(look_at_keys(f), soonest);
    if (revocations_update(&f->revocations, clock_wall_ms(), &reason))
        fleet_stop_broken(&reason);
    if (!list_empty(store_clusters(f->store)) && token_keys_update(f->store, NULL, clock_wall_ms(), &reason))
        fleet_stop_broken(&reason);
    soonest = sooner(revocations_due_in_ms(&f->revocations, clock_wall_ms()), soonest);
    list_each(node, store_clusters(f->store))
        soonest = sooner(identify(f, list_item(node, struct cluster, node)), soonest);
    list_each(node, store_clusters(f->store))
        soonest = sooner(place_rebalance(f, list_item(node, struct cluster, node)), soonest);
    list_each(node, store_clusters(f->store))
        soonest = sooner(follow_verification(f, list_item(node, struct cluster, node)), soonest);
    list_each(node, store_clusters(f->store))
        scale(f, list_item(node, struct cluster, node));
    soonest = sooner(check_throttles(f), soonest);
    soonest = sooner(follow_node_operations(f), soonest);
    if (firewalls_publish(&f->firewalls, f->store, f->config, &reason))
        fleet_stop_broken(&reason);
    fleet_answer_polls(f);
    soonest = sooner(handings_look(f), soonest);
    if (soonest)
        look_again_in(f, soonest);
    records_look(&f->records, f->store, f->config, clock_wall_ms() / 1000);
}

void fleet_repeat_revocations(struct fleet *f, const json_t *copy)
{
    struct why reason;

    if (revocations_repeat(&f->revocations, copy, clock_wall_ms(), &reason))
        fleet_stop_broken(&reason);
    reconcile_all(-1, 0, f);
}

static void wake_for_objects(void *ctx)
{
    fleet_wake(ctx);
}

static void answer_all_polls(void *ctx)
{
    fleet_answer_all_polls(ctx);
}

static void start_object_keeper(struct fleet *f)
{
    const struct object_keeper_options o = {
        f->base, f->store, f->config, f->keys.keys.sealing, wake_for_objects, answer_all_polls, f,
    };
    struct why reason;

    if (object_keeper_init(&f->objects, &o, &reason))
        fleet_stop_broken(&reason);
}

struct fleet *fleet_new(struct event_base *base, struct store *s, struct ca *ca, const struct config *config)
{
    struct fleet *f = mem_new(struct fleet);
    bool can_seal = ca != NULL;
    struct why reason;

    *f = (struct fleet){ .base = base, .store = s, .ca = ca, .config = config, .since_ms = clock_mono_ms() };
    f->asks = (struct asks){ .base = base, .last_id = store_next_revision(s) * 1000 };
    f->identities =
        (struct identities){ ca, f->seal, config->certificate_lifetime_s,
                             { config->domain, config->client_domain } };
    if (ca && seal_key(config->data_dir, f->seal, &reason)) { /* simulations have none */
        log_event(LOG_ERROR, "keys_unusable", "reason=\"%s\"", reason.text);
        can_seal = false;
    }
    key_delivery_init(&f->keys, s, config, can_seal ? f->seal : NULL);
    start_object_keeper(f);
    rotation_init(&f->rotation, ca, s);
    f->catalog = book_catalog_new(s, config, f->seal);
    list_init(&f->asks.all);
    f->revocations = (struct revocations){ .store = s, .seal = f->seal };
    list_init(&f->proofs);
    list_init(&f->handings);
    list_init(&f->maintenance_attempts);
    list_init(&f->copies);
    f->lost = (struct lost){ .fleet = f, .store = s, .config = config };
    list_init(&f->lost.checks);
    f->throttles = (struct throttles){ .store = s, .fleet = f, .ask = fleet_ask };
    list_init(&f->throttles.checks);
    list_each(node, store_nodes(s))
        list_item(node, struct node, node)->silent_since_ms = f->since_ms;
    list_each(node, store_clusters(s))
        verification_restore(s, list_item(node, struct cluster, node), f->since_ms);
    f->wake = event_new(base, -1, 0, reconcile_all, f);
    f->later = evtimer_new(base, reconcile_all, f);
    f->replicators = replicator_runner_new(f, fleet_wake, fleet_stop_broken);
    fleet_wake(f);
    return f;
}

struct fleet *fleet_free(struct fleet *f)
{
    if (!f)
        return NULL;
    replicator_runner_free(f->replicators);
    object_keeper_done(&f->objects);
    maintenance_loop_done(f);
    asks_done(&f->asks);
    proofs_done(f);
    handings_done(f);
    transfers_done(f);
    rotation_done(&f->rotation);
    key_delivery_done(&f->keys);
    book_handout_done(&f->handout);
    book_catalog_free(f->catalog);
    lost_done(&f->lost);
    throttles_done(&f->throttles);
    records_done(&f->records);
    firewalls_done(&f->firewalls);
    revocations_done(&f->revocations);
    event_free(f->wake);
    event_free(f->later);
    mem_free(f);
    return NULL;
}
