#include "controlplane/ha/member.h"

#include <poll.h>
#include <stdio.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "common/clock.h"
#include "common/fs.h"
#include "common/log.h"
#include "controlplane/ha/identity.h"
#include "controlplane/ha/lineage.h"
#include "controlplane/ha/member_private.h"
#include "controlplane/ha/restart.h"
#include "controlplane/store/copy.h"

enum { MONITOR_MS = 2000, NAP_MS = 100, FIRST_NAP_MS = 5 };
enum { LOADING_PATIENCE = 4 }; /* a large store takes a while to load */

#define REMOVED_TEXT "This klammd was removed with `klammd etcd remove`. Disable it, and erase its data_dir."

static err_t open_file(struct member *m, const char *path, struct why *reterr)
{
    bool is_new = fs_size(path) <= 0;
    err_t e = identity_create(m->config, is_new, reterr);

    if (!e)
        e = replica_open(path, &m->replica, reterr);
    if (!e && is_new)
        e = replica_begin(m->replica, reterr);
    if (!e && is_new)
        e = replica_commit(m->replica, &(struct replica_position){ .dataset = REPLICA_EMPTY }, reterr);
    return e || replica_verify(m->replica, reterr) != ERR_CORRUPT ? e : ERR_CORRUPT;
}

static err_t open_replica(struct member *m, struct why *reterr)
{
    OWNED_MEM char *path = mem_printf("%s/klammd.db", m->config->data_dir);
    struct why reason, obstacle;
    err_t e = open_file(m, path, &reason);

    if (e == ERR_CORRUPT) {
        m->replica = replica_free(m->replica);
        if (replica_set_aside(path, &obstacle))
            return why(reterr, e, "%.200s; %.170s", reason.text, obstacle.text);
        log_event(LOG_ERROR, "database_set_aside", "copy=%s.damaged reason=\"%s\"", path, reason.text);
        e = open_file(m, path, &reason);
    }
    if (e)
        return why(reterr, e, "%s", reason.text);
    if (!replica_get_position(m->replica).dataset)
        return why(reterr, ERR_CONFLICT,
                   "klammd.yaml has an etcd section, but %s belongs to a single klammd; run `klammd etcd "
                   "convert` to "
                   "copy it to etcd, or remove the section",
                   path);
    return ERR_OK;
}

err_t member_new(const struct config *config, const uint8_t sealing_key[SEAL_KEY_BYTES], struct member **ret,
                 struct why *reterr)
{
    struct member *m = mem_new(struct member);
    err_t e;

    m->config = config;
    m->event_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    m->read_ms = m->led_ms = clock_mono_ms();
    m->main_progress_ms = m->follower_progress_ms = m->read_ms;
    pthread_mutex_init(&m->lock, NULL);
    journal_init(&m->journal, etcd_new(&config->etcd), sealing_key);
    journal_init(&m->commits, etcd_new(&config->etcd), sealing_key);
    etcd_stop_on(m->journal.etcd, &m->stop);
    e = m->event_fd < 0 ? why(reterr, ERR_NOMEM, "cannot create an eventfd") : open_replica(m, reterr);
    if (!e)
        e = identity_describe(config, &m->journal, &m->self, reterr);
    m->registration = m->self;
    if (!e)
        follower_note_data(m);
    m->is_removed = identity_is_removed(config);
    *ret = e ? member_free(m) : m;
    return e;
}

/* A leader stays with the cluster that has its key. */
void member_take_survey(struct member *m, const struct survey *survey)
{
    const struct control *c = &m->control;
    uint64_t current = etcd_get_cluster(m->journal.etcd), next;
    bool has_data;

    pthread_mutex_lock(&m->lock);
    json_decref(m->survey.endpoints);
    m->survey = *survey;
    has_data = c->cluster != current || (strcmp(c->head.installation, m->journal.installation) == 0 &&
                                         !election_check_cluster(c, NULL));
    next = fitness_choose_cluster(survey->sightings, m->config->etcd.endpoints_n, current, has_data);
    if (m->role == MEMBER_STANDBY && current && next != current)
        etcd_select_cluster(m->journal.etcd, next);
    pthread_mutex_unlock(&m->lock);
}

/* Returns whether the follower has tried to read the control keys yet. */
static bool copy_control(struct member *m, struct control *ret)
{
    bool has_tried;

    pthread_mutex_lock(&m->lock);
    *ret = m->control;
    has_tried = m->control.revision || *m->etcd_failure.text;
    pthread_mutex_unlock(&m->lock);
    return has_tried;
}

/* A machine that is down takes a while to time out, which must not delay an election. */
static void *survey_for_ever(void *ctx)
{
    struct member *m = ctx;
    OWNED(surveyor) surveyor = surveyor_new(m->config, &m->stop);
    struct survey survey;
    struct control c;

    while (!atomic_load(&m->stop)) {
        if (!copy_control(m, &c)) {
            (void)poll(NULL, 0, FIRST_NAP_MS);
            continue;
        }
        survey_make(surveyor, &c, &survey);
        member_take_survey(m, &survey);
        for (int ms = 0; ms < MONITOR_MS && !atomic_load(&m->stop); ms += NAP_MS)
            (void)poll(NULL, 0, NAP_MS);
    }
    return NULL;
}

void member_note_progress(struct member *m, int64_t agents)
{
    m->main_progress_ms = clock_mono_ms();
    m->agents = agents;
}

/* The main loop waits for the leader's store, and the follower for a standby's. A slow leader is better than
 * none. */
static err_t check_progress(void *ctx, struct why *reterr)
{
    struct member *m = ctx;
    enum member_role role = m->role;
    int64_t patience_ms =
        fitness_get_patience_ms(&m->config->etcd) * (role == MEMBER_ELECTED ? LOADING_PATIENCE : 1);
    int64_t limit_ms = clock_mono_ms() - patience_ms;
    bool is_stalled = m->main_progress_ms < limit_ms;

    if (role == MEMBER_STANDBY)
        is_stalled |= m->follower_progress_ms < limit_ms && etcd_get_activity_ms(m->journal.etcd) < limit_ms;
    if (!is_stalled || (role != MEMBER_STANDBY && !m->has_ready_standby))
        return ERR_OK;
    return why(reterr, ERR_TIMEOUT, "it has made no progress for %lld seconds, as when its disk hangs",
               (long long)patience_ms / 1000);
}

err_t member_start(struct member *m, struct why *reterr)
{
    err_t e = m->is_removed ? ERR_OK : lease_start(&m->config->etcd, check_progress, m, &m->lease, reterr);

    if (m->is_removed)
        log_event(LOG_ERROR, "klammd_removed", "reason=\"%s\"", REMOVED_TEXT);
    if (e || m->is_removed)
        return e;
    m->has_follower = !pthread_create(&m->follower, NULL, follower_run, m);
    m->has_monitor = !pthread_create(&m->monitor, NULL, survey_for_ever, m);
    return m->has_follower && m->has_monitor ? ERR_OK : why(reterr, ERR_NOMEM, "cannot start a thread");
}

struct member *member_free(struct member *m)
{
    if (!m)
        return NULL;
    atomic_store(&m->stop, true);
    if (m->has_follower)
        pthread_join(m->follower, NULL);
    lease_stop(m->lease);
    if (m->has_monitor)
        pthread_join(m->monitor, NULL);
    replica_free(m->replica);
    etcd_free(m->journal.etcd);
    etcd_free(m->commits.etcd);
    if (m->event_fd >= 0)
        (void)close(m->event_fd);
    pthread_mutex_destroy(&m->lock);
    json_decref(m->survey.endpoints);
    mem_free(m->authority);
    mem_free(m);
    return NULL;
}

int member_get_fd(const struct member *m)
{
    return m->event_fd;
}

/* The lock is held. */
static bool is_serving(struct member *m)
{
    return m->role == MEMBER_LEADER && lease_get(m->lease) == m->held_lease;
}

bool member_is_serving(struct member *m)
{
    bool ret;

    pthread_mutex_lock(&m->lock);
    ret = is_serving(m);
    pthread_mutex_unlock(&m->lock);
    return ret;
}

/* The lock is held. While the follower is busy with a long load or checkpoint, the lease shows that etcd is
 * available. */
static int64_t get_contact_ms(struct member *m)
{
    return m->control.revision && !*m->etcd_failure.text && lease_get(m->lease) ? clock_mono_ms()
                                                                                : m->read_ms;
}

bool member_has_etcd(struct member *m)
{
    return clock_mono_ms() - get_contact_ms(m) < m->config->etcd.lease_s * 1000;
}

/* The lock is held. */
static void explain_trouble(struct member *m, struct why *ret)
{
    const char *name = m->config->etcd.name;

    if (m->is_removed)
        (void)why(ret, ERR_OK, REMOVED_TEXT);
    else if (*m->etcd_failure.text || !member_has_etcd(m))
        (void)why(ret, ERR_OK, "klammd %s cannot reach a quorum of etcd (%.200s).", name,
                  *m->etcd_failure.text ? m->etcd_failure.text : "no response");
    else if (*m->problem.text)
        (void)why(ret, ERR_OK, "No klammd is the leader, and %s cannot lead: %.260s.", name, m->problem.text);
    else
        (void)why(ret, ERR_OK, "No klammd has become the leader yet.");
}

void member_get_view(struct member *m, struct member_view *ret)
{
    const struct control_member *leader, *newer;
    struct election_state state;

    pthread_mutex_lock(&m->lock);
    leader = control_find_leader(&m->control);
    newer = lineage_find_newer(&m->control, m->config->etcd.name, &m->point);
    state = (struct election_state){
        .is_serving = is_serving(m),
        .has_other_leader = leader && strcmp(leader->name, m->config->etcd.name) != 0,
        .read_ms = get_contact_ms(m),
        .led_ms = m->led_ms,
        .lease_ms = m->config->etcd.lease_s * 1000,
    };
    ret->role = m->role;
    ret->route = m->is_removed ? ROUTE_STRANDED : election_route(&state, clock_mono_ms());
    ret->is_outdated = newer && newer->lease && member_has_etcd(m);
    ret->is_ready = !fitness_check_clock(&m->survey.clocks, clock_wall_ms() - clock_mono_ms(), NULL) &&
                    ret->route != ROUTE_STRANDED && m->control.revision &&
                    !(leader && !state.has_other_leader && *m->problem.text) &&
                    !(leader && control_has_name(&m->survey.unreachable, str_of(leader->name)));
    ret->control = m->control;
    ret->has_data = m->has_data && !m->is_removed;
    explain_trouble(m, &ret->trouble);
    pthread_mutex_unlock(&m->lock);
}

char *member_take_authority(struct member *m)
{
    char *authority;

    pthread_mutex_lock(&m->lock);
    authority = m->is_authority_new ? mem_strdup(m->authority) : NULL;
    m->is_authority_new = false;
    pthread_mutex_unlock(&m->lock);
    return authority;
}

/* The caller gets no response, because only the next leader can tell whether the commit took effect. */
static err_t publish_changes(void *ctx, struct slice changes, struct replica_position *ret,
                             struct why *reterr)
{
    struct member *m = ctx;
    struct why reason;

    m->head.generation = store_generation(m->store);
    if (journal_commit(&m->commits, &m->head, changes, reterr)) {
        (void)why(&reason, ERR_OK, "a commit to etcd failed: %.340s", reterr->text);
        restart_now(reason.text);
    }
    *ret = m->head.position;
    return ERR_OK;
}

static void restart_diverged(void *ctx, const char *reason)
{
    (void)ctx;
    restart_now(reason);
}

err_t member_lead(struct member *m, struct store *s, struct why *reterr)
{
    err_t e = store_publish_to(s, &(struct store_publisher){ publish_changes, restart_diverged, m }, reterr);

    m->store = s;
    if (!e)
        e = store_begin_term(s, m->head.term, m->term_id, reterr);
    if (e)
        return e;
    pthread_mutex_lock(&m->lock);
    m->main_progress_ms = clock_mono_ms();
    m->role = MEMBER_LEADER;
    pthread_mutex_unlock(&m->lock);
    log_event(LOG_INFO, "leading", "term=%lld sequence=%lld", (long long)m->head.term,
              (long long)m->head.position.sequence);
    return ERR_OK;
}

err_t member_check_history(struct member *m, const struct replica_point *seen, struct why *reterr)
{
    const struct control_member *ahead;
    struct control c;

    (void)copy_control(m, &c);
    if (c.head.fence != m->head.fence || c.head.position.dataset != m->head.position.dataset)
        return ERR_OK; /* it is about to restart */
    c.head = m->head;
    ahead = lineage_find_ahead(&c);
    if (ahead && ahead->point.generation == c.head.generation)
        return why(reterr, ERR_CONFLICT, "klammd %s has commits that etcd lacks", ahead->name);
    if (seen && lineage_has_lost(&c, seen))
        return why(reterr, ERR_CONFLICT, "an agent has seen commit %lld of term %lld, which etcd lacks",
                   (long long)seen->sequence, (long long)seen->term);
    return ERR_OK;
}

err_t member_store_membership(struct member *m, struct why *reterr)
{
    struct control_names members = { "" }, removed;
    bool is_stored;

    pthread_mutex_lock(&m->lock);
    removed = m->control.removed;
    for (unsigned i = 0; i < m->control.members_n; i++)
        control_add_names(&members, m->control.members[i].name);
    is_stored = strcmp(removed.text, m->stored_removals.text) == 0 &&
                strcmp(members.text, m->stored_members.text) == 0;
    pthread_mutex_unlock(&m->lock);
    if (is_stored || store_trouble(m->store))
        return ERR_OK;
    m->stored_removals = removed;
    m->stored_members = members;
    store_begin(m->store);
    store_put_shared(m->store, SHARED_REMOVED, removed.text);
    store_put_shared(m->store, SHARED_MEMBERS, members.text);
    return store_commit(m->store, reterr);
}

err_t member_hand_over(struct member *m, const char *name, bool is_dry, char ret[ETCD_NAME_MAX + 1],
                       struct why *reterr)
{
    const struct control_member *successor = NULL;
    err_t e;

    pthread_mutex_lock(&m->lock);
    e = m->role == MEMBER_LEADER ? election_choose_successor(&m->control, name, &successor, reterr)
                                 : why(reterr, ERR_CONFLICT, "This klammd is not the leader.");
    if (successor)
        memcpy(ret, successor->name, sizeof(successor->name));
    if (successor && !is_dry && strcmp(ret, m->config->etcd.name) != 0) {
        memcpy(m->successor, ret, sizeof(m->successor));
        m->role = MEMBER_RESIGNED;
        log_event(LOG_INFO, "handing_over", "successor=%s", ret);
    }
    pthread_mutex_unlock(&m->lock);
    return e;
}
