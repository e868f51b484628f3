#include "controlplane/fleet/fleet.h"

#include "common/clock.h"
#include "common/log.h"
#include "controlplane/fleet/drain/transfers.h"
#include "controlplane/fleet/handing.h"
#include "controlplane/fleet/loop.h"
#include "controlplane/fleet/nodes/maintenance_loop.h"
#include "controlplane/fleet/prove.h"
#include "controlplane/fleet/replicas/verification.h"
#include "controlplane/fleet/tasks/runner.h"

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
    f->asks = (struct asks){ .base = base, .store = s, .last_id = store_next_revision(s) * 1000 };
    f->identities =
        (struct identities){ ca, f->seal, config->certificate_lifetime_s,
                             { config->domain, config->client_domain, config->exposure } };
    if (ca && seal_key(config->data_dir, f->seal, &reason)) { /* simulations have none */
        log_event(LOG_ERROR, "keys_unusable", "reason=\"%s\"", reason.text);
        can_seal = false;
    }
    key_delivery_init(&f->keys, s, config, can_seal ? f->seal : NULL);
    start_object_keeper(f);
    rotation_init(&f->rotation, ca, s);
    f->catalog = book_catalog_new(s, config, f->seal, clock_wall_ms());
    list_init(&f->asks.all);
    f->revocations = (struct revocations){ .store = s, .seal = f->seal };
    list_init(&f->proofs);
    list_init(&f->handings);
    f->unconfirmed = json_object();
    list_init(&f->maintenance_attempts);
    list_init(&f->copies);
    f->lost = (struct lost){ .fleet = f, .store = s, .config = config };
    f->throttles = (struct throttles){ .store = s, .fleet = f, .ask = fleet_ask };
    list_init(&f->throttles.checks);
    list_each(node, store_nodes(s))
        list_item(node, struct node, node)->silent_since_ms = f->since_ms;
    list_each(node, store_clusters(s))
        verification_restore(s, list_item(node, struct cluster, node), f->since_ms);
    firewalls_init(&f->firewalls, s, config);
    fleet_loop_start(f);
    f->tasks = task_runner_new(f, fleet_wake, fleet_stop_broken);
    return f;
}

struct fleet *fleet_free(struct fleet *f)
{
    if (!f)
        return NULL;
    task_runner_free(f->tasks);
    object_keeper_done(&f->objects);
    maintenance_loop_done(f);
    asks_done(&f->asks);
    proofs_done(f);
    handings_done(f);
    json_decref(f->unconfirmed);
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
    fleet_loop_stop(f);
    mem_free(f);
    return NULL;
}
