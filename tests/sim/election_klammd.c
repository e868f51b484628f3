/* One klammd: the real member, journal and store, without their threads. */
#include <stdio.h>

#include "common/clock.h"
#include "common/fs.h"
#include "controlplane/fleet/rollback.h"
#include "controlplane/ha/restart.h"
#include "controlplane/store/copy.h"
#include "controlplane/store/row.h"
#include "controlplane/store/store_private.h"
#include "tests/sim/election.h"

const uint8_t sealing_key[SEAL_KEY_BYTES] = { 1 };

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker requires these names */
__typeof__(lease_get) __wrap_lease_get;
__typeof__(lease_explain) __wrap_lease_explain;
__typeof__(lease_pin) __wrap_lease_pin;
_Noreturn void __wrap_restart_now(const char *reason);

int64_t __wrap_lease_get(struct lease *l)
{
    (void)l;
    return sim_ms(&the_world->sim) < the_world->current->lease_until_ms ? the_world->current->lease : 0;
}

struct why __wrap_lease_explain(struct lease *l)
{
    (void)l;
    return (struct why){ "it has no lease" };
}

void __wrap_lease_pin(struct lease *l, int64_t id)
{
    (void)l;
    the_world->current->pinned = id;
}

_Noreturn void __wrap_restart_now(const char *reason)
{
    SIM_TRACE(&the_world->sim, "%s restarts: %s", the_world->current->config.etcd.name, reason);
    longjmp(the_world->current->restart, 1);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

void klammd_init(struct world *w, struct klammd *k)
{
    struct config *c = &k->config;

    c->etcd = (struct etcd_config){ .endpoints_n = ETCDS, .lease_s = LEASE_MS / 1000 };
    c->etcd.name = c->etcd.address = mem_printf("host%d", (int)(k - w->klammds));
    c->etcd.prefix = c->shared_settings = mem_strdup("/klamm");
    (void)snprintf(c->rest.host, sizeof(c->rest.host), "10.0.0.%d", (int)(k - w->klammds) + 1);
    c->agents = c->rest;
    c->data_dir = mem_printf("%s/%s", w->dir, c->etcd.name);
    k->database = mem_printf("%s/klammd.db", c->data_dir);
    SIM_CHECK(&w->sim, !fs_mkdirs(fs_posix(), c->data_dir, 0700), "cannot create %s", c->data_dir);
}

void klammd_kill(struct klammd *k)
{
    k->store = store_free(k->store);
    k->member = member_free(k->member);
    k->cluster = 0;
    k->lease = k->lease_until_ms = k->pinned = k->step_ms = k->renewal_ms = k->survey_ms = 0;
    memset(k->has_heard, 0, sizeof(k->has_heard));
}

void klammd_done(struct klammd *k)
{
    klammd_kill(k);
    mem_free(k->config.etcd.name);
    mem_free(k->config.etcd.prefix);
    mem_free(k->config.data_dir);
    mem_free(k->database);
}

bool klammd_is_serving(struct world *w, struct klammd *k)
{
    return k->member && k->member->role == MEMBER_LEADER && k->lease == k->member->held_lease &&
           sim_ms(&w->sim) < k->lease_until_ms;
}

void klammd_run(struct world *w, struct klammd *k, void (*work)(struct world *w, struct klammd *k))
{
    if (k->is_busy)
        return;
    w->current = k;
    k->is_busy = true;
    if (!setjmp(k->restart))
        work(w, k);
    else
        klammd_kill(k);
    k->is_busy = false;
}

/* --- changes, each of which is a counter of the store --- */

static struct changes select_changes(sqlite3 *db)
{
    sqlite3_stmt *q = row_prepare(db, "SELECT value FROM counter WHERE name GLOB 'change *'", "");
    struct changes all = { 0 };

    while (q && sqlite3_step(q) == SQLITE_ROW)
        all.bits[row_int(q, "value") / 64] |= UINT64_C(1) << row_int(q, "value") % 64;
    sqlite3_finalize(q);
    return all;
}

struct changes read_changes(const char *path)
{
    struct changes all = { 0 };
    sqlite3 *db = NULL;

    if (!sqlite3_open_v2(path, &db, SQLITE_OPEN_READWRITE, NULL))
        all = select_changes(db);
    sqlite3_close(db);
    return all;
}

int find_missing(const struct changes *part, const struct changes *whole)
{
    for (int i = 0; i < CHANGES_MAX / 64; i++)
        if (part->bits[i] & ~whole->bits[i])
            return 64 * i + __builtin_ctzll(part->bits[i] & ~whole->bits[i]);
    return -1;
}

void commit_change(struct world *w, struct store *s)
{
    int n = w->changes_n;

    if (n == CHANGES_MAX || store_trouble(s))
        return;
    w->changes_n++;
    store_begin(s);
    store_run(s, "INSERT INTO counter VALUES ('change ' || ?1, ?1)", "i", (int64_t)n);
    SIM_CHECK(&w->sim, !store_commit(s, NULL), "a commit failed without a restart");
    w->acknowledged.bits[n / 64] |= UINT64_C(1) << n % 64;
    w->generations[n] = store_generation(s);
    SIM_TRACE(&w->sim, "%s acknowledges change %d in generation %lld", w->current->config.etcd.name, n,
              (long long)w->generations[n]);
    sim_mix(&w->sim, (uint64_t)n);
}

void klammd_make_change(struct world *w, struct klammd *k)
{
    struct member *m = k->member;

    if (!klammd_is_serving(w, k))
        return;
    commit_change(w, k->store);
    if (sim_chance(&w->sim, 300))
        (void)journal_checkpoint(&m->journal, &m->head, true, &m->checkpoint, NULL);
}

/* --- as controlplane/replicated.c does --- */

static void check_history(struct klammd *k, const struct replica_point *seen)
{
    struct why evidence;

    if (store_replaced(k->store) || !member_check_history(k->member, seen, &evidence))
        return;
    (void)rollback_declare(&(struct rollback){ 0 }, k->store, evidence.text, clock_wall_ms(), NULL);
    restart_now(evidence.text);
}

void klammd_answer_agent(struct world *w, struct klammd *k)
{
    int64_t n = sim_between(&w->sim, 0, AGENTS - 1);
    struct agent *a = &w->agents[n];
    struct changes present;

    if (!klammd_is_serving(w, k))
        return;
    if (!k->has_heard[n] && a->point.term)
        check_history(k, &a->point);
    if (a->point.generation > store_generation(k->store) && a->point.generation > store_replaced(k->store))
        store_replace(k->store, a->point.generation);
    if (store_replaced(k->store) || !klammd_is_serving(w, k))
        return;
    present = select_changes(k->store->db);
    SIM_CHECK(&w->sim,
              a->point.generation < store_generation(k->store) || find_missing(&a->seen, &present) < 0,
              "%s instructs an agent from a state that lacks change %d, in the same generation",
              k->config.etcd.name, find_missing(&a->seen, &present));
    *a = (struct agent){ store_get_point(k->store), present };
    k->has_heard[n] = true;
}

static void take_survey(struct world *w, struct klammd *k)
{
    struct survey s = { .endpoints = json_array(), .clocks.has_peers = true };
    int64_t offset_ms = clock_wall_ms() - k->clock_error_ms - clock_mono_ms();

    for (int i = 0; i < ETCDS && !k->is_cut; i++)
        if (w->etcds[i].is_up) {
            s.sightings[i] = (struct etcd_sighting){ w->etcds[i].cluster, offset_ms };
            s.clocks.etcds[s.clocks.etcds_n++] = offset_ms;
        }
    for (struct klammd *peer = w->klammds; peer < w->klammds + KLAMMDS && !k->is_cut; peer++)
        if (peer != k && peer->member && !peer->is_cut)
            s.clocks.klammds[s.clocks.klammds_n++] = offset_ms + peer->clock_error_ms;
    k->has_seen_etcd = s.clocks.etcds_n;
    k->survey_ms = sim_ms(&w->sim) + 2000;
    member_take_survey(k->member, &s);
}

static void check_copy(struct world *w, const struct klammd *k, const struct changes *before)
{
    OWNED_MEM char *path = mem_printf("%s.replaced", k->database);
    struct changes after = select_changes(replica_get_tables(k->member->replica)->db);

    if (find_missing(before, &after) < 0)
        return;
    after = read_changes(path);
    SIM_CHECK(&w->sim, find_missing(before, &after) < 0, "%s has lost change %d without a copy",
              k->config.etcd.name, find_missing(before, &after));
}

static void follow(struct world *w, struct klammd *k)
{
    struct member *m = k->member;
    struct changes before =
        m->replica ? select_changes(replica_get_tables(m->replica)->db) : (struct changes){ 0 };
    struct why reason, problem = m->problem;
    int pause_ms = follower_step(m);

    k->step_ms = sim_ms(&w->sim) + pause_ms;
    if (strcmp(problem.text, m->problem.text) != 0)
        SIM_TRACE(&w->sim, "%s: %s", m->self.name, *m->problem.text ? m->problem.text : "ready");
    if (m->replica)
        check_copy(w, k, &before);
    if (m->role != MEMBER_ELECTED)
        return;
    SIM_TRACE(&w->sim, "%s is elected for term %lld", m->self.name, (long long)m->head.term);
    SIM_CHECK(&w->sim, !k->clock_error_ms || !k->has_seen_etcd, "%s is elected with a wrong clock",
              m->self.name);
    SIM_CHECK(&w->sim, m->head.term < 10000, "term %lld comes from a clock", (long long)m->head.term);
    SIM_CHECK(&w->sim, !store_open(k->database, &k->store, &reason) && !member_lead(m, k->store, &reason),
              "%s cannot lead: %s", m->self.name, reason.text);
}

void klammd_tick(struct world *w, struct klammd *k)
{
    int64_t now_ms = sim_ms(&w->sim);
    struct why reason;

    if (!k->member)
        (void)member_new(&k->config, sealing_key, &k->member, &reason);
    SIM_CHECK(&w->sim, k->member, "%s cannot start: %s", k->config.etcd.name, reason.text);
    if (k->pinned && k->pinned != lease_get(NULL))
        restart_now("the leader's lease has ended");
    if (now_ms >= k->step_ms)
        follow(w, k);
    if (now_ms >= k->survey_ms)
        take_survey(w, k);
    if (k->member->role == MEMBER_LEADER)
        check_history(k, NULL);
    if (k->member->role == MEMBER_RESIGNED && sim_chance(&w->sim, 100))
        restart_now("it has handed the leadership over");
}
