/* The member's thread: follows the journal, campaigns, and does the leader's housekeeping. */
#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "common/clock.h"
#include "common/log.h"
#include "controlplane/ha/identity.h"
#include "controlplane/ha/lineage.h"
#include "controlplane/ha/member_private.h"
#include "controlplane/ha/restart.h"

enum {
    POLL_MS = 200,
    EAGER_POLL_MS = 20, /* during a change of leader */
    ANNOUNCE_MS = 1000, /* between reports of nothing but progress */
    CHECKPOINT_RETRY_MS = 5000,
    VERIFY_MS = 10000,   /* between checks of a standby's database, which take at most */
    VERIFY_SHARE = 200,  /* 1/VERIFY_SHARE of the time */
    SETTLING_MS = 60000, /* after this, agents have had time to find a new leader */
    CALLS_PER_LEASE = 3, /* at each endpoint */
};

static int64_t make_deadline(const struct member *m)
{
    return clock_mono_ms() + m->config->etcd.lease_s * 1000 / CALLS_PER_LEASE * m->config->etcd.endpoints_n;
}

static err_t read_control(struct member *m, struct control *c)
{
    struct why reason = { "" };
    int64_t began_ms = clock_mono_ms();
    err_t e = control_read(m->journal.etcd, make_deadline(m), c, &reason);

    m->call_ms = clock_mono_ms() - began_ms;
    if (e || !m->contact_ms || c->revision < m->control.revision || c->cluster != m->control.cluster)
        m->contact_ms = e ? 0 : clock_mono_ms();
    pthread_mutex_lock(&m->lock);
    if (!e != !*m->etcd_failure.text)
        log_event(e ? LOG_ERROR : LOG_INFO, "etcd_unavailable", "reason=\"%s\"", e ? reason.text : "over");
    if (!e && control_find_leader(c) && c->head.term != m->control.head.term)
        log_event(LOG_INFO, "leader_changed", "name=%s term=%lld", c->leader, (long long)c->head.term);
    /* A new leader gets its full time after an outage of etcd. */
    if (!e && (control_find_leader(c) || *m->etcd_failure.text))
        m->led_ms = clock_mono_ms();
    m->etcd_failure = reason;
    if (!e) {
        m->control = *c;
        m->read_ms = clock_mono_ms();
    }
    pthread_mutex_unlock(&m->lock);
    return e;
}

static void set_problem(struct member *m, const char *problem)
{
    if (strcmp(m->self.problem.text, problem) == 0)
        return;
    log_event(*problem ? LOG_ERROR : LOG_INFO, "cannot_lead", "reason=\"%s\"", *problem ? problem : "over");
    (void)why(&m->self.problem, ERR_OK, "%s", problem);
    pthread_mutex_lock(&m->lock);
    m->problem = m->self.problem;
    pthread_mutex_unlock(&m->lock);
}

void follower_note_data(struct member *m)
{
    char *authority = replica_read_shared(m->replica, SHARED_AUTHORITY);
    OWNED_MEM char *members = replica_read_shared(m->replica, SHARED_MEMBERS);

    m->self.point = replica_get_point(m->replica);
    pthread_mutex_lock(&m->lock);
    m->point = m->self.point;
    m->stored_members = (struct control_names){ "" };
    control_add_names(&m->stored_members, members ? members : "");
    m->has_data = replica_get_position(m->replica).dataset != REPLICA_EMPTY;
    if (authority && (!m->authority || strcmp(authority, m->authority) != 0)) {
        store_set_text(&m->authority, authority);
        m->is_authority_new = true;
    }
    pthread_mutex_unlock(&m->lock);
    mem_free(authority);
}

/* Copies the findings that the others need. Fails if its clock is wrong, and with ERR_AGAIN before the first
 * survey. */
static err_t consult_survey(struct member *m, struct why *reterr)
{
    err_t e = ERR_AGAIN;

    pthread_mutex_lock(&m->lock);
    m->self.unreachable = m->survey.unreachable;
    m->self.backup_ms = m->survey.backup_ms;
    m->self.waiting_agents = m->role == MEMBER_STANDBY ? m->agents : 0;
    if (m->survey.endpoints)
        e = fitness_check_clock(&m->survey.clocks, clock_wall_ms() - clock_mono_ms(), reterr);
    pthread_mutex_unlock(&m->lock);
    return e;
}

static bool is_registered(const struct control_member *known, const struct control_member *self)
{
    return known && (!self->lease || known->lease == self->lease) && known->backup_ms == self->backup_ms &&
           known->has_diverged == self->has_diverged &&
           (!self->has_diverged || !lineage_compare(&known->point, &self->point));
}

static bool is_announced(const struct member *m, const struct control_member *known)
{
    const struct control_member *self = &m->self;

    if (!self->lease)
        return true;
    if (strcmp(known->problem.text, self->problem.text) != 0 ||
        strcmp(known->unreachable.text, self->unreachable.text) != 0)
        return false;
    /* The head shows the leader's progress. */
    return clock_mono_ms() - m->announced_ms < ANNOUNCE_MS ||
           (known->waiting_agents == self->waiting_agents &&
            (m->role != MEMBER_STANDBY || !lineage_compare(&known->point, &self->point)));
}

/* The condition keeps a delayed request from undoing a removal. */
static err_t announce(struct member *m, const struct control *c, struct why *reterr)
{
    const struct control_member *known = control_find_member(c, m->self.name);
    OWNED_ETCD_TXN t = etcd_txn_begin(m->journal.etcd);
    OWNED_ETCD_RESULT result = { 0 };

    if (is_registered(known, &m->self) && is_announced(m, known))
        return ERR_OK;
    m->announced_ms = clock_mono_ms();
    etcd_require_modified(&t, CONTROL_REMOVED, c->removed_modified);
    if (!is_registered(known, &m->self))
        control_put_member(&t, &m->self, c->head.position.dataset);
    if (m->self.lease)
        control_put_alive(&t, &m->self);
    return etcd_commit(m->journal.etcd, &t, make_deadline(m), &result, reterr);
}

static err_t check_disk(const struct member *m, struct why *reterr)
{
    return store_disk_has_room(m->config->data_dir)
               ? ERR_OK
               : why(reterr, ERR_NO_SPACE, "its disk (data_dir) is full");
}

/* The restart replaces a damaged database. */
static void verify_database(struct member *m)
{
    int64_t began_ms = clock_mono_ms();
    struct why reason;

    if (m->verify_due_ms && began_ms >= m->verify_due_ms &&
        replica_verify(m->replica, &reason) == ERR_CORRUPT)
        restart_now(reason.text);
    if (began_ms >= m->verify_due_ms)
        m->verify_due_ms = clock_mono_ms() + VERIFY_MS + VERIFY_SHARE * (clock_mono_ms() - began_ms);
}

/* Errors say why this klammd cannot lead. */
static err_t catch_up(struct member *m, const struct control *c, struct why *reterr)
{
    OWNED_MEM char *copy_path = mem_printf("%s/klammd.db.replaced", m->config->data_dir);
    struct replica_position before = replica_get_position(m->replica);
    err_t e = election_check_data(&c->head, m->journal.installation, m->self.schema, reterr);

    m->self.has_diverged = lineage_judge_copy(c, before.dataset, &m->self.point) == LINEAGE_LOST;
    if (!e)
        e = election_check_cluster(c, reterr);
    if (!e)
        e = check_disk(m, reterr);
    if (e)
        return e;
    e = journal_catch_up(&m->journal, c, m->replica, copy_path, reterr);
    m->self.has_diverged = e == ERR_CONFLICT;
    if (!e && before.commit != replica_get_position(m->replica).commit)
        follower_note_data(m);
    if (!m->self.has_diverged)
        verify_database(m);
    return e;
}

/* For a klammd that is up to date. */
static err_t check_candidacy(struct member *m, const struct control *c, struct why *reterr)
{
    err_t e = election_check_config(c, &m->self, reterr);

    if (!e)
        e = election_check_ahead(c, reterr);
    return e ? e : fitness_check_reach(c, m->self.name, reterr);
}

static err_t campaign(struct member *m, const struct control *c, struct why *reterr)
{
    OWNED_ETCD_TXN t = etcd_txn_begin(m->journal.etcd);
    OWNED_ETCD_RESULT result = { 0 };

    etcd_require_created(&t, CONTROL_LEADER, 0);
    etcd_require_modified(&t, CONTROL_HEAD, c->head.modified); /* the winner is up to date */
    control_put_name(&t, CONTROL_LEADER, m->self.name, m->self.lease);
    return etcd_commit(m->journal.etcd, &t, make_deadline(m), &result, reterr);
}

static err_t take_over(struct member *m, const struct control *c, struct why *reterr)
{
    struct control_head head = election_take_over(c, &m->self);
    OWNED_ETCD_TXN t = etcd_txn_begin(m->journal.etcd);
    OWNED_ETCD_RESULT result = { 0 };

    etcd_require_created(&t, CONTROL_LEADER, c->leader_created);
    etcd_require_modified(&t, CONTROL_HEAD, c->head.modified);
    control_put_head(&t, &head);
    control_put_terms(&t, c, &head, journal_make_id(), &c->known);
    etcd_delete(&t, CONTROL_SUCCESSOR, NULL);
    return etcd_commit(m->journal.etcd, &t, make_deadline(m), &result, reterr);
}

static void accept_election(struct member *m, const struct control *c)
{
    m->replica = replica_free(m->replica);
    lease_pin(m->lease, c->leader_lease);
    pthread_mutex_lock(&m->lock);
    m->head = c->head;
    m->term_id = c->terms_n ? c->terms[c->terms_n - 1].id : 0;
    m->held_lease = c->leader_lease;
    m->role = MEMBER_ELECTED;
    pthread_mutex_unlock(&m->lock);
}

/* Each step is derived from what etcd shows, so a request with an unknown outcome needs no special care.
 * Returns ERR_AGAIN after a step that the next read will show. */
static err_t contend(struct member *m, const struct control *c, bool may_lead, struct why *reterr)
{
    bool has_key = strcmp(c->leader, m->self.name) == 0;
    bool has_waited = clock_mono_ms() - m->contact_ms >= election_get_delay_ms(c, m->self.name, m->call_ms);
    err_t e = ERR_OK;

    /* The lease of an earlier run would keep everyone waiting. */
    if (has_key && (c->leader_lease != m->self.lease || !may_lead))
        e = etcd_revoke_lease(m->journal.etcd, c->leader_lease, make_deadline(m), reterr);
    else if (has_key && c->head.fence != c->leader_created)
        e = take_over(m, c, reterr);
    else if (has_key)
        accept_election(m, c);
    else if (may_lead && has_waited && election_should_campaign(c, m->self.name))
        e = campaign(m, c, reterr);
    else
        return ERR_OK;
    return e ? e : ERR_AGAIN;
}

static _Noreturn void leave_installation(struct member *m)
{
    struct why reason;

    if (!identity_mark_removed(m->config, &reason))
        restart_now("it was removed");
    log_event(LOG_ERROR, "klammd_removed", "reason=\"%s\"", reason.text);
    _exit(1);
}

/* Returns whether to continue at once. */
static bool follow(struct member *m, const struct control *c)
{
    struct why problem = { "" }, failure = { "" };
    bool is_own = !c->head.position.dataset || strcmp(c->head.installation, m->journal.installation) == 0;
    err_t e = election_check_name(c, &m->self, &problem), clock = consult_survey(m, &failure);
    bool is_member = !e && is_own;

    if (is_own && election_was_removed(c, &m->self))
        leave_installation(m);
    if (!e)
        e = catch_up(m, c, &problem);
    if (e == ERR_UNREACHABLE || e == ERR_STALE || (!e && clock == ERR_AGAIN))
        return false;
    if (!e)
        e = clock ? why(&problem, clock, "%s", failure.text) : check_candidacy(m, c, &problem);
    m->self.lease = lease_get(m->lease);
    if (!e && !m->self.lease)
        problem = lease_explain(m->lease);
    if (!is_member || !m->self.lease) {
        set_problem(m, problem.text);
        if (is_member && m->self.has_diverged)
            (void)announce(m, c, NULL);
        return false;
    }
    /* While etcd is full, the problem must stay until a write succeeds. */
    if (e || !strstr(m->self.problem.text, "space exceeded"))
        set_problem(m, problem.text);
    e = announce(m, c, &failure);
    if (!e)
        e = contend(m, c, !*problem.text, &failure);
    if (e == ERR_NO_SPACE || e == ERR_INVALID)
        set_problem(m, failure.text);
    else if (e != ERR_UNREACHABLE)
        set_problem(m, problem.text);
    return e == ERR_AGAIN;
}

static void take_checkpoint(struct member *m, const struct control *c)
{
    struct why reason;

    if (clock_mono_ms() - m->checkpoint_failed_ms < CHECKPOINT_RETRY_MS ||
        !journal_checkpoint(&m->journal, &c->head, false, &m->checkpoint, &reason))
        return;
    m->checkpoint_failed_ms = clock_mono_ms();
    log_event(LOG_WARN, "checkpoint_failed", "reason=\"%s\"", reason.text);
}

/* Fails if a standby would do better. `*ret` is that standby, or NULL for any. The findings of the others
 * count only once they can have seen this leader at work. */
static err_t check_leadership(struct member *m, const struct control *c, const struct control_member **ret,
                              struct why *reterr)
{
    int64_t led_ms = m->leading_ms ? clock_mono_ms() - m->leading_ms : 0;
    int64_t patience_ms = fitness_get_patience_ms(&m->config->etcd);
    err_t e = check_disk(m, reterr);

    /* The complaints about a network that has failed between all klammds arrive one after the other. */
    if (led_ms < patience_ms || !fitness_check_reach(c, m->self.name, NULL))
        m->reached_ms = clock_mono_ms();
    if (!e && clock_mono_ms() - m->reached_ms >= patience_ms / 2)
        e = fitness_check_reach(c, m->self.name, reterr);
    *ret = !e && led_ms >= SETTLING_MS ? fitness_find_preferred(c, m->agents) : NULL;
    return *ret ? why(reterr, ERR_UNREACHABLE, "more agents can reach klammd %s", (*ret)->name) : e;
}

static void lead(struct member *m, const struct control *c)
{
    const struct control_member *ahead = lineage_find_ahead(c), *preferred;
    char successor[ETCD_NAME_MAX + 1];
    struct why reason;

    if (c->leader_lease != m->held_lease)
        restart_now("etcd no longer lists this klammd as the leader");
    if (c->head.position.sequence < m->self.point.sequence)
        restart_now("etcd has lost commits");
    if (ahead && ahead->point.generation > c->head.generation)
        restart_now("another klammd has data of a later generation");
    if (consult_survey(m, &reason))
        restart_now(reason.text);
    m->self.point = lineage_get_head(c);
    m->has_ready_standby = !election_choose_successor(c, NULL, &preferred, NULL);
    if (!m->leading_ms && m->role == MEMBER_LEADER)
        m->leading_ms = clock_mono_ms();
    (void)announce(m, c, NULL);
    if (check_leadership(m, c, &preferred, &reason) &&
        !member_hand_over(m, preferred ? preferred->name : NULL, false, successor, NULL))
        log_event(LOG_ERROR, "cannot_lead", "reason=\"%s\"", reason.text);
    else
        take_checkpoint(m, c);
}

/* Deleting the key fences this leader. The successor's reservation ends with this process's lease. */
static bool resign(struct member *m, const struct control *c)
{
    OWNED_ETCD_TXN t = etcd_txn_begin(m->journal.etcd);
    OWNED_ETCD_RESULT result = { 0 };

    if (c->leader_lease != m->held_lease)
        return false;
    (void)why(&m->self.problem, ERR_OK, "it is restarting after a handover");
    etcd_require_created(&t, CONTROL_LEADER, c->leader_created);
    control_put_alive(&t, &m->self);
    control_put_name(&t, CONTROL_SUCCESSOR, m->successor, m->held_lease);
    etcd_delete(&t, CONTROL_LEADER, NULL);
    return !etcd_commit(m->journal.etcd, &t, make_deadline(m), &result, NULL);
}

/* Returns early once the role changes, so that a handover starts at once. */
static void pause_follower(struct member *m, enum member_role role, int ms)
{
    for (; ms > 0 && !atomic_load(&m->stop) && m->role == role; ms -= EAGER_POLL_MS)
        (void)poll(NULL, 0, EAGER_POLL_MS);
}

int follower_step(struct member *m)
{
    enum member_role role = m->role;
    bool continues = false;
    struct control c;

    m->follower_progress_ms = clock_mono_ms();
    if (read_control(m, &c))
        return POLL_MS;
    (void)eventfd_write(m->event_fd, 1);
    if (role == MEMBER_STANDBY)
        continues = follow(m, &c);
    else if (role == MEMBER_RESIGNED)
        continues = resign(m, &c);
    else
        lead(m, &c);
    if (continues)
        return 0;
    return *c.successor || (*c.leader && !control_find_leader(&c)) ||
                   (!m->self.lease && !*m->self.problem.text)
               ? EAGER_POLL_MS
               : POLL_MS;
}

void *follower_run(void *member)
{
    struct member *m = member;

    while (!atomic_load(&m->stop)) {
        enum member_role role = m->role;
        int pause_ms = follower_step(m);

        (void)eventfd_write(m->event_fd, 1);
        pause_follower(m, role, pause_ms);
    }
    return NULL;
}
