/* Replicated klammds under elections, restores of etcd and of backups, and conversions (README.md). */
#include <curl/curl.h>
#include <stdio.h>
#include <stdlib.h>

#include "common/clock.h"
#include "common/fs.h"
#include "common/log.h"
#include "controlplane/ha/lineage.h"
#include "controlplane/store/copy.h"
#include "tests/sim/election.h"

#define EPOCH_MS INT64_C(1800000000000)

enum { TICK_MS = 50, FAULTS_MS = 90000, SETTLE_MS = 15000 };

struct world *the_world;
static struct store_copy backup;
static struct {
    int64_t changes, lost, restores, imports, repairs;
} totals;

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker requires these names */
__typeof__(rng_system) __wrap_rng_system;
__typeof__(clock_wall_ms) __wrap_clock_wall_ms;
__typeof__(clock_mono_ms) __wrap_clock_mono_ms;

void __wrap_rng_system(void *p, size_t n)
{
    for (uint8_t *to = p; n--;)
        *to++ = (uint8_t)rng_next(&the_world->sim.rng);
}

int64_t __wrap_clock_wall_ms(void)
{
    return EPOCH_MS + sim_ms(&the_world->sim) + the_world->current->clock_error_ms;
}

int64_t __wrap_clock_mono_ms(void)
{
    return sim_ms(&the_world->sim) + 1;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

/* --- the operator's commands, as in controlplane/ha/setup/convert.c --- */

struct command {
    struct journal journal;
    struct control control;
    struct replica *replica;
};

static void end_command(struct command *c)
{
    replica_free(c->replica);
    etcd_free(c->journal.etcd);
    the_world->current->cluster = 0;
}

/* Fails while another klammd leads, or while the endpoints belong to two clusters. */
static bool begin_command(struct world *w, struct klammd *k, struct command *c)
{
    const struct control_member *self;

    klammd_kill(k);
    journal_init(&c->journal, etcd_new(&k->config.etcd), sealing_key);
    if (w->etcds[1].cluster || replica_open(k->database, &c->replica, NULL) ||
        replica_get_position(c->replica).dataset == REPLICA_EMPTY ||
        control_read(c->journal.etcd, 0, &c->control, NULL))
        return false;
    self = control_find_member(&c->control, k->config.etcd.name);
    if (self && self->lease)
        (void)etcd_revoke_lease(c->journal.etcd, self->lease, 0, NULL);
    return !control_read(c->journal.etcd, 0, &c->control, NULL) && !*c->control.leader;
}

static bool convert(struct world *w, struct klammd *k, bool is_forced)
{
    struct command c __attribute__((cleanup(end_command))) = { 0 };
    struct replica_point own;

    if (!begin_command(w, k, &c))
        return false;
    own = replica_get_point(c.replica);
    if ((!is_forced && lineage_find_newer(&c.control, k->config.etcd.name, &own)) ||
        journal_import(&c.journal, &c.control, c.replica, NULL))
        return false;
    SIM_TRACE(&w->sim, "%s is imported in generation %lld", k->config.etcd.name,
              (long long)replica_get_point(c.replica).generation);
    totals.imports++;
    return true;
}

static void convert_by_force(struct world *w, struct klammd *k)
{
    (void)convert(w, k, true);
}

static void convert_if_newest(struct world *w, struct klammd *k)
{
    (void)convert(w, k, false);
}

static bool retire_head(struct world *w, struct klammd *k)
{
    struct command c __attribute__((cleanup(end_command))) = { 0 };
    OWNED_MEM char *copy = mem_printf("%s.replaced", k->database);
    OWNED_ETCD_RESULT result = { 0 };
    OWNED_ETCD_TXN t = { 0 };

    if (!begin_command(w, k, &c) ||
        election_check_data(&c.control.head, c.journal.installation, INT64_MAX, NULL) ||
        election_check_cluster(&c.control, NULL) || election_check_ahead(&c.control, NULL) ||
        journal_catch_up(&c.journal, &c.control, c.replica, copy, NULL))
        return false;
    c.control.head.is_retired = true;
    t = etcd_txn_begin(c.journal.etcd);
    control_put_head(&t, &c.control.head);
    return !etcd_commit(c.journal.etcd, &t, 0, &result, NULL);
}

/* The operator stops all klammds. One runs alone for a while, from its own database or from the backup. */
static void run_alone(struct world *w, struct klammd *k)
{
    bool restores = backup.n && sim_chance(&w->sim, 500), had_faults = w->has_faults;
    OWNED(store) s = NULL;

    if (w->depth || !w->etcds[0].is_up || w->etcds[1].cluster || k->is_cut)
        return;
    w->has_faults = false;
    for (int i = 0; i < KLAMMDS; i++) {
        int64_t lease = w->klammds[i].lease;
        OWNED(etcd) e = etcd_new(&k->config.etcd);

        klammd_kill(&w->klammds[i]);
        if (lease)
            (void)etcd_revoke_lease(e, lease, 0, NULL);
    }
    if (restores || retire_head(w, k)) {
        SIM_TRACE(&w->sim, "%s %s", k->config.etcd.name,
                  restores ? "is restored from the backup" : "reverts");
        if (restores)
            (void)fs_put(k->database, slice_make(backup.bytes, (size_t)backup.n), 0600);
        SIM_CHECK(&w->sim, !store_open(k->database, &s, NULL), "cannot open the single klammd's store");
        store_begin(s);
        store_forget_replicas(s);
        SIM_CHECK(&w->sim, !store_commit(s, NULL) && (!restores || !store_succeed(s, clock_wall_ms(), NULL)),
                  "cannot detach the store");
        commit_change(w, s);
        s = store_free(s);
        model_etcd_expire_leases(w, &w->etcds[0]);
        while (!convert(w, k, true)) {
            w->sim.now_us += LEASE_MS * 1000L;
            model_etcd_expire_leases(w, &w->etcds[0]);
        }
    }
    w->has_faults = had_faults;
}

static void hand_over(struct world *w, struct klammd *k)
{
    char successor[ETCD_NAME_MAX + 1];

    if (klammd_is_serving(w, k))
        (void)member_hand_over(k->member, NULL, false, successor, NULL);
}

/* --- faults --- */

static void restore_etcd(struct world *w, bool is_empty)
{
    uint64_t cluster = sim_chance(&w->sim, 700) ? w->etcds[0].cluster : (uint64_t)++w->last_lease + 100;

    if (is_empty)
        model_etcd_create(&w->etcds[0], cluster);
    else
        model_etcd_copy(w, &w->etcds[0], &w->snapshot);
    w->etcds[0].cluster = cluster;
    w->etcds[0].is_up = sim_chance(&w->sim, 500);
    w->restored_ms = sim_ms(&w->sim);
    totals.restores++;
    SIM_TRACE(&w->sim, "etcd is %s as cluster %llx", is_empty ? "rebuilt" : "restored",
              (unsigned long long)cluster);
}

static void break_etcd(struct world *w, int64_t choice)
{
    if (choice < 30) {
        model_etcd_copy(w, &w->snapshot, &w->etcds[0]);
    } else if (choice < 55 && w->snapshot.cluster && !w->etcds[1].cluster) {
        restore_etcd(w, choice >= 50);
    } else if (choice < 62) {
        w->etcds[0].is_up = false;
    } else if (choice < 70 && w->snapshot.cluster) {
        SIM_TRACE(&w->sim, "an endpoint becomes a cluster of its own");
        model_etcd_copy(w, &w->etcds[1], &w->snapshot);
        w->etcds[1].cluster = (uint64_t)++w->last_lease + 100;
    } else {
        model_etcd_done(&w->etcds[1]);
    }
}

static void set_clock(struct world *w, struct klammd *wrong)
{
    for (struct klammd *k = w->klammds; k < w->klammds + KLAMMDS; k++) {
        k->clock_error_ms = k == wrong ? sim_between(&w->sim, -1, 1) * 300 * 86400000 : 0;
        k->has_seen_etcd = false;
    }
}

/* etcd is restored, and only the klammd that was down when its snapshot was taken comes back soon. */
static void return_to_snapshot(void *ctx, const struct sim_event *ev)
{
    struct world *w = ctx;

    if (!w->has_faults || w->depth || w->etcds[1].cluster)
        return;
    for (int i = 0; i < KLAMMDS; i++) {
        klammd_kill(&w->klammds[i]);
        w->klammds[i].down_until_ms = i == ev->node ? 0 : sim_ms(&w->sim) + sim_between(&w->sim, 0, 20000);
    }
    restore_etcd(w, false);
}

static void kill_klammd(struct world *w, struct klammd *k)
{
    int64_t down_ms = sim_between(&w->sim, 0, 15000);

    SIM_TRACE(&w->sim, "%s is killed", k->config.etcd.name);
    klammd_kill(k);
    k->down_until_ms = sim_ms(&w->sim) + down_ms;
    if (!sim_chance(&w->sim, 300))
        return;
    model_etcd_copy(w, &w->snapshot, &w->etcds[0]);
    sim_after(&w->sim, down_ms * 1000,
              (struct sim_event){ .run = return_to_snapshot, .ctx = w, .node = (int32_t)(k - w->klammds) });
}

static void inject_fault(struct world *w)
{
    struct klammd *k = &w->klammds[sim_between(&w->sim, 0, KLAMMDS - 1)];
    int64_t choice = sim_between(&w->sim, 0, 99);

    if (choice < 35) {
        break_etcd(w, sim_between(&w->sim, 0, 99));
    } else if (choice < 52 && !k->is_busy) {
        kill_klammd(w, k);
    } else if (choice < 60) {
        k->is_cut = true;
    } else if (choice < 66 && !w->depth) {
        set_clock(w, k);
    } else if (choice < 74) {
        klammd_run(w, k, hand_over);
    } else if (choice < 78 && klammd_is_serving(w, k) && !k->is_busy) {
        store_copy_done(&backup);
        SIM_CHECK(&w->sim, !store_copy(k->database, &backup, NULL), "cannot take a backup");
    } else if (choice >= 78) {
        klammd_run(w, k, choice < 82 ? run_alone : choice < 85 ? convert_by_force : convert_if_newest);
    }
}

/* A former leader cannot learn at once that a restore has erased its lease. It commits nothing meanwhile. */
static struct klammd *find_only_leader(struct world *w)
{
    struct klammd *leader = NULL;

    for (struct klammd *k = w->klammds; k < w->klammds + KLAMMDS; k++) {
        if (!klammd_is_serving(w, k))
            continue;
        SIM_CHECK(&w->sim, !leader || sim_ms(&w->sim) < w->restored_ms + LEASE_MS, "%s and %s both lead",
                  leader->config.etcd.name, k->config.etcd.name);
        leader = k;
    }
    return leader;
}

static void tick_klammd(void *ctx, const struct sim_event *ev)
{
    struct world *w = ctx;
    struct klammd *k = &w->klammds[ev->node];

    sim_after(&w->sim, sim_between(&w->sim, 1, 2000L * TICK_MS), *ev);
    for (int i = 0; i < ETCDS; i++)
        model_etcd_expire_leases(w, &w->etcds[i]);
    k->is_cut &= w->has_faults && !sim_chance(&w->sim, 10);
    w->etcds[0].is_up |= !w->has_faults || sim_chance(&w->sim, 6);
    if (k->member && sim_ms(&w->sim) >= k->renewal_ms) {
        model_renew_lease(w, k);
        k->renewal_ms = sim_ms(&w->sim) + LEASE_MS / 6;
    }
    if (!w->has_faults || sim_ms(&w->sim) >= k->down_until_ms)
        klammd_run(w, k, klammd_tick);
    if (sim_chance(&w->sim, 120))
        klammd_run(w, k, sim_chance(&w->sim, 400) ? klammd_make_change : klammd_answer_agent);
    if (w->has_faults && sim_chance(&w->sim, w->fault_rate))
        inject_fault(w);
    (void)find_only_leader(w);
}

static void run_for(struct world *w, int64_t ms)
{
    for (int64_t end_ms = sim_ms(&w->sim) + ms; sim_ms(&w->sim) < end_ms;)
        (void)sim_next(&w->sim);
}

/* --- after the faults --- */

static void check_losses(struct world *w, struct klammd *leader)
{
    struct changes present = read_changes(leader->database), rest = w->acknowledged;

    for (int n; !store_replaced(leader->store) && (n = find_missing(&rest, &present)) >= 0; totals.lost++) {
        SIM_CHECK(&w->sim, w->generations[n] != store_generation(leader->store),
                  "change %d is lost without a new generation", n);
        rest.bits[n / 64] &= ~(UINT64_C(1) << n % 64);
    }
}

static bool is_healthy(struct world *w)
{
    struct klammd *leader = find_only_leader(w);
    bool ret = leader && !store_replaced(leader->store);

    for (struct klammd *k = w->klammds; k < w->klammds + KLAMMDS; k++)
        ret &= k->member && (k->clock_error_ms || !*k->member->problem.text);
    return ret;
}

/* As the guide says: stop the leader, and run `convert --replace` on the klammd with the newest data. */
static void repair(struct world *w)
{
    struct klammd *leader = find_only_leader(w), *newest = NULL;
    struct replica_point best = { 0 };

    totals.repairs++;
    for (struct klammd *k = w->klammds; k < w->klammds + KLAMMDS; k++) {
        struct replica_point at = k == leader ? store_get_point(k->store)
                                  : k->member ? k->member->point
                                              : best;

        if (lineage_compare(&at, &best) > 0) {
            best = at;
            newest = k;
        }
        klammd_kill(k);
    }
    w->sim.now_us += 2000L * LEASE_MS;
    model_etcd_expire_leases(w, &w->etcds[0]);
    SIM_CHECK(&w->sim, newest, "no klammd has data");
    klammd_run(w, newest, convert_if_newest);
}

static void create_installation(struct world *w, struct klammd *k)
{
    OWNED(store) s = NULL;

    SIM_CHECK(&w->sim, !store_open(k->database, &s, NULL), "cannot create the store");
    commit_change(w, s);
    s = store_free(s);
    SIM_CHECK(&w->sim, convert(w, k, false), "the first conversion failed");
}

static uint64_t run_seed(uint64_t seed, bool verbose)
{
    char dir[] = "/dev/shm/klamm-election-XXXXXX";
    struct world w = { .dir = mkdtemp(dir), .restored_ms = -LEASE_MS };
    uint64_t hash;

    the_world = &w;
    sim_init(&w.sim, seed, verbose);
    SIM_CHECK(&w.sim, w.dir, "cannot create a directory in /dev/shm");
    model_etcd_create(&w.etcds[0], 1);
    for (int i = 0; i < KLAMMDS; i++) {
        klammd_init(&w, &w.klammds[i]);
        sim_after(&w.sim, 0, (struct sim_event){ .run = tick_klammd, .ctx = &w, .node = i });
    }
    klammd_run(&w, &w.klammds[0], create_installation);
    run_for(&w, 2000);
    w.has_faults = true;
    w.fault_rate = (int)sim_between(&w.sim, 2, 14);
    run_for(&w, FAULTS_MS);
    w.has_faults = false;
    model_etcd_done(&w.etcds[1]);
    for (int repairs = 0; run_for(&w, SETTLE_MS), true; repairs++) {
        if (find_only_leader(&w))
            check_losses(&w, find_only_leader(&w));
        if (is_healthy(&w))
            break;
        SIM_CHECK(&w.sim, repairs < 2, "the control plane has not recovered");
        repair(&w);
    }
    totals.changes += w.changes_n;
    for (int i = 0; i < KLAMMDS; i++)
        klammd_done(&w.klammds[i]);
    model_etcd_done(&w.etcds[0]);
    model_etcd_done(&w.snapshot);
    store_copy_done(&backup);
    (void)fs_remove_tree(fs_posix(), dir);
    hash = w.sim.hash;
    sim_done(&w.sim);
    the_world = NULL;
    return hash;
}

static void print_totals(void)
{
    printf(
        "election: %lld changes, %lld lost with a new generation; %lld restores of etcd, %lld imports, %lld "
        "repairs\n",
        (long long)totals.changes, (long long)totals.lost, (long long)totals.restores,
        (long long)totals.imports, (long long)totals.repairs);
}

int main(int argc, char **argv)
{
    log_level_set(LOG_ERROR +
                  1); /* NOLINT(clang-analyzer-optin.core.EnumCastOutOfRange): errors are normal here */
    return curl_global_init(CURL_GLOBAL_DEFAULT) ? 1
                                                 : sim_main(argc, argv, "election", run_seed, print_totals);
}
