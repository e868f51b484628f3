#include "controlplane/fleet/steps.h"

#include "common/clock.h"
#include "common/log.h"
#include "controlplane/fleet/act_internal.h"
#include "controlplane/fleet/drain/drain.h"
#include "controlplane/fleet/drain/transfers.h"
#include "controlplane/fleet/grow.h"
#include "controlplane/fleet/handing.h"
#include "controlplane/fleet/nodes/maintenance_loop.h"
#include "controlplane/fleet/nodes/node_drain.h"
#include "controlplane/fleet/prove.h"
#include "controlplane/fleet/rebalance.h"
#include "controlplane/fleet/replicas/verification.h"
#include "controlplane/fleet/security/admission.h"
#include "controlplane/fleet/security/token_keys.h"
#include "controlplane/fleet/security/unconfirmed.h"
#include "controlplane/reconcile/progress.h"
#include "controlplane/store/marks.h"
#include "controlplane/store/sober.h"

enum { GROWTH_RETRY_MS = 2000, ORPHANS_MS = 60000 };

/* What the calls of one step return. */
struct results {
    struct why reason;
    int64_t again_ms, soonest_ms;
};

/* Takes the result of a call that was given `r->reason`, and perhaps `r->again_ms`. */
static void take_result(struct results *r, err_t e)
{
    if (e)
        fleet_stop_broken(&r->reason);
    r->soonest_ms = steps_sooner(r->again_ms, r->soonest_ms);
    r->again_ms = 0;
}

static void add_timer(struct results *r, int64_t again_ms)
{
    r->soonest_ms = steps_sooner(again_ms, r->soonest_ms);
}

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

/* Returns false if the cluster has been removed. */
static bool carry_out_actions(struct fleet *f, struct cluster *c, struct results *r)
{
    for (;;) {
        struct act a = { f->store, f->config, clock_wall_ms() };
        const struct operation *o = act_operation(f->store, c);
        struct reconcile_view view = { clock_mono_ms(), f->since_ms, fleet_silent_since_ms, fleet_was_removed,
                                       f, o };
        struct reconcile_next next;

        progress_look(c, o, view.now_ms);
        next = reconcile_cluster(c, &view);
        if (next.action == RECONCILE_FORGET)
            log_event(LOG_INFO, "cluster_deleted", "name=%s", c->name);
        if (next.action == RECONCILE_PROVE)
            add_timer(r, prove(f, act_stored(&a, next.process)));
        else
            take_result(r, act_on(&a, c, &next, &r->again_ms, &r->reason));
        if (next.action == RECONCILE_FORGET)
            return false;
        if (r->soonest_ms || next.action == RECONCILE_NOTHING)
            return true;
        log_action(c, &next, a.now_ms);
    }
}

static void follow_verification(struct fleet *f, struct cluster *c, struct results *r)
{
    if (!verification_is_running(c))
        return;
    store_begin(f->store);
    verification_advance(f->store, c, clock_mono_ms());
    take_result(r, store_commit(f->store, &r->reason));
    add_timer(r, VERIFICATION_CHECK_MS);
}

bool steps_advance_cluster(struct fleet *f, struct cluster *c, int64_t *ret_again_ms)
{
    struct rebalance_view view = { clock_mono_ms(), fleet_silent_since_ms, fleet_was_removed, f };
    struct store *s = f->store;
    struct results r = { .again_ms = 0 };
    bool has_begun;

    if (!carry_out_actions(f, c, &r))
        return false;
    take_result(&r, object_keeper_look_at_cluster(&f->objects, c, &r.again_ms, &r.reason));
    take_result(&r, key_delivery_look_at_cluster(&f->keys, c, &r.again_ms, &r.reason));
    take_result(&r, identities_look(&f->identities, s, c, sober_now_ms(s), &r.again_ms, &r.reason));
    take_result(&r, admission_look(s, f->config, f->catalog, c, clock_wall_ms(), &r.reason));
    take_result(&r, rebalance_place(s, c, &view, &r.again_ms, &r.reason));
    follow_verification(f, c, &r);
    take_result(&r, grow_by_itself(&(struct act){ s, f->config, clock_wall_ms() }, c, &has_begun, &r.reason));
    if (c->scaling_refusal && c->state == CLUSTER_ACTIVE) /* other clusters may free some capacity */
        add_timer(&r, GROWTH_RETRY_MS);
    add_timer(&r, handing_follow_cluster(f, c));
    firewalls_look_at_cluster(&f->firewalls, c);
    f->steps.has_new_settings |= revocations_lack_settings(&f->revocations, c);
    f->steps.has_new_records |= records_have_changed(f->config, c);
    *ret_again_ms = r.soonest_ms;
    return true;
}

int64_t steps_advance_node(struct fleet *f, const struct node *n)
{
    struct act a = { f->store, f->config, clock_wall_ms() };
    struct results r = { .again_ms = 0 };

    add_timer(&r, lost_look(&f->lost, n, clock_mono_ms()));
    take_result(&r, drain_advance(&a, n, &r.again_ms, &r.reason));
    take_result(&r, node_drain_follow(f->store, n, &r.reason));
    take_result(&r, maintenance_advance(f, n, &r.again_ms, &r.reason));
    add_timer(&r, key_delivery_look_at_node(&f->keys, n));
    return r.soonest_ms;
}

/* Removes what deleted clusters and processes have left behind. These functions visit everything. */
static void remove_orphans(struct fleet *f)
{
    struct results r = { .soonest_ms = ORPHANS_MS };

    if (!list_empty(store_clusters(f->store)))
        take_result(&r, token_keys_update(f->store, NULL, clock_wall_ms(), &r.reason));
    take_result(&r, object_keeper_look_at_orphans(&f->objects, &r.again_ms, &r.reason));
    take_result(&r, unconfirmed_sweep(f->store, &r.reason));
    firewalls_note_removal(&f->firewalls);
    f->steps.has_new_settings = f->steps.has_new_records = true;
    f->steps.orphans_due_ms = clock_mono_ms() + r.soonest_ms;
}

int64_t steps_begin_turn(struct fleet *f)
{
    bool has_orphans = store_marks(f->store)->has_orphans || clock_mono_ms() >= f->steps.orphans_due_ms;
    struct results r = { .again_ms = 0 };

    /* Transfers come before the replacement of a removed node's controller. */
    take_result(&r, transfers_look(f, &r.again_ms, &r.reason));
    take_result(&r, rotation_look(&f->rotation, &r.again_ms, &r.reason));
    take_result(&r, throttles_check(&f->throttles, clock_mono_ms(), &r.again_ms, &r.reason));
    if (has_orphans) {
        store_marks(f->store)->has_orphans = false;
        remove_orphans(f);
        take_result(&r, key_delivery_look(&f->keys, true, &r.again_ms, &r.reason));
    }
    if (f->steps.orphans_due_ms > clock_mono_ms())
        add_timer(&r, f->steps.orphans_due_ms - clock_mono_ms());
    return r.soonest_ms;
}

int64_t steps_end_clusters(struct fleet *f)
{
    struct results r = { .again_ms = 0 };

    take_result(&r, key_delivery_look(&f->keys, false, &r.again_ms, &r.reason));
    if (f->steps.has_new_settings || revocations_due_in_ms(&f->revocations, clock_wall_ms()))
        take_result(&r, revocations_update(&f->revocations, clock_wall_ms(), &r.reason));
    add_timer(&r, revocations_due_in_ms(&f->revocations, clock_wall_ms()));
    if (f->steps.has_new_records || f->records.failed)
        records_look(&f->records, f->store, f->config, clock_wall_ms() / 1000);
    f->steps.has_new_settings = f->steps.has_new_records = false;
    return r.soonest_ms;
}
